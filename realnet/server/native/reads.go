package native

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// readViews holds the snapshots from which a batch of reads is served. Consistent reads use a view
// of the confirmed master, and other reads use the node's latest local view. Views are
// reference-counted and must be released promptly, because the store cannot reuse the pages that
// they reference.
type readViews struct {
	consistent *kvstore.View
	local      *kvstore.View
	applied    core.Instance  // last instance applied in the local view
	refusal    *command.Error // non-nil if a required view could not be acquired
	acquired   bool
}

// release releases both views and resets the struct, so that later reads acquire new ones.
func (views *readViews) release() {
	releaseView(views.consistent)
	releaseView(views.local)
	*views = readViews{}
}

// releaseView releases v if it is not nil.
func releaseView(v *kvstore.View) {
	if v != nil {
		v.Release()
	}
}

// serveReads serves the current batch of reads. The reads share views, which are acquired after the
// last read has arrived and all earlier updates have completed. The views are released before any
// write to the socket, so that a slow client cannot pin pages of the store.
func (s *session) serveReads() bool {
	if len(s.reads) == 0 {
		return true
	}
	defer s.resetReads()
	if !s.waitIdle() {
		return false
	}
	from := time.Now()
	var views readViews
	defer views.release()
	for i := range s.reads {
		if !views.acquired && !s.acquireViews(&views, s.reads[i:]) {
			return false
		}
		s.yield(1)
		op := s.reads[i].Op
		e := evaluation{session: s, views: &views, run: s.reads[i:]}
		claim, alive := e.evaluate()
		if !alive {
			return false
		}
		a := &e.result
		s.countRead(&s.reads[i], a, &guard.Request{Sent: int(e.bytes), Working: e.working}, from, len(s.reads))
		s.reads[i].Query = nil // the query may be large, and the client may be slow to read
		if a.Code == command.CodeOK {
			s.releaseLarge()
			alive = s.respondToRead(op, a, int(e.bytes), claim, views.release)
			claim.Release()
		} else {
			claim.Release()
			alive = s.failRead(a, views.release)
		}
		if !alive {
			return false
		}
	}
	return true
}

// keptReads is the capacity of the largest batch of reads that an idle session retains.
const keptReads = 8

func (s *session) resetReads() {
	clear(s.reads)
	s.reads = s.reads[:0]
	if cap(s.reads) > keptReads {
		s.reads = nil
	}
}

// evaluation is one read that is being evaluated within the limits of the Gate.
type evaluation struct {
	session *session
	views   *readViews
	run     []wire.Request // the read, and the later ones that share its views

	result command.QueryResult
	bytes  int64 // memory of the result
	closed bool  // the connection was closed while the read waited for a view

	meter     *guard.Meter
	work      int64
	working   time.Duration   // see guard.Meter.Working
	stopped   bool            // the meter has stopped the current attempt
	departure *departureCheck // started when the read turns out to be long or has to wait
}

// evaluate sets e.result, and returns the claim for its memory, which is nil for a small result.
// alive is false if the connection is closed.
func (e *evaluation) evaluate() (claim *guard.Claim, alive bool) {
	s := e.session
	claim, err := s.account.Read(s.ctx, freeResponseBytes, e.attempt)
	e.departure.stop()
	switch {
	case errors.Is(err, admission.ErrTooLarge):
		limit := min(s.server.cfg.Gate.MaxClaim(admission.Responses), wire.MaxReply)
		e.result = command.Refused(command.CodeBadInput, fmt.Sprintf("the response would exceed %d MiB: request less data at a time", limit>>20))
	case errors.Is(err, admission.ErrRestricted):
		e.result = command.Refused(command.CodeDenied, s.restriction(command.RoleRead).Message)
	case err != nil || e.closed:
		claim.Release()
		return nil, false
	}
	return claim, true
}

// attempt evaluates the read once. See guard.Account.Read.
func (e *evaluation) attempt(m *guard.Meter) {
	s := e.session
	m.Working = &e.working
	e.meter = m
	e.bytes = 0
	e.stopped = false
	if !e.views.acquired && !s.acquireViews(e.views, e.run) {
		e.closed = true
		return
	}
	view, refusal := s.server.viewFor(&e.run[0], e.views)
	if view == nil {
		e.result = command.Refused(refusal.Code, refusal.Message)
		return
	}
	if q := e.query(); q != nil {
		e.result = view.QueryWithin(s.signQuery(q), e.reserve)
	}
	if e.stopped {
		e.result = command.QueryResult{}
		e.views.release()
		e.expectDelay()
	}
}

// query returns the query of the read, or nil if the attempt must stop.
//
// A large list of keys is decoded again for each attempt, because its decoded form is up to five
// times as large as the request. That form exists only while the read holds the memory for the
// result list, which is larger still.
func (e *evaluation) query() command.Query {
	large := &e.session.large
	if large.frame == nil {
		return e.run[0].Query
	}
	list := int64(kvstore.ListItemOverhead * large.keys)
	e.stopped = !e.meter.Hold(list) || !e.charge(int64(len(large.frame)))
	if e.stopped {
		return nil
	}
	e.meter.Hold(-list)                     // the claim keeps its size, and the query reserves the list again
	r, _ := wire.DecodeRequest(large.frame) // cannot fail, because the Scanner has validated the list
	return r.Query
}

// reserve is the callback of kvstore.View.QueryWithin.
func (e *evaluation) reserve(bytes int) bool {
	n, work := kvstore.CostOf(bytes)
	if e.run[0].Op == wire.OpGet {
		// The fair queue for memory orders these reads. As scans, they would hold a processor while
		// they wait for the disk.
		work = admission.EntryWork
	}
	e.bytes += n
	if e.bytes > wire.MaxReply {
		n = e.session.server.cfg.Gate.MaxClaim(admission.Responses) // clients accept no more, so have the Gate refuse it
	}
	e.stopped = !e.meter.Hold(n) || !e.charge(work)
	return !e.stopped
}

// charge records work, and returns false if the attempt must stop.
func (e *evaluation) charge(work int64) bool {
	e.work += work
	if e.work > admission.Quantum {
		e.expectDelay()
	} else if e.work <= admission.FreeWork {
		e.session.yield(1) // the meter makes only scans yield
	}
	return e.meter.Work(work)
}

func (e *evaluation) expectDelay() {
	if e.departure == nil {
		e.departure = e.session.checkDeparture()
	}
}

// acquireViews acquires the consistent view, the local view, or both, as required by the reads in
// run. It returns false if the connection is closed.
func (s *session) acquireViews(views *readViews, run []wire.Request) bool {
	views.acquired = true
	consistent := s.server.needsLease
	if slices.ContainsFunc(run, consistent) {
		views.consistent, views.refusal = s.consistentView()
		if views.consistent == nil && views.refusal == nil {
			return false
		}
	}
	if !slices.ContainsFunc(run, func(r wire.Request) bool { return !consistent(r) }) {
		return true
	}
	var busy *command.Error
	views.local, views.applied, busy = s.localView()
	if views.local == nil && busy == nil {
		return false
	}
	if busy != nil { // for example, the node's queue is full or the node is a witness
		views.refusal = busy
	}
	return true
}

// needsLease reports whether r is a linearizable read, which only the master may serve.
func (v *Server) needsLease(r wire.Request) bool {
	return r.Consistency.Strictness == wire.Consistent && !v.cfg.ReadOnly
}

// viewFor selects the view on which to serve r, or returns the error with which r must be rejected.
func (v *Server) viewFor(r *wire.Request, views *readViews) (*kvstore.View, *command.Error) {
	needsLease := v.needsLease(*r)
	switch {
	case views.refusal != nil && (needsLease || views.local == nil):
		return nil, views.refusal
	case needsLease:
		return views.consistent, nil
	case !v.cfg.ReadOnly && r.Consistency.Strictness == wire.AtLeast && r.Consistency.LogIndex > int64(views.applied):
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgNotFresh}
	case views.local.Policy().Open() && v.backend.PolicyPending():
		// The local state has no users yet, but access control may have been enabled in entries
		// that have not been applied.
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	default:
		return views.local, nil
	}
}

// consistentView returns a view for linearizable reads, or the error to send to the client. Both
// results are nil if the connection is closed. Unless the lease suffices, consistentView waits until
// the node loop has confirmed the read or reports that it cannot.
func (s *session) consistentView() (*kvstore.View, *command.Error) {
	b := s.server.backend
	if view, _, ok := b.Reads().Serve(b.Clock); ok {
		return view.(*kvstore.View), nil
	}
	// A session releases its view before each write, so a pipeline of reads needs many views.
	if s.confirmed {
		if view, ok := b.Reads().ServeAgain(b.Clock); ok {
			return view.(*kvstore.View), nil
		}
	}
	if name, ok := s.server.checkMaster(); !ok {
		return nil, &command.Error{Code: command.CodeNotMaster, Message: name}
	}
	view, _, refusal := s.requestView(&Call{session: s})
	s.confirmed = view != nil
	return view, refusal
}

// localView returns the node's latest view and its applied instance for reads that may be stale, or
// the error to send to the client. The view and the error are both nil if the connection is closed.
func (s *session) localView() (*kvstore.View, core.Instance, *command.Error) {
	if s.server.cfg.Witness {
		return nil, 0, &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnWitness}
	}
	if view, applied, ok := s.server.backend.Reads().Local(); ok {
		return view.(*kvstore.View), applied, nil
	}
	return s.requestView(&Call{session: s, dirty: true})
}

// requestView asks the node loop for a view and waits for the response. The view and the error are
// both nil if the connection is closed or the node has stopped.
func (s *session) requestView(c *Call) (*kvstore.View, core.Instance, *command.Error) {
	if err := s.server.backend.Submit([]*Call{c}); err != nil {
		if errors.Is(err, host.ErrStopped) {
			return nil, 0, nil
		}
		return nil, 0, &command.Error{Code: command.CodeNotMaster, Message: wire.MsgBusy}
	}
	if !s.wait(func() bool { return c.done }) {
		s.abandon(c)
		return nil, 0, nil
	}
	switch err := c.response.Err; {
	case err == nil:
		return c.response.View.(*kvstore.View), c.response.Instance, nil
	case errors.Is(err, replica.ErrBusy):
		return nil, 0, &command.Error{Code: command.CodeNotMaster, Message: wire.MsgBusy}
	case errors.Is(err, replica.ErrNoView) && c.dirty:
		return nil, 0, &command.Error{Code: command.CodeInconsistentRead, Message: err.Error()}
	default:
		return nil, 0, &command.Error{Code: command.CodeNotMaster, Message: wire.MsgNotMaster}
	}
}

// abandon records that the session is no longer waiting for the view requested by c. The view is
// released now if it has already arrived, and on arrival otherwise.
func (s *session) abandon(c *Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.abandoned = true
	if v, ok := c.response.View.(*kvstore.View); ok {
		releaseView(v)
	}
}

// failRead sends the error response to a read. See respondToRead for the callback.
func (s *session) failRead(a *command.QueryResult, writing func()) bool {
	if !a.Code.Closes() && len(s.replies)+len(a.Message) < freeResponseBytes {
		return s.fail(a.Code, a.Message)
	}
	writing()
	return s.fail(a.Code, a.Message) && s.flushReplies()
}

// respondToRead sends the result of a read, which uses size bytes of memory. A result without a
// claim is appended to s.replies, which is written once it is large. The callback writing runs
// before any write, so that the caller can release its views of the store.
func (s *session) respondToRead(op wire.Op, a *command.QueryResult, size int, claim *guard.Claim, writing func()) bool {
	if claim == nil {
		s.replies = wire.AppendQueryResult(reserveOutput(s.replies, size+framingBytes), op, *a)
		if len(s.replies) < freeResponseBytes {
			return true
		}
		writing()
		return s.flushReplies()
	}
	writing()
	buf := append(borrowBuffer(min(len(s.replies)+size+framingBytes, streamBuffer)), s.replies...)
	defer returnBuffer(buf)
	s.replies = resetOutput(s.replies)
	rest := wire.StreamQueryResult(buf, op, *a, func(b []byte) []byte {
		if !s.sendReplies(claim, b) {
			return nil
		}
		return b[:0]
	})
	return rest != nil && s.sendReplies(claim, rest)
}
