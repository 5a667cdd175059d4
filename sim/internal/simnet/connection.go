package simnet

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// connection models the TCP connection of a link. TCP loses no data until the connection is reset,
// and then loses a suffix of the data in flight. For the consensus protocol, a reset is only
// message loss, regardless of which end detects it. The sender discards its queue and any messages
// sent while it reconnects, and the receiver discards any partial frame.
type connection struct {
	// epoch counts the resets of the connection. Frames sent before the latest reset are dropped if
	// they arrive at or after the time dropFrom. Frames sent before an earlier reset are always
	// dropped.
	epoch    uint32
	dropFrom int64
	// deadUntil is the time until which sent messages are lost, because the connection is closed or
	// half-open.
	deadUntil int64
	// partial holds the received bytes of an incomplete frame. partialLife identifies the process
	// that received them.
	partial     []byte
	partialLife uint32
	// timeoutAt is the time at which TCP stops waiting for missing bytes, or 0 if no bytes are
	// missing.
	timeoutAt int64
}

// takePartial removes and returns the buffered bytes of an incomplete frame.
func (c *connection) takePartial(life uint32, now int64) []byte {
	rest := c.partial
	c.partial = nil
	if c.partialLife != life || c.timeoutAt != 0 && now >= c.timeoutAt {
		c.timeoutAt = 0
		return nil // the receiver restarted or the connection timed out
	}
	return rest
}

// noteMissingBytes starts a connection timeout after a frame was truncated. The receiver treats
// later frames as the rest of the truncated frame. Without a timeout, it could wait for minutes
// until enough small frames had arrived. Corruption that removes no bytes does not start a timeout.
func (l *Link) noteMissingBytes() {
	net := l.net
	if l.timeoutAt == 0 {
		l.timeoutAt = net.run.Now() + net.times.HalfOpen[len(net.times.HalfOpen)-1]
	}
	if !l.faultsEnabled() {
		l.timeOutBy(net.run.Now() + int64(net.opts.Lease)/HealedDelay)
	}
}

// timeOutBy makes a pending timeout expire no later than the given time.
func (c *connection) timeOutBy(soon int64) { c.timeoutAt = min(c.timeoutAt, soon) }

// detection specifies which ends of a connection detect a reset.
type detection uint8

const (
	seenByBoth     detection = 1 + iota
	seenBySender             // in-flight data arrives until the sender reconnects
	seenByReceiver           // delivery stops at once, and the sender's next write fails
	seenByNeither            // sent data is lost until a timeout expires
	detectionEnd
)

var detectionNames = [...]string{"", "both ends", "the sender", "the receiver", "neither end"}

func (s detection) String() string { return detectionNames[s] }

// lossSteps is the granularity of data loss in a reset, which discards a random number of eighths
// of the data in flight.
const lossSteps = 8

// reset simulates a connection reset that is detected as specified by s.
func (l *Link) reset(s detection) {
	net := l.net
	net.run.Count(config.FaultReset)
	id := choice.Identity{A: l.from, B: l.to, N: l.epoch + 1}
	inFlight := max(l.latest()+1-net.run.Now(), 0)
	l.dropFrom = net.run.Now() + inFlight - choice.MulDiv(inFlight, int64(net.run.Choose(id, choice.DecideResetLoss, choice.Always(lossSteps))), lossSteps)
	c := net.run.Choose(id, choice.DecideRedial, net.times.Redial.Odds())
	l.deadUntil = net.run.Now() + net.times.Redial[c]
	switch s {
	case seenByBoth:
	case seenBySender:
		l.dropFrom = l.deadUntil
	case seenByReceiver:
		l.dropFrom = net.run.Now()
		l.deadUntil += 2 * l.delay[0]
	case seenByNeither:
		l.deadUntil += net.times.HalfOpen[c]
	default:
		panic("sim: invalid detection mode for a connection reset")
	}
	if !l.faultsEnabled() {
		l.deadUntil = min(l.deadUntil, net.run.Now()+int64(net.opts.Lease)/HealedDelay)
	}
	l.epoch++
	l.partial = nil
	l.timeoutAt = 0
	net.run.Line(trace.Network, l.from, "connection to n%d reset, detected by %s", l.to, s)
}

// dropBacklog replaces the connection if frames are scheduled to arrive after the given time.
// Otherwise the backlog of a slow link would delay new messages for seconds after faults have
// ended.
func (l *Link) dropBacklog(soon int64) {
	if l.latest() > soon {
		l.epoch++
		l.dropFrom = soon
		for i := range l.lanes {
			l.lanes[i].latest = min(l.lanes[i].latest, soon)
		}
		l.partial = nil
		l.timeoutAt = 0
	}
}

// stale reports whether a frame is lost because its connection was reset. epoch is the number of
// resets at the time when the frame was sent.
func (l *Link) stale(epoch uint32) bool {
	return epoch != l.epoch && (epoch+1 != l.epoch || l.net.run.Now() >= l.dropFrom)
}
