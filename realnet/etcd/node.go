package etcd

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// callReplica runs call on the node's event loop and waits for the Replica's response. If ctx is
// done first, or has no deadline and callTimeout passes, it returns the error of a context. If the response
// then arrives late and holds a view of the state machine, that view is released.
func (s *Server) callReplica(ctx context.Context, call func(r *replica.Replica, now core.Time, tag any)) (replica.Response, error) {
	return s.awaitReplica(ctx, s.beginReplicaCall(call))
}

// replicaCall is a call of the Replica whose response has not been taken.
type replicaCall struct {
	responses chan replica.Response // with capacity 1
	settled   atomic.Bool           // whether the response has arrived or the caller has given up
}

// beginReplicaCall is the first half of callReplica. It does not block, so that several calls can share a round trip.
func (s *Server) beginReplicaCall(call func(r *replica.Replica, now core.Time, tag any)) *replicaCall {
	c := &replicaCall{responses: make(chan replica.Response, 1)}
	if err := s.node.CallReplica(call, c.deliver); err != nil {
		c.deliver(replica.Response{Err: mailboxError(err)})
	}
	return c
}

func (c *replicaCall) deliver(a replica.Response) {
	if c.settled.CompareAndSwap(false, true) {
		c.responses <- a
	} else if a.View != nil {
		a.View.Release()
	}
}

// awaitReplica is the second half of callReplica.
func (s *Server) awaitReplica(ctx context.Context, c *replicaCall) (_ replica.Response, err error) {
	timer, reused := s.callTimers.Get().(*time.Timer)
	if !reused {
		timer = time.NewTimer(math.MaxInt64)
	}
	defer s.callTimers.Put(timer)
	if _, limited := ctx.Deadline(); !limited {
		timer.Reset(s.callTimeout())
	}
	defer timer.Stop()
	select {
	case a := <-c.responses:
		return a, a.Err
	case <-ctx.Done():
		err = ctx.Err()
	case <-timer.C:
		err = context.DeadlineExceeded
	}
	if c.settled.CompareAndSwap(false, true) {
		return replica.Response{}, err
	}
	a := <-c.responses
	return a, a.Err
}

// localView returns this node's latest view of the state machine. The caller must release it.
func (s *Server) localView(ctx context.Context) (*kvstore.View, error) {
	view, _, ok := s.node.Reads().Local()
	if !ok {
		a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) { r.ReadLocal(tag) })
		if err != nil {
			return nil, err
		}
		view = a.View
	}
	return view.(*kvstore.View), nil
}

// followsMaster reports whether this node is the master, or is in contact with the master and up to
// date.
func (s *Server) followsMaster() bool { return s.node.Clock() < s.node.Reads().Freshness().Until }

// followsMasterOnceStarted is like followsMaster, but first gives a restarted node a short time to catch up. etcd
// serves no client before it has joined its cluster, so clients do not expect "no leader" from a restart, and end
// their watches on that error.
func (s *Server) followsMasterOnceStarted(ctx context.Context) bool {
	if s.followsMaster() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, electionPeriods*s.cfg.LeasePeriod)
	defer cancel()
	if view, err := s.localView(ctx); err == nil { // waits while the Replica is replaying
		view.Release()
	}
	return s.followsMaster()
}

// appliedSignal notifies waiting goroutines when the node's applied instance changes.
type appliedSignal struct {
	last core.Instance // accessed only by the event loop
	next atomic.Pointer[chan struct{}]
}

// publish wakes all waiters if instance differs from the previous value. It must be called from the
// event loop.
func (a *appliedSignal) publish(instance core.Instance) {
	if instance == a.last {
		return
	}
	a.last = instance
	c := a.next.Swap(nil)
	if c != nil {
		close(*c)
	}
}

// changed returns a channel that is closed when the applied instance next changes. To avoid missing
// a notification, call changed before reading the applied instance.
func (a *appliedSignal) changed() <-chan struct{} {
	for {
		if c := a.next.Load(); c != nil {
			return *c
		}
		a.next.CompareAndSwap(nil, new(make(chan struct{})))
	}
}
