package native

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core/connorder"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// session is one client's connection. Its methods that handle requests return false when the
// connection has ended or must end.
type session struct {
	service    *Server
	nc         net.Conn
	user       string // by its certificate; command.Anonymous without one
	unverified error  // why the certificate that it has shown doesn't count; nil as a rule
	stall      time.Duration
	wake       chan struct{} // capacity 1: for the writer
	closed     chan struct{} // closed when dead is set
	// largeReceived is set while a large update has fully arrived and waits for the node.
	// The delay is not the client's fault, so no budget closes the connection for it.
	largeReceived atomic.Bool
	counters      counters
	slot          *guard.Slot
	// forOperators is set if the port was full and the session has one of the operatorSlots.
	forOperators bool

	restingPlace
	readerState

	// Owned by the loop's goroutine.
	touched bool // in the list that DeliverResponses makes
	next    *session

	virtualFinish int // of its last updates in the fair queue; guarded by fairQueue.mu

	mu          sync.Mutex
	cond        *sync.Cond // of the reader
	readerWaits bool
	receiving   bool                      // the reader waits for the client's next bytes
	pipeline    connorder.Pipeline[*Call] // updates submitted and not yet answered; reads wait for all of them
	queued      int                       // updates in the pipeline or being written
	queuedBytes int
	writing     bool   // the writer has popped answers and not yet written them
	ending      bool   // the last answer has been written
	dead        bool   // the socket is closed
	resting     bool   // see rest.go; never while writing, ending or dead
	hasWriter   bool   // the writer has been started
	answers     []byte // buffer of answerAtRest
}

// readerState is the part of a session that only its reader goroutine uses, or its event loop while the
// reader sleeps.
type readerState struct {
	buf          []byte // received
	consumed     int    // buf[:consumed] has been handled
	reserved     int    // bytes reserved in Service.requestBudget
	scanner      wire.Scanner
	batch        []*Call // updates to be submitted together
	batchBytes   int
	largeCost    int            // estimated cost of the large update that the fair queue has admitted; 0: none
	largeRead    bool           // has one of the slots for large reads
	steps        int            // see yield
	reads        []wire.Request // reads to be served together
	replies      []byte         // encoded answers that the reader writes itself: all but those of submitted updates
	failure      error          // what fail was last called with, for the audit
	staysAwake   int            // reads of the socket before it may rest again
	servedAtRest int            // rounds of the event loop, in this rest
}

func newSession(v *Server, nc net.Conn) *session {
	s := &session{service: v, nc: nc, stall: time.Duration(v.cfg.Limits.ClientStallMS) * time.Millisecond,
		slot: new(guard.Slot), wake: make(chan struct{}, 1), closed: make(chan struct{})}
	c := tlslistener.Describe(nc)
	s.user = command.UserNamed(c.Identity.Name)
	s.unverified = c.Unverified
	s.cond = sync.NewCond(&s.mu)
	return s
}

// kill closes the connection at once.
func (s *session) kill() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.killLocked()
}

// killLocked is kill for callers that hold mu.
func (s *session) killLocked() {
	if s.dead {
		return
	}
	s.wakeUpLocked()
	s.dead = true
	close(s.closed)
	_ = s.nc.Close() // nobody is left to tell
	s.cond.Broadcast()
}

// evict closes the connection because another one needs its slot. An idle client is sent "too many
// clients" first, and reads that as the answer to its next request. That request is never executed,
// even if it is already on its way.
func (s *session) evict() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.receiving && s.queued == 0 && !s.dead && !s.ending {
		guard.WriteLast(s.nc, wire.AppendError(nil, command.CodeMaxConnections, wire.MsgTooMany))
	}
	s.killLocked()
}

// dropAnswers lets go of the answers that have not left, when the connection has ended.
func (s *session) dropAnswers() {
	s.mu.Lock()
	for c := range s.pipeline.InFlight {
		c.drop()
	}
	s.mu.Unlock()
	s.service.backlogBudget.releaseAll(s)
	s.service.answerBudget.releaseAll(s)
}

// closeGracefully lets the reader end the connection when the client has had a moment to
// take the last answer.
func (s *session) closeGracefully() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ending = true
	if h, ok := s.nc.(interface{ CloseWrite() error }); ok {
		_ = h.CloseWrite() // an error means that the client is gone
	}
	_ = s.nc.SetReadDeadline(time.Now().Add(lingerTime)) // an error shows at the read
	s.cond.Broadcast()
}

// fail gives a failure as an answer; false if that ends the connection.
func (s *session) fail(code command.Code, message string) bool {
	if code == command.CodeDenied {
		message = s.noteDenial(message)
	}
	if code != command.CodeNotFound { // no order fails so, and reads often do
		s.failure = &command.Error{Code: code, Message: message}
	}
	if !s.submitUpdates() || !s.waitIdle() {
		return false
	}
	s.replies = wire.AppendError(s.replies, code, message)
	if !code.Closes() {
		return true
	}
	if s.flushReplies() {
		s.closeGracefully()
	}
	return false
}

// flushReplies writes s.replies. It can't interleave with the writer, because replies are only added after
// waitIdle.
func (s *session) flushReplies() bool {
	if len(s.replies) == 0 {
		return true
	}
	alive := s.sendReplies(s.replies)
	s.replies = s.replies[:0]
	if cap(s.replies) > keepBuffer {
		s.replies = make([]byte, 0, minBuffer)
	}
	return alive
}

// sendReplies is the reader's write.
func (s *session) sendReplies(b []byte) bool {
	s.leaveLarge()
	s.leaveLargeRead()
	if s.send(b) != nil {
		s.kill()
		return false
	}
	return true
}

// wait blocks the reader until ready, which is asked under mu. False: the
// connection has ended.
func (s *session) wait(ready func() bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readerWaits = true
	for !s.dead && !s.ending && !ready() {
		s.leaveLarge()
		s.cond.Wait()
	}
	s.readerWaits = false
	return !s.dead && !s.ending
}

// waitIdle blocks until the answers to all earlier updates have been written.
func (s *session) waitIdle() bool {
	return s.wait(func() bool { return s.pipeline.MayBegin(true) && !s.writing })
}
