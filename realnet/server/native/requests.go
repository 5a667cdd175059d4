package native

import (
	"cmp"
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// maxReadBatch is the maximum number of reads that are served as one batch. It limits memory use,
// because a decoded read is larger than its encoding.
const maxReadBatch = 64

// handle dispatches one request. Consecutive updates are batched, as are consecutive reads. To
// preserve request order, the current batch is completed before a request of a different kind is
// handled.
func (s *session) handle(r *wire.Request) bool {
	if s.pacer.Wait(inputCost(r.Op)) != nil {
		return false
	}
	switch stale := s.checkToken(); {
	case stale != nil:
		return s.protocolError(&wire.ProtocolError{Reason: "token changed", Response: wire.AppendError(nil, stale.Code, stale.Message)})
	case s.forOperators && (r.Update != nil || r.Query != nil):
		return s.fail(command.CodeMaxConnections, wire.MsgTooMany)
	case r.Update != nil:
		return s.serveReads() && s.flushReplies() && s.queueUpdate(r)
	case r.Query != nil:
		s.reads = append(s.reads, *r)
		return s.submitUpdates() && (len(s.reads) < rare.Limit(s.server.cfg.Limits.Rare, rare.PortBatch, maxReadBatch) || s.serveReads())
	default:
		return s.submitUpdates() && s.serveReads() && s.waitIdle() && s.handleCommand(r) &&
			(len(s.replies) < freeResponseBytes || s.flushReplies())
	}
}

// inputCost returns the admission.Input that a request costs a caller without a role.
func inputCost(op wire.Op) int64 {
	if op == wire.OpStatistics {
		return admission.ReportCost
	}
	return admission.RequestCost
}

// newCall validates and authorizes an update and returns its Call. If the update is rejected,
// newCall sends the error response and returns nil. alive is false if the connection is closed.
func (s *session) newCall(r *wire.Request) (c *Call, alive bool) {
	err := s.server.checkUpdate(r.Update)
	if err == nil {
		err, alive = s.checkAccess(r.Update)
		if !alive {
			return nil, false
		}
	}
	if err != nil {
		if codeOf(err) == command.CodeDenied {
			s.counters.update(r.Op, 0, command.Result{Code: command.CodeDenied}, time.Now(), 0)
		}
		return nil, s.failWith(err)
	}
	return s.buildCall(r), true
}

// acceptsAtOnce reports whether u can be submitted without an audit or a further check.
func (s *session) acceptsAtOnce(u command.Update) bool {
	_, _, audited := auditOf(u)
	return !audited && s.server.checkUpdate(u) == nil && kvstore.CheckNativeUpdate(s.server.backend.Policy(), s.user, u) == nil
}

// buildCall encodes an accepted update and returns the Call that submits it.
func (s *session) buildCall(r *wire.Request) *Call {
	signed := s.signUpdate(r.Update)
	c := &Call{Update: command.Encode(signed), needsVersion: command.NeedsVersion(signed), functions: command.Calls(signed), session: s, op: r.Op,
		valueBytes: valueBytes(r.Update), receivedAt: time.Now(), mayClose: command.MayClose(r.Update)}
	key, end := command.SpanOf(r.Update)
	c.key = guard.ShortKey(key)
	c.end = guard.ShortKey(end)
	c.demand = kvstore.DemandOf(r.Update, nil)
	c.demand.Client = s.account.Client()
	c.demand.Conn = s.account.ID()
	r.Update = nil // release the much larger decoded form before the call is queued
	c.validationErr = s.server.backend.Validate(c.Update)
	return c
}

// checkUpdate returns an error if this node must reject u. The checks run in the same order as in
// the OCaml Arakoon. User function names and the value size are checked first. Next, the node must
// be the master and must not be read-only. The number of steps and the total size of the update are
// checked last.
func (v *Server) checkUpdate(u command.Update) error {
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
	if v.draining.Err() != nil {
		return &command.Error{Code: command.CodeNotMaster, Message: MsgStopping}
	}
	return limitErr
}

// queueUpdate adds an update to the current batch, or sends an error response if it is rejected.
func (s *session) queueUpdate(r *wire.Request) bool {
	if verb, object, audited := auditOf(r.Update); audited {
		return s.auditedUpdate(r, verb, object)
	}
	c, alive := s.newCall(r)
	if c == nil {
		return alive
	}
	return s.enqueue(c)
}

// enqueue adds c to the current batch. It blocks while the connection's queue is full or the update
// has no memory.
func (s *session) enqueue(c *Call) bool {
	if claim := s.large.claim; claim != nil {
		c.credit = &credit{claim: claim, calls: 1}
		s.large.claim = nil
	} else if !s.admit(c) {
		if !s.submitUpdates() || !s.wait(func() bool { return s.admitLocked(c) }) {
			return false
		}
	}
	s.batch = append(s.batch, c)
	s.batchBytes += len(c.Update)
	return !c.mayClose || s.submitUpdates()
}

// admit charges the memory of the small update c if it can be added to the current batch now, and
// reports whether it did.
func (s *session) admit(c *Call) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.admitLocked(c)
}

// admitLocked is like admit, but requires s.mu to be held.
func (s *session) admitLocked(c *Call) bool {
	return s.canQueueLocked(len(c.Update)) && s.chargeLocked(c)
}

// canQueueLocked reports whether an update of the given size can be added to the current batch
// without exceeding the per-connection limits. An update of any size is allowed if the queue is
// empty. s.mu must be held.
func (s *session) canQueueLocked(bytes int) bool {
	l := &s.server.cfg.Limits
	requests := s.queued + len(s.batch)
	total := s.queuedBytes + s.batchBytes + bytes
	return requests == 0 || requests < l.ConnRequests && total <= l.ConnBytes && s.backlog.bytes <= l.ConnBytes && !s.backlog.overdrawn
}

// discardBatch releases the memory of the updates that a closed session has not submitted.
func (s *session) discardBatch() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.batch {
		s.refundLocked(c)
	}
	s.batch = nil
}

// submitUpdates submits the current batch of updates to the node loop. It returns false if the
// connection is closed or closing.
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
	if err := s.server.backend.Submit(batch); err != nil {
		s.reject(batch, err)
		// The error response closes the connection. Wait for that, so that no later request is
		// submitted.
		return s.waitIdle()
	}
	return true
}

// beginLocked appends an update to the session's pipeline. s.mu must be held.
func (s *session) beginLocked(c *Call) {
	c.position = s.pipeline.Begin(c, c.mayClose)
	s.queued++
	s.queuedBytes += len(c.Update)
}

// reject fails a batch of calls that could not be submitted. If the node has stopped, it closes the
// connection instead.
func (s *session) reject(batch []*Call, err error) {
	if errors.Is(err, host.ErrStopped) {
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

// valueBytes returns the length of the value if u is a Set, and 0 otherwise.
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

// checkMaster reports whether this node accepts updates and consistent reads. If it does not, name
// is the name of the master, or wire.MsgNone if the master is unknown.
func (v *Server) checkMaster() (name string, ok bool) {
	if v.cfg.Singleton() {
		return "", true
	}
	st := v.backend.Status()
	switch {
	case st.Role == core.RoleMaster && !st.Members.Forming() || st.AcceptsRequests || st.Master == v.cfg.Name || v.serving():
		return "", true
	case st.Master == "":
		return wire.MsgNone, false
	default:
		return st.Master, false
	}
}

// serving reports whether this node is the master and holds a valid lease. Unlike Backend.Status,
// which can be slightly stale, it checks the lease against the current time.
func (v *Server) serving() bool {
	return v.backend.Reads().Leased(v.backend.Clock)
}
