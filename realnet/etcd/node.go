package etcd

import (
	"context"
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// ask has the node's loop call the Replica, and returns the answer. If ctx ends first, the answer is let
// go when it comes.
func (s *Server) ask(ctx context.Context, give func(r *replica.Replica, now core.Time, tag any)) (replica.Response, error) {
	answers := make(chan replica.Response, 1)
	var settled atomic.Bool
	err := s.node.Ask(give, func(a replica.Response) {
		if settled.CompareAndSwap(false, true) {
			answers <- a
		} else if a.View != nil {
			a.View.Release()
		}
	})
	if err != nil {
		return replica.Response{}, refusalOfMailbox(err)
	}
	select {
	case a := <-answers:
		return a, a.Err
	case <-ctx.Done():
	}
	if settled.CompareAndSwap(false, true) {
		return replica.Response{}, ctx.Err()
	}
	a := <-answers
	return a, a.Err
}

// localView returns this node's newest view, which the caller releases.
func (s *Server) localView(ctx context.Context) (*kvstore.View, error) {
	view, _, ok := s.node.Reads().Local()
	if !ok {
		a, err := s.ask(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.ReadLocal(tag) })
		if err != nil {
			return nil, err
		}
		view = a.View
	}
	return view.(*kvstore.View), nil
}

// followsMaster reports whether the node hears a master, or is one, and keeps up with it.
func (s *Server) followsMaster() bool { return s.node.Clock() < s.node.Reads().Freshness().Until }

// applied wakes those that wait for the node to apply more.
type applied struct {
	last core.Instance // of the loop's goroutine
	next atomic.Pointer[chan struct{}]
}

// publish is called by the loop with the published instance.
func (a *applied) publish(instance core.Instance) {
	if instance == a.last {
		return
	}
	a.last = instance
	if c := a.next.Swap(nil); c != nil {
		close(*c)
	}
}

// changed returns a channel that is closed when the node next publishes an instance. It must be taken
// before looking at what is published, or the change may fall between the two.
func (a *applied) changed() <-chan struct{} {
	for {
		if c := a.next.Load(); c != nil {
			return *c
		}
		a.next.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// awaitApplied returns once this node has published an instance, or with the error of ctx.
func (s *Server) awaitApplied(ctx context.Context, instance core.Instance) error {
	for reads := s.node.Reads(); reads.Applied() < instance; {
		changed := s.applied.changed()
		if reads.Applied() >= instance {
			break
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}
