package simtest

import (
	"net"
	"os"
	"time"
)

// window is the number of unread bytes at which Write starts to block, like a TCP window.
const window = 1 << 20

// conn is one end of a simulated connection between a client and a node. It implements net.Conn.
// Its fields are guarded by Cluster.mu.
type conn struct {
	*link
	peer *conn

	// written holds the bytes written at the current virtual time. They will be sent as one
	// segment.
	written  []byte
	flushing bool      // whether a flush has been scheduled
	inFlight []segment // segments in flight to the peer, oldest first
	unread   int       // number of bytes written but not yet read by the peer
	received []byte
	readErr  error // io.EOF or errReset, returned once received is drained
	closed   bool

	reader, writer waiter
}

// waiter holds the deadline and the wake-up channel for a blocked Read or Write.
type waiter struct {
	deadline time.Time
	changed  chan struct{} // buffered with capacity 1
}

// wait blocks until w is signaled or its deadline expires. It returns os.ErrDeadlineExceeded if the
// deadline had already passed, so callers must call it in a loop. The caller must hold Cluster.mu,
// which is released while blocking.
func (e *conn) wait(w *waiter) error {
	var late <-chan time.Time
	if !w.deadline.IsZero() {
		if !w.deadline.After(time.Now()) {
			return os.ErrDeadlineExceeded
		}
		timer := time.NewTimer(time.Until(w.deadline))
		defer timer.Stop()
		late = timer.C
	}
	e.c.mu.Unlock()
	defer e.c.mu.Lock()
	select {
	case <-w.changed:
	case <-late:
	}
	return nil
}

// Read implements net.Conn.
func (e *conn) Read(p []byte) (int, error) {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	for len(e.received) == 0 && e.readErr == nil && !e.closed {
		if err := e.wait(&e.reader); err != nil {
			return 0, err
		}
	}
	switch {
	case e.closed:
		return 0, net.ErrClosed
	case len(e.received) == 0:
		return 0, e.readErr
	}
	n := copy(p, e.received)
	e.received = e.received[n:]
	e.peer.freeWindow(n)
	return n, nil
}

// freeWindow records that the peer has read or discarded n bytes, and wakes a blocked writer if
// that reopens the window.
func (e *conn) freeWindow(n int) {
	e.unread -= n
	if e.unread < window && e.unread+n >= window {
		e.c.post(func() { e.c.wake(func() { signal(e.writer.changed) }) })
	}
}

// Write implements net.Conn.
func (e *conn) Write(p []byte) (int, error) {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	for e.unread >= window && !e.broken && !e.closed {
		if err := e.wait(&e.writer); err != nil {
			return 0, err
		}
	}
	switch {
	case e.closed:
		return 0, net.ErrClosed
	case e.broken:
		return 0, errReset
	}
	if e == e.atNode && e.tap.oldest() != nil && len(p) > 0 {
		e.tap.writes = append(e.tap.writes, write{len(p), e.c.history.lastResponded, e.process.Reads().Applied()})
	}
	e.written = append(e.written, p...)
	e.unread += len(p)
	e.flushSoon()
	return len(p), nil
}

// Close implements net.Conn. The peer can still read the data that was written before, followed by
// io.EOF.
func (e *conn) Close() error {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	if !e.closed {
		e.closed = true
		e.peer.freeWindow(len(e.received))
		e.flushSoon()
		e.interrupt()
	}
	return nil
}

func (e *conn) interrupt() {
	signal(e.reader.changed)
	signal(e.writer.changed)
}

func (e *conn) flushSoon() {
	if !e.flushing {
		e.flushing = true
		e.c.post(e.flush)
	}
}

// SetDeadline implements net.Conn.
func (e *conn) SetDeadline(t time.Time) error {
	_ = e.SetReadDeadline(t)
	return e.SetWriteDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (e *conn) SetReadDeadline(t time.Time) error { return e.setDeadline(&e.reader, t) }

// SetWriteDeadline implements net.Conn.
func (e *conn) SetWriteDeadline(t time.Time) error { return e.setDeadline(&e.writer, t) }

func (e *conn) setDeadline(w *waiter, t time.Time) error {
	e.c.mu.Lock()
	defer e.c.mu.Unlock()
	w.deadline = t
	signal(w.changed)
	return nil
}

// LocalAddr implements net.Conn.
func (e *conn) LocalAddr() net.Addr {
	if e == e.atNode {
		return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1+byte(e.node.Seat)), Port: clientPort}
	}
	return &net.TCPAddr{IP: net.IPv4(10, 1, byte(e.host.number>>8), byte(e.host.number))}
}

// RemoteAddr implements net.Conn.
func (e *conn) RemoteAddr() net.Addr { return e.peer.LocalAddr() }
