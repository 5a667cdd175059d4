package etcd

import (
	"context"
	"sync"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// Every node answers reads from its own state. For a linearizable one it first learns the master's
// replica.ReadView.ReadIndex at a moment after the read arrived, and waits until it has applied that.

// view returns a view for a read, which the caller releases.
func (s *Server) view(ctx context.Context, serializable bool) (*kvstore.View, error) {
	if serializable {
		return s.serializableView(ctx)
	}
	index, err := s.readIndex(ctx)
	if err == nil {
		err = s.awaitApplied(ctx, index)
	}
	if err != nil {
		return nil, refusalOfRead(err)
	}
	return s.localView(ctx)
}

// catchUpWait is how long a serializable read waits for the updates that this node has passed on.
const catchUpWait = time.Second

// serializableView returns a view that has, as a rule, the updates that were answered through this node:
// etcd's clients are used to that. A node that is cut off stops waiting for them.
func (s *Server) serializableView(ctx context.Context) (*kvstore.View, error) {
	if answered := s.answered.Load(); core.Instance(answered) > s.node.Reads().Applied() {
		wait, cancel := context.WithTimeout(ctx, catchUpWait)
		defer cancel()
		if s.awaitApplied(wait, core.Instance(answered)) != nil && ctx.Err() == nil {
			s.answered.CompareAndSwap(answered, 0)
		}
	}
	view, err := s.localView(ctx)
	if err == nil && view.Policy().Open() && s.node.PolicyPending() { // these keys may be protected by now
		view.Release()
		return nil, errStarting
	}
	return view, err
}

// readIndexes lets all reads that arrive while the master is being asked share the next question.
type readIndexes struct {
	mu     sync.Mutex
	next   *question // not asked yet; nil: no read waits for one
	asking bool
}

type question struct {
	answered chan struct{}
	index    core.Instance
	err      error
}

// readIndex returns an instance from which on a view is linearizable for a read that has arrived.
func (s *Server) readIndex(ctx context.Context) (core.Instance, error) {
	if index, leased := s.node.Reads().ReadIndex(s.node.Clock); leased {
		return index, nil
	}
	q := s.nextQuestion()
	select {
	case <-q.answered:
		return q.index, q.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// nextQuestion returns a question that has not been asked yet. The answer to one that is under way may be
// older than the read.
func (s *Server) nextQuestion() *question {
	r := &s.readIndexes
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &question{answered: make(chan struct{})}
	}
	if !r.asking {
		r.asking = true
		s.wg.Go(s.askQuestions)
	}
	return r.next
}

// askQuestions asks one question after the other, until no read waits.
func (s *Server) askQuestions() {
	for r := &s.readIndexes; ; {
		r.mu.Lock()
		q := r.next
		r.next = nil
		r.asking = q != nil
		r.mu.Unlock()
		if q == nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithValue(s.ctx, callerKey{}, &caller{}), s.callTimeout())
		answer, err := atMaster(ctx, s, readIndexMethod, &emptypb.Empty{}, s.ownReadIndex)
		cancel()
		q.index = core.Instance(answer.GetValue())
		q.err = err
		close(q.answered)
	}
}

// ownReadIndex is the master's answer. Without a lease it asks the loop, which answers once it has one or
// can't get one.
func (s *Server) ownReadIndex(ctx context.Context, _ *emptypb.Empty) (*wrapperspb.UInt64Value, error) {
	for {
		if index, leased := s.node.Reads().ReadIndex(s.node.Clock); leased {
			return wrapperspb.UInt64(uint64(index)), nil
		}
		a, err := s.ask(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.Read(tag) })
		if err != nil {
			return nil, err
		}
		a.View.Release()
	}
}
