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

// These constants define the timeouts and retry intervals of the transport.
const (
	dialTimeout      = 2 * time.Second       // timeout for establishing a TCP connection
	handshakeTimeout = 5 * time.Second       // timeout for the handshake on an outgoing connection
	reconnectFirst   = 20 * time.Millisecond // initial reconnect backoff, doubled after each attempt
	reconnectCap     = time.Second           // maximum reconnect backoff
	peerKeepIdle     = 5 * time.Second       // idle time before the first keep-alive probe
	peerKeepInterval = 2 * time.Second
	peerKeepCount    = 3
)

// userTimeout returns how long sent data may remain unacknowledged before the connection is
// replaced. TCP doubles its retransmission interval during a partition, so a connection that is
// kept for longer also stays silent for longer after the partition has ended.
func (c *Config) userTimeout() time.Duration {
	return min(max(4*c.LeasePeriod, 3*time.Second), 10*time.Second)
}

// unreachableCap returns the maximum reconnect backoff for a peer that does not accept connections.
// It is at most one heartbeat interval.
func (c *Config) unreachableCap() time.Duration {
	return min(max(c.LeasePeriod/5, reconnectFirst), reconnectCap)
}

// Transport exchanges messages between this node and its peers. For each peer, it sends on a
// connection that this node dialled and receives on a connection that the peer dialled.
type Transport struct {
	cfg         *Config
	self        core.Seat
	incarnation core.Incarnation // random ID of this node's log directory
	// deliver passes received messages to the node. It returns false once the node has stopped.
	deliver func(from string, envs []core.Envelope, size int) bool
	// meet requests a peer table entry for an unknown node name.
	meet     func(name string) (done <-chan struct{})
	log      *slog.Logger
	warnings *guard.Warnings
	resolver *address.Resolver

	version   clusterVersion
	table     atomic.Pointer[peerTable]
	newcomers Nodes // nodes added to the configuration file after startup
	ctx       context.Context
	cancel    context.CancelFunc
	listeners []net.Listener
	wg        sync.WaitGroup
	stats     transportStats

	slots       *guard.Slots  // limits the number of incoming connections
	unprovenSem chan struct{} // rate-limits connections not yet proven to be from cluster nodes

	mu       sync.Mutex
	incoming map[*incoming]struct{} // all open incoming connections
	closed   bool
}

// NewTransport returns a Transport that has no peers until SetDirectory is called.
//
// Received messages are passed to deliver, which may block and must return false once the node has
// stopped. The Transport calls meet to request a peer table entry for an unknown node name. The
// channel returned by meet must be closed once the request has been processed and any new entry has
// been passed to SetDirectory.
func NewTransport(cfg *Config, incarnation core.Incarnation, listeners []net.Listener,
	deliver func(string, []core.Envelope, int) bool, meet func(string) <-chan struct{}) *Transport {
	t := &Transport{cfg: cfg, self: core.Seat(cfg.Nodes.Index(cfg.Name)), incarnation: incarnation, deliver: deliver, meet: meet, log: cfg.Log,
		warnings: guard.NewWarnings(cfg.Log), listeners: listeners,
		slots:       guard.NewSlots("messaging", cfg.Limits.PeerConnects, cfg.Log),
		unprovenSem: make(chan struct{}, 1),
		incoming:    make(map[*incoming]struct{})}
	t.ctx, t.cancel = context.WithCancel(context.Background())
	t.resolver = address.NewResolver(t.ctx)
	t.table.Store(&peerTable{})
	return t
}

// identity returns the description of this process for a handshake.
func (t *Transport) identity() handshake.Identity {
	return handshake.Identity{Disk: handshake.FingerprintOf(t.incarnation),
		Address: t.cfg.Nodes[t.self].announcement(t.listeners[0].Addr())}
}

// Start starts accepting connections in the background.
func (t *Transport) Start() {
	for _, l := range t.listeners {
		t.wg.Go(func() { t.accept(l) })
	}
	t.wg.Go(t.watchDuplicates)
}

// Send queues messages for delivery, combining messages to the same peer into as few frames as
// possible. It never blocks, and drops messages to a peer that is disconnected or whose queue is
// full.
func (t *Transport) Send(envs []core.Envelope) {
	peers := t.table.Load().peers
	var touched core.SeatSet
	for i := range envs {
		e := &envs[i]
		if int(e.To) >= len(peers) || peers[e.To] == nil {
			panic(fmt.Sprintf("realnet: message to invalid peer index %d (peer table has %d entries)", e.To, len(peers)))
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

// Close closes all listeners and connections and waits for the Transport's goroutines to exit.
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

// setSocketOptions enables TCP keep-alive and the user timeout, so that dead peers are detected. Go
// already sets TCP_NODELAY by default.
func (t *Transport) setSocketOptions(c net.Conn) {
	if tc := guard.Socket(c); tc != nil {
		_ = tc.SetKeepAliveConfig(net.KeepAliveConfig{Enable: true,
			Idle: peerKeepIdle, Interval: peerKeepInterval, Count: peerKeepCount})
	}
	guard.SetUserTimeout(c, t.cfg.userTimeout())
}
