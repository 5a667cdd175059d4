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
	// void from voidFrom on; those of earlier ones always.
	epoch    uint32
	voidFrom int64
	// deadUntil is until when what is sent is lost: there is no connection, or one
	// that leads nowhere.
	deadUntil int64
	// rest is what has arrived of a frame that isn't complete, at a process of that
	// life.
	rest     []byte
	restLife uint32
	// endsAt is when TCP gives up getting through bytes that are missing; 0: none are.
	endsAt int64
}

// half takes what has arrived of a frame that isn't complete.
func (c *connection) half(life uint32, now int64) []byte {
	rest := c.rest
	c.rest = nil
	if c.restLife != life || c.endsAt != 0 && now >= c.endsAt {
		c.endsAt = 0
		return nil // its connections ended with the process, or this one by itself
	}
	return rest
}

// miss notes that bytes went missing. They hold up all that comes behind them, though
// not for good: small frames would take minutes to fill up a large one. Where bytes are
// only wrong, no connection ends by itself.
func (l *Link) miss() {
	net := l.net
	if l.endsAt == 0 {
		l.endsAt = net.run.Now() + net.laws.Silence[len(net.laws.Silence)-1]
	}
	if !l.troubled() {
		l.hurry(net.run.Now() + int64(net.opts.Lease)/HealedDelay)
	}
}

// hurry lets TCP give up by then.
func (c *connection) hurry(soon int64) { c.endsAt = min(c.endsAt, soon) }

// sight says who notices that a connection broke.
type sight uint8

const (
	seenByBoth     sight = 1 + iota
	seenBySender         // what is under way goes on arriving, until the next connection takes its place
	seenByReceiver       // nothing arrives any more, and the sender hears of it when it writes
	seenByNobody         // what is sent goes nowhere until a time-out says so
	sightEnd
)

var sightNames = [...]string{"", "both", "its sender", "its receiver", "nobody"}

func (s sight) String() string { return sightNames[s] }

// shares is into how many parts what is under way is divided: how many of them get
// lost is drawn.
const shares = 8

// reset breaks the connection.
func (l *Link) reset(s sight) {
	net := l.net
	net.run.Count(config.FaultReset)
	id := choice.Identity{A: l.from, B: l.to, N: l.epoch + 1}
	under := max(l.latest+1-net.run.Now(), 0)
	l.voidFrom = net.run.Now() + under - choice.MulDiv(under, int64(net.run.Choose(id, choice.DecideSuffix, choice.Always(shares))), shares)
	c := net.run.Choose(id, choice.DecideRedial, net.laws.Redial.Odds())
	l.deadUntil = net.run.Now() + net.laws.Redial[c]
	switch s {
	case seenByBoth:
	case seenBySender:
		l.voidFrom = l.deadUntil
	case seenByReceiver:
		l.voidFrom = net.run.Now()
		l.deadUntil += 2 * l.delay[0]
	case seenByNobody:
		l.deadUntil += net.laws.Silence[c]
	default:
		panic("sim: a reset that neither somebody nor nobody sees")
	}
	if !l.troubled() {
		l.deadUntil = min(l.deadUntil, net.run.Now()+int64(net.opts.Lease)/HealedDelay)
	}
	l.epoch++
	l.rest = nil
	l.endsAt = 0
	net.run.Line(trace.Network, l.from, "connection to n%d breaks, seen by %s", l.to, s)
}

// catchUp makes a connection anew whose frames would come later than that: what waits
// on a narrow link for seconds would keep back all that is sent behind it.
func (l *Link) catchUp(soon int64) {
	if l.latest > soon {
		l.epoch++
		l.voidFrom = soon
		l.latest = soon
		l.rest = nil
		l.endsAt = 0
	}
}

// void reports whether a frame of a connection that is gone has come too late.
func (l *Link) void(epoch uint32) bool {
	return epoch != l.epoch && (epoch+1 != l.epoch || l.net.run.Now() >= l.voidFrom)
}
