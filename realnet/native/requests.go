package native

import (
	"cmp"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// maxReadBatch is how many reads are served together. Each takes more memory than the bytes that
// asked for it.
const maxReadBatch = 256

// handle dispatches one request. Consecutive updates are batched, and so are consecutive reads; a
// request of another kind first finishes the open batch, which keeps the order.
func (s *session) handle(r *wire.Request) bool {
	switch {
	case s.forOperators && (r.Update != nil || r.Query != nil):
		return s.fail(command.CodeMaxConnections, wire.MsgTooMany)
	case r.Update != nil:
		return s.serveReads() && s.flushReplies() && s.queueUpdate(r)
	case r.Query != nil:
		s.reads = append(s.reads, *r)
		return s.submitUpdates() && (len(s.reads) < maxReadBatch || s.serveReads())
	default:
		return s.submitUpdates() && s.serveReads() && s.waitIdle() && s.handleCommand(r)
	}
}

// newCall makes the call for an update. It is nil if the update is refused, or the connection has ended.
func (s *session) newCall(r *wire.Request) (c *Call, alive bool) {
	err := s.service.refusal(r.Update)
	if err == nil {
		err, alive = s.denial(r.Update)
		if !alive {
			return nil, false
		}
	}
	if err != nil {
		if codeOf(err) == command.CodeDenied {
			s.counters.update(r.Op, 0, command.Result{Code: command.CodeDenied}, 0)
		}
		return nil, s.failWith(err)
	}
	return s.callOf(r), true
}

// callOf makes the call for an update that is not refused.
func (s *session) callOf(r *wire.Request) *Call {
	signed := s.signUpdate(r.Update)
	c := &Call{Update: command.Encode(signed), needsVersion: command.NeedsVersion(signed), functions: command.Calls(signed), session: s, op: r.Op,
		valueBytes: valueBytes(r.Update), receivedAt: time.Now(), mayClose: command.MayClose(r.Update)}
	c.cost = len(c.Update) + stepCost*(1+command.Steps(r.Update))
	r.Update = nil // free the much larger decoded form before the call waits
	c.admitErr = s.service.backend.Admit(c.Update)
	return c
}

// refusal says why this node doesn't take an update; nil if it does. The checks have Arakoon's order: the
// value's size and the user functions' names, the master, the update's size.
func (v *Server) refusal(u command.Update) error {
	if err := v.cfg.Functions.Check(u); err != nil {
		return err
	}
	limits := command.DefaultLimits()
	limits.ValueBytes = cmp.Or(v.cfg.MaxValueBytes, limits.ValueBytes)
	limitErr := limits.Check(u)
	if code := codeOf(limitErr); code == command.CodeUnknownFailure { // the value is too large
		return limitErr
	}
	if v.cfg.ReadOnly {
		return &command.Error{Code: command.CodeReadOnly, Message: v.cfg.Name}
	}
	if name, ok := v.checkMaster(); !ok {
		return &command.Error{Code: command.CodeNotMaster, Message: name}
	}
	return limitErr
}

// queueUpdate adds an update to the batch, or refuses it.
func (s *session) queueUpdate(r *wire.Request) bool {
	if verb, object, audited := auditOf(r.Update); audited {
		return s.auditedUpdate(r, verb, object)
	}
	c, alive := s.newCall(r)
	if c == nil {
		return alive
	}
	if !s.canQueue(len(c.Update)) && (!s.submitUpdates() || !s.wait(func() bool { return s.canQueueLocked(len(c.Update)) })) {
		return false
	}
	s.batch = append(s.batch, c)
	s.batchBytes += len(c.Update)
	return !c.mayClose || s.submitUpdates()
}

// canQueue reports whether the connection may queue an update of so many bytes behind the
// batch now.
func (s *session) canQueue(bytes int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.canQueueLocked(bytes)
}

// canQueueLocked is canQueue for a caller that holds mu. A single update always fits.
func (s *session) canQueueLocked(bytes int) bool {
	l := &s.service.cfg.Limits
	requests := s.queued + len(s.batch)
	return requests == 0 || requests < l.ConnRequests && s.queuedBytes+s.batchBytes+bytes <= l.ConnBytes
}

// submitUpdates hands the updates gathered so far to the loop. False: the connection
// has ended.
func (s *session) submitUpdates() bool {
	if len(s.batch) == 0 {
		return true
	}
	if !s.wait(func() bool { return s.pipeline.MayBegin(false) }) {
		return false
	}
	s.mu.Lock()
	for _, c := range s.batch {
		s.beginLocked(c)
	}
	s.mu.Unlock()
	batch := s.batch
	s.batch = nil
	s.batchBytes = 0
	err := s.waitTurn(batch)
	if err == nil {
		err = s.service.backend.Submit(batch)
	}
	if err != nil {
		s.reject(batch, err)
		return s.waitIdle() // the refusal ends the connection: nothing behind it may be submitted
	}
	return true
}

// beginLocked gives an update its position among the session's. The caller holds mu.
func (s *session) beginLocked(c *Call) {
	c.position = s.pipeline.Begin(c, c.mayClose)
	s.queued++
	s.queuedBytes += len(c.Update)
}

// reject answers calls that could not be queued.
func (s *session) reject(batch []*Call, err error) {
	if errors.Is(err, ErrStopped) {
		s.kill()
		return
	}
	s.mu.Lock()
	for _, c := range batch {
		s.settleLocked(c, replica.Response{Err: err})
	}
	s.mu.Unlock()
	s.wakeWriter()
}

// valueBytes is the size of the value that SET counts in the statistics.
func valueBytes(u command.Update) int {
	if set, ok := u.(command.Set); ok {
		return len(set.Value)
	}
	return 0
}

func codeOf(err error) command.Code {
	var e *command.Error
	if errors.As(err, &e) {
		return e.Code
	}
	return command.CodeOK
}

func (s *session) failWith(err error) bool {
	var e *command.Error
	if !errors.As(err, &e) {
		e = &command.Error{Code: command.CodeUnknownFailure, Message: err.Error()}
	}
	return s.fail(e.Code, e.Message)
}

// checkMaster reports whether this node accepts updates and consistent reads. If not, it returns the
// master's name.
func (v *Server) checkMaster() (name string, ok bool) {
	if v.cfg.Singleton() {
		return "", true
	}
	st := v.backend.Status()
	switch {
	case st.Role == core.RoleMaster || st.AcceptsRequests || st.Master == v.cfg.Name || v.serving():
		return "", true
	case st.Master == "":
		return wire.MsgNone, false
	default:
		return st.Master, false
	}
}

// serving reports whether this node is the master and has a lease, at this
// moment: the status is a little older.
func (v *Server) serving() bool {
	return v.backend.Reads().Leased(v.backend.Clock)
}
