package core

// onDeliver is where messages of other nodes enter. It checks the addressee; dispatch checks the
// sender, and calls one handler per kind.
func (n *Node) onDeliver(env *Envelope) {
	if env.To != n.cfg.Self || int(env.From) >= len(n.cfg.Seats) || env.From == n.cfg.Self || env.Msg == nil {
		n.countRefusal("wrong seat")
		return
	}
	n.detectFork(env)
	if n.Forked() {
		n.countRefusal(RefusedHistory)
		return
	}
	n.heardVersion(env)
	n.noteFunctions(env)
	n.noteVote(env)
	if !env.ToInc.IsZero() && env.ToInc != n.cfg.Incarnation {
		n.countRefusal("addressed to an earlier incarnation")
		n.hearOfMaster(env)
		n.answerIdentity(env)
		return
	}
	n.dispatch(env)
	n.hearOfEpoch(env) // afterwards: a message must not pass for the answer to a question that it caused
}

// dispatch lets each kind of message in from the nodes that may send it.
func (n *Node) dispatch(env *Envelope) {
	switch m := env.Msg.(type) {
	case *Report:
		if n.knowsThisDisk(env) {
			n.onReport(env, m)
		} else {
			n.answerIdentity(env)
		}
	case *ReportReply:
		if n.knowsThisDisk(env) && (n.fromVoter(env) || env.Epoch > n.members.Epoch) {
			n.onReportReply(env.From, m)
		}
	case *Probe:
		n.learner.peers[env.From].incarnation = env.FromInc
		n.answerIdentity(env)
	case *Identity:
		if n.addressedToThisDisk(env) {
			n.onIdentity(env, m)
		}
	case *Fetch:
		if n.sameCluster(env) {
			n.onFetch(env, m)
		}
	case *SnapshotFetch:
		if n.sameCluster(env) {
			n.relay(env)
		}
	case *SnapshotChunk:
		if n.sameCluster(env) && n.addressedToThisDisk(env) {
			n.relay(env)
		}
	default:
		if n.fromMember(env) && n.fitsRoleAndBallot(env) && n.ballotPlausible(env.From, env.Msg) {
			n.onMemberMessage(env)
		}
	}
}

func (n *Node) sameCluster(env *Envelope) bool {
	if n.identity.genesis == nil || env.Cluster != n.identity.genesis.Cluster {
		n.countRefusal("another cluster incarnation")
		return false
	}
	return true
}

// addressedToThisDisk reports whether a message names this node's present incarnation. Between nodes
// that share no membership yet, every message that can change the disk must. That proves it an
// answer to this very disk, and not a stranger's message or a late one to an earlier disk.
func (n *Node) addressedToThisDisk(env *Envelope) bool {
	if env.ToInc != n.cfg.Incarnation {
		n.countRefusal("addressed to no incarnation")
		return false
	}
	return true
}

// knowsThisDisk reports whether a message is of this cluster and speaks to this very disk.
func (n *Node) knowsThisDisk(env *Envelope) bool {
	return n.identity.genesis != nil && env.Cluster == n.identity.genesis.Cluster && env.ToInc == n.cfg.Incarnation
}

// fromMember reports whether the sender may send this message to this disk. If not, it is answered
// with this node's identity and epoch.
func (n *Node) fromMember(env *Envelope) bool {
	if n.knowsThisDisk(env) && n.maySay(env) {
		return true
	}
	if !n.knowsThisDisk(env) || env.Epoch == n.members.Epoch { // other epochs are normal around a boundary
		n.countRefusal("sender is no member")
	}
	n.answerIdentity(env)
	return false
}

// maySay lets voters of this epoch say anything. What is chosen is so in every epoch, and others
// may tell it if they were asked. A master that left at the boundary may hand over.
func (n *Node) maySay(env *Envelope) bool {
	switch env.Msg.(type) {
	case *Entries, *SnapshotOffer:
		return n.fromVoter(env) || n.wasAsked(env)
	case *Release:
		return n.senderID(env) != 0
	case *TimeoutNow:
		return n.senderID(env) != 0 && env.Epoch == n.members.Epoch
	default:
		return n.fromVoter(env) && env.Epoch == n.members.Epoch
	}
}

// wasAsked reports whether this node has asked the sender for entries, and still lacks some.
func (n *Node) wasAsked(env *Envelope) bool {
	return !env.FromInc.IsZero() && n.learner.peers[env.From].fetchedFrom == env.FromInc && n.learner.commit < n.learner.fetchThrough
}

// senderID is the member id of a voter, or of the one that left at the last boundary; else 0.
func (n *Node) senderID(env *Envelope) MemberID {
	switch departed := &n.members.departed; {
	case n.fromVoter(env):
		return n.voter(env.From).ID
	case departed.Incarnation == env.FromInc && departed.Name == n.NameOf(env.From):
		return departed.ID
	default:
		return 0
	}
}

// fromVoter says whether the sender is the disk that votes in its seat.
func (n *Node) fromVoter(env *Envelope) bool {
	v := n.voter(env.From)
	return v != nil && v.Incarnation == env.FromInc && !env.FromInc.IsZero()
}

// expects says in which roles a message to a proposer means anything; messages
// to acceptors and learners mean the same in every role of a member. In any
// other role a listed message is dropped, and not counted as refused.
var expects = map[MessageKind][]Role{
	KindPreVoteGranted: {RoleAsking},
	KindPromise:        {RoleCandidate},
	KindAccepted:       {RoleMaster},
	KindChosen:         {RoleMaster},
	KindHeartbeatReply: {RoleMaster},
}

// fitsRoleAndBallot checks this node's role and, for a message about a ballot, the ballot's owner.
func (n *Node) fitsRoleAndBallot(env *Envelope) bool {
	if roles, limited := expects[env.Msg.Kind()]; limited {
		ok := false
		for _, r := range roles {
			ok = ok || r == n.proposer.role
		}
		if !ok {
			return false // late answers to an earlier role are normal
		}
	}
	b, mine := ballotOf(env.Msg)
	switch {
	case b.IsZero():
		return true
	case mine && b.Member != n.identity.member, !mine && b.Member != n.senderID(env):
		n.countRefusal("ballot of somebody else")
		return false
	default:
		return true
	}
}

// ballotOf returns the ballot that a message is about, and whether it answers
// one of the addressee's own.
func ballotOf(msg Message) (b Ballot, mine bool) {
	switch m := msg.(type) {
	case *PreVote:
		return m.B, false
	case *Prepare:
		return m.B, false
	case *Accept:
		return m.B, false
	case *Heartbeat:
		return m.B, false
	case *Release:
		return m.B, false
	case *TimeoutNow:
		return m.B, false
	case *PreVoteGranted:
		return m.B, true
	case *Promise:
		return m.B, true
	case *Behind:
		return m.B, true
	case *Nack:
		return m.B, true
	case *Accepted:
		return m.B, true
	case *Chosen:
		return m.B, true
	case *HeartbeatReply:
		return m.B, true
	default:
		return Ballot{}, false
	}
}

func (n *Node) onMemberMessage(env *Envelope) {
	from := env.From
	switch m := env.Msg.(type) {
	case *PreVote:
		n.onPreVote(from, m)
	case *Prepare:
		n.heardProposer(m.B)
		n.onPrepare(from, m)
	case *Accept:
		n.heardProposer(m.B)
		n.onAccept(from, m)
	case *Heartbeat:
		n.heardProposer(m.B)
		n.onHeartbeat(from, m)
	case *PreVoteGranted:
		n.onPreVoteGranted(from, m)
	case *Promise:
		n.onPromise(from, m)
	case *Behind:
		n.onBehind(from, m)
	case *Nack:
		n.onNack(from, m)
	case *Accepted:
		if m.B == n.proposer.ballot {
			n.onAccepted(from, m)
		}
	case *Chosen:
		if m.B == n.proposer.ballot && m.Commit > n.learner.commit {
			n.onHigherCommit(from, m.Commit)
		}
	case *HeartbeatReply:
		if m.B == n.proposer.ballot {
			n.onHeartbeatReply(from, m)
		}
	case *Entries:
		n.onEntries(from, m)
	case *SnapshotOffer:
		n.onSnapshotOffer(from, m)
	case *Release:
		n.onRelease(from, m)
	case *TimeoutNow:
		n.onTimeoutNow(from, m)
	default:
		assertf("no handler for message %T", m)
	}
}

// envelope addresses a message to a seat.
func (n *Node) envelope(to Seat, msg Message) Envelope {
	env := Envelope{From: n.cfg.Self, To: to, Cluster: n.Cluster(), FromInc: n.cfg.Incarnation, ToInc: n.addressee(to, msg), Epoch: n.members.Epoch, Msg: msg}
	if msg != nil && msg.Kind().carriesFunctions() {
		env.Functions = n.cfg.Functions
	}
	return env
}

// addressee is the disk that votes in a seat, else the one that last spoke from there. A node
// of a later epoch may well be another disk than this node has on record.
func (n *Node) addressee(to Seat, msg Message) Incarnation {
	switch v := n.voter(to); {
	case msg == nil || msg.Kind() == KindIdentity || n.ahead(to) && isCatchUpRequest(msg):
	case v != nil && !v.Incarnation.IsZero():
		return v.Incarnation
	case msg.Kind() == KindProbe:
		return Incarnation{} // a Probe is for whichever disk is there
	}
	return n.learner.peers[to].incarnation
}

// isCatchUpRequest reports whether a message is one by which a node catches up.
func isCatchUpRequest(msg Message) bool {
	return msg.Kind() == KindFetch || msg.Kind() == KindSnapshotFetch || msg.Kind() == KindReport
}

// send lets a message leave at once.
func (n *Node) send(to Seat, msg Message) {
	n.effects.Send = append(n.effects.Send, n.envelope(to, msg))
}

// sendAfterSync lets a message leave when everything appended so far is durable.
func (n *Node) sendAfterSync(to Seat, msg Message) {
	n.effects.SendAfterSync = append(n.effects.SendAfterSync, n.envelope(to, msg))
}

// broadcast sends to every other voter at once.
func (n *Node) broadcast(msg Message) {
	for _, seat := range n.identity.otherVoters {
		n.send(seat, msg)
	}
}

// hearOfMaster notes the sender of a heartbeat to this node's earlier disk, so that clients can be
// told which node leads.
func (n *Node) hearOfMaster(env *Envelope) {
	_, leads := env.Msg.(*Heartbeat)
	if leads && n.sameCluster(env) && !n.votes() {
		n.lease.heardMaster, n.lease.heardMasterUntil = env.From, n.now.Add(n.cfg.LeasePeriod)
	}
}
