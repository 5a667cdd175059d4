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

// Call is a request from a client session to the node loop, the goroutine that drives the Replica.
// It either contains an update or asks for a view of the state machine on which to serve reads.
type Call struct {
	// Update is the encoded update, or nil if the call requests a view. It is cleared when the
	// response arrives.
	Update        []byte
	size          int // length of the encoded update in bytes
	demand        core.Demand
	needsVersion  byte     // minimum cluster protocol version, or 0 for any
	functions     []string // names of the user functions that the update calls
	validationErr error    // result of Backend.Validate, non-nil if the update must be rejected
	dirty         bool     // the requested view may be stale, so no lease is required
	session       *session
	op            wire.Op
	valueBytes    int // length of the value, for the statistics
	receivedAt    time.Time
	key, end      string // see command.SpanOf
	mayClose      bool   // the response may close the connection, so later requests must wait
	position      uint64 // position of the update in session.pipeline

	// The fields below are guarded by session.mu. They are set by the node loop, or by the
	// submitter if the call could not be queued.
	response replica.Response
	// Until the response arrives, the update uses either a credit or unclaimed bytes.
	credit        *credit
	unclaimed     int
	responseBytes int // part of the session's backlog, until the response is written
	done          bool
	abandoned     bool // the session has stopped waiting for the view
}

// HandTo submits the call to r, using the Call as the request's tag. It must be called from the
// node loop.
func (c *Call) HandTo(r *replica.Replica) {
	switch {
	case c.cancelled(): // an earlier response closes the connection
	case c.Update == nil && c.dirty:
		r.ReadLocal(c)
	case c.Update == nil:
		r.Read(c)
	default:
		r.Submit(replica.Request{Update: c.Update, Err: c.validationErr, NeedsVersion: c.needsVersion, Functions: c.functions, Demand: c.demand, Tag: c})
	}
}

// cancelled reports whether the call must be skipped because the response to an earlier request
// closes the connection. If so, it also releases the call's memory.
func (c *Call) cancelled() bool {
	s := c.session
	s.mu.Lock()
	defer s.mu.Unlock()
	void := c.Update != nil && s.pipeline.Void(c.position)
	if void {
		s.refundLocked(c)
	}
	return void
}

// pending returns the call's result if that result contains a value that has not been loaded from
// the store yet. Otherwise it returns nil.
func (c *Call) pending() *kvstore.Pending {
	p, _ := c.response.Result.(*kvstore.Pending)
	return p
}

// pinsPages reports whether the call's result contains a value that is still in the store file.
func (c *Call) pinsPages() bool {
	p := c.pending()
	return p != nil && p.Memory() == nil
}

// responseSize returns the number of bytes that the result of an update keeps in memory.
func responseSize(a *replica.Response) int {
	switch r := a.Result.(type) {
	case command.Result:
		return len(r.Message) + len(r.Option.Bytes)
	case *kvstore.Pending:
		return len(r.Memory())
	default:
		return 0
	}
}

// drop releases the resources held by a response that will not be sent. A result without
// resources stays, so that the audit log has the outcome of an update whose client has left. The
// session's mutex must be held.
func (c *Call) drop() {
	if c.pending() != nil {
		core.ReleaseResult(c.response.Result)
		c.response.Result = nil
	}
}

// result returns the outcome of a completed update as a protocol result. It must not be called if
// pending returns a non-nil value.
func (c *Call) result() command.Result {
	if c.response.Err == nil {
		return kvstore.NativeResultOf(c.response.Result)
	}
	return c.failure(c.response.Err)
}

// failure converts an error from the Replica into the protocol result for the client.
func (c *Call) failure(err error) command.Result {
	var e *command.Error
	var refused *core.CallRefusedError
	switch {
	case errors.As(err, &e):
		return command.Failed(e.Code, e.Message)
	case errors.Is(err, replica.ErrNotMaster):
		return command.Failed(command.CodeNotMaster, wire.MsgNotMaster)
	case errors.Is(err, replica.ErrBusy):
		return command.Failed(command.CodeNotMaster, wire.MsgBusy)
	case errors.As(err, &refused):
		return command.Failed(command.CodeBadInput, command.CallRefused(refused.Function, "node "+refused.Node+" does not have this function: restart that node with a binary that includes it"))
	case errors.Is(err, replica.ErrDiskFull), errors.Is(err, replica.ErrSizeLimit), errors.Is(err, replica.ErrOldVersion):
		// CodeBadInput keeps the connection open, because other updates may still succeed.
		return command.Failed(command.CodeBadInput, err.Error())
	case errors.Is(err, replica.ErrOutcomeUnknown):
		return command.Failed(command.CodeNoLongerMaster, wire.MsgNoLongerMaster)
	default:
		return command.Failed(command.CodeUnknownFailure, err.Error())
	}
}

// maxDirectWrites is the maximum number of sockets that one call to DeliverResponses writes to
// directly. Each write takes a few microseconds, so thousands of them would delay the node's
// heartbeats.
const maxDirectWrites = 512

// DeliverResponses passes the Replica's responses to the client sessions that are waiting for them.
// Responses whose tag is not a *Call are ignored. For up to maxDirectWrites sessions on the epoll
// fast path, it writes to the socket directly. For all other sessions it wakes the writer
// goroutine. It must be called from the goroutine that drives the Replica, and does not block.
func DeliverResponses(responses []replica.Response) {
	var touched *session
	for i := range responses {
		c, ok := responses[i].Tag.(*Call)
		if !ok {
			continue
		}
		s := c.session
		s.settle(c, responses[i])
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
		if n >= maxDirectWrites || !s.respondParked() {
			s.coverBacklog()
			s.wakeWriter()
		}
		s = next
	}
}

// settle records the response to call c. It is called from the node loop.
func (s *session) settle(c *Call, a replica.Response) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settleLocked(c, a)
}

// settleLocked is like settle, but requires s.mu to be held.
func (s *session) settleLocked(c *Call, a replica.Response) {
	c.response = a
	c.done = true
	switch {
	case c.Update != nil:
		// Free the encoded update now, because the response may be queued for a long time.
		c.size = len(c.Update)
		c.Update = nil
		s.refundLocked(c)
		s.backlog.add(c)
		s.pipeline.Settle(c.position, c.pending() == nil && c.result().Code.Closes())
		if s.dead {
			s.recordUpdate(c, time.Now()) // a client may have given up because its own update was costly
			c.drop()
		}
	case c.abandoned:
		if v, ok := a.View.(*kvstore.View); ok {
			releaseView(v)
		}
	default:
		s.cond.Broadcast() // wake the reader, which is waiting for the view
	}
}

// wakeWriter signals the writer goroutine that responses may be ready, starting the goroutine if
// necessary.
func (s *session) wakeWriter() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.hasWriter && !s.dead && s.queued > 0 {
		s.hasWriter = true
		// Adding to the WaitGroup is safe during Close, because the reader of this session is still
		// running.
		s.server.wg.Go(s.writeLoop)
	}
	select {
	case s.wake <- struct{}{}:
	default: // a signal is already pending
	}
}
