package replica

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// duties drives what a master does for its state machine by its own clock (core.LeaderTasks).
type duties struct {
	core.LeaderTasks
	leading    bool           // this node held the read lease when it last looked
	ballot     core.Ballot    // in which it did
	proposalID core.RequestID // of the newest batch of duties
	questions  []question     // oldest first
	asked      int            // so many of them have been put since the state last changed
}

// question waits for the read lease, or for an update of the master's own.
type question struct {
	what, tag any
	since     core.Time // the first Flush that left it waiting; 0 before
}

// Consult takes in a question for the state machine's duties. The master answers it in Answer.Result, under
// its read lease. After ErrNotMaster, ErrBusy or ErrNoView it may be asked again, here or elsewhere.
func (r *Replica) Consult(what, tag any) {
	switch {
	case r.cfg.ReadOnly:
		r.answer(Response{Tag: tag, Err: ErrReadOnly})
	case len(r.duties.questions) >= r.cfg.Limits.Reads:
		r.answer(Response{Tag: tag, Err: ErrBusy})
	default:
		r.duties.questions = append(r.duties.questions, question{what: what, tag: tag})
	}
}

// observeApplied lets the duties see what has been applied. No apply job may be running.
func (d *duties) observeApplied(now core.Time) {
	d.Observe(now)
	d.asked = 0
}

// checkLead tells the duties when this node has got the read lease, also after a lapse: nobody could
// reach them meanwhile.
func (r *Replica) checkLead(now core.Time) {
	d := &r.duties
	leads := now < r.node.LeaseEnd() && r.readable() && !r.quiescing() && !r.cfg.ReadOnly
	if leads && (!d.leading || d.ballot != r.node.Ballot()) {
		d.ballot = r.node.Ballot()
		d.asked = 0
		d.Lead(now, d.ballot)
	}
	d.leading = leads
}

// dutiesDue is when proposeDuties has something to do. One batch is under way at a time.
func (r *Replica) dutiesDue() core.Time {
	d := &r.duties
	if !d.leading {
		return core.Never
	}
	due := d.Due()
	if due == core.Never || r.proposals.byID[d.proposalID] != nil || !r.mayPropose() || !r.node.Fits(core.MaxLeaderTaskBytes) {
		return core.Never
	}
	return due
}

// proposeDuties proposes the master's own updates, if any are due. Nobody waits for their results.
func (r *Replica) proposeDuties(now core.Time) {
	r.checkLead(now)
	if now < r.dutiesDue() {
		return
	}
	updates := r.duties.Updates(now)
	if len(updates) == 0 {
		return
	}
	r.proposals.lastID++
	id := r.proposals.lastID
	r.duties.proposalID = id
	r.proposals.byID[id] = &proposal{Proposed: core.Proposed{RequestID: id}, proposedAt: now}
	r.step(now, core.Propose{RequestID: id, Value: r.node.Batch(updates)})
}

// proposeInTurn lets duties and clients take turns at the pipeline, so that neither starves the other.
func (r *Replica) proposeInTurn(now core.Time) {
	if r.duties.proposalID != r.proposals.lastID {
		r.proposeDuties(now)
	}
	r.propose(now)
}

// tickDuties answers the questions, and proposes what they need and what else is due.
func (r *Replica) tickDuties(now core.Time) {
	r.checkLead(now)
	if len(r.duties.questions) > 0 {
		r.answerQuestions(now)
	}
	r.proposeDuties(now)
}

func (r *Replica) answerQuestions(now core.Time) {
	d := &r.duties
	for k := len(d.questions) - 1; k >= 0 && d.questions[k].since == 0; k-- {
		d.questions[k].since = now
	}
	switch {
	case !r.node.AcceptsRequests():
		r.failQuestions(ErrNotMaster)
	case !r.readable():
		r.failQuestions(ErrNoView)
	case d.leading:
		waiting := slices.DeleteFunc(d.questions[d.asked:], func(q question) bool {
			result, ready := d.Answer(now, q.what)
			if ready {
				r.answer(Response{Tag: q.tag, Result: result, Instance: r.applier.applied})
			}
			return ready
		})
		d.asked += len(waiting)
		d.questions = d.questions[:d.asked]
	}
	if now >= r.questionsDue() {
		r.failQuestions(ErrBusy)
	}
}

// questionsDue is when the questions have waited as long as reads do. Like those they share one deadline.
func (r *Replica) questionsDue() core.Time {
	if len(r.duties.questions) == 0 {
		return core.Never
	}
	return r.duties.questions[0].since.Add(readTimeoutLeases * r.cfg.Core.LeasePeriod)
}

func (r *Replica) failQuestions(err error) {
	for _, q := range r.duties.questions {
		r.answer(Response{Tag: q.tag, Err: err})
	}
	r.duties.questions = nil
	r.duties.asked = 0
}
