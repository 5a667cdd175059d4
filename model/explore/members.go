package explore

import (
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// With Bounds.Replace there is one more node, a learner, that takes the place of a voter. Any master
// may propose that at any moment, whether the learner is ready or not: what a master waits for
// before it does (core/admission.go) is no part of safety. From the entry on, all is the core's doing.

// replacement is what a walk knows about that change.
type replacement struct {
	at     core.Instance // where the disks of the world that is being judged hold it as chosen; 0: nowhere
	behind uint64        // worlds in which the new voters have chosen something
	later  uint64        // the ballots that were asked for behind the boundary, by number
}

// replace offers the change to a master that knows of none.
func (r *run) replace() {
	b, m := &r.e.bounds, r.node.Membership()
	if r.node.FreeSlots() == 0 || m.Instance != 0 {
		return
	}
	in := core.Member{Name: nameOf(b.Nodes)}
	m.Learners, m.Joining, m.Replaces = []core.Member{in}, in.Name, nameOf(b.Replace-1)
	m.Instance = r.node.Commit() + core.Instance(r.node.InFlight()) + 1
	m.LastID++
	in.ID, in.Incarnation = m.LastID, incarnationOf(b.Nodes)
	m.Change = core.Change{From: m.Instance + core.Instance(b.Delta), Removed: m.Replaces, Added: in}
	r.step(core.Propose{Value: core.MembersValue(0, m)})
}

// findChange looks for the first change that the founders have chosen, among the counted votes.
func (e *Explorer) findChange() {
	e.change.at = 0
	for k := range e.bills {
		b := &e.bills[k]
		if e.values[b.value].Kind() == core.KindMembers && (e.change.at == 0 || b.instance < e.change.at) && e.majority(b) {
			e.change.at = b.instance
		}
	}
}

// boundary is the first instance of the new voters, once the change is chosen.
func (e *Explorer) boundary() core.Instance { return e.change.at + core.Instance(e.bounds.Delta) }

// voters returns the seats that decide an instance, by the disks and never by what a node says.
func (e *Explorer) voters(i core.Instance) uint8 {
	if e.change.at == 0 || i < e.boundary() {
		return 1<<e.bounds.Nodes - 1
	}
	return (1<<e.bounds.seats() - 1) &^ (1 << (e.bounds.Replace - 1))
}

// newIDs returns the member ids behind the boundary, by seat.
func (b *Bounds) newIDs() []core.MemberID {
	ids := make([]core.MemberID, b.seats())
	for seat := range ids {
		ids[seat] = core.MemberID(seat + 1)
	}
	ids[b.Replace-1] = 0
	return ids
}

// fewBallots says whether the ballots that were asked for are within the bound, on each side of the boundary.
func (e *Explorer) fewBallots(tried uint64) bool {
	return max(bits.OnesCount64(tried&e.change.later), bits.OnesCount64(tried&^e.change.later)) <= e.bounds.Ballots
}

// countBehind counts a new world if a node there holds an instance behind the boundary as chosen.
// The rule "commit" has seen that it is.
func (e *Explorer) countBehind(w *world) {
	for _, number := range w.machines[:e.bounds.seats()] {
		if p := &e.machines[number].post; p.epoch != 0 && p.commit >= p.epoch {
			e.change.behind++
			return
		}
	}
}
