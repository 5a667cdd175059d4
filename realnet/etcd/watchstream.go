package etcd

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/watchers"
)

var errStalledWatch = status.Error(codes.Unavailable, "arakoon: the watch stream was ended: the client did not read its responses while others waited for memory")

// watchStream holds the watchers of one Watch call. A single goroutine reads their events and sends
// all responses, so a progress notification can never overtake an event. The goroutine works in
// rounds: it reads events from one view, releases the view, and then sends the responses. It never
// waits for memory itself, so a large event does not delay the stream's other watchers.
type watchStream struct {
	server   *Server
	stream   pb.Watch_WatchServer
	ctx      context.Context
	end      context.CancelCauseFunc // cancels ctx
	caller   *caller
	consumer *watchers.Consumer

	watchers map[int64]*watcher
	nextID   int64
	policy   *auth.Policy // the policy for which all watchers have been checked or scheduled

	ready      []*watcher   // watchers that have been polled but not yet read, in FIFO order
	waitQueues [3]waitQueue // watchers that wait for small, medium and large claims
	grants     chan memoryGrant

	progressWanted bool         // whether the client has requested a stream-wide progress notification
	progressTicker *time.Ticker // nil until a watcher requests periodic progress notifications
}

// Watch serves a watch stream from this node's applied state.
func (s *Server) Watch(stream pb.Watch_WatchServer) error {
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	c := callerOf(ctx)
	ws := &watchStream{server: s, stream: stream, ctx: ctx, end: cancel, caller: c, consumer: s.cfg.Watchers.Open(c.account),
		watchers: map[int64]*watcher{}, grants: make(chan memoryGrant)}
	defer ws.close()
	err := ws.run()
	if errors.Is(context.Cause(ctx), errStalledWatch) {
		return errStalledWatch
	}
	return readError(err)
}

func (ws *watchStream) close() {
	for _, w := range ws.watchers { // order does not matter, because all are removed
		ws.consumer.RemoveSpan(&w.SpanWatcher)
	}
	ws.consumer.Close()
	if ws.progressTicker != nil {
		ws.progressTicker.Stop()
	}
}

func (ws *watchStream) run() (err error) {
	requests := make(chan *pb.WatchRequest)
	failed := make(chan error, 1)
	ws.server.wg.Go(func() { failed <- ws.receive(requests) })
	for err == nil {
		var progress <-chan time.Time
		if ws.progressTicker != nil {
			progress = ws.progressTicker.C
		}
		select {
		case r := <-requests:
			err = ws.serve(r)
		case <-ws.consumer.Woken():
			err = ws.serveReady()
		case g := <-ws.grants:
			err = ws.serveGrant(g)
		case <-progress:
			ws.scheduleProgress()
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
		// The request waits for the client to read earlier responses. That must count as a transfer,
		// or a client that never reads could keep the request's memory forever.
		claim := ws.caller.stream.TakeRequest()
		claim.BeginTransfer(func() { ws.end(errStalledWatch) })
		select {
		case requests <- r:
		case <-ws.ctx.Done():
		}
		claim.Release()
		if err := ws.ctx.Err(); err != nil {
			return err
		}
	}
}

// check returns an error if this node should no longer serve the stream, so that the client
// reconnects to another node.
func (ws *watchStream) check() error {
	c, policy := ws.caller, ws.server.node.Policy()
	switch s := ws.server; {
	case ws.consumer.InDoubt():
		return errNoState
	case !c.session.validIn(policy):
		return rpctypes.ErrGRPCInvalidAuthToken
	case c.session == nil && cmp.Or(c.checkIdentity(policy), c.checkCredentials(policy, pb.Watch_Watch_FullMethodName)) != nil:
		return errMustLogIn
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
		return ws.send([]*pb.WatchResponse{response}, nil)
	case *pb.WatchRequest_CancelRequest:
		if w := ws.watchers[r.CancelRequest.WatchId]; w != nil {
			return ws.send([]*pb.WatchResponse{ws.cancel(w, ws.server.localHeader(ws.ctx).Revision)}, nil)
		}
	case *pb.WatchRequest_ProgressRequest:
		ws.progressWanted = true
		ws.consumer.Wake()
	}
	return nil
}

// scheduleProgress runs at the end of each progress interval. It schedules a progress notification
// for every watcher that requested them and received no events during the interval.
func (ws *watchStream) scheduleProgress() {
	for _, w := range ws.watchers { // order does not matter, because each watcher gets its own response
		if w.progress && !w.sentEvents {
			w.progressDue = true
			ws.consumer.Schedule(&w.SpanWatcher)
		}
		w.sentEvents = false
	}
}

func (ws *watchStream) scheduleAll() {
	for _, w := range ws.watchers { // order does not matter, because each watcher gets its own response
		ws.consumer.Schedule(&w.SpanWatcher)
	}
}

// appendProgress responds to the client's request for a stream-wide progress notification. It
// appends the notification if all watchers are at the given revision.
//
// The client applies this revision to all of its watchers, so it must equal every cursor. A higher
// revision would make the client miss events when it resumes, and a lower one would make it receive
// duplicates. If a watcher is waiting for a future revision, no notification is sent, as in etcd.
func (ws *watchStream) appendProgress(responses []*pb.WatchResponse, revision int64) []*pb.WatchResponse {
	ws.progressWanted = false
	for _, w := range ws.watchers { // order does not matter
		if w.Cursor != revision {
			return responses
		}
	}
	return append(responses, &pb.WatchResponse{Header: ws.server.header(revision), WatchId: noWatcher})
}

// send sends the responses in order, and takes over the claim that pays for their memory. The claim
// is nil if they are small.
func (ws *watchStream) send(responses []*pb.WatchResponse, claim *guard.Claim) error {
	defer claim.Release()
	for i, r := range responses {
		responses[i] = nil
		memory := proto.Size(r) + watchResponseBytes + encodedEventBytes*len(r.Events)
		if err := ws.caller.send(ws.stream.Context(), r, claim.Split(int64(memory))); err != nil {
			return err
		}
	}
	return nil
}
