package core

import (
	"slices"
	"time"
)

// This file ends the authority of a node that an operator has removed. Such a node still has its certificate
// and knows the IDs of the cluster and of its disks, and it may still be listed in configuration files. Every
// node therefore checks each message against its own membership, which also covers the connections that were
// open before the removal. A disk that the rules in places.go do not admit is refused in the same way. Both
// kinds of sender are called outsiders.
//
// A host must not close those connections instead. This node's membership may be outdated, and a
// node that was removed and added again may be the only one from which it can catch up.

// Removal informs the recipient that it is not a member as of the sender's commit index. A removed
// node receives no entries, so it may have no other way to find out.
type Removal struct {
	Commit Instance
	// Misplaced is set if the recipient was not removed, but is not at the address of a member with its name.
	Misplaced bool
}

// Kind implements Message.
func (*Removal) Kind() MessageKind { return KindRemoval }

// RefusedRemoved is the key in the result of Node.Refused that counts messages from removed nodes.
const RefusedRemoved = "sender was removed"

// RefusedAddress is like RefusedRemoved for the disks that Config.JoinByAddress keeps out.
const RefusedAddress = "sender is not at the address of a member"

// WasRemoved reports whether an operator has removed the named node and has not added it again. A
// Membership records only the last eight removed names.
func (m Membership) WasRemoved(name string) bool {
	return slices.Contains(m.Retired, removedName(name)) && m.Find(name) == nil
}

// mayHaveForgottenRemovals reports whether the list of removed names is full.
func (m Membership) mayHaveForgottenRemovals() bool {
	names := 0
	for _, entry := range m.Retired {
		if isRemovedName(entry) {
			names++
		}
	}
	return names >= maxRetired
}

// Excludes reports whether the given node must not receive any data, because it was removed from
// the cluster. Once the membership can no longer record all removed names, this applies to every
// node that is neither a member nor in the configuration file.
func (n *Node) Excludes(seat Seat) bool {
	name := n.NameOf(seat)
	switch {
	case n.voter(seat) != nil || n.members.Find(name) != nil:
		return false
	case n.members.WasRemoved(name):
		return true
	default:
		configured := slices.ContainsFunc(n.members.configured, func(s SeatConfig) bool { return s.Name == name })
		return !configured && n.members.mayHaveForgottenRemovals()
	}
}

// fromRemoved reports whether env comes from a node whose name or disk was removed.
func (n *Node) fromRemoved(env *Envelope) bool { return n.Excludes(env.From) || n.fromRemovedDisk(env) }

// refusesOutsider reports whether env comes from an outsider and must be dropped.
//
// A request for data is always dropped. So is every message of a node with an empty disk, which
// would otherwise join the cluster as a learner without data. The remaining messages can inform this
// node of a newer membership, and are dropped unless it may need them.
func (n *Node) refusesOutsider(env *Envelope) bool {
	if !n.fromRemoved(env) && !n.fromWrongAddress(env) {
		return false
	}
	switch env.Msg.(type) {
	case *Fetch, *SnapshotFetch, *Report, *Forward, *ReadIndex, *Query, *LogRead, *MemberCall:
		return true
	default:
		return env.Cluster.IsZero() || !n.mayNeedRemoved(env)
	}
}

// mayNeedRemoved reports whether this node may depend on a message from a node that it knows as
// removed. The sender may have been added again since, or may be a master that has removed itself.
//
// A node that is the master or follows another one learns of every change without the sender, even if
// it has no vote. So does the only voter, which has no master for a moment after each start.
func (n *Node) mayNeedRemoved(env *Envelope) bool {
	if master := n.Master(); n.proposer.role == RoleMaster || master != NoSeat && master != env.From {
		return false
	}
	return !n.decidesAlone() || n.releasesPromisedBallot(env)
}

// releasesPromisedBallot reports whether env transfers leadership from the master that this node has
// last followed. The release of a higher ballot would make this node refuse the heartbeats of later masters.
func (n *Node) releasesPromisedBallot(env *Envelope) bool {
	b, _ := ballotOf(env.Msg)
	transfers := env.Msg.Kind() == KindRelease || env.Msg.Kind() == KindTimeoutNow
	followed := !b.IsZero() && b == n.acceptor.promised && b.Member == n.senderID(env)
	return transfers && followed && env.Epoch <= n.members.Epoch
}

// refuseOutsider counts a message from an outsider and responds to it. If this node may be outdated, it
// still looks for a newer membership at the sender.
func (n *Node) refuseOutsider(env *Envelope) {
	removed := n.fromRemoved(env)
	if removed {
		n.countRefusal(RefusedRemoved)
	} else {
		n.countRefusal(RefusedAddress)
	}
	if n.fromRemovedDisk(env) {
		n.learner.peers[env.From].removedDisk = env.FromInc
	}
	if n.mayNeedRemoved(env) {
		n.noteEpoch(env)
	}
	n.sendRemoval(env, !removed)
}

// sendRemoval sends a Removal to the sender of env, at most once per lease period. A MemberCall always gets one,
// because a client may be waiting for the removal of the sender.
func (n *Node) sendRemoval(env *Envelope, misplaced bool) {
	p := &n.learner.peers[env.From]
	if n.now < p.removalDueAt && env.Msg.Kind() != KindMemberCall {
		return
	}
	p.removalDueAt = n.now.Add(n.cfg.LeasePeriod)
	n.sendToDisk(env.From, env.FromInc, &Removal{Commit: n.learner.commit, Misplaced: misplaced})
	if n.hasAncestors() && !env.Cluster.IsZero() && env.Cluster != n.Cluster() {
		n.sendGenesis(env) // the sender may have been recovered too, and must then stop (see meetSibling)
	}
}

// decidesAlone reports whether this node is the only voter, so that nothing can be chosen without it.
func (n *Node) decidesAlone() bool {
	return len(n.members.Voters) == 1 && n.votes() && !n.changingVoters()
}

// RefusedNodes returns the names of the removed nodes that have recently contacted this node.
func (n *Node) RefusedNodes() (names []string) {
	// A node that gets no entries asks the voters in turn, and waits up to a disk timeout for each.
	memory := 2 * MaxVoters * n.cfg.diskTimeout()
	for seat := range Seat(len(n.learner.peers)) {
		if due := n.learner.peers[seat].removalDueAt; due != 0 && n.now < due.Add(memory) && n.Excludes(seat) {
			names = append(names, n.NameOf(seat))
		}
	}
	return names
}

// removalNotice records a Removal from a peer whose commit index was higher than this node's.
type removalNotice struct {
	received  bool
	misplaced bool     // see Removal
	commit    Instance // this node's commit index at the time
	since     Time     // arrival of the first such notice at that commit index
}

// onRemoval records that a peer has refused this node. The notice affects only status reports and
// client requests, because the peer's membership may itself be outdated.
//
// A notice counts only once the sender's voters have chosen an entry. Until then, they may all lose their commit index
// in a power failure and need this node's vote again, so its operator must not be told that it can be shut down.
func (n *Node) onRemoval(env *Envelope, m *Removal) {
	if m.Commit < env.Epoch || m.Commit < n.members.memberAt {
		return
	}
	ownCluster := n.identity.genesis == nil || env.Cluster == n.identity.genesis.Cluster
	// A peer that refuses only the address may not know of the removal yet.
	if ownCluster && m.Commit > n.learner.commit && !n.NotifiedOfRemoval() {
		n.members.removal = removalNotice{received: true, misplaced: m.Misplaced, commit: n.learner.commit, since: n.now}
	}
}

// noteMember records that a master with the given commit index has responded to this node's report, and so has
// admitted it. That overrides the notices of peers with a lower commit index. A new member with a reused name would
// otherwise exit if its first entries were slow to arrive.
func (n *Node) noteMember(commit Instance) {
	n.members.memberAt = max(n.members.memberAt, commit)
	n.members.removal = removalNotice{}
}

// WasRemoved reports whether this node was removed from the cluster, according to its own log or to
// a peer with a longer log. A peer's notice lapses as soon as this node receives data again.
func (n *Node) WasRemoved() bool {
	return n.NotifiedOfRemoval() || n.members.WasRemoved(n.NameOf(n.cfg.Self))
}

// NotifiedOfRemoval is like WasRemoved, but ignores this node's own log. That log can mislead in two cases. A node
// that was added again replays its old removal, and a removal appears in the log before the remaining voters know
// that it is chosen.
func (n *Node) NotifiedOfRemoval() bool { return n.hasNotice() && !n.members.removal.misplaced }

// Misplaced reports whether a peer refuses this node because of its address, and it has received no data since.
func (n *Node) Misplaced() bool { return n.hasNotice() && n.members.removal.misplaced }

func (n *Node) hasNotice() bool {
	notice := n.members.removal
	return notice.received && notice.commit == n.learner.commit && !n.learner.installing
}

// maxRemovalGrace limits the time between the notice of a removal and RemovedForGood. If the node has removed
// itself, this delay lets it respond to the request before it exits.
const maxRemovalGrace = 2 * time.Second

// RemovedForGood reports whether this node's disk has been removed, so that its process may exit.
//
// A node whose log has never recorded its disk keeps running. It may be a new member with a reused name, and the
// refusal may come from an outdated peer.
//
// A log from before protocol version 9 does not record disks. With such a log, a node that has started empty counts as
// a new member until a master has responded to it, because it may have copied the log from an outdated node.
func (n *Node) RemovedForGood() bool {
	isNew := n.identity.startedEmpty && n.lease.seenMasterUntil == 0
	wasMember := n.members.heldID != 0 || n.identity.genesis != nil && !n.guardsPlaces() && !isNew
	grace := min(2*n.cfg.LeasePeriod, maxRemovalGrace)
	return wasMember && n.NotifiedOfRemoval() && n.now >= n.members.removal.since.Add(grace)
}
