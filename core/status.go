package core

import (
	"fmt"
	"strings"
	"time"
)

// What a host may look at; none of it is needed to carry Effects out.

// Role returns what the node does at the moment.
func (n *Node) Role() Role { return n.proposer.role }

// Ballot returns the ballot of a candidate or master.
func (n *Node) Ballot() Ballot { return n.proposer.ballot }

// Promised returns the promised ballot, durable or not.
func (n *Node) Promised() Ballot { return n.acceptor.promised }

// Commit returns the commit index.
func (n *Node) Commit() Instance { return n.learner.commit }

// Applied returns the last instance that the state machine has executed.
func (n *Node) Applied() Instance { return n.learner.applied }

// Last returns the highest instance that is held or known chosen.
func (n *Node) Last() Instance { return n.acceptor.last() }

// InFlight returns how many instances a master has proposed and not yet chosen.
func (n *Node) InFlight() int { return len(n.proposer.inFlight) }

// StallTimeout returns how long this node waits for its oldest proposal before it gives up as a
// master: a lease period, and longer after elections that got nothing chosen.
func (n *Node) StallTimeout() time.Duration { return n.stallTimeout() }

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

// Master returns the seat of the master or NoSeat. That is this node while it holds a lease, or the
// node that has its grant. A node without a vote names the master that it heard within the last
// lease period.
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

// MasterUntil returns until when Master names the same node if no message comes; 0 if it names none.
func (n *Node) MasterUntil() Time {
	switch {
	case n.Master() == NoSeat:
		return 0
	case n.proposer.role == RoleMaster:
		return n.lease.end
	case n.votes():
		return n.lease.grantEnd
	default:
		return max(n.lease.grantEnd, n.lease.heardMasterUntil)
	}
}

// ProgressUntil returns until when an update can be expected to be chosen: while a majority has
// answered one of the last two heartbeats, or, on another node, while one of them has arrived. The
// lease would say so for a whole period after the last other voter has gone.
func (n *Node) ProgressUntil() Time {
	if n.Master() == NoSeat || n.proposer.role == RoleMaster && (n.LeaseEnd() == 0 || !n.electionQuorum().Met(n.votesLeft())) {
		return 0
	}
	return n.MasterUntil().Add(-3 * n.cfg.LeasePeriod / 5)
}

// LastHeard returns the last instance that a node holds, as far as this one has heard; 0: it hasn't.
// A master hears of all nodes, the others mostly of the master.
func (n *Node) LastHeard(seat Seat) Instance {
	switch p := &n.learner.peers[seat]; {
	case seat == n.cfg.Self:
		return n.learner.commit
	case n.hasApplicant(seat):
		return p.applicant.Applied
	case n.proposer.role != RoleMaster:
		return p.commit
	case p.voter == nil:
		return p.applicant.Applied
	default:
		return min(max(p.commit, n.proposer.progress[seat].match), n.learner.commit)
	}
}

// HeardCommit returns the highest instance that anybody said is chosen.
func (n *Node) HeardCommit() Instance {
	heard := n.learner.commit
	for k := range n.learner.peers {
		heard = max(heard, n.learner.peers[k].commit)
	}
	return heard
}

// AcceptsRequests reports whether requests should be queued here, since they may be answered soon. That holds
// for a master, unless its last elections got nothing chosen; for a node that bumps its ballot while
// clients wait; and for a master that campaigns to succeed itself after a boundary.
func (n *Node) AcceptsRequests() bool {
	return n.proposer.role == RoleMaster && n.election.failedElections == 0 || len(n.proposer.carried) > 0 && n.now < n.proposer.carriedUntil ||
		n.proposer.role == RoleCandidate && n.proposer.ballot == n.members.resumedBallot
}

// RefusedHistory is the reason of Refused for a peer whose directories are of another
// life of a cluster of the same name.
const RefusedHistory = "another history of this cluster"

// Refused returns how often foreign input was refused, by reason.
func (n *Node) Refused() map[string]uint64 { return n.refusals }

// String prints the node in one line: role, ballots, indexes, lease.
func (n *Node) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %v promised %v commit %d applied %d last %d", n.cfg.Seats[n.cfg.Self].Name,
		n.proposer.role, n.acceptor.promised, n.learner.commit, n.learner.applied, n.acceptor.last())
	if n.proposer.role >= RoleCandidate {
		fmt.Fprintf(&b, " ballot %v in flight %d", n.proposer.ballot, len(n.proposer.inFlight))
	}
	if n.lease.grantEnd > n.now {
		fmt.Fprintf(&b, " grants %v for %v", n.lease.grant, n.lease.grantEnd.Sub(n.now).Round(time.Millisecond))
	}
	if left := n.LeaseEnd().Sub(n.now); left > 0 {
		fmt.Fprintf(&b, " lease %v", left.Round(time.Millisecond))
	}
	return b.String()
}
