package etcd

import (
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// view returns a view of the local state machine for a serializable or linearizable read. The
// caller must release it.
func (s *Server) view(ctx context.Context, serializable bool) (*kvstore.View, error) {
	if serializable {
		return s.serializableView(ctx)
	}
	view, _, err := s.linearizableView(ctx)
	if errors.Is(err, replica.ErrNotMaster) {
		view, err = s.viewThroughLink(ctx)
	}
	return view, readError(err)
}

// linearizableView returns a view that includes every update that any client has seen, and the last
// instance in that view.
func (s *Server) linearizableView(ctx context.Context) (*kvstore.View, core.Instance, error) {
	if view, applied, ok := s.node.Reads().ServeCommitted(s.node.Clock); ok {
		return view.(*kvstore.View), applied, nil
	}
	a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.ReadAnywhere(tag) })
	if err != nil {
		return nil, 0, err
	}
	return a.View.(*kvstore.View), a.Instance, nil
}

// serializableView returns this node's latest view, which includes all updates that were
// acknowledged through this node.
func (s *Server) serializableView(ctx context.Context) (*kvstore.View, error) {
	view, err := s.localView(ctx)
	switch {
	case err != nil:
		return nil, readError(err)
	case view.Policy().Open() && s.node.PolicyPending():
		// A node that is still catching up after a restart may not have applied the update that
		// enabled access control, so it must not serve keys as unprotected.
		view.Release()
		return nil, errStarting
	case view.MVCC() == nil:
		// Clients do not retry the error for a disabled key space, so it must not be stale.
		view.Release()
		return s.view(ctx, false)
	default:
		return view, nil
	}
}
