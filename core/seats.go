package core

import (
	"cmp"
	"fmt"
	"slices"
)

// The log and the network identify nodes by name, but each process refers to them by an index into
// its own peer table (a Seat). The table initially contains the nodes in the configuration file,
// and grows as the process encounters new names. The configuration files of different nodes
// therefore do not have to list the same nodes.

// Peer is an entry in the peer table. It contains the information that the host needs to connect to
// the node.
type Peer struct {
	Name        string
	Address     string      // address in the membership or from a call, or "" if there is none or FileOnly is set
	Incarnation Incarnation // disk with which the member votes or has been admitted, or zero if there is none
	Member      bool        // the node is a voter or learner in the membership
	// FileOnly restricts connections in both directions to the address in the configuration file.
	// See Node.Relocated.
	FileOnly bool
}

// Peers returns a copy of the peer table, indexed by Seat.
func (n *Node) Peers() []Peer {
	peers := make([]Peer, len(n.cfg.Seats))
	relocated := n.Relocated()
	for seat, s := range n.cfg.Seats {
		peers[seat].Name = s.Name
		if m := n.members.Find(s.Name); m != nil {
			peers[seat] = Peer{Name: m.Name, Address: m.Address, Incarnation: cmp.Or(m.Incarnation, m.Joined), Member: true}
		}
		calledFrom := n.learner.peers[seat].calledFrom
		peers[seat].Address = cmp.Or(peers[seat].Address, calledFrom)
		if relocated {
			peers[seat].Address = calledFrom
			peers[seat].FileOnly = calledFrom == ""
		}
	}
	return peers
}

// NameOf returns the name of the node at the given index in the peer table.
func (n *Node) NameOf(seat Seat) string { return n.cfg.Seats[seat].Name }

// SeatOf returns the index of the named node in the peer table, or NoSeat if the name is not in the
// table.
func (n *Node) SeatOf(name string) Seat {
	for seat := range n.cfg.Seats {
		if n.cfg.Seats[seat].Name == name {
			return Seat(seat)
		}
	}
	return NoSeat
}

// Witness reports whether the given node is a witness according to either the membership or the
// configuration file.
func (n *Node) Witness(seat Seat) bool {
	return n.members.witnesses.Has(seat) || n.cfg.Seats[seat].Witness
}

// ensureSeat returns the index of the named node in the peer table, adding the node if necessary.
func (n *Node) ensureSeat(name string) Seat {
	if seat := n.SeatOf(name); seat != NoSeat {
		return seat
	}
	n.cfg.Seats = slices.Clone(n.cfg.Seats) // the slice is shared with the host and with clones of this Node
	seat := n.freeSeat()
	assert(n.voter(seat) == nil, "the seat of a voter is never reused")
	n.cfg.Seats[seat] = SeatConfig{Name: name, Learner: true}
	n.learner.peers[seat] = peer{}
	n.effects.PeersChanged = true
	return seat
}

// freeSeat returns an index for a new entry in the peer table. If the table is full, it reuses the
// entry of the non-member that has been silent for the longest time. Ties go to the highest index.
func (n *Node) freeSeat() Seat {
	if len(n.cfg.Seats) < MaxSeats {
		n.cfg.Seats = append(n.cfg.Seats, SeatConfig{})
		n.learner.peers = append(n.learner.peers, peer{})
		if n.proposer.role == RoleMaster {
			n.proposer.progress = append(n.proposer.progress, progress{})
		}
		return Seat(len(n.cfg.Seats) - 1)
	}
	free := NoSeat
	for seat := range Seat(MaxSeats) {
		taken := seat == n.cfg.Self || n.members.Find(n.NameOf(seat)) != nil
		if !taken && (free == NoSeat || n.learner.peers[seat].protocol.seenAt <= n.learner.peers[free].protocol.seenAt) {
			free = seat
		}
	}
	return free
}

// seatMembers puts the current membership into effect. It adds all members to the peer table and
// recomputes the quorums.
func (n *Node) seatMembers() {
	n.members.Membership = n.locality.setting.Members
	if n.members.Instance == 0 {
		n.members.Membership = n.identity.genesis.Membership()
	}
	n.members.heldID = n.heldID()
	n.identity.member = 0
	n.identity.voters = 0
	n.identity.otherVoters = nil
	n.members.witnesses = 0
	for seat := range n.learner.peers {
		n.learner.peers[seat].voter = nil
	}
	for k := range n.members.Voters {
		n.seatVoter(&n.members.Voters[k])
	}
	for _, l := range n.members.Learners {
		n.ensureSeat(l.Name)
	}
	assert(n.identity.voters.Len() == len(n.members.Voters), "every voter has a seat of its own")
	n.identity.electionQuorum = Majority(n.identity.voters)
	n.updateQuorum()
	n.effects.PeersChanged = true
}

func (n *Node) seatVoter(v *Member) {
	seat := n.ensureSeat(v.Name)
	n.learner.peers[seat].voter = v
	n.identity.voters = n.identity.voters.With(seat)
	if v.Witness {
		n.members.witnesses = n.members.witnesses.With(seat)
	}
	switch {
	case seat != n.cfg.Self && !v.Incarnation.IsZero():
		n.identity.otherVoters = append(n.identity.otherVoters, seat)
	case seat == n.cfg.Self && v.Incarnation == n.cfg.Incarnation:
		n.identity.member = v.ID
	}
}

// voter returns the membership entry of the given peer, or nil if the peer is not a voter in the
// current epoch.
func (n *Node) voter(seat Seat) *Member { return n.learner.peers[seat].voter }

// ranks converts a set of peer table indexes into a set of positions in the sorted list of voters.
// Unlike peer table indexes, these positions are the same on all nodes in an epoch.
func (n *Node) ranks(seats SeatSet) (ranks SeatSet) {
	for rank, v := range n.members.Voters {
		if seats.Has(n.SeatOf(v.Name)) {
			ranks = ranks.With(Seat(rank))
		}
	}
	return ranks
}

// Differences describes how the configuration file disagrees with the cluster's quorum rule, and with
// the datacentres and witnesses among its voters. Quorums always follow the cluster's values. However,
// a node counts as a witness if either source marks it as one.
//
// Changed members and addresses are not differences, because a running node follows such changes.
func (n *Node) Differences() (out []string) {
	g := n.identity.genesis
	if g == nil {
		return nil
	}
	if g.Rule != n.cfg.Rule {
		out = append(out, fmt.Sprintf("quorum_rule: the configuration specifies %v, but the cluster was bootstrapped with %v", n.cfg.Rule, g.Rule))
	}
	if n.learner.commit == 0 && n.CatchingUp() {
		return out // the node knows only the initial voters, for example while it fetches a snapshot
	}
	for _, s := range n.members.configured {
		if v := n.members.Voter(s.Name); v != nil {
			out = append(out, s.differences(v)...)
		}
	}
	return out
}

// differences describes how the configured node s differs from v, the voter with the same name.
func (s SeatConfig) differences(v *Member) (out []string) {
	note := func(differs bool, format string, args ...any) {
		if differs {
			out = append(out, s.Name+": the configuration specifies "+fmt.Sprintf(format, args...))
		}
	}
	note(s.Datacentre != v.Datacentre, "datacentre %q, but the cluster has %q", s.Datacentre, v.Datacentre)
	note(s.Witness != v.Witness, "witness = %v, but the cluster has %v", s.Witness, v.Witness)
	return out
}
