package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Link simulates one direction of the network path between two nodes.
type Link struct {
	net      *Network
	from, to uint8
	delay    choice.Distribution
	connection
	// counts holds the number of messages sent of each kind. The counts identify each message in
	// the random decisions about it.
	counts [maxKinds]uint32
	lanes  [core.Lanes]lane
	// requests is used only if Options.StaleResponse is set.
	requests requestHistory
	// burst is the number of messages remaining in the current loss burst.
	burst int
	// CloggedUntil is the time until which frames are held back. They are then all delivered at
	// once.
	CloggedUntil int64
	// BlockedUntil holds, for each group of message kinds, the time until which the link drops that
	// group.
	BlockedUntil [config.KindGroupEnd]int64
	// SmallMTUUntil is the time until which the link drops frames longer than SmallMTU.
	SmallMTUUntil int64
	// Broken is true if the link remains faulty during the liveness phase, after all other faults
	// have ended.
	Broken bool
}

// faultsEnabled reports whether faults may still be injected on the link.
func (l *Link) faultsEnabled() bool { return !l.net.run.Healed() || l.Broken }

// identify returns the identity under which random decisions about the next message of the given
// kind are made.
func (l *Link) identify(kind core.MessageKind) choice.Identity {
	l.counts[kind]++
	return choice.Identity{A: l.from, B: l.to, Msg: kind, N: l.counts[kind]}
}

// lossReason decides whether a message is lost. It returns the trace label for the loss, or "" if
// the message is sent.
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

// blocks reports whether the link currently drops messages of this kind.
func (l *Link) blocks(msg core.Message) bool {
	for g := range config.KindGroupEnd {
		if l.net.run.Now() < l.BlockedUntil[g] && g.Has(msg) {
			return true
		}
	}
	return false
}

// losses lists the faults that drop a single message, in the order in which they are evaluated.
var losses = []struct {
	fault   config.Fault
	word    string
	applies func(l *Link, id choice.Identity, env *core.Envelope) bool
}{
	{config.FaultQueue, "drop", func(l *Link, _ choice.Identity, env *core.Envelope) bool { return l.queueFull(l.laneOf(env)) }},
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

// injects decides whether fault f affects a message, using the probability in Options.Rates, and
// counts the injection.
func (l *Link) injects(f config.Fault, id choice.Identity) bool {
	id.M = uint32(f)
	if l.net.run.Choose(id, choice.DecideInject, choice.Odds{PPM: l.net.opts.Rates[f], Outcomes: 1}) == 0 {
		return false
	}
	l.net.run.Count(f)
	return true
}

// BrokenLoss is the additional loss probability of a permanently faulty link, in parts per million.
const BrokenLoss = 300_000

// BurstLengths lists the possible lengths of a loss burst, in messages. Together with
// Options.Burst, it defines a two-state Gilbert-Elliott loss model.
var BurstLengths = [...]int{2, 3, 4, 5, 7, 10, 15, 25, 60}

// burstLoss is the loss probability during a burst, in parts per million.
const burstLoss = 800_000

// inBurst advances the burst loss model by one message and reports whether that message is dropped.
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

// add appends a message to the frame under construction in its lane. It sends the frame unless
// further messages may share it.
func (l *Link) add(id choice.Identity, env *core.Envelope) {
	in := l.laneOf(env)
	q := &l.lanes[in]
	if len(q.building) == 0 {
		q.building = frame.Begin(nil, env.Version)
		q.first = id
	}
	q.building = frame.AppendEnvelope(q.building, env)
	q.lineageBytes += len(env.Branch.Lineage)
	if !l.net.opts.ShareFrames || len(q.building) > frame.SoftLimit {
		l.flush(in)
	}
}

// SmallMTU is the maximum frame size in bytes on a link with an MTU fault. It is large enough for
// all messages except those that carry values, entries or snapshots. The lineage is not counted,
// because it makes every message grow with each election.
const SmallMTU = 350

// flush sends the frame under construction in a lane. It may corrupt or duplicate the frame, or
// reset the connection afterwards.
func (l *Link) flush(in core.Lane) {
	q := &l.lanes[in]
	if len(q.building) == 0 {
		return
	}
	net := l.net
	id := q.first
	f := q.building
	frame.End(f, 0)
	counted := len(f) - q.lineageBytes
	q.building = nil
	q.lineageBytes = 0
	if counted > SmallMTU && net.run.Now() < l.SmallMTUUntil {
		net.run.Count(config.FaultTooLong)
		net.run.Line(trace.Network, l.from, "frame to n%d dropped: %d bytes exceed the MTU", l.to, len(f))
		return
	}
	sent := f
	mark := intact
	if l.faultsEnabled() {
		sent, mark = l.damage(id, f)
	}
	if l.holdBack(in, id, mark, sent) {
		return
	}
	l.put(in, sent, mark, net.run.Choose(id, choice.DecideDelay, l.delay.Odds()))
	if !l.faultsEnabled() {
		return
	}
	if net.run.Choose(id, choice.DecideDuplicate, choice.Odds{PPM: net.opts.Duplicate, Outcomes: 1}) != 0 {
		net.run.Count(config.FaultDuplicate)
		l.put(in, f, intact, net.run.Choose(id, choice.DecideCopyDelay, l.delay.Odds()))
	}
	if c := net.run.Choose(id, choice.DecideReset, choice.Odds{PPM: net.opts.Reset, Outcomes: int(detectionEnd) - 1}); c != 0 {
		l.reset(detection(c))
	}
}

// HealedDelay limits message delays after faults have ended: no message takes longer than the lease
// period divided by HealedDelay. The cluster is only required to make progress under this bound.
const HealedDelay = 50

// put schedules the arrival of a frame. choice is an index into the link's delay distribution.
func (l *Link) put(in core.Lane, f []byte, mark Mark, choice int) {
	net := l.net
	at := l.departs(in, len(f)) + l.delay[choice] + l.net.Extra[l.from][l.to]
	if !l.faultsEnabled() {
		at = min(at, net.run.Now()+int64(net.opts.Lease)/HealedDelay)
	}
	switch ahead := l.latestThrough(in); {
	case at >= ahead:
		l.lanes[in].latest = at
	case net.opts.FIFO:
		at = ahead
		l.lanes[in].latest = at
	default:
		net.run.Count(config.FaultReorder)
	}
	l.releaseHeld(in, at)
	net.run.Schedule(at, l.packet(mark, l.epoch, f))
}

func (l *Link) packet(mark Mark, epoch uint32, f []byte) *Packet {
	from := l.net.processes[l.from]
	return &Packet{discards: from.discards, From: l.from, To: l.to, FromLife: from.Life,
		ToLife: l.net.processes[l.to].Life, Epoch: epoch, Address: from.Address, Mark: mark, Frame: f}
}
