package refine

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// nobody is the owner of ballot 0. It takes no steps.
const nobody proved.Node = 0

// configuration describes the voters of one epoch.
type configuration struct {
	at, from proved.Inst  // instance of the change, and first instance of the epoch
	value    proved.Value // value of the change, or 0 until a master commits it
	ids      []core.MemberID
	voters   []proved.Node
	quorums  []proved.NodeSet // all majorities of the voters
}

func (c *configuration) memberAt(at core.Seat) core.MemberID {
	if int(at) >= len(c.ids) {
		return 0
	}
	return c.ids[at]
}

func (c *configuration) isMajority(q proved.NodeSet) bool { return 2*q.Len() > len(c.voters) }

// filter returns the voters that satisfy keep.
func (c *configuration) filter(keep func(proved.Node) bool) (q proved.NodeSet) {
	for _, a := range c.voters {
		if keep(a) {
			q = q.With(a)
		}
	}
	return q
}

// AddConfiguration records a change of voters that was chosen at the instance at, and takes effect at the
// instance from. ids holds the member ID of each seat, or 0 for a seat that does not vote. Adding the same
// change again has no effect.
func (r *Run) AddConfiguration(at, from core.Instance, ids []core.MemberID) {
	if proved.Inst(from) > r.configurations[len(r.configurations)-1].from {
		r.addConfiguration(proved.Inst(at), proved.Inst(from), ids)
	}
}

// addConfiguration also identifies each new member with the disk that its seat has now.
func (r *Run) addConfiguration(at, from proved.Inst, ids []core.MemberID) {
	c := configuration{at: at, from: from, ids: slices.Clone(ids)}
	for k, id := range ids {
		if id == 0 {
			continue
		}
		if r.members.At(int64(id)) == nobody {
			r.members.Set(int64(id), r.seats[k].node)
		}
		c.voters = append(c.voters, r.members.At(int64(id)))
	}
	for subset := range 1 << len(c.voters) {
		q := c.filter(func(a proved.Node) bool { return subset>>slices.Index(c.voters, a)&1 != 0 })
		if c.isMajority(q) {
			c.quorums = append(c.quorums, q)
		}
	}
	r.configurations = append(slices.Clip(r.configurations), c)
}

// nameVoters records that the value is committed at the instance, in case it changes the voters.
func (r *Run) nameVoters(i proved.Inst, v proved.Value) {
	if k := r.changeAt(i); k > 0 && r.configurations[k].value == 0 {
		r.configurations = slices.Clone(r.configurations)
		r.configurations[k].value = v
	}
}

// changeAt returns the index of the configuration that was chosen at the instance, or 0.
func (r *Run) changeAt(i proved.Inst) int {
	k := len(r.configurations) - 1
	for k > 0 && r.configurations[k].at != i {
		k--
	}
	return k
}

// configurationOf returns the configuration of the node's epoch.
func (r *Run) configurationOf(n proved.Node) *configuration {
	return r.configurationAt(r.spec.Epoch.At(n))
}

// configurationAt returns the configuration of the epoch that contains instance i.
func (r *Run) configurationAt(i proved.Inst) *configuration {
	k := len(r.configurations) - 1
	for r.configurations[k].from > i {
		k--
	}
	return &r.configurations[k]
}

// nodesOf returns the voters that have the given seats, and the current disks of the other seats.
func (r *Run) nodesOf(c *configuration, seats core.SeatSet) (q proved.NodeSet) {
	for k := range r.seats {
		if !seats.Has(core.Seat(k)) {
			continue
		}
		n := r.seats[k].node
		if id := c.memberAt(core.Seat(k)); id != 0 {
			n = r.members.At(int64(id))
		}
		q = q.With(n)
	}
	return q
}

func (r *Run) isMember(n proved.Node) bool {
	for _, member := range r.members.All() {
		if member == n {
			return true
		}
	}
	return false
}

func (r *Run) newNode() proved.Node {
	r.lastNode++
	r.spec.MentionNode(r.lastNode)
	return r.lastNode
}

// Wipe records that the seat's disk has been replaced, by an empty one or by any other.
func (r *Run) Wipe(at core.Seat) {
	s := &r.seats[at]
	r.replaceNode(s)
	*s = seat{node: s.node, spare: s.spare, highestCommit: s.highestCommit, replaced: true}
}

// replaceNode gives the seat a node in the initial state. A member that has made a promise keeps its
// state and takes no further steps. Any other node has never voted, so its state can be discarded.
func (r *Run) replaceNode(s *seat) {
	attempt(r, proved.StepDown{N: s.node})
	if r.isMember(s.node) && r.spec.Promised.At(s.node) != 0 {
		s.node = s.spare
		s.spare = nobody
	}
	if s.node == nobody {
		s.node = r.newNode()
	}
	r.copyNode(s.node, nobody)
}

// copyNode overwrites the memory, disk and clock of a node with those of another. It leaves the messages
// that the node has sent unchanged.
func (r *Run) copyNode(to, from proved.Node) {
	s := &r.spec
	for _, variable := range []*proved.Map[int64]{&s.Promised, &s.Commit, &s.Epoch, &s.DiskPromise, &s.DiskEpoch, &s.DiskPeriod,
		&s.DiskCommit, &s.Snapshot, &s.Clock, &s.Grant, &s.GrantEnd} {
		variable.Set(to, variable.At(from))
	}
	for _, variable := range []*proved.Map[proved.Map[int64]]{&s.Accepted, &s.Value, &s.DiskBallot} {
		variable.Set(to, variable.At(from))
	}
}

// constants implements proved.Constants with the facts that the run has revealed so far.
type constants Run

func (c *constants) Owner(b proved.Ballot) proved.Node {
	return c.members.At(int64(coreBallot(b).Member))
}

func (c *constants) Period(b proved.Ballot) proved.Time { return c.periods.At(b) }

func (c *constants) Delta() proved.Inst { return c.delta }

func (c *constants) Boundary(i proved.Inst, v proved.Value) proved.Inst {
	if change := &c.configurations[(*Run)(c).changeAt(i)]; change.value == v {
		return change.from
	}
	return 0
}

func (c *constants) Quorums(v proved.Value) []proved.NodeSet {
	for k := range c.configurations {
		if c.configurations[k].value == v {
			return c.configurations[k].quorums
		}
	}
	return nil
}
