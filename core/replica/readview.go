package replica

import (
	"sync/atomic"

	"github.com/openvstorage/arakoon-go/core"
)

// ReadView gives readers access to the state published by a Replica. It is safe for concurrent use
// and does not involve the goroutine that owns the Replica.
//
// An open view forces updates to copy the data that they modify, so the Replica creates no views
// while there are no readers. The first reader after such a period finds no view and must fall back
// to Replica.Read or Replica.ReadLocal. Its attempt makes the Replica resume creating views.
type ReadView struct {
	state  atomic.Pointer[readState]
	wanted atomic.Bool // set by readers to request views, cleared by the Replica

	freshness atomic.Pointer[Freshness]
}

// readState pairs a view with the lease that covers it. It is immutable, so any change, including
// revocation of the lease, publishes a new readState. The view remains valid while it is published
// or retained by a reader.
type readState struct {
	view     View // state after the last applied instance, or nil if not created
	applied  core.Instance
	leaseEnd core.Time // end of the master's lease, or 0
	// unconfirmed is true if the lease does not suffice, so that a read must wait for a quorum.
	unconfirmed bool
	// behind is true if another node may have acknowledged an update that view lacks.
	behind bool
}

// load returns the current readState after acquiring a reference to its view, or nil if there is no
// view. It also signals the Replica to keep creating views. If a newer state is published before
// the reference is acquired, load retries.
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
		assert(r.state.Load() != p, "a view remains valid while it is published")
	}
}

// Serve returns a view for a linearizable read and the last instance that the view includes. The
// read remains linearizable even if the response is sent after the lease has expired. The caller
// must release the view. If the node holds no lease, has no current view, or needs the confirmation
// of other voters, Serve returns false and the caller should use Replica.Read.
//
// Serve loads the state before it reads the clock. In the opposite order, a process that was paused
// between the two steps could serve a stale view. For the same reason, clock must return the
// current time and not a cached value.
func (r *ReadView) Serve(clock func() core.Time) (View, core.Instance, bool) {
	p := r.load()
	if p == nil {
		return nil, 0, false
	}
	if p.behind || p.unconfirmed || clock() >= p.leaseEnd {
		p.view.Release()
		return nil, 0, false
	}
	return p.view, p.applied, true
}

// ServeAgain is like Serve for a read that had already arrived when an earlier view was obtained from Serve or
// Replica.Read. The confirmation of that view also covers this read, and the state has only advanced since.
//
// The node must still hold the lease. As a follower, it could show an update that the new master has not
// applied yet, and a later read on that master would then go back in time.
func (r *ReadView) ServeAgain(clock func() core.Time) (View, bool) {
	p := r.load()
	if p == nil {
		return nil, false
	}
	if clock() >= p.leaseEnd {
		p.view.Release()
		return nil, false
	}
	return p.view, true
}

// ServeCommitted is like Serve, but the view also includes every update that a reader on another
// node may have seen. It is the fast path of Replica.ReadAnywhere, which the caller should use if
// ServeCommitted returns false.
func (r *ReadView) ServeCommitted(clock func() core.Time) (View, core.Instance, bool) {
	index, leased := r.ReadIndex(clock)
	view, applied, ok := r.Local()
	if ok && (!leased || applied < index) {
		view.Release()
		return nil, 0, false
	}
	return view, applied, ok
}

// Leased reports whether this node currently holds the lease required for linearizable reads.
func (r *ReadView) Leased(clock func() core.Time) bool {
	p := r.state.Load()
	return p != nil && p.leaseEnd != 0 && clock() < p.leaseEnd // a follower saves the system call
}

// Sufficient reports whether this node holds the lease, and needs no confirmation of other voters to serve
// a linearizable read. That is the case for a single voter and with lease reads.
func (r *ReadView) Sufficient(clock func() core.Time) bool {
	p := r.state.Load()
	return p != nil && !p.unconfirmed && clock() < p.leaseEnd
}

// Behind reports whether another node may have acknowledged a forwarded update that this node has
// not applied yet. Serve returns false in that case, even if this node holds the lease.
func (r *ReadView) Behind() bool {
	p := r.state.Load()
	return p != nil && p.behind
}

// Local returns this node's newest view for a dirty read. The view may lag behind the cluster, and
// the caller must release it. If there is no view, Local returns false and the caller should use
// Replica.ReadLocal.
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

// ReadIndex returns an instance that any node must have applied in order to serve a linearizable
// read that arrived before the call. It returns false unless this node holds the lease and needs no
// confirmation.
//
// The result is the commit index. While the lease is held, no node has applied a higher instance,
// so the read observes every update that any client has seen. The master's applied instance would
// not be sufficient, because a follower may apply an instance before the master does.
func (r *ReadView) ReadIndex(clock func() core.Time) (core.Instance, bool) {
	if !r.Sufficient(clock) {
		return 0, false
	}
	return r.Freshness().Commit, true
}
