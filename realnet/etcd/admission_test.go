package etcd

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// leastMemory gives a node 4 MiB for medium requests, 6 MiB for medium responses and 40 MiB for large
// ones.
var leastMemory = guard.Limits{ClientMemory: admission.MinMemory}

// rawConn is an HTTP/2 client that a test controls frame by frame.
type rawConn struct {
	t *testing.T
	net.Conn
}

func (c *cluster) dialRaw(node int) rawConn {
	conn, err := tls.Dial("tcp", c.address(node), c.tlsOf("root"))
	require.NoError(c.t, err)
	return c.beginRaw(conn)
}

func (c *cluster) beginRaw(conn net.Conn) rawConn {
	stop := context.AfterFunc(c.ctx, func() { _ = conn.Close() })
	c.t.Cleanup(func() { stop(); _ = conn.Close() })
	r := rawConn{c.t, conn}
	r.send([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(settingsFrame, 0, 0, nil))
	return r
}

func frame(kind, flags byte, stream uint32, payload []byte) []byte {
	return append(frameHeader{length: len(payload), kind: kind, flags: flags, stream: stream}.appendTo(nil), payload...)
}

func callHeaders(stream uint32, method string) []byte {
	var block []byte
	for _, h := range [][2]string{{":method", "POST"}, {":scheme", "https"}, {":path", method}, {":authority", "n0"}, {"content-type", "application/grpc"}} {
		block = fmt.Appendf(block, "\x00%c%s%c%s", len(h[0]), h[0], len(h[1]), h[1]) // a literal of RFC 7541
	}
	return frame(headersFrame, endHeadersFlag, stream, block)
}

func (r rawConn) message(m proto.Message) []byte {
	body, err := proto.Marshal(m)
	require.NoError(r.t, err)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(body))), body...)
}

func (r rawConn) send(frames ...[]byte) {
	_, err := r.Write(slices.Concat(frames...))
	require.NoError(r.t, err)
}

func (r rawConn) call(stream uint32, method string, request proto.Message) {
	r.send(callHeaders(stream, method), frame(dataFrame, endStreamFlag, stream, r.message(request)))
}

// await skips frames until one of the given kind arrives on the stream, and returns its payload.
func (r rawConn) await(kind byte, stream uint32) []byte {
	r.t.Helper()
	for {
		var p headerParser
		header := make([]byte, frameHeaderBytes)
		_, err := io.ReadFull(r, header)
		require.NoError(r.t, err)
		p.parse(header)
		payload := make([]byte, p.frame.length)
		_, err = io.ReadFull(r, payload)
		require.NoError(r.t, err)
		if p.frame.kind == kind && p.frame.stream == stream {
			return payload
		}
	}
}

func (c *cluster) pool(node int, name string) admission.PoolStats {
	all := c.ports[node].cfg.Gate.Stats()
	return all[slices.IndexFunc(all, func(p admission.PoolStats) bool { return p.Name == name })]
}

func (c *cluster) awaitAllReleased(node int) {
	c.t.Helper()
	nettest.Eventually(c.t, "all claims are released", func() bool {
		return !slices.ContainsFunc(c.ports[node].cfg.Gate.Stats(), func(p admission.PoolStats) bool { return p.Held > 0 || p.Waiting > 0 })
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

func TestFrames_ARequestArrivesHoweverItIsCutAndPadded(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	raw, kv := c.dialRaw(0), pb.NewKVClient(c.dial(0, "root"))
	for size := 1; size < 24; size++ {
		stream, value := uint32(2*size+1), fmt.Sprint("a value in pieces of ", size)
		frames := callHeaders(stream, pb.KV_Put_FullMethodName)
		for piece := range slices.Chunk(raw.message(&pb.PutRequest{Key: []byte("k"), Value: []byte(value)}), size) {
			frames = append(frames, frame(dataFrame, paddedFlag, stream, slices.Concat([]byte{byte(size - 1)}, piece, make([]byte, size-1)))...)
		}
		for piece := range slices.Chunk(append(frames, frame(dataFrame, endStreamFlag, stream, nil)...), size) {
			raw.send(piece)
		}
		raw.await(dataFrame, stream)
		got, err := kv.Range(c.ctx, &pb.RangeRequest{Key: []byte("k")})
		require.NoError(t, err)
		require.Equal(t, value, string(got.Kvs[0].Value))
	}
}

func TestFrames_TheDefaultWindowHoldsOnlyUntilTheSettingsCanHaveArrived(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, leastMemory)
	raw := c.dialRaw(0)
	put := func(stream uint32, size int) (frames []byte) {
		frames = callHeaders(stream, pb.KV_Put_FullMethodName)
		for piece := range slices.Chunk(raw.message(&pb.PutRequest{Key: []byte("k"), Value: make([]byte, size)}), maxFrameBytes) {
			frames = append(frames, frame(dataFrame, 0, stream, piece)...)
		}
		return append(frames, frame(dataFrame, endStreamFlag, stream, nil)...)
	}
	raw.send(put(1, 60_000))
	raw.await(dataFrame, 1)
	_, _ = raw.Write(put(3, 60_000)) // the node may close the connection before the end
	_, _ = io.Copy(io.Discard, raw)
	require.NoError(t, c.ctx.Err(), "the node has kept the connection")
	c.awaitAllReleased(0)
}

func TestFrames_APingIsAcknowledgedOnAnIdleConnection(t *testing.T) {
	t.Parallel()
	r := newCluster(t, 1, guard.Limits{}).dialRaw(0)
	for _, payload := range []string{"ping one", "ping two"} {
		r.send(frame(pingFrame, 0, 0, []byte(payload)))
		require.Equal(t, payload, string(r.await(pingFrame, 0)))
	}
}

// recordedConn records the argument of each call of Write.
type recordedConn struct {
	net.Conn
	writes [][]byte
}

func (c *recordedConn) Write(b []byte) (int, error) {
	c.writes = append(c.writes, slices.Clone(b))
	return len(b), nil
}

func TestFrames_ThePingAcknowledgementSharesTheNextWriteThatEndsAFrame(t *testing.T) {
	socket := &recordedConn{}
	c := &conn{Conn: socket}
	c.writer.started = true
	c.writer.configured = true
	c.writer.ackTimer = time.AfterFunc(time.Hour, func() {})
	first := frame(pingFrame, ackFlag, 0, []byte("ping one"))
	second := frame(pingFrame, ackFlag, 0, []byte("ping two"))
	data := frame(dataFrame, 0, 1, slices.Concat(second, []byte("rest")))
	header, lookalike, rest := data[:frameHeaderBytes], second, []byte("rest")

	for _, b := range [][]byte{first, header, lookalike, rest, header, lookalike, rest, first, second} {
		n, err := c.Write(b)
		require.NoError(t, err)
		require.Len(t, b, n)
	}
	want := [][]byte{header, lookalike, slices.Concat(rest, first), header, lookalike, rest, slices.Concat(second, first)}
	require.Equal(t, want, socket.writes)
}

func TestFrames_AStreamCannotBeResetBeforeItsCall(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	for _, reset := range [][]byte{appendReset(nil, 1), frame(headersFrame, endHeadersFlag, 1, []byte("\x00\x01A\x01a"))} {
		raw := c.dialRaw(0)
		raw.send(reset, callHeaders(1, pb.KV_Range_FullMethodName))
		_, _ = io.Copy(io.Discard, raw)
		require.NoError(t, c.ctx.Err(), "the node has kept the connection")
	}
}

// Limit: Memory for etcd requests
func TestRequests_WaitForMemoryWhileTheirConnectionGoesOn(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, leastMemory)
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
	for range 2 * streamWindowBytes / 15 { // enough to need a window update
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
	c := newCluster(t, 1, leastMemory)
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

func TestUpdates_OfAClientThatDoesNotReadWaitBeforeTheyAreExecuted(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, leastMemory)
	_, follower := c.roles()
	conn := c.dial(follower, "root")
	first := c.put(conn, "k", strings.Repeat("v", 1<<20))
	txn := &pb.TxnRequest{Success: []*pb.RequestOp{
		{Request: &pb.RequestOp_RequestRange{RequestRange: &pb.RangeRequest{Key: []byte("k")}}},
		{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte("other")}}}}}
	const updates = 60
	raw := c.dialRaw(follower)
	for i := range uint32(updates) {
		raw.call(2*i+1, pb.KV_Txn_FullMethodName, txn)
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
		raw.send(frame(resetFrame, 0, 2*i+1, make([]byte, 4)))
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
func (c *cluster) dialObserved() (rawConn, *conn) {
	client, server := c.connectObserved()
	return c.beginRaw(client), server
}

// transferring waits until a stream has begun a transfer.
func (c *cluster) transferring(conn *conn, id uint32) (st *stream) {
	nettest.Eventually(c.t, "the transfer begins", func() bool {
		conn.mu.Lock()
		defer conn.mu.Unlock()
		st = conn.streams[id]
		return st != nil && (st.receiving != nil || len(st.unsent) > 0)
	})
	return st
}

func TestStalledTransfers_EndWithoutTheirConnection(t *testing.T) {
	// The test does not run in parallel, because another one waits for resetTime to expire.
	usual := resetTime
	t.Cleanup(func() { resetTime = usual })
	resetTime = nettest.Timeout

	c := newCluster(t, 1, leastMemory)
	c.put(c.dial(0, "root"), "k", strings.Repeat("v", 1<<20))
	raw, conn := c.dialObserved()
	raw.call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k")})
	raw.send(callHeaders(3, pb.KV_Put_FullMethodName), frame(dataFrame, 0, 3, []byte{0, 0, 0x10, 0, 0}))
	c.transferring(conn, 1).abortResponse()
	raw.await(resetFrame, 1)
	c.transferring(conn, 3).abortRequest()
	raw.await(resetFrame, 3)
	c.awaitAllReleased(0)

	raw.send(appendWindowUpdate(nil, 0, 1<<20))
	raw.call(5, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("missing")})
	raw.await(dataFrame, 5)
}

func TestStalledResponse_KeepsItsMemoryUntilGRPCHasDroppedIt(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, leastMemory)
	for i := range 16 {
		c.put(c.dial(0, "root"), fmt.Sprint("k", i), strings.Repeat("v", 1<<20))
	}
	raw, conn := c.dialObserved()
	raw.call(1, pb.KV_Range_FullMethodName, &pb.RangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
	st := c.transferring(conn, 1)
	conn.writer.writing.Lock() // as if the socket were full
	defer conn.writer.writing.Unlock()
	raw.send(frame(resetFrame, 0, 1, make([]byte, 4)), callHeaders(3, pb.KV_Put_FullMethodName), frame(dataFrame, 0, 3, []byte{0, 0, 0x10, 0, 0}))
	c.transferring(conn, 3)
	require.Greater(t, c.pool(0, "large_responses").Held, int64(16<<20))
	st.abortResponse()
	c.awaitAllReleased(0)
}

// Limit: Concurrent etcd calls
func TestStreams_AreLimitedExceptForHealthChecks(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{Streams: 8})
	conn := c.dial(0, "root")
	var err error
	for opened := 0; err == nil; opened++ {
		require.Less(t, opened, 11)
		w := c.watch(conn)
		_ = w.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: []byte("k")}}}) // Recv reports any error
		_, err = w.Recv()
	}
	require.ErrorIs(t, err, rpctypes.ErrGRPCRequestTooManyRequests)
	_, err = health.NewHealthClient(conn).Check(c.ctx, &health.HealthCheckRequest{})
	require.NoError(t, err)
	c.put(c.dial(0, "root"), "k", "v")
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

func TestConnection_WithAnOpenStreamIsNotIdle(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	raw, conn := c.dialObserved()
	require.False(t, conn.slot.Busy())
	raw.send(callHeaders(1, pb.Lease_LeaseKeepAlive_FullMethodName), frame(dataFrame, 0, 1, raw.message(&pb.LeaseKeepAliveRequest{ID: 1})))
	raw.await(dataFrame, 1)
	require.True(t, conn.slot.Busy())
	raw.send(frame(dataFrame, endStreamFlag, 1, nil))
	raw.await(headersFrame, 1)
	require.False(t, conn.slot.Busy())
}

func TestConnection_IsClosedIfItKeepsStreamsAfterLosingItsRole(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	raw, conn := c.dialObserved()
	raw.send(callHeaders(1, pb.Lease_LeaseKeepAlive_FullMethodName), frame(dataFrame, 0, 1, raw.message(&pb.LeaseKeepAliveRequest{ID: 1})))
	raw.await(dataFrame, 1)
	conn.recheckRole()
	conn.recheckRole()
	require.NoError(t, conn.ctx.Err())

	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	nettest.Eventually(t, "the anonymous client has no role", func() bool { return !conn.hasRole() })
	conn.recheckRole()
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

// heldNode keeps the calls for the event loop instead of running them.
type heldNode struct {
	backend.Node
	calls []func(*replica.Replica, core.Time, any)
	leave func()
}

func (n *heldNode) CallReplica(call func(*replica.Replica, core.Time, any), _ func(replica.Response)) error {
	n.calls = append(n.calls, call)
	n.leave()
	return nil
}

func TestUpdate_ThatItsCallerAbandonsIsCancelled(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{})
	_, follower := c.roles()
	port := c.ports[follower]
	account := port.cfg.Gate.Open("root", &net.TCPAddr{}, func() bool { return true })
	defer account.Close()
	ctx, leave := context.WithCancel(context.WithValue(c.ctx, callerKey{}, &caller{account: account, user: "root"}))
	defer leave()
	held := &heldNode{Node: port.node, leave: leave}
	_, err := (&Server{cfg: port.cfg, node: held}).update(ctx, mvcc.Put{Key: "abandoned"})
	require.ErrorIs(t, err, context.Canceled)

	// The calls run in one turn of the event loop, so the update has not left the node in between.
	require.NoError(t, port.node.CallReplica(func(r *replica.Replica, now core.Time, tag any) {
		for _, call := range held.calls {
			call(r, now, tag)
		}
	}, func(replica.Response) {}))
	conn := c.dial(follower, "root")
	c.put(conn, "later", "")
	got, err := pb.NewKVClient(conn).Range(c.ctx, &pb.RangeRequest{Key: []byte("abandoned")})
	require.NoError(t, err)
	require.Empty(t, got.Kvs)
}
