package explore

import (
	"encoding/binary"
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// Explorer walks the worlds breadth first.
type Explorer struct {
	bounds  Bounds
	genesis *core.Genesis
	configs []core.Config
	awake   []awake // one per seat
	counts  [counters][maxCount]hash
	asked   [maxBallots]hash

	machines    []*machine
	machineOf   map[hash]uint32 // looked up, never ranged over
	messages    []message
	messageOf   map[string]uint32 // looked up, never ranged over
	inbox       [maxNodes][]uint32
	accepts     [maxNodes]bitset // the Accepts among them
	values      []core.Value
	valueOf     map[string]int32 // looked up, never ranged over
	ballots     []attempt
	transitions []transition
	bytes       uint64

	oracle    *oracle // nil: not asked
	cover     *cover  // nil: not asked
	seen      *seen
	now, then queue // worlds at this depth and at the next
	depth     int
	made      uint64 // transitions
	found     *Counterexample
	audit     map[hash]string // a sample of worlds, whole; looked up, never ranged over
	change    replacement

	buffers
	next      machine // that a step may lead to
	from      world   // being expanded
	to        world   // one step further
	number    uint32
	proposed  bool
	took      []uint32 // transitions that the last step consists of, answers included
	bills     []bill
	proposing []proposal
}

// buffers only save allocations.
type buffers struct{ scratch, other, state, timers, packed []byte }

// auditMask says which worlds are kept whole, to notice two with one fingerprint.
const auditMask = 1<<10 - 1

// New prepares a walk.
func New(b Bounds) (*Explorer, error) {
	e := &Explorer{bounds: b, counts: counterHashes(), asked: ballotHashes(), machineOf: map[hash]uint32{}, messageOf: map[string]uint32{},
		valueOf: map[string]int32{}, transitions: make([]transition, 1), seen: newSeen(), audit: map[hash]string{}}
	for k := range b.Values {
		e.value(clientValue(k))
	}
	if err := e.configure(); err != nil {
		return nil, err
	}
	starts := e.begin(&e.to)
	if b.Spec > 0 {
		e.oracle = newOracle(&b, starts)
	}
	e.arrive(0)
	e.turn()
	return e, nil
}

// configure makes the nodes' configurations and the genesis that they share.
func (e *Explorer) configure() error {
	var seats []core.SeatConfig
	e.genesis, seats = e.bounds.cluster()
	for k := range seats {
		cfg := core.Config{ClusterID: "explored", Seats: seats, Self: core.Seat(k), Incarnation: incarnationOf(k),
			LeasePeriod: core.DefaultLease, Masters: e.bounds.standers(), Rule: e.genesis.Rule}
		node, err := core.New(cfg, core.Restored{Genesis: e.genesis, Adopted: e.genesis.VoterSeats()}, at)
		if err != nil {
			return err
		}
		e.configs = append(e.configs, cfg)
		e.awake = append(e.awake, awake{node: node})
	}
	return nil
}

// Explore expands up to so many worlds. It reports whether there is more to do: not
// when the space is exhausted, nor when a rule was seen broken.
func (e *Explorer) Explore(worlds int) bool {
	for ; worlds > 0 && e.found == nil; worlds-- {
		if e.now.count == 0 && !e.turn() {
			return false
		}
		e.expand()
	}
	return e.found == nil
}

// turn goes to the next depth.
func (e *Explorer) turn() bool {
	if e.then.count == 0 {
		return false
	}
	e.now = e.then
	e.then = queue{}
	e.oracle.turn()
	e.depth++
	return true
}

// expand takes the oldest world and makes all its transitions.
func (e *Explorer) expand() {
	b := e.now.next()
	e.number = binary.LittleEndian.Uint32(b)
	e.now.done(e.unpack(b[4:], &e.from))
	e.oracle.next()
	e.from.print = e.seen.print(e.number)
	e.each(&e.from, e.go1)
}

// go1 makes one transition of the world that is being expanded.
func (e *Explorer) go1(s *step) bool {
	if !e.follow(&e.from, s, &e.to) {
		return true
	}
	e.made++
	within := true
	bad := e.wrong(s, &e.to)
	if e.cover != nil && bad == nil {
		within, bad = e.cover.follow(e)
	}
	if !within && bad == nil {
		return true
	}
	if bad != nil {
		e.found = &Counterexample{Check: bad.check, Text: bad.text, last: e.number, step: *s}
		return false
	}
	e.arrive(e.number)
	return true
}

// wrong says which rule a step breaks that has led to a world; nil: none.
func (e *Explorer) wrong(s *step, to *world) *wrong {
	bad := s.t.wrong
	e.change.at = 0
	if bad == nil && (s.t.votes || e.proposed || len(s.t.commits) > 0) {
		bad = e.judge(to, s.t.commits)
	}
	if e.bounds.Spec == specAlone || bad == nil && e.bounds.Spec > 0 {
		bad = e.judged()
	}
	return bad
}

// arrive notes the world that was reached, and queues it if it is new.
func (e *Explorer) arrive(from uint32) {
	number, fresh := e.seen.add(e.to.print, from)
	sampled := e.to.print.lo>>40&auditMask == 0
	if !fresh && !sampled {
		return
	}
	e.packed = binary.LittleEndian.AppendUint32(e.packed[:0], number)
	e.packed = e.pack(e.packed, &e.to)
	if sampled {
		e.auditWorld(e.packed[4:], fresh)
	}
	if fresh {
		e.then.push(e.packed)
		e.oracle.keep()
		e.countBehind(&e.to)
	}
}

func (e *Explorer) auditWorld(packed []byte, fresh bool) {
	if fresh {
		e.audit[e.to.print] = string(packed)
		e.bytes += uint64(len(packed)) + 64
		return
	}
	if e.audit[e.to.print] != string(packed) {
		panic("explore: two worlds have the same fingerprint of 128 bits")
	}
}

// step is one thing that may happen in a world.
type step struct {
	seat    int
	in      input // of a local step
	place   uint16
	message bool
	t       *transition
}

// each calls do for every step of a world that changes something, until it says no.
func (e *Explorer) each(w *world, do func(*step) bool) {
	for seat := range e.bounds.seats() {
		number := w.machines[seat]
		m := e.machines[number]
		for k, word := range w.inbox[seat] {
			for word &= m.live.word(k); word != 0; word &= word - 1 {
				place := uint16(64*k + bits.TrailingZeros64(word))
				if !do(&step{seat: seat, place: place, message: true, t: &e.transitions[m.delivery[place]]}) {
					return
				}
			}
		}
		for in := range localInputs {
			if !e.allowed(w, seat, in) { // what is out of bounds isn't even tried
				continue
			}
			if t := e.here(number, in); t != nil && !do(&step{seat: seat, in: in, t: t}) {
				return
			}
		}
	}
}

// allowed says whether a local input is within the bounds.
func (e *Explorer) allowed(w *world, seat int, in input) bool {
	switch {
	case in == inSync:
		return true
	case in == inReplace:
		return e.bounds.Replace > 0
	case in < inCrash:
		return e.rings(w, seat, alarms[in-inAlarm].word)
	case in < inPropose:
		return e.bounds.mayDie(w.died(), seat)
	case in < inHand:
		return int(in-inPropose) == int(w.used[countValues]) && int(w.used[countValues]) < e.bounds.Values
	case in < inWaive:
		return int(w.used[countHands]) < e.bounds.HandOvers
	default:
		return int(w.used[countWaives]) < e.bounds.Waivers
	}
}

// rings says whether a timer may go off. How often a node may stand is limited by the
// ballots; a node that may not lead would ask whether more is chosen.
func (e *Explorer) rings(w *world, seat, word int) bool {
	switch word {
	case wordStand:
		return e.bounds.Standers == 0 || seat < e.bounds.Standers
	case wordBeat:
		return int(w.used[countBeats]) < e.bounds.Beats
	default:
		return int(w.used[countAlarms]) < e.bounds.Alarms
	}
}

// follow makes to the world that a step leads to; false if that is out of bounds.
func (e *Explorer) follow(w *world, s *step, to *world) bool {
	if s.t.beats && int(w.used[countBeats]) == e.bounds.Beats {
		return false
	}
	w.copyTo(to, e.bounds.seats())
	if counter := s.counts(); counter >= 0 {
		e.count(to, counter)
	}
	return e.take(to, s.seat, s.t)
}

// counts returns the counter that a step raises; -1: none.
func (s *step) counts() int {
	switch {
	case s.t.beats:
		return countBeats
	case s.message || s.in == inSync || s.in == inReplace:
		return -1
	case s.in >= inWaive:
		return countWaives
	case s.in >= inHand:
		return countHands
	case s.in >= inPropose:
		return countValues
	case s.in >= inCrash:
		return countDied + s.seat
	}
	switch alarms[s.in-inAlarm].word {
	case wordStand:
		return -1
	case wordBeat:
		return countBeats
	default:
		return countAlarms
	}
}
