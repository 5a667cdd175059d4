package core

import (
	"fmt"
	"slices"
)

// The log and the network know nodes by name; a process numbers them for itself. Its table
// of seats begins as its configuration file has it, and grows by the names that it learns.
// So no two files need to list the same nodes.

// Peer is one seat of the table, as a host needs it to reach that node.
type Peer struct {
	Name        string
	Address     string      // as the log has it; "": it has none
	Incarnation Incarnation // of the disk that votes under the name; zero: none does
	Member      bool        // the log names it, as a voter or a learner
}

// Peers returns the table, by seat.
func (n *Node) Peers() []Peer {
	peers := make([]Peer, len(n.cfg.Seats))
	for seat, s := range n.cfg.Seats {
		peers[seat].Name = s.Name
		if m := n.members.Find(s.Name); m != nil {
			peers[seat] = Peer{Name: m.Name, Address: m.Address, Incarnation: m.Incarnation, Member: true}
		}
	}
	return peers
}

// NameOf returns the name in a seat of the table.
func (n *Node) NameOf(seat Seat) string { return n.cfg.Seats[seat].Name }

// SeatOf returns the seat of a name, NoSeat if the table doesn't have it.
func (n *Node) SeatOf(name string) Seat {
	for seat := range n.cfg.Seats {
		if n.cfg.Seats[seat].Name == name {
			return Seat(seat)
		}
	}
	return NoSeat
}

// Witness reports whether the log or the configuration file makes a witness of a seat.
func (n *Node) Witness(seat Seat) bool {
	return n.members.witnesses.Has(seat) || n.cfg.Seats[seat].Witness
}

// meet returns the seat of a name, a new one if it had none.
func (n *Node) meet(name string) Seat {
	if seat := n.SeatOf(name); seat != NoSeat {
		return seat
	}
	n.cfg.Seats = slices.Clone(n.cfg.Seats) // the host and copies of this node share it
	seat := n.freeSeat()
	n.cfg.Seats[seat], n.learner.peers[seat] = SeatConfig{Name: name, Learner: true}, peer{}
	n.effects.PeersChanged = true
	return seat
}

// freeSeat adds a seat to the table. If the table is full, it reuses the seat of the non-member that
// has been silent for longest; among equals, the last.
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
		if !taken && (free == NoSeat || n.learner.peers[seat].spoken.heardAt <= n.learner.peers[free].spoken.heardAt) {
			free = seat
		}
	}
	return free
}

// seatMembers acts on the membership that the setting has, or else the genesis: every member
// gets a seat, and the quorums are counted anew.
func (n *Node) seatMembers() {
	n.members.Membership = n.locality.setting.Members
	if n.members.Instance == 0 {
		n.members.Membership = n.identity.genesis.Membership()
	}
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
		n.meet(l.Name)
	}
	n.identity.electionQuorum = Majority(n.identity.voters)
	n.updateQuorum()
	n.effects.PeersChanged = true
}

func (n *Node) seatVoter(v *Member) {
	seat := n.meet(v.Name)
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

// voter returns the voter that has a seat in this epoch, nil if none has.
func (n *Node) voter(seat Seat) *Member { return n.learner.peers[seat].voter }

// ranks turns seats into places in the list of voters, which are the same on all nodes of an epoch.
func (n *Node) ranks(seats SeatSet) (ranks SeatSet) {
	for rank, v := range n.members.Voters {
		if seats.Has(n.SeatOf(v.Name)) {
			ranks = ranks.With(Seat(rank))
		}
	}
	return ranks
}

// Differences lists where the configuration file differs from what the cluster
// goes by; the cluster's word counts.
func (n *Node) Differences() (out []string) {
	g := n.identity.genesis
	if g == nil {
		return nil
	}
	if g.Rule != n.cfg.Rule {
		out = append(out, fmt.Sprintf("quorum_rule: the configuration says %v, the cluster began with %v", n.cfg.Rule, g.Rule))
	}
	for _, s := range n.members.file {
		out = append(out, s.differences(n.members.Voter(s.Name))...)
	}
	for _, v := range n.members.Voters {
		if !slices.ContainsFunc(n.members.file, func(s SeatConfig) bool { return s.Name == v.Name }) {
			out = append(out, v.Name+": a voter that the configuration doesn't list")
		}
	}
	return out
}

// differences compares a node of the file with the voter of its name, nil if there is none.
func (s SeatConfig) differences(v *Member) (out []string) {
	note := func(differs bool, format string, args ...any) {
		if differs {
			out = append(out, s.Name+": the configuration says "+fmt.Sprintf(format, args...))
		}
	}
	if v == nil {
		note(!s.Learner, "voter, the cluster has no such voter")
		return out
	}
	note(s.Learner, "learner, the cluster has it as a voter")
	note(s.Datacentre != v.Datacentre, "datacentre %q, the cluster has %q", s.Datacentre, v.Datacentre)
	note(s.Witness != v.Witness, "witness = %v, the cluster has %v", s.Witness, v.Witness)
	note(s.Address != v.Address && v.Address != "", "address %q, the cluster has %q", s.Address, v.Address)
	return out
}
