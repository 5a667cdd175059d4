package refine

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// Step checks one event of the seat's process. disk is the identity of the seat's disk, and now is the time on the
// clock of the process.
func (r *Run) Step(at core.Seat, disk core.Incarnation, now core.Time, e *core.Event) string {
	s := &r.seats[at]
	s.disk = disk
	r.setClock(s, now)
	if r.actsAsVoter(s.node, e) {
		r.resume(at)
	}
	if reason := r.checkConventions(at, e); reason != "" {
		return fmt.Sprintf("n%d %s, but %s", at, describeEvent(e), reason)
	}
	committed := r.spec.Commit.At(s.node)
	if violated := r.execute(at, e); violated != nil {
		return r.explain(at, describeEvent(e), violated)
	}
	r.sendCommitted(s.node, committed)
	s.highestCommit = max(s.highestCommit, r.spec.Commit.At(s.node))
	// The commit index is still advancing during ActSetting and ActHeal, and reads report no state.
	if e.Action == core.ActSetting || e.Action == core.ActHeal || e.Action.IsRead() {
		return ""
	}
	return r.compareState(at, e)
}

// actsAsVoter reports whether only a voter may take the step.
func (r *Run) actsAsVoter(n proved.Node, e *core.Event) bool {
	switch e.Action {
	case core.ActStart, core.ActPromise, core.ActAccept, core.ActGrant, core.ActConfirm:
		return true
	default:
		return e.Action == core.ActHearLoss && r.reliesOnVote(n, e)
	}
}

// checkConventions checks the rules that the implementation follows beyond those of the specification.
func (r *Run) checkConventions(at core.Seat, e *core.Event) string {
	s := &r.seats[at]
	b := ballot(e.Ballot)
	switch e.Action {
	case core.ActPromise, core.ActAccept, core.ActGrant:
		// The specification itself rejects an Accept or a grant in a later epoch.
		epoch := r.spec.Epoch.At(s.node)
		if of := r.spec.BallotEpoch.At(b); of < epoch || of > epoch && e.Action == core.ActPromise {
			return fmt.Sprintf("that ballot does not belong to its epoch %d. It belongs to epoch %d", epoch, of)
		}
		if i := proved.Inst(e.Instance); e.Action == core.ActAccept && r.spec.Accepted.At(s.node).At(i) == b && r.spec.Value.At(s.node).At(i) != 0 {
			return "it has already accepted that instance in that ballot"
		}
	case core.ActConfirm:
		if r.configurationOf(s.node).memberOf(s.node) == 0 {
			return "its disk is not that of a voter"
		}
	case core.ActHandOver:
		if s.proposed > r.spec.Commit.At(s.node) {
			return fmt.Sprintf("it has not committed its proposal for instance %d. Its commit index is %d",
				s.proposed, r.spec.Commit.At(s.node))
		}
	default:
	}
	return ""
}

// follow takes the action Follow. A node that has lost its commit index copies the chosen entries of earlier
// epochs again, and raises its promise to their ballots as it could have done in those epochs.
func (r *Run) follow(s *seat, e *core.Event) *violation {
	step := proved.Follow{N: s.node, B: ballot(e.Ballot)}
	violated := take(r, step)
	next := r.spec.Commit.At(s.node) + 1
	copiesAgain := e.From == core.NoSeat && next <= s.lostCommit
	if r.waive(LossyRestart, violated != nil && copiesAgain) {
		return r.followInEpochOf(next, step)
	}
	return violated
}

// followInEpochOf takes the step as if the node were in the epoch of instance i.
func (r *Run) followInEpochOf(i proved.Inst, step proved.Follow) *violation {
	epoch := r.spec.Epoch.At(step.N)
	defer r.spec.Epoch.Set(step.N, epoch)
	r.spec.Epoch.Set(step.N, r.configurationAt(i).from)
	return take(r, step)
}

// execute takes the actions that correspond to the event.
func (r *Run) execute(at core.Seat, e *core.Event) *violation {
	s := &r.seats[at]
	n := s.node
	b := ballot(e.Ballot)
	i := proved.Inst(e.Instance)
	v := value(e.ValueHash)
	switch e.Action {
	case core.ActStart:
		return r.writeHardState(s, e, take(r, proved.StartElection{N: n, B: b}))
	case core.ActPromise:
		return r.writeHardState(s, e, take(r, proved.Promise{N: n, B: b}))
	case core.ActFollow:
		return r.writeHardState(s, e, r.follow(s, e))
	case core.ActSwitch:
		return r.writeHardState(s, e, take(r, proved.Switch{N: n, E: i}))
	case core.ActMaster:
		return take(r, proved.BecomeMaster{N: n, Q: r.nodesOf(r.configurationOf(n), e.Quorum), Last: i})
	case core.ActStepDown:
		return take(r, proved.StepDown{N: n})
	case core.ActPropose:
		s.proposed = i
		return r.writeEntry(s, e, take(r, proved.Propose{N: n, I: i, V: v, Top: r.highestReport(n, i, v)}))
	case core.ActAccept:
		return r.writeEntry(s, e, take(r, proved.Accept{N: n, B: b, I: i, V: v}))
	case core.ActSync:
		return r.sync(s, e.Durable)
	case core.ActCommit:
		r.nameVoters(i, r.spec.Value.At(n).At(i))
		return takeWithQuorum(r, n, r.votersFor(n, i), func(q proved.NodeSet) proved.Commit {
			return proved.Commit{N: n, I: i, Q: q}
		})
	case core.ActLearn:
		return take(r, proved.LearnCommit{N: n, B: b, K: i})
	case core.ActTake:
		r.assumeSent(b, i, v)
		return take(r, proved.Take{N: n, B: b, I: i, V: v})
	case core.ActSalvage, core.ActSendLoss, core.ActHearLoss, core.ActMend, core.ActHeal:
		return r.executeRepair(n, e)
	case core.ActInstall:
		return take(r, proved.Install{N: n, K: i})
	case core.ActHandOver:
		return take(r, proved.HandOver{N: n, B: b})
	case core.ActLeaseReq, core.ActGrant, core.ActHold, core.ActRelease, core.ActDrop:
		return r.executeLease(s, e)
	case core.ActAwaitIndex, core.ActAskIndex, core.ActAnswerIndex, core.ActUseIndex, core.ActAwaitVoters, core.ActConfirm,
		core.ActAnswerConfirmed:
		return r.executeRead(n, e)
	default: // the other events change no variable of the specification
		return nil
	}
}

// highestReport returns the highest ballot with which an elector of the master has reported the value
// for the instance, or 0.
func (r *Run) highestReport(master proved.Node, i proved.Inst, v proved.Value) (top proved.Ballot) {
	b := r.spec.Promised.At(master)
	for a := range r.spec.Electors.At(b).All() {
		if r.spec.ReportedValue.At(a).At(b).At(i) == v {
			top = max(top, r.spec.ReportedBallot.At(a).At(b).At(i))
		}
	}
	return top
}

// votersFor returns the voters that have synced the master's proposal for the instance. If they are too
// few, it adds those that have only written it, so that the violated rule names the missing sync.
func (r *Run) votersFor(master proved.Node, i proved.Inst) proved.NodeSet {
	b := r.spec.Promised.At(master)
	c := r.configurationOf(master)
	synced := c.filter(func(a proved.Node) bool { return r.spec.Vote.At(a).At(b).At(i) })
	if c.isMajority(synced) {
		return synced
	}
	return c.filter(func(a proved.Node) bool { return synced.Has(a) || r.spec.UnsyncedVote.At(a).At(b).At(i) })
}

// compareState compares the role, promise and commit index that a node reports with the specification's.
func (r *Run) compareState(at core.Seat, e *core.Event) string {
	n := r.seats[at].node
	sameRole := r.spec.Master.At(n) == (e.Role == core.RoleMaster) && r.spec.Candidate.At(n) == (e.Role == core.RoleCandidate)
	if sameRole && r.spec.Promised.At(n) == ballot(e.Promised) && r.spec.Commit.At(n) == proved.Inst(e.Commit) {
		return ""
	}
	return fmt.Sprintf("n%d %s and is now a %v with promised ballot %v and commit index %d, but the spec expects %s",
		at, describeEvent(e), e.Role, e.Promised, e.Commit, r.describeNode(n))
}
