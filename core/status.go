package core

import "time"

// What a host may look at; none of it is needed to carry Effects out.

// Role returns what the node does at the moment.
func (n *Node) Role() Role { return n.proposer.role }

// Ballot returns the ballot of a candidate or master.
func (n *Node) Ballot() Ballot { return n.proposer.ballot }

// Promised returns the promised ballot, durable or not.
func (n *Node) Promised() Ballot { return n.acceptor.promised }

// Commit returns the commit index, Applied the applied instance, Last the
// highest accepted one.
func (n *Node) Commit() Instance { return n.learner.commit }

// Applied returns the last instance that the state machine has executed.
func (n *Node) Applied() Instance { return n.learner.applied }

// Last returns the highest instance that is held or known chosen.
func (n *Node) Last() Instance { return n.acceptor.last() }

// InFlight returns how many instances a master has proposed and not yet chosen.
func (n *Node) InFlight() int { return len(n.proposer.inFlight) }

// Patience returns how long this node waits for its oldest proposal before it gives up as a
// master: a lease period, and longer after elections that got nothing chosen.
func (n *Node) Patience() time.Duration { return n.stallTimeout() }

// Voter reports whether this incarnation is a voter.
func (n *Node) Voter() bool { return n.identity.member != 0 }

// Cluster returns the cluster's incarnation; zero while blank.
func (n *Node) Cluster() Incarnation {
	if n.identity.genesis == nil {
		return Incarnation{}
	}
	return n.identity.genesis.Cluster
}

// Genesis returns how the cluster began; nil while blank.
func (n *Node) Genesis() *Genesis { return n.identity.genesis }

// Master returns the seat of the master as far as this node knows for sure that
// it may lead now: it holds a lease, or a grant of this node, or said so within a lease
// period to this node, which has no vote. NoSeat if nobody.
func (n *Node) Master() Seat {
	switch {
	case n.proposer.role == RoleMaster:
		if n.now < n.lease.end {
			return n.cfg.Self
		}
		return NoSeat
	case n.now < n.lease.grantEnd && n.proposer.master != NoSeat && n.lease.grant == n.acceptor.promised:
		return n.proposer.master
	case n.now < n.lease.heardMasterUntil && !n.votes():
		return n.lease.heardMaster
	default:
		return NoSeat
	}
}

// Heard returns the highest instance that anybody said is chosen.
func (n *Node) Heard() Instance {
	heard := n.learner.commit
	for k := range n.learner.peers {
		heard = max(heard, n.learner.peers[k].commit)
	}
	return heard
}

// Waits reports whether requests sent to this node now may be answered soon
// though it doesn't lead yet: it is raising its ballot for the clients it had, or stands again
// behind a boundary.
// Not so where others before it got nothing chosen.
func (n *Node) Waits() bool {
	return n.proposer.role == RoleMaster && n.election.failedElections == 0 || len(n.proposer.carried) > 0 && n.now < n.proposer.carriedUntil ||
		n.proposer.role == RoleCandidate && n.proposer.ballot == n.members.resumedBallot
}

// RefusedHistory is the reason of Refused for a peer whose directories are of another
// life of a cluster of the same name.
const RefusedHistory = "another history of this cluster"

// Refused returns how often foreign input was refused, by reason.
func (n *Node) Refused() map[string]uint64 { return n.refusals }
