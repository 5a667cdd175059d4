package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	defaultProgressPeriod = 5 * time.Second
	// roundBytes is the number of bytes of events that a watch stream reads before it sends its
	// responses. The stream may exceed it to reach the end of a revision.
	roundBytes = 512 << 10
)

// watchStream holds the watchers of one Watch call. A single goroutine reads their events and sends
// all responses, so a progress notification can never overtake an event. The goroutine works in
// rounds: it reads events from one view, releases the view, and then sends the responses.
type watchStream struct {
	server *Server
	stream pb.Watch_WatchServer
	ctx    context.Context
	caller *caller
	// doubts is the number of digest mismatches with other replicas that the node had detected when
	// the stream was opened. The stream ends if that number changes, because the node's state may
	// have diverged.
	doubts uint64

	watchers       map[int64]*watcher
	nextID         int64
	progressWanted bool // whether the client has requested a stream-wide progress notification

	// The following two fields are guarded by hub.mu.
	marked []*watcher // watchers that may have a response to send
	weight int

	wake chan struct{} // signalled when a watcher is scheduled (capacity 1)
}

// Watch serves a watch stream from this node's applied state.
func (s *Server) Watch(stream pb.Watch_WatchServer) error {
	ws := &watchStream{server: s, stream: stream, ctx: stream.Context(), caller: callerOf(stream.Context()),
		doubts: s.node.Reads().Freshness().Mismatches, watchers: map[int64]*watcher{}, wake: make(chan struct{}, 1)}
	defer func() {
		for _, w := range ws.watchers { // order does not matter, because all are removed
			s.hub.unsubscribe(ws, w)
		}
	}()
	return readError(ws.run())
}

func (ws *watchStream) run() (err error) {
	requests := make(chan *pb.WatchRequest)
	failed := make(chan error, 1)
	ws.server.wg.Go(func() { failed <- ws.receive(requests) })
	progress := time.NewTicker(cmp.Or(ws.server.cfg.ProgressPeriod, defaultProgressPeriod))
	checks := time.NewTicker(max(ws.server.cfg.LeasePeriod, ws.server.cfg.DiskTimeout/3))
	defer progress.Stop()
	defer checks.Stop()
	for err == nil {
		select {
		case r := <-requests:
			err = ws.serve(r)
		case <-ws.wake:
			err = ws.round()
		case <-progress.C:
			ws.scheduleProgress()
		case <-checks.C:
			err = ws.check()
		case err = <-failed:
		case <-ws.ctx.Done():
			err = ws.ctx.Err()
		}
	}
	return err
}

// receive reads requests from the stream and sends them to the requests channel. It returns nil
// when the client closes its side of the stream.
func (ws *watchStream) receive(requests chan<- *pb.WatchRequest) error {
	for {
		r, err := ws.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		select {
		case requests <- r:
		case <-ws.ctx.Done():
			return ws.ctx.Err()
		}
	}
}

// check returns an error if this node should no longer serve the stream, so that the client
// reconnects to another node.
func (ws *watchStream) check() error {
	switch s := ws.server; {
	case s.node.Reads().Freshness().Mismatches != ws.doubts:
		return errNoState
	case !s.followsMaster() && requiresMaster(ws.ctx):
		return rpctypes.ErrGRPCNoLeader
	}
	return nil
}

func (ws *watchStream) serve(request *pb.WatchRequest) error {
	switch r := request.RequestUnion.(type) {
	case *pb.WatchRequest_CreateRequest:
		response, err := ws.create(r.CreateRequest)
		if err != nil {
			return err
		}
		return ws.send([]*pb.WatchResponse{response})
	case *pb.WatchRequest_CancelRequest:
		if w := ws.watchers[r.CancelRequest.WatchId]; w != nil {
			return ws.send([]*pb.WatchResponse{ws.cancel(w, ws.server.localHeader(ws.ctx).Revision)})
		}
	case *pb.WatchRequest_ProgressRequest:
		ws.progressWanted = true
		ws.signal()
	}
	return nil
}

func (ws *watchStream) signal() {
	select {
	case ws.wake <- struct{}{}:
	default:
	}
}

// markLocked schedules a watcher for the stream's next read. The caller must hold hub.mu.
func (ws *watchStream) markLocked(w *watcher) {
	if !w.marked {
		w.marked = true
		ws.marked = append(ws.marked, w)
		ws.signal()
	}
}

// scheduleProgress runs at the end of each progress interval. It schedules a progress notification
// for every watcher that requested them and received no events during the interval.
func (ws *watchStream) scheduleProgress() {
	for _, w := range ws.watchers { // order does not matter, because each watcher gets its own response
		if w.progress && !w.sentEvents {
			w.progressDue = true
			ws.server.hub.schedule(ws, w)
		}
		w.sentEvents = false
	}
}

// round reads new events for the scheduled watchers and sends the responses.
func (ws *watchStream) round() error {
	s := ws.server
	if ws.progressWanted {
		s.hub.schedule(ws, slices.Collect(maps.Values(ws.watchers))...)
	}
	responses, err := ws.read(s.hub.poll(ws))
	if err = cmp.Or(err, ws.check()); err != nil {
		return err
	}
	return ws.send(responses)
}

// read reads events for the given watchers from one view, up to about roundBytes, and returns the
// responses. Watchers that were not reached are scheduled again, ahead of those that were read but
// have more events.
func (ws *watchStream) read(marked []*watcher) (responses []*pb.WatchResponse, err error) {
	if len(marked) == 0 {
		return nil, nil
	}
	view, err := ws.server.localView(ws.ctx)
	if err != nil {
		return nil, err
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return nil, err
	}
	var again []*watcher
	var batch mvcc.Batch
	for left := roundBytes; left > 0 && len(marked) > 0; marked = marked[1:] {
		w := marked[0]
		response := (*pb.WatchResponse)(nil)
		if response, batch, err = ws.next(w, view, space, left); err != nil {
			return nil, err
		}
		left -= proto.Size(response)
		if response != nil && w.fragment {
			responses = append(responses, fragments(response)...)
		} else if response != nil {
			responses = append(responses, response)
		}
		if batch.More {
			again = append(again, w)
		}
	}
	again = append(marked, again...)
	if len(again) > 0 {
		ws.server.hub.schedule(ws, again...)
		return responses, nil
	}
	return ws.appendProgress(responses, batch.Revision), nil
}

// appendProgress appends a stream-wide progress notification if the client has requested one and
// all watchers are at the given revision.
//
// The client applies this revision to all of its watchers, so it must equal every cursor. A higher
// revision would make the client miss events when it resumes, and a lower one would make it receive
// duplicates. If a watcher is waiting for a future revision, no notification is sent, as in etcd.
func (ws *watchStream) appendProgress(responses []*pb.WatchResponse, revision int64) []*pb.WatchResponse {
	if !ws.progressWanted {
		return responses
	}
	ws.progressWanted = false
	for _, w := range ws.watchers { // order does not matter
		if w.Cursor != revision {
			return responses
		}
	}
	return append(responses, &pb.WatchResponse{Header: ws.server.header(revision), WatchId: noWatcher})
}

// send sends the responses in order.
func (ws *watchStream) send(responses []*pb.WatchResponse) error {
	for i, r := range responses {
		if err := ws.caller.send(ws.stream, r, nil); err != nil {
			return err
		}
		responses[i] = nil
	}
	return nil
}
