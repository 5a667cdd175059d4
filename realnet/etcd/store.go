package etcd

import (
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// spaceOf returns the MVCC store of a view, or errFeatureOff if it is not enabled.
func spaceOf(view *kvstore.View) (mvcc.Reader, error) {
	if space := view.MVCC(); space != nil {
		return space, nil
	}
	return nil, errFeatureOff
}

// counters returns the MVCC counters of this node's latest view.
func (s *Server) counters(ctx context.Context) (mvcc.Counters, error) {
	view, err := s.localView(ctx)
	if err != nil {
		return mvcc.Counters{}, err
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return mvcc.Counters{}, err
	}
	return mvcc.ReadCounters(space)
}

// query executes a read-only request.
func (s *Server) query(ctx context.Context, q mvcc.Request, serializable bool) (mvcc.Result, error) {
	return s.queryUpTo(ctx, q, serializable, int(s.responses.capacity))
}

// queryUpTo executes a read-only request whose result may be up to maxBytes long. It first tries
// with a small size limit. If the result is larger, it releases its view of the store, waits for a
// large-read slot and for response memory, and runs the query again. The second attempt needs no
// new read index, because its view is at least as recent as the first.
func (s *Server) queryUpTo(ctx context.Context, q mvcc.Request, serializable bool, maxBytes int) (mvcc.Result, error) {
	if err := mvcc.Check(q); err != nil {
		return mvcc.Result{}, err
	}
	if err := callerOf(ctx).conn.responses.await(ctx); err != nil {
		return mvcc.Result{}, replica.ErrBusy
	}
	result, err := s.evaluate(ctx, q, serializable, allowanceBytes)
	if !errors.Is(err, mvcc.ErrResultTooLarge) {
		return result, err
	}
	if err := s.largeReads.acquire(ctx, s.responses); err != nil {
		return result, replica.ErrBusy
	}
	defer s.largeReads.release()
	return s.evaluate(ctx, q, true, maxBytes)
}

// evaluate authorizes and executes a query on a view. It skips the read if ctx is already done,
// because otherwise a client could cause expensive reads at almost no cost by sending and
// cancelling requests.
func (s *Server) evaluate(ctx context.Context, q mvcc.Request, serializable bool, maxBytes int) (mvcc.Result, error) {
	view, err := s.view(ctx, serializable)
	if err != nil {
		return mvcc.Result{}, err
	}
	defer view.Release()
	if ctx.Err() != nil {
		return mvcc.Result{}, readError(ctx.Err())
	}
	if err := view.CheckMVCC(callerOf(ctx).user, q); err != nil {
		return mvcc.Result{}, err
	}
	result := mvcc.Query(view.MVCC(), q, maxBytes)
	return result, result.Err()
}

// authorize checks the caller's permissions before a request is proposed, so that unauthorized
// clients cannot fill the disks with log entries. It first checks the local view, which may be
// stale, and confirms a denial with a linearizable read. If current is true, it uses only the
// linearizable read.
func (s *Server) authorize(ctx context.Context, request mvcc.Request, current bool) error {
	if s.node.Policy().Open() && !s.node.PolicyPending() {
		return nil
	}
	err := s.authorizeInView(ctx, request, !current)
	if err != nil && !current {
		return s.authorizeInView(ctx, request, false)
	}
	return err
}

func (s *Server) authorizeInView(ctx context.Context, request mvcc.Request, serializable bool) error {
	view, err := s.view(ctx, serializable)
	if err != nil {
		return err
	}
	defer view.Release()
	return view.CheckMVCC(callerOf(ctx).user, request)
}

// update executes a request on behalf of the caller and waits for its result. The caller's name is
// part of the update, and every node checks its permissions again when it applies the update.
func (s *Server) update(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	if err := mvcc.Check(request); err != nil {
		return mvcc.Result{}, err
	}
	// Before cluster version 6, the right to use a lease is not checked again when the update is
	// applied, so this check must see all keys that have been attached to the lease.
	usesLeases := len(mvcc.LeasesUsed(request)) > 0
	if err := s.authorize(ctx, request, usesLeases); err != nil {
		return mvcc.Result{}, err
	}
	var update command.Update = command.MVCCUpdate{Request: mvcc.Encode(request)}
	if user := callerOf(ctx).user; user != command.Anonymous {
		update = command.UpdateAs{User: user, Update: update}
	}
	encoded := command.Encode(update)
	proposal := replica.Request{Update: encoded, Err: s.node.Admit(encoded), NeedsVersion: command.NeedsVersion(update)}
	var forwarded *replica.Forwarded // accessed only on the event loop
	a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) {
		proposal.Tag = tag
		forwarded = r.Forward(proposal)
	})
	if err != nil && ctx.Err() != nil {
		// If the event loop is too busy for this call, the update still times out by itself.
		_ = s.node.CallReplica(func(r *replica.Replica, _ core.Time, _ any) { r.Cancel(forwarded) }, nil)
	}
	if err != nil {
		return mvcc.Result{}, err
	}
	result, err := kvstore.MVCCResultOf(a.Result)
	if err != nil {
		return result, err
	}
	return result, result.Err()
}
