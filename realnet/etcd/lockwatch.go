package etcd

import (
	"context"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

var errTooManyWaiters = status.Error(codes.ResourceExhausted, reasonTooMany)

// queueWatch wakes a Lock, Campaign or Observe call when one of the keys that concern it changes.
type queueWatch struct {
	server   *Server
	consumer *watchers.Consumer
	watchers []*watchers.SpanWatcher
}

func (s *Server) newQueueWatch(ctx context.Context) *queueWatch {
	return &queueWatch{server: s, consumer: s.cfg.Watchers.Open(callerOf(ctx).account)}
}

func (q *queueWatch) close() {
	q.clear()
	q.consumer.Close()
}

// set watches the given spans instead of the previous ones. If they differ, the next await returns
// at once. The watchers then pay for the call's keys, so set releases the claim of the request.
func (q *queueWatch) set(ctx context.Context, spans ...mvcc.Span) error {
	if slices.EqualFunc(q.watchers, spans, func(w *watchers.SpanWatcher, span mvcc.Span) bool { return w.Span == span }) {
		return nil
	}
	view, err := q.server.localView(ctx)
	if err != nil {
		return readError(err)
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return err
	}
	q.clear()
	for _, span := range spans {
		w := &watchers.SpanWatcher{Watcher: mvcc.Watcher{Span: span}}
		if !q.consumer.AddSpan(w, space) {
			q.server.logTooManyWatchers(callerOf(ctx))
			return errTooManyWaiters
		}
		q.watchers = append(q.watchers, w)
	}
	callerOf(ctx).stream.TakeRequest().Release()
	return nil
}

func (q *queueWatch) clear() {
	for _, w := range q.watchers {
		q.consumer.RemoveSpan(w)
	}
	q.watchers = nil
}

// await waits until a watched key or the caller's roles may have changed. A view that is obtained
// afterwards includes every change for which the next await does not return.
func (q *queueWatch) await(ctx context.Context) error {
	select {
	case <-q.consumer.Woken():
	case <-ctx.Done():
		return ctx.Err()
	}
	for more := true; more; {
		_, more = q.consumer.PollSpans(len(q.watchers))
	}
	if q.consumer.InDoubt() {
		return errNoState
	}
	return q.server.awaitMaster(ctx)
}

// electionPeriods is the number of lease periods for which a waiting call with etcd's require-leader
// metadata tolerates the lack of a master. An ordinary election then does not cost the caller its
// position in the queue.
const electionPeriods = 3

// awaitMaster returns an error if the caller requires a master and this node does not find one soon.
func (s *Server) awaitMaster(ctx context.Context) error {
	if !requiresMaster(ctx) {
		return nil
	}
	const pollsPerPeriod = 4
	for polls := 0; !s.followsMaster(); polls++ {
		if polls == electionPeriods*pollsPerPeriod {
			return rpctypes.ErrGRPCNoLeader
		}
		if err := sleep(ctx, s.cfg.LeasePeriod/pollsPerPeriod); err != nil {
			return err
		}
	}
	return nil
}
