package peer

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/peer/internal/route"
)

// Peer is this node's state for one other node: goroutines that dial it (dialer.go), a queue of
// encoded frames with the goroutine that writes them, and the incoming connections in its name
// (callers.go).
type Peer struct {
	t        *Transport
	name     string
	seat     core.Seat
	ctx      context.Context // ends when the peer leaves the table, and its connections with it
	cancel   context.CancelFunc
	warnings *guard.Warnings // about this peer
	// duplicateCause is what the log says when two processes speak in this peer's name.
	duplicateCause guard.Cause

	outdated      atomic.Pointer[string] // why this build is too old for the peer; nil: it isn't, as far as it said
	expected      atomic.Bool            // it should be there: a member, a founder, a learner of the file
	failureLogged atomic.Bool            // a failure was logged, so the next connection is logged too

	writerMu     sync.Mutex   // held by the writer
	loggedSource route.Origin // of the last link's address; guarded by serving

	mu         sync.Mutex
	routes     *route.Table
	link       *link                  // the one that routes has; nil: none
	voter      core.Incarnation       // the disk with which the peer votes; zero: it is no voter
	callers    map[*incoming]struct{} // incoming connections in the peer's name
	duplicate  duplicate
	refusal    *Refusal
	tlsError   *certs.Error // why the last dial failed, at tlsErrorAt; nil: not for a mistake of TLS
	tlsErrorAt time.Time
	unsentAt   time.Time // when a message last found no connection
	detachedAt time.Time // when the last outgoing connection ended; zero: none has
	sendQueue

	wake  chan struct{}                   // capacity 1: frames are there, or the connection broke
	kicks [route.NumOrigins]chan struct{} // capacity 1: dial now
}

// sendQueue is the outgoing connection with the frames that wait for it. Peer.mu guards it.
type sendQueue struct {
	header        core.Envelope   // of the newest message that named the peer's incarnation; no Msg
	version       byte            // that both ends of conn speak
	conn          net.Conn        // nil while there is none: what is sent then is dropped
	raw           syscall.RawConn // of conn, for writes that must not wait; nil under TLS
	buf           []byte          // frames to be written
	frameStart    int             // start of the frame being built in buf; -1: none
	frameMessages int             // messages in it
	spare         []byte          // a written buffer, for reuse
	writing       bool            // the writer has taken frames and not yet written them
	signalled     bool            // wake has a token that the writer has not yet acted on
}

const keepPeerBuffer = 1 << 20 // bytes of a written buffer worth keeping

func newPeer(t *Transport, name string, seat core.Seat) *Peer {
	p := &Peer{t: t, name: name, seat: seat, sendQueue: sendQueue{frameStart: -1}, loggedSource: route.NumOrigins,
		warnings: guard.NewWarnings(t.log.With("peer", name)), duplicateCause: guard.Cause("two processes say that they are " + name),
		routes: route.New(time.Now(), t.cfg.LeasePeriod), callers: map[*incoming]struct{}{}, wake: make(chan struct{}, 1)}
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	for source := range p.kicks {
		p.kicks[source] = make(chan struct{}, 1)
	}
	return p
}

// enqueue encodes a message into the frame being built. Without a connection, or
// with too much waiting, it is dropped: an old message helps nobody.
func (p *Peer) enqueue(e *core.Envelope) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !e.ToInc.IsZero() {
		p.header = *e
		p.header.Msg = nil
	}
	if p.conn == nil {
		p.unsentAt = time.Now()
	}
	if p.conn == nil || len(p.buf) > p.t.cfg.Limits.PeerQueue {
		p.t.stats.dropped.Add(1)
		return
	}
	e.Version = p.version
	allowed := p.t.version.allows(p.version) == nil
	if !allowed {
		_ = p.conn.Close() // the next handshake tells the peer why
	}
	said := e.SaidIn(p.version)
	if !said {
		p.warnings.Warn("a peer's build is too old for what the log holds: start the newer one there again", "peer", p.name, "speaks", p.version)
	}
	if !allowed || !said {
		p.t.stats.dropped.Add(1)
		return
	}
	if p.frameStart < 0 {
		p.frameStart = len(p.buf)
		p.buf = frame.Begin(p.buf, p.version)
	}
	at := len(p.buf)
	p.buf = frame.AppendEnvelope(p.buf, e)
	p.frameMessages++
	size := len(p.buf) - p.frameStart
	if size-frame.HeaderSize > frame.MaxBody {
		p.buf = p.buf[:at]
		p.frameMessages--
		p.t.stats.dropped.Add(1)
		p.warnings.Warn("message to a peer is longer than a frame", "bytes", size)
	}
	if size > frame.SoftLimit {
		p.endFrame()
	}
}

// sendProbe opens a connection with a message that names the peer's incarnation, if that is known.
// This proves the connection to the peer, which would otherwise throttle it and might evict it.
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

// endFrame completes the frame being built. The caller holds mu.
func (p *Peer) endFrame() {
	if p.frameStart >= 0 && p.frameMessages == 0 {
		p.buf = p.buf[:p.frameStart]
	} else if p.frameStart >= 0 {
		frame.End(p.buf, p.frameStart)
		p.t.stats.framesOut.Add(1)
		p.t.stats.messagesOut.Add(uint64(p.frameMessages))
	}
	p.frameStart = -1
	p.frameMessages = 0
}

// flush completes the current frame and writes as much as the socket accepts without blocking, which
// saves a goroutine switch for every vote. The writer goroutine writes the rest.
func (p *Peer) flush() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.endFrame()
	if !p.writing && p.raw != nil && len(p.buf) > 0 && len(p.buf) <= directWrite {
		p.writeNow()
	}
	if len(p.buf) > 0 {
		p.signal()
	}
}

// directWrite is how many bytes may be written without the writer: the copying of
// more would keep the loop too long.
const directWrite = 64 << 10

// writeNow writes what the socket takes at once. The caller holds mu, and nobody
// else is writing. An error is left for the writer to find.
func (p *Peer) writeNow() {
	n := 0
	_ = p.raw.Write(func(fd uintptr) bool { // an error means that the connection is closed
		n, _ = syscall.Write(int(fd), p.buf) // as above, or the socket is full
		return true
	})
	if n > 0 {
		p.t.stats.bytesOut.Add(uint64(n))
		p.buf = p.buf[:copy(p.buf, p.buf[n:])]
	}
}

// signal wakes the writer. The caller holds mu.
func (p *Peer) signal() {
	if !p.signalled {
		p.signalled = true
		p.wake <- struct{}{}
	}
}

// serve writes what is queued until the connection breaks.
func (p *Peer) serve(conn net.Conn, version byte) error {
	broken := make(chan error, 1)
	p.t.wg.Go(func() { // the peer says nothing here: a byte or an end is an end
		var b [1]byte
		_, err := conn.Read(b[:])
		if err == nil {
			err = fmt.Errorf("%w: bytes where none belong", frame.ErrMessage)
		}
		broken <- err
		p.wakeWriter()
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
		b := p.dequeue()
		if len(b) == 0 {
			continue
		}
		if _, err := conn.Write(b); err != nil {
			return describeEOF(err)
		}
		p.t.stats.bytesOut.Add(uint64(len(b)))
		p.written(b)
	}
}

// describeEOF says in words that the other side closed.
func describeEOF(err error) error {
	if err == io.EOF {
		return fmt.Errorf("the peer closed the connection")
	}
	return err
}

// attach makes conn the connection that messages are queued for.
func (p *Peer) attach(conn net.Conn, version byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn = conn
	p.version = version
	p.writing = false
	if tc, ok := conn.(*net.TCPConn); ok { // not guard.Socket: that would write past TLS
		p.raw, _ = tc.SyscallConn() // nil: then the writer writes everything
	}
}

// detach drops what was queued for a connection that is gone.
func (p *Peer) detach() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn = nil
	p.raw = nil
	p.detachedAt = time.Now()
	p.buf = nil
	p.frameStart = -1
	p.frameMessages = 0
}

// dequeue returns the frames that wait, or nothing while one is being built: flush
// comes then, and wakes the writer again.
func (p *Peer) dequeue() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signalled = false
	if p.frameStart >= 0 {
		return nil
	}
	b := p.buf
	p.buf = p.spare[:0]
	p.spare = nil
	p.writing = len(b) > 0
	return b
}

// written ends a write and keeps its buffer for reuse.
func (p *Peer) written(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writing = false
	if cap(b) <= keepPeerBuffer {
		p.spare = b[:0]
	}
}

func (p *Peer) wakeWriter() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signal()
}
