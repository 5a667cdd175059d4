package explore

import (
	"github.com/openvstorage/arakoon-go/core"
)

// This file contains the rules that can be checked on a single node. They examine only the disk and
// the outgoing messages, and do not trust the node's internal state.

// send transmits messages that do not have to wait for an fsync.
func (r *host) send(envs []core.Envelope) {
	for k := range envs {
		r.transmit([]uint32{r.e.internMessage(envs[k])})
	}
}

// transmit checks each message against the disk and adds it to the output of the transition, unless
// the network drops that kind of message.
func (r *host) transmit(numbers []uint32) {
	for _, k := range numbers {
		msg := r.e.messages[k].env.Msg
		r.checkDurable(msg)
		if r.e.bounds.carries(msg.Kind()) {
			r.t.outs = append(r.t.outs, k)
		}
	}
}

// checkDurable verifies that the state reported by an outgoing message is already durable, and that
// the node does not vote in a ballot below an earlier promise (P1a in "Paxos Made Simple").
func (r *host) checkDurable(msg core.Message) {
	switch m := msg.(type) {
	case *core.Prepare:
		r.durablyPromised("Prepare", m.B)
	case *core.Promise:
		r.durablyPromised("Promise", m.B)
		r.checkPromiseComplete(m)
		r.notePromised(m.B)
	case *core.Nack:
		r.durablyPromised("Nack", m.Promised)
	case *core.Accepted:
		if !r.disk.has(m.Through, m.B) {
			r.fail("durable", "sent Accepted(%v) through instance %d before the entry was durable", m.B, m.Through)
		}
		if less(m.B, r.disk.announced) {
			r.fail("promise", "sent Accepted(%v) after promising ballot %v", m.B, r.disk.announced)
		}
		r.notePromised(m.B)
	case *core.HeartbeatReply:
		if m.Granted {
			r.durablyPromised("a grant", m.B)
			r.notePromised(m.B)
		}
	case *core.Renewed:
		r.durablyPromised("a grant", m.B)
		r.notePromised(m.B)
	default: // other messages report no durable state
	}
}

func (r *host) durablyPromised(what string, b core.Ballot) {
	if less(r.disk.hard.Promised, b) {
		r.fail("durable", "sent %s(%v), but the durable promise is only %v", what, b, r.disk.hard.Promised)
	}
}

func (r *host) notePromised(b core.Ballot) {
	if less(r.disk.announced, b) {
		r.disk.announced = b
	}
}

// checkPromiseComplete verifies that a promise omits no accepted entry (P1b). For every entry that
// the disk has ever accepted at or above m.From in a ballot below m.B, the promise must contain an
// entry with the same or a higher ballot.
func (r *host) checkPromiseComplete(m *core.Promise) {
	for _, v := range r.disk.votes {
		if v.instance < m.From || !less(v.ballot, m.B) {
			continue
		}
		k := int(v.instance - m.From)
		if k >= len(m.Entries) || m.Entries[k].Instance != v.instance || less(m.Entries[k].Ballot, v.ballot) {
			r.fail("promise", "Promise(%v) from instance %d omits the entry accepted for instance %d in ballot %v", m.B, m.From, v.instance, v.ballot)
		}
	}
}

// checkPromiseRestored verifies that a restarted node has recovered every promise that it sent
// before the crash.
func (r *host) checkPromiseRestored() {
	if less(r.node.Promised(), r.disk.announced) {
		r.fail("promise", "restarted with promise %v, but had sent a promise of %v", r.node.Promised(), r.disk.announced)
	}
}
