package replica

import (
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
)

// ReadView is where a Replica publishes what readers may see. Readers on any
// goroutine use it without asking the Replica's owner.
//
// While a view exists, updates must copy what they change, so no view is made while there are
// no readers. The first reader then finds none and falls back to Replica.Read or ReadLocal;
// its attempt tells the Replica to make views again.
type ReadView struct {
	state  atomic.Pointer[readState]
	wanted atomic.Bool // a reader came since the owner last checked

	freshness atomic.Pointer[Freshness]
}

// readState is a view with the lease that covers it. It is immutable and replaced as a whole,
// also when the lease is revoked. The view lives while it is published or retained by a
// reader.
type readState struct {
	view     View // the state after applied; nil: no view was made
	applied  core.Instance
	leaseEnd core.Time // reads from view are linearizable before this time
}

func (r *ReadView) publish(view View, applied core.Instance, leaseEnd core.Time) {
	r.state.Store(&readState{view: view, applied: applied, leaseEnd: leaseEnd})
}

// load returns the readState with its view retained, or nil if it has no view, and notes that
// a view is wanted. If Retain fails, a newer readState has been published, so it tries again.
func (r *ReadView) load() *readState {
	if !r.wanted.Load() {
		r.wanted.Store(true)
	}
	for {
		p := r.state.Load()
		if p == nil || p.view == nil {
			return nil
		}
		if p.view.Retain() {
			return p
		}
	}
}

// Serve returns a view from which a linearizable read may be answered, however
// late the answer leaves; the caller releases it. False if this node holds no
// lease, or no view yet: ask Replica.Read. It loads the state first and reads the
// clock second: the other way round, a node stopped in between would
// serve a stale view. clock must be read inside the call: no earlier sample will do.
func (r *ReadView) Serve(clock func() core.Time) (View, core.Instance, bool) {
	p := r.load()
	if p == nil {
		return nil, 0, false
	}
	if clock() >= p.leaseEnd {
		p.view.Release()
		return nil, 0, false
	}
	return p.view, p.applied, true
}

// Leased reports whether this node holds a lease under which it serves reads.
func (r *ReadView) Leased(clock func() core.Time) bool {
	p := r.state.Load()
	return p != nil && clock() < p.leaseEnd
}

// Local returns the newest view of this node for a dirty read: it may lag behind the cluster.
// The caller releases it. False if there is none yet: ask Replica.ReadLocal.
func (r *ReadView) Local() (View, core.Instance, bool) {
	p := r.load()
	if p == nil {
		return nil, 0, false
	}
	return p.view, p.applied, true
}

// Applied returns the last instance that this node has applied and published.
func (r *ReadView) Applied() core.Instance {
	if p := r.state.Load(); p != nil {
		return p.applied
	}
	return 0
}

// ReadIndex returns an instance from which on the view of any node is linearizable for a read that arrived
// before the call; false if this node holds no lease. It is the commit index: while the lease is held no node
// has applied more, so the read sees all that any client has been told. The applied instance wouldn't do, since
// a follower may apply an instance before the master does.
func (r *ReadView) ReadIndex(clock func() core.Time) (core.Instance, bool) {
	if !r.Leased(clock) {
		return 0, false
	}
	return r.Freshness().Commit, true
}
