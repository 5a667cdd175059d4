package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Link is one direction between two nodes: what becomes of a message on it.
type Link struct {
	net      *Network
	from, to uint8
	delay    choice.Distribution
	connection
	// counts numbers its messages of each kind, for their identities.
	counts [maxKinds]uint32
	// latest is when its last frame arrives, for FIFO and to see reordering.
	latest int64
	// burst is how many of the next messages are in a bad patch.
	burst int
	// freeAt is when the last byte that waits will have left.
	freeAt int64
	// Clogged is until when nothing arrives, and then everything at once.
	CloggedUntil int64
	// Without is until when no message of a group passes.
	BlockedUntil [config.KindGroupEnd]int64
	// Short is until when only short frames pass.
	SmallMTUUntil int64
	// Broken: it stays faulty for good, in the liveness phase too.
	Broken bool
	// building is the frame that messages are being added to, first the identity of
	// the first of them, which stands for the frame.
	building []byte
	first    choice.Identity
	// partner is a frame that waits for the next one; nil: none.
	held *Packet
}

// troubled reports whether the decider may still harm what is on the link.
func (l *Link) faultsEnabled() bool { return !l.net.run.Healed() || l.Broken }

// identify names the next message of a kind.
func (l *Link) identify(kind core.MessageKind) choice.Identity {
	l.counts[kind]++
	return choice.Identity{A: l.from, B: l.to, Msg: kind, N: l.counts[kind]}
}

// loses says why a message never leaves, in the word of the trace; "" if it does.
func (l *Link) lossReason(id choice.Identity, env *core.Envelope) string {
	net := l.net
	if net.Cuts[l.from][l.to] > 0 || net.blocks(env.Msg) || l.blocks(env.Msg) || net.Drop != nil && net.Drop(env.From, env.To, env.Msg) {
		return "cut"
	}
	if net.run.Now() < l.deadUntil {
		net.run.Count(config.FaultUnconnected)
		return "drop"
	}
	if !l.faultsEnabled() {
		return ""
	}
	for _, loss := range losses {
		if loss.applies(l, id, env) {
			net.run.Count(loss.fault)
			return loss.word
		}
	}
	return ""
}

// stops reports whether a message is of a kind that doesn't pass here now.
func (l *Link) blocks(msg core.Message) bool {
	for g := range config.KindGroupEnd {
		if l.net.run.Now() < l.BlockedUntil[g] && g.Has(msg) {
			return true
		}
	}
	return false
}

// losses are the ways in which a single message gets lost.
var losses = []struct {
	fault   config.Fault
	word    string
	applies func(l *Link, id choice.Identity, env *core.Envelope) bool
}{
	{config.FaultQueue, "drop", func(l *Link, _ choice.Identity, _ *core.Envelope) bool { return l.queueFull() }},
	{config.FaultLose, "lose", func(l *Link, id choice.Identity, _ *core.Envelope) bool {
		return l.net.run.Choose(id, choice.DecideLose, choice.Odds{PPM: l.net.opts.Lose, Outcomes: 1}) != 0
	}},
	{config.FaultLeftOutLoss, "lose", func(l *Link, id choice.Identity, _ *core.Envelope) bool {
		return l.Broken && l.net.run.Choose(id, choice.DecideLeftOutLoss, choice.Odds{PPM: BrokenLoss, Outcomes: 1}) != 0
	}},
	{config.FaultBurst, "lose", func(l *Link, id choice.Identity, _ *core.Envelope) bool { return l.inBurst(id) }},
	{config.FaultLoseKind, "lose", func(l *Link, id choice.Identity, env *core.Envelope) bool {
		net := l.net
		return net.loseGroup != config.KindGroupEnd && net.loseGroup.Has(env.Msg) &&
			net.run.Choose(id, choice.DecideLoseKind, choice.Odds{PPM: net.opts.LoseKindRate, Outcomes: 1}) != 0
	}},
}

// injects decides whether a fault that has no option but its rate strikes a message.
func (l *Link) injects(f config.Fault, id choice.Identity) bool {
	id.M = uint32(f)
	if l.net.run.Choose(id, choice.DecideInject, choice.Odds{PPM: l.net.opts.Rates[f], Outcomes: 1}) == 0 {
		return false
	}
	l.net.run.Count(f)
	return true
}

// BrokenLoss is how much a link loses, beside all else, that stays lossy for good.
const BrokenLoss = 300_000

// BurstLengths is how many messages a bad patch lasts: together with the odds of
// its beginning the two states of Gilbert and Elliott.
var BurstLengths = [...]int{2, 3, 4, 5, 7, 10, 15, 25, 60}

// burstLoss is how much gets lost in a bad patch.
const burstLoss = 800_000

// inBurst goes on by one message, and reports whether a bad patch swallows it.
func (l *Link) inBurst(id choice.Identity) bool {
	net := l.net
	if l.burst == 0 {
		c := net.run.Choose(id, choice.DecideBurst, choice.Odds{PPM: net.opts.Burst, Outcomes: len(BurstLengths)})
		if c == 0 {
			return false
		}
		l.burst = BurstLengths[c-1]
	}
	l.burst--
	return net.run.Choose(id, choice.DecideBurstLose, choice.Odds{PPM: burstLoss, Outcomes: 1}) != 0
}

// queueFull is production's rule for the queue of a peer: with too much waiting, a
// new message is dropped; an old one helps nobody.
func (l *Link) queueFull() bool {
	o := l.net.opts
	if o.Bandwidth == 0 {
		return false
	}
	waiting := choice.MulDiv(max(l.freeAt-l.net.run.Now(), 0), int64(o.Bandwidth), nanos)
	return waiting+int64(len(l.building)) > int64(o.Queue)
}

// nanos is a second of virtual time.
const nanos = 1_000_000_000

// departs returns when a frame of so many bytes has left.
func (l *Link) departs(size int) int64 {
	net := l.net
	if net.opts.Bandwidth == 0 || !l.faultsEnabled() {
		return net.run.Now()
	}
	l.freeAt = max(l.freeAt, net.run.Now()) + int64(size)*nanos/int64(net.opts.Bandwidth)
	return l.freeAt
}

// add puts a message into the frame being built.
func (l *Link) add(id choice.Identity, env *core.Envelope) {
	if len(l.building) == 0 {
		l.building = frame.Begin(nil, env.Version)
		l.first = id
	}
	l.building = frame.AppendEnvelope(l.building, env)
}

// SmallMTU is how many bytes a frame may have where only short ones pass: enough
// for everything but values, entries and snapshots.
const SmallMTU = 300

// flush sends the frame that was built: it may be damaged, come twice, and be the
// last one of its connection.
func (l *Link) flush() {
	if len(l.building) == 0 {
		return
	}
	net := l.net
	id := l.first
	f := l.building
	frame.End(f, 0)
	l.building = nil
	if len(f) > SmallMTU && net.run.Now() < l.SmallMTUUntil {
		net.run.Count(config.FaultTooLong)
		net.run.Line(trace.Network, l.from, "its frame for n%d is too long: %d bytes", l.to, len(f))
		return
	}
	sent := f
	mark := intact
	if l.faultsEnabled() {
		sent, mark = l.damage(id, f)
	}
	if l.holdBack(id, mark, sent) {
		return
	}
	l.put(sent, mark, net.run.Choose(id, choice.DecideDelay, l.delay.Odds()))
	if !l.faultsEnabled() {
		return
	}
	if net.run.Choose(id, choice.DecideDuplicate, choice.Odds{PPM: net.opts.Duplicate, Outcomes: 1}) != 0 {
		net.run.Count(config.FaultDuplicate)
		l.put(f, intact, net.run.Choose(id, choice.DecideCopyDelay, l.delay.Odds()))
	}
	if c := net.run.Choose(id, choice.DecideReset, choice.Odds{PPM: net.opts.Reset, Outcomes: int(detectionEnd) - 1}); c != 0 {
		l.reset(detection(c))
	}
}

// HealedDelay bounds message delays in the liveness phase to this fraction of a
// lease period: the bounded delay that progress may rely on.
const HealedDelay = 50

// put schedules a frame's arrival.
func (l *Link) put(f []byte, mark Mark, choice int) {
	net := l.net
	at := l.departs(len(f)) + l.delay[choice] + l.net.Extra[l.from][l.to]
	if !l.faultsEnabled() {
		at = min(at, net.run.Now()+int64(net.opts.Lease)/HealedDelay)
	}
	switch {
	case at >= l.latest:
		l.latest = at
	case net.opts.FIFO:
		at = l.latest
	default:
		net.run.Count(config.FaultReorder)
	}
	l.releaseHeld(at)
	net.run.Schedule(at, l.packet(mark, l.epoch, f))
}

func (l *Link) packet(mark Mark, epoch uint32, f []byte) *Packet {
	return &Packet{From: l.from, To: l.to, FromLife: l.net.processes[l.from].Life, ToLife: l.net.processes[l.to].Life, Epoch: epoch, Mark: mark, Frame: f}
}
