package peer

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// oneEndpoint is n0, to which the test connects as n1.
func oneEndpoint(t *testing.T) *endpoint {
	t.Helper()
	return endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})[0]
}

// connectAs performs the handshake with an endpoint under the name n1.
func connectAs(t *testing.T, e *endpoint) net.Conn {
	t.Helper()
	conn := dialRaw(t, e)
	_, err := conn.Write(handshake.AppendHello(nil, hello(core.Version, core.Version, "ricky", "n1", "n0")))
	require.NoError(t, err)
	msg, _, err := handshake.Read(conn)
	require.NoError(t, err)
	version, reason, err := handshake.DecodeWelcome(msg)
	require.NoError(t, err)
	require.NotZero(t, version, reason)
	_, err = conn.Write(handshake.AppendIntroduction(nil, handshake.Introduction{Identity: e.identity()}))
	require.NoError(t, err)
	_, err = handshake.ReadIntroduction(conn)
	require.NoError(t, err)
	return conn
}

func say(t *testing.T, conn net.Conn, envs ...core.Envelope) {
	t.Helper()
	var msgs [][]byte
	for i := range envs {
		envs[i].Version = core.Version
		msgs = append(msgs, core.AppendEnvelope(nil, &envs[i]))
	}
	_, err := conn.Write(frameOf(core.Version, msgs...))
	require.NoError(t, err)
}

// An outsider that knows the names can perform any number of handshakes. The real peer's connection
// must stay open.
func TestIncoming_AHandshakeEndsNobodysConnection(t *testing.T) {
	e := oneEndpoint(t)
	peer := connectAs(t, e)
	for i := range core.Instance(50) {
		connectAs(t, e)
		say(t, peer, chosen(1, 0, i))
		nettest.Eventually(t, "delivery on the old connection", func() bool { return len(e.received()) == int(i)+1 })
	}
}

// A connection that names no current incarnation may introduce itself, but gets few resources.
func TestIncoming_UnprovenConnectionsAreThrottled(t *testing.T) {
	e := oneEndpoint(t)
	conn := connectAs(t, e)
	flood := make([]core.Envelope, 500)
	for i := range flood {
		flood[i] = core.Envelope{From: 1, To: 0, Msg: &core.Probe{ProcessID: 1}}
	}
	for range unprovenBurst {
		say(t, conn, flood...)
	}
	long := core.Envelope{From: 1, To: 0, Msg: &core.Accept{Values: []core.Value{make(core.Value, 8<<20)}}}
	say(t, conn, long)
	say(t, conn, chosen(1, 0, 1), long)
	nettest.Eventually(t, "the message that names the incarnation", func() bool {
		got := e.received()
		return len(got) > 0 && got[len(got)-1].Msg.Kind() == core.KindAccept
	})
	require.Len(t, e.received(), unprovenBurst*unprovenMessages+2)
}

// However many connections outsiders open, they take only a bounded share of a node's time, and the
// node still receives messages from its peers.
//
// Limit: Message rate of connections not yet verified as peers
func TestIncoming_UnprovenConnectionsShareARateLimit(t *testing.T) {
	e := oneEndpoint(t)
	e.unprovenSem <- struct{}{} // held for another connection
	outsider, peer := connectAs(t, e), connectAs(t, e)
	say(t, outsider, core.Envelope{From: 1, To: 0, Msg: &core.Probe{ProcessID: 1}})
	say(t, peer, chosen(1, 0, 1))
	nettest.Eventually(t, "delivery of the peer's message", func() bool { return len(e.received()) == 1 })
	time.Sleep(20 * time.Millisecond) // no message can arrive, so a busy machine cannot cause a failure
	require.Len(t, e.received(), 1)
	<-e.unprovenSem
	nettest.Eventually(t, "delivery of the outsider's", func() bool { return len(e.received()) == 2 })
}

func TestIncoming_TwoProcessesInOneNameAreLogged(t *testing.T) {
	e := oneEndpoint(t)
	older, younger := connectAs(t, e), connectAs(t, e)
	say(t, older, chosen(1, 0, 1))
	nettest.Eventually(t, "delivery", func() bool { return len(e.received()) == 1 })
	say(t, younger, chosen(1, 0, 2))
	nettest.Eventually(t, "delivery", func() bool { return len(e.received()) == 2 })
	require.Empty(t, e.Peer("n1").duplicates(), "a peer that has made a new connection is no second process")

	e.Transport.mu.Lock()
	for in := range e.incoming { // as if that had been long ago
		in.firstMessageAt.Add(-int64(2 * duplicateAfter))
	}
	e.Transport.mu.Unlock()
	want := `msg="two processes claim to be n1" peer=n1 addresses="` + older.LocalAddr().String() + " and " + younger.LocalAddr().String()
	nettest.Eventually(t, want, func() bool { return strings.Contains(e.logs.String(), want) })
	_ = younger.Close()
	nettest.Eventually(t, "one is left", func() bool { return e.Peer("n1").duplicates() == "" })
}

// A peer proves its identity at once, even if it has no message to send, so that outsiders cannot
// take its slot.
func TestIncoming_AnIdlePeerProvesItsIdentityAtOnce(t *testing.T) {
	es := endpoints(t, 2, nil)
	nettest.Eventually(t, "connection", func() bool { return es[1].Peer("n0").Connected() })
	es[1].Send([]core.Envelope{chosen(1, 0, 1)})
	nettest.Eventually(t, "delivery", func() bool { return len(es[0].received()) == 1 })
	knownBesides := func(old *incoming) *incoming {
		es[0].Transport.mu.Lock()
		defer es[0].Transport.mu.Unlock()
		for in := range es[0].incoming {
			if in.slot.Busy() && in != old {
				return in
			}
		}
		return nil
	}
	first := knownBesides(nil)
	require.NotNil(t, first)
	require.NoError(t, first.conn.Close())
	nettest.Eventually(t, "the next connection is known, too", func() bool { return knownBesides(first) != nil })
}

// Outsiders cannot fill the log, regardless of their messages, ports and names, because each kind
// of refusal is logged in one line.
//
// Limit: Log lines about misbehaving clients and peers
func TestTransport_OutsidersCannotFillTheLog(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})
	e := es[0]
	const rounds = 30
	began := time.Now()
	for i := range rounds {
		name := fmt.Sprint("x", i)
		for _, bytes := range [][]byte{
			[]byte(fmt.Sprintf("%04d and more", i)),
			[]byte("GET /" + name),
			[]byte("ARGP" + "\xff\xff\xff\xff12345678"),
			handshake.AppendHello(nil, hello(2, 2, name, "n1", "n0")),
			handshake.AppendHello(nil, hello(2, 2, "ricky", name, "n0")),
			handshake.AppendHello(nil, hello(2, 2, "ricky", "n1", name)),
			handshake.AppendHello(nil, hello(byte(100+i), 200, "ricky", "n1", "n0")),
			append(handshake.AppendHello(nil, hello(2, 2, "ricky", "n1", "n0")), frameOf(2, []byte(name))...),
		} {
			conn := dialRaw(t, e)
			_, err := conn.Write(bytes)
			require.NoError(t, err)
			_ = conn.Close()
		}
	}
	nettest.Eventually(t, "all of them have been checked", func() bool {
		st := &e.stats
		return st.badHandshake.Load()+st.foreign.Load()+st.refused.Load()+st.badMessage.Load() == 8*rounds
	})
	lines := strings.Count(e.logs.String(), "level=WARN")
	minutes := 1 + int(time.Since(began)/time.Minute) // each line may be repeated once per minute
	require.LessOrEqual(t, lines, 12*minutes, "%s", e.logs)
}
