package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

const (
	defaultProgressPeriod = 5 * time.Second
	// roundBytes is after how many bytes of events a round ends, at the end of a revision.
	roundBytes = 512 << 10
	// briefWait is after how long a round that waits is tried as a small one.
	briefWait = 100 * time.Millisecond
)

// watchStream is the watchers of one call. One goroutine reads their events and sends all responses, so
// a progress notification can't overtake an event. It works in rounds: read from one view, release it, send.
type watchStream struct {
	server *Server
	stream pb.Watch_WatchServer
	ctx    context.Context
	caller *caller
	doubts uint64 // of the node at the beginning

	watchers       map[int64]*watcher
	nextID         int64
	progressWanted bool // for the whole stream

	// Under hub.mu.
	marked []*watcher // those that may have something to say
	weight int

	wake chan struct{} // capacity 1: some are marked
}

// Watch serves watchers from what this node has applied.
func (s *Server) Watch(stream pb.Watch_WatchServer) error {
	ws := &watchStream{server: s, stream: stream, ctx: stream.Context(), caller: callerOf(stream.Context()),
		doubts: s.node.Reads().Freshness().Doubts, watchers: map[int64]*watcher{}, wake: make(chan struct{}, 1)}
	defer func() {
		for _, w := range ws.watchers { // any order: all of them end
			s.hub.unsubscribe(ws, w)
		}
	}()
	return refusalOfRead(ws.run())
}

func (ws *watchStream) run() (err error) {
	requests := make(chan *pb.WatchRequest)
	failed := make(chan error, 1)
	ws.server.wg.Go(func() { failed <- ws.receive(requests) })
	progress := time.NewTicker(cmp.Or(ws.server.cfg.ProgressPeriod, defaultProgressPeriod))
	checks := time.NewTicker(ws.server.cfg.LeasePeriod)
	defer progress.Stop()
	defer checks.Stop()
	for err == nil {
		select {
		case r := <-requests:
			err = ws.serve(r)
		case <-ws.wake:
			err = ws.round()
		case <-progress.C:
			ws.markQuiet()
		case <-checks.C:
			err = ws.check()
		case err = <-failed:
		case <-ws.ctx.Done():
			err = ws.ctx.Err()
		}
	}
	return err
}

// receive passes requests on. It returns nil if the client has sent its last: the watchers go on then.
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

// check says why the stream must end, so that its client goes on at another node.
func (ws *watchStream) check() error {
	switch s := ws.server; {
	case s.node.Reads().Freshness().Doubts != ws.doubts:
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

// markLocked puts a watcher into the next round. The caller holds hub.mu.
func (ws *watchStream) markLocked(w *watcher) {
	if !w.marked {
		w.marked = true
		ws.marked = append(ws.marked, w)
		ws.signal()
	}
}

// markQuiet ends a period of progress.
func (ws *watchStream) markQuiet() {
	for _, w := range ws.watchers { // any order: each has its own response
		if w.progress && !w.toldLately {
			w.progressDue = true
			ws.server.hub.schedule(ws, w)
		}
		w.toldLately = false
	}
}

// round tells the marked watchers what is new.
func (ws *watchStream) round() error {
	s := ws.server
	if ws.progressWanted {
		s.hub.schedule(ws, slices.Collect(maps.Values(ws.watchers))...)
	}
	responses, err := ws.readInTurn()
	if err = cmp.Or(err, ws.check()); err != nil {
		return err
	}
	return ws.send(responses)
}

// readInTurn waits for a turn and for memory. If that takes long it tries whether the round needs no more than a
// connection is spared, so that watchers that keep up don't wait behind those that never read.
func (ws *watchStream) readInTurn() ([]*pb.WatchResponse, error) {
	s := ws.server
	marked := sync.OnceValue(func() []*watcher { return s.hub.poll(ws) })
	read := func(ctx context.Context, t turns, b *budget) ([]*pb.WatchResponse, error) {
		if t.acquire(ctx, b) != nil {
			return nil, cmp.Or(ws.ctx.Err(), errMustWait)
		}
		defer t.release()
		return ws.read(marked(), b == nil)
	}
	brief, cancel := context.WithTimeout(ws.ctx, briefWait)
	defer cancel()
	responses, err := read(brief, s.watchReads, s.answers)
	if c := ws.caller.conn; errors.Is(err, errMustWait) && c.trial.acquire(ws.ctx, nil) == nil {
		if c.answers.held() <= sparedBytes {
			responses, err = read(ws.ctx, s.trialReads, nil)
		}
		c.trial.release()
	}
	if errors.Is(err, errMustWait) {
		return read(ws.ctx, s.watchReads, s.answers)
	}
	return responses, err
}

// read returns the responses of one round. Those watchers that have more are marked again, behind those
// that got no turn.
func (ws *watchStream) read(marked []*watcher, onlySmall bool) (responses []*pb.WatchResponse, err error) {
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
	if onlySmall && !isSmall(marked, space) {
		return nil, errMustWait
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

// appendProgress answers a request for progress after a round that has brought every watcher to one
// revision. A client takes that number for all of its watchers, so it must be the cursor of each: a higher
// one would lose events when the client resumes, a lower one would repeat some. If a watcher waits for
// a later revision there is no such number, and no answer, as in etcd.
func (ws *watchStream) appendProgress(responses []*pb.WatchResponse, revision int64) []*pb.WatchResponse {
	if !ws.progressWanted {
		return responses
	}
	ws.progressWanted = false
	for _, w := range ws.watchers { // any order
		if w.Cursor != revision {
			return responses
		}
	}
	return append(responses, &pb.WatchResponse{Header: ws.server.header(revision), WatchId: noWatcher})
}

// send sends responses. Those that wait count as the connection's.
func (ws *watchStream) send(responses []*pb.WatchResponse) (err error) {
	if len(responses) == 0 {
		return nil
	}
	ws.caller.conn.countWork(0) // it has not been idle, unlike one that never gets an event
	answers, sizes := &ws.caller.conn.answers, each(responses, func(r *pb.WatchResponse) int { return proto.Size(r) })
	for _, size := range sizes {
		answers.adjust(size)
	}
	for i, r := range responses {
		answers.adjust(-sizes[i])
		if err == nil {
			err = ws.stream.Send(r)
		}
		responses[i] = nil
	}
	return err
}
