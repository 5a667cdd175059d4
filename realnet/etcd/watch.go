package etcd

import (
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// noWatcher is the id in a response to a whole stream, and in the refusal of a watcher.
const noWatcher = -1

// Why a watcher is refused or cancelled. Clients compare the texts that etcd has.
var (
	reasonEmptyRange = "mvcc: watcher range is empty"
	reasonDuplicate  = "mvcc: duplicate watch ID provided on the WatchStream"
	reasonDenied     = rpctypes.ErrGRPCPermissionDenied.Error()
	reasonTooMany    = "arakoon: this node has too many watchers: ask another"
)

// watcher is one of a stream's watchers. It has a cursor and no queue.
type watcher struct {
	mvcc.Watcher
	id                 int64
	fragment, progress bool  // the client takes a response in parts; it wants to hear of progress
	compactedAtStart   int64 // the oldest revision that could be read when it began
	subscription       *mvcc.Subscription
	quiet              mvcc.Quiet // from the last poll

	marked      bool // it is in watchStream.marked; under hub.mu
	toldLately  bool // it got events in this period of progress
	progressDue bool
}

func newWatcher(r *pb.WatchCreateRequest) *watcher {
	w := &watcher{id: r.WatchId, fragment: r.Fragment, progress: r.ProgressNotify, Watcher: mvcc.Watcher{
		Span: spanOf(r.Key, r.RangeEnd), Previous: r.PrevKv, Cursor: r.StartRevision - 1,
		NoPut: slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT), NoDelete: slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE)}}
	if w.Span.Key == "" {
		w.Span.Key = "\x00" // the lowest that there can be
	}
	return w
}

func (w *watcher) weight() int { return 1 + (len(w.Span.Key)+len(w.Span.End))/weightBytes }

// create begins a watcher, and returns the response that says so or refuses it.
func (ws *watchStream) create(r *pb.WatchCreateRequest) (*pb.WatchResponse, error) {
	view, err := ws.server.serializableView(ws.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return nil, err
	}
	counters, err := mvcc.ReadCounters(space)
	if err != nil {
		return nil, err
	}
	w := newWatcher(r)
	response := &pb.WatchResponse{Header: ws.server.header(counters.Revision), Created: true}
	w.compactedAtStart = counters.Compacted
	if r.StartRevision == 0 {
		w.Cursor = counters.Revision
	}
	response.CancelReason = ws.admit(w, r, view, space)
	if response.CancelReason != "" {
		response.WatchId = noWatcher
		response.Canceled = true
	} else {
		response.WatchId = w.id
	}
	return response, nil
}

// admit adds a watcher to the stream, or says why not.
func (ws *watchStream) admit(w *watcher, r *pb.WatchCreateRequest, view *kvstore.View, space mvcc.Reader) (reason string) {
	switch s := ws.server; {
	case r.StartRevision < 0:
		return rpctypes.ErrCompacted.Error()
	case !ws.mayRead(view, w):
		return reasonDenied
	case !w.Span.Covers(w.Span.Key):
		return reasonEmptyRange
	case w.id != 0 && ws.watchers[w.id] != nil:
		return reasonDuplicate
	case !s.hub.subscribe(ws, w, space, weightPerCall*s.cfg.Limits.Watchers):
		return reasonTooMany
	}
	if w.id == 0 {
		for ws.watchers[ws.nextID] != nil {
			ws.nextID++
		}
		w.id = ws.nextID
		ws.nextID++
	}
	ws.watchers[w.id] = w
	return ""
}

func (ws *watchStream) mayRead(view *kvstore.View, w *watcher) bool {
	return view.CheckMVCC(ws.caller.user, mvcc.Range{Span: w.Span}) == nil
}

// cancel ends a watcher, and returns the response that says so.
func (ws *watchStream) cancel(w *watcher, revision int64) *pb.WatchResponse {
	ws.server.hub.unsubscribe(ws, w)
	delete(ws.watchers, w.id)
	return &pb.WatchResponse{Header: ws.server.header(revision), WatchId: w.id, Canceled: true}
}

// next reads a watcher's next batch, and returns the response for it; nil if there is nothing to say. The
// role is checked on the same view, so no event gets past its revocation.
func (ws *watchStream) next(w *watcher, view *kvstore.View, space mvcc.Reader, maxBytes int) (*pb.WatchResponse, mvcc.Batch, error) {
	batch, err := w.Next(space, w.quiet, maxBytes)
	var response *pb.WatchResponse
	switch {
	case err != nil:
	case !ws.mayRead(view, w):
		response = ws.cancel(w, batch.Revision)
		response.CancelReason = reasonDenied
	case batch.Compacted != 0:
		response = ws.cancel(w, batch.Revision)
		response.CompactRevision = batch.Compacted
	case len(batch.Events) > 0 || w.progressDue && batch.Progress != 0:
		w.dropCompacted(batch.Events)
		response = &pb.WatchResponse{Header: ws.server.header(batch.Progress), WatchId: w.id, Events: each(batch.Events, eventOf)}
		w.toldLately = len(batch.Events) > 0
		w.progressDue = false
	}
	return response, batch, err
}

// dropCompacted takes out the previous values that were compacted before the watcher began, though the store
// still has them. Kubernetes counts on that to refuse a watch from before a compaction.
func (w *watcher) dropCompacted(events []mvcc.Event) {
	for i := 0; i < len(events) && events[i].Entry.ModRevision <= w.compactedAtStart; i++ {
		events[i].Previous = mvcc.Entry{}
	}
}

// fragments splits a response into parts that a client with etcd's usual limits can take.
func fragments(whole *pb.WatchResponse) (parts []*pb.WatchResponse) {
	first, bytes := 0, 0
	for i, e := range whole.Events {
		size := proto.Size(e)
		bytes += size
		if bytes > maxRequestBytes && i > first {
			parts = append(parts, &pb.WatchResponse{Header: whole.Header, WatchId: whole.WatchId, Events: whole.Events[first:i], Fragment: true})
			first = i
			bytes = size
		}
	}
	whole.Events = whole.Events[first:]
	return append(parts, whole)
}
