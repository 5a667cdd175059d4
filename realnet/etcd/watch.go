package etcd

import (
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

// noWatcher is the watch ID used in responses that apply to the whole stream, and in responses that
// reject a new watcher.
const noWatcher = -1

// Reasons for rejecting or cancelling a watcher. The messages that etcd defines must not change,
// because clients compare them.
var (
	reasonEmptyRange = "mvcc: watcher range is empty"
	reasonDuplicate  = "mvcc: duplicate watch ID provided on the WatchStream"
	reasonDenied     = rpctypes.ErrGRPCPermissionDenied.Error()
	reasonTooMany    = "arakoon: this node has too many watchers: try another node"
	reasonTooLarge   = "arakoon: the events of one revision do not fit in this node's memory for clients: give the node more memory, or watch without prev_kv"
)

// watcher is a single watch on a watch stream. It keeps a revision cursor instead of a queue of
// events.
type watcher struct {
	watchers.SpanWatcher
	id                 int64
	fragment, progress bool  // whether the client requested fragmentation and progress notifications
	compactedAtStart   int64 // compacted revision at the time the watcher was created

	// The field needs is the amount of memory that the watcher's next response requires. It is 0 unless an
	// attempt to read that response has lacked memory or exceeded maxBatchBytes.
	needs int64
	queue *[]*watcher // watchStream.ready or the list of a waitQueue if the watcher is in one, or nil

	sentEvents  bool // whether events were sent in the current progress interval
	progressDue bool
}

func newWatcher(r *pb.WatchCreateRequest) *watcher {
	w := &watcher{id: r.WatchId, fragment: r.Fragment, progress: r.ProgressNotify}
	w.Owner = w
	w.Watcher = mvcc.Watcher{Span: spanOf(r.Key, r.RangeEnd), Previous: r.PrevKv, Cursor: r.StartRevision - 1,
		NoPut: slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT), NoDelete: slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE)}
	if w.Span.Key == "" {
		w.Span.Key = "\x00" // smallest valid key
	}
	return w
}

// create handles a request to create a watcher. The returned response either confirms or rejects
// the watcher.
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
	if response.CancelReason == reasonTooMany {
		// The login has just ended, so every claim of its account is refused. The client must log in again.
		if !ws.caller.session.validIn(ws.server.node.Policy()) {
			return nil, rpctypes.ErrGRPCInvalidAuthToken
		}
		ws.server.logTooManyWatchers(ws.caller)
	}
	if response.CancelReason != "" {
		response.WatchId = noWatcher
		response.Canceled = true
	} else {
		response.WatchId = w.id
	}
	return response, nil
}

// admit validates a watcher and adds it to the stream. It returns the reason for rejecting the
// watcher, or "" on success.
func (ws *watchStream) admit(w *watcher, r *pb.WatchCreateRequest, view *kvstore.View, space mvcc.Reader) (reason string) {
	switch {
	case r.StartRevision < 0:
		return rpctypes.ErrCompacted.Error()
	case ws.server.fixedTokenExpired(ws.caller):
		return rpctypes.ErrGRPCInvalidAuthToken.Error()
	case !ws.mayRead(view, w):
		return reasonDenied
	case !w.Span.Covers(w.Span.Key):
		return reasonEmptyRange
	case w.id != 0 && ws.watchers[w.id] != nil:
		return reasonDuplicate
	case !ws.consumer.AddSpan(&w.SpanWatcher, space):
		return reasonTooMany
	}
	if w.id == 0 {
		for ws.watchers[ws.nextID] != nil {
			ws.nextID++
		}
		w.id = ws.nextID
		ws.nextID++
	}
	if len(ws.watchers) == 0 {
		ws.policy = view.Policy()
	}
	ws.watchers[w.id] = w
	if w.progress && ws.progressTicker == nil {
		ws.progressTicker = time.NewTicker(ws.server.cfg.EtcdProgress)
	}
	return ""
}

func (s *Server) logTooManyWatchers(c *caller) {
	s.warnings.Warn("refused a watch or a wait for a lock, because the node has too many watchers",
		"client", c.account.Client(), "next", "spread the watchers over more nodes, or give the node more memory")
}

func (ws *watchStream) mayRead(view *kvstore.View, w *watcher) bool {
	return view.CheckMVCC(ws.caller.user, mvcc.Range{Span: w.Span}) == nil
}

// cancel removes a watcher and returns the cancellation response for the client.
func (ws *watchStream) cancel(w *watcher, revision int64) *pb.WatchResponse {
	ws.consumer.RemoveSpan(&w.SpanWatcher)
	if w.queue != nil {
		*w.queue = slices.DeleteFunc(*w.queue, func(other *watcher) bool { return other == w })
	}
	delete(ws.watchers, w.id)
	return &pb.WatchResponse{Header: ws.server.header(revision), WatchId: w.id, Canceled: true}
}

// dropCompacted clears the previous values that were compacted before the watcher was created, even
// if they are still stored. Kubernetes relies on the missing values to reject a watch that starts
// before a compaction.
func (w *watcher) dropCompacted(events []*mvccpb.Event) {
	for i := 0; i < len(events) && events[i].Kv.ModRevision <= w.compactedAtStart; i++ {
		events[i].PrevKv = nil
	}
}

// fragments splits a watch response at event boundaries into fragments of at most maxBytes, unless
// a single event is larger.
func fragments(whole *pb.WatchResponse, maxBytes int) (parts []*pb.WatchResponse) {
	for _, events := range splitBySize(whole.Events, maxBytes) {
		parts = append(parts, &pb.WatchResponse{Header: whole.Header, WatchId: whole.WatchId, Events: events, Fragment: true})
	}
	parts[len(parts)-1].Fragment = false
	return parts
}

// splitBySize splits a list into consecutive parts whose messages have at most maxBytes together, unless a single
// message is larger. It returns one part even if the list is empty.
func splitBySize[M proto.Message](all []M, maxBytes int) (parts [][]M) {
	first, bytes := 0, 0
	for i, m := range all {
		size := proto.Size(m)
		bytes += size
		if bytes > maxBytes && i > first {
			parts = append(parts, all[first:i])
			first = i
			bytes = size
		}
	}
	return append(parts, all[first:])
}
