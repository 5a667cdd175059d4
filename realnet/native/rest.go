package native

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/internal/epoll"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// A session is awake or at rest. Awake, its reader and writer use the socket, and may wait for it. At rest,
// neither does: an event loop receives, and the goroutine with an answer writes it, each while it holds session.mu
// and without waiting. So answers keep their order, and no client can hold up an event loop or the node.

const (
	// restRequestBytes and restAnswerBytes bound what a session at rest receives and sends at a time.
	restRequestBytes = minBuffer
	restAnswerBytes  = 16 << 10
	restRequests     = 16 // a client that sends more at a time is served by its reader, which yields in between
	// A session that had to be woken before the loop had served it shortRest times stays awake for the next
	// awakeReads reads of its socket. So a client that asks for ranges hardly pays for the attempts.
	shortRest  = 4
	awakeReads = 32
)

// restingPlace is the part of a session that says where it rests. It is zero if the session never does.
type restingPlace struct {
	loop   *eventLoop
	socket *epoll.Socket
	token  uint32 // by which the loop knows the session
	unsent bool   // the socket was full when the session was last woken
	// updateLead is by how many its updates at rest have lately outnumbered its reads, within ±maxLead.
	updateLead int
}

// maxLead keeps a session that does both from moving to and fro.
const maxLead = 8

// bestLoop spreads the sessions that mostly read over all loops. Those that mostly update share the first:
// their work goes through the node's one loop anyway, and in larger batches if it is gathered in one place.
func (s *session) bestLoop() *eventLoop {
	switch loops := s.service.loops; s.updateLead {
	case maxLead:
		return loops[0]
	case -maxLead:
		return loops[s.token%uint32(len(loops))]
	default:
		return s.loop
	}
}

// rest leaves the session to its event loop, and returns when it has been woken. The buffer may have
// requests then. It returns false at once if the session can't rest now.
func (s *session) rest() bool {
	if s.staysAwake > 0 {
		s.staysAwake--
		return false
	}
	if s.loop == nil || s.consumed < len(s.buf) || s.reserved > 0 || cap(s.buf) > maxBuffer {
		return false
	}
	s.buf = s.buf[:0]
	s.consumed = 0
	s.servedAtRest = 0
	s.loop = s.bestLoop()
	s.loop.enter(s)
	rested := s.sleep()
	s.loop.leave(s)
	s.staysAwake = 1
	if rested && s.servedAtRest < shortRest { // at least one, which finds the end of input
		s.staysAwake = awakeReads
	}
	if rested {
		s.flushUnsent()
		s.setReceiving(false)
	}
	return rested
}

// sleep blocks the reader while the session is at rest. It returns false if the writer has the socket.
func (s *session) sleep() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.dead || s.ending || s.writing || s.loop.poller.Register(s.socket, s.token) != nil {
		return false
	}
	s.resting = true
	s.setReceivingLocked(true)
	if !s.receiveLocked() || len(s.buf) > 0 { // TLS had it already, so no event would tell
		s.wakeUpLocked()
	}
	for s.resting {
		s.cond.Wait()
	}
	return true
}

// wakeUp ends the session's rest, if it is at rest.
func (s *session) wakeUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wakeUpLocked()
}

// wakeUpLocked is wakeUp for a caller that holds mu.
func (s *session) wakeUpLocked() {
	if s.resting {
		s.unsent = s.socket.Unsent()
		s.loop.poller.Unregister(s.socket)
		s.resting = false
		s.receiving = false
		s.cond.Broadcast()
	}
}

// flushUnsent writes what the socket didn't take at rest.
func (s *session) flushUnsent() {
	if !s.unsent {
		return
	}
	_ = s.nc.SetWriteDeadline(time.Now().Add(s.stall)) // an error shows at the write
	if s.socket.Flush() != nil {
		s.kill()
	}
}

// receiveAtRest fills the buffer. It returns false if the rest must go to the reader.
func (s *session) receiveAtRest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.resting {
		return false
	}
	s.socket.Allow(restRequestBytes)
	return s.receiveLocked()
}

// receiveLocked reads until nothing is left in the kernel or in TLS, and returns false if it doesn't get
// that far. The reader then meets the same error, or the end of input. The caller holds mu.
func (s *session) receiveLocked() bool {
	for len(s.buf) < restRequestBytes {
		n, err := s.nc.Read(s.buf[len(s.buf):restRequestBytes])
		s.buf = s.buf[:len(s.buf)+n]
		if err != nil {
			return errors.Is(err, epoll.ErrWouldBlock) && s.socket.Drained()
		}
	}
	return false
}

// nothingQueued reports whether the answers to all updates have been written.
func (s *session) nothingQueued() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.queued == 0 && !s.ending
}

// beginAtRest queues an update unless it would have to wait. The caller must submit it then.
func (s *session) beginAtRest(c *Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.resting || !s.pipeline.MayBegin(false) || !s.canQueueLocked(len(c.Update)) || !s.service.fairQueue.tryEnter(s, c.cost) {
		return false
	}
	s.beginLocked(c)
	s.slot.SetBusy()
	return true
}

// replyAtRest writes the answers to reads. If the session has been woken it leaves them to the reader.
func (s *session) replyAtRest() bool {
	if len(s.replies) == 0 {
		return true
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.resting {
		s.writeLocked(s.replies)
		s.replies = s.replies[:0]
	}
	return s.resting
}

// answerAtRest writes the answers to updates that may leave. It returns false if that is up to the writer.
func (s *session) answerAtRest() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.answerAtRestLocked()
}

// answerAtRestLocked is answerAtRest for a caller that holds mu.
func (s *session) answerAtRestLocked() bool {
	if !s.resting {
		return false
	}
	buf := s.answers[:0]
	c, last, ok := s.pipeline.Peek()
	for ; ok && !last && c.pending() == nil && len(buf)+c.answerBytes < restAnswerBytes; c, last, ok = s.pipeline.Peek() {
		s.pipeline.Next()
		r, _ := s.loadResult(c)
		s.counters.update(c.op, c.valueBytes, r, time.Since(c.receivedAt))
		buf = wire.AppendResult(buf, c.op, r)
		s.queued--
		s.queuedBytes -= c.size
	}
	if len(buf) > 0 {
		s.writeLocked(buf)
	}
	s.answers = buf
	if ok { // this one is large, or closes the connection
		s.wakeUpLocked()
	}
	return s.resting
}

// writeLocked writes for a session at rest, and wakes it if the socket is full. The caller holds mu.
func (s *session) writeLocked(b []byte) {
	if _, err := s.nc.Write(b); err != nil {
		s.killLocked()
	} else if s.socket.Unsent() {
		s.wakeUpLocked()
	}
	if s.queued == 0 {
		s.slot.SetIdle()
	}
}
