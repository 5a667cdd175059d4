package etcdsim

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// watchSources records where the program has last watched each span. An interceptor cannot find that
// location, because the client sends the request from a goroutine of its own.
type watchSources struct {
	clientv3.Watcher
	stacks sync.Map // maps an mvcc.Span to a []uintptr
}

// Watch implements clientv3.Watcher.
func (w *watchSources) Watch(ctx context.Context, key string, opts ...clientv3.OpOption) clientv3.WatchChan {
	op := clientv3.OpWatch(key, opts...)
	w.stacks.Store(spanOf(op.KeyBytes(), op.RangeBytes()), host.Callers())
	return w.Watcher.Watch(ctx, key, opts...)
}

// watchStream records each watch on one stream as a call. A watch that the client resumes on another
// stream is a new call.
type watchStream struct {
	grpc.ClientStream
	machine *host.Client
	sources *watchSources

	mu      sync.Mutex
	pending []*history.Call         // watches without a response, which the server creates in order
	created map[int64]*history.Call // by watch ID
	err     error                   // the error that has ended the stream, or nil
}

// SendMsg implements grpc.ClientStream.
func (s *watchStream) SendMsg(request any) error {
	s.recordRequest(request.(*pb.WatchRequest))
	return s.ClientStream.SendMsg(request)
}

func (s *watchStream) recordRequest(request *pb.WatchRequest) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := request.GetCancelRequest(); r != nil && s.created[r.WatchId] != nil {
		s.machine.EndWatch(s.created[r.WatchId], history.Closed, "")
	}
	r := request.GetCreateRequest()
	if r == nil || s.err != nil {
		return
	}
	span := spanOf(r.Key, r.RangeEnd)
	call := history.NewWatch(history.Watch{
		Span:     history.Span{Etcd: true, Span: span},
		From:     r.StartRevision,
		NoPut:    slices.Contains(r.Filters, pb.WatchCreateRequest_NOPUT),
		NoDelete: slices.Contains(r.Filters, pb.WatchCreateRequest_NODELETE),
	})
	if stack, found := s.sources.stacks.Load(span); found {
		call.Stack = stack.([]uintptr)
	}
	s.pending = append(s.pending, call)
	s.machine.BeginWatch(call)
}

// RecvMsg implements grpc.ClientStream.
func (s *watchStream) RecvMsg(response any) error {
	err := s.ClientStream.RecvMsg(response)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		s.recordResponse(response.(*pb.WatchResponse))
		return nil
	}
	s.err = err
	for _, call := range slices.AppendSeq(s.pending, maps.Values(s.created)) {
		if st := status.Convert(err); st.Code() == codes.Canceled {
			s.machine.EndWatch(call, history.Closed, "")
		} else {
			s.machine.EndWatch(call, history.Interrupted, st.Message())
		}
	}
	return err
}

func (s *watchStream) recordResponse(r *pb.WatchResponse) {
	if r.Created && len(s.pending) > 0 {
		s.created[r.WatchId] = s.pending[0]
		s.pending = s.pending[1:]
	}
	call := s.created[r.WatchId]
	if call == nil {
		return // a progress notification for the whole stream
	}
	s.machine.UpdateWatch(call, func(now int64) {
		if r.Created && !r.Canceled {
			call.WatchCreated(now, r.GetHeader().GetRevision())
		}
		for _, e := range r.Events {
			call.WatchEvent(now, mvcc.Event{Deleted: e.Type == mvccpb.DELETE, Entry: entryOf(e.Kv)})
		}
	})
	switch {
	case r.CompactRevision != 0:
		s.machine.EndWatch(call, history.Canceled, fmt.Sprintf("the history before revision %d is compacted", r.CompactRevision))
	case r.Canceled:
		s.machine.EndWatch(call, history.Canceled, r.CancelReason)
	}
}

// keepAliveStream records the keep-alives of leases, and their responses.
type keepAliveStream struct {
	grpc.ClientStream
	machine *host.Client
	picked  *pickedAddress
}

// SendMsg implements grpc.ClientStream.
func (s *keepAliveStream) SendMsg(request any) error {
	s.machine.KeepAlive(history.KeepAlive{Node: s.node(), Lease: request.(*pb.LeaseKeepAliveRequest).ID})
	return s.ClientStream.SendMsg(request)
}

// RecvMsg implements grpc.ClientStream.
func (s *keepAliveStream) RecvMsg(response any) error {
	err := s.ClientStream.RecvMsg(response)
	if err == nil {
		r := response.(*pb.LeaseKeepAliveResponse)
		s.machine.KeepAlive(history.KeepAlive{Node: s.node(), Lease: r.ID, Response: true, TTL: r.TTL})
	}
	return err
}

// node returns the name of the node that has the stream. The name is unknown if the program has replaced the balancer.
func (s *keepAliveStream) node() string {
	address := s.picked.Load()
	if address == nil {
		return "an unknown node"
	}
	return s.machine.NodeAt(*address)
}
