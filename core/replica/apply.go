package replica

import (
	"errors"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// applyBytes bounds the values of one apply job, so that a view is published,
// and answers leave, at short intervals also while a long log is replayed.
const applyBytes = 4 << 20

// applier executes what is chosen, in order, one job at a time.
type applier struct {
	commit  core.Instance // apply through here
	applied core.Instance
	busy    bool // an apply job, or the read of its entries, is running

	view         View          // holds one reference on behalf of the published readState; nil: none
	viewInstance core.Instance // the last instance that view includes
	viewJobsLeft int           // how many more apply jobs make a view without a further read
}

// currentView returns the view if it shows everything applied, else nil.
func (a *applier) currentView() View {
	if a.viewInstance != a.applied {
		return nil
	}
	return a.view
}

// swapView replaces the view and returns the old one. The caller must publish before it
// releases the old view, so that the published readState never keeps a dead one.
func (a *applier) swapView(v View, at core.Instance) (old View) {
	old = a.view
	a.view = v
	a.viewInstance = at
	return old
}

// appliedInstance is the outcome of applying one instance. It has results only if clients wait
// for them.
type appliedInstance struct {
	instance core.Instance
	ballot   core.Ballot
	results  []Result
}

// releaseResults releases results that no client will get.
func (e *appliedInstance) releaseResults() {
	for _, result := range e.results {
		core.ReleaseResult(result)
	}
}

// applyJob applies consecutive chosen entries to the state machine.
type applyJob struct {
	sm       StateMachine
	entries  []core.Entry
	wanted   []bool // per entry, whether clients wait for its results
	view     View   // made after the last entry, if makeView is set
	makeView bool
	done     []appliedInstance
	err      error
}

// startApply starts to apply the next chosen instances. If they are no longer in the log's
// cache, a read job fetches them first.
func (r *Replica) startApply() {
	a := &r.applier
	if a.busy || a.applied >= a.commit || r.quiescing() || r.rebuilding || r.memoryFull {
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
		case errors.Is(err, tlog.ErrMoved): // a snapshot was installed meanwhile; the next read knows where it is
		case errors.Is(err, tlog.ErrCollapsed):
			r.rebuild(now)
		default:
			r.stopWithError(now, fmt.Errorf("chosen instance %d can't be read from the log: %w", r.applier.applied+1, err))
		}
		return
	}
	r.startApplyJob(entries)
}

func (r *Replica) startApplyJob(entries []core.Entry) {
	j := &applyJob{sm: r.sm, entries: entries, wanted: make([]bool, len(entries)),
		done: make([]appliedInstance, 0, len(entries)), makeView: r.applier.viewJobsLeft > 0 && r.readable()}
	for k := range entries {
		j.wanted[k] = r.proposals.byInstance[entries[k].Instance] != nil
	}
	if j.makeView {
		r.applier.viewJobsLeft--
	}
	r.startJob(JobApply, j.run, func(now core.Time) { r.finishApply(now, j) })
}

func (j *applyJob) run() {
	for k := range j.entries {
		e := &j.entries[k]
		results, err := j.sm.Apply(e.Instance, e.Value, j.wanted[k])
		if err != nil {
			j.err = err
			return
		}
		j.done = append(j.done, appliedInstance{instance: e.Instance, ballot: e.Ballot, results: results})
		if j.sm.Full() {
			break // the rest waits for the running checkpoint
		}
	}
	if j.makeView {
		j.view = j.sm.View()
	}
}

// finishApply publishes the new state before it answers the clients, so that a read that
// follows an answer sees the update.
func (r *Replica) finishApply(now core.Time, j *applyJob) {
	r.applier.busy = false
	if j.err != nil {
		failed := r.applier.applied + 1 + core.Instance(len(j.done))
		for k := range j.done {
			j.done[k].releaseResults()
		}
		r.stopWithError(now, applyFailure(failed, j.err))
		return
	}
	r.applier.applied = j.done[len(j.done)-1].instance
	if j.view != nil && !r.readable() { // a verdict came while the job ran
		j.view.Release()
		j.view = nil
	}
	// The old view goes even if the job made no new one: an unused stale view would pin every page
	// that is freed meanwhile.
	if old := r.applier.swapView(j.view, r.applier.applied); old != nil {
		defer old.Release()
	}
	r.step(now, core.Applied{Through: r.applier.applied})
	r.noteApplied(now)
	for k := range j.done {
		r.answerProposal(&j.done[k])
	}
}

// applyFailure says why a node stops at an instance.
func applyFailure(i core.Instance, err error) error {
	if errors.As(err, new(*core.MissingFunctionError)) {
		return err
	}
	return fmt.Errorf("the store can't be read while instance %d is applied, so this node stops: %w", i, err)
}

// answerProposal answers the clients whose updates were proposed at this instance. If the
// chosen entry has another ballot, their outcome is unknown even if the bytes are equal: a
// client of another master may have sent the same update, and only one of the two may be told
// of success.
func (r *Replica) answerProposal(e *appliedInstance) {
	prop := r.proposals.byInstance[e.instance]
	if prop == nil {
		e.releaseResults()
		return
	}
	r.proposals.remove(prop.RequestID)
	if e.results == nil || prop.Ballot != e.ballot {
		e.releaseResults()
		r.failProposal(prop, ErrOutcomeUnknown)
		return
	}
	for k, tag := range prop.tags {
		r.answer(Response{Tag: tag, Result: e.results[k], Instance: e.instance})
	}
}
