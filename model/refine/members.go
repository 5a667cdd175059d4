package refine

import (
	"cmp"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// The constant nobody identifies a node that stays in the initial state.
const nobody proved.Node = 0

// Voters describes a set of voters as the cluster has recorded it.
type Voters struct {
	// BySeat holds the voter of each seat, or the zero Member. Only the ID and the Incarnation are used.
	BySeat []core.Member
	// LastID is the highest member ID that has been assigned.
	LastID core.MemberID
}

// configuration describes the voters of one epoch.
type configuration struct {
	at, from proved.Inst  // instance of the change, and first instance of the epoch
	value    proved.Value // value of the change, or 0 until a master commits it
	lastID   core.MemberID
	bySeat   []voter // holds the zero voter for a seat that does not vote
	voters   []proved.Node
	quorums  []proved.NodeSet // all majorities of the voters
}

// voter is a disk that a configuration names, and the node of the specification that stands for it.
type voter struct {
	id   core.MemberID
	disk core.Incarnation
	node proved.Node
}

func (c *configuration) voterAt(at core.Seat) voter {
	if int(at) >= len(c.bySeat) {
		return voter{}
	}
	return c.bySeat[at]
}

// memberOf returns the member ID of node n, or 0 if it is not a voter.
func (c *configuration) memberOf(n proved.Node) core.MemberID {
	for k := range c.bySeat {
		if c.bySeat[k].node == n {
			return c.bySeat[k].id
		}
	}
	return 0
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

// Bootstrap sets the initial voters, and the number of instances after which a change of voters takes effect. It must
// be called before the first election. The specification assumes that all nodes agree on both.
func (r *Run) Bootstrap(voters Voters, delta core.Instance) {
	r.delta = proved.Inst(delta)
	r.configurations = nil
	r.addConfiguration(0, 0, voters)
}

// AddConfiguration records a change of voters that was chosen at the instance at, and takes effect at the
// instance from. Adding the same change again has no effect.
func (r *Run) AddConfiguration(at, from core.Instance, voters Voters) {
	if proved.Inst(at) > r.configurations[len(r.configurations)-1].at {
		r.addConfiguration(proved.Inst(at), proved.Inst(from), voters)
	}
}

func (r *Run) addConfiguration(at, from proved.Inst, voters Voters) {
	c := configuration{at: at, from: from, lastID: voters.LastID, bySeat: make([]voter, len(voters.BySeat))}
	for k, m := range voters.BySeat {
		if m.ID != 0 {
			c.bySeat[k] = voter{id: m.ID, disk: m.Incarnation, node: r.nodeOfVoter(core.Seat(k), m)}
			c.voters = append(c.voters, c.bySeat[k].node)
		}
	}
	for subset := range 1 << len(c.voters) {
		q := c.filter(func(a proved.Node) bool { return subset>>slices.Index(c.voters, a)&1 != 0 })
		if c.isMajority(q) {
			c.quorums = append(c.quorums, q)
		}
	}
	r.configurations = append(slices.Clip(r.configurations), c)
}

// nodeOfVoter returns the node for a voter of a new configuration. A voter that stays keeps its node, even if an
// older copy of its disk is in use. A new voter is the disk with the recorded identity, wherever that disk is now.
func (r *Run) nodeOfVoter(at core.Seat, m core.Member) proved.Node {
	last := r.lastVoterWith(at, m.Incarnation)
	switch s := &r.seats[at]; {
	case last.id == m.ID:
		return last.node
	case s.disk == m.Incarnation && !s.disk.IsZero():
		return s.node
	case last.node != nobody:
		return last.node
	default:
		return r.newNode()
	}
}

// lastVoterWith returns the latest voter that had the given disk, or the zero voter. A voter that was absent at the
// bootstrap has no disk, and is identified by its seat.
func (r *Run) lastVoterWith(at core.Seat, disk core.Incarnation) voter {
	for _, c := range slices.Backward(r.configurations) {
		for k, v := range c.bySeat {
			if v.id != 0 && v.disk == disk && (!disk.IsZero() || core.Seat(k) == at) {
				return v
			}
		}
	}
	return voter{}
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
		q = q.With(cmp.Or(c.voterAt(core.Seat(k)).node, r.seats[k].node))
	}
	return q
}

// currentVoter returns the voter that has the seat's disk in the seat's epoch, or the zero voter.
func (r *Run) currentVoter(at core.Seat) voter {
	s := &r.seats[at]
	if v := r.configurationOf(s.node).voterAt(at); v.disk == s.disk {
		return v
	}
	return voter{}
}

// wasAdmitted reports whether any configuration names the node as a voter.
func (r *Run) wasAdmitted(n proved.Node) bool {
	return slices.ContainsFunc(r.configurations, func(c configuration) bool { return c.memberOf(n) != 0 })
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

// replaceNode gives the seat a node in the initial state. A node that has been admitted keeps its state, because its
// disk may return. Any other node has never voted, so its state can be discarded.
func (r *Run) replaceNode(s *seat) {
	attempt(r, proved.StepDown{N: s.node})
	if r.wasAdmitted(s.node) {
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

func (c *constants) Owner(b proved.Ballot) proved.Member { return proved.Member(coreBallot(b).Member) }

func (c *constants) Period(b proved.Ballot) proved.Time { return c.periods.At(b) }

func (c *constants) Delta() proved.Inst { return c.delta }

func (c *constants) Boundary(i proved.Inst, v proved.Value) proved.Inst {
	if change := &c.configurations[(*Run)(c).changeAt(i)]; change.value == v {
		return change.from
	}
	return 0
}

func (c *constants) MemberOf(v proved.Value, n proved.Node) proved.Member {
	return proved.Member(c.namedBy(v).memberOf(n))
}

func (c *constants) LastMember(v proved.Value) proved.Member {
	return proved.Member(c.namedBy(v).lastID)
}

func (c *constants) Quorums(v proved.Value) []proved.NodeSet { return c.namedBy(v).quorums }

// noVoters is the configuration that a value names if it does not change the voters.
var noVoters configuration

func (c *constants) namedBy(v proved.Value) *configuration {
	for k := range c.configurations {
		if c.configurations[k].value == v {
			return &c.configurations[k]
		}
	}
	return &noVoters
}
