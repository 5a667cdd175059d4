package oracle

import "github.com/openvstorage/arakoon-go/core"

// CheckRecoveryPoint implements the recovery-keeps check for the counters of a cluster that was recovered
// from g. kept is the number of instances that the survivors' logs hold, and promised is the
// survivor's new promise. The caller compares the contents of the store.
func (g *ChosenLog) CheckRecoveryPoint(r RecoveryPoint, kept int, promised core.Ballot) *Violation {
	term := g.visibleBallot().Round
	switch revision := NewMVCC(g).Newest().Revision(); {
	case r.Genesis.Start != core.Instance(kept):
		return Violated("recovery-keeps", "the recovered cluster starts after instance %d, but the survivors hold %d instances", r.Genesis.Start, kept)
	case r.Revision != 0 && r.Revision <= revision:
		return Violated("recovery-keeps", "the recovered cluster continues at revision %d, but the old one has reached revision %d", r.Revision, revision)
	case promised.Round < term: // the first master of the new cluster uses a round above the promise
		return Violated("recovery-keeps", "the recovered cluster continues in term %d, but the old one has elected a master in term %d", promised.Round, term)
	default:
		return nil
	}
}

// visibleBallot returns the highest ballot in which a master may have served clients. A cluster that is forming has
// served none, so its successor may repeat its terms. That happens if both are recovered within a tenth of a second.
func (g *ChosenLog) visibleBallot() core.Ballot {
	if g.Forming() {
		return g.inherited
	}
	return g.elected
}

// CheckReplaced implements the stays-fenced check for an action of a node that has learned that its
// cluster was replaced. Such a node must not help to choose a value, or learn one that it could then
// acknowledge.
func CheckReplaced(seat core.Seat, action core.Action) *Violation {
	switch action {
	case core.ActStart, core.ActPromise, core.ActMaster, core.ActPropose, core.ActAccept, core.ActCommit, core.ActLearn, core.ActTake,
		core.ActLeaseReq, core.ActGrant, core.ActHold:
		return Violated("stays-fenced", "n%d took the action %v after it had learned that its cluster was replaced", seat, action)
	default:
		return nil
	}
}

// Unmerged returns the first instance at which the node holds a batch of updates that the branch
// successor lacks, or 0 if there is none. commit is the node's commit index. If chosenOnly is set,
// only the values that the node's own branch has chosen count.
func (l *Ledger) Unmerged(successor *ChosenLog, commit core.Instance, chosenOnly bool) core.Instance {
	for i := core.Instance(1); i <= max(commit, l.Last); i++ {
		held, ok := l.held(i, commit)
		chosen, decided := l.log.Chosen(i)
		if !ok || chosenOnly && (!decided || chosen != held) || !l.log.Slots[i].value(held).IsBatch() {
			continue
		}
		if i > successor.Genesis.Start || successor.Slots[i].Digest != held {
			return i
		}
	}
	return 0
}

// UnmergedInStore is like Ledger.Unmerged for a node without a log, whose store has applied the branch
// own through the given instance.
func UnmergedInStore(own, successor *ChosenLog, applied core.Instance) core.Instance {
	empty := Ledger{log: own}
	return empty.Unmerged(successor, applied, true)
}

// CheckJoin implements the true-conflict check for a member of a replaced cluster that sets its
// files aside in order to join the successor. unmerged is the result of Ledger.Unmerged.
func CheckJoin(seat core.Seat, unmerged core.Instance) *Violation {
	if unmerged != 0 {
		return Violated("true-conflict", "n%d set its files aside to join the recovered cluster, which lacks its chosen updates of instance %d", seat, unmerged)
	}
	return nil
}
