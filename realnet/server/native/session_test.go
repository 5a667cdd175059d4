package native

import (
	"io"
	"net"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Limit: Time for a new connection to identify itself
func TestServer_EndsConnectionsThatSendNothing(t *testing.T) {
	node := newFakeBackend(t)
	node.awaitPublishedView()
	synctest.Test(t, func(t *testing.T) {
		cfg := newConfig()
		cfg.Limits.HandshakeMS = 2000
		v, _ := servePiped(t, node, cfg)
		idle := nettest.Begin(t, v.connectPipe()) // sends the prologue, and then nothing for longer than the limit
		for _, start := range []string{"", "\x00\x00\xff\xb1\x01"} {
			began := time.Now()
			conn := v.connectPipe()
			require.NoError(t, conn.SetDeadline(began.Add(nettest.Timeout)))
			if start != "" {
				_, err := io.WriteString(conn, start)
				require.NoError(t, err)
			}
			_, err := conn.Read(make([]byte, 1))
			require.ErrorIs(t, err, io.EOF, "a connection that sent %q stays open", start)
			require.Equal(t, cfg.Limits.HandshakeTimeout(), time.Since(began))
		}
		idle.Send(nettest.Dirty(command.Get{Key: "nope"}))
		require.Equal(t, command.CodeNotFound, idle.Receive(wire.OpGet).Err.Code, "an identified client may be idle")
	})
}

const tooMany = "fe00000010000000746f6f206d616e7920636c69656e7473"

// Limit: Client connections
func TestServer_IdleConnectionsAreEvicted(t *testing.T) {
	d := newFakeBackend(t)
	var v *Server
	addr := d.serve(func(s *Server) {
		v = s
		s.cfg.Limits.Connections = 2
	})
	var all []*nettest.RawClient
	for range 5 {
		p := nettest.Connect(t, addr)
		p.Send(nettest.Get("nope"))
		require.Equal(t, command.CodeNotFound, p.Receive(wire.OpGet).Err.Code, "a newcomer is served")
		all = append(all, p)
		// A connection already counts as idle while its response is being written. It can be sent the
		// reason for an eviction only once the server waits for its next request.
		nettest.Eventually(t, "all connections are idle", func() bool {
			return !slices.ContainsFunc(v.openSessions(&counters{}), func(s *session) bool {
				s.mu.Lock()
				defer s.mu.Unlock()
				return s.slot.Busy() || !s.receiving
			})
		})
	}
	for _, p := range all[:3] {
		require.Equal(t, tooMany, p.ReadToEnd(), "an evicted client receives the reason")
	}
	all[4].Send(nettest.Get("nope"))
	all[4].Receive(wire.OpGet)
}

// Limit: Extra connections reserved for operators
func TestServer_OperatorsGetInWhileAllSlotsAreBusy(t *testing.T) {
	d := newFakeBackend(t)
	d.hold = true
	var v *Server
	addr := d.serve(func(s *Server) { v = s; s.cfg.Limits.Connections = 2 })
	busy := []*nettest.RawClient{nettest.Connect(t, addr), nettest.Connect(t, addr)}
	for _, p := range busy {
		p.Send(nettest.Set("k", "v"))
	}
	calls := d.waitHeld(2)

	for _, request := range [][]byte{nettest.Set("k", "v"), nettest.Dirty(command.Get{Key: "k"})} {
		client := nettest.Connect(t, addr)
		client.Send(request)
		require.Equal(t, tooMany, client.ReadToEnd())
	}
	operator := nettest.Connect(t, addr)
	operator.Send(wire.AppendCommand(nil, wire.OpCurrentState))
	require.Equal(t, "Stable_master", string(operator.Receive(wire.OpCurrentState).Bytes))
	nettest.Eventually(t, "the operator is idle", v.operatorsIdle) // otherwise the next connection may count as idle for longer
	for range operatorSlots {
		next := nettest.Connect(t, addr)
		next.Send(wire.AppendCommand(nil, wire.OpCurrentState))
		next.Receive(wire.OpCurrentState)
	}
	require.Equal(t, tooMany, operator.ReadToEnd(), "there are %d slots for operators, and the idlest makes way", operatorSlots)
	require.EqualValues(t, 3+operatorSlots, v.slots.Stats().Refused)

	d.respond(calls, nil)
	for _, p := range busy {
		require.Nil(t, p.Receive(wire.OpSet).Err, "a request in flight gets a response")
	}
}

// A client that closes its side of the connection, or is cut off, keeps no slot.
func TestServer_SlotsAreReleased(t *testing.T) {
	d := newFakeBackend(t)
	var v *Server
	addr := d.serve(func(s *Server) { v = s })
	for range 20 {
		p := nettest.Connect(t, addr)
		p.Send(nettest.Get("nope"))
		require.NoError(t, p.Close())
	}
	last := nettest.Connect(t, addr) // connections are accepted in order, so all others have had a slot once this one gets a response
	last.Send(nettest.Get("nope"))
	last.Receive(wire.OpGet)
	require.NoError(t, last.Close())
	nettest.Eventually(t, "all slots are free again", func() bool {
		stats := v.slots.Stats()
		return stats.Open+stats.TopOriginOpen == 0
	})
}

// operatorsIdle reports whether the node waits for the client of every operator's connection.
func (v *Server) operatorsIdle() bool {
	return !slices.ContainsFunc(v.openSessions(&counters{}), func(s *session) bool { return s.forOperators && s.slot.Busy() })
}

// The reader begins to wait for the client while the writer still writes the last response.
func TestServer_ASlotIsIdleAfterItsLastResponse(t *testing.T) {
	s := newSession(&Server{}, nil)
	s.queued, s.writing = 1, true
	s.setReceiving(true)
	s.finishWrite([]*Call{{}}, false)
	require.False(t, s.slot.Busy())
}

// anyConn returns an unused connection.
func anyConn() net.Conn {
	nc, _ := net.Pipe()
	return nc
}

// flood is a connection whose client never stops sending.
type flood struct {
	net.Conn
	read int
}

func (f *flood) Read(b []byte) (int, error) {
	f.read += len(b)
	return len(b), nil
}

func (f *flood) CloseWrite() error { return nil }

// Refused connections that keep sending are drained one at a time, so that they cannot occupy the
// processors.
func TestServer_DrainsOneClientAtATime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := &Server{}
		first := &flood{Conn: anyConn()}
		v.linger(first)
		require.Greater(t, first.read, 32<<20, "its last request may be as large as that")
		v.drainMu.Lock()
		began := time.Now()
		second := &flood{Conn: anyConn()}
		v.linger(second)
		require.LessOrEqual(t, second.read, 2*lingerBytes)
		require.GreaterOrEqual(t, time.Since(began), lingerTime*9/10, "it has a moment to take its response")
	})
}

// The kernel must buffer little for a client that does not read, because all connections share its memory.
//
// Limit: Unsent response data in the kernel's socket buffer
func TestServer_TheKernelBuffersFewUnsentBytes(t *testing.T) {
	var v *Server
	addr := newFakeBackend(t).serve(func(s *Server) { v = s })
	nc, err := net.Dial("tcp", addr.String())
	require.NoError(t, err)
	defer func() { _ = nc.Close() }() // the client sends nothing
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
