package native

import (
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// readViews holds the snapshots from which a batch of reads is served. Consistent reads use a view
// acquired under the master lease, and other reads use the node's latest local view. Views are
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
	defer func() { clear(s.reads); s.reads = s.reads[:0] }()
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
		r := &s.reads[i]
		q := quota{budget: s.server.responseBudget, session: s}
		r.Query = s.signQuery(r.Query)
		a := s.server.evaluate(r, &views, &q)
		// Release the query before writing, because it may be large and the client may be slow to
		// read.
		r.Query = nil
		s.counters.query(r.Op, &a, time.Since(from)/time.Duration(len(s.reads)))
		alive := false
		switch {
		case a.Code != command.CodeOK:
			alive = s.fail(a.Code, a.Message)
		case q.used > keepBuffer/2:
			views.release()
			alive = s.sendLargeResponse(r.Op, a)
		default:
			alive = s.appendResponse(r.Op, a, views.release)
		}
		q.release()
		if !alive {
			return false
		}
	}
	return true
}

// acquireViews acquires the consistent view, the local view, or both, as required by the reads in
// run. It returns false if the connection is closed.
func (s *session) acquireViews(views *readViews, run []wire.Request) bool {
	views.acquired = true
	consistent := s.server.needsLease
	if slices.ContainsFunc(run, consistent) {
		views.consistent, views.refusal = s.leasedView()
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

// needsLease reports whether r is a linearizable read, which must be served under the master lease.
func (v *Server) needsLease(r wire.Request) bool {
	return r.Consistency.Strictness == wire.Consistent && !v.cfg.ReadOnly
}

// evaluate executes the read r on the appropriate view, within the limits of quota q.
func (v *Server) evaluate(r *wire.Request, views *readViews, q *quota) command.QueryResult {
	view, refusal := v.viewFor(r, views)
	if view == nil {
		return command.Refused(refusal.Code, refusal.Message)
	}
	return q.query(view, r.Query)
}

// viewFor selects the view on which to serve r, or returns the error with which r must be rejected.
func (v *Server) viewFor(r *wire.Request, views *readViews) (*kvstore.View, *command.Error) {
	needsLease := v.needsLease(*r)
	switch {
	case views.refusal != nil && (needsLease || views.local == nil):
		return nil, views.refusal
	case needsLease:
		return views.consistent, nil
	case !v.cfg.ReadOnly && r.Consistency.Strictness == wire.AtLeast && r.Consistency.Stamp > int64(views.applied):
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgNotFresh}
	case views.local.Policy().Open() && v.backend.PolicyPending():
		// The local state has no users yet, but access control may have been enabled in entries
		// that have not been applied.
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	default:
		return views.local, nil
	}
}

// leasedView returns a view for linearizable reads, or the error to send to the client. Both
// results are nil if the connection is closed. If the node holds no lease, leasedView waits until
// the node loop either obtains one or reports that it cannot.
func (s *session) leasedView() (*kvstore.View, *command.Error) {
	b := s.server.backend
	if view, _, ok := b.Reads().Serve(b.Clock); ok {
		return view.(*kvstore.View), nil
	}
	if name, ok := s.server.checkMaster(); !ok {
		return nil, &command.Error{Code: command.CodeNotMaster, Message: name}
	}
	view, _, refusal := s.requestView(&Call{session: s})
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
		if errors.Is(err, ErrStopped) {
			return nil, 0, nil
		}
		return nil, 0, &command.Error{Code: command.CodeMaxConnections, Message: MsgBusy}
	}
	if !s.wait(func() bool { return c.done }) {
		s.abandon(c)
		return nil, 0, nil
	}
	switch err := c.response.Err; {
	case err == nil:
		return c.response.View.(*kvstore.View), c.response.Instance, nil
	case errors.Is(err, replica.ErrBusy):
		return nil, 0, &command.Error{Code: command.CodeMaxConnections, Message: MsgBusy}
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

// appendResponse appends a read response to s.replies and flushes the buffer whenever it grows
// large. The callback writing runs before each flush, so that the caller can release its views of
// the store.
func (s *session) appendResponse(op wire.Op, a command.QueryResult, writing func()) bool {
	s.replies = wire.StreamQueryResult(s.replies, op, a, func(b []byte) []byte {
		writing()
		s.replies = b
		if !s.flushReplies() {
			return nil
		}
		return s.replies[:0:cap(s.replies)]
	})
	if len(s.replies) <= keepBuffer {
		return s.replies != nil
	}
	writing()
	return s.flushReplies()
}

// responseBuffers is a pool of buffers for large responses. The buffers never need to grow, because
// wire.StreamQueryResult appends at most keepBuffer bytes between checks for a flush.
var responseBuffers = sync.Pool{New: func() any { return new([2*keepBuffer + minBuffer]byte) }}

// sendLargeResponse writes the contents of s.replies followed by a large read response, using a
// pooled buffer.
func (s *session) sendLargeResponse(op wire.Op, a command.QueryResult) bool {
	buf := responseBuffers.Get().(*[2*keepBuffer + minBuffer]byte)
	defer responseBuffers.Put(buf)
	b := append(buf[:0], s.replies...)
	s.replies = s.replies[:0]
	b = wire.StreamQueryResult(b, op, a, func(b []byte) []byte {
		if !s.sendReplies(b) {
			return nil
		}
		return b[:0]
	})
	return b != nil && s.sendReplies(b)
}
