package oracle

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// This file implements the part of the durable-before-send check that covers disk rollbacks. A node
// cannot detect by itself that its disk is an older image. Once a peer reveals that the node
// acknowledged more than it now has, the node must never vote under that member ID again. In
// contrast, a node that lost entries to corruption can identify them, and may vote again after
// recovering them. A node with an intact disk must always have everything that it acknowledged.

// CheckAcknowledged compares what a node has acknowledged according to a peer (acked) with what the
// node has on disk (held). id is the member ID under which the node sent the acknowledgement.
// Having less than was acknowledged is a violation if the disk is intact. If the disk was rolled
// back, the loss is only recorded.
func (x *DurableBeforeSend) CheckAcknowledged(seat core.Seat, id core.MemberID, acked, held core.Acknowledged) *Violation {
	l := x.ledgers[seat]
	if l.HeldAtRollback != nil && id <= l.lostID || !held.B.Less(acked.B) && acked.Through <= held.Through {
		return nil
	}
	switch {
	case x.log.Exceptions.Waive(exception.RolledBackDisk, l.RolledBack):
		l.HeldAtRollback = &held
		l.lostID = id
	case !x.log.Exceptions.Waive(exception.LostRecords, l.Damaged):
		return Violated("durable-before-send", "n%d has a promise for ballot %v and instances through %d on disk, but it acknowledged ballot %v and instance %d", seat, held.B, held.Through, acked.B, acked.Through)
	}
	return nil
}

// beyond reports whether msg is a vote for a higher ballot or instance than held, the node's state
// when its disk rollback was detected. Lower votes are allowed, because they may have been waiting
// for a sync at that time.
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
	case *core.Confirmed:
		b = m.B
	case *core.Renewed:
		b = m.B
	case *core.HeartbeatReply:
		if m.Granted {
			b = m.B
		}
	default:
		// Other messages are either not votes, or are sent by a master whose Prepare has already
		// been checked.
	}
	return held.B.Less(b) || through > held.Through
}
