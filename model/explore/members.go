package explore

import (
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
)

// If Bounds.Replace is set, the cluster has an additional learner that replaces one voter. Any
// master may propose the change at any moment, whether or not the learner is ready, because the
// readiness checks in core/promotion.go are not needed for safety. The explorer only constructs the
// log entry. Everything after that is done by the core.

// replacement tracks the replacement of a voter during a search.
type replacement struct {
	// at is the instance at which the membership change is chosen in the state being checked, or 0
	// if it is not chosen.
	at            core.Instance
	afterBoundary uint64 // number of global states in which the new voters have chosen an entry
	later         uint64 // bit set of the ballots started by the new voters
}

// replace proposes the membership change, provided that the node is a master with a free pipeline
// slot and has not seen a change yet.
func (r *host) replace() {
	b := &r.e.bounds
	m := r.node.Membership()
	if r.node.FreeSlots() == 0 || m.Instance != 0 {
		return
	}
	in := core.Member{Name: nameOf(b.Nodes)}
	m.Learners = []core.Member{in}
	m.Joining = in.Name
	m.Replaces = nameOf(b.Replace - 1)
	m.Instance = r.node.Commit() + core.Instance(r.node.InFlight()) + 1
	m.LastID++
	in.ID = m.LastID
	in.Incarnation = incarnationOf(b.Nodes)
	m.Change = core.Change{From: m.Instance + core.Instance(b.Delta), Removed: m.Replaces, Added: in}
	r.step(core.Propose{Value: core.MembersValue(0, m)})
}

// findChange sets e.change.at to the first instance at which the initial voters have chosen a
// membership change, or to 0 if there is none. It uses the votes tallied in e.voteCounts.
func (e *Explorer) findChange() {
	e.change.at = 0
	for k := range e.voteCounts {
		b := &e.voteCounts[k]
		if e.values[b.value].Kind() == core.KindMembers && (e.change.at == 0 || b.instance < e.change.at) && e.majority(b) {
			e.change.at = b.instance
		}
	}
}

// boundary returns the first instance that the new voters decide. The change must already be
// chosen.
func (e *Explorer) boundary() core.Instance { return e.change.at + core.Instance(e.bounds.Delta) }

// voters returns the bit set of the nodes that decide instance i. It is derived from the votes on
// the disks, not from the membership that any node reports.
func (e *Explorer) voters(i core.Instance) uint8 {
	if e.change.at == 0 || i < e.boundary() {
		return 1<<e.bounds.Nodes - 1
	}
	return (1<<e.bounds.seats() - 1) &^ (1 << (e.bounds.Replace - 1))
}

// firstVoters returns the voters of a cluster in which the given number of nodes vote.
func firstVoters(count int) refine.Voters {
	voters := refine.Voters{LastID: core.MemberID(count)}
	for seat := range count {
		voters.BySeat = append(voters.BySeat, core.Member{ID: core.MemberID(seat + 1), Incarnation: incarnationOf(seat)})
	}
	return voters
}

// newVoters returns the voters after the replacement.
func (b *Bounds) newVoters() refine.Voters {
	voters := firstVoters(b.seats())
	voters.BySeat[b.Replace-1] = core.Member{}
	return voters
}

// withinBallotBound reports whether the old and the new voters have each started at most
// Bounds.Ballots ballots.
func (e *Explorer) withinBallotBound(tried uint64) bool {
	return max(bits.OnesCount64(tried&e.change.later), bits.OnesCount64(tried&^e.change.later)) <= e.bounds.Ballots
}

// countAfterBoundary counts the global state w in the statistics if any of its nodes has committed
// an instance under the new voters. An earlier check has already verified that the instance is
// chosen.
func (e *Explorer) countAfterBoundary(w *globalState) {
	for _, number := range w.nodeStates[:e.bounds.seats()] {
		if p := &e.nodeStates[number].summary; p.epoch != 0 && p.commit >= p.epoch {
			e.change.afterBoundary++
			return
		}
	}
}
