package etcd

import (
	"cmp"
	"context"
	"errors"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// spaceOf returns the revised keys of a view.
func spaceOf(view *kvstore.View) (mvcc.Reader, error) {
	if space := view.MVCC(); space != nil {
		return space, nil
	}
	return nil, errFeatureOff
}

// counters returns those of this node's newest view.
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

// query answers a request that only reads.
func (s *Server) query(ctx context.Context, q mvcc.Request, serializable bool) (mvcc.Result, error) {
	return s.queryUpTo(ctx, q, serializable, int(s.answers.capacity))
}

// queryUpTo is query for an answer of up to maxBytes. A small answer is made at once. A large one waits
// for its turn and for memory, without a view; the newer one that it then gets is as good as the first.
func (s *Server) queryUpTo(ctx context.Context, q mvcc.Request, serializable bool, maxBytes int) (mvcc.Result, error) {
	if err := mvcc.Check(q); err != nil {
		return mvcc.Result{}, err
	}
	if err := callerOf(ctx).conn.answers.await(ctx); err != nil {
		return mvcc.Result{}, replica.ErrBusy
	}
	result, err := s.evaluate(ctx, q, serializable, sparedBytes)
	if !errors.Is(err, mvcc.ErrResultTooLarge) {
		return result, err
	}
	if err := s.largeReads.acquire(ctx, s.answers); err != nil {
		return result, replica.ErrBusy
	}
	defer s.largeReads.release()
	return s.evaluate(ctx, q, true, maxBytes)
}

// evaluate reads nothing for a client that has left: to ask and to cancel costs it next to nothing.
func (s *Server) evaluate(ctx context.Context, q mvcc.Request, serializable bool, maxBytes int) (mvcc.Result, error) {
	view, err := s.view(ctx, serializable)
	if err != nil {
		return mvcc.Result{}, err
	}
	defer view.Release()
	if ctx.Err() != nil {
		return mvcc.Result{}, refusalOfRead(ctx.Err())
	}
	if err := view.CheckMVCC(callerOf(ctx).user, q); err != nil {
		return mvcc.Result{}, err
	}
	result := mvcc.Query(view.MVCC(), q, maxBytes)
	return result, result.Err()
}

// authorize keeps a request that will be denied out of the log, so that a client without a role can't
// fill the disks. This node's newest view only gives the hint; the denial is a linearizable read.
func (s *Server) authorize(ctx context.Context, request mvcc.Request) (denial error) {
	if s.node.Policy().Open() {
		return nil
	}
	for _, serializable := range []bool{true, false} {
		view, err := s.view(ctx, serializable)
		if err != nil {
			return err
		}
		denial = cmp.Or(view.CheckMVCC(callerOf(ctx).user, request), view.CheckLeases(callerOf(ctx).user, request))
		view.Release()
		if denial == nil {
			break
		}
	}
	return denial
}

// update has this node propose a request in the caller's name, and waits for its result.
func (s *Server) update(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	if err := mvcc.Check(request); err != nil {
		return mvcc.Result{}, err
	}
	if err := s.authorize(ctx, request); err != nil {
		return mvcc.Result{}, err
	}
	var update command.Update = command.MVCCUpdate{Request: mvcc.Encode(request)}
	if user := callerOf(ctx).user; user != command.Anonymous {
		update = command.UpdateAs{User: user, Update: update}
	}
	encoded := command.Encode(update)
	proposal := replica.Request{Update: encoded, Err: s.node.Admit(encoded), NeedsVersion: command.NeedsVersion(update)}
	a, err := s.ask(ctx, func(r *replica.Replica, _ core.Time, tag any) {
		proposal.Tag = tag
		r.Submit(proposal)
	})
	if err != nil {
		return mvcc.Result{}, err
	}
	result, err := kvstore.MVCCResultOf(a.Result)
	if err != nil {
		return result, err
	}
	return result, result.Err()
}
