package explore

import (
	"fmt"
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// post is what of a node decides which messages are dead to it.
type post struct {
	role   core.Role
	ballot core.Ballot
	commit core.Instance
	epoch  core.Instance
}

func postOf(n *core.Node) post { return post{n.Role(), n.Ballot(), n.Commit(), n.Membership().Epoch} }

// in reports whether the node does something in a ballot of its own.
func (p *post) in(role core.Role, b core.Ballot) bool { return p.role == role && p.ballot == b }

// left reports whether the node neither stands nor leads in that ballot.
func (p *post) left(b core.Ballot) bool {
	return !p.in(core.RoleMaster, b) && !p.in(core.RoleCandidate, b)
}

// dead reports whether a message means nothing to a machine any more, nor to whatever
// will become of it: it is of a ballot below what its disk has promised, or of a try,
// mastership or epoch that is over, or tells of instances that it knows as chosen for good. Such
// messages leave the network (Bounds.Bury), and worlds that differ in nothing else are
// one. Nobody needs to believe this: a message is buried only if the node, when it is
// given to it, does nothing; and CheckDead gives all of them to all machines.
func (e *Explorer) dead(m *machine, env *core.Envelope) bool {
	if e.bounds.Hints > 0 { // whatever comes late is refused then, which is an answer
		return false
	}
	known := m.disk.hard.Commit
	if e.bounds.Crashes == 0 {
		known = m.post.commit
	}
	switch {
	case env.Epoch > known+1: // it tells of a boundary
		return false
	case env.Epoch < m.post.epoch && m.post.epoch <= known+1 && !crossesEpochs(env.Msg.Kind()):
		return true
	default:
		return e.outdated(m, env.Msg, known)
	}
}

// crossesEpochs says whether a kind of message means anything to a node of a later epoch.
func crossesEpochs(kind core.MessageKind) bool {
	switch kind {
	case core.KindFetch, core.KindEntries, core.KindRelease, core.KindReport, core.KindReportReply, core.KindProbe, core.KindIdentity:
		return true
	default:
		return false
	}
}

// outdated is dead within an epoch, for a machine that knows so much as chosen for good.
func (e *Explorer) outdated(m *machine, msg core.Message, known core.Instance) bool {
	disk := &m.disk.hard
	passed := func(b core.Ballot) bool { return !less(disk.Promised, b) } // b or a higher one is promised for good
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
	case *core.Promise:
		return passed(x.B) && !m.post.in(core.RoleCandidate, x.B)
	case *core.Behind:
		return passed(x.B) && !m.post.in(core.RoleCandidate, x.B) && x.Commit < known
	case *core.Accepted:
		told := e.bounds.HandOvers == 0 && x.Through <= m.post.commit && x.Commit <= m.post.commit // possible successors are known by it
		return passed(x.B) && (m.post.left(x.B) || told)
	case *core.Chosen:
		return passed(x.B) && (m.post.left(x.B) || x.Commit <= m.post.commit)
	case *core.Entries:
		return x.Commit < known
	default:
		return false
	}
}

// bury takes the dead messages to a seat out of the network.
func (e *Explorer) bury(w *world, seat int) {
	m := e.machines[w.machines[seat]]
	for k := range w.inbox[seat] {
		for gone := w.inbox[seat][k] & m.dead.word(k); gone != 0; gone &= gone - 1 {
			place := uint16(64*k + bits.TrailingZeros64(gone))
			w.inbox[seat][k] &^= gone & -gone
			w.print = w.print.minus(e.messages[e.inbox[seat][place]].hash)
		}
	}
}

// CheckDead gives every machine that was reached every message that counts as dead to
// it: nothing may come of it. And what is dead to a machine must be dead to whatever
// became of it. It returns how many it looked at.
func (e *Explorer) CheckDead() (checked uint64, err error) {
	for number := range e.machines {
		m := e.machines[number]
		next := e.successors(m)
		for place, k := range e.inbox[m.seat] {
			msg := &e.messages[k]
			if !e.dead(m, &msg.env) {
				continue
			}
			checked++
			if t := e.deliver(m, msg); !t.idle(uint32(number)) {
				return checked, fmt.Errorf("explore: %s counts as dead to a machine of n%d that does something with it", e.sayMessage(msg.env.Msg), m.seat)
			}
			for _, to := range next {
				if !e.dead(e.machines[to], &msg.env) {
					return checked, fmt.Errorf("explore: %s (place %d) is dead to a machine of n%d and comes to life again", e.sayMessage(msg.env.Msg), place, m.seat)
				}
			}
		}
	}
	return checked, nil
}

// successors lists what is known to have become of a machine.
func (e *Explorer) successors(m *machine) (next []uint32) {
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
