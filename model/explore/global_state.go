package explore

import (
	"encoding/binary"
	"math/bits"

	"github.com/openvstorage/arakoon-go/core"
)

// globalState is the state of the whole cluster. It consists of the state of each node, the
// messages sent so far, and the counters that the bounds limit. The network retains every message
// and is never obliged to deliver one, so loss, delay, reordering and duplication need no separate
// steps.
type globalState struct {
	nodeStates  [maxNodes]uint32
	used        [counters]uint8
	tried       uint64 // bit set of the ballots started, indexed like Explorer.ballots
	inbox       [maxNodes]bitset
	fingerprint hash
}

// Indexes into globalState.used. The first maxNodes counters hold the number of power losses of
// each node.
const (
	countCrashes   = 0
	countValues    = maxNodes
	countHandOvers = maxNodes + 1
	countBeats     = maxNodes + 2
	countAlarms    = maxNodes + 3
	countWaives    = maxNodes + 4
	counters       = maxNodes + 5
	maxCount       = 16
)

// ballotHashes returns the hash that each started ballot adds to the fingerprint of a global state.
// Ballots are hashed separately because the message that started a ballot may have been removed
// from the network.
func ballotHashes() (h [maxBallots]hash) {
	for k := range h {
		h[k] = hashOf([]byte{byte(k), 0xb0})
	}
	return h
}

// counterHashes returns the hash that each value of each counter adds to the fingerprint of a
// global state.
func counterHashes() (h [counters][maxCount]hash) {
	for k := range h {
		for n := range h[k] {
			h[k][n] = hashOf([]byte{byte(k), byte(n), 0xc0})
		}
	}
	return h
}

// begin sets w to the initial state, in which every node has just started with an empty log and
// knows that all voters have adopted the genesis. It returns the start transition of each node.
func (e *Explorer) begin(w *globalState) (starts []transition) {
	*w = globalState{}
	for k := range e.counts {
		w.fingerprint = w.fingerprint.plus(e.counts[k][0])
	}
	for seat := range e.bounds.seats() {
		r := &host{e: e, seat: uint8(seat)}
		r.guard(func(r *host) { r.crash(0) })
		if r.t.violation != nil {
			panic("explore: a node failed to start: " + r.t.violation.text)
		}
		r.t.seat = r.seat
		starts = append(starts, r.t)
		r.forget()
		m := &nodeState{seat: r.seat, state: r.node.AppendState(nil), timers: r.node.AppendTimers(nil), disk: r.disk, summary: summarize(r.node)}
		normalizeTimers(m.timers, e.bounds.seats())
		w.nodeStates[seat] = e.intern(m)
		w.fingerprint = w.fingerprint.plus(m.hash)
	}
	return starts
}

// copyTo overwrites to with a copy of w, reusing its memory.
func (w *globalState) copyTo(to *globalState, nodes int) {
	to.nodeStates = w.nodeStates
	to.used = w.used
	to.tried = w.tried
	to.fingerprint = w.fingerprint
	for seat := range nodes {
		to.inbox[seat] = append(to.inbox[seat][:0], w.inbox[seat]...)
	}
}

// count increments a counter of w and updates the fingerprint.
func (e *Explorer) count(w *globalState, counter int) {
	n := w.used[counter]
	w.fingerprint = w.fingerprint.minus(e.counts[counter][n]).plus(e.counts[counter][n+1])
	w.used[counter] = n + 1
}

// crashes returns the number of power losses of each node.
func (w *globalState) crashes() *[maxNodes]uint8 { return (*[maxNodes]uint8)(w.used[countCrashes:]) }

// send adds messages to the network. It returns the bit set of the nodes that have a new message to
// receive.
func (e *Explorer) send(w *globalState, outs []uint32) (dirty uint8) {
	for _, k := range outs {
		m := &e.messages[k]
		if m.tries >= 0 && w.tried>>m.tries&1 == 0 {
			w.tried |= 1 << m.tries
			w.fingerprint = w.fingerprint.plus(e.asked[m.tries])
		}
		if w.inbox[m.to].has(m.index) || e.bounds.PruneDead > 0 && e.nodeStates[w.nodeStates[m.to]].dead.has(m.index) {
			continue
		}
		w.inbox[m.to].add(m.index)
		w.fingerprint = w.fingerprint.plus(m.hash)
		dirty |= 1 << m.to
		if m.env.Msg.Kind() == core.KindAccept {
			e.proposed = true
		}
	}
	return dirty
}

// take applies transition t to the given node. It then delivers all messages that cause a reply
// without changing any state, which shrinks the search (the package comment explains why this is
// sound). It returns false if the resulting state exceeds the bound on ballots.
func (e *Explorer) take(w *globalState, seat int, t *transition) bool {
	e.setNodeState(w, seat, t.to)
	e.took = append(e.took[:0], t.number)
	e.proposed = false
	dirty := e.send(w, t.outs) | 1<<seat
	for dirty != 0 {
		k := bits.TrailingZeros8(dirty)
		dirty &^= 1 << k
		dirty |= e.deliverReplyOnly(w, k)
	}
	return e.withinBallotBound(w.tried)
}

// deliverReplyOnly delivers every message to which the given node replies without changing its
// state, apart from queueing replies for an fsync. It returns the bit set of the nodes that have a
// new message to receive.
func (e *Explorer) deliverReplyOnly(w *globalState, seat int) (dirty uint8) {
	for again := true; again; {
		number := w.nodeStates[seat]
		m := e.nodeStates[number]
		for k, in := range w.inbox[seat] {
			for news := in &^ m.known.word(k); news != 0; news &= news - 1 {
				e.try(number, uint16(64*k+bits.TrailingZeros64(news)))
			}
		}
		again = false
		for k := 0; k < len(w.inbox[seat]) && !again; k++ {
			for as := w.inbox[seat][k] & m.replyOnly.word(k); as != 0 && !again; as &= as - 1 {
				t := &e.transitions[m.delivery[64*k+bits.TrailingZeros64(as)]]
				again = t.to != number
				news := e.send(w, t.outs)
				dirty |= news
				if again || news != 0 {
					e.took = append(e.took, t.number)
				}
				e.setNodeState(w, seat, t.to)
			}
		}
	}
	if e.bounds.PruneDead > 0 {
		e.pruneDead(w, seat)
	}
	return dirty
}

// setNodeState replaces the state of one node in w and updates the fingerprint.
func (e *Explorer) setNodeState(w *globalState, seat int, number uint32) {
	if old := w.nodeStates[seat]; old != number {
		w.fingerprint = w.fingerprint.minus(e.nodeStates[old].hash).plus(e.nodeStates[number].hash)
		w.nodeStates[seat] = number
	}
}

// try computes and caches the effect of one message on a node state.
func (e *Explorer) try(number uint32, index uint16) {
	m := e.nodeStates[number]
	t := e.deliver(m, &e.messages[e.inbox[m.seat][index]])
	m.known.add(index)
	if t.idle(number) {
		if e.dead(m, &e.messages[e.inbox[m.seat][index]].env) {
			m.dead.add(index)
		}
		return
	}
	for len(m.delivery) <= int(index) {
		m.delivery = append(m.delivery, 0)
	}
	m.delivery[index] = e.keep(t)
	if t.quiet {
		m.replyOnly.add(index)
	} else {
		m.live.add(index)
	}
}

// keep stores a transition and returns its number. Number 0 is reserved for "no effect".
func (e *Explorer) keep(t transition) uint32 {
	t.number = uint32(len(e.transitions))
	e.transitions = append(e.transitions, t)
	e.bytes += 100 + 4*uint64(len(t.outs))
	return t.number
}

// localTransition returns the cached transition for a local input, computing it if necessary. It
// returns nil if the input is impossible or has no effect.
func (e *Explorer) localTransition(number uint32, in input) *transition {
	m := e.nodeStates[number]
	if !m.possible(in) {
		return nil
	}
	if m.byInput[in] == notTried {
		t := e.local(m, in)
		m.byInput[in] = 0
		if !t.idle(number) {
			m.byInput[in] = e.keep(t)
		}
	}
	if m.byInput[in] == 0 {
		return nil
	}
	return &e.transitions[m.byInput[in]]
}

// pack appends a canonical encoding of w to dst. Two global states are equal if their encodings
// are.
func (e *Explorer) pack(dst []byte, w *globalState) []byte {
	for seat := range e.bounds.seats() {
		dst = binary.AppendUvarint(dst, uint64(w.nodeStates[seat]))
	}
	dst = append(dst, w.used[:]...)
	dst = binary.AppendUvarint(dst, w.tried)
	for seat := range e.bounds.seats() {
		last := -1
		for k, word := range w.inbox[seat] {
			for ; word != 0; word &= word - 1 {
				index := 64*k + bits.TrailingZeros64(word)
				dst = binary.AppendUvarint(dst, uint64(index-last))
				last = index
			}
		}
		dst = append(dst, 0)
	}
	return dst
}

// unpack decodes a global state written by pack into w, and returns the remaining bytes.
func (e *Explorer) unpack(b []byte, w *globalState) []byte {
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		b = b[n:]
		return v
	}
	for seat := range e.bounds.seats() {
		w.nodeStates[seat] = uint32(next())
	}
	b = b[copy(w.used[:], b):]
	w.tried = next()
	for seat := range e.bounds.seats() {
		w.inbox[seat] = w.inbox[seat][:0]
		last := -1
		for gap := next(); gap != 0; gap = next() {
			last += int(gap)
			w.inbox[seat].add(uint16(last))
		}
	}
	return b
}
