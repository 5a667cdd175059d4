package refine

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// recordCommit takes the action RecordCommit for the instance up to which a restarting node has found its corrupt
// log to be chosen. The implementation reports no event when it records a commit index, so the action is taken
// only when a restart reveals the record.
//
// An earlier process with a higher commit index may have written the record. The action is then no longer enabled,
// and the caller must use assumeRecorded.
func (r *Run) recordCommit(s *seat, chosen proved.Inst) *violation {
	if chosen <= r.spec.DiskCommit.At(s.node) {
		return nil
	}
	violated := take(r, proved.RecordCommit{N: s.node, K: chosen})
	if chosen <= s.highestCommit {
		return nil
	}
	return violated
}

// withUnreadEntries adds the entries up to the instance chosen that a starting node has not read yet. They count as
// lost until the node salvages or replaces them.
func (r *Run) withUnreadEntries(step proved.Restart, chosen proved.Inst) proved.Restart {
	step.Ballots = step.Ballots.Clone()
	for i := step.K + 1; i <= chosen; i++ {
		if step.Ballots.At(i) == 0 {
			step.Ballots.Set(i, r.spec.DiskBallot.At(step.N).At(i))
		}
	}
	return step
}

// markLostBatch adds the entries that a lost batch may have held beyond the known ones, with the promise as the bound on
// their ballots. The node may suspect any later instance, but those without a possible proposal need no entry.
func (r *Run) markLostBatch(step *proved.Restart, restarted *core.Event) {
	through := min(proved.Inst(restarted.LostThrough), r.spec.Decided+r.delta)
	for i := max(step.K, proved.Inst(restarted.Chosen)) + 1; i <= through; i++ {
		if step.Ballots.At(i) == 0 {
			step.Ballots.Set(i, step.B)
		}
	}
}

// executeRepair takes the action for a step of a repair.
func (r *Run) executeRepair(n proved.Node, e *core.Event) *violation {
	b := ballot(e.Ballot)
	i := proved.Inst(e.Instance)
	switch e.Action {
	case core.ActSalvage:
		return take(r, proved.Salvage{N: n, B: b, I: i, V: value(e.ValueHash)})
	case core.ActSendLoss:
		return take(r, proved.SendLoss{N: n, I: i, B: b})
	case core.ActHearLoss:
		return take(r, proved.HearLoss{N: n, I: i, B: b})
	case core.ActHeal:
		return take(r, proved.Heal{N: n, B: b, K: i})
	default:
		// The log keeps an intact entry of a higher ballot.
		violated := take(r, proved.Mend{N: n, B: max(b, r.spec.Accepted.At(n).At(i)), I: i})
		attempt(r, proved.Send{N: n, I: i})
		return violated
	}
}

// reliesOnVote reports whether an ActHearLoss is valid only because the node is in every quorum.
func (r *Run) reliesOnVote(n proved.Node, e *core.Event) bool {
	return r.spec.Accepted.At(n).At(proved.Inst(e.Instance)) < ballot(e.Ballot)
}
