package core

import (
	"slices"
	"time"
)

// This file lets any node accept a membership request that has a call number (MemberRequest.Call).
//
// The caller repeats the request until it ends, so there are no timers and no retransmissions. Each time, the node
// returns the last response that it has, and sends the request to the voters again. Only the master responds.
//
// A master executes a call only if the call names its ballot, which the sender learns from the first response. A
// delayed copy could otherwise reach the next master, and take effect there after the caller was refused.

type (
	// MemberCall carries a membership request to the master. Base is the instance of the sender's membership.
	// The master ignores the message unless it has the same membership. A delayed message therefore cannot undo
	// a later change, and a sender that learns of a success already has the resulting membership.
	MemberCall struct {
		Base    Instance
		Request MemberRequest
		// Ballot is the highest ballot in the responses so far. Inherited is set if the sender has already sent
		// this call in a lower ballot, whose master may have executed it (see decideMemberRequest).
		Ballot    Ballot
		Inherited bool
	}
	// MemberReply carries the Outcome of the request with the given call number.
	MemberReply struct {
		Call     uint64
		Reason   Reason
		Obstacle ObstacleKind
		Ballot   Ballot // of the master, or zero before protocol version 9
	}
)

// Kind implements Message.
func (*MemberCall) Kind() MessageKind { return KindMemberCall }

// Kind implements Message.
func (*MemberReply) Kind() MessageKind { return KindMemberReply }

// memberCall is the state of a call that this node has sent or executed.
type memberCall struct {
	MemberReply      // the last response
	inherited   bool // the call has had responses in several ballots
	since       Time // time of the first response
}

// maxMemberCalls is the number of calls that a node remembers.
const maxMemberCalls = 32

// maxReportWait limits the delay of a refusal, which must reach etcdctl within its timeout of five seconds.
const maxReportWait = 3 * time.Second

// advanceMemberCall is like advanceMemberRequest, but works on any node. If the result has an Obstacle, only its
// kind is set.
func (n *Node) advanceMemberCall(o MemberRequest) Outcome {
	call, _ := n.findMemberCall(o.Call)
	switch version, _ := n.Version(); {
	case version < reservationsSince:
		return refusedBy(Obstacle{Kind: ObstacleOldVersion})
	case o.Op == MemberOpRemove && o.Node.Name == n.NameOf(n.cfg.Self) && n.NotifiedOfRemoval():
		return done // the master no longer responds to this node
	case n.proposer.role == RoleMaster:
		n.executeMemberCall(o, call.inheritedIn(n.callBallot()))
	default:
		n.broadcast(&MemberCall{Base: n.members.Instance, Request: o, Ballot: call.Ballot, Inherited: call.inherited})
	}
	call, _ = n.findMemberCall(o.Call)
	return Obstacle{Kind: call.Obstacle}.outcome(call.Reason)
}

// inheritedIn reports whether a master other than that of ballot b may have executed the call.
func (c *memberCall) inheritedIn(b Ballot) bool {
	return c.inherited || !c.Ballot.IsZero() && c.Ballot != b
}

// callBallot returns the ballot that a call must name in order to be executed by this master.
func (n *Node) callBallot() Ballot {
	if n.guardsPlaces() {
		return n.proposer.ballot
	}
	return Ballot{}
}

// executeMemberCall performs the next step of a request on the master, and returns the response. A call that has
// ended is not executed again, because a duplicate could otherwise take effect after the caller was refused.
func (n *Node) executeMemberCall(o MemberRequest, inherited bool) MemberReply {
	assert(n.proposer.role == RoleMaster, "only a master executes a membership call")
	call, repeated := n.findMemberCall(o.Call)
	if call.Reason != ReasonPending {
		return call.MemberReply
	}
	o.Repeated = repeated || inherited
	outcome := n.decideMemberRequest(o, inherited)
	reply := MemberReply{Call: o.Call, Reason: outcome.Reason, Ballot: n.callBallot()}
	if outcome.Obstacle != nil {
		reply.Obstacle = outcome.Obstacle.Kind
	}
	// A learner reports its progress five times per lease period, so it can be ready before the master knows that.
	// Scripts promote a learner as soon as it is ready, which etcd permits.
	if reply.Obstacle == ObstacleCatchingUp && n.now < call.since.Add(min(n.cfg.LeasePeriod, maxReportWait)) {
		reply.Reason = ReasonPending
	}
	n.rememberMemberReply(reply)
	return reply
}

// onMemberCall responds to a request from another node. That node has authorized its client. Like a forwarded
// update, the request is therefore not accepted from a replaced disk.
func (n *Node) onMemberCall(env *Envelope, m *MemberCall) {
	trusted := n.matchesClusterAndDisk(env) && !n.replaced(env.From, env.FromInc)
	current := m.Base == n.members.Instance && env.Epoch == n.members.Epoch
	if version, _ := n.Version(); !trusted || !current || version < reservationsSince || n.proposer.role != RoleMaster {
		return
	}
	reply := MemberReply{Call: m.Request.Call, Reason: ReasonPending, Ballot: n.callBallot()}
	if m.Ballot == reply.Ballot {
		reply = n.executeMemberCall(m.Request, m.Inherited)
	}
	n.sendToDisk(env.From, env.FromInc, &reply)
}

// onMemberReply records a response, unless the call may already have been executed in a higher ballot.
func (n *Node) onMemberReply(env *Envelope, m *MemberReply) {
	call, _ := n.findMemberCall(m.Call)
	open := call.Reason == ReasonPending && !m.Ballot.Less(call.Ballot)
	if open && n.matchesClusterAndDisk(env) && n.fromVoter(env) {
		n.rememberMemberReply(*m)
	}
}

// findMemberCall returns the state of a call. A call that has had no response yet is reported as pending.
func (n *Node) findMemberCall(number uint64) (call memberCall, found bool) {
	for _, call := range n.members.calls {
		if call.Call == number {
			return call, true
		}
	}
	return memberCall{MemberReply: MemberReply{Call: number, Reason: ReasonPending}, since: n.now}, false
}

func (n *Node) rememberMemberReply(reply MemberReply) {
	call, _ := n.findMemberCall(reply.Call)
	assert(call.Reason == ReasonPending, "a call that has ended keeps its response")
	call.inherited = call.inheritedIn(reply.Ballot)
	call.MemberReply = reply
	// The slice is shared with clones of this Node.
	others := slices.DeleteFunc(slices.Clone(n.members.calls), func(c memberCall) bool { return c.Call == reply.Call })
	n.members.calls = append(others[max(0, len(others)+1-maxMemberCalls):], call)
}

// appendMemberCall appends the fields that a request with a call number uses:
//
//	base u64, call u64, operation u8, maximum number of learners u8, member (see MembersValue)
func appendMemberCall(dst []byte, m *MemberCall) []byte {
	o := &m.Request
	dst = appendUint64(appendUint64(dst, uint64(m.Base)), o.Call)
	return appendMember(append(dst, byte(o.Op), o.MaxLearners), o.Node)
}

func (d *decoder) memberCall() *MemberCall {
	return &MemberCall{
		Base:    d.instance(),
		Request: MemberRequest{Call: d.U64(), Op: MemberOp(d.U8()), MaxLearners: d.U8(), Node: d.member()},
	}
}
