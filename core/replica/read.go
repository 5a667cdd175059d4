package replica

import "github.com/openvstorage/arakoon-go/core"

// Read queues a linearizable read that ReadView.Serve could not serve. The Response contains a view
// once the node holds the lease, or else ErrNotMaster, ErrNoView or ErrBusy.
func (r *Replica) Read(tag any) {
	switch {
	case !r.node.AcceptsRequests():
		r.respond(Response{Tag: tag, Err: ErrNotMaster})
	case !r.readable():
		r.respond(Response{Tag: tag, Err: ErrNoView})
	case len(r.leaseReads) >= r.cfg.Limits.Reads:
		r.respond(Response{Tag: tag, Err: ErrBusy})
	default:
		r.leaseReads = append(r.leaseReads, tag)
	}
}

// ReadLocal queues a possibly stale read that ReadView.Local could not serve. The node does not
// have to be the master. The Response contains the node's newest view, or else ErrNoView or
// ErrBusy.
func (r *Replica) ReadLocal(tag any) {
	if !r.readable() {
		r.respond(Response{Tag: tag, Err: ErrNoView})
		return
	}
	if len(r.localReads) >= r.cfg.Limits.Reads {
		r.respond(Response{Tag: tag, Err: ErrBusy})
		return
	}
	r.localReads = append(r.localReads, tag)
}

// serveReads responds to the waiting reads with the published view. Checking the lease at time now
// is safe, because the clock was read after the reads arrived and no newer view exists.
func (r *Replica) serveReads(now core.Time) {
	if !r.readable() {
		r.failReads()
		return
	}
	view := r.applier.currentView()
	if view == nil {
		return // a view will be created when the running apply job finishes
	}
	r.localReads = r.respondWithView(r.localReads, view)
	if r.reads.Leased(func() core.Time { return now }) {
		r.leaseReads = r.respondWithView(r.leaseReads, view)
	}
}

func (r *Replica) respondWithView(tags []any, view View) []any {
	for _, tag := range tags {
		view.Retain() // cannot fail because the applier holds a reference
		r.respond(Response{Tag: tag, View: view, Instance: r.applier.applied})
	}
	clear(tags)
	return tags[:0]
}

// readable reports whether this node's state may be exposed to readers. A witness applies its log
// like any other node but serves no reads. A state machine that has failed is not readable because
// it may have applied only part of an instance.
func (r *Replica) readable() bool {
	trusted := r.verdict == core.VerdictNone && !r.rebuilding && r.stopping.failure == nil
	return trusted && r.applier.applied >= r.readFloor && !r.node.Witness(r.cfg.Core.Self)
}

// publish updates the readState that is visible to readers, if it has changed.
func (r *Replica) publish() {
	end := r.node.LeaseEnd()
	p := r.reads.state.Load()
	view := r.applier.currentView()
	if p == nil || p.applied != r.applier.applied || p.leaseEnd != end || p.view != view {
		r.reads.publish(view, r.applier.applied, end)
	}
}

// publishView publishes v, which may be nil, and releases the previous view.
func (r *Replica) publishView(v View, at core.Instance) {
	old := r.applier.swapView(v, at)
	r.publish()
	if old != nil {
		old.Release()
	}
}

// viewJobsPerRead is the number of apply jobs that keep creating views after the last read, because
// more reads are likely to follow.
const viewJobsPerRead = 256

// ensureView creates a view if readers need one and the last apply job did not create one.
func (r *Replica) ensureView() {
	a := &r.applier
	if r.reads.wanted.Load() {
		r.reads.wanted.Store(false)
		a.viewJobsLeft = viewJobsPerRead
	}
	wanted := a.viewJobsLeft == viewJobsPerRead || len(r.leaseReads)+len(r.localReads) > 0
	if wanted && !a.busy && r.readable() && a.currentView() == nil {
		r.publishView(r.sm.View(), a.applied)
	}
}

// renewView replaces the current view with a new view of the same instance. On an idle node, the
// old view would otherwise pin the pages of an older checkpoint forever. It must not be called
// while an apply job is running.
func (r *Replica) renewView() {
	if a := &r.applier; a.currentView() != nil && r.readable() {
		r.publishView(r.sm.View(), a.applied)
	}
}

// readTimeoutLeases is the timeout of a linearizable read, in lease periods. It is long enough for
// an election, but a new master may need longer to apply a backlog when its memory is full.
const readTimeoutLeases = 2

// failLateReads fails all waiting linearizable reads with ErrBusy once the oldest has timed out.
// The reads share one deadline because a single view would serve all of them.
func (r *Replica) failLateReads(now core.Time) {
	switch {
	case len(r.leaseReads) == 0:
		r.leaseReadsSince = core.Never
	case r.leaseReadsSince == core.Never:
		r.leaseReadsSince = now
	case now >= r.readsDue():
		r.leaseReadsSince = core.Never
		r.failLeaseReads(ErrBusy)
	}
}

// readsDue returns the time at which the waiting linearizable reads time out, or core.Never.
func (r *Replica) readsDue() core.Time {
	if r.leaseReadsSince == core.Never {
		return core.Never
	}
	return r.leaseReadsSince.Add(readTimeoutLeases * r.cfg.Core.LeasePeriod)
}

// failLeaseReads fails all waiting linearizable reads with err.
func (r *Replica) failLeaseReads(err error) {
	for _, tag := range r.leaseReads {
		r.respond(Response{Tag: tag, Err: err})
	}
	clear(r.leaseReads)
	r.leaseReads = r.leaseReads[:0]
}

// failReads fails all waiting reads with ErrNoView.
func (r *Replica) failReads() {
	for _, tag := range r.localReads {
		r.respond(Response{Tag: tag, Err: ErrNoView})
	}
	clear(r.localReads)
	r.localReads = r.localReads[:0]
	r.failLeaseReads(ErrNoView)
}
