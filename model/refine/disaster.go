package refine

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// This file handles the faults that the proof does not cover. It changes the state of the specification
// without an action. The guards and the invariants are still checked afterwards, except as listed here.

// A Waiver is a kind of violation that a [Run] accepts after a fault that the proof does not cover.
type Waiver uint8

// These are all the violations that a Run accepts.
const (
	// LossyRestart is a restart from a damaged disk that recovers less than the node had synced.
	LossyRestart Waiver = iota
	// ForgetfulVoter is a vote of a disk that has lost state, or a later violation of a property that
	// depends on the entries or the synced promise of a node.
	ForgetfulVoter
	// RolledBackMajority is such a vote, or the violation of any property, after a majority was rolled back.
	RolledBackMajority
	// ReusedBallot is the second election of a ballot after such a rollback, or a step of its first use.
	ReusedBallot
)

// waive returns applies, and reports the waiver to the host if that is true.
func (r *Run) waive(w Waiver, applies bool) bool {
	if applies && r.waived != nil {
		r.waived(w)
	}
	return applies
}

// resume lets the seat's disk continue as the given member, although it lacks data that the member had.
func (r *Run) resume(s *seat, member proved.Node) {
	if !r.waive(RolledBackMajority, r.rolledBack) {
		r.forgetful = r.waive(ForgetfulVoter, true)
	}
	// The member's clock must not run backwards, because its ballots identify their requests by it.
	ahead := max(0, r.spec.Clock.At(member)-r.spec.Clock.At(s.node))
	r.copyNode(member, s.node)
	r.spec.Clock.Set(member, r.spec.Clock.At(member)+ahead)
	r.spec.GrantEnd.Set(member, r.spec.GrantEnd.At(member)+ahead)
	s.offset += ahead
	if !r.isMember(s.node) {
		s.spare = s.node
	}
	s.node = member
	r.repeatVotes(member)
}

// RolledBack records that a majority of the disks was rolled back while no node was candidate or master.
func (r *Run) RolledBack() { r.rolledBack = true }

// ballotUse records a ballot that had a master before a rollback made its owner start it again. A node
// that was not rolled back may still hold messages and entries from that use.
type ballotUse struct {
	ballot    proved.Ballot
	epoch     proved.Inst
	proposals proved.Map[proved.Value] // by instance
}

// reuseBallot forgets the election of a ballot that its owner starts again after a rollback.
func (r *Run) reuseBallot(b proved.Ballot) {
	if !r.rolledBack {
		return
	}
	if r.waive(ReusedBallot, r.spec.Elected.At(b)) {
		use := ballotUse{ballot: b, epoch: r.spec.BallotEpoch.At(b), proposals: r.spec.Proposal.At(b).Clone()}
		r.formerUses = append(slices.Clip(r.formerUses), use)
	}
	r.spec.Electors.Set(b, proved.Map[bool]{})
	r.spec.Released.Set(b, false)
	for k := range r.seats {
		n := r.seats[k].node
		if r.spec.Promised.At(n) == b {
			// This node repeats its promise without an event.
			proved.Promise{N: n, B: b}.Apply(&r.spec)
		} else if r.spec.PromiseMade.At(n).At(b) {
			r.spec.PromiseMade.Edit(n).Set(b, false)
		}
	}
}

// formerlyUsedIn reports whether a former use of the ballot belongs to the epoch.
func (r *Run) formerlyUsedIn(b proved.Ballot, epoch proved.Inst) bool {
	return slices.ContainsFunc(r.formerUses, func(use ballotUse) bool { return use.ballot == b && use.epoch == epoch })
}

// takeInAnyUse takes an action of ballot b whose guards hold for the current or a former use of the
// ballot. If there is no such use, it returns the rule that the current use violates. The action must
// not change the epoch or the proposals of the ballot.
func takeInAnyUse[A proved.Action](r *Run, b proved.Ballot, action A) *violation {
	violated := take(r, action)
	if violated == nil {
		return nil
	}
	epoch := r.spec.BallotEpoch.At(b)
	proposals := r.spec.Proposal.At(b).Clone()
	defer func() {
		r.spec.BallotEpoch.Set(b, epoch)
		r.spec.Proposal.Set(b, proposals)
	}()
	for _, use := range r.formerUses {
		if use.ballot != b {
			continue
		}
		r.spec.BallotEpoch.Set(b, use.epoch)
		r.spec.Proposal.Set(b, use.proposals)
		if r.waive(ReusedBallot, attempt(r, action)) {
			return nil
		}
	}
	return violated
}

// recallProposals makes the entries of a restarting node the proposals of their ballots again, if a later use
// of the ballot has replaced them. It returns a function that undoes this.
func (r *Run) recallProposals(step proved.Restart) (undo func()) {
	var current []proved.Accept
	for i, b := range step.Ballots.All() {
		held := step.Values.At(i)
		former := func(use ballotUse) bool { return use.ballot == b && use.proposals.At(i) == held }
		if v := r.spec.Proposal.At(b).At(i); v != held && held != 0 && slices.ContainsFunc(r.formerUses, former) {
			r.waive(ReusedBallot, true)
			current = append(current, proved.Accept{B: b, I: i, V: v})
			r.spec.Proposal.Edit(b).Set(i, held)
		}
	}
	return func() {
		for _, p := range current {
			r.spec.Proposal.Edit(p.B).Set(p.I, p.V)
		}
	}
}

// assumeRecorded gives a restarted node the commit index that its corrupt log has recorded, if RecordCommit could
// not do so. That is the case for a disk that counts as a new node, and for a record of an earlier process.
//
// The ballots of the entries on that disk are unknown, so the node gets the lowest ones that I_Recorded allows.
// After the rollback of a majority there is no such bound, because the entries may come from another branch.
func (r *Run) assumeRecorded(n proved.Node, chosen proved.Inst, replaced bool) {
	s := &r.spec
	if chosen <= max(s.DiskCommit.At(n), s.Commit.At(n)) {
		return
	}
	r.waive(LossyRestart, !replaced)
	for i := max(s.DiskCommit.At(n), s.Snapshot.At(n)) + 1; i <= chosen && !r.rolledBack; i++ {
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
	proposal := s.Proposal.At(b).At(i)
	// A reused ballot may have replaced its earlier proposal of the chosen value, which other nodes can still copy.
	replaced := r.rolledBack && proposal != 0 && proposal != v && s.Chosen.At(i) == v
	if s.Lowest.At(i) == 0 || b < s.Lowest.At(i) || proposal != v && !r.waive(ReusedBallot, replaced) {
		return
	}
	if !r.waive(RolledBackMajority, r.rolledBack) {
		r.waive(LossyRestart, true)
	}
	s.SentEntry.Edit(b).Set(i, v)
}

// branch is the part of a Run that depends on the chosen values. The nodes and their messages are common
// to all branches, so a node can act on a message from another branch, and all guards still apply.
type branch struct {
	decided        proved.Inst
	chosen         proved.Map[proved.Value]
	lowest         proved.Map[proved.Ballot]
	lastEpoch      proved.Inst
	epochEnd       proved.Map[proved.Inst]
	voters         proved.Map[proved.Value]
	fence          proved.Map[proved.Ballot]
	sentEntry      proved.Map[proved.Map[proved.Value]]
	sentValue      proved.Map[proved.Value]
	sentCommit     proved.Inst
	configurations []configuration
	members        proved.Map[proved.Node]
}

// branches holds the branches of a Run that has forked. They are numbered from 0.
type branches struct {
	all []branch
	// current is the branch that the Run holds. Its element of all is unused.
	current int
	ofSeat  []int
}

// exchange swaps b with the branch that the Run holds.
func (r *Run) exchange(b *branch) {
	s := &r.spec
	s.Decided, b.decided = b.decided, s.Decided
	s.Chosen, b.chosen = b.chosen, s.Chosen
	s.Lowest, b.lowest = b.lowest, s.Lowest
	s.LastEpoch, b.lastEpoch = b.lastEpoch, s.LastEpoch
	s.EpochEnd, b.epochEnd = b.epochEnd, s.EpochEnd
	s.Voters, b.voters = b.voters, s.Voters
	s.Fence, b.fence = b.fence, s.Fence
	s.SentEntry, b.sentEntry = b.sentEntry, s.SentEntry
	s.SentValue, b.sentValue = b.sentValue, s.SentValue
	s.SentCommit, b.sentCommit = b.sentCommit, s.SentCommit
	r.configurations, b.configurations = b.configurations, r.configurations
	r.members, b.members = b.members, r.members
}

// Enter selects the branch to which [Run.AddConfiguration] applies, until the next step.
func (r *Run) Enter(number int) {
	if b := r.branches; b != nil && b.current != number {
		r.exchange(&b.all[b.current])
		r.exchange(&b.all[number])
		b.current = number
	}
}

func (r *Run) enterBranchOf(at core.Seat) {
	if r.branches != nil {
		r.Enter(r.branches.ofSeat[at])
	}
}

// Move makes the further steps of the seat part of the given branch, which must contain every value that
// the seat has committed. All seats start in branch 0.
func (r *Run) Move(at core.Seat, number int) {
	if r.branches != nil {
		r.branches.ofSeat[at] = number
	}
}

// Fork adds a branch that has the values of the branch parent up to the instance shared, and no later
// ones. It returns the number of the new branch. Copies of the Run share its branches, and
// must therefore stay in the current one.
func (r *Run) Fork(parent int, shared core.Instance) int {
	if r.branches == nil {
		r.branches = &branches{all: make([]branch, 1), ofSeat: make([]int, len(r.seats))}
	}
	r.Enter(parent)
	r.rolledBack = true
	r.unknownEntries = true
	s := &r.spec
	b := branch{decided: min(s.Decided, proved.Inst(shared)), chosen: s.Chosen.Clone(), lowest: s.Lowest.Clone(),
		voters: s.Voters.Clone(), fence: s.Fence.Clone(), sentValue: s.SentValue.Clone()}
	b.sentCommit = min(s.SentCommit, b.decided)
	for i := b.decided + 1; i <= s.Decided; i++ {
		b.chosen.Set(i, 0)
		b.lowest.Set(i, 0)
	}
	for sent, entries := range s.SentEntry.All() {
		for i, v := range entries.All() {
			if i <= b.decided {
				b.sentEntry.Edit(sent).Set(i, v)
			}
		}
	}
	for _, c := range r.configurations {
		if c.at > proved.Inst(shared) {
			break // the new branch may give the later IDs to other disks
		}
		b.configurations = append(b.configurations, c)
		if c.value != 0 {
			b.epochEnd.Set(b.lastEpoch, c.from)
			b.lastEpoch = c.from
		}
		for _, id := range c.ids {
			b.members.Set(int64(id), r.members.At(int64(id)))
		}
	}
	r.branches.all = append(r.branches.all, b)
	return len(r.branches.all) - 1
}

// StartAfter turns an initial Run into that of a recovered cluster, which starts with the given commit
// index. ids is as for [Run.AddConfiguration].
func (r *Run) StartAfter(commit core.Instance, ids []core.MemberID) {
	r.inherited = proved.Inst(commit)
	r.spec.Decided = r.inherited
	r.spec.SentCommit = r.inherited
	r.configurations = nil
	r.members = proved.Map[proved.Node]{}
	r.addConfiguration(0, 0, ids)
}
