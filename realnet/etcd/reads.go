package etcd

import (
	"context"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// view returns a view of the local state machine for a serializable or linearizable read. The
// caller must release it. It also verifies the credential of the call in that view.
func (s *Server) view(ctx context.Context, serializable bool) (view *kvstore.View, err error) {
	if serializable {
		view, err = s.serializableView(ctx)
	} else if err = s.awaitKeySpace(ctx); err == nil {
		view, err = s.linearizableView(ctx)
	}
	c, isCall := ctx.Value(callerKey{}).(*caller)
	if err != nil || !isCall {
		return view, err
	}
	if err := c.checkIdentity(view.Policy()); err != nil {
		view.Release()
		return nil, err
	}
	return view, nil
}

// awaitKeySpace waits until this node has applied the update with which the master enables the etcd
// key space. It returns at once if the master does not do so. Clients that start together with a new
// cluster would otherwise get errFeatureOff, which they do not retry.
func (s *Server) awaitKeySpace(ctx context.Context) error {
	if !s.cfg.EnableEtcd || s.enabled.Load() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.callTimeout())
	defer cancel()
	for {
		changed := s.applied.changed()
		view, err := s.localView(ctx)
		if err != nil {
			// A node that cannot serve reads can still forward updates, unless the time is up.
			return readError(ctx.Err())
		}
		enabled := view.MVCC() != nil
		view.Release()
		if enabled {
			s.enabled.Store(true)
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			if !s.followsMaster() {
				return rpctypes.ErrGRPCNoLeader
			}
			return errEnabling
		}
	}
}

// linearizableView returns a view that includes every update that any client has seen.
func (s *Server) linearizableView(ctx context.Context) (*kvstore.View, error) {
	if view, _, ok := s.node.Reads().ServeCommitted(s.node.Clock); ok {
		return view.(*kvstore.View), nil
	}
	a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.ReadAnywhere(tag) })
	if err != nil {
		return nil, readError(err)
	}
	return a.View.(*kvstore.View), nil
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
