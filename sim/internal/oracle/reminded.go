package oracle

import "github.com/openvstorage/arakoon-go/core"

// Part of check durable-before-send: a disk may be an older image of itself, and only others can
// tell. A node that hears that it acknowledged more than it holds has forgotten it, and must not
// vote under its member id from then on. A node that has lost entries by damage knows which, and may vote when it has
// them again. On a disk that nothing has happened to, nobody may hold less.

// Reminded takes in what a peer tells a node that it acknowledged under a member id, and what the node held
// when it heard that.
func (x *DurableBeforeSend) CheckAcknowledged(seat core.Seat, id core.MemberID, acked, held core.Acknowledged) *Violation {
	l := x.ledgers[seat]
	if l.HeldAtRollback != nil && id <= l.lostID || !held.B.Less(acked.B) && acked.Through <= held.Through {
		return nil
	}
	switch {
	case l.RolledBack:
		l.HeldAtRollback = &held
		l.lostID = id
	case !l.Damaged:
		return Violated("durable-before-send", "n%d's disk holds the promise of ballot %v and instances through %d, and it has acknowledged ballot %v and instance %d", seat, held.B, held.Through, acked.B, acked.Through)
	}
	return nil
}

// beyond reports whether a message is a vote that its sender can't have given before it
// held more than that: older ones may have waited for a sync.
func beyond(held *core.Acknowledged, msg core.Message) bool {
	b := core.Ballot{}
	through := core.Instance(0)
	switch m := msg.(type) {
	case *core.Prepare:
		b = m.B
	case *core.Promise:
		b = m.B
	case *core.Accepted:
		b = m.B
		through = m.Through
	case *core.HeartbeatReply:
		if m.Granted {
			b = m.B
		}
	default: // votes for nothing; a master was a candidate before
	}
	return held.B.Less(b) || through > held.Through
}
