package explore

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core"
)

// maxNodes is the maximum number of nodes in an explored cluster.
const maxNodes = 5

// hash is a 128-bit fingerprint. The fingerprint of a global state is the sum of the hashes of its
// components.
type hash struct{ hi, lo uint64 }

func hashOf(b []byte) hash {
	s := sha256.Sum256(b)
	return hash{binary.LittleEndian.Uint64(s[:]), binary.LittleEndian.Uint64(s[8:])}
}

func (h hash) plus(g hash) hash { return hash{h.hi + g.hi, h.lo + g.lo} }
func (h hash) compare(g hash) int {
	return cmp.Or(cmp.Compare(h.hi, g.hi), cmp.Compare(h.lo, g.lo))
}

func (h hash) minus(g hash) hash { return hash{h.hi - g.hi, h.lo - g.lo} }

// nodeState is the state of one node and its disk. Node states are interned, so a global state
// refers to them by number, and each node state caches its transitions.
type nodeState struct {
	seat    uint8
	state   []byte // protocol state, as encoded by core.Node.AppendState
	timers  []byte // normalized timers, as encoded by core.Node.AppendTimers
	disk    disk
	hash    hash
	summary nodeSummary // fields decoded from state

	// The following fields cache the effect of each message on this state. They are indexed by
	// message.index.
	known     bitset // messages whose effect has been computed
	live      bitset // messages that change the node state
	dead      bitset // messages that can never have an effect again
	replyOnly bitset // messages that only cause a reply, possibly after an fsync
	// delivery holds the number of the transition that each message causes. It is 0 if the message
	// has no effect or has not been tried.
	delivery []uint32
	byInput  [localInputs]uint32
}

// notTried marks a local input whose transition has not been computed yet.
const notTried = ^uint32(0)

// encode appends a canonical encoding of m, excluding its caches, to dst.
func (e *Explorer) encode(dst []byte, m *nodeState) []byte {
	dst = append(dst, m.seat)
	dst = append(dst, m.state...)
	dst = append(dst, m.timers...)
	return m.disk.append(dst, e)
}

// intern returns the number of node state m, assigning a new number if it has not been seen before.
// It compares the full encodings and panics on a hash collision, so distinct states never share a
// number.
func (e *Explorer) intern(m *nodeState) uint32 {
	e.scratch = e.encode(e.scratch[:0], m)
	m.hash = hashOf(e.scratch)
	if k, ok := e.nodeStateOf[m.hash]; ok {
		if !e.same(e.scratch, e.nodeStates[k]) {
			panic("explore: hash collision: two node states have the same 128-bit fingerprint")
		}
		return k
	}
	if m == &e.next { // copy only new states, because most are already known
		m = e.ownNext()
	}
	for k := range m.byInput {
		m.byInput[k] = notTried
	}
	k := uint32(len(e.nodeStates))
	e.nodeStates = append(e.nodeStates, m)
	e.nodeStateOf[m.hash] = k
	e.bytes += uint64(len(e.scratch)) + nodeStateOverhead
	return k
}

// ownNext returns a copy of e.next that does not alias the explorer's reusable buffers.
func (e *Explorer) ownNext() *nodeState {
	m := e.next
	if len(m.state) > 0 && &m.state[0] == &e.state[0] {
		m.state = bytes.Clone(m.state)
		m.timers = bytes.Clone(m.timers)
	}
	return &m
}

// nodeStateOverhead is the approximate memory use of a nodeState in bytes, excluding its encoding.
const nodeStateOverhead = 400

func (e *Explorer) same(encoded []byte, m *nodeState) bool {
	e.other = e.encode(e.other[:0], m)
	return bytes.Equal(encoded, e.other)
}

// message is an interned envelope that has been sent on at least one explored path.
type message struct {
	env   core.Envelope
	hash  hash
	to    uint8
	index uint16 // position in the recipient's list in Explorer.inbox
	// tries is the index in Explorer.ballots of the ballot that a PreVote or Prepare starts. It is
	// -1 for other messages.
	tries int8
}

// internMessage returns the number of an envelope, assigning a new number if it has not been seen
// before.
func (e *Explorer) internMessage(env core.Envelope) uint32 {
	env.Version = core.Version
	env.Branch = core.Branch{} // branches cannot conflict, because no disk is rolled back
	env.Window = core.Window{}
	env.QuietFrom = 0
	e.scratch = core.AppendEnvelope(e.scratch[:0], &env)
	key := string(e.scratch)
	if k, ok := e.messageOf[key]; ok {
		return k
	}
	m := message{env: env, hash: hashOf(e.scratch), to: uint8(env.To), index: uint16(len(e.inbox[env.To])), tries: -1}
	switch msg := env.Msg.(type) {
	case *core.PreVote:
		m.tries = e.ballot(attempt{msg.B, env.Epoch})
	case *core.Prepare:
		m.tries = e.ballot(attempt{msg.B, env.Epoch})
	case *core.Accept:
		e.accepts[env.To].add(m.index)
	default: // other messages neither start a ballot nor propose a value
	}
	k := uint32(len(e.messages))
	e.messages = append(e.messages, m)
	e.messageOf[key] = k
	e.inbox[env.To] = append(e.inbox[env.To], k)
	return k
}

// attempt identifies an election by its ballot and epoch.
type attempt struct {
	core.Ballot
	epoch core.Instance
}

// ballot returns the index of b in e.ballots, adding it if necessary.
func (e *Explorer) ballot(b attempt) int8 {
	for k, c := range e.ballots {
		if c == b {
			return int8(k)
		}
	}
	if len(e.ballots) == maxBallots {
		panic("explore: too many ballots")
	}
	if b.epoch != 0 {
		e.change.later |= 1 << len(e.ballots)
	}
	e.ballots = append(e.ballots, b)
	return int8(len(e.ballots) - 1)
}

// maxBallots is the maximum number of distinct ballots across all explored paths.
const maxBallots = 64

// value returns the index of v in e.values, adding it if necessary.
func (e *Explorer) value(v core.Value) int32 {
	if k, ok := e.valueOf[string(v)]; ok {
		return k
	}
	k := int32(len(e.values))
	e.values = append(e.values, v)
	e.valueOf[string(v)] = k
	return k
}

// bitset is a growable set of small non-negative integers.
type bitset []uint64

func (s bitset) has(k uint16) bool {
	w := int(k >> 6)
	return w < len(s) && s[w]&(1<<(k&63)) != 0
}

func (s *bitset) add(k uint16) {
	w := int(k >> 6)
	for len(*s) <= w {
		*s = append(*s, 0)
	}
	(*s)[w] |= 1 << (k & 63)
}

func (s bitset) word(w int) uint64 {
	if w < len(s) {
		return s[w]
	}
	return 0
}
