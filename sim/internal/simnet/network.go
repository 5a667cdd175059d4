package simnet

import (
	"bytes"
	"errors"
	"io"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/frame"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Network carries frames between simulated nodes, using the production codec for encoding and
// validation. Each directed [Link] injects faults according to the decisions of the run, and
// partitions block links entirely.
type Network struct {
	run       Run
	opts      *config.Options
	times     distributions
	processes []*Process          // indexed by node
	Delay     choice.Distribution // delays within a site and between clients and nodes
	Links     [config.MaxNodes][config.MaxNodes]Link
	// Cuts holds the number of active partitions that block each link.
	Cuts [config.MaxNodes][config.MaxNodes]int
	// BlockedUntil holds, for each group of message kinds, the time until which all links drop that
	// group.
	BlockedUntil [config.KindGroupEnd]int64
	// LateUntil is the time by which all messages that were held back by a fault have arrived. It
	// is set when fault injection ends.
	LateUntil int64
	// Extra is an additional delay for each link, in nanoseconds. It is set by scripted scenarios.
	Extra [config.MaxNodes][config.MaxNodes]int64
	// UnreachableUntil holds the time until which clients cannot reach each node.
	UnreachableUntil [config.MaxNodes]int64
	// Drop, if not nil, reports whether to drop a message. It is set by scripted scenarios.
	Drop func(from, to core.Seat, msg core.Message) bool

	loseGroup config.KindGroup // message kinds to drop selectively, or KindGroupEnd for none
	replays   int              // number of pending replays
	reader    *frame.Reader
	arrived   stream
	reencoded []byte          // scratch buffer for checkRoundTrip
	envs      []core.Envelope // messages of the current frame, reused across frames
}

// maxKinds is an exclusive upper bound on the values of core.MessageKind.
const maxKinds = 64

// distributions holds the distributions from which the network draws durations.
type distributions struct{ Redial, HalfOpen, Replay, StaleResponse choice.Distribution }

// New returns a network without nodes. Call [Network.Join] to add them.
func New(run Run, opts *config.Options) *Network {
	net := &Network{run: run, opts: opts, times: distributions{choice.RedialDelays(opts.Lease), choice.HalfOpenDurations(opts.Lease), choice.ReplayDelays(opts.Lease), choice.StaleResponseDelays(opts.Lease)},
		Delay: choice.MessageDelays(opts.Delay, opts.Lease), loseGroup: config.GroupNamed(opts.LoseKind),
		reader: frame.NewReader(nil, frame.MaxBody)}
	delays := map[string]choice.Distribution{} // never iterated, so its order cannot affect the run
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

// Join adds a node to the network. Nodes must be added in index order.
func (net *Network) Join(p *Process) { net.processes = append(net.processes, p) }

// Send sends a message on its link. If Options.ShareFrames is set, the message may be buffered
// until [Network.Flush] and share a frame with other messages to the same peer.
func (net *Network) Send(env *core.Envelope) {
	if int(env.To) >= len(net.processes) {
		net.run.Fail("bounded-resources", "n%d sent %s to seat %d, which does not exist", env.From, oracle.Describe(env.Msg), env.To)
		return
	}
	l := &net.Links[env.From][env.To]
	id := l.identify(env.Msg.Kind())
	if !l.setVersion(env) {
		net.run.Count(config.FaultUnconnected)
		net.run.Trace(l.from, "drop", env)
		return
	}
	l.injectReplays(id, env)
	if lost := l.lossReason(id, env); lost != "" {
		net.run.Trace(l.from, lost, env)
		return
	}
	net.run.Trace(l.from, "send", env)
	l.add(id, env)
}

// Flush sends the frames that a node has buffered. It is called at the end of each event loop
// iteration.
func (net *Network) Flush(from uint8) {
	for to := range net.processes {
		for in := range core.Lanes {
			net.Links[from][to].flush(in)
		}
	}
}

// Heal ends the faults that delay or block messages. It does not end partitions, which expire
// separately.
func (net *Network) Heal() {
	net.BlockedUntil = [config.KindGroupEnd]int64{}
	net.UnreachableUntil = [config.MaxNodes]int64{}
	soon := net.run.Now() + int64(net.opts.Lease)/HealedDelay
	for from := range net.Links {
		for to := range net.Links[from] {
			l := &net.Links[from][to]
			net.LateUntil = max(net.LateUntil, l.CloggedUntil)
			l.burst = 0
			for i := range l.lanes {
				l.lanes[i].freeAt = 0
				l.lanes[i].ownFreeAt = 0
			}
			l.CloggedUntil = min(l.CloggedUntil, net.run.Now())
			l.deadUntil = min(l.deadUntil, soon)
			l.BlockedUntil = [config.KindGroupEnd]int64{}
			l.SmallMTUUntil = 0
			l.dropBacklog(soon)
			l.timeOutBy(soon)
		}
	}
}

// Discard drops all messages of a node that are in flight or may be replayed.
func (net *Network) Discard(from core.Seat) {
	net.processes[from].discards++
}

// blocks reports whether all links currently drop messages of this kind.
func (net *Network) blocks(msg core.Message) bool {
	for g := range config.KindGroupEnd {
		if net.run.Now() < net.BlockedUntil[g] && g.Has(msg) {
			return true
		}
	}
	return false
}

// Arrive delivers a frame if its destination is running and reachable. The frame is delivered even
// if the sender or the receiver has restarted since it was sent.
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
	if !net.processes[p.To].Up || p.discards != net.processes[p.From].discards || net.Cuts[p.From][p.To] > 0 || l.version() == 0 {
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
		run.Line(trace.Network, l.to, "receives a replayed message from n%d", l.from)
	}
	net.read(l, p)
}

// read decodes the received bytes with the production frame reader and delivers the messages.
// Corrupt bytes must reset the connection. If they are decoded as a message, the exact-recovery
// check fails.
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
		net.deliver(l, p.Address)
	}
}

// checkDecode verifies that the codec accepted an intact frame or rejected a corrupt one, and
// reports whether to deliver the frame. Rejecting a corrupt frame resets the connection.
func (net *Network) checkDecode(l *Link, err error, wrong bool) bool {
	switch {
	case err == nil && wrong:
		net.run.Fail("exact-recovery", "n%d accepted a frame from n%d that was corrupted in transit", l.to, l.from)
	case err == nil:
		return true
	case !wrong:
		net.run.Fail("exact-recovery", "n%d rejected an intact frame from n%d: %v", l.to, l.from, err)
	default:
		net.run.Count(config.FaultReject)
		net.run.Line(trace.Network, l.to, "rejects a frame from n%d: %v", l.from, err)
		l.reset(seenByReceiver)
	}
	return false
}

// checkRoundTrip verifies that encoding the decoded messages again yields the bytes that were
// received.
func (net *Network) checkRoundTrip(l *Link, msgs []byte) bool {
	net.reencoded = net.reencoded[:0]
	for i := range net.envs {
		net.reencoded = frame.AppendEnvelope(net.reencoded, &net.envs[i])
	}
	if !bytes.Equal(net.reencoded, msgs) {
		net.run.Fail("exact-recovery", "n%d decoded a message from n%d that differs from the message that was sent", l.to, l.from)
		return false
	}
	return true
}

// deliver passes the decoded messages of a frame to the destination process.
func (net *Network) deliver(l *Link, address string) {
	for i := range net.envs {
		net.envs[i].Address = address
		l.requests.lastDelivered = net.envs[i].Msg.Kind()
		net.run.Receive(&net.envs[i])
	}
	clear(net.envs)
}

// Break sets whether the links to and from a node remain faulty after all other faults have ended.
func (net *Network) Break(seat core.Seat, broken bool) {
	for o := range net.processes {
		net.Links[o][seat].Broken = broken
		net.Links[seat][o].Broken = broken
	}
}

// Broken reports whether all outgoing links of a node are permanently faulty.
func (net *Network) Broken(seat core.Seat) bool {
	for o := range net.processes {
		if !net.Links[seat][o].Broken {
			return false
		}
	}
	return true
}

// Impaired reports whether a fault drops some or all of the messages that one node sends to another.
func (net *Network) Impaired(from, to core.Seat) bool {
	l := &net.Links[from][to]
	until := max(l.SmallMTUUntil, slices.Max(l.BlockedUntil[:]))
	return net.Cuts[from][to] > 0 || l.Broken || net.run.Now() < until
}

// stream is an io.Reader over the bytes received on a connection.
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

// Cut is a network partition, defined by the set of directed links that it blocks.
type Cut struct {
	Name  string
	Links [config.MaxNodes][config.MaxNodes]bool
	Ended bool
}

// Begin starts the partition c.
func (net *Network) Begin(c *Cut) {
	for from := range c.Links {
		for to, cutOff := range c.Links[from] {
			if cutOff {
				net.Cuts[from][to]++
			}
		}
	}
}

// End ends the partition c. It does nothing if c has already ended.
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

// Between returns a one-way partition that blocks all links from the first set of nodes to the
// second.
func Between(name string, from, to core.SeatSet) *Cut {
	c := &Cut{Name: name}
	for i := range c.Links {
		for j := range c.Links[i] {
			c.Links[i][j] = i != j && from.Has(core.Seat(i)) && to.Has(core.Seat(j))
		}
	}
	return c
}

// Around returns a partition that separates the set inside from all other nodes, in both
// directions.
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
