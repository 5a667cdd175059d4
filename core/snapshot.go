package core

// State transfer: what a node does that lacks chosen entries which its peers' logs hold no more.
// Core decides which peer to ask and when a snapshot counts; the bytes go from host to host.

// SnapshotSource asks the host to install a snapshot from a seat, which offered
// one at Instance (0: its newest). The host answers with Installing, then with
// Installed.
type SnapshotSource struct {
	From     Seat
	Instance Instance
}

// onSnapshotOffer handles the answer of a peer whose log begins above what this node asked for. A
// master or candidate ignores it: a master commits only what it has counted itself. A node in its
// pre-vote gives that up for the snapshot; else, without a master, it would repeat it for ever.
func (n *Node) onSnapshotOffer(from Seat, m *SnapshotOffer) {
	n.learner.peers[from].commit = max(n.learner.peers[from].commit, m.Commit)
	if n.learner.installing || n.proposer.role >= RoleCandidate || m.Instance <= n.learner.applied {
		return
	}
	n.learner.fetchDeadline = n.now.Add(minFetchTimeout)
	n.learner.source = from // if nothing comes of it, another peer is next
	n.effects.Install = append(n.effects.Install, SnapshotSource{From: from, Instance: m.Instance})
}

// onInstalling notes that the host is installing a snapshot, or gave it up. Meanwhile this node
// neither fetches nor campaigns; a campaign may have begun in the very Step that handled the offer.
func (n *Node) onInstalling(on bool) {
	n.learner.installing = on
	if on {
		n.withdraw()
	} else {
		n.learner.fetchDeadline = n.now.Add(minFetchTimeout)
	}
}

// withdraw ends this node's mastership or campaign, if any.
func (n *Node) withdraw() {
	switch {
	case n.proposer.role == RoleMaster:
		n.stepDownAndBackOff()
	case n.proposer.role >= RoleAsking:
		n.abandonCampaign(n.jitter())
	}
}

// onRebuild notes that the state machine was thrown away, and the log begins too late to replay it.
// Until a snapshot is installed this node votes, promises and grants, since its log is right, but
// neither campaigns nor serves.
func (n *Node) onRebuild() {
	n.withdraw()
	n.forgetDigests()
	n.learner.rebuilding = true
	n.learner.applied = 0
	n.learner.fetchDeadline = n.now
}

// onInstalled notes that the state machine is now, durably, what every node had after instance
// Through (spec: InstallSnapshot). Accepted entries above it stay.
func (n *Node) onInstalled(in Installed) {
	if n.proposer.role >= RoleAsking {
		assertf("%v installs a snapshot", n.proposer.role)
	}
	if in.Through < n.learner.applied {
		assertf("snapshot of instance %d under applied %d", in.Through, n.learner.applied)
	}
	n.learner.installing = false
	n.learner.rebuilding = false
	n.learner.applied = in.Through
	n.forgetDigests()
	n.failCarried() // apply will never see, and so never answer, what the snapshot covers
	if s, err := DecodeSetting(in.Setting); err == nil {
		n.adoptSetting(s)
	} else {
		n.countRefusal("malformed locality setting")
	}
	more := in.Through > n.learner.commit
	if more {
		n.setCommit(in.Through)
	}
	n.saveHardState()
	n.trace(Event{Action: ActInstall, Instance: in.Through})
	if more {
		n.noteAllAdopted()
		n.unpark(n.acceptor.promised)
	}
	n.learner.fetchDeadline = n.now // a learner gets no heartbeats, so it goes on asking
	n.fetchMore(n.learner.source)
}

// relay hands a snapshot message to the host.
func (n *Node) relay(env *Envelope) { n.effects.Relay = append(n.effects.Relay, *env) }

// Address returns an envelope from this node to a seat, for the host's snapshot
// messages.
func (n *Node) Address(to Seat, msg Message) Envelope { return n.envelope(to, msg) }
