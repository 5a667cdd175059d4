package native

import (
	"net"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

var everything = command.RangeEntries{First: command.Open(), Last: command.Open(), Max: -1}

// A client that asks for everything gets it as far as there is memory, which is given back.
//
// Limit: Response size
func TestQuota_BoundsResponses(t *testing.T) {
	d := newFakeBackend(t)
	p := nettest.Connect(t, d.serve(nil))
	p.Send(nettest.Set("a", "1"), nettest.Set("b", "2"))
	p.Receive(wire.OpSet)
	p.Receive(wire.OpSet)
	v := d.view().(*kvstore.View)
	defer v.Release()

	r := quota{budget: newBudget(2 * responseBudgetBytes), session: newSession(&Server{}, nil)}
	require.Len(t, r.query(v, everything).Entries, 2)
	require.Zero(t, r.reserved, "a small response waits for nobody")
	require.True(t, r.charge(responseBudgetBytes-1000))
	require.Equal(t, command.Refused(command.CodeBadInput, "the response would exceed 128 MiB: request less data at a time"), r.query(v, command.MultiGet{Keys: make([]string, 100)}))
	r.release()
	require.Equal(t, 2*responseBudgetBytes, r.budget.available)
}

// anyConn returns a connection that nobody uses.
func anyConn() net.Conn {
	nc, _ := net.Pipe()
	return nc
}

// idler returns a connection that holds something and has done nothing for long.
func idler(t *testing.T, b *budget, bytes int) *session {
	s := newSession(&Server{}, anyConn())
	require.NoError(t, b.acquire(s, bytes))
	h := b.reservations[s]
	h.since = h.since.Add(-2 * stallGracePeriod)
	b.reservations[s] = h
	return s
}

// When there is no more memory for responses, the connection that holds most of it and doesn't
// get on is ended: not one that holds little, and not one that gets on.
//
// Limit: Memory for responses
func TestBudget_ClosesTheLargestStalledConnection(t *testing.T) {
	const all = 100 << 20
	b := newBudget(all)
	small, most, some := idler(t, b, smallResponse), idler(t, b, all/2), idler(t, b, all/4)
	busy := newSession(&Server{}, anyConn())
	require.NoError(t, b.acquire(busy, all-all/2-all/4-smallResponse))
	require.NoError(t, b.acquire(busy, 1000))
	require.True(t, most.dead)
	for _, s := range []*session{small, some, busy} {
		require.False(t, s.dead)
	}
	b.release(most, all) // it learns later that it has ended
	b.release(busy, all)
	b.releaseAll(some)
	b.releaseAll(small)
	require.Equal(t, all, b.available)
	require.Empty(t, b.reservations)
}

// Responses to updates that clients don't take are bounded too. They are counted when they
// are there, for the updates were executed.
//
// Limit: Memory for update responses queued after earlier responses
func TestBudget_CountsResponsesThatWait(t *testing.T) {
	v := &Server{backlogBudget: newBudget(10 << 20)}
	v.cfg.Limits.SetDefaults()
	s := newSession(v, anyConn())
	respond := func() {
		c := &Call{session: s, Update: make([]byte, 1<<20), op: wire.OpTestAndSet}
		s.mu.Lock()
		c.position = s.pipeline.Begin(c, false)
		s.mu.Unlock()
		DeliverResponses([]replica.Response{{Tag: c, Result: command.Result{Option: command.Some(make([]byte, 1<<20))}}})
		require.Nil(t, c.Update, "the update is kept though it was executed")
	}
	for range 11 {
		respond()
	}
	require.False(t, s.dead, "the connection may still get on")
	h := v.backlogBudget.reservations[s]
	h.since = time.Now().Add(-2 * stallGracePeriod)
	v.backlogBudget.reservations[s] = h
	respond()
	require.True(t, s.dead)
	require.Equal(t, 10<<20, v.backlogBudget.available)
}

// Nor may the system keep much for a client that takes nothing: it has the same memory for all connections.
//
// Limit: Unsent response data in the kernel's socket buffer
func TestServer_TheSystemKeepsLittleOfResponses(t *testing.T) {
	var v *Server
	addr := newFakeBackend(t).serve(func(s *Server) { v = s })
	nc, err := net.Dial("tcp", addr.String())
	require.NoError(t, err)
	defer func() { _ = nc.Close() }() // it says nothing
	require.NoError(t, nc.(*net.TCPConn).SetReadBuffer(4<<10))
	var session *session
	nettest.Eventually(t, "a session", func() bool {
		v.mu.Lock()
		defer v.mu.Unlock()
		for session = range v.sessions { // the only one
		}
		return session != nil
	})
	require.NoError(t, session.nc.SetWriteDeadline(time.Now().Add(200*time.Millisecond)))
	n, err := session.nc.Write(make([]byte, 16<<20))
	require.ErrorIs(t, err, os.ErrDeadlineExceeded)
	require.Less(t, n, 1<<20)
}
