package wholeserver

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strings"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	health "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/etcdsnapshot"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// operator is an actor that inspects and maintains the cluster.
type operator struct {
	*rawClient
	root *client.Client
	cli  *clientv3.Client
	http *http.Client
}

func (w *world) startOperator() {
	for _, name := range []string{"inspector", "maintainer"} {
		o := &operator{rawClient: w.newActor(name).raw(admin)}
		o.root = o.native(admin)
		o.cli = o.etcd(admin)
		o.http = o.httpClient(o.tls(admin), o.machine)
		if name == "inspector" {
			o.repeat(leasePeriod/2, func() {
				_ = o.call(pick(o.actor, o.inspectNative, o.inspectNative, o.inspectEtcd, o.inspectEtcd, o.probe))
			})
			continue
		}
		// These requests may fail, because a node refuses them while it is busy with an earlier one.
		o.mayFail = true
		o.repeat(2*leasePeriod, func() { _ = o.try(pick(o.actor, o.moveLeader, o.maintain, o.saveSnapshot, o.copyStore)) })
	}
}

// expect requires that the response to an admin request has a value, if the faults had stopped when the
// request was sent.
func (o *operator) expect(begin int64, err error, what string, want, got any) {
	if since := o.w.calmSince.Load(); err == nil && since != 0 && begin > since {
		assert.Equal(o.w.t, want, got, "admin: %s is wrong", what)
	}
}

func (o *operator) inspectNative(ctx context.Context) error {
	begin := o.w.host.Now()
	node := pick(o.actor, o.w.nodes...).Name
	master := o.w.lastMaster()
	a := o.root.Admin()
	switch o.IntN(13) {
	case 0:
		m, err := a.Members(ctx, node)
		if err == nil {
			o.expect(begin, err, "the membership", fmt.Sprint(node, master, node == master, 3, 3, 2, false),
				fmt.Sprint(m.Source, m.Master, m.Serving, len(m.Members), m.Voters, m.Needed, m.Changing))
		}
		return o.w.served(wire.OpUserHook, err)
	case 1:
		name, err := a.AskMaster(ctx, node)
		o.expect(begin, err, "the master according to "+node, master, name)
		return o.w.served(wire.OpWhoMaster, err)
	case 2:
		name, err := a.CurrentState(ctx, node)
		o.expect(begin, err, "the state "+name+" of "+node, node == master, name == "Stable_master")
		return o.w.served(wire.OpCurrentState, err)
	case 3:
		possible, err := a.ExpectProgressPossible(ctx, node)
		o.expect(begin, err, "the prospect of "+node, true, possible)
		return o.w.served(wire.OpExpectProgressPossible, err)
	case 4:
		text, err := a.Ping(ctx, node)
		o.expect(begin, err, "the response to a ping", "Arakoon 1.9.25", text)
		return o.w.served(wire.OpPing, err)
	case 5:
		users, err := a.Users(ctx)
		if err == nil {
			o.observe(begin, linearizable, fmt.Sprint("the users ", users), func(s state) bool {
				want, _ := command.DecodeUsers(s.Query(command.QueryAs{User: admin, Query: command.ListUsers{}}).Value)
				return reflect.DeepEqual(want, users)
			})
		}
		return o.w.served(wire.OpListUsers, err)
	case 6:
		owners, err := a.LeaseOwners(ctx)
		if err == nil {
			o.observe(begin, linearizable, fmt.Sprint("the owners of leases ", owners), func(s state) bool {
				want, _ := command.DecodeLeaseOwners(s.Query(command.QueryAs{User: admin,
					Query: command.ListLeaseOwners{}}).Value)
				return reflect.DeepEqual(want, owners)
			})
		}
		return o.w.served(wire.OpListLeaseOwners, err)
	case 7:
		_, err := o.root.KeyCount(ctx)
		return err
	case 8:
		return o.root.Nop(ctx)
	case 9:
		version, err := a.Version(ctx, node)
		o.expect(begin, err, "the version", []int{1, 9, 25}, []int{version.Major, version.Minor, version.Patch})
		return o.w.served(wire.OpVersion, err)
	case 10:
		features, err := a.Features(ctx)
		if err == nil {
			assert.Equal(o.w.t, []string{command.FeatureRevisions}, features, "admin: the features are wrong")
		}
		return o.w.served(wire.OpListFeatures, err)
	case 11:
		statistics, err := a.Statistics(ctx, node)
		o.expect(begin, err, "the name of the statistics", "arakoon_stats", statistics.Name)
		return o.w.served(wire.OpStatistics, err)
	default:
		_, err := o.root.UserFunction(ctx, "swap", client.Some([]byte(o.value())))
		return err
	}
}

func (o *operator) inspectEtcd(ctx context.Context) (err error) {
	conn := o.cli.ActiveConnection()
	maintenance := pb.NewMaintenanceClient(conn)
	switch o.IntN(9) {
	case 0:
		_, err = maintenance.Status(ctx, &pb.StatusRequest{})
	case 1:
		_, err = o.cli.AlarmList(ctx)
	case 2:
		_, err = o.cli.AuthStatus(ctx)
	case 3:
		_, err = pb.NewClusterClient(conn).MemberList(ctx, &pb.MemberListRequest{Linearizable: o.chance(2)})
	case 4:
		err = o.checkHealth(ctx, health.NewHealthClient(conn))
	case 5:
		_, err = maintenance.Defragment(ctx, &pb.DefragmentRequest{})
	case 6:
		_, err = maintenance.Hash(ctx, &pb.HashRequest{})
	default:
		_, err = maintenance.HashKV(ctx, &pb.HashKVRequest{Revision: pick(o.actor, 0, o.w.revision.Load()-o.Int64N(3))})
	}
	return err
}

func (o *operator) checkHealth(ctx context.Context, service health.HealthClient) error {
	switch o.IntN(3) {
	case 0:
		return errorOf(service.Check(ctx, &health.HealthCheckRequest{}))
	case 1:
		return errorOf(service.List(ctx, &health.HealthListRequest{}))
	default:
		return firstError(service.Watch(ctx, &health.HealthCheckRequest{}))
	}
}

// moveLeader asks several nodes to transfer leadership, because only the master accepts the call. Sometimes it uses
// the native port instead, which lets the master choose its successor.
func (o *operator) moveLeader(ctx context.Context) error {
	if o.chance(3) && o.w.faulty.Load() {
		return o.w.served(wire.OpDropMaster, o.root.Admin().DropMaster(ctx, ""))
	}
	target := pick(o.actor, slices.Sorted(maps.Keys(o.w.members))...)
	for range o.w.nodes {
		if !o.w.faulty.Load() {
			break
		}
		if _, err := o.cli.MoveLeader(ctx, target); err == nil {
			break
		}
	}
	return nil
}

// checkAdminResponse verifies a response, and returns false if it does not belong to the Maintenance, Cluster,
// Auth or Health service.
func (v *verifier) checkAdminResponse(x *exchange, m message) bool {
	calm := v.isCalm(x)
	switch r := m.Message.(type) {
	case *pb.StatusResponse:
		v.require(x, m, "no node had applied that index", r.RaftAppliedIndex <= uint64(v.Log.AppliedAt(m.at)))
		hasErrors := slices.ContainsFunc(r.Errors, func(text string) bool { return !v.isOverload(errors.New(text)) })
		v.require(x, m, "the cluster is healthy",
			!calm || v.members[r.Leader] == v.lastMaster() && !r.IsLearner && !hasErrors)
	case *pb.AlarmResponse:
		v.require(x, m, "the cluster is healthy", !calm || len(r.Alarms) == 0)
	case *health.HealthCheckResponse:
		v.require(x, m, "the cluster is healthy", !calm || r.Status == health.HealthCheckResponse_SERVING)
	case *health.HealthListResponse:
		v.require(x, m, "the cluster is healthy", !calm || r.Statuses[""].GetStatus() == health.HealthCheckResponse_SERVING)
	case *pb.DefragmentResponse:
		v.require(x, m, "etcd sends no header", r.Header == nil)
	case *pb.MemberListResponse:
		v.require(x, m, "the cluster has more members", !calm || len(r.Members) == len(v.nodes))
		for _, member := range r.Members {
			n := v.nodes.Find(member.Name)
			v.require(x, m, "a member differs",
				n != nil && v.members[member.ID] == n.Name && !(calm && member.IsLearner) &&
					slices.Equal(member.ClientURLs, []string{"https://" + n.Addresses(n.EtcdPort)[0]}))
		}
	case *pb.HashResponse:
		v.require(x, m, "the keys have another hash", r.Hash == v.hashAt(r.Header.Revision))
	case *pb.HashKVResponse:
		revision := x.sent[0].Message.(*pb.HashKVRequest).Revision
		v.require(x, m, "it has asked for another revision",
			r.HashRevision == revision || revision <= 0 && r.HashRevision == r.Header.Revision)
		v.require(x, m, "the keys have another hash", r.Hash == v.hashAt(r.HashRevision))
		v.explain(x, m, local, func(s state) bool { return s.counters().Compacted == max(r.CompactRevision, 0) })
	case *pb.MoveLeaderResponse:
		// A fault can end the term of the successor before any client sees it.
	case *pb.AuthStatusResponse:
		v.require(x, m, "the cluster has users", r.Enabled)
	case *pb.AuthenticateResponse:
		request := x.sent[0].Message.(*pb.AuthenticateRequest)
		login := &exchange{token: r.Token}
		v.explain(x, m, linearizable, func(s state) bool {
			return v.hasPassword(s, request) && r.Token != "" && login.acceptedIn(s)
		})
	default:
		return false
	}
	return true
}

var allKeys = mvcc.Span{Key: "\x00", End: mvcc.NoEnd}

// hashAt returns the checksum of all keys at a revision. Its definition must not change, because operators
// compare the hashes of nodes that run different releases.
func (v *verifier) hashAt(revision int64) (sum uint32) {
	for _, e := range v.model.Entries(allKeys, min(revision, v.model.Revision())) {
		text := []byte(e.Key)
		for _, n := range []int64{e.CreateRevision, e.ModRevision, e.Version, e.Lease, int64(len(e.Value))} {
			text = binary.AppendVarint(text, n)
		}
		sum = crc32.Update(sum, crc32.IEEETable, append(text, e.Value...))
	}
	return sum
}

func (o *operator) saveSnapshot(ctx context.Context) error {
	stream, err := pb.NewMaintenanceClient(o.cli.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{})
	if err != nil {
		return err
	}
	return drain(stream, func() {})
}

// checkSnapshot requires that a complete snapshot has the keys and leases of a state during its call.
func (v *verifier) checkSnapshot(x *exchange) {
	if x.err != nil {
		return
	}
	var file []byte
	for _, m := range x.received {
		file = append(file, m.Message.(*pb.SnapshotResponse).Blob...)
	}
	var saved savedSpace
	snapshot, err := etcdsnapshot.Read(bytes.NewReader(file), int64(len(file)))
	if err == nil {
		err = snapshot.Save(&saved)
	}
	if err != nil {
		v.errorf("snapshot: the file from %v %v", x, err)
		return
	}
	describe := func() string { return fmt.Sprintf("the snapshot of revision %d from %v", saved.revision, x) }
	addObservation(v.Record, x.begin, x.end, linearizable, describe, func(s state) bool {
		if s.revision() != saved.revision {
			return false
		}
		leases := map[int64]int64{}
		for _, l := range s.query(mvcc.ListLeases{}).Leases {
			leases[l.ID] = l.TTL
		}
		return maps.Equal(leases, saved.leases) &&
			sameEntries(s.query(mvcc.Range{Span: allKeys}).Entries, saved.entries...)
	})
}

// savedSpace implements mvcc.Saver.
type savedSpace struct {
	revision int64
	leases   map[int64]int64 // TTLs by ID
	entries  []mvcc.Entry
}

func (s *savedSpace) Revision(revision int64) error {
	s.revision = revision
	s.leases = map[int64]int64{}
	return nil
}

func (s *savedSpace) Lease(l mvcc.Lease) error {
	s.leases[l.ID] = l.TTL
	return nil
}

func (s *savedSpace) Entry(e mvcc.Entry) error {
	e.Value = bytes.Clone(e.Value)
	s.entries = append(s.entries, e)
	return nil
}

// copyStore requires that a copy of the store has the native keys of a state during the call.
func (o *operator) copyStore(ctx context.Context) error {
	begin := o.w.host.Now()
	conn, err := o.send(ctx, pick(o.actor, o.w.nodes...),
		wire.AppendCopyStore(nil, wire.Consistency{}, leasePeriod, false, false))
	if err != nil {
		return err
	}
	var file bytes.Buffer
	frames := bufio.NewReader(conn)
	for last := false; !last; {
		frame, err := wire.ReadReply(frames, wire.OpCopyStore)
		if err != nil || frame.Err != nil {
			return err
		}
		if _, err := io.CopyN(&file, frames, frame.Count); err != nil {
			return err
		}
		last = frame.Last
	}
	entries, err := entriesOfStore(file.Bytes())
	o.observe(begin, linearizable, fmt.Sprintf("a copy of the store with %d keys and the error %v", len(entries), err),
		func(s state) bool {
			return err == nil && maps.EqualFunc(s.nativeEntries(""), entries, bytes.Equal)
		})
	return o.w.served(wire.OpCopyStore, nil)
}

// entriesOfStore returns the native keys in a store file.
func entriesOfStore(contents []byte) (map[string][]byte, error) {
	opts := kvstore.Options{Disk: simdisk.NewMem(0), Path: "copy.db"}
	file, err := opts.Disk.Create(opts.Path)
	if err != nil {
		return nil, err
	}
	if _, err := file.WriteAt(contents, 0); err != nil {
		return nil, err
	}
	store, err := kvstore.OpenReadOnly(opts, false)
	if err != nil {
		return nil, err
	}
	defer store.Close()
	view := store.View().(*kvstore.View)
	defer view.Release()
	entries := map[string][]byte{}
	return entries, view.Ascend(command.Open(), command.Open(), -1, func(key string, value []byte) {
		entries[key] = bytes.Clone(value)
	})
}

// maintain sends a command that takes long, and often hangs up before the end of the response. The command matters
// for its effects on the other actors, and for the check of leaks.
func (o *operator) maintain(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, o.upTo(pick(o.actor, leasePeriod/20, leasePeriod)))
	defer cancel()
	request := pick(o.actor, wire.AppendCollapse(nil, 1), wire.AppendCopyDBToHead(nil, 1),
		wire.AppendCommand(nil, wire.OpGetDB), wire.AppendCommand(nil, wire.OpOptDB),
		wire.AppendCommand(nil, wire.OpDefragDB), wire.AppendCommand(nil, wire.OpFlushStore),
		wire.AppendCopyStore(nil, wire.Consistency{}, leasePeriod, false, true))
	op := wire.Op(binary.LittleEndian.Uint16(request))
	conn, err := o.send(ctx, pick(o.actor, o.w.nodes...), request)
	if err != nil {
		return err
	}
	responses := bufio.NewReader(conn)
	reply, err := wire.ReadReply(responses, op)
	if errors.Is(err, wire.ErrReply) || reply.Err != nil && reply.Err.Code == command.CodeDenied {
		o.w.t.Errorf("admin: %v has the response %v and the error %v", op, reply.Err, err)
	}
	if reply.Err == nil && o.w.served(op, err) == nil {
		_, err = io.Copy(io.Discard, responses)
	}
	return err
}

// get returns the status and the text of a page of the etcd port.
func get(ctx context.Context, c *http.Client, n peer.Node, path string) (int, string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+n.Addresses(n.EtcdPort)[0]+path, nil)
	if err != nil {
		return 0, "", err
	}
	response, err := c.Do(request)
	if err != nil {
		return 0, "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	return response.StatusCode, string(text), err
}

// probe requests a health check, which must succeed without faults unless the node is overloaded.
func (o *operator) probe(ctx context.Context) error {
	begin := o.w.host.Now()
	path := pick(o.actor, "/health", "/livez", "/readyz?verbose", "/version")
	code, text, err := get(ctx, o.http, pick(o.actor, o.w.nodes...), path)
	if !o.w.host.LimitsMailbox() {
		o.expect(begin, err, "the status of "+path+" with the text "+text, http.StatusOK, code)
	}
	return err
}

// heldResources returns the metrics of the memory, streams and watchers that the nodes have granted to clients.
// They include the resources for reading the metrics. Empty pools are omitted, because a pool that was briefly
// in use at the start, such as the input of the setup, has not leaked if it is empty at the end.
func (w *world) heldResources() (held []string) {
	a := w.newActor("scraper")
	defer a.close()
	c := a.httpClient(a.tls(admin), w.host.AddClient())
	for _, n := range w.nodes {
		_, text, err := get(w.t.Context(), c, n, "/metrics")
		require.NoError(w.t, err)
		require.Contains(w.t, text, heldMetric)
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, heldMetric) && !strings.HasSuffix(line, " 0\n") {
				held = append(held, n.Name+": "+line)
			}
		}
	}
	return held
}

const heldMetric = "arakoon_admission_held"
