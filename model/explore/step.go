package explore

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// input identifies a local event on one node, such as an fsync, a timeout or a crash. Message
// deliveries are identified by the message's index instead.
type input int

// The local inputs, in the order in which the search tries them.
const (
	inSync input = 0
	// inAlarm+k fires the timer alarms[k].
	inAlarm    input = 1
	inCrash          = inAlarm + input(len(alarms))
	maxKept          = 7 // maximum number of pending appends that survive a power loss
	inPropose        = inCrash + maxKept + 1
	maxValues        = 8
	inHandOver       = inPropose + maxValues
	// inWaive+k submits the request waivers[k], which changes whether a datacentre is required for
	// a quorum.
	inWaive   = inHandOver + 1
	inReplace = inWaive + input(len(waivers))

	localInputs = inReplace + 1
)

// transition is the result of applying one input or message to a node state.
type transition struct {
	number uint32
	seat   uint8
	events []core.Event // trace events, recorded only if the specification is in use
	// shift is the amount by which the node's log positions were lowered when its state was
	// normalized.
	shift     core.Position
	to        uint32     // number of the resulting node state
	outs      []uint32   // numbers of the messages sent
	commits   []vote     // newly committed entries, with the ballot left unset
	votes     bool       // whether any append became durable
	beats     bool       // whether a Report caused the master to send an extra heartbeat
	violation *violation // violation of a single-node rule, or nil
	quiet     bool       // whether the node's state and its writes are unchanged
}

// idle reports whether the transition sends no message and leaves the node in its original state,
// whose number is given by the argument.
func (t *transition) idle(from uint32) bool {
	return t.quiet && t.to == from && len(t.outs) == 0
}

// violation holds the name of a violated rule and a description of the failure.
type violation struct{ check, text string }

// host computes one transition. It drives a single core.Node and executes its effects on the
// modelled disk.
type host struct {
	e    *Explorer
	seat uint8
	node *core.Node
	disk disk
	t    transition
	// wrote is set if the transition has appended to the disk, synced it or crashed.
	wrote bool
}

// load returns a host for a copy of the node in state m, with the given timers. The decoded node is
// cached, because the same state is usually tried with many messages in a row.
func (e *Explorer) load(m *nodeState, timers []byte) *host {
	p := &e.loaded[m.seat]
	if p.of != m || &p.timers[0] != &timers[0] {
		if err := p.node.LoadState(m.state, timers); err != nil {
			panic(fmt.Sprintf("explore: cannot decode a saved node state: %v", err))
		}
		p.of = m
		p.timers = timers
	}
	return &host{e: e, seat: m.seat, node: p.node.Clone(), disk: m.disk, t: transition{seat: m.seat}}
}

// loadedNode is a decoded Node together with the node state and timers from which it was decoded.
type loadedNode struct {
	node   *core.Node
	of     *nodeState
	timers []byte
}

// deliver computes the transition for delivering msg to node state m.
func (e *Explorer) deliver(m *nodeState, msg *message) transition {
	return e.guarded(m, func(r *host) { r.step(core.Deliver{Envelope: msg.env}) }, m.timers)
}

// local computes the transition for applying a local input to node state m.
func (e *Explorer) local(m *nodeState, in input) transition {
	switch {
	case in == inSync:
		return e.guarded(m, (*host).sync, m.timers)
	case in == inReplace:
		return e.guarded(m, (*host).replace, m.timers)
	case in < inCrash:
		return e.guarded(m, func(r *host) { r.step(core.Tick{}) }, withTimerDue(m.timers, alarms[in-inAlarm].word))
	case in < inPropose:
		return e.guarded(m, func(r *host) { r.crash(int(in - inCrash)) }, m.timers)
	case in < inHandOver:
		return e.guarded(m, func(r *host) { r.propose(int(in - inPropose)) }, m.timers)
	case in < inWaive:
		return e.guarded(m, func(r *host) { r.step(core.HandOver{To: core.NoSeat}) }, m.timers)
	default:
		return e.guarded(m, func(r *host) { r.waive(waivers[in-inWaive]) }, m.timers)
	}
}

// possible reports whether the disk has enough pending appends for the given input. Only syncs and
// crashes have such a requirement.
func (m *nodeState) possible(in input) bool {
	switch {
	case in == inSync:
		return len(m.disk.pending) > 0
	case in >= inCrash && in < inPropose:
		return int(in-inCrash) <= len(m.disk.pending)
	default:
		return true
	}
}

// guarded runs do on a host for node state m and returns the resulting transition. A panic from the
// node's internal assertions is reported as a violation.
func (e *Explorer) guarded(m *nodeState, do func(*host), timers []byte) transition {
	r := e.load(m, timers)
	r.guard(do)
	if r.t.violation != nil {
		r.t.to = e.intern(&nodeState{seat: m.seat, state: m.state, timers: m.timers, disk: r.disk, summary: m.summary})
		return r.t
	}
	r.forget()
	e.state = r.node.AppendState(e.state[:0])
	e.timers = r.node.AppendTimers(e.timers[:0])
	normalizeTimers(e.timers, e.bounds.seats())
	same := bytes.Equal(e.state, m.state) && bytes.Equal(e.timers, m.timers)
	r.t.quiet = same && !r.wrote && len(r.t.commits) == 0
	e.next = nodeState{seat: m.seat, state: m.state, timers: m.timers, disk: r.disk, summary: summarize(r.node)}
	if !same {
		e.next.state = e.state
		e.next.timers = e.timers
	}
	r.t.to = e.intern(&e.next)
	return r.t
}

// forget normalizes the node's state and renumbers the pending appends relative to the durable
// position.
func (r *host) forget() {
	r.t.shift = r.node.Forget(r.e.bounds.HandOvers == 0)
	if r.t.shift == 0 || len(r.disk.pending) == 0 {
		return
	}
	r.disk.pending = slices.Clone(r.disk.pending)
	for k := range r.disk.pending {
		r.disk.pending[k].position -= r.t.shift
	}
}

func (r *host) guard(do func(*host)) {
	defer func() {
		if p := recover(); p != nil {
			r.fail("assertion", "%v", p)
		}
	}()
	do(r)
	for r.e.bounds.Slow == 0 && len(r.disk.pending) > 0 && r.t.violation == nil {
		r.sync()
	}
}

// fail records a violation of the named rule, unless the transition already has one.
func (r *host) fail(check, format string, args ...any) {
	if r.t.violation == nil {
		r.t.violation = &violation{check, fmt.Sprintf("n%d: ", r.seat) + fmt.Sprintf(format, args...)}
	}
}

// step passes an input to the node and executes the resulting effects. Newly chosen entries are
// reported as applied immediately.
func (r *host) step(in core.Input) {
	before := r.node.Commit()
	eff := r.node.Step(frozenNow, in)
	if d, ok := in.(core.Deliver); ok && d.Envelope.Msg.Kind() == core.KindReport {
		r.t.beats = slices.ContainsFunc(eff.Trace, func(e core.Event) bool { return e.Action == core.ActLeaseReq })
	}
	r.execute(eff)
	r.committed(before)
	if c := r.node.Commit(); c > r.node.Applied() {
		r.execute(r.node.Step(frozenNow, core.Applied{Through: c}))
	}
}

// recordEvents adds the node's trace events to the transition if they are needed for the
// specification check.
func (r *host) recordEvents(events []core.Event) {
	if r.e.bounds.Spec > 0 {
		r.t.events = append(r.t.events, events...)
	}
}

// execute performs the effects of one step: log writes first, then messages, then entries for peers
// that are catching up.
func (r *host) execute(eff *core.Effects) {
	r.recordEvents(eff.Trace)
	if len(eff.Append) > 0 || eff.Save {
		r.write(eff)
	} else if k := len(r.disk.pending); k > 0 && len(eff.SendAfterSync) > 0 {
		r.disk.pending = slices.Clone(r.disk.pending)
		p := &r.disk.pending[k-1]
		p.held = r.e.hold(p.held, eff.SendAfterSync)
	} else {
		r.send(eff.SendAfterSync)
	}
	r.send(eff.Send)
	for _, f := range eff.Feed {
		r.feed(f)
	}
}

// write adds the records in eff to the disk as a pending append.
func (r *host) write(eff *core.Effects) {
	r.wrote = true
	if _, whole := overlay(r.disk.log(), eff.Append); !whole {
		r.fail("log", "appending these records would leave a hole in the log: %s", r.e.describeRecords(eff.Append))
		return
	}
	r.disk.pending = append(slices.Clone(r.disk.pending), pending{position: eff.Position, state: eff.State,
		records: slices.Clone(eff.Append), held: r.e.hold(nil, eff.SendAfterSync)})
}

// feed reads chosen entries from the log and sends them to a peer that is catching up.
func (r *host) feed(f core.Feed) {
	log := r.disk.log()
	if f.From == 0 || int(f.Through) > len(log) || f.From > f.Through {
		r.fail("log", "cannot read entries %d to %d from a log of %d entries", f.From, f.Through, len(log))
		return
	}
	env := f.Envelope
	env.Msg = &core.Entries{Commit: f.Commit, Entries: log[f.From-1 : f.Through]}
	r.send([]core.Envelope{env})
}

// sync makes the oldest pending append durable, notifies the node, and sends the messages that were
// waiting for it.
func (r *host) sync() {
	r.wrote = true
	p := r.disk.sync(r.e.value)
	r.t.votes = true
	r.step(core.Durable{Through: p.position})
	r.transmit(p.held)
}

// crash simulates a power loss followed by a restart. The argument kept is the number of unsynced
// appends that survive, counting from the oldest.
func (r *host) crash(kept int) {
	r.wrote = true
	for range kept {
		r.disk.sync(r.e.value)
		r.t.votes = true
	}
	r.disk.pending = nil
	node, err := core.New(r.e.configs[r.seat], r.disk.restored(r.e.genesis), frozenNow)
	if err != nil {
		r.fail("restart", "%v", err)
		return
	}
	r.node = node
	r.recordEvents(node.Restarted())
	r.checkPromiseRestored()
	r.committed(0)
}

// propose proposes the k-th client value. It does nothing if the node cannot accept a proposal.
func (r *host) propose(k int) {
	if r.node.FreeSlots() == 0 {
		return
	}
	r.step(core.Propose{Value: clientValue(k)})
}

func clientValue(k int) core.Value { return core.EncodeBatch([][]byte{{byte('a' + k)}}) }

// committed records the entries that the node has committed above instance before, so that they can
// be checked later.
func (r *host) committed(before core.Instance) {
	log := r.disk.log()
	for i := before + 1; i <= r.node.Commit(); i++ {
		if int(i) > len(log) {
			r.fail("log", "commit index %d is beyond the end of the log at %d", r.node.Commit(), len(log))
			return
		}
		r.t.commits = append(r.t.commits, vote{instance: i, value: r.e.value(log[i-1].Value)})
	}
	if r.e.bounds.Waivers > 0 {
		r.checkSetting(log[:r.node.Commit()])
	}
}
