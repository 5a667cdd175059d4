package core

import "slices"

// This file lets any node accept a membership request that has a call number (MemberRequest.Call).
//
// The caller repeats the request until it ends, so there are no timers and no retransmissions. Each time, the node
// returns the last response that it has, and sends the request to the voters again. Only the master responds.

type (
	// MemberCall carries a membership request to the master. Base is the instance of the sender's membership.
	// The master ignores the message unless it has the same membership. A delayed message therefore cannot undo
	// a later change, and a sender that learns of a success already has the resulting membership.
	MemberCall struct {
		Base    Instance
		Request MemberRequest
	}
	// MemberReply carries the Outcome of the request with the given call number.
	MemberReply struct {
		Call     uint64
		Reason   Reason
		Obstacle ObstacleKind
	}
)

// Kind implements Message.
func (*MemberCall) Kind() MessageKind { return KindMemberCall }

// Kind implements Message.
func (*MemberReply) Kind() MessageKind { return KindMemberReply }

// maxMemberReplies is the number of calls whose last response a node remembers.
const maxMemberReplies = 32

// advanceMemberCall is like advanceMemberRequest, but works on any node. Of an Obstacle, it returns only the kind.
func (n *Node) advanceMemberCall(o MemberRequest) Outcome {
	switch version, _ := n.Version(); {
	case version < reservationsSince:
		return refusedBy(Obstacle{Kind: ObstacleOldVersion})
	case o.Op == MemberOpRemove && o.Node.Name == n.NameOf(n.cfg.Self) && n.NotifiedOfRemoval():
		return done // the master no longer responds to this node
	case n.proposer.role == RoleMaster:
		n.executeMemberCall(o)
	default:
		n.broadcast(&MemberCall{Base: n.members.Instance, Request: o})
	}
	reply, _ := n.lastMemberReply(o.Call)
	return Obstacle{Kind: reply.Obstacle}.outcome(reply.Reason)
}

// executeMemberCall performs the next step of a request on the master, and returns the response. A call that has
// ended is not executed again, because a duplicate could otherwise take effect after the caller was refused.
func (n *Node) executeMemberCall(o MemberRequest) MemberReply {
	assert(n.proposer.role == RoleMaster, "only a master executes a membership call")
	reply, repeated := n.lastMemberReply(o.Call)
	if reply.Reason != ReasonPending {
		return reply
	}
	o.Repeated = repeated
	outcome := n.advanceMemberRequest(o)
	reply = MemberReply{Call: o.Call, Reason: outcome.Reason}
	if outcome.Obstacle != nil {
		reply.Obstacle = outcome.Obstacle.Kind
	}
	n.rememberMemberReply(reply)
	return reply
}

// onMemberCall responds to a request from another node. That node has authorized its client. Like a forwarded
// update, the request is therefore not accepted from a replaced disk.
func (n *Node) onMemberCall(env *Envelope, m *MemberCall) {
	trusted := n.matchesClusterAndDisk(env) && !n.replaced(env.From, env.FromInc)
	current := m.Base == n.members.Instance && env.Epoch == n.members.Epoch
	if version, _ := n.Version(); trusted && current && version >= reservationsSince && n.proposer.role == RoleMaster {
		n.sendToDisk(env.From, env.FromInc, new(n.executeMemberCall(m.Request)))
	}
}

func (n *Node) onMemberReply(env *Envelope, m *MemberReply) {
	last, _ := n.lastMemberReply(m.Call)
	if n.matchesClusterAndDisk(env) && n.fromVoter(env) && last.Reason == ReasonPending {
		n.rememberMemberReply(*m)
	}
}

// lastMemberReply returns the last response to a call. If there is none, the result is a pending one.
func (n *Node) lastMemberReply(call uint64) (reply MemberReply, found bool) {
	for _, reply := range n.members.replies {
		if reply.Call == call {
			return reply, true
		}
	}
	return MemberReply{Call: call, Reason: ReasonPending}, false
}

func (n *Node) rememberMemberReply(reply MemberReply) {
	last, _ := n.lastMemberReply(reply.Call)
	assert(last.Reason == ReasonPending, "a call that has ended keeps its response")
	// The slice is shared with clones of this Node.
	others := slices.DeleteFunc(slices.Clone(n.members.replies), func(r MemberReply) bool { return r.Call == reply.Call })
	n.members.replies = append(others[max(0, len(others)+1-maxMemberReplies):], reply)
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
