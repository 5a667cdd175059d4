package simnet

import (
	"bytes"
	"errors"
	"io"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Network carries frames between nodes: bytes, as the peer codec makes them, and as
// the peer codec judges them. Each directed link (link.go) loses, copies, delays
// and damages by the decider's word; cuts stop it.
type Network struct {
	run       Run
	opts      *config.Options
	times     distributions
	processes []*Process          // by seat
	Delay     choice.Distribution // within a site, and of clients
	Links     [config.MaxNodes][config.MaxNodes]Link
	// Cuts counts the partitions that stop a link.
	Cuts [config.MaxNodes][config.MaxNodes]int
	// Stopped is until when no message of a group passes.
	BlockedUntil [config.KindGroupEnd]int64
	// LateUntil is until when messages may arrive that were held up before all faults ended.
	LateUntil int64
	// Extra delay of a link, set by scenarios.
	Extra [config.MaxNodes][config.MaxNodes]int64
	// Unseen is until when clients don't reach a node.
	UnreachableUntil [config.MaxNodes]int64
	// Drop lets a scenario take single messages out.
	Drop func(from, to core.Seat, msg core.Message) bool

	loseGroup config.KindGroup // whose messages get lost; kindGroupEnd: none's
	replays   int              // messages of the archive that are yet to come again
	responses [config.MaxNodes]responseHistory
	reader    *frame.Reader
	arrived   stream
	reencoded []byte          // what was taken out of a frame, encoded anew
	envs      []core.Envelope // of one frame, for reuse
}

// maxKinds is above every kind of message.
const maxKinds = 32

// laws are the tables that a network draws times from.
type distributions struct{ Redial, HalfOpen, Replay, StaleResponse choice.Distribution }

// New makes the network of a run, to which processes have yet to be joined.
func New(run Run, opts *config.Options) *Network {
	net := &Network{run: run, opts: opts, times: distributions{choice.RedialDelays(opts.Lease), choice.HalfOpenDurations(opts.Lease), choice.ReplayDelays(opts.Lease), choice.StaleResponseDelays(opts.Lease)},
		Delay: choice.MessageDelays(opts.Delay, opts.Lease), loseGroup: config.GroupNamed(opts.LoseKind),
		reader: frame.NewReader(nil, frame.MaxBody)}
	delays := map[string]choice.Distribution{} // looked up only
	for from := range net.Links {
		for to := range net.Links[from] {
			name := net.opts.DelayBetween(core.Seat(from), core.Seat(to))
			if delays[name] == nil {
				delays[name] = choice.MessageDelays(name, net.opts.Lease)
			}
			l := &net.Links[from][to]
			l.net = net
			l.from = uint8(from)
			l.to = uint8(to)
			l.delay = delays[name]
		}
	}
	return net
}

// Join gives the process of the next seat its place.
func (net *Network) Join(p *Process) { net.processes = append(net.processes, p) }

// Send puts one envelope on its link. It leaves at once, or shares a frame with
// what else goes there in the same turn, and leaves with the flush.
func (net *Network) Send(env *core.Envelope) {
	if int(env.To) >= len(net.processes) {
		net.run.Fail("bounded-resources", "n%d sends %s to seat %d, which does not exist", env.From, oracle.Describe(env.Msg), env.To)
		return
	}
	l := &net.Links[env.From][env.To]
	id := l.identify(env.Msg.Kind())
	if !l.setVersion(env) {
		net.run.Count(config.FaultUnconnected)
		net.run.Trace(l.from, "drop", env)
		return
	}
	if net.run.HasDivergedData(env) {
		net.run.Trace(l.from, "lose", env)
		return
	}
	net.recordResponse(env)
	l.maybeReplay(id, env)
	l.replayLeaseMessage(id, env)
	if lost := l.lossReason(id, env); lost != "" {
		net.run.Trace(l.from, lost, env)
		return
	}
	net.run.Trace(l.from, "send", env)
	l.add(id, env)
	if !net.opts.ShareFrames || len(l.building) > frame.SoftLimit {
		l.flush()
	}
}

// Flush ends a turn: what it sent leaves.
func (net *Network) Flush(from uint8) {
	for to := range net.processes {
		net.Links[from][to].flush()
	}
}

// Heal ends what holds messages up; cuts end by themselves.
func (net *Network) Heal() {
	net.BlockedUntil = [config.KindGroupEnd]int64{}
	net.UnreachableUntil = [config.MaxNodes]int64{}
	soon := net.run.Now() + int64(net.opts.Lease)/HealedDelay
	for from := range net.Links {
		for to := range net.Links[from] {
			l := &net.Links[from][to]
			net.LateUntil = max(net.LateUntil, l.CloggedUntil)
			l.burst, l.freeAt, l.CloggedUntil, l.deadUntil = 0, 0, min(l.CloggedUntil, net.run.Now()), min(l.deadUntil, soon)
			l.BlockedUntil = [config.KindGroupEnd]int64{}
			l.SmallMTUUntil = 0
			l.dropBacklog(soon)
			l.timeOutBy(soon)
		}
	}
}

// stops reports whether a message is of a kind that doesn't pass now.
func (net *Network) blocks(msg core.Message) bool {
	for g := range config.KindGroupEnd {
		if net.run.Now() < net.BlockedUntil[g] && g.Has(msg) {
			return true
		}
	}
	return false
}

// Arrive brings a frame to its addressee, if it is up and in reach. A frame from
// an earlier process of either end is delivered like any other.
func (net *Network) Arrive(p *Packet) {
	run := net.run
	l := &net.Links[p.From][p.To]
	if net.run.Now() < l.CloggedUntil {
		run.Schedule(l.CloggedUntil, p)
		return
	}
	if p.Mark == Replayed {
		net.replays--
		if !l.faultsEnabled() {
			return
		}
	} else if l.stale(p.Epoch) {
		return
	}
	if !net.processes[p.To].Up || net.Cuts[p.From][p.To] > 0 || l.version() == 0 {
		return
	}
	if (p.Mark == intact || p.Mark == Replayed) && !l.versionMatches(p.Frame) {
		return
	}
	if net.processes[p.To].Life != p.ToLife || net.processes[p.From].Life != p.FromLife {
		net.run.Count(config.FaultLate)
	}
	if p.Mark == Replayed {
		net.run.Count(config.FaultReplay)
		run.Line(trace.Network, l.to, "gets a message of n%d out of the archive", l.from)
	}
	net.read(l, p)
}

// read takes frames out of what has arrived on a connection, as production does.
// Bytes that are wrong end it; none of them may come through as a message (exact-recovery).
func (net *Network) read(l *Link, p *Packet) {
	b := p.Frame
	wrong := p.Mark == damaged || p.Mark == shortened
	if p.Mark != Replayed {
		if partial := l.takePartial(net.processes[l.to].Life, net.run.Now()); len(partial) > 0 {
			b = append(partial, b...)
			wrong = true
		}
	}
	if p.Mark == shortened {
		l.noteMissingBytes()
	}
	net.arrived.b = b
	net.reader.Reset(&net.arrived)
	for taken := 0; ; {
		msgs, err := net.reader.Next(l.version())
		if errors.Is(err, io.EOF) {
			return
		}
		if wrong && net.opts.FIFO && errors.Is(err, io.ErrUnexpectedEOF) {
			l.partial = b[taken:]
			l.partialLife = net.processes[l.to].Life
			return
		}
		if err == nil {
			taken += frame.HeaderSize + 1 + len(msgs)
			net.envs, err = frame.Envelopes(net.envs[:0], msgs, core.Seat(l.from), core.Seat(l.to))
		}
		if !net.checkDecode(l, err, wrong) || !net.checkRoundTrip(l, msgs) {
			return
		}
		net.deliver()
	}
}

// judge looks at what the codec made of a frame. A frame that it rejects ends the
// connection.
func (net *Network) checkDecode(l *Link, err error, wrong bool) bool {
	switch {
	case err == nil && wrong:
		net.run.Fail("exact-recovery", "n%d took a frame of n%d for a good one that was damaged on its way", l.to, l.from)
	case err == nil:
		return true
	case !wrong:
		net.run.Fail("exact-recovery", "n%d refused a frame that n%d sent and that arrived undamaged: %v", l.to, l.from, err)
	default:
		net.run.Count(config.FaultReject)
		net.run.Line(trace.Network, l.to, "rejects a frame of n%d: %v", l.from, err)
		l.reset(seenByReceiver)
	}
	return false
}

// same reports whether the envelopes taken out of a frame are the ones that were
// sent: encoded anew, they are the same bytes.
func (net *Network) checkRoundTrip(l *Link, msgs []byte) bool {
	net.reencoded = net.reencoded[:0]
	for i := range net.envs {
		net.reencoded = frame.AppendEnvelope(net.reencoded, &net.envs[i])
	}
	if !bytes.Equal(net.reencoded, msgs) {
		net.run.Fail("exact-recovery", "n%d decoded a message of n%d, and it is not the one that was sent", l.to, l.from)
		return false
	}
	return true
}

// deliver hands over the envelopes of a frame that was accepted.
func (net *Network) deliver() {
	for i := range net.envs {
		net.run.Receive(&net.envs[i])
	}
	clear(net.envs)
}

// Break lets the links of a node stay as faulty as they are, and more, or ends that.
func (net *Network) Break(seat core.Seat, broken bool) {
	for o := range net.processes {
		net.Links[o][seat].Broken = broken
		net.Links[seat][o].Broken = broken
	}
}

// Broken reports whether all links of a node to others are broken.
func (net *Network) Broken(seat core.Seat) bool {
	for o := range net.processes {
		if !net.Links[seat][o].Broken {
			return false
		}
	}
	return true
}

// stream is the bytes of a connection that have arrived.
type stream struct{ b []byte }

// Read implements io.Reader.
func (s *stream) Read(p []byte) (int, error) {
	if len(s.b) == 0 {
		return 0, io.EOF
	}
	n := copy(p, s.b)
	s.b = s.b[n:]
	return n, nil
}

// Cut stops a set of directed links for a while.
type Cut struct {
	Name  string
	Links [config.MaxNodes][config.MaxNodes]bool
	Ended bool
}

// Begin lets a partition begin.
func (net *Network) Begin(c *Cut) {
	for from := range c.Links {
		for to, cutOff := range c.Links[from] {
			if cutOff {
				net.Cuts[from][to]++
			}
		}
	}
}

// End ends it.
func (net *Network) End(c *Cut) {
	if c.Ended {
		return
	}
	c.Ended = true
	for from := range c.Links {
		for to, cutOff := range c.Links[from] {
			if cutOff {
				net.Cuts[from][to]--
			}
		}
	}
}

// Between returns the cut of all links from a seat of one set to one of another.
func Between(name string, from, to core.SeatSet) *Cut {
	c := &Cut{Name: name}
	for i := range c.Links {
		for j := range c.Links[i] {
			c.Links[i][j] = i != j && from.Has(core.Seat(i)) && to.Has(core.Seat(j))
		}
	}
	return c
}

// Around returns the cut of all links into and out of a set.
func Around(name string, inside, all core.SeatSet) *Cut {
	c := Between(name, inside, all&^inside)
	for i := range c.Links {
		for j := range c.Links[i] {
			if c.Links[i][j] {
				c.Links[j][i] = true
			}
		}
	}
	return c
}
