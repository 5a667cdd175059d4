package replica

import "github.com/openvstorage/arakoon-go/core"

// Read takes in a linearizable read for which Reads().Serve had no lease; it is
// answered with a view when there is one, or with ErrNotMaster.
func (r *Replica) Read(tag any) {
	switch {
	case !r.node.AcceptsRequests():
		r.answer(Response{Tag: tag, Err: ErrNotMaster})
	case !r.readable():
		r.answer(Response{Tag: tag, Err: ErrNoView})
	case len(r.leaseReads) >= r.cfg.Limits.Reads:
		r.answer(Response{Tag: tag, Err: ErrBusy})
	default:
		r.leaseReads = append(r.leaseReads, tag)
	}
}

// ReadLocal takes in a dirty read for which Reads().Local had no view; it is
// answered with this node's newest view, master or not.
func (r *Replica) ReadLocal(tag any) {
	if !r.readable() {
		r.answer(Response{Tag: tag, Err: ErrNoView})
		return
	}
	if len(r.localReads) >= r.cfg.Limits.Reads {
		r.answer(Response{Tag: tag, Err: ErrBusy})
		return
	}
	r.localReads = append(r.localReads, tag)
}

// answerReads answers the waiting reads from the published view. The lease may be checked
// against now, because now was sampled after the reads arrived and no newer view exists.
func (r *Replica) answerReads(now core.Time) {
	if !r.readable() {
		r.failReads()
		return
	}
	view := r.applier.currentView()
	if view == nil {
		return // an apply job is running; a view is made when it ends
	}
	r.localReads = r.answerView(r.localReads, view)
	if r.reads.Leased(func() core.Time { return now }) {
		r.leaseReads = r.answerView(r.leaseReads, view)
	}
}

func (r *Replica) answerView(tags []any, view View) []any {
	for _, tag := range tags {
		view.Retain() // can't fail: the applier holds a reference
		r.answer(Response{Tag: tag, View: view, Instance: r.applier.applied})
	}
	clear(tags)
	return tags[:0]
}

// readable reports whether this node's state may be shown to readers at all. A witness applies
// its log like any node, but serves no reads. A state machine that failed may have stopped in
// the middle of an instance.
func (r *Replica) readable() bool {
	trusted := r.verdict == core.VerdictNone && !r.rebuilding && r.stopping.failure == nil
	return trusted && r.applier.applied >= r.readFloor && !r.node.Witness(r.cfg.Core.Self)
}

// publish replaces the readState that readers see, if it has changed.
func (r *Replica) publish() {
	end := r.node.LeaseEnd()
	p := r.reads.state.Load()
	view := r.applier.currentView()
	if p == nil || p.applied != r.applier.applied || p.leaseEnd != end || p.view != view {
		r.reads.publish(view, r.applier.applied, end)
	}
}

// publishView replaces the published view.
func (r *Replica) publishView(v View, at core.Instance) {
	old := r.applier.swapView(v, at)
	r.publish()
	if old != nil {
		old.Release()
	}
}

// viewJobsPerRead is how many apply jobs make a view after a read, in expectation of more
// reads.
const viewJobsPerRead = 256

// ensureView makes a view if readers want one and the last apply job made none.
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

// renewView replaces the view by one of the same instance. On an idle node the old view would
// pin the pages of an older checkpoint for ever. No apply job may be running.
func (r *Replica) renewView() {
	if a := &r.applier; a.currentView() != nil && r.readable() {
		r.publishView(r.sm.View(), a.applied)
	}
}

// readTimeoutLeases is how long a linearizable read waits, in lease periods. An election takes
// less; a new master that has a backlog to apply, with its memory full, may take longer.
const readTimeoutLeases = 2

// failLateReads refuses all linearizable reads once the oldest has waited too long. One view
// would answer all of them, so they share one deadline.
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

// readsDue is when failLateReads has something to answer.
func (r *Replica) readsDue() core.Time {
	if r.leaseReadsSince == core.Never {
		return core.Never
	}
	return r.leaseReadsSince.Add(readTimeoutLeases * r.cfg.Core.LeasePeriod)
}

// failLeaseReads answers every linearizable read that waits for a lease.
func (r *Replica) failLeaseReads(err error) {
	for _, tag := range r.leaseReads {
		r.answer(Response{Tag: tag, Err: err})
	}
	clear(r.leaseReads)
	r.leaseReads = r.leaseReads[:0]
}

// failReads refuses all waiting reads, because the state is not readable.
func (r *Replica) failReads() {
	for _, tag := range r.localReads {
		r.answer(Response{Tag: tag, Err: ErrNoView})
	}
	clear(r.localReads)
	r.localReads = r.localReads[:0]
	r.failLeaseReads(ErrNoView)
}
