package refine

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// This file handles the faults that the proof does not cover. It changes the state of the specification
// without an action. The guards and the invariants are still checked afterwards, except as listed here.
// A Run cannot follow a cluster through the rollback of a majority.

// A Waiver is a kind of violation that a [Run] accepts after a fault that the proof does not cover.
type Waiver uint8

// These are all the violations that a Run accepts.
const (
	// LossyRestart is a restart from a damaged disk that recovers less than the node had synced.
	LossyRestart Waiver = iota
	// ForgetfulVoter is a vote of a disk that has lost state, or a later violation of a property that
	// depends on the entries or the synced promise of a node.
	ForgetfulVoter
)

// waive returns applies, and reports the waiver to the host if that is true.
func (r *Run) waive(w Waiver, applies bool) bool {
	if applies && r.waived != nil {
		r.waived(w)
	}
	return applies
}

// resume treats the seat's disk as the voter with the same identity again, if the disk has counted as another node
// so far. If that voter has made a promise, the disk must have been rolled back or corrupted, and so lacks data.
func (r *Run) resume(at core.Seat) {
	s := &r.seats[at]
	member := r.currentVoter(at).node
	if member == nobody || member == s.node {
		return
	}
	if r.spec.Promised.At(member) != 0 {
		if !r.waive(ForgetfulVoter, s.mayForget) {
			return
		}
		r.forgetful = true
	}
	// The member's clock must not run backwards, because its ballots identify their requests by it.
	ahead := max(0, r.spec.Clock.At(member)-r.spec.Clock.At(s.node))
	r.copyNode(member, s.node)
	r.spec.Clock.Set(member, r.spec.Clock.At(member)+ahead)
	r.spec.GrantEnd.Set(member, r.spec.GrantEnd.At(member)+ahead)
	s.offset += ahead
	if !r.wasAdmitted(s.node) {
		s.spare = s.node
	}
	s.node = member
	r.repeatVotes(member)
}

// assumeRecorded gives a restarted node the commit index that its corrupt log has recorded, if RecordCommit could
// not do so. That is the case for a disk that counts as a new node, and for a record of an earlier process.
//
// The ballots of the entries on that disk are unknown, so the node gets the lowest ones that I_Recorded allows.
func (r *Run) assumeRecorded(n proved.Node, chosen proved.Inst, replaced bool) {
	s := &r.spec
	if chosen <= max(s.DiskCommit.At(n), s.Commit.At(n)) {
		return
	}
	r.waive(LossyRestart, !replaced)
	for i := max(s.DiskCommit.At(n), s.Snapshot.At(n)) + 1; i <= chosen; i++ {
		s.DiskBallot.Edit(n).Set(i, max(s.DiskBallot.At(n).At(i), s.Lowest.At(i)))
	}
	s.DiskCommit.Set(n, chosen)
}

// assumeSent counts an entry as sent if it may come from a log whose entries the specification does not know. The
// entry must have the chosen value, and a ballot that has proposed it and is not below the one that committed it.
func (r *Run) assumeSent(b proved.Ballot, i proved.Inst, v proved.Value) {
	s := &r.spec
	if !r.unknownEntries || s.SentEntry.At(b).At(i) == v {
		return
	}
	if s.Lowest.At(i) == 0 || b < s.Lowest.At(i) || s.Proposal.At(b).At(i) != v {
		return
	}
	r.waive(LossyRestart, true)
	s.SentEntry.Edit(b).Set(i, v)
}

// StartAfter turns an initial Run into that of a recovered cluster, which starts with the given commit
// index.
func (r *Run) StartAfter(commit core.Instance) {
	r.inherited = proved.Inst(commit)
	r.spec.Decided = r.inherited
	r.spec.SentCommit = r.inherited
}
