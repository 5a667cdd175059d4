package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// waitingRead is a read that is waiting for a view.
type waitingRead struct {
	tag   any
	since core.Time     // arrival time, or 0 until the next Flush sets it
	index core.Instance // instance that the view must include
	// number is the lowest number of a read index request whose response the read may use. It is
	// set only for ReadAnywhere.
	number uint64
}

// waitingReads is a queue of reads, oldest first.
type waitingReads []waitingRead

// stamp sets the arrival time of the reads that arrived since the last Flush.
func (w waitingReads) stamp(now core.Time) {
	for k := len(w) - 1; k >= 0 && w[k].since == 0; k-- {
		w[k].since = now
	}
}

// readQueues returns the queues of all kinds of waiting reads.
func (r *Replica) readQueues() [4]*waitingReads {
	return [...]*waitingReads{&r.localReads, &r.leaseReads, &r.indexReads.asking, &r.indexReads.applying}
}

// Read queues a linearizable read that ReadView.Serve could not serve. The Response contains a view
// once the node holds the lease, or else ErrNotMaster, ErrNoView or ErrBusy.
func (r *Replica) Read(tag any) {
	switch {
	case !r.node.AcceptsRequests() || r.Reopening():
		r.respond(Response{Tag: tag, Err: ErrNotMaster})
	case !r.readable():
		r.respond(Response{Tag: tag, Err: ErrNoView})
	case len(r.leaseReads) >= r.cfg.Limits.Reads:
		r.respond(Response{Tag: tag, Err: ErrBusy})
	default:
		r.leaseReads = append(r.leaseReads, waitingRead{tag: tag, index: r.acknowledgedElsewhere()})
	}
}

// ReadLocal queues a possibly stale read that ReadView.Local could not serve. The node does not
// have to be the master. The Response contains the node's newest view, or else ErrNoView or
// ErrBusy. After a restart, the read waits for as long as Replaying reports true.
func (r *Replica) ReadLocal(tag any) {
	if !r.readable() {
		r.respond(Response{Tag: tag, Err: ErrNoView})
		return
	}
	if len(r.localReads) >= r.cfg.Limits.Reads {
		r.respond(Response{Tag: tag, Err: ErrBusy})
		return
	}
	r.localReads = append(r.localReads, waitingRead{tag: tag})
}

// serveReads responds to the waiting reads with the published view. Checking the lease at time now
// is safe, because the clock was read after the reads arrived and no newer view exists.
func (r *Replica) serveReads(now core.Time) {
	if !r.readable() {
		for _, reads := range r.readQueues() {
			r.failAllReads(reads, ErrNoView)
		}
		return
	}
	view := r.applier.currentView()
	if view == nil {
		return // a view will be created when the running apply job finishes
	}
	r.respondWithView(&r.localReads, view)
	r.respondWithView(&r.indexReads.applying, view)
	if r.reads.Leased(func() core.Time { return now }) {
		r.respondWithView(&r.leaseReads, view)
	}
}

// respondWithView responds to the reads for which the view is recent enough.
func (r *Replica) respondWithView(reads *waitingReads, view View) {
	served := 0
	for ; served < len(*reads) && (*reads)[served].index <= r.applier.applied; served++ {
		if read := &(*reads)[served]; read.number != 0 {
			r.traceRead(core.ActUseIndex, r.cfg.Core.ProcessID, read.number, read.index)
		}
		view.Retain() // cannot fail because the applier holds a reference
		r.respond(Response{Tag: (*reads)[served].tag, View: view, Instance: r.applier.applied})
	}
	*reads = slices.Delete(*reads, 0, served)
}

// readable reports whether this node's state may be exposed to readers. A witness applies its log
// like any other node but serves no reads. A state machine that has failed is not readable because
// it may have applied only part of an instance.
func (r *Replica) readable() bool {
	trusted := r.verdict == core.VerdictNone && !r.rebuilding && r.stopping.failure == nil && !r.node.Obsolete()
	return trusted && r.applier.applied >= r.readFloor && !r.node.Witness(r.cfg.Core.Self)
}

// publish updates the readState that is visible to readers, if it has changed.
func (r *Replica) publish() {
	a := &r.applier
	next := readState{view: a.currentView(), applied: a.applied, leaseEnd: r.node.LeaseEnd(), behind: a.applied < r.acknowledgedElsewhere()}
	if p := r.reads.state.Load(); p == nil || *p != next {
		r.reads.state.Store(new(next))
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
	wanted := a.viewJobsLeft == viewJobsPerRead || len(r.leaseReads)+len(r.localReads)+len(r.indexReads.applying) > 0
	if wanted && !a.busy && r.readable() && !r.Replaying() && a.currentView() == nil {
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

// failLateReads fails the reads that have waited for longer than the request timeout.
func (r *Replica) failLateReads(now core.Time) {
	for _, reads := range r.readQueues() {
		reads.stamp(now)
	}
	if now < r.readsDue() {
		return
	}
	arrivedBy := now.Add(-r.requestTimeout())
	r.failReads(&r.leaseReads, arrivedBy, ErrBusy)
	r.failReads(&r.localReads, arrivedBy, ErrNoView)
	r.failReads(&r.indexReads.asking, arrivedBy, r.timeoutError(now))
	r.failReads(&r.indexReads.applying, arrivedBy, ErrNoView)
}

// readsDue returns the time at which the oldest waiting read times out, or core.Never.
func (r *Replica) readsDue() core.Time {
	due := core.Never
	for _, reads := range r.readQueues() {
		if len(*reads) > 0 {
			due = min(due, (*reads)[0].since.Add(r.requestTimeout()))
		}
	}
	return due
}

// failReads fails the reads that arrived by the given time.
func (r *Replica) failReads(reads *waitingReads, arrivedBy core.Time, err error) {
	failed := 0
	for ; failed < len(*reads) && (*reads)[failed].since <= arrivedBy; failed++ {
		r.respond(Response{Tag: (*reads)[failed].tag, Err: err})
	}
	*reads = slices.Delete(*reads, 0, failed)
}

func (r *Replica) failAllReads(reads *waitingReads, err error) { r.failReads(reads, core.Never, err) }
