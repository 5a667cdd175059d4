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

// readViews are what the reads of one run are served from: the consistent ones from
// a view under the lease, the others from the newest view of this node. The views
// are counted: while one is held the store can't use the pages again that it shows.
type readViews struct {
	consistent *kvstore.View
	local      *kvstore.View
	applied    core.Instance  // of local
	refusal    *command.Error // why consistent reads are refused, if they are
	acquired   bool
}

// release gives the views back. What comes after takes new ones.
func (views *readViews) release() {
	releaseView(views.consistent)
	releaseView(views.local)
	*views = readViews{}
}

// releaseView gives a view back, if there is one.
func releaseView(v *kvstore.View) {
	if v != nil {
		v.Release()
	}
}

// serveReads answers the batched reads. They share views that are acquired after the last read arrived
// and after all earlier updates were answered. The views are released before any write to the socket,
// so a slow client never pins pages of the store.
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
		q := quota{budget: s.service.answerBudget, session: s}
		r.Query = s.signQuery(r.Query)
		a := s.service.evaluate(r, &views, &q)
		r.Query = nil // it may be large, and the client may take its answer slowly
		s.counters.query(r.Op, &a, time.Since(from)/time.Duration(len(s.reads)))
		alive := false
		switch {
		case a.Code != command.CodeOK:
			alive = s.fail(a.Code, a.Message)
		case q.used > keepBuffer/2:
			views.release()
			alive = s.sendAnswer(r.Op, a)
		default:
			alive = s.appendAnswer(r.Op, a, views.release)
		}
		q.release()
		if !alive {
			return false
		}
	}
	return true
}

// acquireViews acquires the views that the reads need.
func (s *session) acquireViews(views *readViews, run []wire.Request) bool {
	views.acquired = true
	consistent := s.service.needsLease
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
	if busy != nil { // the mailbox is full, or this node is a witness
		views.refusal = busy
	}
	return true
}

// needsLease reports whether a read must be linearizable.
func (v *Server) needsLease(r wire.Request) bool {
	return r.Consistency.Strictness == wire.Consistent && !v.cfg.ReadOnly
}

// evaluate evaluates one read.
func (v *Server) evaluate(r *wire.Request, views *readViews, q *quota) command.QueryResult {
	view, refusal := v.viewFor(r, views)
	if view == nil {
		return command.Refused(refusal.Code, refusal.Message)
	}
	return q.query(view, r.Query)
}

// viewFor returns the one of the views that a read is served from, or else why it is refused.
func (v *Server) viewFor(r *wire.Request, views *readViews) (*kvstore.View, *command.Error) {
	needsLease := v.needsLease(*r)
	switch {
	case views.refusal != nil && (needsLease || views.local == nil):
		return nil, views.refusal
	case needsLease:
		return views.consistent, nil
	case !v.cfg.ReadOnly && r.Consistency.Strictness == wire.AtLeast && r.Consistency.Stamp > int64(views.applied):
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: wire.MsgNotFresh}
	case views.local.Policy().Open() && v.backend.PolicyPending(): // these keys may be protected by now
		return nil, &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}
	default:
		return views.local, nil
	}
}

// leasedView returns a view that is linearizable now, or a refusal. Both are nil if the connection has
// ended. Without a lease it asks the loop, which answers once it has a lease or can't get one.
func (s *session) leasedView() (*kvstore.View, *command.Error) {
	b := s.service.backend
	if view, _, ok := b.Reads().Serve(b.Clock); ok {
		return view.(*kvstore.View), nil
	}
	if name, ok := s.service.checkMaster(); !ok {
		return nil, &command.Error{Code: command.CodeNotMaster, Message: name}
	}
	view, _, refusal := s.requestView(&Call{session: s})
	return view, refusal
}

// localView returns this node's newest view, for dirty reads, or a refusal. Both are nil if the
// connection has ended.
func (s *session) localView() (*kvstore.View, core.Instance, *command.Error) {
	if s.service.cfg.Witness {
		return nil, 0, &command.Error{Code: command.CodeNotSupported, Message: wire.MsgOnWitness}
	}
	if view, applied, ok := s.service.backend.Reads().Local(); ok {
		return view.(*kvstore.View), applied, nil
	}
	return s.requestView(&Call{session: s, dirty: true})
}

// requestView has the loop answer with a view, and waits for it.
func (s *session) requestView(c *Call) (*kvstore.View, core.Instance, *command.Error) {
	if err := s.service.backend.Submit([]*Call{c}); err != nil {
		if errors.Is(err, ErrStopped) {
			return nil, 0, nil
		}
		return nil, 0, &command.Error{Code: command.CodeMaxConnections, Message: MsgBusy}
	}
	if !s.wait(func() bool { return c.done }) {
		s.abandon(c)
		return nil, 0, nil
	}
	switch err := c.answer.Err; {
	case err == nil:
		return c.answer.View.(*kvstore.View), c.answer.Instance, nil
	case errors.Is(err, replica.ErrBusy):
		return nil, 0, &command.Error{Code: command.CodeMaxConnections, Message: MsgBusy}
	case errors.Is(err, replica.ErrNoView) && c.dirty:
		return nil, 0, &command.Error{Code: command.CodeInconsistentRead, Message: err.Error()}
	default:
		return nil, 0, &command.Error{Code: command.CodeNotMaster, Message: wire.MsgNotMaster}
	}
}

// abandon gives a view back that nobody waits for any more, now or when it comes.
func (s *session) abandon(c *Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.abandoned = true
	if v, ok := c.answer.View.(*kvstore.View); ok {
		releaseView(v)
	}
}

// appendAnswer adds an answer to s.replies, and flushes whenever they grow large. It calls writing
// before each flush.
func (s *session) appendAnswer(op wire.Op, a command.QueryResult, writing func()) bool {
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

// answerBuffers has the buffers for large answers. None is ever outgrown: wire.StreamQueryResult adds at most
// keepBuffer bytes between two flushes.
var answerBuffers = sync.Pool{New: func() any { return new([2*keepBuffer + minBuffer]byte) }}

// sendAnswer writes s.replies and a large answer behind them, through a buffer that is used again.
func (s *session) sendAnswer(op wire.Op, a command.QueryResult) bool {
	buf := answerBuffers.Get().(*[2*keepBuffer + minBuffer]byte)
	defer answerBuffers.Put(buf)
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
