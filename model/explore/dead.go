package explore

import (
	"fmt"
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// nodeSummary holds the fields of a node that determine which messages can no longer affect it.
type nodeSummary struct {
	role   core.Role
	ballot core.Ballot
	commit core.Instance
	epoch  core.Instance
}

func summarize(n *core.Node) nodeSummary {
	return nodeSummary{n.Role(), n.Ballot(), n.Commit(), n.Membership().Epoch}
}

// in reports whether the node has the given role in ballot b.
func (p *nodeSummary) in(role core.Role, b core.Ballot) bool { return p.role == role && p.ballot == b }

// left reports whether the node is neither candidate nor master in ballot b.
func (p *nodeSummary) left(b core.Ballot) bool {
	return !p.in(core.RoleMaster, b) && !p.in(core.RoleCandidate, b)
}

// dead reports whether a message can have no effect on node state m or on any of its successors.
// This is the case if the message has a ballot below the durable promise, belongs to an election,
// mastership or epoch that has ended, or concerns only instances that the node permanently knows to
// be chosen.
//
// Dead messages are removed from the network (see Bounds.PruneDead), which merges global states
// that differ only in such messages. As a safeguard, a message is removed only if delivering it had
// no effect, and CheckDead tests all dead messages on all node states.
func (e *Explorer) dead(m *nodeState, env *core.Envelope) bool {
	if e.bounds.Hints > 0 { // with Nacks enabled, even a stale message causes a response
		return false
	}
	known := m.disk.hard.Commit
	if e.bounds.Crashes == 0 {
		known = m.summary.commit
	}
	switch {
	case env.Epoch > known+1: // the message reveals a change of voters unknown to the node
		return false
	case env.Epoch < m.summary.epoch && m.summary.epoch <= known+1 && !crossesEpochs(env.Msg.Kind()):
		return true
	default:
		return e.outdated(m, env.Msg, known)
	}
}

// crossesEpochs reports whether a node processes messages of this kind even if the sender has an
// older set of voters.
func crossesEpochs(kind core.MessageKind) bool {
	switch kind {
	case core.KindFetch, core.KindEntries, core.KindRelease, core.KindReport, core.KindReportReply, core.KindProbe, core.KindIdentity:
		return true
	default:
		return false
	}
}

// outdated reports whether a message can no longer affect the node, leaving changes of voters
// aside. The argument known is the commit index that the node retains even if it crashes.
func (e *Explorer) outdated(m *nodeState, msg core.Message, known core.Instance) bool {
	disk := &m.disk.hard
	// passed reports whether b or a higher ballot is durably promised.
	passed := func(b core.Ballot) bool { return !less(disk.Promised, b) }
	switch x := msg.(type) {
	case *core.PreVote:
		return passed(x.B)
	case *core.PreVoteGranted:
		return passed(x.B)
	case *core.Prepare:
		return less(x.B, disk.Promised)
	case *core.Accept:
		return less(x.B, disk.Promised)
	case *core.Heartbeat:
		return less(x.B, disk.Promised)
	case *core.Renew:
		return less(x.B, disk.Promised)
	case *core.Promise:
		return passed(x.B) && !m.summary.in(core.RoleCandidate, x.B)
	case *core.Behind:
		return passed(x.B) && !m.summary.in(core.RoleCandidate, x.B) && x.Commit < known
	case *core.Accepted:
		// With leadership transfers enabled, even an old vote matters, because the master uses it
		// to select a successor.
		told := e.bounds.HandOvers == 0 && x.Through <= m.summary.commit && x.Commit <= m.summary.commit
		return passed(x.B) && (m.summary.left(x.B) || told)
	case *core.Chosen:
		return passed(x.B) && (m.summary.left(x.B) || x.Commit <= m.summary.commit)
	case *core.Entries:
		return x.Commit < known
	default:
		return false
	}
}

// pruneDead removes from the network the messages that can no longer affect the given node.
func (e *Explorer) pruneDead(w *globalState, seat int) {
	m := e.nodeStates[w.nodeStates[seat]]
	for k := range w.inbox[seat] {
		for gone := w.inbox[seat][k] & m.dead.word(k); gone != 0; gone &= gone - 1 {
			index := uint16(64*k + bits.TrailingZeros64(gone))
			w.inbox[seat][k] &^= gone & -gone
			w.fingerprint = w.fingerprint.minus(e.messages[e.inbox[seat][index]].hash)
		}
	}
}

// CheckDead verifies that it was safe to remove the messages that were considered unable to have
// any effect. For every node state reached, it checks that delivering such a message does nothing,
// and that the message is classified the same way in all known successor states. It returns the
// number of pairs of node state and message that it checked.
func (e *Explorer) CheckDead() (checked uint64, err error) {
	for number := range e.nodeStates {
		m := e.nodeStates[number]
		next := e.successors(m)
		for index, k := range e.inbox[m.seat] {
			msg := &e.messages[k]
			if !e.dead(m, &msg.env) {
				continue
			}
			checked++
			if t := e.deliver(m, msg); !t.idle(uint32(number)) {
				return checked, fmt.Errorf("explore: message %s is classified as dead, but has an effect on n%d", e.describeMessage(msg.env.Msg), m.seat)
			}
			for _, to := range next {
				if !e.dead(e.nodeStates[to], &msg.env) {
					return checked, fmt.Errorf("explore: message %s (index %d) is dead in a state of n%d, but not in a successor state", e.describeMessage(msg.env.Msg), index, m.seat)
				}
			}
		}
	}
	return checked, nil
}

// successors returns the node states that the cached transitions of m lead to.
func (e *Explorer) successors(m *nodeState) (next []uint32) {
	for _, t := range m.delivery {
		if t != 0 {
			next = append(next, e.transitions[t].to)
		}
	}
	for _, t := range m.byInput {
		if t != notTried && t != 0 {
			next = append(next, e.transitions[t].to)
		}
	}
	return next
}
