package oracle

import "github.com/openvstorage/arakoon-go/core"

// This file implements the part of the durable-before-send check that covers disk rollbacks. A node
// cannot detect by itself that its disk is an older image. Once a peer reveals that the node
// acknowledged more than it now has, the node must never vote under that member ID again. In
// contrast, a node that lost entries to corruption can identify them, and may vote again after
// recovering them. A node with an intact disk must always have everything that it acknowledged.

// CheckAcknowledged is called when a peer reports that a node acknowledged acked under member ID
// id, while the node has held. If the node has less than it acknowledged, this is recorded for a
// rolled-back disk and is a violation for an intact disk.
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
		return Violated("durable-before-send", "n%d has a promise for ballot %v and instances through %d on disk, but it acknowledged ballot %v and instance %d", seat, held.B, held.Through, acked.B, acked.Through)
	}
	return nil
}

// beyond reports whether msg is a vote for a ballot or instance above held. Votes up to held are
// allowed, because they may have been waiting for a sync when the rollback was detected.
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
	default: // not a vote, and a master's messages are covered by its earlier Prepare
	}
	return held.B.Less(b) || through > held.Through
}
