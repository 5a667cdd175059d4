package server

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// operator is an actor that inspects and maintains the cluster. Its requests may fail, because many
// are refused on some nodes. They matter for their effects on the other actors, and for the check
// of leaks.
type operator struct {
	*actor
	nodes   peer.Nodes
	root    *client.Client
	cli     *clientv3.Client
	machine *host.Client // for connections without a client library
}

func (w *world) startOperator() {
	o := &operator{actor: w.newActor("operator"), nodes: w.host.Peers(), machine: w.host.AddClient()}
	o.root = o.native(admin)
	o.cli = o.etcd(admin)
	o.repeat(leasePeriod, func() {
		_ = o.try(pick(o.actor, o.inspectNative, o.inspectEtcd, o.inspectEtcd, o.maintain, o.saveSnapshot))
	})
	o.mustRecover = false

	g := &gatewayUser{actor: w.newActor("gateway user"), nodes: o.nodes}
	transport := &http.Transport{DialContext: w.host.AddClient().Dial, TLSClientConfig: acceptingAnyNode(g.tls(app))}
	// If the test ends early, a request in flight can leave a connection idle after the others were closed.
	transport.IdleConnTimeout = 30 * time.Second
	g.http = &http.Client{Transport: transport}
	g.clients = append(g.clients, closerFunc(transport.CloseIdleConnections))
	g.repeat(leasePeriod, func() { _ = g.try(pick(g.actor, g.putAndGet, g.putAndGet, g.watch, g.probe)) })
	g.mustRecover = false
}

type closerFunc func()

func (f closerFunc) Close() error {
	f()
	return nil
}

func (o *operator) inspectNative(ctx context.Context) (err error) {
	switch node := pick(o.actor, o.nodes...).Name; o.IntN(9) {
	case 0:
		_, err = o.root.Admin().Members(ctx, node)
	case 1:
		_, err = o.root.Admin().Statistics(ctx, node)
	case 2:
		_, err = o.root.Admin().Version(ctx, node)
	case 3:
		_, err = o.root.Admin().Ping(ctx, node)
	case 4:
		_, err = o.root.Admin().CurrentState(ctx, node)
	case 5:
		_, err = o.root.Admin().Users(ctx)
	case 6:
		_, err = o.root.KeyCount(ctx)
	case 7:
		return o.root.Admin().FlushStore(ctx, node)
	default:
		var index client.LogIndex
		if index, err = o.root.GetTxID(ctx, ""); err == nil {
			_, err = o.root.Get(ctx, o.key(), client.AtLeast(index))
		}
	}
	return err
}

func (o *operator) inspectEtcd(ctx context.Context) (err error) {
	switch o.IntN(6) {
	case 0:
		_, err = pb.NewMaintenanceClient(o.cli.ActiveConnection()).Status(ctx, &pb.StatusRequest{})
	case 1:
		_, err = o.cli.AlarmList(ctx)
	case 2:
		_, err = o.cli.Leases(ctx)
	case 3:
		_, err = o.cli.AuthStatus(ctx)
	case 4:
		return o.streamRange(ctx)
	default:
		var list *clientv3.MemberListResponse
		if list, err = o.cli.MemberList(ctx); err == nil && o.w.faulty.Load() {
			_, err = o.cli.MoveLeader(ctx, pick(o.actor, list.Members...).ID)
		}
	}
	return err
}

func (o *operator) streamRange(ctx context.Context) error {
	request := &pb.RangeRequest{Key: []byte(dataPrefix), RangeEnd: []byte(clientv3.GetPrefixRangeEnd(dataPrefix))}
	stream, err := pb.NewKVClient(o.cli.ActiveConnection()).RangeStream(ctx, request)
	for err == nil {
		_, err = stream.Recv()
	}
	return err
}

// saveSnapshot requires that a snapshot that was received without an error ends with its checksum.
func (o *operator) saveSnapshot(ctx context.Context) error {
	stream, err := pb.NewMaintenanceClient(o.cli.ActiveConnection()).Snapshot(ctx, &pb.SnapshotRequest{})
	var file []byte
	for err == nil {
		var part *pb.SnapshotResponse
		part, err = stream.Recv()
		file = append(file, part.GetBlob()...)
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	end := max(len(file)-sha256.Size, 0)
	if sum := sha256.Sum256(file[:end]); !bytes.Equal(sum[:], file[end:]) {
		o.w.t.Errorf("snapshot: the %d bytes do not end with their checksum", len(file))
	}
	return nil
}

// maintain sends a command that the Go client lacks, and reads the response for a while. It often hangs
// up before the end.
func (o *operator) maintain(ctx context.Context) error {
	n := pick(o.actor, o.nodes...)
	conn, err := certs.Dialer{TLS: o.tls(admin), Connect: o.machine.Dial}.Dial(ctx, n.Name, n.Addresses(n.ClientPort)[0])
	if err != nil {
		return err
	}
	defer conn.Close()
	request := pick(o.actor, wire.AppendCollapse(nil, 1), wire.AppendCopyDBToHead(nil, 1), wire.AppendCommand(nil, wire.OpGetDB),
		wire.AppendCommand(nil, wire.OpDefragDB), wire.AppendCopyStore(nil, wire.Consistency{}, leasePeriod, false, o.IntN(2) == 0))
	_ = conn.SetDeadline(time.Now().Add(o.upTo(pick(o.actor, leasePeriod/20, leasePeriod))))
	if _, err = conn.Write(append(wire.AppendPrologue(nil, o.machine.NativeConfig().Cluster), request...)); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}

// gatewayUser is an actor that uses the JSON gateway and the health checks of the etcd port.
type gatewayUser struct {
	*actor
	nodes peer.Nodes
	http  *http.Client
}

// send sends a request to a random node. A nil body selects the method GET.
func (g *gatewayUser) send(ctx context.Context, path string, body any) (io.ReadCloser, error) {
	n := pick(g.actor, g.nodes...)
	method := http.MethodGet
	var text []byte
	if body != nil {
		method = http.MethodPost
		text, _ = json.Marshal(body) // the bodies hold only maps and byte slices
	}
	request, err := http.NewRequestWithContext(ctx, method, "https://"+n.Addresses(n.EtcdPort)[0]+path, bytes.NewReader(text))
	if err != nil {
		return nil, err
	}
	response, err := g.http.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, errors.Join(errors.New(response.Status), response.Body.Close())
	}
	return response.Body, nil
}

// revisionOf sends a request and returns the revision in the header of its response.
func (g *gatewayUser) revisionOf(ctx context.Context, path string, body any) (int64, error) {
	response, err := g.send(ctx, path, body)
	if err != nil {
		return 0, err
	}
	defer response.Close()
	text, err := io.ReadAll(response)
	if err != nil {
		return 0, err
	}
	var decoded struct {
		Header struct {
			Revision int64 `json:",string"`
		}
	}
	if err := json.Unmarshal(text, &decoded); err != nil {
		g.w.t.Errorf("gateway: the response to %s is not valid: %v", path, err)
	}
	return decoded.Header.Revision, nil
}

func (g *gatewayUser) putAndGet(ctx context.Context) error {
	key := []byte(g.key())
	written, err := g.revisionOf(ctx, "/v3/kv/put", map[string][]byte{"key": key, "value": []byte(g.value())})
	if err != nil {
		return err
	}
	get := map[string][]byte{"key": key}
	path := "/v3/kv/range"
	var body any = get
	if g.IntN(2) == 0 {
		path = "/v3/kv/txn"
		body = map[string]any{"success": []any{map[string]any{"request_range": get}}}
	}
	read, err := g.revisionOf(ctx, path, body)
	if err == nil && read < written {
		g.w.t.Errorf("gateway: a read returned revision %d after an update had returned revision %d", read, written)
	}
	return err
}

// watch reads the first two responses of a watch.
func (g *gatewayUser) watch(ctx context.Context) error {
	create := map[string][]byte{"key": []byte(dataPrefix), "range_end": []byte(clientv3.GetPrefixRangeEnd(dataPrefix))}
	response, err := g.send(ctx, "/v3/watch", map[string]any{"create_request": create})
	if err != nil {
		return err
	}
	defer response.Close()
	lines := bufio.NewReader(response)
	for range 2 {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			return err
		}
		if !json.Valid(line) {
			g.w.t.Errorf("gateway: a watch sent a line that is not JSON: %.200s", line)
		}
	}
	return nil
}

func (g *gatewayUser) probe(ctx context.Context) error {
	response, err := g.send(ctx, pick(g.actor, "/health", "/livez", "/readyz?verbose", "/version"), nil)
	if err != nil {
		return err
	}
	defer response.Close()
	_, err = io.Copy(io.Discard, response)
	return err
}
