package core

// Lane is the priority class of a message. A host must not let a message wait for the transmission
// of a large message in a later lane, and must bound the queue of each lane separately. Messages in
// the same lane should arrive in order, although safety does not depend on that.
type Lane uint8

// The lanes, in order of priority.
const (
	// LaneUrgent carries small messages on which a lease or a read is waiting.
	LaneUrgent Lane = iota
	// LaneConsensus carries elections, log entries and snapshots.
	LaneConsensus
	// LaneForward carries the updates that other nodes forward to the master.
	LaneForward
	// Lanes is the number of lanes.
	Lanes
)

// Lane returns the lane in which messages of this kind travel.
//
// A Heartbeat is not urgent. It must stay behind the Accept messages that were sent before it,
// because its response makes the master resend whatever the follower lacks. The urgent Renew keeps
// the lease alive in the meantime.
func (k MessageKind) Lane() Lane {
	switch k {
	case KindRenew, KindRenewed, KindConfirm, KindConfirmed, KindReadIndex, KindReadIndexReply, KindQuery, KindQueryReply:
		return LaneUrgent
	case KindForward:
		return LaneForward
	default:
		return LaneConsensus
	}
}
