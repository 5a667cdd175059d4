package core

import (
	"time"
)

// This file contains read-only accessors for the host. None of them is needed to execute Effects.

// Role returns the node's current role.
func (n *Node) Role() Role { return n.proposer.role }

// Ballot returns the ballot in which this node is campaigning or leading. It is meaningful only for
// a candidate or master.
func (n *Node) Ballot() Ballot { return n.proposer.ballot }

// Promised returns the highest ballot that this node has promised. The promise may not be durable
// yet.
func (n *Node) Promised() Ballot { return n.acceptor.promised }

// Commit returns the commit index.
func (n *Node) Commit() Instance { return n.learner.commit }

// Applied returns the last instance that the state machine has executed.
func (n *Node) Applied() Instance { return n.learner.applied }

// Last returns the highest instance that this node has accepted or committed.
func (n *Node) Last() Instance { return n.acceptor.last() }

// InFlight returns the number of instances that this node has proposed as master and not yet
// committed.
func (n *Node) InFlight() int { return len(n.proposer.inFlight) }

// StallTimeout returns how long a master waits for its oldest proposal to be chosen before it steps
// down. The timeout is Config.DiskTimeout, or longer after failed elections.
func (n *Node) StallTimeout() time.Duration { return n.stallTimeout() }

// DiskTimeout returns the effective value of Config.DiskTimeout.
func (n *Node) DiskTimeout() time.Duration { return n.cfg.diskTimeout() }

// Voter reports whether the membership lists this node, with its current disk, as a voter.
func (n *Node) Voter() bool { return n.identity.member != 0 }

// IsVoter reports whether the membership lists the given node, with the given disk, as a voter.
func (n *Node) IsVoter(seat Seat, disk Incarnation) bool {
	return n.fromVoter(&Envelope{From: seat, FromInc: disk})
}

// Cluster returns the cluster's incarnation, or zero if this node has not joined a cluster.
func (n *Node) Cluster() Incarnation {
	if n.identity.genesis == nil {
		return Incarnation{}
	}
	return n.identity.genesis.Cluster
}

// Genesis returns the cluster's bootstrap record, or nil if this node has not joined a cluster.
func (n *Node) Genesis() *Genesis { return n.identity.genesis }

// Master returns the current master, or NoSeat if it is unknown. A master returns itself while it
// holds a lease. A follower returns the node that holds its unexpired lease grant. A node that
// cannot vote, or has granted no lease since it started, returns the master that contacted it
// within the last lease period.
func (n *Node) Master() Seat {
	switch {
	case n.proposer.role == RoleMaster:
		if n.now < n.lease.end {
			return n.cfg.Self
		}
		return NoSeat
	case n.grantsPromisedBallot() && n.proposer.master != NoSeat:
		return n.proposer.master
	case n.now < n.lease.seenMasterUntil && (!n.votes() || n.lease.grant.IsZero()):
		return n.lease.seenMaster
	default:
		return NoSeat
	}
}

// MasterUntil returns the time at which the result of Master expires if no further message arrives.
// It returns 0 if the master is unknown.
func (n *Node) MasterUntil() Time {
	switch {
	case n.Master() == NoSeat:
		return 0
	case n.proposer.role == RoleMaster:
		return n.lease.end
	case n.votes() && !n.lease.grant.IsZero():
		return n.lease.grantEnd
	default:
		return max(n.lease.grantEnd, n.lease.seenMasterUntil)
	}
}

// ProgressUntil returns the time until which updates can be expected to commit. On the master, this
// requires that a majority has responded to one of the last two heartbeats. On other nodes, it
// requires that one of those heartbeats has arrived. The lease is a poor indicator, because it
// remains valid for a full period after all other voters have failed.
//
// The result may be in the past. It is 0 if no master is known, or if this node is a master that is
// not serving reads or has too few voters left that are able to vote. It is also 0 while the cluster is forming.
func (n *Node) ProgressUntil() Time {
	stuck := n.proposer.role == RoleMaster && (n.LeaseEnd() == 0 || !n.electionQuorum().Met(n.votesLeft()))
	if n.Master() == NoSeat || stuck || n.Forming() {
		return 0
	}
	period := n.cfg.LeasePeriod
	if n.proposer.role != RoleMaster && n.votes() && !n.lease.grant.IsZero() {
		period = n.lease.masterPeriod
	}
	return n.MasterUntil().Add(-3 * period / 5)
}

// LastKnown returns the last committed instance that the given node is known to hold, or 0 if that
// is unknown. For a peer that has no vote, it is normally the applied index from the peer's last
// Report. The master has this information for all nodes, whereas other nodes usually have it only
// for the master.
func (n *Node) LastKnown(seat Seat) Instance {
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

// HeldByAll returns the lowest LastKnown of all voters. Only the master knows it accurately.
func (n *Node) HeldByAll() Instance {
	held := n.learner.commit
	for seat := range Seat(len(n.cfg.Seats)) {
		if n.identity.voters.Has(seat) {
			held = min(held, n.LastKnown(seat))
		}
	}
	return held
}

// HighestKnownCommit returns the highest commit index that this node has reached or any peer has
// reported.
//
// While there is a master, it ignores the other peers that fail to deliver their entries. Such a peer may have lost them
// in a rollback, and need never call this node again to retract its report. This node would then count as behind, and refuse
// the very updates that could bring the cluster to that index. If the entries still exist, the master reports them too.
func (n *Node) HighestKnownCommit() Instance {
	heard := n.learner.commit
	master := n.Master()
	for seat := range Seat(len(n.learner.peers)) {
		if master == NoSeat || seat == master || !n.withholdsEntries(seat) {
			heard = max(heard, n.learner.peers[seat].commit)
		}
	}
	return heard
}

// AcceptsRequests reports whether the host should queue client requests on this node, because they
// are likely to be served soon. This is true for a master, unless its recent elections failed to
// commit anything. It is also true while a former master seeks re-election, either with client
// requests still pending or directly after a change of voters. If a slow disk prolongs that
// campaign, clients are sent elsewhere. It is false while the cluster is forming.
func (n *Node) AcceptsRequests() bool {
	if n.Forming() {
		return false
	}
	return n.proposer.role == RoleMaster && n.election.failedElections == 0 || len(n.proposer.carried) > 0 && n.now < n.proposer.carriedUntil ||
		n.proposer.role == RoleCandidate && n.proposer.ballot == n.members.resumedBallot && n.now < n.usualDeadline()
}

// RefusedOtherIncarnation is the key in the result of Node.Refused that counts messages from a peer whose
// log belongs to a different incarnation of the same cluster. It also counts the messages that a
// forked node ignores.
const RefusedOtherIncarnation = "another history of this cluster"

// Refused returns the number of rejected inputs from peers, by reason. The caller must not modify
// the map or use it concurrently with Step.
func (n *Node) Refused() map[string]uint64 { return n.refusals }
