//go:build e2e

package scale

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// mixedSizes holds the sizes of values that fit in a leaf, in one page, and in many pages.
var mixedSizes = []int{0, 10, 1200, 1280, 1281, 3000, 4096, 5000, 70_000, 400_000}

// oldStore is a cluster whose data was first written by the previous release.
type oldStore struct {
	*harness.Operator
	rng   *rand.Rand
	conns kubeload.Conns
	pods  *kubeload.Data
	// plain holds the expected content of the native key space.
	plain map[string]string
	// past holds the content of the etcd key space at earlier revisions, as it was read when each
	// was the current one.
	past map[int64]map[string]string
	// events holds the events of the revisions watchFrom to watchThrough, as the previous release sent them.
	events                  []string
	watchFrom, watchThrough int64
}

// TestStoreOfPreviousReleaseIsUpgraded checks that no value and no history changes while a store of the
// previous release is opened, updated by the working tree, copied to nodes of both releases and compacted.
func TestStoreOfPreviousReleaseIsUpgraded(t *testing.T) {
	keys := harness.Size(10_000, 1000)
	current := harness.Binary(t)
	previous := harness.BinaryAt(t, harness.PreviousRelease)
	opts := localcluster.Options{Binary: previous, Etcd: true, Settings: localcluster.TinySettings()}
	s := &oldStore{
		Operator: harness.NewOperator(t, opts),
		rng:      rand.New(rand.NewPCG(harness.Seed(t), 0)),
		pods:     kubeload.New("/registry/pods/", 2*keys),
		plain:    map[string]string{},
		past:     map[int64]map[string]string{},
	}
	nodes := s.Names()
	s.StartNodes(nodes...)
	s.WaitHealthy()
	s.WaitFor("the etcd key space", func(ctx context.Context) error { return harness.EnableEtcd(ctx, s.Cluster) })
	for _, node := range nodes {
		s.conns = append(s.conns, kubeload.Dial(t, s.EtcdAddress(node))...)
	}
	s.fill(t, keys)
	s.watchFrom = s.change(t) + 1
	s.change(t)
	s.watchThrough = s.change(t)
	s.events = s.watch(t, nodes[0])
	s.verify(t, "before the upgrade")
	require.Equal(t, harness.PreviousVersion, s.BriefStatus(nodes[0]).Version, "protocol version before the upgrade")

	s.Binary = current
	for i, node := range nodes {
		// The first node replays the end of its old log, and the others start from a checkpoint.
		if i == 0 {
			s.KillNodes(node)
		} else {
			s.StopNodes(node)
		}
		s.MustRun("store", "check", "--node", node)
		s.Use(node, current)
		s.StartNodes(node)
		s.WaitHealthy()
		s.change(t)
		// The only node of one release gets a snapshot from the two nodes of the other release.
		if i < 2 {
			s.replace(t, nodes[2*i])
			s.change(t)
		}
	}
	for _, node := range nodes {
		s.WaitForStatus(node, "to reach the current protocol version", func(p admin.StatusPage) bool { return p.Version == core.Version })
	}
	s.verify(t, "after the upgrade")

	s.fill(t, 2*keys)
	s.change(t)
	s.change(t)
	s.checkFiles(t)
	s.verify(t, "after further updates")

	s.replace(t, healthyFollower(t, s.Cluster))

	require.NoError(t, s.pods.Compact(t.Context(), s.conns[0]))
	clear(s.past)
	s.events = nil
	s.change(t)
	s.checkFiles(t)
	s.verify(t, "after a compaction")
}

// replace deletes the files of a node, and waits until it has installed a snapshot and votes again.
func (s *oldStore) replace(t *testing.T, node string) {
	t.Helper()
	for _, peer := range s.Names() {
		// The node would otherwise catch up from the log.
		s.WaitForStatus(peer, "to delete the start of its log", func(p admin.StatusPage) bool { return p.Log.First > 1 })
	}
	wipe(t, s.Cluster, node)
	s.StartNodes(node)
	s.WaitForStatus(node, "to install a snapshot and vote", func(p admin.StatusPage) bool {
		return p.Snapshots.Installed > 0 && p.Vote == "votes"
	})
	s.WaitHealthy()
	s.verify(t, "after the replacement of "+node)
}

func (s *oldStore) fill(t *testing.T, keys int) {
	t.Helper()
	_, err := s.pods.Fill(t.Context(), s.conns, keys)
	require.NoError(t, err)
}

// randomValue returns a value of the given size. Half of the values begin like the split values of
// kvstore/tree, although they are none.
func (s *oldStore) randomValue(size int) []byte {
	value := make([]byte, size)
	for i := range value {
		value[i] = byte(s.rng.Uint32())
	}
	if s.rng.IntN(2) == 0 {
		copy(value, []byte{0, 8})
	}
	return value
}

// change creates, overwrites and deletes keys in both key spaces. It records the resulting content
// of the etcd key space, and returns its revision.
func (s *oldStore) change(t *testing.T) (revision int64) {
	t.Helper()
	const mixedKeys = 30
	updates := s.pods.StartUpdates(t.Context(), s.conns, 16, 0)
	waitAcks(t, updates.Recorder, s.pods.Keys()/4, harness.Timeout)
	require.NoError(t, updates.Stop())

	var lease int64
	s.CallEtcd("a lease", func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(time.Hour.Seconds())})
		lease = response.GetID()
		return err
	})
	for _, i := range s.rng.Perm(mixedKeys)[:mixedKeys*2/3] {
		key := fmt.Sprint("/mixed/", i)
		value := s.randomValue(mixedSizes[s.rng.IntN(len(mixedSizes))])
		_, exists := s.plain[key]
		if exists && s.rng.IntN(4) == 0 {
			s.delete(key)
		} else {
			s.put(key, value, lease*int64(i%2))
		}
	}
	// An update whose outcome is unknown may still be executed later, so the revision is fixed first.
	s.CallEtcd("the revision", func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.Put(ctx, &pb.PutRequest{Key: []byte("/marker")})
		revision = response.GetHeader().GetRevision()
		return err
	})
	s.past[revision] = s.read(s.conns[0], revision)
	return revision
}

func (s *oldStore) put(key string, value []byte, lease int64) {
	s.plain[key] = string(value)
	s.Call("a set", func(ctx context.Context, cl *client.Client) error { return cl.Set(ctx, key, value) })
	s.CallEtcd("a put", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: value, Lease: lease})
		return err
	})
}

func (s *oldStore) delete(key string) {
	delete(s.plain, key)
	s.Call("a deletion", func(ctx context.Context, cl *client.Client) error {
		if err := cl.Delete(ctx, key); !errors.Is(err, client.ErrNotFound) {
			return err
		}
		return nil // An earlier attempt has deleted the key.
	})
	s.CallEtcd("a deletion", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte(key)})
		return err
	})
}

func describe(kv *mvccpb.KeyValue) string {
	digest := sha256.Sum256(kv.GetValue())
	return fmt.Sprintf("%x %d %d %d %x", digest[:6], kv.GetCreateRevision(), kv.GetModRevision(), kv.GetVersion(), kv.GetLease())
}

// read describes each key of the etcd key space at a revision.
func (s *oldStore) read(kv pb.KVClient, revision int64) map[string]string {
	entries := map[string]string{}
	for from := []byte{0}; from != nil; {
		var page *pb.RangeResponse
		s.WaitFor(fmt.Sprint("a page at revision ", revision), func(ctx context.Context) (err error) {
			page, err = kv.Range(ctx, &pb.RangeRequest{Key: from, RangeEnd: []byte{0}, Revision: revision, Limit: 5000})
			return err
		})
		entries[fmt.Sprintf("count from %q", from)] = fmt.Sprint(page.Count)
		for _, entry := range page.Kvs {
			entries[string(entry.Key)] = describe(entry)
			from = append(entry.Key, 0)
		}
		if !page.More {
			from = nil
		}
	}
	return entries
}

// watch describes the events from watchFrom to watchThrough, with their previous values.
func (s *oldStore) watch(t *testing.T, node string) (events []string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	conn, err := harness.DialEtcd(s.Cluster, node)
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	stream, err := pb.NewWatchClient(conn).Watch(ctx, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	require.NoError(t, err)
	create := &pb.WatchCreateRequest{Key: []byte{0}, RangeEnd: []byte{0}, StartRevision: s.watchFrom, PrevKv: true}
	require.NoError(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}}))
	for {
		response, err := stream.Recv()
		require.NoError(t, err)
		require.False(t, response.Canceled, "the watch was cancelled: %v", response)
		for _, e := range response.Events {
			events = append(events, fmt.Sprintf("%v %s: %s after %s", e.Type, e.Kv.Key, describe(e.Kv), describe(e.PrevKv)))
			if e.Kv.ModRevision >= s.watchThrough {
				return events
			}
		}
	}
}

// verify compares the present and past content of every node with the expected one.
func (s *oldStore) verify(t *testing.T, when string) {
	t.Helper()
	require.Empty(t, harness.Differences(s.plain, s.ReadPlain("")), "native keys %s", when)
	for i, node := range s.Names() {
		for revision, want := range s.past {
			require.Empty(t, harness.Differences(want, s.read(s.conns[i], revision)), "revision %d on %s %s", revision, node, when)
		}
		mixed, err := s.conns[i].Range(t.Context(), &pb.RangeRequest{Key: []byte("/mixed/"), RangeEnd: []byte("/mixed0")})
		require.NoError(t, err)
		values := map[string]string{}
		for _, kv := range mixed.Kvs {
			values[string(kv.Key)] = string(kv.Value)
		}
		require.Empty(t, harness.Differences(s.plain, values), "etcd keys on %s %s", node, when)
		_, _, err = s.pods.List(t.Context(), s.conns[i], 0, kubeload.Namespaces)
		require.NoError(t, err, "pods on %s %s", node, when)
		if s.events != nil {
			require.Equal(t, s.events, s.watch(t, node), "events on %s %s", node, when)
		}
	}
	requireEqual(t, s.Cluster)
}

// checkFiles stops the nodes, checks their files, and starts them again.
func (s *oldStore) checkFiles(t *testing.T) {
	t.Helper()
	stopNodes(t, s.Cluster)
	for _, node := range s.Names() {
		s.MustRun("store", "check", "--node", node)
		s.MustRun("log", "verify", "--node", node)
	}
	s.StartNodes(s.Names()...)
	s.WaitHealthy()
}
