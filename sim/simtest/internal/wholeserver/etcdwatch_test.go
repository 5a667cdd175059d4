package wholeserver

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/model/revisions"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// noWatcher is the ID in a response that concerns the whole stream or rejects a watcher.
const noWatcher = -1

// etcdWatcher is an actor that creates and cancels watchers on one watch stream at a time.
type etcdWatcher struct {
	*actor
	cli  *clientv3.Client
	user string

	stream pb.Watch_WatchClient
	ids    []int64 // the watchers of the stream
	next   int64   // revision after the last that it has received
}

func (k *etcdWatcher) run() { k.eachSession(k.watch) }

func (k *etcdWatcher) watch(ctx context.Context) {
	if k.IntN(2) == 0 {
		ctx = clientv3.WithRequireLeader(ctx)
	}
	if k.user == loggedIn {
		ctx = k.w.withToken(ctx)
	}
	var err error
	if k.stream, err = pb.NewWatchClient(k.cli.ActiveConnection()).Watch(ctx); err != nil {
		return
	}
	responses := receiveAll(ctx, k.stream)
	k.ids = nil
	k.create(k.startRevision())
	timer := time.NewTimer(k.upTo(2 * time.Millisecond))
	defer timer.Stop()
	for {
		select {
		case r, open := <-responses:
			if !open || !k.receive(r) {
				return
			}
			k.stall(ctx)
		case <-timer.C:
			k.request()
			timer.Reset(k.upTo(pick(k.actor, 2*time.Millisecond, 2*leasePeriod)))
		case <-ctx.Done():
			return
		}
	}
}

// receiveAll returns a channel of the responses of a stream, which is closed when the stream ends.
func receiveAll(ctx context.Context, stream pb.Watch_WatchClient) <-chan *pb.WatchResponse {
	responses := make(chan *pb.WatchResponse)
	go func() {
		defer close(responses)
		for {
			r, err := stream.Recv()
			if err != nil {
				return
			}
			select {
			case responses <- r:
			case <-ctx.Done():
			}
		}
	}()
	return responses
}

// receive handles a response, and reports whether the stream is still of use.
func (k *etcdWatcher) receive(r *pb.WatchResponse) bool {
	k.successes.Store(requiredSuccesses)
	switch {
	case r.Created && !r.Canceled:
		k.ids = append(k.ids, r.WatchId)
	case r.Canceled:
		k.ids = slices.DeleteFunc(k.ids, func(id int64) bool { return id == r.WatchId })
		if r.CompactRevision != 0 {
			k.create(r.CompactRevision)
		}
	default:
		k.next = r.Header.Revision + 1
	}
	return !strings.Contains(r.CancelReason, rpctypes.ErrInvalidAuthToken.Error())
}

func (k *etcdWatcher) request() {
	switch action := k.IntN(4); {
	case len(k.ids) > 3 || len(k.ids) > 1 && action == 0:
		k.cancel(pick(k.actor, k.ids...))
	case len(k.ids) == 0 || action == 1:
		k.create(k.startRevision())
	case action == 2 && k.chance(2):
		// A burst of requests can cancel a watcher while it waits for its turn among the others.
		const id = 7
		k.createWithID(id, k.startRevision())
		k.create(k.startRevision())
		k.cancel(id)
	case !k.w.isCalm(): // this request wakes all watchers, and would conceal that one has missed an event
		k.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
	}
}

func (k *etcdWatcher) send(r *pb.WatchRequest) { _ = k.stream.Send(r) } // a failure also ends the responses

// startRevision returns 0, or a revision near the end of the previous watch or near the latest revision.
func (k *etcdWatcher) startRevision() int64 {
	near := pick(k.actor, k.next, k.w.revision.Load())
	near = max(near+pick[int64](k.actor, 0, 0, 0, -5, -20, 2), 1)
	return pick(k.actor, 0, near, near, near)
}

func (k *etcdWatcher) cancel(id int64) {
	cancel := &pb.WatchCancelRequest{WatchId: id}
	k.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: cancel}})
}

func (k *etcdWatcher) create(start int64) { k.createWithID(pick[int64](k.actor, 0, 0, 0, 1, 7), start) }

// createWithID requests a watcher. The server chooses its ID if id is 0.
func (k *etcdWatcher) createWithID(id, start int64) {
	span := pick(k.actor, prefixSpan(dataPrefix), k.span())
	r := &pb.WatchCreateRequest{Key: []byte(span.Key), RangeEnd: []byte(span.End), StartRevision: start,
		WatchId: id, PrevKv: k.chance(4), Fragment: k.chance(2), ProgressNotify: k.chance(4)}
	if k.chance(4) {
		r.Filters = append(r.Filters, pick(k.actor, pb.WatchCreateRequest_NOPUT, pb.WatchCreateRequest_NODELETE))
	}
	k.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
}

// watchStream replays the messages of one Watch call.
type watchStream struct {
	*verifier
	x        *exchange
	creates  []message // requests to create a watcher that have no response yet
	watchers map[int64]*watcher
	eventsAt int64 // time at which events last arrived
}

type watcher struct {
	revisions.WatchChecker
	request   *pb.WatchCreateRequest
	createdAt int64
	heardAt   int64 // time of its last response
	fragments []*mvccpb.Event
}

// checkWatchStream requires that each watcher of a stream has received exactly the events of the model, and
// has received them in time.
func (v *verifier) checkWatchStream(x *exchange) {
	s := &watchStream{verifier: v, x: x, watchers: map[int64]*watcher{}}
	for _, m := range x.sent {
		if m.Message.(*pb.WatchRequest).GetCreateRequest() != nil {
			s.creates = append(s.creates, m)
		}
	}
	for _, m := range x.received {
		s.checkDeadlines(m.at)
		s.receive(m, m.Message.(*pb.WatchResponse))
	}
	s.checkDeadlines(x.end)
	// A node may close the connection of a user without any role.
	hasRole := v.stateAt(x.end).Policy().HasRole(x.user)
	if v.isCalm(x) && hasRole && !x.abandoned && !isAnswer(x.err) && !v.isOverload(x.err) {
		v.errorf("progress: %v was ended without a fault: %v", x, x.err)
	}
}

func (s *watchStream) receive(m message, r *pb.WatchResponse) {
	w := s.watchers[r.WatchId]
	switch {
	case r.Created:
		s.created(m, r)
	case r.WatchId == noWatcher:
		s.require(s.x, m, "that is no progress notification", len(r.Events) == 0 && !r.Canceled)
		for _, id := range slices.Sorted(maps.Keys(s.watchers)) {
			s.checkBatch(m, s.watchers[id], mvcc.Batch{Progress: r.Header.Revision})
		}
	case w == nil:
		s.require(s.x, m, "it has no such watcher", false)
	case r.Canceled:
		s.cancelled(m, w, r)
	case len(r.Events) == 0:
		s.require(s.x, m, "the watcher has not asked for progress notifications", w.request.ProgressNotify)
		w.heardAt = m.at
		s.checkBatch(m, w, mvcc.Batch{Progress: r.Header.Revision})
	default:
		s.require(s.x, m, "the watcher does not accept fragments", w.request.Fragment || !r.Fragment)
		w.heardAt = m.at
		s.eventsAt = m.at
		w.fragments = append(w.fragments, r.Events...)
		if !r.Fragment {
			s.checkEvents(m, w, w.fragments)
			w.fragments = nil
		}
	}
}

func (s *watchStream) created(m message, r *pb.WatchResponse) {
	if len(s.creates) == 0 {
		s.require(s.x, m, "it has not asked for another watcher", false)
		return
	}
	request := s.creates[0].Message.(*pb.WatchRequest).GetCreateRequest()
	s.creates = s.creates[1:]
	w := &watcher{request: request, createdAt: m.at, heardAt: m.at}
	w.Watcher = mvcc.Watcher{Span: mvcc.Span{Key: string(request.Key), End: string(request.RangeEnd)},
		Cursor: request.StartRevision - 1, Previous: request.PrevKv,
		NoPut:    slices.Contains(request.Filters, pb.WatchCreateRequest_NOPUT),
		NoDelete: slices.Contains(request.Filters, pb.WatchCreateRequest_NODELETE)}
	if request.StartRevision == 0 {
		w.Watcher.Cursor = r.Header.Revision
	}
	isEmpty := !w.Watcher.Span.Covers(w.Watcher.Span.Key)
	switch {
	case !r.Canceled:
		s.require(s.x, m, "it has asked for another ID, or the ID is in use",
			s.watchers[r.WatchId] == nil && (request.WatchId == 0 || request.WatchId == r.WatchId))
		s.require(s.x, m, "the range is empty", !isEmpty)
		s.watchers[r.WatchId] = w
		s.explain(s.x, m, local, func(st state) bool { return st.revision() == r.Header.Revision && s.mayRead(st, w) })
	case strings.Contains(r.CancelReason, "duplicate watch ID"):
		s.require(s.x, m, "the ID is not in use", request.WatchId != 0 && s.watchers[request.WatchId] != nil)
	case strings.Contains(r.CancelReason, "range is empty"):
		s.require(s.x, m, "the range is not empty", isEmpty)
	default:
		s.checkDenial(m, w, r)
	}
}

func (s *watchStream) mayRead(st state, w *watcher) bool {
	return st.CheckMVCC(s.x.user, mvcc.Range{Span: w.Watcher.Span}) == nil
}

func (s *watchStream) checkDenial(m message, w *watcher, r *pb.WatchResponse) {
	switch {
	case strings.Contains(r.CancelReason, rpctypes.ErrInvalidAuthToken.Error()):
		s.explain(s.x, m, linearizable, func(st state) bool { return !s.x.acceptedIn(st) })
	case strings.Contains(r.CancelReason, rpctypes.ErrPermissionDenied.Error()):
		s.explain(s.x, m, local, func(st state) bool { return st.revision() == r.Header.Revision && !s.mayRead(st, w) })
	default:
		s.require(s.x, m, "that reason cannot apply", false)
	}
}

func (s *watchStream) cancelled(m message, w *watcher, r *pb.WatchResponse) {
	delete(s.watchers, r.WatchId)
	switch {
	case r.CompactRevision != 0:
		s.checkBatch(m, w, mvcc.Batch{Compacted: r.CompactRevision})
		s.explain(s.x, m, local, func(st state) bool { return st.counters().Compacted == r.CompactRevision })
	case r.CancelReason != "":
		s.checkDenial(m, w, r)
	default:
		s.require(s.x, m, "it has not cancelled the watcher", s.cancelRequested(r.WatchId, 0, m.at))
	}
}

// cancelRequested reports whether the client has asked to cancel a watcher between two times.
func (s *watchStream) cancelRequested(id, from, to int64) bool {
	return slices.ContainsFunc(s.x.sent, func(m message) bool {
		cancel := m.Message.(*pb.WatchRequest).GetCancelRequest()
		return cancel != nil && cancel.WatchId == id && from < m.at && m.at < to
	})
}

func (s *watchStream) checkEvents(m message, w *watcher, events []*mvccpb.Event) {
	var b mvcc.Batch
	compacted := s.stateAt(m.at).counters().Compacted
	for _, e := range events {
		event := mvcc.Event{Deleted: e.Type == mvccpb.DELETE, Entry: entryOf(e.Kv), Previous: entryOf(e.PrevKv)}
		b.Progress = event.Entry.ModRevision
		// As in etcd, the previous entry may be missing once the revision has been compacted.
		if w.Watcher.Previous && e.PrevKv == nil && b.Progress <= compacted {
			event.Previous = first(s.model.Entries(mvcc.Span{Key: event.Entry.Key}, b.Progress-1))
		}
		b.Events = append(b.Events, event)
	}
	s.require(s.x, m, "its header is behind its events", headerOf(m.Message).Revision >= b.Progress)
	s.checkBatch(m, w, b)
	// No event may be delivered that occurred after the user had lost its role or its login.
	s.explain(s.x, m, local, func(st state) bool {
		return st.revision() >= b.Progress && s.mayRead(st, w) && s.x.acceptedIn(st)
	})
}

func (s *watchStream) checkBatch(m message, w *watcher, b mvcc.Batch) {
	b.Revision = b.Progress
	s.require(s.x, m, "a fragment is missing", len(b.Events) == len(w.fragments))
	if err := w.CheckBatch(s.model, b); err != nil {
		s.errorf("watch: at %s, the watcher %v of %v %s", history.FormatTime(m.at), message{Message: w.request}, s.x, err)
	}
}

// checkDeadlines requires that no response is overdue at the given time. A stream that is delivering events
// may take longer, because its bandwidth is limited.
func (s *watchStream) checkDeadlines(at int64) {
	due, overdue := s.overdue(at, s.eventsAt)
	if !overdue {
		return
	}
	late := func(request proto.Message, what string) {
		s.errorf("watch deadline: by %s, the watcher %v of %v had not received %s", history.FormatTime(at),
			message{Message: request}, s.x, what)
	}
	if len(s.creates) > 0 && s.creates[0].at < due {
		late(s.creates[0].Message, "its first response")
	}
	revision := s.stateAt(due).revision()
	for _, id := range slices.Sorted(maps.Keys(s.watchers)) {
		w := s.watchers[id]
		if w.createdAt > due || w.Watcher.Cursor > revision {
			continue
		}
		// An empty batch up to a revision is correct only if no events are outstanding.
		probe := w.WatchChecker
		switch {
		case probe.CheckBatch(s.model, mvcc.Batch{Revision: revision, Progress: revision}) != nil:
			late(w.request, fmt.Sprintf("the events after revision %d up to revision %d", w.Watcher.Cursor, revision))
		case s.cancelRequested(id, w.createdAt, due):
			late(w.request, "the response to its cancellation")
		case w.request.ProgressNotify && due-max(w.heardAt, s.calmSince.Load()) > int64(2*progressPeriod) &&
			w.Watcher.Cursor <= s.stateAt(due-int64(2*progressPeriod)).revision():
			late(w.request, "a progress notification")
		}
	}
}
