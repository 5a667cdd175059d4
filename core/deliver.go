package core

// onDeliver is the entry point for messages from other nodes. It verifies that the message is
// addressed to this node and passes it to dispatch, which verifies the sender.
func (n *Node) onDeliver(env *Envelope) {
	if !n.screenMessage(env) {
		return
	}
	n.noteArrival(env) // a removed name can be added again
	// A removed node can forge every field except its name, so nothing below may see a refused message.
	if n.refusesOutsider(env) {
		n.refuseOutsider(env)
		return
	}
	if n.contradictsLog(env) {
		return
	}
	n.noteLineage(env)
	n.noteRetraction(env)
	n.noteVersion(env)
	n.noteFunctions(env)
	n.noteVote(env)
	if !env.ToInc.IsZero() && env.ToInc != n.cfg.Incarnation {
		n.countRefusal("addressed to an earlier incarnation")
		n.noteMaster(env)
		n.replyWithIdentity(env)
		return
	}
	n.dispatch(env)
	// noteEpoch may send a Fetch to the sender. It must run after dispatch, or this message could
	// be mistaken for the response to that Fetch.
	n.noteEpoch(env)
}

// screenMessage examines a message for evidence that the cluster has ended, and responds to it if so. It reports
// whether the message needs further processing.
func (n *Node) screenMessage(env *Envelope) bool {
	fromPeer := int(env.From) < len(n.cfg.Seats) && env.From != n.cfg.Self
	if env.To != n.cfg.Self || !fromPeer || env.Msg == nil {
		n.countRefusal("wrong seat")
		return false
	}
	conflict := !n.Yielded() && n.provesConflict(env)
	if conflict {
		n.onConflict(env)
	}
	return !n.Yielded() && !n.handleSuccession(env) && !conflict
}

// dispatch verifies that the sender is allowed to send this kind of message, and calls the
// corresponding handler.
func (n *Node) dispatch(env *Envelope) {
	switch m := env.Msg.(type) {
	case *Report:
		if n.matchesClusterAndDisk(env) {
			n.onReport(env, m)
		} else {
			n.replyWithIdentity(env)
		}
	case *ReportReply:
		if n.matchesClusterAndDisk(env) && (n.fromVoter(env) || env.Epoch > n.members.Epoch) {
			n.onReportReply(env.From, m)
		}
	case *Probe:
		n.learner.peers[env.From].incarnation = env.FromInc
		n.replyWithIdentity(env)
	case *Identity:
		if n.addressedToThisDisk(env) {
			n.onIdentity(env, m)
		}
	case *Removal:
		if n.addressedToThisDisk(env) {
			n.onRemoval(env, m)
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
	case *Forward, *ReadIndex, *Query:
		n.onForwardRequest(env)
	case *ForwardReply, *ReadIndexReply, *QueryReply:
		n.onForwardResponse(env)
	case *MemberCall:
		n.onMemberCall(env, m)
	case *MemberReply:
		n.onMemberReply(env, m)
	case *SpaceReport, *DiscardRequest, *DiscardPermit:
		n.onSpaceMessage(env)
	case *LogHold, *LogRead, *LogReadReply:
		n.onArchiveMessage(env)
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

// addressedToThisDisk reports whether a message is addressed to the random ID of this node's
// current disk (its incarnation). If not, it counts the message as refused.
//
// A match shows that the sender has been in contact with this disk. Between nodes that do not yet
// share a membership, every message that can change durable state must pass this check. Otherwise
// an unsolicited message, or a delayed response to an earlier disk, could make this node join the
// wrong cluster or install the wrong snapshot.
func (n *Node) addressedToThisDisk(env *Envelope) bool {
	if env.ToInc != n.cfg.Incarnation {
		n.countRefusal("addressed to no incarnation")
		return false
	}
	return true
}

// matchesClusterAndDisk reports whether a message belongs to this node's cluster and is addressed
// to this node's current incarnation.
func (n *Node) matchesClusterAndDisk(env *Envelope) bool {
	return n.identity.genesis != nil && env.Cluster == n.identity.genesis.Cluster && env.ToInc == n.cfg.Incarnation
}

// fromMember reports whether the message is correctly addressed and its sender is allowed to send
// it. If not, it responds with this node's identity and epoch, so that the sender can update its
// view.
func (n *Node) fromMember(env *Envelope) bool {
	if n.matchesClusterAndDisk(env) && n.maySend(env) {
		return true
	}
	// During a change of voters, it is normal for nodes to disagree about the membership, so such a
	// message is not counted as refused.
	if !n.matchesClusterAndDisk(env) || env.Epoch == n.members.Epoch {
		n.countRefusal("sender is no member")
	}
	n.replyWithIdentity(env)
	return false
}

// maySend reports whether the sender is allowed to send this kind of message. Voters in the current
// epoch may send any message. Chosen entries are valid in every epoch, so entries and snapshot
// offers are also accepted from a voter in another epoch, and from any node in response to a Fetch.
// A Release is likewise valid in every epoch. A master that was removed by the last change of
// voters may still transfer leadership.
func (n *Node) maySend(env *Envelope) bool {
	switch env.Msg.(type) {
	case *Entries, *SnapshotOffer, *Loss:
		return n.fromVoter(env) || n.wasAsked(env)
	case *Release:
		return n.senderID(env) != 0
	case *TimeoutNow:
		return n.senderID(env) != 0 && env.Epoch == n.members.Epoch
	default:
		return n.fromVoter(env) && env.Epoch == n.members.Epoch
	}
}

// wasAsked reports whether this node has sent a Fetch to the sender and is still missing entries.
func (n *Node) wasAsked(env *Envelope) bool {
	asked := !env.FromInc.IsZero() && n.learner.peers[env.From].fetchedFrom == env.FromInc
	return asked && (n.learner.commit < n.learner.fetchThrough || n.acceptor.damage.any())
}

// senderID returns the sender's member ID if the sender is a current voter or was removed by the
// last change of voters. Otherwise it returns 0.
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

// fromVoter reports whether the sender is a voter and has the incarnation that the membership
// records for that voter.
func (n *Node) fromVoter(env *Envelope) bool {
	v := n.voter(env.From)
	return v != nil && v.Incarnation == env.FromInc && !env.FromInc.IsZero()
}

// expects lists the kinds of responses that a node processes only in one role. In any other
// role the response is stale, and is dropped without being counted as a refusal. Message kinds that
// are not listed reach their handlers in every role.
var expects = map[MessageKind]Role{
	KindPreVoteGranted: RolePreCandidate,
	KindPromise:        RoleCandidate,
	KindAccepted:       RoleMaster,
	KindChosen:         RoleMaster,
	KindHeartbeatReply: RoleMaster,
	KindRenewed:        RoleMaster,
	KindConfirmed:      RoleMaster,
}

// fitsRoleAndBallot reports whether the message is relevant in this node's current role and has a
// ballot with the correct owner. The ballot of a request must belong to the sender, and that of a
// response to this node. No ballot belongs to both, even if a forged change of voters has given this
// node the member ID of the departed voter.
func (n *Node) fitsRoleAndBallot(env *Envelope) bool {
	if role, limited := expects[env.Msg.Kind()]; limited && role != n.proposer.role {
		return false // delayed responses are normal after a change of role
	}
	b, mine := ballotOf(env.Msg)
	switch {
	case b.IsZero():
		return true
	case mine != (b.Member == n.identity.member), !mine && b.Member != n.senderID(env):
		n.countRefusal("ballot of somebody else")
		return false
	default:
		return true
	}
}

// ballotOf returns the ballot that a message refers to. mine is true if the message is a response,
// in which case the ballot should belong to the recipient.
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
	case *Renew:
		return m.B, false
	case *Renewed:
		return m.B, true
	case *Confirm:
		return m.B, false
	case *Confirmed:
		return m.B, true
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
		if !n.delaysCampaign(m.From) {
			n.onPreVote(from, m)
		}
	case *Prepare:
		n.noteProposer(m.B)
		if !n.delaysCampaign(m.From) {
			n.onPrepare(from, m)
		}
	case *Accept:
		n.noteProposer(m.B)
		n.onAccept(from, m)
	case *Heartbeat:
		n.noteProposer(m.B)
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
	case *Renew:
		n.onRenew(from, m)
	case *Renewed:
		if m.B == n.proposer.ballot {
			n.countGrant(from, m.Round)
		}
	case *Confirm:
		n.onConfirm(from, m)
	case *Confirmed:
		n.onConfirmed(from, m)
	case *Entries:
		n.onEntries(from, m)
	case *Loss:
		n.onLoss(m)
	case *SnapshotOffer:
		n.onSnapshotOffer(from, m)
	case *Release:
		n.onRelease(from, m)
	case *TimeoutNow:
		n.onTimeoutNow(from, m)
	case *IntactQuery:
		n.onIntactQuery(from, m)
	case *IntactReply:
		n.onIntactReply(from, m)
	default:
		assertf("no handler for message %T", m)
	}
}

// envelope wraps msg in an Envelope addressed to the given peer.
func (n *Node) envelope(to Seat, msg Message) Envelope {
	env := Envelope{From: n.cfg.Self, To: to, Cluster: n.Cluster(), FromInc: n.cfg.Incarnation, ToInc: n.addressee(to, msg), Epoch: n.members.Epoch, Msg: msg}
	env.Holds = n.cfg.wantedVersion() < n.cfg.maxVersion()
	env.HeldID = n.members.heldID
	env.Branch = n.Branch()
	env.Window = n.window(n.learner.commit, MaxWindowLen, MaxWindowBytes)
	if msg != nil && msg.Kind().abridgesBranch() {
		env.Branch.Lineage = env.Branch.Lineage.newest(briefLineage)
	} else {
		env.QuietFrom = n.quietFrom()
	}
	if msg != nil && msg.Kind().carriesFunctions() {
		env.Functions = n.cfg.Functions
	}
	return env
}

// addressee returns the disk ID (incarnation) to put in a message for the given peer.
//
// A voter is normally addressed by the ID in the membership. If the membership has none, a Probe is
// addressed to zero, and other messages to the ID that the peer last reported. An Identity always
// uses the reported ID. So does a catch-up request to a peer with a newer set of voters, because
// that peer's disk may have been replaced.
func (n *Node) addressee(to Seat, msg Message) Incarnation {
	switch v := n.voter(to); {
	case msg == nil || msg.Kind() == KindIdentity || n.ahead(to) && isCatchUpRequest(msg):
	case v != nil && !v.Incarnation.IsZero():
		return v.Incarnation
	case msg.Kind() == KindProbe:
		return Incarnation{} // a Probe may be received by any incarnation
	}
	return n.learner.peers[to].incarnation
}

// isCatchUpRequest reports whether msg is one of the requests that a node sends in order to catch
// up.
func isCatchUpRequest(msg Message) bool {
	return msg.Kind() == KindFetch || msg.Kind() == KindSnapshotFetch || msg.Kind() == KindReport || msg.Kind() == KindDiscardRequest
}

// send queues a message that the host may send immediately.
func (n *Node) send(to Seat, msg Message) {
	n.effects.Send = append(n.effects.Send, n.envelope(to, msg))
}

// sendToDisk is like send, but addresses the given disk of the peer.
func (n *Node) sendToDisk(to Seat, disk Incarnation, msg Message) {
	env := n.envelope(to, msg)
	env.ToInc = disk
	n.effects.Send = append(n.effects.Send, env)
}

// sendAfterSync queues a message that the host must hold until all appends so far are durable.
func (n *Node) sendAfterSync(to Seat, msg Message) {
	n.effects.SendAfterSync = append(n.effects.SendAfterSync, n.envelope(to, msg))
}

// broadcast queues a message for all other voters whose incarnation is known, without waiting for
// an fsync.
func (n *Node) broadcast(msg Message) {
	for _, seat := range n.identity.otherVoters {
		n.send(seat, msg)
	}
}

// noteMaster records the sender of a heartbeat as the master, although the heartbeat was addressed
// to this node's previous disk. This lets a node that cannot vote still redirect clients to the
// master.
func (n *Node) noteMaster(env *Envelope) {
	_, leads := env.Msg.(*Heartbeat)
	if leads && n.sameCluster(env) && !n.votes() {
		n.lease.seenMaster = env.From
		n.lease.seenMasterUntil = n.now.Add(n.cfg.LeasePeriod)
	}
}
