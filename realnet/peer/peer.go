package peer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// Peer manages the connections to one other node. It consists of the goroutines that dial the node
// (dialer.go), a queue of encoded frames and its writer goroutine, and the incoming connections
// that use the node's name (callers.go).
type Peer struct {
	t    *Transport
	name string
	seat core.Seat
	// ctx is cancelled when the peer is removed from the peer table, which closes all of its
	// connections.
	ctx      context.Context
	cancel   context.CancelFunc
	warnings *guard.Warnings // rate-limited warnings about this peer
	// duplicateCause is the warning logged when two processes use this peer's name.
	duplicateCause guard.Cause

	// outdated holds the peer's explanation if it refused this node's protocol version as too old,
	// and is nil otherwise.
	outdated      atomic.Pointer[string]
	expected      atomic.Bool // true if the peer should be running
	failureLogged atomic.Bool // a failure was logged, so the next reconnect must be logged too

	bytesIn, bytesOut, dropped atomic.Uint64 // see Traffic

	writerMu     guard.IOMutex // held by the writer goroutine
	loggedSource route.Origin  // address source of the last link, guarded by writerMu

	mu         sync.Mutex
	routes     *route.Table
	link       *link                  // current outgoing link, or nil
	announced  address.Address        // received on the latest link, and kept after that link has closed
	program    handshake.TokenHash    // like announced
	voter      core.Incarnation       // random ID of the peer's disk, or zero if the membership records none
	callers    map[*incoming]struct{} // incoming connections that use the peer's name
	duplicate  duplicate
	refusal    *Refusal
	tlsError   *certs.Error // most recent TLS dial error, or nil
	tlsErrorAt time.Time
	unsentAt   time.Time // last time a message was dropped for lack of a connection
	detachedAt time.Time // time at which the last outgoing connection closed
	roundTrips metrics.Histogram
	sendQueue

	wake  chan struct{}                   // wakes the writer goroutine (capacity 1)
	kicks [route.NumOrigins]chan struct{} // interrupt the backoff of each dial loop (capacity 1)
}

// sendQueue holds the outgoing connection and the frames waiting to be written to it. It is guarded
// by Peer.mu.
type sendQueue struct {
	// header is the address template for probe messages. It is a copy of the most recent envelope
	// that specified the peer's incarnation (disk ID), with Msg set to nil.
	header  core.Envelope
	version byte            // protocol version negotiated for conn
	conn    net.Conn        // nil while disconnected, in which case messages are dropped
	raw     syscall.RawConn // used for non-blocking writes to conn, nil with TLS
	queue   *frame.Queue    // nil while disconnected
	// unsent holds bytes that have left the queue but have not been written. They must be written
	// first, because they may be the rest of a frame.
	unsent  []byte
	writing bool // true while the writer goroutine owns unsent
}

func newPeer(t *Transport, name string, seat core.Seat) *Peer {
	p := &Peer{t: t, name: name, seat: seat, loggedSource: route.NumOrigins,
		warnings: guard.NewWarnings(t.log.With("peer", name)), duplicateCause: guard.Cause("two processes claim to be " + name),
		routes: route.New(time.Now(), t.cfg.LeasePeriod), callers: map[*incoming]struct{}{}, wake: make(chan struct{}, 1)}
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	for source := range p.kicks {
		p.kicks[source] = make(chan struct{}, 1)
	}
	return p
}

// enqueue encodes a message into the queue of its lane. If there is no connection or that queue is
// full, the message is dropped, because it would be stale by the time it could be delivered.
func (p *Peer) enqueue(e *core.Envelope) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !e.ToInc.IsZero() {
		p.header = *e
		p.header.Msg = nil
	}
	if p.conn == nil {
		p.unsentAt = time.Now()
		p.countDropped()
		return
	}
	e.Version = p.version
	allowed := p.t.version.allows(p.version) == nil
	if !allowed {
		_ = p.conn.Close() // the peer learns the reason from the next handshake
	}
	encodable := e.EncodableIn(p.version)
	if !encodable {
		p.warnings.Warn("a peer's version is too old for the entries in the log: upgrade that peer", "speaks", p.version)
	}
	// The link may lead to a process that the cluster has not admitted. Only the voter's disk can use an Accept.
	misdirected := e.Msg.Kind() == core.KindAccept && p.routes.LinksOtherDisk()
	if !allowed || !encodable || misdirected {
		p.countDropped()
		return
	}
	err := p.queue.Add(e)
	if err == nil {
		p.t.stats.messagesOut.Add(1)
		return
	}
	p.countDropped()
	if errors.Is(err, frame.ErrTooLarge) {
		p.warnings.Warn("dropped a message to a peer because it exceeds the maximum frame size", "kind", e.Msg.Kind(), "limit", frame.MaxBody)
	}
}

// sendProbe sends the first message on a new connection, to prove that this node belongs to the
// cluster. The proof is that the message is addressed to the peer's incarnation, a random ID that
// outsiders do not know. Without it, the peer would throttle the connection and might evict it.
// Nothing is sent if the incarnation is unknown.
func (p *Peer) sendProbe() {
	p.mu.Lock()
	e := p.header
	p.mu.Unlock()
	if !e.ToInc.IsZero() {
		e.Msg = &core.Probe{}
		p.enqueue(&e)
		p.flush()
	}
}

// flush completes the current frames and writes as much as the socket accepts without blocking,
// which saves a goroutine switch for every vote. Any remaining data is left to the writer
// goroutine.
func (p *Peer) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == nil {
		return
	}
	p.t.stats.framesOut.Add(uint64(p.queue.Flush()))
	if p.writing {
		return // the writer goroutine dequeues again after its current write
	}
	if p.raw != nil && len(p.unsent) == 0 && p.queue.Len() <= directWrite {
		p.unsent = p.queue.Next(p.unsent)
		p.writeNow()
	}
	if len(p.unsent) > 0 || p.queue.Len() > 0 {
		p.wakeWriter()
	}
}

// directWrite is the maximum number of bytes that flush writes directly to the socket. Copying more
// would block the event loop for too long.
const directWrite = 64 << 10

// writeNow writes as much of p.unsent as the socket accepts without blocking. The caller must
// hold mu, and no other write may be in progress. Errors are ignored because the writer goroutine
// will encounter them too.
func (p *Peer) writeNow() {
	n := 0
	_ = p.raw.Write(func(fd uintptr) bool { // fails only if the connection is closed
		n, _ = syscall.Write(int(fd), p.unsent) // fails if the socket is closed or its buffer is full
		return true
	})
	if n > 0 {
		p.countSent(n)
		p.unsent = p.unsent[:copy(p.unsent, p.unsent[n:])]
	}
}

// wakeWriter wakes the writer goroutine.
func (p *Peer) wakeWriter() {
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// serve writes queued frames to conn until the connection fails.
func (p *Peer) serve(conn net.Conn, version byte) error {
	broken := make(chan error, 1)
	// The peer never writes to this connection after the handshake, so any result from Read means
	// that the connection is no longer usable.
	p.t.wg.Go(func() {
		var b [1]byte
		_, err := conn.Read(b[:])
		if err == nil {
			err = fmt.Errorf("%w: unexpected data from the peer on a send-only connection", frame.ErrMessage)
		}
		broken <- err
	})
	defer closeOnDone(p.ctx, conn)()
	p.attach(conn, version)
	p.sendProbe()
	err := p.write(conn, broken)
	p.detach()
	_ = conn.Close()
	return err
}

func (p *Peer) write(conn net.Conn, broken <-chan error) error {
	for {
		select {
		case <-p.wake:
		case err := <-broken:
			return describeEOF(err)
		}
		for b := p.dequeue(); len(b) > 0; b = p.dequeue() {
			if _, err := conn.Write(b); err != nil {
				return describeEOF(err)
			}
			p.countSent(len(b))
		}
	}
}

// describeEOF replaces io.EOF with a more descriptive error.
func describeEOF(err error) error {
	if err == io.EOF {
		return fmt.Errorf("the peer closed the connection")
	}
	return err
}

// attach makes conn the peer's outgoing connection.
func (p *Peer) attach(conn net.Conn, version byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn = conn
	p.version = version
	p.queue = frame.NewQueue(version, p.t.cfg.Limits.PeerQueue)
	// An urgent message cannot overtake the bytes in the kernel's buffer, which would otherwise
	// grow to several MiB.
	guard.BoundUnsent(conn)
	if tc, ok := conn.(*net.TCPConn); ok { // avoid guard.Socket, which would bypass TLS encryption
		p.raw, _ = tc.SyscallConn() // on error, all writes go through the writer goroutine
	}
}

// detach clears the outgoing connection and discards its queued frames.
func (p *Peer) detach() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn = nil
	p.raw = nil
	p.detachedAt = time.Now()
	p.queue = nil
	p.unsent = nil
	p.writing = false
}

// dequeue returns the bytes that the writer goroutine must write next, which remain valid until the
// next call. If the result is empty, the writer must wait to be woken.
func (p *Peer) dequeue() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.writing {
		p.unsent = p.unsent[:0]
	}
	p.unsent = p.queue.Next(p.unsent)
	p.writing = len(p.unsent) > 0
	return p.unsent
}
