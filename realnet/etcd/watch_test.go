package etcd

import (
	"context"
	"fmt"
	"iter"
	"net"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// This test checks the invariant V10. Once its events are compacted, a watcher receives only the
// events that the node had already buffered for it.
func TestWatch_ASlowConsumerHasNoQueueAndDoesNotBlockUpdates(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	slowConsumer, conn := c.watch(c.dial(0, "root")), c.dial(0, "root")
	slowConsumer.create(&pb.WatchCreateRequest{Key: []byte("k")})
	var cancel func()
	c.ctx, cancel = context.WithTimeout(c.ctx, nettest.Timeout)
	defer cancel()
	for range 16 {
		c.put(conn, "k", strings.Repeat("v", watchRoundBytes/4))
	}
	for range 2 { // the first closes the run, the second drops it
		_, err := pb.NewKVClient(conn).Compact(c.ctx, &pb.CompactionRequest{Revision: c.put(conn, "k", "")})
		require.NoError(t, err)
	}
	kept := 0
	for response := slowConsumer.next(); response.CompactRevision == 0; response = slowConsumer.next() {
		kept += proto.Size(response)
		require.Less(t, kept, 7*watchRoundBytes/2, "more than the response that is being sent, and the next")
	}
}

// Limit: Memory for watch messages
func TestWatch_SmallEventsPassWhileLargeOnesOnTheSameStreamWaitForMemory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	const small, medium, large = 1, 2, 3
	stream := c.watch(conn)
	start := c.put(conn, "large", strings.Repeat("v", 200<<10))
	c.put(conn, "medium", strings.Repeat("v", 20<<10))
	release := c.exhaust(admission.Responses, admission.SmallBytes+1, admission.SmallBytes, admission.AllowanceBytes+1)
	stream.create(&pb.WatchCreateRequest{WatchId: large, Key: []byte("large"), StartRevision: start})
	stream.create(&pb.WatchCreateRequest{WatchId: medium, Key: []byte("medium"), StartRevision: start})
	nettest.Eventually(t, "both events wait for memory", func() bool {
		return c.pool(0, "small_responses").Waiting == 1 && c.pool(0, "medium_responses").Waiting == 1
	})
	const backlog = 50
	for range backlog {
		c.put(conn, "small", strings.Repeat("v", 500))
	}
	stream.create(&pb.WatchCreateRequest{WatchId: small, Key: []byte("small"), StartRevision: start})
	require.NoError(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
	for version := int64(1); version <= backlog; {
		response := stream.next()
		require.EqualValues(t, small, response.WatchId)
		for _, e := range response.Events {
			require.Equal(t, version, e.Kv.Version)
			version++
		}
	}
	release()
	require.ElementsMatch(t, []int64{medium, large}, []int64{stream.next().WatchId, stream.next().WatchId})
	require.EqualValues(t, noWatcher, stream.next().WatchId, "the progress notification follows all events")
}

// deleteLargeKeys writes megabytes of values, and returns the revision that deletes them all.
func (c *cluster) deleteLargeKeys(conn *grpc.ClientConn, megabytes int) (revision int64) {
	for i := range megabytes {
		c.put(conn, fmt.Sprint("k", i), strings.Repeat("v", 1<<20))
	}
	response, err := pb.NewKVClient(conn).DeleteRange(c.ctx, &pb.DeleteRangeRequest{Key: []byte("k"), RangeEnd: []byte("l")})
	require.NoError(c.t, err)
	return response.Header.Revision
}

func TestWatch_WatchersTakeTurnsWithARevisionThatFitsInMemoryOnce(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{ClientMemory: admission.MinMemory})
	gate := c.ports[0].cfg.Gate
	keys := int(gate.MaxClaim(admission.Responses)>>20)/2 + 1
	revision := c.deleteLargeKeys(c.dial(0, "root"), keys)
	watchers := 8
	if testing.Short() {
		watchers = 2
	}
	results := make(chan error, watchers)
	for i := range watchers {
		stream, err := pb.NewWatchClient(c.dial(0, "root")).Watch(c.ctx, grpc.MaxCallRecvMsgSize(1<<30))
		require.NoError(t, err)
		watchClient{t, stream}.create(&pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"),
			StartRevision: revision, PrevKv: true, Fragment: i%2 == 0})
		receive := func() error {
			for events := 0; events < keys; {
				response, err := stream.Recv()
				if err != nil {
					return err
				}
				events += len(response.Events)
				if response.Canceled || response.Fragment != (events < keys) {
					return fmt.Errorf("unexpected response after %d events: %q", events, response.CancelReason)
				}
			}
			return nil
		}
		go func() { results <- receive() }()
	}
	for range watchers {
		require.NoError(t, <-results)
	}
	nettest.Eventually(t, "the memory is free", func() bool { return c.pool(0, "large_responses").Held == 0 })
}

func TestWatch_ARevisionThatCannotFitInMemoryCancelsOnlyItsWatcher(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{ClientMemory: admission.MinMemory})
	conn := c.dial(0, "root")
	keys := int(c.ports[0].cfg.Gate.MaxClaim(admission.Responses)>>20) + 1
	request := &pb.WatchCreateRequest{Key: []byte("k"), RangeEnd: []byte("l"), StartRevision: c.deleteLargeKeys(conn, keys), PrevKv: true}
	stream := c.watch(conn)
	stream.create(request)
	require.Equal(t, reasonTooLarge, stream.next().CancelReason)
	request.PrevKv = false
	stream.create(request)
	require.Len(t, stream.next().Events, keys)
}

// The rounds of this stream exceed admission.FreeWork, and the first is repeated when it gets its turn.
func TestWatch_ManyWatchersWaitForTheirTurnAndReceiveEveryEvent(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn := c.dial(0, "root")
	stream := c.watch(conn)
	const count = 1500
	for i := range count {
		stream.create(&pb.WatchCreateRequest{Key: []byte("a"), RangeEnd: fmt.Append(nil, "z", i)})
	}
	release := c.exhaust(admission.ShortScans, 1)
	revision := c.put(conn, "k", "v")
	nettest.Eventually(t, "the stream waits for its turn", func() bool { return c.pool(0, "short_scans").Waiting == 1 })
	release()
	seen := map[int64]bool{}
	for range count {
		response := stream.next()
		require.Len(t, response.Events, 1)
		seen[response.WatchId] = true
	}
	require.Len(t, seen, count)
	require.NoError(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}}))
	progress := stream.next()
	require.EqualValues(t, noWatcher, progress.WatchId)
	require.Equal(t, revision, progress.Header.Revision)
}

// Limit: Watchers per node
func TestWatch_AllPortsShareOneLimitThatLeavesAShareForOtherClients(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{Watchers: 2})
	key := &pb.WatchCreateRequest{Key: []byte("k")}
	next, stop := iter.Pull2(c.root.Watch(c.ctx, "", client.ResumeToken{}))
	defer stop()
	_, err, _ := next()
	require.NoError(t, err)

	greedy := c.watch(c.dial(0, "root"))
	long := greedy.create(&pb.WatchCreateRequest{Key: make([]byte, (guard.NativeWatcherWeight-2)*256)})
	require.False(t, long.Canceled)
	require.False(t, greedy.create(key).Canceled)
	require.Equal(t, reasonTooMany, greedy.create(key).CancelReason)
	require.Equal(t, reasonTooMany, c.watch(c.dial(0, "root")).create(key).CancelReason)
	require.False(t, c.watch(c.dial(0, "alice")).create(key).Canceled)

	require.NoError(t, greedy.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: long.WatchId}}}))
	require.True(t, greedy.next().Canceled)
	require.False(t, greedy.create(key).Canceled)
}

func TestWatch_AnIdleWatcherEndsWithItsRole(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	grant := command.Grant{Role: command.RoleRead, Prefix: "a/"}
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "alice"))
	require.NoError(t, c.root.Admin().GrantRole(c.ctx, "alice", grant))
	stream := c.watch(c.dial(0, "alice"))
	require.False(t, stream.create(&pb.WatchCreateRequest{Key: []byte("a/1")}).Canceled)
	c.put(c.dial(0, "root"), "a/1", "v")
	require.Len(t, stream.next().Events, 1)
	require.NoError(t, c.root.Admin().RevokeRole(c.ctx, "alice", grant))
	require.Equal(t, reasonDenied, stream.next().CancelReason)
	require.Zero(t, c.pool(0, "watchers").Held)
}

func TestWatch_AStreamThatIsNotReadCannotKeepRequestMemory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	conn, gate := c.dial(0, "root"), c.ports[0].cfg.Gate
	start := c.put(conn, "k", "")
	for range 8 {
		c.put(conn, "k", strings.Repeat("v", watchRoundBytes))
	}
	stream := c.watch(conn)
	stream.create(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: start})
	nettest.Eventually(t, "the stream cannot send", func() bool { return c.pool(0, "medium_responses").Held > 2*watchRoundBytes })
	large := &pb.WatchCreateRequest{Key: make([]byte, 1<<20)}
	require.NoError(t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: large}}))
	nettest.Eventually(t, "the request is admitted", func() bool { return c.pool(0, "large_requests").Held > 0 })
	stats := c.ports[0].Stats()
	require.Greater(t, stats.RequestBytes, int64(1<<20))
	require.Greater(t, stats.ResponseBytes, int64(watchRoundBytes))

	other := gate.Open("other", &net.TCPAddr{}, func() bool { return true })
	defer other.Close()
	claim := other.NewClaim(admission.Requests)
	require.NoError(t, claim.Acquire(c.ctx, gate.MaxClaim(admission.Requests)))
	claim.Release()
	require.EqualValues(t, 1, c.pool(0, "large_requests").Stalls)
	require.EqualValues(t, 1, c.ports[0].Stats().Evicted)
}

// The login ends after the stream has taken its view, and before it adds the watcher.
func TestWatch_AnEndedLoginIsNotReportedAsTooManyWatchers(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	key := &pb.WatchCreateRequest{Key: []byte("k")}
	require.False(t, c.watch(c.dial(0, "root")).create(key).Canceled)

	s := c.ports[0]
	ended := &session{server: s, login: auth.Login{User: "root"}}
	ended.account = s.cfg.Gate.Open("root", &net.TCPAddr{}, ended.hasRole)
	ended.account.Close()
	ws := &watchStream{server: s, ctx: c.ctx, caller: &caller{user: "root", session: ended, account: ended.account},
		consumer: s.cfg.Watchers.Open(ended.account)}
	defer ws.close()
	_, err := ws.create(key)
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
}

// readAs performs one attempt of a round for a copy of w, on a new stream of the given user.
func (c *cluster) readAs(user string, w watcher) (*watchStream, watchRead) {
	s := c.ports[0]
	account := s.cfg.Gate.Open(user, &net.TCPAddr{}, func() bool { return true })
	defer account.Close()
	ws := &watchStream{server: s, ctx: c.ctx, caller: &caller{user: user, account: account}}
	r := &round{queue: &[]*watcher{&w}}
	_, refused := account.Read(c.ctx, 0, func(m *guard.Meter) { require.NoError(c.t, ws.attempt(r, m)) })
	require.NoError(c.t, refused)
	r.claim.Release()
	return ws, r.reads[0]
}

func TestWatch_WatchersShareAReadButNotPermissionsOrResponses(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "root"))
	require.NoError(t, c.root.Admin().AddUser(c.ctx, "alice"))
	conn := c.dial(0, "root")
	c.put(conn, "k", "old")
	revision := c.put(conn, "k", "new")
	w := *newWatcher(&pb.WatchCreateRequest{Key: []byte("k"), StartRevision: revision, PrevKv: true})

	var ws *watchStream
	var first, denied, second watchRead
	nettest.Eventually(t, "two watchers share a read of the same view", func() bool {
		ws, first = c.readAs("root", w)
		_, denied = c.readAs("alice", w)
		_, second = c.readAs("root", w)
		return len(first.batch.Events) == 1 && &first.batch.Events[0] == &second.batch.Events[0]
	})
	require.True(t, denied.denied)
	require.Empty(t, denied.batch.Events)

	afterCompaction := watcher{id: 1, fragment: true, compactedAtStart: revision}
	require.Nil(t, ws.appendResponses(nil, &afterCompaction, first)[0].Events[0].PrevKv)
	require.Equal(t, "old", string(ws.appendResponses(nil, &w, second)[0].Events[0].PrevKv.GetValue()))
}
