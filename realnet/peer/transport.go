package peer

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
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

// Transport carries envelopes between this node and its peers: per peer one
// connection dialled by us, to send, and one dialled by it, to receive.
type Transport struct {
	cfg         *Config
	self        core.Seat
	incarnation core.Incarnation // of this node's log directory
	identity    handshake.Identity
	deliver     func(from string, envs []core.Envelope, size int) bool // may block; false: stopped
	meet        func(name string) (done <-chan struct{})               // asks for a seat in the table
	log         *slog.Logger
	warnings    *guard.Warnings
	resolver    *address.Resolver

	version   clusterVersion
	table     atomic.Pointer[peerTable]
	newcomers Nodes // see SetNewcomers
	ctx       context.Context
	cancel    context.CancelFunc
	listeners []net.Listener
	wg        sync.WaitGroup
	stats     transportStats

	slots         *guard.Admission // of incoming connections
	unprovenTurns chan struct{}    // capacity 1: one unproven connection is read at a time

	mu       sync.Mutex
	incoming map[*incoming]struct{} // all that are open
	closed   bool
}

// NewTransport returns a Transport without peers; SetDirectory adds them. Received messages go to
// deliver, which may block, and returns false once the node has stopped. meet asks the node to give an
// unknown name a seat, and closes its channel when the directory shows the outcome.
func NewTransport(cfg *Config, incarnation core.Incarnation, listeners []net.Listener,
	deliver func(string, []core.Envelope, int) bool, meet func(string) <-chan struct{}) *Transport {
	t := &Transport{cfg: cfg, self: core.Seat(cfg.Nodes.Index(cfg.Name)), incarnation: incarnation, deliver: deliver, meet: meet, log: cfg.Log,
		identity: handshake.Identity{Disk: handshake.FingerprintOf(incarnation), Address: cfg.Nodes.Find(cfg.Name).announcement(listeners[0].Addr())},
		warnings: guard.NewWarnings(cfg.Log), listeners: listeners,
		slots:         guard.NewAdmission("messaging", cfg.Limits.PeerConnects, cfg.Log),
		unprovenTurns: make(chan struct{}, 1),
		incoming:      make(map[*incoming]struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.resolver = address.NewResolver(t.ctx)
	t.table.Store(&peerTable{})
	return t
}

// Start begins to accept connections, and returns at once.
func (t *Transport) Start() {
	for _, l := range t.listeners {
		t.wg.Go(func() { t.accept(l) })
	}
	t.wg.Go(t.watchDuplicates)
}

// Send queues messages for the peers that they are addressed to, those of one
// peer in one frame as far as it goes. It never blocks.
func (t *Transport) Send(envs []core.Envelope) {
	peers := t.table.Load().peers
	var touched core.SeatSet
	for i := range envs {
		e := &envs[i]
		if int(e.To) >= len(peers) || peers[e.To] == nil {
			panic(fmt.Sprintf("realnet: message to seat %d of %d", e.To, len(peers)))
		}
		peers[e.To].enqueue(e)
		touched = touched.With(e.To)
	}
	for seat, p := range peers {
		if touched.Has(core.Seat(seat)) {
			p.flush()
		}
	}
}

// Close ends every connection and waits for its goroutines.
func (t *Transport) Close() {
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
	tc := guard.Socket(c)
	if tc == nil {
		return
	}
	_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true,
		Idle: peerKeepIdle, Interval: peerKeepInterval, Count: peerKeepCount})
	guard.SetUserTimeout(tc, peerUserTimeout)
}
