package native

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/server/internal/epoll"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A session is either on the slow path or parked on the fast path. On the slow path, its reader and
// writer goroutines use the socket and may block on it. While the session is parked, an event loop
// reads from the socket, and each response is written by the goroutine that produces it. These
// operations hold session.mu and never block, so responses stay in order and a slow client cannot
// stall an event loop or the node.

const (
	// fastRequestBytes and fastResponseBytes limit how much data a session on the epoll fast path
	// receives and sends at a time.
	fastRequestBytes  = minBuffer
	fastResponseBytes = 16 << 10
	// maxFastRequests is the maximum number of requests that an event loop serves from one read.
	// Any further requests are left to the session's reader, which yields the processor
	// periodically.
	maxFastRequests = 16
	// Switching between the fast and the slow path has a cost, which is wasted on clients that
	// cannot use the fast path, for example because they send range queries. A session that leaves
	// the fast path after fewer than minFastRounds event loop iterations therefore stays on the
	// slow path for the next slowPathReads socket reads.
	minFastRounds = 4
	slowPathReads = 32
)

// fastPathState holds the fields of a session that the fast path uses. loop is nil if the session
// cannot use the fast path.
type fastPathState struct {
	loop   *eventLoop
	socket *epoll.Socket
	token  uint32 // identifies the session in epoll events
	unsent bool   // output was still buffered when the session last left the fast path
	// updateBias measures whether the session mostly sends updates (positive) or reads (negative).
	// It is the difference between the recent counts of both on the fast path, clamped to ±maxBias.
	updateBias int
}

// maxBias is the surplus of updates over reads, or of reads over updates, at which a session moves
// to another event loop. The hysteresis keeps a session with a mixed workload from moving back and
// forth.
const maxBias = 8

// bestLoop returns the event loop that should serve the session. Read-heavy sessions are spread
// over all event loops. Update-heavy sessions share the first one, because all updates pass through
// the single node loop anyway, and collecting them in one place produces larger batches.
func (s *session) bestLoop() *eventLoop {
	switch loops := s.server.loops; s.updateBias {
	case maxBias:
		return loops[0]
	case -maxBias:
		return loops[s.token%uint32(len(loops))]
	default:
		return s.loop
	}
}

// park hands the session to its epoll event loop and blocks until the event loop hands it back. The
// receive buffer may then contain unprocessed requests. park returns false immediately if the
// session cannot use the event loop now.
func (s *session) park() bool {
	if s.slowReadsLeft > 0 {
		s.slowReadsLeft--
		return false
	}
	// The guard.Pacer of a caller without a role needs blocking reads.
	if s.loop == nil || s.consumed < len(s.buf) || !s.hasRole() {
		return false
	}
	s.buf = s.buf[:0]
	s.consumed = 0
	s.fastRounds = 0
	s.loop = s.bestLoop()
	s.loop.enter(s)
	wasParked := s.waitWhileParked()
	s.loop.leave(s)
	s.slowReadsLeft = 1 // at least one blocking read is needed to detect the end of the input
	if wasParked && s.fastRounds < minFastRounds {
		s.slowReadsLeft = slowPathReads
	}
	if wasParked {
		s.flushUnsent()
		s.setReceiving(false)
	}
	return wasParked
}

// waitWhileParked registers the socket with the epoll event loop, and blocks the reader goroutine
// until it must take over again. It returns false immediately if the writer is using the socket,
// the connection is closing, or registration fails.
func (s *session) waitWhileParked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead || s.ending || s.writing || s.loop.poller.Register(s.socket, s.token) != nil {
		return false
	}
	s.parked = true
	s.setReceivingLocked(true)
	// Data that the TLS layer has already buffered does not trigger an epoll event, so check for it
	// now.
	if !s.receiveLocked() || len(s.buf) > 0 {
		s.unparkLocked()
	}
	for s.parked {
		s.cond.Wait()
	}
	return true
}

// unpark returns the session to the slow path and wakes its reader. It has no effect if the session
// is not parked.
func (s *session) unpark() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.unparkLocked()
}

// unparkLocked is like unpark, but requires s.mu to be held.
func (s *session) unparkLocked() {
	if s.parked {
		s.unsent = s.socket.Unsent()
		s.loop.poller.Unregister(s.socket)
		s.parked = false
		s.receiving = false
		s.cond.Broadcast()
	}
}

// flushUnsent writes the output that did not fit in the socket's send buffer while the session was
// on the non-blocking fast path.
func (s *session) flushUnsent() {
	if !s.unsent {
		return
	}
	_ = s.nc.SetWriteDeadline(time.Now().Add(s.stall)) // any error is reported by Flush
	if s.socket.Flush() != nil {
		s.kill()
	}
}

// receiveParked reads the available input of a session on the fast path into its buffer. It returns
// false if the session's reader goroutine must take over.
func (s *session) receiveParked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.parked {
		return false
	}
	s.socket.Allow(fastRequestBytes)
	return s.receiveLocked()
}

// receiveLocked reads all input that is buffered in the kernel and in the TLS layer. It returns
// false if the input does not fit or the read fails. Errors are not reported here, because the
// reader encounters the same error or EOF when it takes over. s.mu must be held.
func (s *session) receiveLocked() bool {
	for len(s.buf) < fastRequestBytes {
		n, err := s.nc.Read(s.buf[len(s.buf):fastRequestBytes])
		s.buf = s.buf[:len(s.buf)+n]
		if err != nil {
			return errors.Is(err, epoll.ErrWouldBlock) && s.socket.Drained()
		}
	}
	return false
}

// nothingQueued reports whether the responses to all updates have been written and the connection
// is not closing.
func (s *session) nothingQueued() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queued == 0 && !s.ending
}

// beginParked adds an update to the pipeline of a session on the fast path. It returns false if
// that would require waiting. If it returns true, the caller must submit the call.
func (s *session) beginParked(c *Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.parked || !s.pipeline.MayBegin(false) || !s.admitLocked(c) {
		return false
	}
	s.beginLocked(c)
	s.slot.SetBusy()
	return true
}

// flushRepliesParked writes the buffered read responses of a session on the fast path. It returns
// false if the session has returned to the slow path, in which case the reader goroutine writes the
// remaining responses.
func (s *session) flushRepliesParked() bool {
	if len(s.replies) == 0 {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.parked {
		s.writeLocked(s.replies)
		s.replies = resetOutput(s.replies)
	}
	return s.parked
}

// respondParked writes the completed update responses of a session on the fast path directly to its
// socket. It returns false if the session is on the slow path, in which case the writer goroutine
// must write the remaining responses.
func (s *session) respondParked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.respondParkedLocked()
}

// respondParkedLocked is like respondParked, but requires s.mu to be held.
func (s *session) respondParkedLocked() bool {
	if !s.parked {
		return false
	}
	buf := s.responseBuf[:0]
	c, last, ok := s.pipeline.Peek()
	for ; ok && !last && c.pending() == nil && len(buf)+c.responseBytes < fastResponseBytes; c, last, ok = s.pipeline.Peek() {
		s.pipeline.Next()
		r := c.result()
		s.countUpdate(c, r)
		buf = wire.AppendResult(reserveOutput(buf, c.responseBytes), c.op, r)
		s.queued--
		s.queuedBytes -= c.size
		s.backlog.remove(c)
	}
	if len(buf) > 0 {
		s.writeLocked(buf)
	}
	s.responseBuf = resetOutput(buf)
	s.coverBacklogLocked()
	if ok { // the next response is too large for the fast path or closes the connection
		s.unparkLocked()
	}
	return s.parked
}

// writeLocked writes b to the socket without blocking. The session must be on the fast path, and
// returns to the slow path if the send buffer is full. s.mu must be held.
func (s *session) writeLocked(b []byte) {
	if _, err := s.nc.Write(b); err != nil {
		s.killLocked()
	} else if s.socket.Unsent() {
		s.unparkLocked()
	}
	if s.queued == 0 {
		s.slot.SetIdle()
	}
}
