package replica

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// applyBytes limits the total size of the values in one apply job, so that views and responses are
// produced at short intervals even while a long log is being replayed.
const applyBytes = 4 << 20

// applier applies chosen entries in order, one job at a time.
type applier struct {
	commit  core.Instance // last instance that may be applied
	applied core.Instance
	fence   core.Ballot // fence of the state machine after the applied instance
	busy    bool        // true while entries are being read or applied

	// view is the state machine snapshot that readers currently use, or nil if there is none. The
	// applier holds a reference to it for as long as it is published.
	view         View
	viewInstance core.Instance // last instance included in view
	// viewJobsLeft counts down the apply jobs that will still create a view for readers. Each read
	// resets it, so view creation stops only when reads do.
	viewJobsLeft int
}

// currentView returns the view if it includes every applied instance, and nil otherwise.
func (a *applier) currentView() View {
	if a.viewInstance != a.applied {
		return nil
	}
	return a.view
}

// swapView replaces the view and returns the old one. The caller must call publish before releasing
// the old view, because readers could otherwise obtain a released view.
func (a *applier) swapView(v View, at core.Instance) (old View) {
	old = a.view
	a.view = v
	a.viewInstance = at
	return old
}

// appliedInstance is the outcome of applying one instance. It contains results only if clients are
// waiting for them.
type appliedInstance struct {
	instance core.Instance
	ballot   core.Ballot
	results  []Result
	work     []core.UpdateWork
}

// releaseResults releases the results that have not been delivered to a client.
func (e *appliedInstance) releaseResults() {
	for _, result := range e.results {
		core.ReleaseResult(result)
	}
}

// applyJob applies consecutive chosen entries to the state machine.
type applyJob struct {
	sm      StateMachine
	entries []core.Entry
	wanted  []bool                // wanted[i] is true if clients await the results of entries[i]
	runs    [][]core.ForwardedRun // runs[i] lists the updates in entries[i] that this node forwarded
	// view is a snapshot of the state after the last entry. It is created only if makeView is true.
	view     View
	makeView bool
	done     []appliedInstance
	err      error
}

// startApply starts a job that applies the next chosen instances. If they are no longer in the log
// cache, it first starts a job that reads them from disk.
func (r *Replica) startApply() {
	a := &r.applier
	if a.busy || a.applied >= a.commit || r.quiescing() || r.rebuilding || r.memoryFull || r.repair.log.blocksApply {
		return
	}
	a.busy = true
	maxBytes := r.log.StepBytes(applyBytes)
	if entries := r.log.Cached(a.applied+1, a.commit, maxBytes); len(entries) > 0 {
		r.startApplyJob(entries)
		return
	}
	read := r.log.NextRead(a.applied+1, a.commit, maxBytes)
	r.startJob(JobRead, read.Run, func(now core.Time) { r.finishApplyRead(now, read) })
}

func (r *Replica) finishApplyRead(now core.Time, read *tlog.ReadJob) {
	entries, err := r.log.FinishRead(read)
	if err != nil {
		r.applier.busy = false
		switch {
		case errors.Is(err, tlog.ErrMoved):
			// The entries were moved by a concurrent snapshot install. The next Flush retries the
			// read.
		case errors.Is(err, tlog.ErrCollapsed):
			r.rebuild(now)
		case r.noteLogError(now, err):
			r.repair.log.blocksApply = true
		default:
			r.stopWithError(now, fmt.Errorf("cannot read chosen instance %d from the log: %w", r.applier.applied+1, err))
		}
		return
	}
	r.startApplyJob(entries)
}

func (r *Replica) startApplyJob(entries []core.Entry) {
	j := &applyJob{sm: r.sm, entries: entries, wanted: make([]bool, len(entries)), runs: make([][]core.ForwardedRun, len(entries)),
		done: make([]appliedInstance, 0, len(entries)), makeView: r.applier.viewJobsLeft > 0 && r.readable() && !r.Replaying()}
	for k := range entries {
		prop := r.proposals.byInstance[entries[k].Instance]
		j.runs[k] = r.ownRuns(entries[k].Value)
		j.wanted[k] = prop != nil && len(prop.clients) > 0 || len(j.runs[k]) > 0
	}
	if j.makeView {
		r.applier.viewJobsLeft--
	}
	r.startJob(JobApply, j.run, func(now core.Time) { r.finishApply(now, j) })
}

func (j *applyJob) run() {
	loaded := 0 // number of entries that ReadAhead has covered
	for k := range j.entries {
		if k == loaded {
			loaded += j.sm.ReadAhead(j.entries[k:])
		}
		e := &j.entries[k]
		results, err := j.sm.Apply(e.Instance, e.Value, j.wanted[k])
		if err != nil {
			j.err = err
			return
		}
		j.done = append(j.done, appliedInstance{instance: e.Instance, ballot: e.Ballot, results: results, work: slices.Clone(j.sm.Work())})
		if j.sm.Full() {
			break // the remaining entries must wait for a checkpoint to free memory
		}
	}
	if j.makeView {
		j.view = j.sm.View()
	}
}

// finishApply publishes the new state before responding to clients, so that a read issued after a
// response observes the update.
func (r *Replica) finishApply(now core.Time, j *applyJob) {
	r.applier.busy = false
	if j.err != nil {
		failed := r.applier.applied + 1 + core.Instance(len(j.done))
		for k := range j.done {
			j.done[k].releaseResults()
		}
		if errors.Is(j.err, core.ErrStoreDamaged) {
			r.noteStoreHalted(now, j.err, true)
			return
		}
		r.stopWithError(now, applyFailure(failed, j.err))
		return
	}
	r.applier.applied = j.done[len(j.done)-1].instance
	if j.view != nil && !r.readable() { // a digest mismatch was detected while the job ran
		j.view.Release()
		j.view = nil
	}
	// Release the old view even if the job did not create a new one, because a stale view would
	// prevent the reuse of every page freed after it was created.
	if old := r.applier.swapView(j.view, r.applier.applied); old != nil {
		defer old.Release()
	}
	r.discarder.noteWrite(now, forSnapshot, nil) // the node is catching up without a snapshot
	r.step(now, core.Applied{Through: r.applier.applied})
	r.noteApplied(now)
	for k := range j.done {
		r.respondToForwarded(&j.done[k], j.runs[k])
		r.respondToProposal(now, &j.done[k])
		j.done[k].releaseResults()
	}
	r.requeueFenced()
}

// applyFailure returns the error with which the node stops after failing to apply instance i.
func applyFailure(i core.Instance, err error) error {
	if errors.As(err, new(*core.MissingFunctionError)) || errors.As(err, new(*core.BugError)) {
		return err
	}
	return fmt.Errorf("stopping because the store could not be read while applying instance %d: %w", i, err)
}

// respondToProposal responds to the clients whose updates were proposed in the given instance, and
// removes their results from e.
//
// If the chosen entry has a different ballot than the proposal, the clients receive
// ErrOutcomeUnknown even if the values are identical. A client of another master may have sent the
// same update, and reporting success to both clients would acknowledge two updates when only one
// was executed.
func (r *Replica) respondToProposal(now core.Time, e *appliedInstance) {
	prop := r.proposals.byInstance[e.instance]
	if prop == nil {
		return
	}
	if prop.Ballot == e.ballot {
		r.queue.noteApplied(now, r.node.DiskTimeout()/4, prop.tickets, e.work)
	}
	r.endProposal(prop.RequestID)
	if e.results == nil || prop.Ballot != e.ballot {
		r.failProposal(prop, ErrOutcomeUnknown)
		return
	}
	for _, c := range prop.clients {
		r.respond(Response{Tag: c.tag, Result: e.results[c.index], Instance: e.instance})
		e.results[c.index] = nil
	}
}
