package realnet

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/realnet/route"
)

// peer is the way to one other node: goroutines that look for it (dialer.go), a queue of encoded
// frames, and a goroutine that writes them.
type peer struct {
	t      *transport
	name   string
	seat   core.Seat
	ctx    context.Context // ends when the peer leaves the table, and its connections with it
	cancel context.CancelFunc
	warn   *warnings // about this peer
	// doubled is what the log says when two processes speak in this peer's name.
	doubled cause

	outdated   atomic.Pointer[string] // why this build is too old for the peer; nil: it isn't, as far as it said
	expected   atomic.Bool            // it should be there: a member, a founder, a learner of the file
	complained atomic.Bool            // the log's last word isn't that there is a connection

	serving sync.Mutex   // held by the writer
	told    route.Source // of the last link's address; guarded by serving

	mu       sync.Mutex
	routes   *route.Table
	link     *link // the one that routes has; nil: none
	voter    core.Incarnation
	callers  map[*incoming]struct{}
	second   secondProcess
	refusal  *refusal
	unsentAt time.Time // when a message last found no connection

	header    core.Envelope   // of the newest message that named the peer's incarnation; no Msg
	version   byte            // that both ends of conn speak
	conn      net.Conn        // nil while there is none: what is sent then is dropped
	raw       syscall.RawConn // of conn, for writes that must not wait; may be nil
	buf       []byte          // frames to be written
	frame     int             // start of the frame being built in buf; -1: none
	inFrame   int             // messages in it
	spare     []byte          // a written buffer, for reuse
	writing   bool            // the writer has taken frames and not yet written them
	signalled bool

	wake  chan struct{}                // capacity 1: frames are there, or the connection broke
	kicks [route.Sources]chan struct{} // capacity 1: dial now
}

const keepPeerBuffer = 1 << 20 // bytes of a written buffer worth keeping

func newPeer(t *transport, name string, seat core.Seat) *peer {
	p := &peer{t: t, name: name, seat: seat, frame: -1, told: route.Sources,
		warn: newWarnings(t.log.With("peer", name)), doubled: cause("two processes say that they are " + name),
		routes: route.New(time.Now(), t.cfg.LeasePeriod), callers: map[*incoming]struct{}{}, wake: make(chan struct{}, 1)}
	p.ctx, p.cancel = context.WithCancel(t.ctx)
	for source := range p.kicks {
		p.kicks[source] = make(chan struct{}, 1)
	}
	return p
}

// add encodes a message into the frame being built. Without a connection, or
// with too much waiting, it is dropped: an old message helps nobody.
func (p *peer) add(e *core.Envelope) {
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
	allowed := p.t.cluster.allows(p.version) == nil
	if !allowed {
		_ = p.conn.Close() // the next handshake tells the peer why
	}
	said := e.SaidIn(p.version)
	if !said {
		p.warn.warn("a peer's build is too old for what the log holds: start the newer one there again", "peer", p.name, "speaks", p.version)
	}
	if !allowed || !said {
		p.t.stats.dropped.Add(1)
		return
	}
	if p.frame < 0 {
		p.frame = len(p.buf)
		p.buf = frame.Begin(p.buf, p.version)
	}
	at := len(p.buf)
	p.buf = frame.AppendEnvelope(p.buf, e)
	p.inFrame++
	size := len(p.buf) - p.frame
	if size-frame.HeaderSize > frame.MaxBody {
		p.buf = p.buf[:at]
		p.inFrame--
		p.t.stats.dropped.Add(1)
		p.warn.warn("message to a peer is longer than a frame", "bytes", size)
	}
	if size > frame.Soft {
		p.endFrame()
	}
}

// hail begins a connection with a message that names the peer's incarnation, if it is known: one
// that doesn't may be a stranger's, and has to make way for others.
func (p *peer) hail() {
	p.mu.Lock()
	e := p.header
	p.mu.Unlock()
	if !e.ToInc.IsZero() {
		e.Msg = &core.Probe{}
		p.add(&e)
		p.flush()
	}
}

// endFrame completes the frame being built. The caller holds mu.
func (p *peer) endFrame() {
	if p.frame >= 0 && p.inFrame == 0 {
		p.buf = p.buf[:p.frame]
	} else if p.frame >= 0 {
		frame.End(p.buf, p.frame)
		p.t.stats.framesOut.Add(1)
		p.t.stats.messagesOut.Add(uint64(p.inFrame))
	}
	p.frame, p.inFrame = -1, 0
}

// flush completes the frame being built and sees to it that it is written: here
// and now, as far as the socket takes it without waiting, which saves a change of
// goroutines on the way of every vote; the rest by the writer.
func (p *peer) flush() {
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
func (p *peer) writeNow() {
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
func (p *peer) signal() {
	if !p.signalled {
		p.signalled = true
		p.wake <- struct{}{}
	}
}

// serve writes what is queued until the connection breaks.
func (p *peer) serve(conn net.Conn, version byte) error {
	broken := make(chan error, 1)
	p.t.wg.Go(func() { // the peer says nothing here: a byte or an end is an end
		var b [1]byte
		_, err := conn.Read(b[:])
		if err == nil {
			err = fmt.Errorf("%w: bytes where none belong", frame.ErrMessage)
		}
		broken <- err
		p.nudge()
	})
	defer closeOnDone(p.ctx, conn)()
	p.attach(conn, version)
	p.hail()
	err := p.write(conn, broken)
	p.detach()
	_ = conn.Close()
	return err
}

func (p *peer) write(conn net.Conn, broken <-chan error) error {
	for {
		select {
		case <-p.wake:
		case err := <-broken:
			return endOf(err)
		}
		b := p.take()
		if len(b) == 0 {
			continue
		}
		if _, err := conn.Write(b); err != nil {
			return endOf(err)
		}
		p.t.stats.bytesOut.Add(uint64(len(b)))
		p.written(b)
	}
}

// endOf says in words that the other side closed.
func endOf(err error) error {
	if err == io.EOF {
		return fmt.Errorf("the peer closed the connection")
	}
	return err
}

// attach makes conn the connection that messages are queued for.
func (p *peer) attach(conn net.Conn, version byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn, p.version, p.writing = conn, version, false
	if tc, ok := conn.(*net.TCPConn); ok {
		p.raw, _ = tc.SyscallConn() // nil: then the writer writes everything
	}
}

// detach drops what was queued for a connection that is gone.
func (p *peer) detach() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conn, p.raw = nil, nil
	p.buf, p.frame, p.inFrame = nil, -1, 0
}

// take returns the frames that wait, or nothing while one is being built: flush
// comes then, and wakes the writer again.
func (p *peer) take() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signalled = false
	if p.frame >= 0 {
		return nil
	}
	b := p.buf
	p.buf, p.spare = p.spare[:0], nil
	p.writing = len(b) > 0
	return b
}

// written takes a buffer back that was written.
func (p *peer) written(b []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.writing = false
	if cap(b) <= keepPeerBuffer {
		p.spare = b[:0]
	}
}

func (p *peer) nudge() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.signal()
}

// roundTrip is how long a packet to the peer and its confirmation take; false if nobody knows.
func (p *peer) roundTrip() (d time.Duration, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == nil || p.raw == nil {
		return 0, false
	}
	err := p.raw.Control(func(fd uintptr) {
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			d = time.Duration(info.Rtt) * time.Microsecond
		}
	})
	return d, err == nil && d > 0
}

// connected reports whether messages have somewhere to go.
func (p *peer) connected() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.conn != nil
}
