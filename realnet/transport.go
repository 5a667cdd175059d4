package realnet

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/handshake"
)

// Times of the peer transport.
const (
	dialTimeout      = 2 * time.Second       // for a connection to be made
	handshakeTimeout = 5 * time.Second       // for a peer to answer our hello
	reconnectFirst   = 20 * time.Millisecond // wait after the first failure; doubles
	reconnectCap     = time.Second           // and stays below this
	peerUserTimeout  = 10 * time.Second      // unacknowledged bytes mean a dead peer
	peerKeepIdle     = 5 * time.Second       // silence before the first probe
	peerKeepInterval = 2 * time.Second
	peerKeepCount    = 3
)

// transport carries envelopes between this node and its peers: per peer one
// connection dialled by us, to send, and one dialled by it, to receive.
type transport struct {
	cfg      *Config
	self     core.Seat
	own      core.Incarnation // of this node's log directory
	identity handshake.Identity
	deliver  func(from string, envs []core.Envelope, size int) bool // may block; false: stopped
	meet     func(name string) (done <-chan struct{})               // asks for a seat in the table
	log      *slog.Logger
	warn     *warnings

	cluster   clusterVersion
	table     atomic.Pointer[peerTable]
	ctx       context.Context
	cancel    context.CancelFunc
	listeners []net.Listener
	wg        sync.WaitGroup
	stats     transportStats

	places *admission    // of incoming connections
	turns  chan struct{} // of those that haven't shown yet that they are a peer's

	mu       sync.Mutex
	incoming map[*incoming]struct{} // all that are open
	closed   bool
}

// transportStats count since the start.
type transportStats struct {
	framesIn, framesOut, bytesIn, bytesOut atomic.Uint64
	messagesIn, messagesOut, dropped       atomic.Uint64
	badLength, badCRC, badVersion          atomic.Uint64
	badMessage, badAddress                 atomic.Uint64
	badHandshake, refused, foreign         atomic.Uint64
}

// snapshot names the counters for the status page.
func (s *transportStats) snapshot() map[string]uint64 {
	return map[string]uint64{
		"frames_in": s.framesIn.Load(), "frames_out": s.framesOut.Load(),
		"bytes_in": s.bytesIn.Load(), "bytes_out": s.bytesOut.Load(),
		"messages_in": s.messagesIn.Load(), "messages_out": s.messagesOut.Load(),
		"dropped": s.dropped.Load(), "bad_length": s.badLength.Load(), "bad_crc": s.badCRC.Load(),
		"bad_version": s.badVersion.Load(), "bad_message": s.badMessage.Load(),
		"bad_address": s.badAddress.Load(), "bad_handshake": s.badHandshake.Load(),
		"refused": s.refused.Load(), "foreign_protocol": s.foreign.Load(),
	}
}

// countFrameError counts what is wrong with a peer's bytes; false: it is not
// that, but an end of the connection.
func (s *transportStats) countFrameError(err error) bool {
	for _, c := range []struct {
		err   error
		count *atomic.Uint64
	}{
		{frame.ErrLength, &s.badLength}, {frame.ErrCRC, &s.badCRC}, {frame.ErrVersion, &s.badVersion},
		{frame.ErrMessage, &s.badMessage}, {core.ErrEnvelope, &s.badMessage}, {frame.ErrAddress, &s.badAddress},
	} {
		if errors.Is(err, c.err) {
			c.count.Add(1)
			return true
		}
	}
	return false
}

// newTransport returns a transport without peers: learn brings them. own is the incarnation that
// they must know of this node.
func newTransport(cfg *Config, own core.Incarnation, listeners []net.Listener,
	deliver func(string, []core.Envelope, int) bool, meet func(string) <-chan struct{}) *transport {
	t := &transport{cfg: cfg, self: core.Seat(cfg.self()), own: own, deliver: deliver, meet: meet, log: cfg.Log,
		identity: handshake.Identity{Disk: handshake.FingerprintOf(own), Address: cfg.node(cfg.Name).announcement(listeners[0].Addr())},
		warn:     newWarnings(cfg.Log), listeners: listeners,
		places:   newAdmission("messaging", cfg.Limits.PeerConnects, cfg.Log),
		turns:    make(chan struct{}, 1),
		incoming: make(map[*incoming]struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.table.Store(&peerTable{})
	return t
}

// start takes connections in, and returns at once.
func (t *transport) start() {
	for _, l := range t.listeners {
		t.wg.Go(func() { t.accept(l) })
	}
	t.wg.Go(t.warnOfDoubles)
}

// send queues messages for the peers that they are addressed to, those of one
// peer in one frame as far as it goes. It never blocks.
func (t *transport) send(envs []core.Envelope) {
	peers := t.table.Load().peers
	var touched core.SeatSet
	for i := range envs {
		e := &envs[i]
		if int(e.To) >= len(peers) || peers[e.To] == nil {
			panic(fmt.Sprintf("realnet: message to seat %d of %d", e.To, len(peers)))
		}
		peers[e.To].add(e)
		touched = touched.With(e.To)
	}
	for seat, p := range peers {
		if touched.Has(core.Seat(seat)) {
			p.flush()
		}
	}
}

// close ends every connection and waits for its goroutines.
func (t *transport) close() {
	t.cancel()
	for _, l := range t.listeners {
		_ = l.Close()
	}
	t.mu.Lock()
	t.closed = true
	for in := range t.incoming {
		_ = in.conn.Close()
	}
	t.mu.Unlock()
	t.wg.Wait()
}

// setSocketOptions makes a dead or stopped peer noticed. Go sets TCP_NODELAY.
func setSocketOptions(c net.Conn) {
	tc, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true,
		Idle: peerKeepIdle, Interval: peerKeepInterval, Count: peerKeepCount})
	setUserTimeout(tc, peerUserTimeout)
}

// setUserTimeout ends a connection whose other end has confirmed nothing for that long.
func setUserTimeout(c net.Conn, d time.Duration) {
	setTCPOption(c, unix.TCP_USER_TIMEOUT, int(d.Milliseconds()))
}

// unsentBytes is how much the system keeps of what was written to a client that takes nothing.
// By itself it keeps some MiB for each, until it has no memory for connections, those of peers
// included.
const unsentBytes = 128 << 10

func boundUnsent(c net.Conn) { setTCPOption(c, unix.TCP_NOTSENT_LOWAT, unsentBytes) }

// setTCPOption sets an option of a connection, which works without it, too.
func setTCPOption(c net.Conn, option, value int) {
	tc, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	if raw, err := tc.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { _ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, option, value) })
	}
}
