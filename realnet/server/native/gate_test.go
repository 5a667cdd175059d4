package native

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// gated is a Server whose Gate has the smallest budget and one processor.
type gated struct {
	*fakeBackend
	server  *Server
	gate    *guard.Gate
	addr    net.Addr
	connect func() *nettest.RawClient
}

func smallestGate() *guard.Gate {
	return guard.NewGate(admission.Limits{Memory: admission.MinMemory, Processors: 1}, testConfig.Log)
}

func newGated(t *testing.T) *gated {
	g := &gated{fakeBackend: newFakeBackend(t), gate: smallestGate()}
	g.addr = g.serve(func(v *Server) {
		v.cfg.Gate = g.gate
		g.server = v
	})
	g.connect = func() *nettest.RawClient { return nettest.Connect(t, g.addr) }
	return g
}

// newPipedGated is like newGated for tests in virtual time. See servePiped.
func newPipedGated(t *testing.T, node *fakeBackend) *gated {
	g := &gated{gate: smallestGate(), addr: &net.TCPAddr{}}
	cfg := testConfig
	cfg.Gate = g.gate
	g.server, g.fakeBackend = servePiped(t, node, cfg)
	g.connect = func() *nettest.RawClient { return nettest.Begin(t, g.server.connectPipe()) }
	return g
}

func (g *gated) set(key string, size int) {
	p := g.connect()
	p.Send(nettest.Set(key, strings.Repeat("v", size)))
	require.Nil(g.t, p.Receive(wire.OpSet).Err)
	require.NoError(g.t, p.Close())
}

// occupy acquires a resource for another client, until the claim is released or the test ends.
func (g *gated) occupy(r admission.Resource, size int64) *guard.Claim {
	account := g.gate.Open("other", g.addr, func() bool { return true })
	claim := account.NewClaim(r)
	require.NoError(g.t, claim.Acquire(g.t.Context(), size))
	g.t.Cleanup(claim.Release)
	return claim
}

func (g *gated) pool(name string) admission.PoolStats {
	all := g.gate.Stats()
	return all[slices.IndexFunc(all, func(p admission.PoolStats) bool { return p.Name == name })]
}

func (g *gated) awaitWaiting(pool string, n int) {
	g.t.Helper()
	nettest.Eventually(g.t, fmt.Sprint(n, " claims wait for ", pool), func() bool { return g.pool(pool).Waiting == n })
}

func (g *gated) awaitHeld(pool string) {
	g.t.Helper()
	nettest.Eventually(g.t, "a claim holds "+pool, func() bool { return g.pool(pool).Held > 0 })
}

func (g *gated) awaitAllReleased() {
	g.t.Helper()
	nettest.Eventually(g.t, "all claims are released", func() bool {
		return !slices.ContainsFunc(g.gate.Stats(), func(p admission.PoolStats) bool { return p.Held > 0 || p.Waiting > 0 })
	})
}

// sendInBackground is for requests that the server does not read at once.
func sendInBackground(p *nettest.RawClient, request []byte) {
	go func() { _, _ = p.Conn.Write(request) }() // a failure shows in the response
}

func repeatedGet(key string, n int) []byte {
	return nettest.Dirty(command.MultiGet{Keys: slices.Repeat([]string{key}, n)})
}

// Limit: Response size
func TestGate_ResponsesUpToTheLargestClaimAreServed(t *testing.T) {
	g := newGated(t)
	g.set("k", 1<<20)
	p := g.connect()
	p.Send(repeatedGet("k", 41), repeatedGet("k", 39))
	require.Equal(t, &command.Error{Code: command.CodeBadInput, Message: "the response would exceed 40 MiB: request less data at a time"},
		p.Receive(wire.OpMultiGet).Err)
	require.Len(t, p.Receive(wire.OpMultiGet).Values, 39)
	g.awaitAllReleased()
}

// Limit: Memory for responses
func TestGate_ALargeResponseWaitsAndSmallOnesPassIt(t *testing.T) {
	g := newGated(t)
	g.set("k", 1<<20)
	other := g.occupy(admission.Responses, g.gate.MaxClaim(admission.Responses))
	large, small := g.connect(), g.connect()
	large.Send(repeatedGet("k", 8))
	g.awaitWaiting("large_responses", 1)
	small.Send(nettest.Get("k"))
	require.Len(t, small.Receive(wire.OpGet).Bytes, 1<<20)
	other.Release()
	require.Len(t, large.Receive(wire.OpMultiGet).Values, 8)
	g.awaitAllReleased()
}

// The requests are several times as large as the memory. Half of them have no known length.
//
// Limit: Memory for requests
func TestGate_ConcurrentLargeRequestsAllComplete(t *testing.T) {
	g := newGated(t)
	clientsPerSize := 8
	if testing.Short() {
		clientsPerSize = 4
	}
	sizes := slices.Repeat([]int{5 << 10, 100 << 10, 1 << 20, 3 << 20}, clientsPerSize)
	conns := make([]*nettest.RawClient, len(sizes))
	for i := range conns {
		conns[i] = g.connect()
	}
	var clients sync.WaitGroup
	for i, p := range conns {
		value := command.Some(make([]byte, sizes[i]))
		clients.Go(func() {
			for op, request := range map[wire.Op][]byte{ // the cases are independent
				wire.OpSet:        wire.AppendUpdate(nil, command.Set{Key: "k", Value: value.Bytes}),
				wire.OpTestAndSet: wire.AppendUpdate(nil, command.TestAndSet{Key: "absent", Expected: value, Wanted: value}),
			} {
				sendInBackground(p, request)
				reply, err := wire.ReadReply(p.Reader, op)
				if !assert.NoError(t, err) {
					return
				}
				assert.Nil(t, reply.Err)
				// A request may wait for all others, so it times out only if none of them completes.
				for _, waiting := range conns {
					waiting.RenewDeadline()
				}
			}
		})
	}
	clients.Wait()
	g.awaitAllReleased()
}

func TestGate_ARequestLargerThanAllRequestMemoryIsServed(t *testing.T) {
	g := newGated(t)
	keys := slices.Repeat([]string{strings.Repeat("k", 1<<20)}, 40)
	p := g.connect()
	p.Send(nettest.Dirty(command.MultiGetOption{Keys: keys}), nettest.Get("k"))
	require.Len(t, p.Receive(wire.OpMultiGetOption).Options, len(keys))
	require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code)
	g.awaitAllReleased()
}

func TestGate_UpdatesHoldRequestMemoryUntilTheyComplete(t *testing.T) {
	g := newGated(t)
	g.hold = true
	p := g.connect()
	p.Send(nettest.Set("k", "v"))
	first := g.waitHeld(1)[0]
	require.Zero(t, g.pool("small_requests").Held, "one small update needs no claim")
	require.Equal(t, core.Demand{Client: "address 127.0.0.1", Conn: first.session.account.ID()}, first.demand)

	p.Send(bytes.Repeat(nettest.Set("k", strings.Repeat("v", 1000)), 100), nettest.Set("k", strings.Repeat("v", 1<<20)))
	calls := g.waitHeld(102)
	require.Greater(t, g.pool("small_requests").Held, int64(100*1000))
	require.Greater(t, g.pool("medium_requests").Held, int64(1<<20))
	g.respond(calls, nil)
	g.awaitAllReleased()
}

func TestGate_SmallUpdatesProceedWithoutRequestMemory(t *testing.T) {
	g := newGated(t)
	for i := 0; ; i++ {
		account := g.gate.Open(fmt.Sprint("user", i), g.addr, func() bool { return true })
		if !account.NewClaim(admission.Requests).Resize(creditBytes) {
			break
		}
	}
	p := g.connect()
	p.Send(bytes.Repeat(nettest.Set("k", "v"), 30))
	for range 30 {
		require.Nil(t, p.Receive(wire.OpSet).Err)
	}
}

// A refusal closes the connection, so the later updates never get a response from the node.
func TestGate_SkippedUpdatesReleaseTheirMemory(t *testing.T) {
	g := newGated(t)
	g.hold = true
	p := g.connect()
	p.Send(bytes.Repeat(nettest.Set("k", "v"), 20))
	calls := g.waitHeld(20)
	g.respond(calls[:1], replica.ErrNotMaster)
	for _, c := range calls[1:] {
		c.HandTo(nil)
	}
	g.awaitAllReleased()
}

// Limit: Stalled transfers
func TestGate_StalledTransfersAreEvicted(t *testing.T) {
	node := newGated(t)
	node.set("k", 1<<20)
	node.awaitPublishedView()
	synctest.Test(t, func(t *testing.T) {
		g := newPipedGated(t, node.fakeBackend)
		set := command.Set{Key: "s", Value: make([]byte, 7<<20)}
		update := wire.AppendUpdate(nil, command.Sequence{Updates: slices.Repeat([]command.Update{set}, 3)})
		sender, reader := g.connect(), g.connect()
		sender.Send(update[:2*minBuffer])
		reader.Send(repeatedGet("k", 30))
		g.awaitHeld("large_requests")
		_, err := reader.Reader.Peek(1)
		require.NoError(t, err)

		writer, lister := g.connect(), g.connect()
		sendInBackground(writer, update)
		lister.Send(repeatedGet("k", 30))
		require.Len(t, lister.Receive(wire.OpMultiGet).Values, 30)
		g.respond(g.waitHeld(1), nil)
		require.Nil(t, writer.Receive(wire.OpSequence).Err)
		require.EqualValues(t, 1, g.pool("large_requests").Stalls)
		require.EqualValues(t, 1, g.pool("large_responses").Stalls)
		g.awaitAllReleased()
	})
}

// Limit: Concurrent scans
func TestGate_ScansAndLargeRequestsWaitForAProcessor(t *testing.T) {
	g := newGated(t)
	var many command.Sequence
	for i := range 1000 {
		many.Updates = append(many.Updates, command.Set{Key: fmt.Sprint(i)})
	}
	scan, list, update, small := g.connect(), g.connect(), g.connect(), g.connect()
	update.Send(wire.AppendUpdate(nil, many))
	require.Nil(t, update.Receive(wire.OpSequence).Err)

	other := g.occupy(admission.Processors, 1)
	scan.Send(nettest.Dirty(command.Range{First: command.Open(), Last: command.Open(), Max: -1}))
	list.Send(repeatedGet("1", 10_000))
	update.Send(nettest.Set("1", strings.Repeat("v", 2*admission.FreeWork)))
	g.awaitWaiting("processors", 3)
	small.Send(nettest.Dirty(command.Range{First: command.Open(), Last: command.Open(), Max: 10}))
	require.Len(t, small.Receive(wire.OpRange).Keys, 10)

	require.NoError(t, update.Conn.(*net.TCPConn).CloseWrite())
	other.Release()
	require.Len(t, scan.Receive(wire.OpRange).Keys, 1000)
	require.Nil(t, update.Receive(wire.OpSet).Err)
	require.NoError(t, list.Close())
	g.awaitAllReleased()
}

// Limit: Time that a read continues after its client has stopped sending
func TestGate_AReadStopsWhenItsClientLeaves(t *testing.T) {
	g := newGated(t)
	g.set("k", 4<<20)
	other := g.occupy(admission.Responses, g.gate.MaxClaim(admission.Responses))
	// A linger time of 0 resets the connection. The node needs five seconds to act on an ordinary close.
	lingerTimes := []int{0, -1}
	if testing.Short() {
		lingerTimes = []int{0}
	}
	var leaving []*nettest.RawClient
	for _, seconds := range lingerTimes {
		p := g.connect()
		require.NoError(t, p.Conn.(*net.TCPConn).SetLinger(seconds))
		p.Send(nettest.Get("k"))
		leaving = append(leaving, p)
	}
	g.awaitWaiting("large_responses", len(leaving))
	for i, p := range leaving {
		require.NoError(t, p.Close())
		g.awaitWaiting("large_responses", len(leaving)-i-1)
	}

	halfClosed := g.connect()
	halfClosed.Send(nettest.Get("k"))
	require.NoError(t, halfClosed.Conn.(*net.TCPConn).CloseWrite())
	g.awaitWaiting("large_responses", 1)
	other.Release()
	require.Len(t, halfClosed.Receive(wire.OpGet).Bytes, 4<<20)
}

// unreadResponses submits updates on a connection whose client does not read, and responds to each
// with a value of 4 MiB.
func (g *gated) unreadResponses(updates int) (*nettest.RawClient, *session) {
	g.hold = true
	p := g.connect()
	p.Send(bytes.Repeat(wire.AppendUpdate(nil, command.Replace{Key: "k"}), updates))
	calls := g.waitHeld(updates)
	result := command.Result{Option: command.Some(make([]byte, 4<<20))}
	var responses []replica.Response
	for _, c := range calls {
		responses = append(responses, replica.Response{Tag: c, Result: result})
	}
	DeliverResponses(responses)
	return p, calls[0].session
}

// Limit: Memory for the responses to updates
func TestGate_AClientThatDoesNotReadWaits(t *testing.T) {
	node := newFakeBackend(t)
	synctest.Test(t, func(t *testing.T) {
		g := newPipedGated(t, node)
		g.occupy(admission.Responses, g.gate.MaxClaim(admission.Responses))
		p, s := g.unreadResponses(1)
		require.Greater(t, g.pool("update_responses").Held, int64(4<<20))
		p.Send(nettest.Set("k", ""))
		nettest.Eventually(t, "the next update waits", s.waits)
		g.waitHeld(1)
		require.Len(t, p.Receive(wire.OpReplace).Option.Bytes, 4<<20)
		g.waitHeld(2)
		require.Zero(t, g.pool("update_responses").Held)
	})
}

func TestGate_UnreadResponsesWithoutMemoryCloseTheConnection(t *testing.T) {
	node := newFakeBackend(t)
	synctest.Test(t, func(t *testing.T) {
		g := newPipedGated(t, node)
		_, s := g.unreadResponses(20)
		nettest.Eventually(t, "the connection is closed", func() bool { return s.ctx.Err() != nil })
		g.awaitAllReleased()
	})
}

func TestGate_ResponsesThatShareAValueAreChargedOnce(t *testing.T) {
	const updates = 20
	g := newGated(t)
	g.set("k", 4<<20)
	p := g.connect()
	p.Send(bytes.Repeat(wire.AppendUpdate(nil, command.TestAndSet{Key: "k"}), updates))
	nettest.Eventually(t, "all responses have arrived", func() bool {
		return slices.ContainsFunc(g.server.openSessions(&counters{}), func(s *session) bool {
			s.mu.Lock()
			defer s.mu.Unlock()
			return s.backlog.claimed == 4<<20+updates*callOverhead
		})
	})
	for range updates {
		require.Len(t, p.Receive(wire.OpTestAndSet).Option.Bytes, 4<<20)
	}
	g.awaitAllReleased()
}

// While the writer waits, the backlog must not hold the memory that the writer is waiting for.
func TestGate_AStoredValueWaitsForMemoryBeforeItIsLoaded(t *testing.T) {
	g := newGated(t)
	g.set("stored", 7<<20)
	p := g.connect()
	p.Send(wire.AppendCommand(nil, wire.OpFlushStore))
	require.Nil(t, p.Receive(wire.OpFlushStore).Err)
	g.set("recent", 3<<20)
	g.occupy(admission.Responses, g.gate.MaxClaim(admission.Responses)-8<<20)
	other := g.occupy(admission.Responses, 3<<20)
	p.Send(wire.AppendUpdate(nil, command.Replace{Key: "stored"}), wire.AppendUpdate(nil, command.Replace{Key: "recent"}))
	g.awaitWaiting("large_responses", 1)
	g.awaitHeld("update_responses")
	other.Release()
	require.Len(t, p.Receive(wire.OpReplace).Option.Bytes, 7<<20)
	require.Len(t, p.Receive(wire.OpReplace).Option.Bytes, 3<<20)
}

// withPolicy is a Backend with a fixed access policy.
type withPolicy struct {
	Backend
	policy *auth.Policy
}

func (b withPolicy) Policy() *auth.Policy { return b.policy }

// Limit: Requests and responses of a caller without a role
func TestGate_ALargeRequestWithoutARoleIsDeniedAndSkipped(t *testing.T) {
	policy, err := (*auth.Policy)(nil).Apply("root", command.AddUser{Name: "root"})
	require.NoError(t, err)
	d := newFakeBackend(t)
	addr := d.serve(func(v *Server) { v.backend = withPolicy{d, policy} })

	p := nettest.Connect(t, addr)
	update := nettest.Set("k", strings.Repeat("v", 1<<20))
	p.Send(update[:minBuffer])
	require.Equal(t, command.CodeDenied, p.Receive(wire.OpSet).Err.Code)
	p.Send(update[minBuffer:], wire.AppendCommand(nil, wire.OpWhoMaster))
	require.Equal(t, "n0", string(p.Receive(wire.OpWhoMaster).Option.Bytes))

	p.Send(repeatedGet("key", 10_000))
	require.Equal(t, command.CodeDenied, p.Receive(wire.OpMultiGet).Err.Code)
	_, err = p.Reader.ReadByte()
	require.ErrorIs(t, err, io.EOF, "a request of unknown length cannot be skipped")
}
