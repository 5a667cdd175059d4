package explore

import (
	"encoding/binary"
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// Explorer performs a breadth-first search of the global states of a cluster. It is not safe for
// concurrent use.
type Explorer struct {
	bounds  Bounds
	genesis *core.Genesis
	configs []core.Config
	loaded  []loadedNode // most recently decoded state of each node
	counts  [counters][maxCount]hash
	asked   [maxBallots]hash

	nodeStates  []*nodeState
	nodeStateOf map[hash]uint32 // index in nodeStates by hash (never iterated over)
	messages    []message
	messageOf   map[string]uint32 // index in messages by encoding (never iterated over)
	inbox       [maxNodes][]uint32
	accepts     [maxNodes]bitset // indexes in inbox that refer to Accept messages
	values      []core.Value
	valueOf     map[string]int32 // index in values by content (never iterated over)
	ballots     []attempt
	transitions []transition
	bytes       uint64

	oracle    *oracle // checks steps against the specification, or nil if disabled
	seen      *seen
	now, then queue // global states at the current and the next depth
	depth     int
	made      uint64 // number of transitions executed
	found     *Counterexample
	// audit stores a sample of the global states in full, to detect fingerprint collisions. It is
	// never iterated over.
	audit  map[hash]string
	change replacement

	buffers
	next       nodeState   // buffer for the node state that a transition produces
	from       globalState // global state being expanded
	to         globalState // successor produced by the last step
	number     uint32
	proposed   bool
	took       []uint32 // transitions executed by the last step, including automatic deliveries
	voteCounts []voteCount
	proposing  []proposal
}

// buffers holds scratch space that is reused to avoid allocations.
type buffers struct{ scratch, other, state, timers, packed []byte }

// auditMask selects the global states that are stored in full to detect fingerprint collisions. One
// in 1024 states is selected.
const auditMask = 1<<10 - 1

// New returns an Explorer for the given bounds, positioned at the initial state.
func New(b Bounds) (*Explorer, error) {
	e := &Explorer{bounds: b, counts: counterHashes(), asked: ballotHashes(), nodeStateOf: map[hash]uint32{}, messageOf: map[string]uint32{},
		valueOf: map[string]int32{}, transitions: make([]transition, 1), seen: newSeen(), audit: map[hash]string{}}
	for k := range b.Values {
		e.value(clientValue(k))
	}
	if err := e.configure(); err != nil {
		return nil, err
	}
	starts := e.begin(&e.to)
	if b.Spec > 0 {
		e.oracle = newOracle(&b, starts, e.describeHash)
	}
	e.recordState(0)
	e.nextDepth()
	return e, nil
}

// configure creates the genesis and the configuration of each node.
func (e *Explorer) configure() error {
	var seats []core.SeatConfig
	e.genesis, seats = e.bounds.cluster()
	for k := range seats {
		cfg := core.Config{ClusterID: "explored", Seats: seats, Self: core.Seat(k), Incarnation: incarnationOf(k),
			LeasePeriod: core.DefaultLease, Masters: e.bounds.candidates(), Rule: e.genesis.Rule}
		node, err := core.New(cfg, core.Restored{Genesis: e.genesis, Adopted: e.genesis.VoterSeats()}, frozenNow)
		if err != nil {
			return err
		}
		e.configs = append(e.configs, cfg)
		e.loaded = append(e.loaded, loadedNode{node: node})
	}
	return nil
}

// Explore expands at most the given number of global states and reports whether the search should
// continue. It returns false once the state space is exhausted or a violation has been found.
func (e *Explorer) Explore(worlds int) bool {
	for ; worlds > 0 && e.found == nil; worlds-- {
		if e.now.count == 0 && !e.nextDepth() {
			return false
		}
		e.expand()
	}
	return e.found == nil
}

// nextDepth advances to the next level of the search. It returns false if that level is empty.
func (e *Explorer) nextDepth() bool {
	if e.then.count == 0 {
		return false
	}
	e.now = e.then
	e.then = queue{}
	e.oracle.nextDepth()
	e.depth++
	return true
}

// expand dequeues the next global state and executes all of its steps.
func (e *Explorer) expand() {
	b := e.now.next()
	e.number = binary.LittleEndian.Uint32(b)
	e.now.done(e.unpack(b[4:], &e.from))
	e.oracle.next()
	e.from.fingerprint = e.seen.fingerprint(e.number)
	e.each(&e.from, e.visitStep)
}

// visitStep executes and checks one step from the state being expanded. It returns false if the
// step violates a rule.
func (e *Explorer) visitStep(s *step) bool {
	if !e.follow(&e.from, s, &e.to) {
		return true
	}
	e.made++
	if bad := e.check(s, &e.to); bad != nil {
		e.found = &Counterexample{Check: bad.check, Text: bad.text, last: e.number, step: *s}
		return false
	}
	e.recordState(e.number)
	return true
}

// check returns the violation caused by step s, which has led to the global state to, or nil if
// there is none.
func (e *Explorer) check(s *step, to *globalState) *violation {
	bad := s.t.violation
	e.change.at = 0
	if bad == nil && (s.t.votes || e.proposed || len(s.t.commits) > 0) {
		bad = e.checkGlobal(to, s.t.commits)
	}
	if e.bounds.Spec == specAlone || bad == nil && e.bounds.Spec > 0 {
		bad = e.checkSpec()
	}
	return bad
}

// recordState marks e.to as visited and enqueues it if it is new. The argument from is the number
// of its predecessor.
func (e *Explorer) recordState(from uint32) {
	number, fresh := e.seen.add(e.to.fingerprint, from)
	sampled := e.to.fingerprint.lo>>40&auditMask == 0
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
		e.countAfterBoundary(&e.to)
	}
}

func (e *Explorer) auditWorld(packed []byte, fresh bool) {
	if fresh {
		e.audit[e.to.fingerprint] = string(packed)
		e.bytes += uint64(len(packed)) + 64
		return
	}
	if e.audit[e.to.fingerprint] != string(packed) {
		panic("explore: hash collision: two global states have the same 128-bit fingerprint")
	}
}

// step is a transition of one node that is enabled in a global state. It is either a message
// delivery or a local input.
type step struct {
	seat    int
	in      input // the local input, unless the step delivers a message
	index   uint16
	message bool
	t       *transition
}

// each calls do for every step that changes the global state w. It stops early if do returns false.
func (e *Explorer) each(w *globalState, do func(*step) bool) {
	for seat := range e.bounds.seats() {
		number := w.nodeStates[seat]
		m := e.nodeStates[number]
		for k, word := range w.inbox[seat] {
			for word &= m.live.word(k); word != 0; word &= word - 1 {
				index := uint16(64*k + bits.TrailingZeros64(word))
				if !do(&step{seat: seat, index: index, message: true, t: &e.transitions[m.delivery[index]]}) {
					return
				}
			}
		}
		for in := range localInputs {
			if !e.allowed(w, seat, in) { // avoid computing transitions that exceed the bounds
				continue
			}
			if t := e.localTransition(number, in); t != nil && !do(&step{seat: seat, in: in, t: t}) {
				return
			}
		}
	}
}

// allowed reports whether the bounds permit the given local input in state w.
func (e *Explorer) allowed(w *globalState, seat int, in input) bool {
	switch {
	case in == inSync:
		return true
	case in == inReplace:
		return e.bounds.Replace > 0
	case in < inCrash:
		return e.mayFire(w, seat, alarms[in-inAlarm].word)
	case in < inPropose:
		return e.bounds.mayCrash(w.crashes(), seat)
	case in < inHandOver:
		return int(in-inPropose) == int(w.used[countValues]) && int(w.used[countValues]) < e.bounds.Values
	case in < inWaive:
		return int(w.used[countHandOvers]) < e.bounds.HandOvers
	default:
		return int(w.used[countWaives]) < e.bounds.Waivers
	}
}

// mayFire reports whether the bounds permit a timer to fire. Election timeouts are not counted,
// because Bounds.Ballots already limits them. They never fire on nodes that may not campaign, where
// they would only trigger polling for newly chosen entries.
func (e *Explorer) mayFire(w *globalState, seat, word int) bool {
	switch word {
	case wordCampaign:
		return e.bounds.Candidates == 0 || seat < e.bounds.Candidates
	case wordBeat:
		return int(w.used[countBeats]) < e.bounds.Beats
	default:
		return int(w.used[countAlarms]) < e.bounds.Alarms
	}
}

// follow applies step s to the global state w, and stores the result in the argument to. It returns
// false if the result exceeds the bounds.
func (e *Explorer) follow(w *globalState, s *step, to *globalState) bool {
	if s.t.beats && int(w.used[countBeats]) == e.bounds.Beats {
		return false
	}
	w.copyTo(to, e.bounds.seats())
	if counter := s.counts(); counter >= 0 {
		e.count(to, counter)
	}
	return e.take(to, s.seat, s.t)
}

// counts returns the index of the counter that the step increments, or -1 if there is none.
func (s *step) counts() int {
	switch {
	case s.t.beats:
		return countBeats
	case s.message || s.in == inSync || s.in == inReplace:
		return -1
	case s.in >= inWaive:
		return countWaives
	case s.in >= inHandOver:
		return countHandOvers
	case s.in >= inPropose:
		return countValues
	case s.in >= inCrash:
		return countCrashes + s.seat
	}
	switch alarms[s.in-inAlarm].word {
	case wordCampaign:
		return -1
	case wordBeat:
		return countBeats
	default:
		return countAlarms
	}
}
