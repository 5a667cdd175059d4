package etcd

import (
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport/transporttest"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// minMemory gives a node 4 MiB for medium requests, 6 MiB for medium responses and 40 MiB for large
// ones.
var minMemory = guard.Limits{ClientMemory: admission.MinMemory}

func (c *cluster) dialRaw(node int) transporttest.RawClient {
	conn, err := tls.Dial("tcp", c.address(node), c.tlsOf("root"))
	require.NoError(c.t, err)
	return c.beginRaw(conn)
}

func (c *cluster) beginRaw(conn net.Conn) transporttest.RawClient {
	stop := context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	c.t.Cleanup(func() { stop(); _ = conn.Close() })
	return transporttest.Begin(c.t, conn)
}

func (c *cluster) pool(node int, name string) admission.PoolStats {
	all := c.ports[node].cfg.Gate.Stats()
	return all[slices.IndexFunc(all, func(p admission.PoolStats) bool { return p.Name == name })]
}

// awaitAllReleased ignores the windows, for which a connection may pay for as long as it is open.
func (c *cluster) awaitAllReleased(node int) {
	c.t.Helper()
	nettest.Eventually(c.t, "all claims are released", func() bool {
		return !slices.ContainsFunc(c.ports[node].cfg.Gate.Stats(), func(p admission.PoolStats) bool {
			return p.Held > 0 && p.Name != "windows" || p.Waiting > 0
		})
	})
}

// exhaust lets other clients take claims of the given sizes until no more are granted.
func (c *cluster) exhaust(r admission.Resource, sizes ...int64) (release func()) {
	var claims []*guard.Claim
	for _, size := range sizes {
		for granted := true; granted; {
			account := c.ports[0].cfg.Gate.Open(fmt.Sprint("other", len(claims)), &net.TCPAddr{}, func() bool { return true })
			claims = append(claims, account.NewClaim(r))
			granted = claims[len(claims)-1].Resize(size)
			account.Close()
		}
	}
	return func() {
		for _, claim := range claims {
			claim.Release()
		}
	}
}

// Limit: Memory for etcd requests
func TestRequests_WaitForMemoryWithoutBlockingTheirConnection(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, minMemory)
	conn := c.dial(0, "root")
	lease, err := pb.NewLeaseClient(conn).LeaseGrant(c.ctx, &pb.LeaseGrantRequest{TTL: 600})
	require.NoError(t, err)
	releaseRequests := c.exhaust(admission.Requests, 1<<20, admission.SmallBytes)
	releaseResponses := c.exhaust(admission.Responses, 1<<20, admission.SmallBytes)
	const puts = 24
	done := make(chan error, puts)
	for range puts {
		go func() {
			_, err := pb.NewKVClient(conn).Put(c.ctx, &pb.PutRequest{Key: []byte("k"), Value: make([]byte, 500_000)})
			done <- err
		}()
	}
	nettest.Eventually(t, "the puts wait", func() bool { return c.pool(0, "medium_requests").Waiting == puts })

	keepAlive, err := pb.NewLeaseClient(conn).LeaseKeepAlive(c.ctx)
	require.NoError(t, err)
	for range (16 << 10) / 15 { // twice the window of a stream
		require.NoError(t, keepAlive.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}))
		_, err = keepAlive.Recv()
		require.NoError(t, err)
	}
	require.NoError(t, keepAlive.CloseSend())
	_, err = health.NewHealthClient(conn).Check(c.ctx, &health.HealthCheckRequest{})
	require.NoError(t, err)

	releaseRequests()
	releaseResponses()
	for range puts {
		require.NoError(t, <-done)
	}
	c.awaitAllReleased(0)
}

// Limit: Memory for etcd responses
func TestResponses_AreServedUpToTheLargestClaim(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, minMemory)
	conn := c.dial(0, "root")
	for i := range 44 {
		c.put(conn, fmt.Sprintf("k%02d", i), strings.Repeat("v", 1<<20))
	}
	kv, unlimited := pb.NewKVClient(conn), grpc.MaxCallRecvMsgSize(1<<30)
	readers := 3
	if testing.Short() {
		readers = 2
	}
	counts := make(chan int, readers)
	for range cap(counts) { // only one of them fits at a time
		go func() {
			got, _ := kv.Range(c.ctx, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("k38")}, unlimited)
			counts <- len(got.GetKvs())
		}()
	}
	for range cap(counts) {
		require.Equal(t, 38, <-counts)
	}
	all := &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")}
	_, err := kv.Range(c.ctx, all, unlimited)
	require.ErrorContains(t, err, mvcc.ErrResultTooLarge.Error())
	require.EqualValues(t, 1, c.pool(0, "large_responses").Refusals)

	pages, err := kv.RangeStream(c.ctx, all, unlimited)
	require.NoError(t, err)
	for left := 44; left > 0; {
		page, err := pages.Recv()
		require.NoError(t, err)
		left -= len(page.RangeResponse.Kvs)
	}
	c.awaitAllReleased(0)
}

func TestUpdates_OfASlowConsumerWaitBeforeTheyAreExecuted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, minMemory)
	_, follower := c.roles()
	conn := c.dial(follower, "root")
	first := c.put(conn, "k", strings.Repeat("v", 1<<20))
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k")}}},
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("other")}}}}}
	const updates = 60
	raw := c.dialRaw(follower)
	for i := range uint32(updates) {
		raw.Call(2*i+1, pb.KV_Txn_FullMethodName, txn)
	}
	var executed int64
	nettest.Eventually(t, "each update is executed or waits", func() bool {
		got, err := pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("other")})
		require.NoError(t, err)
		executed = got.Header.Revision - first
		return int(executed)+c.pool(follower, "medium_responses").Waiting+c.pool(follower, "large_responses").Waiting == updates
	})
	// On a busy machine, the node may already have ended the unread responses, which admits the other updates.
	if c.pool(follower, "medium_responses").Stalls+c.pool(follower, "large_responses").Stalls == 0 {
		require.Less(t, executed, int64(updates))
	}
	require.Zero(t, c.pool(follower, "update_responses").Refusals)

	for i := range uint32(updates) {
		raw.Send(transporttest.EncodeFrame(transporttest.ResetFrame, 0, 2*i+1, make([]byte, 4)))
	}
	c.awaitAllReleased(follower)
}

// connectObserved returns both ends of a plaintext connection to the first node.
func (c *cluster) connectObserved() (net.Conn, *conn) {
	l := nettest.Listen(c.t, "127.0.0.1:0")
	defer l.Close()
	client, err := net.Dial("tcp", l.Addr().String())
	require.NoError(c.t, err)
	server, err := l.Accept()
	require.NoError(c.t, err)
	return client, c.ports[0].admitConn(server)
}

// dialObserved is like connectObserved for HTTP/2.
func (c *cluster) dialObserved() (transporttest.RawClient, *conn) {
	client, server := c.connectObserved()
	return c.beginRaw(client), server
}

// watchUntilRefused opens watch streams, and returns their number.
func (c *cluster) watchUntilRefused(conn *grpc.ClientConn) (opened int64) {
	for ; ; opened++ {
		w := c.watch(conn)
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}
		_ = w.Send(&pb.WatchRequest{RequestUnion: create}) // Recv reports any error
		if _, err := w.Recv(); err != nil {
			require.ErrorIs(c.t, err, errTooManyStreams)
			return opened
		}
	}
}

func (c *cluster) openKeepAlive(conn *grpc.ClientConn) error {
	stream, err := pb.NewLeaseClient(conn).LeaseKeepAlive(c.ctx)
	require.NoError(c.t, err)
	_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: 1}) // Recv reports any error
	_, err = stream.Recv()
	return err
}

// Limit: Open-ended etcd calls
func TestStreams_WatchesLeaveCapacityForKeepAlivesAndShortCalls(t *testing.T) {
	t.Parallel()
	var log nettest.LogBuffer
	c := newCluster(t, 1, guard.Limits{Streams: 160}, func(cfg *server.Config) {
		cfg.Log = slog.New(slog.NewTextHandler(&log, nil))
	})
	first := c.dial(0, "root")
	require.EqualValues(t, 120, c.watchUntilRefused(first), "the limit of a connection")
	nettest.Eventually(t, "a warning", func() bool { return strings.Contains(log.String(), "refused a watch") })
	second := c.dial(0, "root")
	require.Less(t, c.watchUntilRefused(second), int64(40), "the limit of a client")
	for _, conn := range []*grpc.ClientConn{first, second} {
		_, err := lockpb.NewLockClient(conn).Lock(c.ctx, &lockpb.LockRequest{Name: []byte("lock")})
		require.ErrorIs(t, err, errTooManyStreams)
		require.NoError(t, c.openKeepAlive(conn))
		c.put(conn, "other", "v")
	}
	for range 14 {
		require.NoError(t, c.openKeepAlive(first))
	}
	require.ErrorIs(t, c.openKeepAlive(first), errTooManyStreams)
	c.put(first, "other", "v")
}

// Limit: Concurrent etcd calls
func TestStreams_ShortCallsWaitInABoundedQueue(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{Streams: 48})
	conn := c.dial(0, "root")
	for range 2 { // the pool does not count the first two streams of a connection
		require.NoError(t, c.openKeepAlive(conn))
	}
	release := c.exhaust(admission.Streams, 3) // more than the allowance of a connection
	_, err := health.NewHealthClient(conn).Check(c.ctx, &health.HealthCheckRequest{})
	require.NoError(t, err)

	// The call is refused in time for its deadline. Only the node has that deadline, so the speed of the machine
	// does not matter.
	_, server := c.connectObserved()
	for server.account.NewClaim(admission.Streams).Resize(1) {
	}
	admitted, err := server.Admit(c.ctx, pb.KV_Put_FullMethodName)
	require.NoError(t, err)
	admitted.Open()
	brief, cancel := context.WithTimeout(c.ctx, time.Millisecond)
	defer cancel()
	require.ErrorIs(t, admitted.(*call).awaitSlot(brief), rpctypes.ErrGRPCRequestTooManyRequests)
	admitted.Close()

	const queued = 10 // seven eighths of the queue
	var puts errgroup.Group
	for range queued {
		puts.Go(func() error { return putAs(c.ctx, conn, "k") })
	}
	nettest.Eventually(t, "the puts wait", func() bool { return c.pool(0, "streams").Waiting == queued })
	require.ErrorIs(t, putAs(c.ctx, conn, "k"), rpctypes.ErrGRPCRequestTooManyRequests)
	release()
	require.NoError(t, puts.Wait())
	require.Zero(t, c.pool(0, "queued_calls").Held)
}

// useUpCalls takes the client's share of the streams and of their queue.
func (c *conn) useUpCalls() {
	for _, r := range []admission.Resource{admission.Streams, admission.QueuedCalls} {
		for c.account.NewClaim(r).Resize(1) {
		}
	}
}

func TestCall_HoldsItsStreamUntilItIsClosed(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{Streams: 8})
	_, conn := c.connectObserved()
	open := func(method string) transport.Call {
		call, err := conn.Admit(c.ctx, method)
		require.NoError(t, err)
		call.Open()
		return call
	}
	c.awaitAllReleased(0)
	for range 2 { // the pool does not count the first two streams of a connection
		defer open(pb.KV_Range_FullMethodName).Close()
	}
	running := open(pb.KV_Range_FullMethodName)
	cancelled, cancel := context.WithCancel(c.ctx)
	cancel()
	require.ErrorContains(t, running.Serve(cancelled, nil, grpc.StreamDesc{}), "canceled")
	require.EqualValues(t, 1, c.pool(0, "streams").Held)
	running.Close()
	require.Zero(t, c.pool(0, "streams").Held)

	// At the limit, the connection has one spare stream, which it can use again and again.
	conn.useUpCalls()
	for range 2 {
		spare := open(health.Health_Check_FullMethodName)
		_, err := conn.Admit(c.ctx, health.Health_Check_FullMethodName)
		require.ErrorIs(t, err, rpctypes.ErrGRPCRequestTooManyRequests)
		spare.Close()
	}
}

func TestCallerWithoutARole_IsDeniedBeforeItsRequestIsReceived(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	conn := c.dial(0, "mallory")
	for _, method := range []string{pb.KV_Put_FullMethodName, pb.Watch_Watch_FullMethodName, pb.Lease_LeaseKeepAlive_FullMethodName} {
		stream, err := conn.NewStream(c.ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, method)
		require.NoError(t, err)
		require.Equal(t, codes.PermissionDenied, status.Code(stream.RecvMsg(&pb.PutResponse{})), method)
	}
	_, err := pb.NewClusterClient(conn).MemberList(c.ctx, &pb.MemberListRequest{})
	require.NoError(t, err)
	_, err = pb.NewMaintenanceClient(conn).Status(c.ctx, &pb.StatusRequest{})
	require.NoError(t, err)
}

// beginKeepAlive opens stream 1, and returns when the node has responded on it.
func beginKeepAlive(raw transporttest.RawClient) {
	raw.Send(transporttest.CallHeaders(1, pb.Lease_LeaseKeepAlive_FullMethodName),
		transporttest.EncodeFrame(transporttest.DataFrame, 0, 1, raw.Message(&pb.LeaseKeepAliveRequest{ID: 1})))
	raw.Await(transporttest.DataFrame, 1)
}

func TestConnection_WithAnOpenStreamIsNotIdle(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	raw, conn := c.dialObserved()
	require.False(t, conn.slot.Busy())
	beginKeepAlive(raw)
	require.True(t, conn.slot.Busy())
	raw.Send(transporttest.EncodeFrame(transporttest.DataFrame, transporttest.EndStreamFlag, 1, nil))
	raw.Await(transporttest.HeadersFrame, 1)
	require.False(t, conn.slot.Busy())
}

func TestConnection_IsClosedIfItKeepsStreamsAfterLosingItsRole(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	raw, conn := c.dialObserved()
	beginKeepAlive(raw)
	conn.recheckRole()
	conn.recheckRole()
	require.NoError(t, conn.ctx.Err())

	conn.hashing.Add(1)
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	nettest.Eventually(t, "the anonymous client has no role", func() bool { return !conn.hasRole() })
	conn.recheckRole()
	conn.recheckRole()
	require.NoError(t, conn.ctx.Err(), "a running password check must be able to finish")
	conn.hashing.Add(-1)
	conn.recheckRole()
	require.Error(t, conn.ctx.Err())
}

func TestConnection_IsEvictedFirstAfterLosingItsRole(t *testing.T) {
	t.Parallel()
	const slots = 8
	c := newCluster(t, 1, guard.Limits{Connections: slots})
	_, anonymous := c.dialObserved()
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	nettest.Eventually(t, "the anonymous client has no role", func() bool { return !anonymous.hasRole() })
	pending := &conn{server: &Server{node: pendingNode{c.ports[0].node}}, user: anonymous.user}
	require.True(t, pending.slotCaller().HasRole(), "a pending policy does not count against a user")
	for range slots {
		c.dialRaw(0)
	}
	nettest.Eventually(t, "the anonymous client is evicted", func() bool { return anonymous.ctx.Err() != nil })
}

// pendingNode is a node that is still catching up after a restart.
type pendingNode struct{ backend.Node }

func (pendingNode) PolicyPending() bool { return true }

// deferringNode keeps the calls for the event loop instead of running them.
type deferringNode struct {
	backend.Node
	calls []func(*replica.Replica, core.Time, any)
	leave func()
}

func (n *deferringNode) CallReplica(call func(*replica.Replica, core.Time, any), _ func(replica.Response)) error {
	n.calls = append(n.calls, call)
	n.leave()
	return nil
}

func TestUpdate_IsCancelledWhenItsCallerGivesUp(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{})
	_, follower := c.roles()
	port := c.ports[follower]
	account := port.cfg.Gate.Open("root", &net.TCPAddr{}, func() bool { return true })
	defer account.Close()
	ctx, leave := context.WithCancel(context.WithValue(c.ctx, callerKey{}, &caller{conn: &conn{}, account: account, user: "root"}))
	defer leave()
	deferring := &deferringNode{Node: port.node, leave: leave}
	_, err := (&Server{cfg: port.cfg, node: deferring}).update(ctx, mvcc.Put{Key: "abandoned"})
	require.ErrorIs(t, err, context.Canceled)

	// The calls run in one turn of the event loop, so the update has not left the node in between.
	require.NoError(t, port.node.CallReplica(func(r *replica.Replica, now core.Time, tag any) {
		for _, call := range deferring.calls {
			call(r, now, tag)
		}
	}, func(replica.Response) {}))
	conn := c.dial(follower, "root")
	c.put(conn, "later", "")
	got, err := pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("abandoned")})
	require.NoError(t, err)
	require.Empty(t, got.Kvs)
}
