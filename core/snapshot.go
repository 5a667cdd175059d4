package core

import "slices"

// This file implements state transfer for a node that needs chosen entries which its peers have
// already removed from their logs. The Node decides which peer to ask and when a snapshot takes
// effect. The hosts transfer the data directly.

// SnapshotSource asks the host to fetch and install the snapshot that the peer From has at
// Instance, or the peer's newest snapshot if Instance is 0. The host reports its progress with the
// Installing and Installed inputs.
type SnapshotSource struct {
	From     Seat
	Instance Instance
	// Follower is a node that the host should try before From, or nil.
	Follower *Seat
}

// onSnapshotOffer handles a peer's offer of a snapshot in response to a Fetch.
//
// A master or candidate ignores the offer, because a master may only commit instances for which it
// has counted the votes. A pre-candidate accepts the offer and abandons its pre-vote. Otherwise, in
// a cluster without a master, it would repeat the pre-vote forever and never catch up.
func (n *Node) onSnapshotOffer(from Seat, m *SnapshotOffer) {
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, m.Commit)
	if n.learner.installing || n.proposer.role >= RoleCandidate || m.Instance <= n.learner.applied {
		return
	}
	n.learner.fetchDeadline = n.now.Add(minFetchTimeout)
	n.learner.source = from // if the installation fails, continue with the next peer
	source := SnapshotSource{From: from, Instance: m.Instance}
	// This node would refuse the chunks of a follower that its outdated membership lists as removed.
	if seat := n.SeatOf(m.Follower); seat != NoSeat && seat != n.cfg.Self && !n.Excludes(seat) {
		source.Follower = &seat
	}
	n.effects.Install = append(n.effects.Install, source)
}

// SnapshotFollower returns the name of a follower that should send a snapshot to the given peer in
// place of this master. The follower is up to date and healthy, and is not a witness. A source in
// the peer's datacentre is preferred, even if it is the master. The result is "" if there is no such
// follower or this node is not the master.
func (n *Node) SnapshotFollower(peer Seat) string {
	if n.proposer.role != RoleMaster {
		return ""
	}
	responsive := n.responsiveVoters(n.now.Add(-n.cfg.LeasePeriod/2), n.learner.commit)
	var all, near []Seat
	for _, seat := range n.identity.otherVoters {
		// A node that is not allowed to become master never reports that it is ready.
		healthy := responsive.Has(seat) && (n.proposer.progress[seat].ready || !n.cfg.allowsMaster(seat))
		if seat == peer || !healthy || n.Witness(seat) {
			continue
		}
		all = append(all, seat)
		if n.sameDatacentre(seat, peer) {
			near = append(near, seat)
		}
	}
	if len(near) > 0 || n.sameDatacentre(n.cfg.Self, peer) {
		all = near
	}
	if len(all) == 0 {
		return ""
	}
	return n.NameOf(all[int(peer)%len(all)]) // different peers tend to get different followers
}

func (n *Node) sameDatacentre(a, b Seat) bool {
	first := n.members.Find(n.NameOf(a))
	second := n.members.Find(n.NameOf(b))
	return first != nil && second != nil && first.Datacentre == second.Datacentre
}

// CatchingUp reports whether a peer has reported a higher commit index than this node's.
func (n *Node) CatchingUp() bool {
	return slices.ContainsFunc(n.learner.peers, func(p peer) bool { return p.commit > n.learner.commit })
}

// onInstalling records that the host has started or abandoned a snapshot installation. The node
// neither fetches entries nor campaigns during an installation. Any active campaign is ended here,
// because one may have started in the same Step that handled the offer.
func (n *Node) onInstalling(on bool) {
	n.learner.installing = on
	if on {
		n.withdraw()
	} else {
		n.learner.fetchDeadline = n.now.Add(minFetchTimeout)
	}
}

// withdraw steps down if this node is the master, or abandons its campaign if it has one.
func (n *Node) withdraw() {
	switch {
	case n.proposer.role == RoleMaster:
		n.stepDownAndBackOff()
	case n.proposer.role >= RolePreCandidate:
		n.abandonCampaign(n.jitter())
	}
}

// onRebuild records that the state machine has been discarded and cannot be rebuilt from the local
// log. Until a snapshot is installed, the node neither campaigns nor serves requests. It continues
// to vote, promise and grant leases, because its log is intact.
func (n *Node) onRebuild() {
	n.withdraw()
	n.forgetDigests()
	n.learner.rebuilding = true
	n.learner.applied = 0
	n.learner.fetchDeadline = n.now
	if master := n.Master(); master != NoSeat {
		n.learner.source = master // the peers are asked in turn, so the master is asked last
	}
}

// onInstalled adopts a snapshot, and continues to catch up from there.
func (n *Node) onInstalled(in Installed) {
	if n.adoptSnapshot(in) {
		n.noteAllAdopted()
		n.unpark(n.acceptor.promised)
	}
	n.learner.fetchDeadline = n.now // a learner receives no heartbeats, so it must resume polling
	n.fetchMore(n.learner.source)
}

// adoptSnapshot records that the state machine has been durably replaced by a snapshot taken after
// instance in.Through (spec: Install). Accepted entries above that instance are kept, because they
// may be part of a quorum that has chosen a value. It reports whether the commit index has advanced.
func (n *Node) adoptSnapshot(in Installed) bool {
	if n.proposer.role >= RolePreCandidate {
		assertf("snapshot installed while the node has role %v", n.proposer.role)
	}
	if in.Through < n.learner.applied {
		assertf("snapshot at instance %d is older than the applied index %d", in.Through, n.learner.applied)
	}
	n.learner.installing = false
	n.learner.rebuilding = false
	n.learner.applied = in.Through
	n.campaignAbove(in.Fence)
	if len(n.identity.otherVoters) == 0 && n.election.abstainUntil > n.now {
		n.election.abstainUntil = n.now // no other node can take over from a sole voter
		n.campaignAfter(n.now, 0)
	}
	n.forgetDigests()
	n.noteCopy(in.Through, in.UnverifiedCopy)
	// Instances covered by the snapshot are never applied on this node, so requests that are
	// waiting for them would never get a result.
	n.failCarried()
	if s, err := DecodeSetting(in.Setting); err == nil {
		n.adoptSetting(s)
	} else {
		n.countRefusal("malformed locality setting")
	}
	more := in.Through > n.learner.commit
	if more {
		n.setCommit(in.Through)
		n.branch.quietFrom = in.Through + 1
	}
	n.saveHardState()
	n.trace(Event{Action: ActInstall, Instance: in.Through})
	return more
}

// relay passes a snapshot or forwarding message to the host.
func (n *Node) relay(env *Envelope) { n.effects.Relay = append(n.effects.Relay, *env) }

// Address wraps msg in an Envelope from this node to the given peer. The host uses it to send
// snapshot and forwarding messages.
func (n *Node) Address(to Seat, msg Message) Envelope { return n.envelope(to, msg) }

// Uncommitted returns the accepted entries above the commit index in a new slice. The host uses them
// to write a damaged log again.
func (n *Node) Uncommitted() []Entry { return n.acceptor.suffix(n.acceptor.commit + 1) }
