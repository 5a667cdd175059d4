package vnet

import (
	"cmp"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/sched"
)

// One in splitOneIn segments arrives in two parts, so that readers see partial messages even without
// faults. The first part is shorter than maxSplitBytes, and so never holds a whole TLS record. Otherwise
// the run would depend on how the Go scheduler has grouped the writes into records.
const (
	splitOneIn    = 16
	maxSplitBytes = 22
)

// Conn is one end of a connection. It implements net.Conn.
type Conn struct {
	process *Process
	loop    *sched.Loop
	peer    *Conn
	id      uint64
	port    uint16

	inFlight     []segment // oldest first
	transmitting bool      // true while an event is scheduled for inFlight
	unread       int       // bytes that were written to this end and not read from the other
	writtenAt    int64
	writing      bool // true during a Write, which excludes other writers
	stalls       int  // number of faults that stall inFlight
	// stuckSince is the time of the first failed attempt to deliver the oldest segment, or 0.
	stuckSince  int64
	userTimeout time.Duration // 0 unless SetUserTimeout was called

	received []byte
	finished bool  // true once the remote end's FIN has arrived
	err      error // set if the connection was reset or has timed out
	closed   bool

	reader, writer direction
}

type direction struct {
	deadline time.Time
	changed  signal
}

func (d *direction) expired() bool { return !d.deadline.IsZero() && !time.Now().Before(d.deadline) }

// segment is data, a keep-alive probe, or the end of the connection.
type segment struct {
	kind   segmentKind
	sentAt int64
	at     int64 // earliest delivery time
	bytes  []byte
	// started is true once the segment was offered to the traps. No more bytes are appended then.
	started bool
}

type segmentKind uint8

const (
	segmentData segmentKind = iota
	segmentProbe
	segmentFIN
	segmentRST
)

// newConn returns one end of a connection. Its ID comes from key and the time, and not from a counter, so
// that an additional connection in a replay does not change the latencies of all later ones.
func (p *Process) newConn(port uint16, key uint64) *Conn {
	c := &Conn{process: p, loop: p.loop, id: p.loop.Random(key) >> 1, port: port}
	p.conns = append(p.conns, c)
	return c
}

// Peer returns the other end of the connection.
func (c *Conn) Peer() *Conn { return c.peer }

// Machine returns the machine of this end.
func (c *Conn) Machine() *Machine { return c.process.Machine }

// WrittenAt returns the time of the latest write to this end, or 0 if there was none.
func (c *Conn) WrittenAt() int64 { return c.writtenAt }

// Stall stops the delivery of the data from this end until end is called.
func (c *Conn) Stall() (end func()) {
	c.stalls++
	return func() { c.stalls-- }
}

// Break resets both ends of the connection. The data in flight is lost.
func (c *Conn) Break() {
	for _, end := range []*Conn{c, c.peer} {
		end.inFlight = nil
		c.loop.After(0, end.id, func() { end.fail(syscall.ECONNRESET) })
	}
}

func (c *Conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	c.loop.Lock()
	defer c.loop.Unlock()
	for {
		switch {
		case c.closed:
			return 0, c.opError("read", net.ErrClosed)
		case c.reader.expired():
			return 0, c.opError("read", os.ErrDeadlineExceeded)
		case c.process.readsHeld > 0:
		case len(c.received) > 0:
			n := copy(p, c.received)
			c.received = c.received[n:]
			c.peer.openWindow(n)
			return n, nil
		case c.finished:
			return 0, io.EOF
		case c.err != nil:
			return 0, c.opError("read", c.err)
		}
		c.reader.changed.wait(c.loop, c.reader.deadline)
	}
}

// openWindow records that the remote end has read n bytes. A blocked writer learns this after a delay.
func (c *Conn) openWindow(n int) {
	network := c.Machine().network
	if c.unread >= network.window {
		c.loop.After(network.latency(c.id), c.id, c.writer.changed.wake)
	}
	c.unread -= n
}

// Write implements net.Conn.
func (c *Conn) Write(p []byte) (written int, err error) {
	c.loop.Lock()
	defer c.loop.Unlock()
	for c.writing {
		c.writer.changed.wait(c.loop, time.Time{})
	}
	c.writing = true
	defer c.writer.changed.wake()
	defer func() { c.writing = false }()
	progressAt := time.Now()
	for {
		switch {
		case c.closed:
			return written, c.opError("write", net.ErrClosed)
		case c.writer.expired():
			return written, c.opError("write", os.ErrDeadlineExceeded)
		case c.err != nil:
			return written, c.opError("write", c.err)
		}
		if n := c.sendSome(p[written:]); n > 0 {
			written += n
			progressAt = time.Now()
		}
		if written == len(p) {
			return written, nil
		}
		c.awaitWindow(progressAt)
	}
}

// awaitWindow blocks a writer whose window has been full since the given time. As on Linux, the user
// timeout also applies to a full window.
func (c *Conn) awaitWindow(since time.Time) {
	deadline := c.writer.deadline
	if c.userTimeout > 0 {
		giveUp := since.Add(c.userTimeout)
		if !time.Now().Before(giveUp) {
			c.vanish(syscall.ETIMEDOUT)
			return
		}
		if deadline.IsZero() || giveUp.Before(deadline) {
			deadline = giveUp
		}
	}
	c.writer.changed.wait(c.loop, deadline)
}

// WriteLast writes as much of p as the window allows, for guard.WriteLast.
func (c *Conn) WriteLast(p []byte) {
	c.loop.Lock()
	defer c.loop.Unlock()
	if !c.gone() {
		c.sendSome(p)
	}
}

// sendSome sends as much of p as the window allows, and returns the number of bytes.
func (c *Conn) sendSome(p []byte) int {
	p = p[:min(len(p), max(c.Machine().network.window-c.unread, 0))]
	if len(p) == 0 {
		return 0
	}
	now := c.loop.Now()
	c.unread += len(p)
	c.writtenAt = now
	if last := len(c.inFlight) - 1; last < 0 || c.inFlight[last].sentAt != now || c.inFlight[last].kind != segmentData {
		c.send(segmentData)
	}
	s := &c.inFlight[len(c.inFlight)-1]
	s.bytes = append(s.bytes, p...)
	return len(p)
}

// send appends an empty segment to the segments in flight.
func (c *Conn) send(kind segmentKind) {
	now := c.loop.Now()
	latency := c.Machine().network.latency(c.id)
	c.inFlight = append(c.inFlight, segment{kind: kind, sentAt: now, at: now + int64(latency)})
	c.transmitAfter(latency)
}

func (c *Conn) transmitAfter(d time.Duration) {
	if !c.transmitting {
		c.transmitting = true
		c.loop.After(d, c.id, c.transmit)
	}
}

// transmit tries to deliver the oldest segment, and schedules the next attempt.
func (c *Conn) transmit() {
	c.transmitting = false
	if len(c.inFlight) == 0 {
		return
	}
	now := c.loop.Now()
	retry := retransmitInterval + c.Machine().network.latency(c.id)
	switch s := &c.inFlight[0]; {
	case s.at > now:
	case c.process.writesHeld > 0 && !c.process.dead:
		s.at = now + int64(retry)
	case c.stalls > 0 || !c.Machine().Reaches(c.peer.Machine()):
		c.stuckSince = cmp.Or(c.stuckSince, now)
		s.at = now + int64(retry)
		if time.Duration(now-c.stuckSince) > cmp.Or(c.userTimeout, defaultUserTimeout) {
			c.vanish(syscall.ETIMEDOUT)
		}
	default:
		c.stuckSince = 0
		c.deliver(s)
	}
	if len(c.inFlight) > 0 {
		c.transmitAfter(time.Duration(max(c.inFlight[0].at-now, 0)))
	}
}

// deliver passes the oldest segment s, or a part of it, to the remote end.
func (c *Conn) deliver(s *segment) {
	to := c.peer
	if s.kind == segmentData && !to.gone() {
		c.deliverData(s)
		return
	}
	kind := s.kind
	c.inFlight = c.inFlight[1:]
	switch {
	case kind == segmentRST:
		to.fail(syscall.ECONNRESET)
	case kind == segmentFIN:
		to.finished = to.err == nil
		to.reader.changed.wake()
	case to.gone():
		c.inFlight = nil
		to.send(segmentRST)
	}
}

func (c *Conn) deliverData(s *segment) {
	to := c.peer
	pass, fault := c.choosePart(s)
	c.loop.Record(c.id)
	if pass > 0 {
		to.received = append(to.received, s.bytes[:pass]...)
		to.process.LastSender = c.Machine()
		to.reader.changed.wake()
	}
	s.bytes = s.bytes[pass:]
	s.at = c.loop.Now() + int64(minLatency)
	if len(s.bytes) == 0 {
		c.inFlight = c.inFlight[1:]
	}
	if fault != nil {
		fault()
	}
}

// choosePart returns the number of bytes of s to deliver now, and the fault that follows them, if any.
func (c *Conn) choosePart(s *segment) (pass int, fault func()) {
	size := len(s.bytes)
	if s.started {
		return size, nil
	}
	s.started = true
	if pass, fault = offer(&c.process.outgoing, c, size); fault != nil {
		return pass, fault
	}
	if pass, fault = offer(&c.peer.process.incoming, c, size); fault != nil {
		return pass, fault
	}
	if random := c.loop.Random(^c.id); random%splitOneIn == 0 {
		return Part(min(size, maxSplitBytes), random), nil
	}
	return size, nil
}

// Part returns a number below size. It takes a fraction of size from the upper bits of random, so
// that a slightly different size, as TLS produces, hardly changes the result.
func Part(size int, random uint64) int { return int(uint64(size) * (random >> 48) >> 16) }

// gone reports whether this end answers incoming data with a reset.
func (c *Conn) gone() bool { return c.closed || c.err != nil }

// fail makes all further operations on this end return err, once its received data has been read.
func (c *Conn) fail(err error) {
	c.err = cmp.Or(c.err, err)
	c.reader.changed.wake()
	c.writer.changed.wake()
}

// vanish ends this end without informing the other, which finds out when it next sends a segment.
func (c *Conn) vanish(err error) {
	c.inFlight = nil
	c.fail(err)
	network := c.Machine().network
	network.halfOpen = append(slices.DeleteFunc(network.halfOpen, (*Conn).gone), c.peer)
	c.loop.After(keepAliveIdle, c.peer.id, c.peer.probe)
}

// probe sends a keep-alive probe if this end is still open.
func (c *Conn) probe() {
	if !c.gone() {
		c.send(segmentProbe)
	}
}

// Close implements net.Conn. The data that was written is still delivered. As with TCP, the remote end
// then sees a reset instead of io.EOF if this end has unread data.
func (c *Conn) Close() error {
	c.loop.Lock()
	defer c.loop.Unlock()
	c.close()
	return nil
}

func (c *Conn) close() {
	if c.closed {
		return
	}
	c.closed = true
	c.process.conns = slices.DeleteFunc(c.process.conns, func(other *Conn) bool { return other == c })
	switch {
	case c.err != nil:
	case len(c.received) > 0:
		c.send(segmentRST)
	default:
		c.send(segmentFIN)
	}
	c.reader.changed.wake()
	c.writer.changed.wake()
}

// SetUserTimeout sets how long sent data may remain undelivered, for guard.SetUserTimeout.
func (c *Conn) SetUserTimeout(d time.Duration) {
	c.loop.Lock()
	defer c.loop.Unlock()
	c.userTimeout = d
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.reader, &c.writer) }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.reader) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.writer) }

func (c *Conn) setDeadline(t time.Time, directions ...*direction) error {
	c.loop.Lock()
	defer c.loop.Unlock()
	for _, d := range directions {
		d.deadline = t
		d.changed.wake()
	}
	return nil
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr {
	return net.TCPAddrFromAddrPort(netip.AddrPortFrom(c.Machine().ip, c.port))
}

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.peer.LocalAddr() }
