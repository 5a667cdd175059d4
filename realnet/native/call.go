package native

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Call is an update, or a request for a view, on its way through the node's loop.
type Call struct {
	Update       []byte   // encoded, until it is answered; nil: a run of reads that waits for a view
	size         int      // of the update, in bytes
	cost         int      // charged to the fair queue until the answer
	needsVersion byte     // the cluster must speak it; 0: any
	functions    []string // the user functions that it calls
	admitErr     error    // from Backend.Admit; if set, the update is refused
	dirty        bool     // of reads: any view of this node will do, no lease is needed
	session      *session
	op           wire.Op
	valueBytes   int       // bytes of the value, for the statistics
	receivedAt   time.Time // when it was received
	mayClose     bool      // its answer may close the connection, so later requests wait for it
	position     uint64    // of an update, in session.pipeline

	// Set by the loop's goroutine, or by the reader if nothing was queued; under
	// session.mu.
	answer      replica.Response
	answerBytes int // charged to Service.backlogBudget until the answer is written
	done        bool
	abandoned   bool // nobody waits for the view
}

// MsgBusy is the text of the refusal when the node's queues are full.
const MsgBusy = "too many requests are waiting: nothing was done, try again later"

// HandTo gives the call to the Replica, with itself as the tag. It runs on the loop's goroutine.
func (c *Call) HandTo(r *replica.Replica) {
	switch {
	case c.cancelled(): // an earlier answer closes its connection
	case c.Update == nil && c.dirty:
		r.ReadLocal(c)
	case c.Update == nil:
		r.Read(c)
	default:
		r.Submit(replica.Request{Update: c.Update, Err: c.admitErr, NeedsVersion: c.needsVersion, Functions: c.functions, Tag: c})
	}
}

// cancelled reports whether the call must not be executed any more, because a request
// before it on the same connection got an answer that closes the connection. The
// loop's goroutine asks once, before it hands the call over: a cancelled call also leaves the fair
// queue here.
func (c *Call) cancelled() bool {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	void := c.Update != nil && s.pipeline.Void(c.position)
	if void {
		s.service.fairQueue.leave(c.cost)
	}
	return void
}

// pending returns the result if it has a value that is still to be read, else nil.
func (c *Call) pending() *kvstore.Pending {
	p, _ := c.answer.Result.(*kvstore.Pending)
	return p
}

// answerSize returns how many bytes the answer to an update takes while it waits.
func answerSize(a *replica.Response) int {
	switch r := a.Result.(type) {
	case command.Result:
		return len(r.Message) + len(r.Option.Bytes)
	case *kvstore.Pending:
		return max(len(r.Memory()), 1) // one in the file takes no memory, and must not wait for ever
	default:
		return 0
	}
}

// drop lets go of an answer that nobody gets.
func (c *Call) drop() {
	core.ReleaseResult(c.answer.Result)
	c.answer.Result = nil
}

// result is the answer to an update as the protocol has it, unless it is pending.
func (c *Call) result() command.Result {
	if c.answer.Err == nil {
		return c.answer.Result.(command.Result)
	}
	return c.failure(c.answer.Err)
}

// failure is the result of an update that the Replica has answered with an error.
func (c *Call) failure(err error) command.Result {
	var e *command.Error
	var lacks *core.CallRefusedError
	switch {
	case errors.As(err, &e):
		return command.Failed(e.Code, e.Message)
	case errors.Is(err, replica.ErrNotMaster):
		return command.Failed(command.CodeNotMaster, wire.MsgNotMaster)
	case errors.Is(err, replica.ErrBusy):
		return command.Failed(command.CodeMaxConnections, MsgBusy)
	case errors.As(err, &lacks):
		return command.Failed(command.CodeBadInput, command.CallRefused(lacks.Function, "node "+lacks.Node+" lacks it: start a build that has it there"))
	case errors.Is(err, replica.ErrOldVersion) && len(c.functions) > 0:
		return command.Failed(command.CodeBadInput, command.CallRefused(c.functions[0], err.Error()))
	case errors.Is(err, replica.ErrDiskFull), errors.Is(err, replica.ErrOldVersion): // the connection stays: other updates pass
		return command.Failed(command.CodeBadInput, err.Error())
	case errors.Is(err, replica.ErrOutcomeUnknown):
		return command.Failed(command.CodeNoLongerMaster, wire.MsgNoLongerMaster)
	default:
		return command.Failed(command.CodeUnknownFailure, err.Error())
	}
}

// maxDirectWrites is how many sessions DeliverResponses writes to, at some microseconds each. Thousands would
// delay the node's heartbeats.
const maxDirectWrites = 512

// DeliverResponses gives each answer whose tag is a *Call to its session. Then it writes the answers of those
// at rest, and wakes the writers of the others. It runs on the loop's goroutine and does not block.
func DeliverResponses(answers []replica.Response) {
	var touched *session
	for i := range answers {
		c, ok := answers[i].Tag.(*Call)
		if !ok {
			continue
		}
		s := c.session
		c.answerBytes = answerSize(&answers[i])
		if c.answerBytes > 0 {
			s.service.backlogBudget.force(s, c.answerBytes)
		}
		s.settle(c, answers[i])
		if !s.touched {
			s.touched = true
			s.next = touched
			touched = s
		}
	}
	for s, n := touched, 0; s != nil; n++ {
		next := s.next
		s.touched = false
		s.next = nil
		if n >= maxDirectWrites || !s.answerAtRest() {
			s.wakeWriter()
		}
		s = next
	}
}

// settle notes the answer to a call, on the loop's goroutine.
func (s *session) settle(c *Call, a replica.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settleLocked(c, a)
}

// settleLocked is settle with mu held.
func (s *session) settleLocked(c *Call, a replica.Response) {
	c.answer = a
	c.done = true
	switch {
	case c.Update != nil:
		// it may wait long for those before it
		c.size = len(c.Update)
		c.Update = nil
		s.service.fairQueue.leave(c.cost)
		s.pipeline.Settle(c.position, c.pending() == nil && c.result().Code.Closes())
		if s.dead {
			c.drop()
		}
	case c.abandoned:
		if v, ok := a.View.(*kvstore.View); ok {
			releaseView(v)
		}
	default:
		s.cond.Broadcast() // the reader waits for it
	}
}

// wakeWriter makes the writer look for answers, and starts it if there is none yet.
func (s *session) wakeWriter() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasWriter && !s.dead && s.queued > 0 {
		s.hasWriter = true
		s.service.wg.Go(s.writeLoop) // Close still waits for the reader
	}
	select {
	case s.wake <- struct{}{}:
	default: // it has not even begun to look since the last time
	}
}
