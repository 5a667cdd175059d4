package core

import "time"

// What a host may look at; none of it is needed to carry Effects out.

// Role returns what the node does at the moment.
func (n *Node) Role() Role { return n.pro.role }

// Ballot returns the ballot of a candidate or master.
func (n *Node) Ballot() Ballot { return n.pro.ballot }

// Promised returns the promised ballot, durable or not.
func (n *Node) Promised() Ballot { return n.acc.promised }

// Commit returns the commit index, Applied the applied instance, Last the
// highest accepted one.
func (n *Node) Commit() Instance { return n.lrn.commit }

// Applied returns the last instance that the state machine has executed.
func (n *Node) Applied() Instance { return n.lrn.applied }

// Last returns the highest instance that is held or known chosen.
func (n *Node) Last() Instance { return n.acc.last() }

// InFlight returns how many instances a master has proposed and not yet chosen.
func (n *Node) InFlight() int { return len(n.pro.props) }

// Patience returns how long this node waits for its oldest proposal before it gives up as a
// master: a lease period, and longer after elections that got nothing chosen.
func (n *Node) Patience() time.Duration { return n.patience() }

// Voter reports whether this incarnation is a voter.
func (n *Node) Voter() bool { return n.id.member != 0 }

// Cluster returns the cluster's incarnation; zero while blank.
func (n *Node) Cluster() Incarnation {
	if n.id.genesis == nil {
		return Incarnation{}
	}
	return n.id.genesis.Cluster
}

// Genesis returns how the cluster began; nil while blank.
func (n *Node) Genesis() *Genesis { return n.id.genesis }

// Master returns the seat of the master as far as this node knows for sure that
// it may lead now: it holds a lease, or a grant of this node, or said so within a lease
// period to this node, which has no vote. NoSeat if nobody.
func (n *Node) Master() Seat {
	switch {
	case n.pro.role == RoleMaster:
		if n.now < n.lse.end {
			return n.cfg.Self
		}
		return NoSeat
	case n.now < n.lse.grantEnd && n.pro.master != NoSeat && n.lse.grant == n.acc.promised:
		return n.pro.master
	case n.now < n.lse.heardEnd && !n.votes():
		return n.lse.heard
	default:
		return NoSeat
	}
}

// Heard returns the highest instance that anybody said is chosen.
func (n *Node) Heard() Instance {
	heard := n.lrn.commit
	for k := range n.lrn.peers {
		heard = max(heard, n.lrn.peers[k].commit)
	}
	return heard
}

// Waits reports whether requests sent to this node now may be answered soon
// though it doesn't lead yet: it is raising its ballot for the clients it had, or stands again
// behind a boundary.
// Not so where others before it got nothing chosen.
func (n *Node) Waits() bool {
	return n.pro.role == RoleMaster && n.els.vain == 0 || len(n.pro.left) > 0 && n.now < n.pro.leftUntil ||
		n.pro.role == RoleCandidate && n.pro.ballot == n.mem.resumed
}

// RefusedHistory is the reason of Refused for a peer whose directories are of another
// life of a cluster of the same name.
const RefusedHistory = "another history of this cluster"

// Refused returns how often foreign input was refused, by reason.
func (n *Node) Refused() map[string]uint64 { return n.drop }
