package simnet

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// connection is what a link runs over. Production uses TCP, which loses nothing
// until it breaks, and then a suffix of what is under way. To core a break means
// nothing but loss, whichever end sees it: the sender drops what it has queued and what
// comes while it dials anew; the receiver drops half a frame.
type connection struct {
	// epoch counts its breaks. Frames of the connection before the last break are
	// void from dropFrom on; those of earlier ones always.
	epoch    uint32
	dropFrom int64
	// deadUntil is until when what is sent is lost: there is no connection, or one
	// that leads nowhere.
	deadUntil int64
	// rest is what has arrived of a frame that isn't complete, at a process of that
	// life.
	partial     []byte
	partialLife uint32
	// timeoutAt is when TCP gives up getting through bytes that are missing; 0: none are.
	timeoutAt int64
}

// half takes what has arrived of a frame that isn't complete.
func (c *connection) takePartial(life uint32, now int64) []byte {
	rest := c.partial
	c.partial = nil
	if c.partialLife != life || c.timeoutAt != 0 && now >= c.timeoutAt {
		c.timeoutAt = 0
		return nil // its connections ended with the process, or this one by itself
	}
	return rest
}

// miss notes that bytes went missing. They hold up all that comes behind them, though
// not for good: small frames would take minutes to fill up a large one. Where bytes are
// only wrong, no connection ends by itself.
func (l *Link) noteMissingBytes() {
	net := l.net
	if l.timeoutAt == 0 {
		l.timeoutAt = net.run.Now() + net.times.HalfOpen[len(net.times.HalfOpen)-1]
	}
	if !l.faultsEnabled() {
		l.timeOutBy(net.run.Now() + int64(net.opts.Lease)/HealedDelay)
	}
}

// hurry lets TCP give up by then.
func (c *connection) timeOutBy(soon int64) { c.timeoutAt = min(c.timeoutAt, soon) }

// sight says who notices that a connection broke.
type detection uint8

const (
	seenByBoth     detection = 1 + iota
	seenBySender             // what is under way goes on arriving, until the next connection takes its place
	seenByReceiver           // nothing arrives any more, and the sender hears of it when it writes
	seenByNeither            // what is sent goes nowhere until a time-out says so
	detectionEnd
)

var detectionNames = [...]string{"", "both", "its sender", "its receiver", "nobody"}

func (s detection) String() string { return detectionNames[s] }

// shares is into how many parts what is under way is divided: how many of them get
// lost is drawn.
const lossSteps = 8

// reset breaks the connection.
func (l *Link) reset(s detection) {
	net := l.net
	net.run.Count(config.FaultReset)
	id := choice.Identity{A: l.from, B: l.to, N: l.epoch + 1}
	inFlight := max(l.latest+1-net.run.Now(), 0)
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
		panic("sim: a reset that neither somebody nor nobody sees")
	}
	if !l.faultsEnabled() {
		l.deadUntil = min(l.deadUntil, net.run.Now()+int64(net.opts.Lease)/HealedDelay)
	}
	l.epoch++
	l.partial = nil
	l.timeoutAt = 0
	net.run.Line(trace.Network, l.from, "connection to n%d breaks, seen by %s", l.to, s)
}

// dropBacklog makes a connection anew whose frames would come later than that: what waits
// on a narrow link for seconds would keep back all that is sent behind it.
func (l *Link) dropBacklog(soon int64) {
	if l.latest > soon {
		l.epoch++
		l.dropFrom = soon
		l.latest = soon
		l.partial = nil
		l.timeoutAt = 0
	}
}

// void reports whether a frame of a connection that is gone has come too late.
func (l *Link) stale(epoch uint32) bool {
	return epoch != l.epoch && (epoch+1 != l.epoch || l.net.run.Now() >= l.dropFrom)
}
