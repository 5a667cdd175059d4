package peer

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// endpoint is a transport whose messages are collected.
type endpoint struct {
	*Transport
	cfg  *Config
	logs *nettest.LogBuffer

	mu   sync.Mutex
	got  []core.Envelope
	runs int
	gate chan struct{} // if set, deliveries wait for it
}

func (e *endpoint) deliver(_ string, envs []core.Envelope, _ int) bool {
	e.mu.Lock()
	gate := e.gate
	e.mu.Unlock()
	if gate != nil {
		select {
		case <-gate:
		case <-e.ctx.Done():
			return false
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, env := range envs {
		if p, ok := env.Msg.(*core.Probe); !ok || p.ProcessID != 0 { // otherwise it only opens a connection
			e.got = append(e.got, env)
		}
	}
	e.runs++
	return true
}

func (e *endpoint) received() []core.Envelope {
	e.mu.Lock()
	defer e.mu.Unlock()
	return append([]core.Envelope(nil), e.got...)
}

// endpoints starts n transports that know each other. The function edit changes each Config before
// the start.
func endpoints(t *testing.T, n int, edit func(i int, c *Config)) []*endpoint {
	t.Helper()
	goleak.VerifyNone(t)
	var ls []net.Listener
	var nodes []Node
	for i := range n {
		ls = append(ls, nettest.Listen(t, "127.0.0.1:0"))
		nodes = append(nodes, Node{Name: fmt.Sprintf("n%d", i), IPs: []string{"127.0.0.1"}, MessagingPort: nettest.PortOf(ls[i]), ClientPort: 4000 + i})
	}
	var es []*endpoint
	for i := range n {
		logs := &nettest.LogBuffer{}
		cfg := &Config{ClusterID: "ricky", Name: nodes[i].Name, Nodes: nodes, LeasePeriod: nettest.LeasePeriod,
			Limits: guard.Limits{HandshakeMS: int(nettest.Timeout.Milliseconds())},
			Log:    slog.New(slog.NewTextHandler(logs, nil))}
		if edit != nil {
			edit(i, cfg)
		}
		cfg.Limits.SetDefaults()
		es = append(es, startEndpoint(cfg, ls[i], logs))
	}
	t.Cleanup(func() {
		for _, e := range es {
			e.Close()
		}
		goleak.VerifyNone(t)
	})
	return es
}

func startEndpoint(cfg *Config, l net.Listener, logs *nettest.LogBuffer) *endpoint {
	e := &endpoint{cfg: cfg, logs: logs}
	e.Transport = NewTransport(cfg, ownIncarnation, []net.Listener{l}, e.deliver, func(string) <-chan struct{} { return nil })
	var d Directory
	for _, n := range cfg.Nodes {
		d.Seats = append(d.Seats, core.Peer{Name: n.Name})
	}
	e.SetDirectory(d)
	e.Start()
	return e
}

// ownIncarnation is the incarnation of every endpoint.
var ownIncarnation = core.Incarnation{7}

func chosen(from, to core.Seat, i core.Instance) core.Envelope {
	return core.Envelope{From: from, To: to, ToInc: ownIncarnation, Version: core.Version, Msg: &core.Chosen{Commit: i}}
}

// announcing returns env as a peer receives it from e.
func (e *endpoint) announcing(env core.Envelope) core.Envelope {
	env.Address = e.identity().Address
	return env
}

func TestTransport_DeliversInOrderToEachPeer(t *testing.T) {
	es := endpoints(t, 3, nil)
	nettest.Eventually(t, "connections", func() bool {
		return es[0].Peer("n1").Connected() && es[0].Peer("n2").Connected()
	})
	const n = 2000
	var envs []core.Envelope
	for i := range core.Instance(n) {
		envs = append(envs, chosen(0, 1, i), chosen(0, 2, i))
	}
	es[0].Send(envs)
	require.EqualValues(t, 2, es[0].stats.framesOut.Load(), "messages of one drain share a frame per peer")
	for seat := 1; seat <= 2; seat++ {
		nettest.Eventually(t, "delivery", func() bool { return len(es[seat].received()) == n })
		for i, e := range es[seat].received() {
			require.Equal(t, es[0].announcing(chosen(0, core.Seat(seat), core.Instance(i))), e)
		}
	}
}

func TestTransport_LargeMessagesAndManyFrames(t *testing.T) {
	es := endpoints(t, 2, nil)
	nettest.Eventually(t, "connection", func() bool { return es[0].Peer("n1").Connected() })
	var want []int
	for i, size := range []int{frame.SoftLimit + 1, 10, 30 << 20, 64 << 10, 0} {
		v := make(core.Value, size)
		es[0].Send([]core.Envelope{{From: 0, To: 1, ToInc: ownIncarnation, Msg: &core.Accept{From: core.Instance(i), Values: []core.Value{v}}}})
		want = append(want, size)
	}
	nettest.Eventually(t, "delivery", func() bool { return len(es[1].received()) == len(want) })
	for i, e := range es[1].received() {
		require.Len(t, e.Msg.(*core.Accept).Values[0], want[i])
	}
}

func TestTransport_ReconnectsWhenThePeerComesBack(t *testing.T) {
	es := endpoints(t, 2, nil)
	nettest.Eventually(t, "connection", func() bool { return es[0].Peer("n1").Connected() })
	addr := es[1].listeners[0].Addr().String()
	es[1].Close()
	nettest.Eventually(t, "the loss is noticed", func() bool { return !es[0].Peer("n1").Connected() })
	es[0].Send([]core.Envelope{chosen(0, 1, 1)})
	require.EqualValues(t, 1, es[0].stats.dropped.Load(), "a message without a connection is dropped and counted")

	es[1] = startEndpoint(es[1].cfg, nettest.Listen(t, addr), es[1].logs)
	nettest.Eventually(t, "both ways are back", func() bool { return es[0].Peer("n1").Connected() && es[1].Peer("n0").Connected() })
	es[0].Send([]core.Envelope{chosen(0, 1, 2)})
	nettest.Eventually(t, "delivery", func() bool { return len(es[1].received()) == 1 })
	require.Equal(t, es[0].announcing(chosen(0, 1, 2)), es[1].received()[0], "an old message came through")
}

// holdDeliveries makes the receiver stop reading until the returned channel is closed, and waits until
// the sender is connected to it.
func holdDeliveries(t *testing.T, sender, receiver *endpoint) chan struct{} {
	gate := make(chan struct{})
	receiver.mu.Lock()
	receiver.gate = gate
	receiver.mu.Unlock()
	p := sender.Peer(receiver.cfg.Name)
	nettest.Eventually(t, "connection", p.Connected)
	p.mu.Lock()
	defer p.mu.Unlock()
	// Otherwise the kernel closes the connection if its socket stays full for ten seconds.
	guard.SetUserTimeout(p.link.conn, nettest.Timeout)
	return gate
}

func TestTransport_FullQueueDropsAndCounts(t *testing.T) {
	es := endpoints(t, 2, func(_ int, c *Config) { c.Limits.PeerQueue = 1 << 20 })
	gate := holdDeliveries(t, es[0], es[1])
	big := core.Envelope{From: 0, To: 1, ToInc: ownIncarnation, Msg: &core.Accept{Values: []core.Value{make(core.Value, 256<<10)}}}
	sent := 0
	for es[0].stats.dropped.Load() == 0 && sent < 1000 { // sockets buffer some megabytes
		es[0].Send([]core.Envelope{big})
		sent++
	}
	require.NotZero(t, es[0].stats.dropped.Load(), "%d messages of 256 KiB fitted into 1 MiB", sent)
	p := es[0].Peer("n1")
	p.mu.Lock()
	queued := p.queue.Len()
	p.mu.Unlock()
	require.LessOrEqual(t, queued, 2<<20, "the queue is bounded")
	close(gate)
	want := sent - int(es[0].stats.dropped.Load())
	nettest.Eventually(t, "what was queued arrives", func() bool { return len(es[1].received()) == want })
}

func TestTransport_AFullSocketLosesAndMixesNothing(t *testing.T) {
	es := endpoints(t, 2, nil)
	gate := holdDeliveries(t, es[0], es[1])
	// Small enough to be written by send itself, and more of them than sockets hold.
	const n, size = 800, 16 << 10
	for i := range core.Instance(n) {
		es[0].Send([]core.Envelope{{From: 0, To: 1, ToInc: ownIncarnation, Msg: &core.Accept{From: i, Values: []core.Value{make(core.Value, size)}}}})
	}
	p := es[0].Peer("n1")
	p.mu.Lock()
	waits := p.writing || p.queue.Len() > 0
	p.mu.Unlock()
	require.True(t, waits, "the sockets hold it all")
	close(gate)
	nettest.Eventually(t, "delivery", func() bool { return len(es[1].received()) == n })
	for i, e := range es[1].received() {
		require.EqualValues(t, i, e.Msg.(*core.Accept).From)
	}
	require.Zero(t, es[0].stats.dropped.Load())
}

// dialRaw connects to an endpoint without a transport.
func dialRaw(t *testing.T, e *endpoint) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", e.listeners[0].Addr().String())
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.SetDeadline(time.Now().Add(nettest.Timeout)))
	return c
}

// Refusals reveal no names to an outsider. The operator finds the reason in the log.
func TestTransport_RefusalsRevealNoNames(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})
	for _, c := range []struct {
		h      handshake.Hello
		logged string
	}{
		{hello(2, 2, "other", "n1", "n0"), `belongs to cluster \"ricky\", but \"n1\" belongs to \"other\"`},
		{hello(2, 2, "ricky", "n1", "n1"), `this node is \"n0\", but \"n1\" expects \"n1\"`},
		{hello(2, 2, "ricky", "n7", "n0"), `node \"n7\" is not a peer`},
	} {
		conn := dialRaw(t, es[0])
		_, err := conn.Write(handshake.AppendHello(nil, c.h))
		require.NoError(t, err)
		msg, _, err := handshake.Read(conn)
		require.NoError(t, err)
		version, reason, err := handshake.DecodeWelcome(msg)
		require.NoError(t, err)
		require.Zero(t, version)
		require.Equal(t, refusedText, reason)
		_, err = conn.Read(make([]byte, 1))
		require.Error(t, err, "the connection stays open")
		nettest.Eventually(t, "the reason in the log: "+c.logged, func() bool { return strings.Contains(es[0].logs.String(), c.logged) })
	}
	require.EqualValues(t, 3, es[0].stats.refused.Load())
}

func TestTransport_WrongClusterNeverConnects(t *testing.T) {
	es := endpoints(t, 2, func(i int, c *Config) { c.ClusterID = fmt.Sprint("cluster", i) })
	nettest.Eventually(t, "refusals", func() bool { return es[0].stats.refused.Load() > 0 && es[1].stats.refused.Load() > 0 })
	require.False(t, es[0].Peer("n1").Connected())
	nettest.Eventually(t, "the reason in the log", func() bool {
		return strings.Contains(es[0].logs.String(), `this node belongs to cluster`)
	})
}

// frameOf builds a frame of messages.
func frameOf(version byte, msgs ...[]byte) []byte {
	b := frame.Begin(nil, version)
	for _, m := range msgs {
		b = frame.AppendMessage(b, func(b []byte) []byte { return append(b, m...) })
	}
	frame.End(b, 0)
	return b
}

func hello(oldest, newest byte, cluster, from, to string) handshake.Hello {
	return handshake.Hello{Oldest: oldest, Newest: newest, Cluster: cluster, From: from, To: to}
}

// endedFrame is a frame whose body, from the version on, is b.
func endedFrame(b []byte) []byte {
	f := append(make([]byte, frame.HeaderSize), b...)
	frame.End(f, 0)
	return f
}

func TestTransport_BadFramesDropTheConnection(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) {
		c.Nodes = append(c.Nodes, Node{Name: "n1", IPs: []string{"127.0.0.1"}, MessagingPort: 1})
	})
	st := &es[0].stats
	e := chosen(1, 0, 1)
	envelope := core.AppendEnvelope(nil, &e)
	flipped := frameOf(core.Version, envelope)
	flipped[20] ^= 1
	for _, c := range []struct {
		what  string
		bytes []byte
		count func() uint64
	}{
		{"length", []byte{255, 255, 255, 255, 0, 0, 0, 0, 0, 0, 0, 0, 1}, st.badLength.Load},
		{"crc", flipped, st.badCRC.Load},
		{"version", frameOf(core.Version+1, envelope), st.badVersion.Load},
		{"message size", endedFrame([]byte{core.Version, 9, 0, 0, 0, 'x'}), st.badMessage.Load},
		{"envelope", frameOf(core.Version, []byte("no envelope")), st.badMessage.Load},
	} {
		before := c.count()
		conn := connectAs(t, es[0])
		_, err := conn.Write(c.bytes)
		require.NoError(t, err)
		_, err = conn.Read(make([]byte, 1))
		require.Error(t, err, "%s: the connection stays open", c.what)
		require.Equal(t, before+1, c.count(), c.what)
	}
	require.Empty(t, es[0].received())
}

func TestTransport_WrongProtocolGetsAHint(t *testing.T) {
	es := endpoints(t, 1, nil)
	conn := dialRaw(t, es[0])
	_, err := io.WriteString(conn, "GET / HTTP/1.1\r\nHost: x\r\n\r\n")
	require.NoError(t, err)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.Equal(t, 400, resp.StatusCode)
	require.Equal(t, "this is the messaging port of an Arakoon node; clients use its client_port\n", string(body))

	for _, first := range []string{"\x16\x03\x01\x00\x05hello", "\x00\x00\xff\xb1\x01\x00\x00\x00"} {
		conn := dialRaw(t, es[0])
		_, err := io.WriteString(conn, first)
		require.NoError(t, err)
		_, err = io.Copy(io.Discard, conn)
		require.NotErrorIs(t, err, os.ErrDeadlineExceeded)
	}
	nettest.Eventually(t, "hints in the log", func() bool {
		return strings.Contains(es[0].logs.String(), "the remote side uses TLS") &&
			strings.Contains(es[0].logs.String(), "the client uses Arakoon client protocol")
	})
	require.EqualValues(t, 3, es[0].stats.foreign.Load())
}

// Limit: Incoming connections to the messaging port
func TestTransport_PeersConnectWhenOutsidersHoldAllSlots(t *testing.T) {
	es := endpoints(t, 2, func(_ int, c *Config) { c.Limits.PeerConnects = 4 })
	nettest.Eventually(t, "connection", func() bool { return es[1].Peer("n0").Connected() })
	es[1].Send([]core.Envelope{chosen(1, 0, 1)})
	nettest.Eventually(t, "delivery", func() bool { return len(es[0].received()) == 1 })
	first := dialRaw(t, es[0])
	for range 20 {
		dialRaw(t, es[0])
	}
	_, err := first.Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF, "the outsider that came first makes way")
	es[1].Send([]core.Envelope{chosen(1, 0, 2)})
	nettest.Eventually(t, "delivery on the old connection", func() bool { return len(es[0].received()) == 2 })
	require.Zero(t, es[1].stats.dropped.Load(), "the peer's connection was taken away")

	es[0].Transport.mu.Lock()
	for in := range es[0].incoming {
		_ = in.conn.Close()
	}
	es[0].Transport.mu.Unlock()
	nettest.Eventually(t, "delivery on a new connection", func() bool {
		es[1].Send([]core.Envelope{chosen(1, 0, 3)})
		return len(es[0].received()) > 2
	})
	require.LessOrEqual(t, es[0].slots.Stats().Open, 4)
}

func TestTransport_SilentConnectionsTimeOut(t *testing.T) {
	es := endpoints(t, 1, func(_ int, c *Config) { c.Limits.HandshakeMS = 50 })
	_, err := dialRaw(t, es[0]).Read(make([]byte, 1))
	require.ErrorIs(t, err, io.EOF)
	nettest.Eventually(t, "the slot is free", func() bool { return es[0].slots.Stats().Open == 0 })
}
