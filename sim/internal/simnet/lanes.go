package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// A link with limited bandwidth models the lanes of frame.Queue. A frame waits for the frames that
// were sent before it in its own lane and in lanes of higher priority, and overtakes all others.
//
// The arrival of a frame is scheduled when it is sent, so the frames that are overtaken are not
// postponed. The next frame in their lane waits longer instead, which keeps the total bandwidth
// within the limit over time and never starves a lane.

// lane is the send queue of one core.Lane on a link.
type lane struct {
	lineageBytes int // size of the lineages in building

	// building is the frame under construction. first is the identity of its first message, which
	// is used for decisions about the whole frame.
	building []byte
	first    choice.Identity
	// held is a frame that will be delivered together with the next frame, or nil.
	held *Packet
	// freeAt is the time at which the bytes queued in this lane and in lanes of higher priority will
	// have been transmitted.
	freeAt int64
	// ownFreeAt is the time at which this lane would be empty if it had the link to itself. It
	// measures the length of the queue.
	ownFreeAt int64
	// latest is the latest arrival time scheduled so far. It is used to enforce FIFO order and to
	// detect reordering.
	latest int64
}

// laneOf returns the lane of a message. Without a bandwidth limit no message waits in a queue, so
// one lane is sufficient.
func (l *Link) laneOf(env *core.Envelope) core.Lane {
	if l.net.opts.Bandwidth == 0 {
		return core.LaneConsensus
	}
	return env.Msg.Kind().Lane()
}

// nanos is the number of nanoseconds in a second.
const nanos = 1_000_000_000

// queueFull reports whether the send queue of a lane exceeds its limit. As in production, new
// messages are then dropped, because they would be obsolete by the time they were delivered.
func (l *Link) queueFull(in core.Lane) bool {
	o := l.net.opts
	if o.Bandwidth == 0 {
		return false
	}
	q := &l.lanes[in]
	waiting := choice.MulDiv(max(q.ownFreeAt-l.net.run.Now(), 0), int64(o.Bandwidth), nanos)
	return waiting+int64(len(q.building)) > int64(o.Queue)
}

// departs queues a frame of the given size and returns the time at which its transmission
// completes.
func (l *Link) departs(in core.Lane, size int) int64 {
	now := l.net.run.Now()
	if l.net.opts.Bandwidth == 0 || !l.faultsEnabled() {
		return now
	}
	duration := int64(size) * nanos / int64(l.net.opts.Bandwidth)
	for i := in; i < core.Lanes; i++ {
		l.lanes[i].freeAt = max(l.lanes[i].freeAt, now) + duration
	}
	q := &l.lanes[in]
	q.ownFreeAt = max(q.ownFreeAt, now) + duration
	return q.freeAt
}

// latestThrough returns the latest arrival time scheduled in the given lane or in a lane of higher
// priority.
func (l *Link) latestThrough(in core.Lane) int64 {
	var latest int64
	for i := range in + 1 {
		latest = max(latest, l.lanes[i].latest)
	}
	return latest
}

// latest returns the latest arrival time scheduled in any lane.
func (l *Link) latest() int64 { return l.latestThrough(core.Lanes - 1) }
