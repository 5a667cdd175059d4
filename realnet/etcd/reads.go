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

// Every node serves reads from its local state. For a linearizable read, the node first requests a
// read index from the master (see replica.ReadView.ReadIndex). The request must be sent after the
// read arrived. The node then waits until it has applied the log up to that index.

// view returns a view of the state machine for a serializable or linearizable read. The caller must
// release it.
func (s *Server) view(ctx context.Context, serializable bool) (*kvstore.View, error) {
	if serializable {
		return s.serializableView(ctx)
	}
	index, err := s.readIndex(ctx)
	if err == nil {
		err = s.awaitApplied(ctx, index)
	}
	if err != nil {
		return nil, readError(err)
	}
	return s.localView(ctx)
}

// catchUpWait is the maximum time that a serializable read waits for this node to apply the updates
// that it has forwarded to the master.
const catchUpWait = time.Second

// serializableView returns a local view that normally includes all updates acknowledged through
// this node, because etcd clients expect to read their own writes. If the node does not catch up
// within catchUpWait, for example during a partition, it stops waiting for those updates.
func (s *Server) serializableView(ctx context.Context) (*kvstore.View, error) {
	if index := s.forwardedIndex.Load(); core.Instance(index) > s.node.Reads().Applied() {
		wait, cancel := context.WithTimeout(ctx, catchUpWait)
		defer cancel()
		if s.awaitApplied(wait, core.Instance(index)) != nil && ctx.Err() == nil {
			s.forwardedIndex.CompareAndSwap(index, 0)
		}
	}
	view, err := s.localView(ctx)
	// A node that is still catching up after a restart may not have applied the update that enabled
	// access control, so it must not serve keys as unprotected.
	if err == nil && view.Policy().Open() && s.node.PolicyPending() {
		view.Release()
		return nil, errStarting
	}
	return view, err
}

// readIndexes batches read index requests. All reads that arrive while a request to the master is
// in flight share the next request.
type readIndexes struct {
	mu      sync.Mutex
	next    *readIndexRequest // request that has not been sent yet, or nil if no read is waiting
	sending bool
}

type readIndexRequest struct {
	done  chan struct{}
	index core.Instance
	err   error
}

// readIndex returns the log index that this node must apply before it serves a linearizable read.
// The result is valid for every read that arrived before the call.
func (s *Server) readIndex(ctx context.Context) (core.Instance, error) {
	if index, leased := s.node.Reads().ReadIndex(s.node.Clock); leased {
		return index, nil
	}
	q := s.nextReadIndexRequest()
	select {
	case <-q.done:
		return q.index, q.err
	case <-ctx.Done():
		return 0, ctx.Err()
	}
}

// nextReadIndexRequest returns a read index request that has not been sent yet. A read must not
// join a request that is already in flight, because the master may have determined that index
// before the read arrived.
func (s *Server) nextReadIndexRequest() *readIndexRequest {
	r := &s.readIndexes
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &readIndexRequest{done: make(chan struct{})}
	}
	if !r.sending {
		r.sending = true
		s.wg.Go(s.sendReadIndexRequests)
	}
	return r.next
}

// sendReadIndexRequests sends read index requests to the master one at a time, until no read is
// waiting.
func (s *Server) sendReadIndexRequests() {
	for r := &s.readIndexes; ; {
		r.mu.Lock()
		q := r.next
		r.next = nil
		r.sending = q != nil
		r.mu.Unlock()
		if q == nil {
			return
		}
		ctx, cancel := context.WithTimeout(context.WithValue(s.ctx, callerKey{}, &caller{}), s.callTimeout())
		response, err := atMaster(ctx, s, readIndexMethod, &emptypb.Empty{}, s.ownReadIndex)
		cancel()
		q.index = core.Instance(response.GetValue())
		q.err = err
		close(q.done)
	}
}

// ownReadIndex returns the read index if this node is the master. If the node does not hold the
// master lease, it waits until the event loop either acquires the lease or reports an error.
func (s *Server) ownReadIndex(ctx context.Context, _ *emptypb.Empty) (*wrapperspb.UInt64Value, error) {
	for {
		if index, leased := s.node.Reads().ReadIndex(s.node.Clock); leased {
			return wrapperspb.UInt64(uint64(index)), nil
		}
		a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.Read(tag) })
		if err != nil {
			return nil, err
		}
		a.View.Release()
	}
}
