package native

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/internal/epoll"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// fakeBackend is the backend of a Server under test. It forwards to a real single-node server,
// unless the test holds or refuses the submitted requests, or simulates a node that is not the
// master.
type fakeBackend struct {
	Backend
	t *testing.T

	mu     sync.Mutex
	hold   bool
	held   []*Call
	refuse error
	slave  *replica.Status
	serves []int // for each lease read, the number of updates that had completed before it
	done   int   // updates completed
}

// StartNode starts a real node that is its own master. TestMain sets it from outside this package,
// which cannot import package server.
var StartNode func(t *testing.T) Backend

var testConfig = Config{ClusterID: "ricky", Name: "n0", Singleton: onlyVoter, Log: slog.New(slog.DiscardHandler),
	Audit:  guard.NewAudit(slog.New(slog.DiscardHandler)),
	Limits: guard.Limits{HandshakeMS: timeoutMS, ClientStallMS: timeoutMS}}

const timeoutMS = int(nettest.Timeout / time.Millisecond)

// newConfig returns testConfig with a Gate of its own.
func newConfig() Config {
	cfg := testConfig
	var limits guard.Limits
	limits.SetDefaults()
	cfg.Gate = guard.NewGate(limits.Gate(), cfg.Log)
	return cfg
}

func newFakeBackend(t *testing.T) *fakeBackend {
	d := &fakeBackend{Backend: StartNode(t), t: t}
	d.view() // from now on, a view is published
	return d
}

// view asks the real server's loop for a view.
func (d *fakeBackend) view() replica.View {
	s := newSession(&Server{}, nil)
	c := &Call{session: s}
	require.NoError(d.t, d.Backend.Submit([]*Call{c}))
	require.True(d.t, s.wait(func() bool { return c.done }))
	require.NoError(d.t, c.response.Err)
	return c.response.View
}

// awaitPublishedView waits until a local read needs no call to the real server's loop.
func (d *fakeBackend) awaitPublishedView() {
	nettest.Eventually(d.t, "a published view", func() bool {
		view, _, ok := d.Backend.Reads().Local()
		if ok {
			view.Release()
		} else {
			d.view() // wakes the loop
		}
		return ok
	})
}

func (d *fakeBackend) Submit(calls []*Call) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.refuse != nil {
		return d.refuse
	}
	if d.hold {
		d.held = append(d.held, calls...)
		return nil
	}
	return d.Backend.Submit(calls)
}

func (d *fakeBackend) refuseWith(err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.refuse = err
}

func (d *fakeBackend) Clock() core.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.serves = append(d.serves, d.done)
	return d.Backend.Clock()
}

func (d *fakeBackend) Reads() *replica.ReadView {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.slave != nil {
		return emptyReads
	}
	return d.Backend.Reads()
}

var emptyReads = &replica.ReadView{}

func (d *fakeBackend) Status() replica.Status {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.slave != nil {
		return *d.slave
	}
	return d.Backend.Status()
}

// DropMaster leaves the real server alone while the test simulates a node that is not the master.
func (d *fakeBackend) DropMaster(done func(error)) {
	if d.Status().Role != core.RoleMaster {
		done(nil)
		return
	}
	d.Backend.DropMaster(done)
}

// waitHeld waits until n calls are held and returns them.
func (d *fakeBackend) waitHeld(n int) []*Call {
	d.t.Helper()
	var calls []*Call
	nettest.Eventually(d.t, fmt.Sprint(n, " calls held"), func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		calls = d.held
		return len(calls) >= n
	})
	require.Len(d.t, calls, n)
	return calls
}

// respond completes held calls as the loop would.
func (d *fakeBackend) respond(calls []*Call, err error) {
	var responses []replica.Response
	for _, c := range calls {
		responses = append(responses, replica.Response{Tag: c, Result: command.Result{}, Err: err})
	}
	d.mu.Lock()
	d.done += len(calls)
	d.mu.Unlock()
	DeliverResponses(responses)
}

// serve runs a Server on the fakeBackend.
func (d *fakeBackend) serve(edit func(v *Server)) net.Addr {
	l := nettest.Listen(d.t, "127.0.0.1:0")
	v := New(newConfig(), d, []net.Listener{epoll.Listen(l)})
	v.cfg.Limits.SetDefaults()
	if edit != nil {
		edit(v)
	}
	v.Start()
	d.t.Cleanup(v.Close)
	return l.Addr()
}

// servePiped runs a Server without a listener, for use inside synctest.Test. Its clients connect with
// connectPipe. The real node runs outside the bubble and must not wake a session, so the returned
// backend holds all submitted calls. Local reads need a view that the node has already published.
func servePiped(t *testing.T, node *fakeBackend, cfg Config) (*Server, *fakeBackend) {
	d := &fakeBackend{Backend: node.Backend, t: t, hold: true}
	cfg.Limits.SetDefaults()
	v := New(cfg, d, nil)
	v.Start()
	t.Cleanup(v.Close)
	return v, d
}

// connectPipe starts a session on a net.Pipe and returns the client's end.
func (v *Server) connectPipe() net.Conn {
	near, far := net.Pipe()
	v.startSession(far, nil)
	return near
}

// A pipelined read sees the updates before it and not those after it.
func TestServer_PipelinedRequestsActInOrder(t *testing.T) {
	d := newFakeBackend(t)
	p := nettest.Connect(t, d.serve(nil))
	for range 20 {
		p.Send(nettest.Set("k", "1"), nettest.Get("k"), nettest.Set("k", "2"), nettest.Set("k", "3"), nettest.Get("k"), nettest.Get("nope"),
			wire.AppendCommand(nil, wire.OpWhoMaster), nettest.Dirty(command.Get{Key: "k"}), nettest.Set("k", "4"), nettest.Get("k"))
		require.Nil(t, p.Receive(wire.OpSet).Err)
		require.Equal(t, "1", string(p.Receive(wire.OpGet).Bytes))
		require.Nil(t, p.Receive(wire.OpSet).Err)
		require.Nil(t, p.Receive(wire.OpSet).Err)
		require.Equal(t, "3", string(p.Receive(wire.OpGet).Bytes))
		require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code)
		require.Equal(t, "n0", string(p.Receive(wire.OpWhoMaster).Option.Bytes))
		require.Equal(t, "3", string(p.Receive(wire.OpGet).Bytes))
		require.Nil(t, p.Receive(wire.OpSet).Err)
		require.Equal(t, "4", string(p.Receive(wire.OpGet).Bytes))
	}
}

func TestServer_DrainWaitsForResponsesAndReportsWhatItHasNotExecuted(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	var v *Server
	addr := d.serve(func(s *Server) { v = s })
	idle, busy, pipelining := nettest.Connect(t, addr), nettest.Connect(t, addr), nettest.Connect(t, addr)
	idle.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	idle.Receive(wire.OpWhoMaster)
	busy.Send(nettest.Set("k", "1"))
	pipelining.Send(nettest.Set("k", "2"))
	held := d.waitHeld(2)

	require.False(t, v.Drain())
	pipelining.Send(nettest.Set("k", "3"))
	d.respond(held, nil)
	nettest.Eventually(t, "all connections have ended", v.Drain)
	require.Nil(t, busy.Receive(wire.OpSet).Err)
	require.Nil(t, pipelining.Receive(wire.OpSet).Err)
	for _, p := range []*nettest.RawClient{idle, busy, pipelining} {
		require.Equal(t, &command.Error{Code: command.CodeNotMaster, Message: MsgStopping}, p.Receive(wire.OpSet).Err)
	}
	d.waitHeld(2)
}

// A refusal would make the client repeat an update that may have been executed.
func TestServer_CloseRefusesOnlyOnIdleConnections(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	var v *Server
	addr := d.serve(func(s *Server) { v = s })
	idle, busy := nettest.Connect(t, addr), nettest.Connect(t, addr)
	idle.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	idle.Receive(wire.OpWhoMaster)
	busy.Send(nettest.Set("k", "1"))
	d.waitHeld(1)
	nettest.Eventually(t, "both sessions wait for input", func() bool { return v.receivingSessions() == 2 })

	v.Close()
	require.Equal(t, hex.EncodeToString(wire.AppendError(nil, command.CodeNotMaster, MsgStopping)), idle.ReadToEnd())
	require.Empty(t, busy.ReadToEnd())
}

func (v *Server) receivingSessions() (n int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for s := range v.sessions { // order does not matter
		s.mu.Lock()
		if s.receiving {
			n++
		}
		s.mu.Unlock()
	}
	return n
}

// Each run of consecutive reads shares one view, which is taken after the earlier updates have
// completed. A view is never shared by a whole batch.
func TestServer_BatchedReadsShareAViewTakenAfterEarlierUpdates(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	p := nettest.Connect(t, d.serve(nil))
	p.Send(nettest.Set("a", "1"), nettest.Set("b", "1"), nettest.Get("a"), nettest.Get("b"), nettest.Set("c", "1"), nettest.Get("c"))
	first := d.waitHeld(2) // the third waits behind the reads
	d.mu.Lock()
	require.Empty(t, d.serves, "served before the updates completed")
	d.mu.Unlock()
	d.respond(first, nil)
	third := d.waitHeld(3)
	d.mu.Lock()
	require.Equal(t, []int{2}, d.serves, "one pair for both reads, after both updates")
	d.mu.Unlock()
	d.respond(third[2:], nil)
	for range 3 {
		p.Receive(wire.OpSet)
	}
	p.Receive(wire.OpGet)
	nettest.Eventually(t, "the last read", func() bool {
		d.mu.Lock()
		defer d.mu.Unlock()
		return len(d.serves) == 2 && d.serves[1] == 3
	})
}

// countingConn counts writes.
type countingConn struct {
	net.Conn
	mu     sync.Mutex
	writes int
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	c.writes++
	c.mu.Unlock()
	return c.Conn.Write(b)
}

func TestServer_ResponsesOfABatchLeaveInOneWrite(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	v := New(newConfig(), d, nil)
	v.cfg.Limits.SetDefaults()
	v.Start()
	l := nettest.Listen(t, "127.0.0.1:0")
	t.Cleanup(func() { v.Close(); _ = l.Close() })
	p := nettest.Connect(t, l.Addr())
	nc, err := l.Accept()
	require.NoError(t, err)
	c := &countingConn{Conn: nc}
	v.startSession(c, nil)
	var requests []byte
	for i := range 50 {
		requests = append(requests, nettest.Set(fmt.Sprint(i), "v")...)
	}
	p.Send(requests)
	d.respond(d.waitHeld(50), nil)
	for range 50 {
		require.Nil(t, p.Receive(wire.OpSet).Err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	require.Equal(t, 1, c.writes)
}

// Nothing is executed after a response that closes the connection.
func TestServer_NothingAfterARefusalIsExecuted(t *testing.T) {
	for name, tc := range map[string]struct {
		err  error
		want command.Code
		void bool
	}{ // the cases are independent
		"not master":      {replica.ErrNotMaster, command.CodeNotMaster, true},
		"busy":            {replica.ErrBusy, command.CodeNotMaster, true},
		"outcome unknown": {replica.ErrOutcomeUnknown, command.CodeNoLongerMaster, false},
		"refused":         {&command.Error{Code: command.CodeBadInput, Message: "x"}, command.CodeBadInput, false},
	} {
		t.Run(name, func(t *testing.T) {
			d := newFakeBackend(t)
			d.hold = true
			p := nettest.Connect(t, d.serve(nil))
			p.Send(nettest.Set("a", ""), nettest.Set("b", ""), nettest.Set("c", ""))
			calls := d.waitHeld(3)
			d.respond(calls[1:2], tc.err)
			require.Equal(t, tc.void, calls[2].cancelled())
			d.respond(calls[:1], nil)
			require.Nil(t, p.Receive(wire.OpSet).Err, "the earlier request gets its response first")
			reply := p.Receive(wire.OpSet)
			require.Equal(t, tc.want, reply.Err.Code)
			if tc.void {
				require.Empty(t, p.ReadToEnd())
				return
			}
			d.respond(calls[2:], nil)
			require.Nil(t, p.Receive(wire.OpSet).Err)
		})
	}
}

// A user function may fail with a response that closes the connection, so no later request is
// submitted before it completes.
func TestServer_UserFunctionsHoldBackWhatFollows(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	boom := func(command.Tx, command.Option) (command.Option, error) { return command.None, nil }
	addr := d.serve(func(v *Server) { v.cfg.Functions = command.Functions{"boom": boom} })
	nested := command.Sequence{Updates: []command.Update{command.Sequence{Updates: []command.Update{command.UserFunction{Name: "boom"}}}}}
	failure := hex.EncodeToString(wire.AppendError(nil, command.CodeUserFunctionFailure, "boom"))
	for n, next := range [][]byte{nettest.Set("b", ""), nettest.Get("b"), wire.AppendCommand(nil, wire.OpWhoMaster)} {
		for i := range 10 {
			p := nettest.Connect(t, addr)
			p.Send(wire.AppendUpdate(nil, nested), next)
			calls := d.waitHeld(10*n + i + 1)
			d.respond(calls[10*n+i:], command.Errorf(command.CodeUserFunctionFailure, "boom"))
			require.Equal(t, failure, p.ReadToEnd())
		}
	}
}

// The master receives the names of the functions that an update calls. Its refusal gives the next
// step, and keeps the connection open.
func TestServer_ARefusedCallNamesTheNode(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	nothing := func(command.Tx, command.Option) (command.Option, error) { return command.None, nil }
	p := nettest.Connect(t, d.serve(func(v *Server) { v.cfg.Functions = command.Functions{"f": nothing} }))
	p.Send(wire.AppendUpdate(nil, command.Sequence{Updates: []command.Update{command.UserFunction{Name: "f"}}}))
	calls := d.waitHeld(1)
	require.Equal(t, []string{"f"}, calls[0].functions)
	refused := &core.CallRefusedError{Function: "f", Node: "n2"}
	const says = `User function "f" was not called: node n2 does not have this function: ` +
		"restart that node with a binary that includes it"
	require.Equal(t, command.Failed(command.CodeBadInput, says), calls[0].failure(refused))
	d.respond(calls, refused)

	// The connection also stays open if the cluster has to be upgraded first.
	p.Send(wire.AppendUpdate(nil, command.Nop{}))
	calls = d.waitHeld(2)[1:]
	want := command.Failed(command.CodeBadInput, replica.ErrOldVersion.Error())
	require.Equal(t, want, calls[0].failure(replica.ErrOldVersion))
	d.respond(calls, replica.ErrOldVersion)
}

// When a wait for the last response returns, it is already known whether that response closes the
// connection.
func TestServer_AClosingResponseIsKnownBeforeTheSessionIsIdle(t *testing.T) {
	s := newSession(&Server{}, nil)
	c := &Call{Update: []byte{1}, session: s, op: wire.OpSet}
	c.position, s.queued = s.pipeline.Begin(c, false), 1
	s.settle(c, replica.Response{Err: replica.ErrNotMaster})
	s.finishWrite(s.popCompleted(nil))
	require.False(t, s.waitIdle())
}

func TestServer_BusyIsReported(t *testing.T) {
	d := newFakeBackend(t)
	d.refuse = replica.ErrBusy
	p := nettest.Connect(t, d.serve(nil))
	p.Send(nettest.Set("a", ""), nettest.Set("b", ""))
	require.Equal(t, hex.EncodeToString(wire.AppendError(nil, command.CodeNotMaster, wire.MsgBusy)), p.ReadToEnd())
}

// An update that finds the mailbox full is refused after the responses to earlier updates. No later
// request of that connection is accepted, even if there is capacity again.
func TestServer_NothingOvertakesAFullMailbox(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	var v *Server
	p := nettest.Connect(t, d.serve(func(s *Server) { v = s }))
	p.Send(nettest.Set("a", ""))
	calls := d.waitHeld(1)
	d.refuseWith(replica.ErrBusy)
	p.Send(nettest.Set("b", ""))
	nettest.Eventually(t, "the refusal", calls[0].session.willEnd)
	d.refuseWith(nil)
	p.Send(nettest.Set("c", ""))
	d.respond(calls, nil)
	require.Nil(t, p.Receive(wire.OpSet).Err)
	require.Equal(t, hex.EncodeToString(wire.AppendError(nil, command.CodeNotMaster, wire.MsgBusy)), p.ReadToEnd())
	nettest.Eventually(t, "the end of the session", func() bool { v.mu.Lock(); defer v.mu.Unlock(); return len(v.sessions) == 0 })
	d.waitHeld(1)
}

// willEnd reports whether a response is known that ends the connection.
func (s *session) willEnd() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !s.pipeline.MayBegin(false)
}

// waits reports whether the reader waits for responses.
func (s *session) waits() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.readerWaits
}

// Beyond 256 requests, the server stops reading until they complete.
//
// Limit: Updates in flight on one connection
func TestServer_QueuePerConnectionIsBounded(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	p := nettest.Connect(t, d.serve(func(v *Server) { v.cfg.Limits.ConnRequests = 10 }))
	var requests []byte
	for range 35 {
		requests = append(requests, nettest.Set("k", "v")...)
	}
	p.Send(requests)
	for from := 0; from < 35; from += 10 {
		calls := d.waitHeld(min(from+10, 35))
		d.respond(calls[from:], nil)
	}
	for range 35 {
		require.Nil(t, p.Receive(wire.OpSet).Err)
	}
}

func TestServer_BytesPerConnectionAreBounded(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	p := nettest.Connect(t, d.serve(func(v *Server) { v.cfg.Limits.ConnBytes = 3000 }))
	big := string(make([]byte, 1000))
	p.Send(nettest.Set("a", big), nettest.Set("b", big), nettest.Set("c", big))
	d.respond(d.waitHeld(2), nil)
	d.respond(d.waitHeld(3)[2:], nil)
	for range 3 {
		require.Nil(t, p.Receive(wire.OpSet).Err)
	}
}

// A client that reads none of its response is disconnected.
func TestServer_SlowReadersAreDisconnected(t *testing.T) {
	d := newFakeBackend(t)
	writer := nettest.Connect(t, d.serve(nil)) // the short limit below would also apply to this request
	writer.Send(nettest.Set("k", string(make([]byte, 4<<20))))
	require.Nil(t, writer.Receive(wire.OpSet).Err)

	var v *Server
	p := nettest.Connect(t, d.serve(func(s *Server) {
		v = s
		s.cfg.Limits.ClientStallMS = 100
	}))
	nettest.Eventually(t, "a session", func() bool { return len(v.openSessions(&counters{})) == 1 })
	p.Send(repeatedGet("k", 25))
	nettest.Eventually(t, "the disconnection", func() bool { return len(v.openSessions(&counters{})) == 0 })
}

// Large responses are written in pieces.
func TestServer_LargeResponsesStream(t *testing.T) {
	d := newFakeBackend(t)
	p := nettest.Connect(t, d.serve(nil))
	p.Send(nettest.Set("k", string(make([]byte, 4<<20))))
	p.Receive(wire.OpSet)
	many := command.MultiGet{}
	for range 25 {
		many.Keys = append(many.Keys, "k")
	}
	p.Send(nettest.Dirty(many))
	n, err := io.CopyN(io.Discard, p.Reader, 8+25*(4+4<<20))
	require.NoError(t, err, "after %d bytes", n)
	p.Send(nettest.Get("nope"))
	require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code)
}

// These are the responses of a node that is not the master.
func TestServer_NotTheMaster(t *testing.T) {
	const elsewhere, nobody = "04000000090000006172616b6f6f6e5f31", "04000000040000004e6f6e65"
	d := newFakeBackend(t)
	addr := d.serve(func(v *Server) { v.cfg.Singleton = oneOfMany })
	for _, tc := range []struct {
		master  string
		request []byte
		want    string
	}{
		{"arakoon_1", nettest.Set("k", "v"), elsewhere},
		{"arakoon_1", nettest.Get("k"), elsewhere},
		{"arakoon_1", wire.AppendQuery(nil, wire.Consistency{}, command.KeyCount{}), elsewhere},
		{"arakoon_1", wire.AppendUserHook(nil, wire.Consistency{}, "h"), elsewhere},
		{"", nettest.Set("k", "v"), nobody},
		{"", nettest.Get("k"), nobody},
		// This is checked before the node checks that it is the master.
		{"arakoon_1", wire.AppendUpdate(nil, command.UserFunction{Name: "f"}), hex.EncodeToString(wire.AppendError(nil, command.CodeBadInput, command.FunctionNotFound("f"))) + elsewhere},
		{"arakoon_1", nettest.Set("k", string(make([]byte, command.MaxValueBytes))), "ff0000000f000000756e6b6e6f776e206661696c757265"},
	} {
		d.mu.Lock()
		d.slave = &replica.Status{Name: "n0", Role: core.RoleFollower, Master: tc.master}
		d.mu.Unlock()
		p := nettest.Connect(t, addr)
		p.Send(tc.request, nettest.Get("k"))
		require.Equal(t, tc.want, p.ReadToEnd())
	}
	p := nettest.Connect(t, addr)
	p.Send(wire.AppendCommand(nil, wire.OpDropMaster), wire.AppendCommand(nil, wire.OpCurrentState), wire.AppendCommand(nil, wire.OpWhoMaster))
	require.Nil(t, p.Receive(wire.OpDropMaster).Err, "nothing to drop")
	require.Equal(t, "Slave_steady_state", string(p.Receive(wire.OpCurrentState).Bytes))
	require.Equal(t, "arakoon_1", string(p.Receive(wire.OpWhoMaster).Option.Bytes))
}

// Without a lease a read waits in the loop.
func TestServer_ReadsWaitForALease(t *testing.T) {
	d := newFakeBackend(t)
	view := d.view()
	d.hold = true
	d.slave = &replica.Status{Name: "n0", Role: core.RoleMaster}
	addr := d.serve(func(v *Server) { v.cfg.Singleton = oneOfMany })
	p := nettest.Connect(t, addr)
	p.Send(nettest.Get("a"), nettest.Get("b"))
	calls := d.waitHeld(1)
	require.Nil(t, calls[0].Update, "a read, one for the run")
	DeliverResponses([]replica.Response{{Tag: calls[0], View: view}})
	require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code)
	require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code)
	p.Send(nettest.Get("a"))
	DeliverResponses([]replica.Response{{Tag: d.waitHeld(2)[1], Err: replica.ErrNotMaster}})
	require.Equal(t, hex.EncodeToString(wire.AppendError(nil, command.CodeNotMaster, wire.MsgNotMaster)), p.ReadToEnd())
}

func TestServer_Consistencies(t *testing.T) {
	d := newFakeBackend(t)
	p := nettest.Connect(t, d.serve(nil))
	p.Send(nettest.Set("k", "v"), wire.AppendCommand(nil, wire.OpGetTxID))
	p.Receive(wire.OpSet)
	index := p.Receive(wire.OpGetTxID).Count
	require.Positive(t, index)
	read := func(index int64) []byte {
		return wire.AppendQuery(nil, wire.Consistency{Strictness: wire.AtLeast, LogIndex: index}, command.Get{Key: "k"})
	}
	p.Send(read(index), read(index+1000), read(-1), nettest.Dirty(command.Get{Key: "k"}))
	require.Equal(t, "v", string(p.Receive(wire.OpGet).Bytes))
	require.Equal(t, &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgNotFresh}, p.Receive(wire.OpGet).Err)
	require.Equal(t, "v", string(p.Receive(wire.OpGet).Bytes))
	require.Equal(t, "v", string(p.Receive(wire.OpGet).Bytes))
}

// A complete request gets a response even if the client has closed its side.
func TestServer_HalfClosedClientsGetTheirResponses(t *testing.T) {
	d := newFakeBackend(t)
	for in, want := range map[string]string{ // the cases are independent
		string(nettest.Get("nope")):   "05000000090000004e6f745f666f756e64",
		string(nettest.Set("k", "v")): "00000000",
		// The start of a TEST_AND_SET follows a complete request.
		string(nettest.Set("k", "v")) + "\x0d\x00\xff\xb1\x05\x00\x00\x00ab": "00000000" +
			"ff0000002b000000656e64206f662066696c6520626563617573652074686520636c69656e7420646973636f6e6e6563746564",
		string(nettest.Get("nope")) + "\x09\x00\xff\xb1\x05": "05000000090000004e6f745f666f756e64",
	} {
		p := nettest.Connect(t, d.serve(nil))
		p.Send([]byte(in))
		require.NoError(t, p.Conn.(*net.TCPConn).CloseWrite())
		require.Equal(t, want, p.ReadToEnd())
	}
}

func TestServer_OtherProtocolsGetAHint(t *testing.T) {
	d := newFakeBackend(t)
	addr := d.serve(nil)
	for in, want := range map[string]string{ // the cases are independent
		"GET / HTTP/1.1\r\nHost: x\r\n\r\n": "HTTP/1.1 400 Bad Request",
		"\x16\x03\x01\x00\xf0\x01\x00":      "this port uses plaintext",
		"\x00\x00\xff\xb1\x02\x00\x00\x00":  "",
		"SSH-2.0-OpenSSH\r\n":               "",
	} {
		nc, err := net.Dial("tcp", addr.String())
		require.NoError(t, err)
		require.NoError(t, nc.SetDeadline(time.Now().Add(nettest.Timeout)))
		_, err = nc.Write([]byte(in))
		require.NoError(t, err)
		b, err := io.ReadAll(nc)
		require.NoError(t, err)
		require.True(t, bytes.HasPrefix(b, []byte(want)), "%q", b)
		require.Equal(t, want == "", len(b) == 0, "%q", b)
		require.NoError(t, nc.Close())
	}
}

func TestServer_AdministrativeCommands(t *testing.T) {
	d := newFakeBackend(t)
	p := nettest.Connect(t, d.serve(nil))
	for _, op := range []wire.Op{wire.OpVersion, wire.OpCurrentState, wire.OpExpectProgressPossible, wire.OpFlushStore, wire.OpStatistics} {
		p.Send(wire.AppendCommand(nil, op))
	}
	require.Equal(t, [3]int32{1, 9, 25}, p.Receive(wire.OpVersion).Version)
	require.Equal(t, "Stable_master", string(p.Receive(wire.OpCurrentState).Bytes))
	require.True(t, p.Receive(wire.OpExpectProgressPossible).Found)
	require.Nil(t, p.Receive(wire.OpFlushStore).Err)
	stats, err := wire.DecodeFields(p.Receive(wire.OpStatistics).Bytes)
	require.NoError(t, err)
	require.Len(t, stats.List, 30)
	p.Send(wire.AppendCommand(nil, wire.OpDropMaster))
	require.Equal(t, hex.EncodeToString(wire.AppendError(nil, command.CodeNotSupported, wire.MsgSingleton)), p.ReadToEnd())
}

func TestServer_StatisticsCount(t *testing.T) {
	d := newFakeBackend(t)
	addr := d.serve(nil)
	for range 2 { // the statistics of a session outlive it
		p := nettest.Connect(t, addr)
		p.Send(nettest.Set("k", "four"), nettest.Get("k"), nettest.Get("k"), nettest.Get("nope"))
		for _, op := range []wire.Op{wire.OpSet, wire.OpGet, wire.OpGet, wire.OpGet} {
			p.Receive(op)
		}
		require.NoError(t, p.Close())
	}
	field := func(l wire.Field, name string) wire.Field {
		for _, f := range l.List {
			if f.Name == name {
				return f
			}
		}
		t.Fatalf("no field %q", name)
		return wire.Field{}
	}
	p := nettest.Connect(t, addr)
	nettest.Eventually(t, "the statistics", func() bool {
		p.Send(wire.AppendCommand(nil, wire.OpStatistics))
		stats, err := wire.DecodeFields(p.Receive(wire.OpStatistics).Bytes)
		require.NoError(t, err)
		return field(field(stats, "set_info"), "n").Int == 2 && field(field(stats, "get_info"), "n").Int == 4 &&
			field(stats, "avg_set_size").Float == 4 && field(field(stats, "op_info"), "n").Int == 6
	})
}

func TestSeries_MergedPartsEqualTheWhole(t *testing.T) {
	var whole, a, b, empty series
	for i, v := range []float64{3, 1, 4, 1, 5, 9, 2, 6} {
		whole.observe(v)
		if i%3 == 0 {
			a.observe(v)
		} else {
			b.observe(v)
		}
	}
	a.merge(&b)
	a.merge(&empty)
	require.Equal(t, whole.n, a.n)
	require.Equal(t, whole.min, a.min)
	require.Equal(t, whole.max, a.max)
	require.InDelta(t, whole.avg, a.avg, 1e-9)
	require.InDelta(t, whole.m2, a.m2, 1e-9)
}

func onlyVoter() bool { return true }
func oneOfMany() bool { return false }
