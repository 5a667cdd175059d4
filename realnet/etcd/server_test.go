package etcd

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// "make e2e SUITE=etcd" checks the response to each call. These tests cover the interaction between nodes.
func TestThreeNodes(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{})
	conns := []*grpc.ClientConn{c.dial(0, "root"), c.dial(1, "root"), c.dial(2, "root")}
	c.readsSeeEveryAcknowledgedPut(conns)
	c.snapshotsHaveEveryAcknowledgedPut(conns)
	c.errorsAreForwarded(conns)
	c.leasesAreRenewedAndExpire(conns)
	c.followersEnforceRoles()
	c.hashesAgree(conns)
	c.membersChangeThroughEveryNode(conns)
	c.leadershipMoves(conns)
	c.errorsDistinguishProposedFromUnsentUpdates(conns)
}

func (c *cluster) readsSeeEveryAcknowledgedPut(conns []*grpc.ClientConn) {
	rounds := 90
	if testing.Short() {
		rounds = 9 // each pair of a writer and a reader once
	}
	for i := range rounds {
		writer, reader := i%3, i/3%3
		revision := c.put(conns[writer], "k", fmt.Sprint(i))
		got, err := pb.NewKVClient(conns[reader]).Range(c.ctx, &pb.RangeRequest{Key: []byte("k")})
		require.NoError(c.t, err)
		require.Equal(c.t, revision, got.Header.Revision, "a put at node %d, read at node %d", writer, reader)
	}
	_, err := c.root.Get(c.ctx, "k")
	require.ErrorContains(c.t, err, "not found", "the native key space is separate")
}

// Limit: etcd request size
func (c *cluster) errorsAreForwarded(conns []*grpc.ClientConn) {
	for _, conn := range conns {
		kv := pb.NewKVClient(conn)
		_, err := kv.Put(c.ctx, &pb.PutRequest{Key: []byte("k"), Lease: 7})
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCLeaseNotFound)
		large := &pb.PutRequest{Key: []byte("k"), Value: make([]byte, mvcc.DefaultRequestBytes)}
		_, err = kv.Put(c.ctx, large)
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCRequestTooLarge)
		put := &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: large}}
		_, err = kv.Txn(c.ctx, &pb.TxnRequest{Success: []*pb.RequestOp{put}})
		require.ErrorIs(c.t, err, rpctypes.ErrGRPCRequestTooLarge)
		proclaim := &electionpb.ProclaimRequest{Leader: &electionpb.LeaderKey{Key: large.Key, Lease: 7}, Value: large.Value}
		_, err = electionpb.NewElectionClient(conn).Proclaim(c.ctx, proclaim)
		require.ErrorContains(c.t, err, rpctypes.ErrRequestTooLarge.Error())
		_, err = kv.Txn(c.ctx, &pb.TxnRequest{Success: []*pb.RequestOp{{}}})
		require.ErrorContains(c.t, err, "malformed")
	}
}

func (c *cluster) leasesAreRenewedAndExpire(conns []*grpc.ClientConn) {
	_, follower := c.roles()
	leases := pb.NewLeaseClient(conns[follower])
	granted, err := leases.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 600})
	require.NoError(c.t, err)
	stream, err := leases.LeaseKeepAlive(c.ctx)
	require.NoError(c.t, err)
	for id, want := range map[int64]int64{granted.ID: 600, 7: 0} {
		require.NoError(c.t, stream.Send(&pb.LeaseKeepAliveRequest{ID: id}))
		kept, err := stream.Recv()
		require.NoError(c.t, err)
		require.Equal(c.t, want, kept.TTL)
	}
	brief, err := leases.LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 1})
	require.NoError(c.t, err)
	require.EqualValues(c.t, 2*nettest.LeasePeriod.Seconds(), brief.TTL, "it wouldn't outlast an election")
	c.await("the lease ends", func() bool {
		left, err := leases.LeaseTimeToLive(c.ctx, &pb.LeaseTimeToLiveRequest{ID: brief.ID})
		return err == nil && left.TTL == -1
	})
}

func (c *cluster) followersEnforceRoles() {
	t, grant := c.t, command.Grant{Role: command.RoleWrite, Prefix: "a/"}
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "alice"))
	require.NoError(t, c.root.Admin().GrantRole(c.ctx, "alice", grant))
	master, follower := c.roles()
	alice := c.dial(follower, "alice")
	c.put(alice, "a/1", "hers")
	_, err := pb.NewKVClient(alice).Put(c.ctx, &pb.PutRequest{Key: []byte("k")})
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
	_, err = pb.NewKVClient(alice).Range(c.ctx, &pb.RangeRequest{Key: []byte("a/"), RangeEnd: []byte("z")})
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)
	_, err = pb.NewLeaseClient(c.dial(follower, "mallory")).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 60})
	require.ErrorIs(t, err, rpctypes.ErrGRPCPermissionDenied)

	c.leasesBelongToTheirOwners(alice, c.dial(master, "root"))

	w := c.watch(alice)
	require.Equal(t, reasonDenied, w.create(&pb.WatchCreateRequest{Key: []byte("k")}).CancelReason)
	require.False(t, w.create(&pb.WatchCreateRequest{Key: []byte("a/1")}).Canceled)
	require.NoError(t, c.root.Admin().RevokeRole(c.ctx, "alice", grant))
	c.put(c.dial(master, "root"), "a/1", "secret")
	last := w.next()
	require.Empty(t, last.Events, "an event after the role was revoked")
	require.Equal(t, reasonDenied, last.CancelReason)
}

func (c *cluster) leasesBelongToTheirOwners(alice, root *grpc.ClientConn) {
	attach := func(conn *grpc.ClientConn, key string) error {
		_, err := pb.NewKVClient(conn).Put(c.ctx, &pb.PutRequest{Key: []byte(key), Lease: 9})
		return err
	}
	keepAlive := func() error {
		stream, err := pb.NewLeaseClient(alice).LeaseKeepAlive(c.ctx)
		require.NoError(c.t, err)
		require.NoError(c.t, stream.Send(&pb.LeaseKeepAliveRequest{ID: 9}))
		_, err = stream.Recv()
		return err
	}
	_, err := pb.NewLeaseClient(root).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: 9, TTL: 600})
	require.NoError(c.t, err)
	require.ErrorIs(c.t, attach(alice, "a/2"), rpctypes.ErrGRPCPermissionDenied)
	require.ErrorIs(c.t, keepAlive(), rpctypes.ErrGRPCPermissionDenied)
	require.NoError(c.t, attach(root, "a lock"))
	require.ErrorIs(c.t, attach(alice, "a/2"), rpctypes.ErrGRPCPermissionDenied)
	require.ErrorIs(c.t, keepAlive(), rpctypes.ErrGRPCPermissionDenied)
	require.NoError(c.t, attach(root, "a/2"))
	require.ErrorIs(c.t, keepAlive(), rpctypes.ErrGRPCPermissionDenied, "she may write only one of the keys")

	owners, err := c.root.Admin().LeaseOwners(c.ctx)
	require.NoError(c.t, err)
	require.Equal(c.t, []command.LeaseOwner{{User: "root", Leases: 1}}, owners)
	require.NoError(c.t, c.root.Admin().RevokeLeases(c.ctx, "root"))
	_, err = pb.NewLeaseClient(alice).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{ID: 9, TTL: 600})
	require.NoError(c.t, err)
	require.NoError(c.t, keepAlive())
	require.NoError(c.t, attach(alice, "a/2"))
	require.NoError(c.t, attach(root, "a lock"))
	require.NoError(c.t, keepAlive(), "an admin's key on her lease locks her out")
}

// When the majority is lost, an update that the master has proposed may still be chosen. A later one is
// never sent.
func (c *cluster) errorsDistinguishProposedFromUnsentUpdates(conns []*grpc.ClientConn) {
	master, follower := c.roles()
	requiring := metadata.AppendToOutgoingContext(c.ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	require.NoError(c.t, c.servers[follower].Close())
	require.NoError(c.t, c.servers[3-master-follower].Close())
	kv, before := pb.NewKVClient(conns[master]), c.servers[master].Status().Updates
	outcome := make(chan error, 1)
	go func() {
		_, err := kv.Put(requiring, &pb.PutRequest{Key: []byte("k")})
		outcome <- err
	}()
	nettest.Eventually(c.t, "the update is proposed", func() bool { return c.servers[master].Status().Updates > before })
	nettest.Eventually(c.t, "the master gives up", func() bool {
		c.clock.Advance(nettest.LeasePeriod / 10)
		return len(outcome) > 0 && !c.ports[master].followsMaster()
	})
	err := <-outcome
	require.ErrorIs(c.t, err, errOutcomeUnknown)
	require.Equal(c.t, codes.Unknown, status.Code(err), "a code that clients don't repeat")
	_, err = kv.Put(requiring, &pb.PutRequest{Key: []byte("k")})
	require.ErrorIs(c.t, err, rpctypes.ErrGRPCNoLeader)
	_, err = kv.Range(c.ctx, &pb.RangeRequest{Key: []byte("k"), Serializable: true})
	require.NoError(c.t, err)
}

// replayingNode hides the state of a node, as a restart does. The replay ends when a call waits for the Replica.
type replayingNode struct {
	backend.Node
	replaying atomic.Bool
}

func (n *replayingNode) Reads() *replica.ReadView {
	if n.replaying.Load() {
		return new(replica.ReadView)
	}
	return n.Node.Reads()
}

func (n *replayingNode) CallReplica(call func(*replica.Replica, core.Time, any), respond func(replica.Response)) error {
	n.replaying.Store(false)
	return n.Node.CallReplica(call, respond)
}

func TestServer_ACallThatRequiresAMasterWaitsForARestartedNode(t *testing.T) {
	t.Parallel()
	var restarted replayingNode
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) {
		start := cfg.Etcd
		cfg.Etcd = func(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
			restarted.Node = node
			return start(cfg, &restarted, listeners)
		}
	})
	restarted.replaying.Store(true)
	requiring := metadata.AppendToOutgoingContext(c.ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	_, err := pb.NewKVClient(c.dial(0, "root")).Put(requiring, &pb.PutRequest{Key: []byte("k")})
	require.NoError(t, err)
}

func TestWatch_AnIdleStreamThatRequiresAMasterEndsWithoutOne(t *testing.T) {
	t.Parallel()
	// The node checks idle streams once per lease period, in real time.
	c := newCluster(t, 3, guard.Limits{}, func(cfg *server.Config) { cfg.LeasePeriod = time.Second })
	master, follower := c.roles()
	requiring := metadata.AppendToOutgoingContext(c.ctx, rpctypes.MetadataRequireLeaderKey, rpctypes.MetadataHasLeader)
	stream, err := pb.NewWatchClient(c.dial(master, "root")).Watch(requiring)
	require.NoError(t, err)
	require.NoError(t, c.servers[follower].Close())
	require.NoError(t, c.servers[3-master-follower].Close())
	_, err = stream.Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCNoLeader)
}

func TestWatch_ProgressComesAfterEveryEventBelowIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn, newest := c.dial(0, "root"), int64(0)
	for range 48 { // so many rounds that the request is taken up between two
		newest = c.put(conn, "k", strings.Repeat("v", watchRoundBytes/4))
	}
	w := c.watch(conn)
	w.create(&pb.WatchCreateRequest{Key: []byte("quiet")})
	require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 1}}}))
	require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
	told, response := int64(1), w.next()
	for ; response.WatchId != noWatcher; response = w.next() {
		for _, e := range response.Events {
			told++
			require.Equal(t, told, e.Kv.ModRevision)
		}
	}
	require.Equal(t, []int64{newest, newest}, []int64{told, response.Header.Revision})

	w.create(&pb.WatchCreateRequest{Key: []byte("other"), ProgressNotify: true})
	require.Equal(t, newest, w.next().Header.Revision, "a quiet watcher hears of progress")
	_, err := pb.NewKVClient(conn).Compact(c.ctx, &pb.CompactionRequest{Revision: newest})
	require.NoError(t, err)
	late := c.watch(conn)
	late.create(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: 2})
	require.Equal(t, newest, late.next().CompactRevision)
}

func TestWatch_ProgressRequestEndsAlthoughAWatcherIsAheadOfTheNode(t *testing.T) {
	t.Parallel()
	var steps atomic.Int64
	oneResponsePerRound := rare.New(func(site rare.Site) int64 {
		if site != rare.WatchRound {
			return 0
		}
		steps.Add(1)
		return 1
	})
	c := newCluster(t, 1, guard.Limits{}, func(cfg *server.Config) { cfg.Environment.Rare = oneResponsePerRound })
	w := c.watch(c.dial(0, "root"))
	for range 2 {
		w.create(&pb.WatchCreateRequest{Key: []byte("ahead"), StartRevision: 100, ProgressNotify: true})
	}
	w.create(&pb.WatchCreateRequest{Key: []byte("quiet"), ProgressNotify: true})
	w.next() // from now on, the first two watchers are due for a notification that they cannot get

	before := steps.Load()
	require.NoError(t, w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
	w.next()
	w.next()
	// Each progress interval takes fewer than 20 steps, so the test would have to stall for many seconds to exceed this.
	require.Less(t, steps.Load()-before, int64(5000), "the stream repeats its rounds without waiting")
}

func TestDrain_EndsTheStreamsAndLetsShortCallsFinish(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	port := c.ports[0]
	conn := c.dial(0, "root")
	w := c.watch(conn)
	w.create(&pb.WatchCreateRequest{Key: []byte("other")})
	keepAlives, err := pb.NewLeaseClient(conn).LeaseKeepAlive(c.ctx)
	require.NoError(t, err)
	require.NoError(t, keepAlives.Send(&pb.LeaseKeepAliveRequest{ID: 1}))
	_, err = keepAlives.Recv()
	require.NoError(t, err)
	const method = pb.KV_Put_FullMethodName
	put, err := conn.NewStream(c.ctx, &grpc.StreamDesc{}, method)
	require.NoError(t, err)
	nettest.Eventually(t, "the put begins", func() bool { return port.meters[method].started.Load() > 0 })
	c.connectObserved() // a client that sends nothing

	port.Drain()
	_, err = w.Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCStopped)
	_, err = keepAlives.Recv()
	require.ErrorIs(t, err, rpctypes.ErrGRPCStopped)
	require.False(t, port.Drained())
	require.NoError(t, put.SendMsg(&pb.PutRequest{Key: []byte("k")}))
	require.NoError(t, put.RecvMsg(new(pb.PutResponse)))
	nettest.Eventually(t, "all connections have ended", port.Drained)
}

func TestLease_TwoNewClustersIssueDifferentIDs(t *testing.T) {
	firstID := func() int64 {
		c := newCluster(t, 1, guard.Limits{})
		granted, err := pb.NewLeaseClient(c.dial(0, "root")).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 600})
		require.NoError(t, err)
		return granted.ID
	}
	require.NotEqual(t, firstID(), firstID())
}
