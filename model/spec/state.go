package spec

import "math/bits"

// Ballot packs a round and its owner into one integer, so that ballots are ordered first by round
// and then by owner. The zero Ballot is lower than all others.
type Ballot uint64

const memberBits = 16

// MakeBallot returns the ballot for the given round and owner. Rounds start at 1, and node indexes
// at 0.
func MakeBallot(round uint64, owner int) Ballot {
	return Ballot(round<<memberBits | uint64(owner+1))
}

// Owner returns the index of the only node that may use the ballot, or -1 for the zero Ballot.
func (b Ballot) Owner() int { return int(b&(1<<memberBits-1)) - 1 }

// Inst is the number of a log instance, starting at 1.
type Inst uint64

// Value identifies a proposed value, with 0 meaning no value. The value 1 is the no-op, and 1+b is
// the batch first proposed in ballot number b.
type Value uint64

// Noop is the value that a new master proposes for an instance for which no promise reports an
// entry.
const Noop Value = 1

// Entry is an accepted value and the ballot in which it was accepted. The zero Entry means that
// nothing was accepted. Entries covered by a snapshot have ballot 0.
type Entry struct {
	B Ballot
	V Value
}

// Set is a bit set of nodes. Nodes are numbered from 0 in this package and from 1 in the TLA+
// specification.
type Set uint64

// Has reports whether node n is in the set.
func (s Set) Has(n int) bool { return s>>n&1 != 0 }

// With returns the set with node n added.
func (s Set) With(n int) Set { return s | 1<<n }

func (s Set) len() int { return bits.OnesCount64(uint64(s)) }

// Phase is the role of a node: follower, candidate or master.
type Phase uint8

// The phases correspond to "f", "c" and "m" in the TLA+ specification.
const (
	Follower Phase = iota
	Candidate
	Master
)

// Config holds the constants of the specification. They are documented in tla/TLogPaxos.tla.
type Config struct {
	Nodes     int
	Voters    Set
	Zones     []Set // datacentres, each of which must store every chosen value
	Standing  int   // number of nodes that may campaign, starting with node 0
	MaxBallot int
	MaxInst   Inst
	Window    Inst
	Crashers  Set
	SplitSync bool
	HoleFree  bool
	MaxCrash  int
	MaxSnap   int
	LeaseM    int64
	LeaseA    int64
	Drift     int64
	MaxRound  uint64
}

// State is a state of the specification. It is not safe for concurrent use.
type State struct {
	cfg      *Config
	nodes    []node
	slots    []slot           // slots[i-1] holds the messages for instance i
	ballots  []ballotMessages // messages of each ballot, in order of first use
	seen     Inst
	ncr      int
	nsn      int
	disabled Guard // guard that is skipped for ablation testing, or 0
}

// node holds the specification's variables for one node.
type node struct {
	pro       Ballot
	log       log
	com, snap Inst

	dpro Ballot
	dlog log
	out  []reply // replies that are waiting for a sync

	ph  Phase
	mb  Ballot
	bar Inst
	top Inst // last instance proposed in the node's current ballot

	lease, lrem int64
	lrnd        uint64
	grant       Ballot
	rem         int64
}

// slot holds the messages that have been sent for one instance.
type slot struct {
	p2a []Entry // values proposed for the instance (Paxos phase 2a)
	p2b []votes
}

type votes struct {
	b   Ballot
	set Set
}

// ballotMessages holds the messages that have been sent in one ballot, except for proposals and
// votes.
type ballotMessages struct {
	b        Ballot
	prepares []Inst // commit index carried by each Prepare (spec: p1a)
	promises []promise
	cmt      span // commit indexes announced by the master
	lreq     span // lease rounds requested by the master
	acks     []ack
}

// span is the inclusive range from first to last. It is empty if last is 0.
type span struct{ first, last uint64 }

func (s *span) add(x uint64) {
	if s.last == 0 {
		s.first = x
	}
	s.last = max(s.last, x)
}

type promise struct {
	node int
	com  Inst
	log  log // entries accepted above the candidate's commit index
}

type ack struct {
	round uint64
	set   Set
}

// log holds the entries of consecutive instances, starting at base+1.
type log struct {
	base Inst
	e    []Entry
}

func (l *log) at(i Inst) Entry {
	if i <= l.base || i-l.base > Inst(len(l.e)) {
		return Entry{}
	}
	return l.e[i-l.base-1]
}

func (l *log) last() Inst { return l.base + Inst(len(l.e)) }

func (l *log) set(i Inst, e Entry) {
	if i <= l.base {
		return
	}
	for l.last() < i {
		l.e = append(l.e, Entry{})
	}
	l.e[i-l.base-1] = e
}

// Init returns the initial state for the configuration c.
func Init(c *Config) *State {
	return &State{cfg: c, nodes: make([]node, c.Nodes)}
}

func (s *State) slot(i Inst) *slot {
	for Inst(len(s.slots)) < i {
		s.slots = append(s.slots, slot{})
	}
	return &s.slots[i-1]
}

// messagesOf returns the messages sent in ballot b, creating an empty record if there is none.
func (s *State) messagesOf(b Ballot) *ballotMessages {
	if t := s.find(b); t != nil {
		return t
	}
	s.ballots = append(s.ballots, ballotMessages{b: b})
	return &s.ballots[len(s.ballots)-1]
}

// find returns the messages sent in ballot b, or nil if there are none. It searches the most recent
// ballots first.
func (s *State) find(b Ballot) *ballotMessages {
	for k := len(s.ballots) - 1; k >= 0; k-- {
		if s.ballots[k].b == b {
			return &s.ballots[k]
		}
	}
	return nil
}

func (s *State) proposed(b Ballot, i Inst, v Value) bool {
	if i == 0 || i > Inst(len(s.slots)) {
		return false
	}
	for _, p := range s.slots[i-1].p2a {
		if p.B == b && p.V == v {
			return true
		}
	}
	return false
}

// voted returns the nodes that have sent a vote for instance i in ballot b.
func (s *State) voted(b Ballot, i Inst) Set {
	if i == 0 || i > Inst(len(s.slots)) {
		return 0
	}
	for _, v := range s.slots[i-1].p2b {
		if v.b == b {
			return v.set
		}
	}
	return 0
}

// majority reports whether q contains a majority of the voters in s. This is the quorum rule for
// elections and leases.
func (s Set) majority(q Set) bool { return 2*(q&s).len() > s.len() }

// accepts reports whether q is a phase 2 quorum, which is a majority of the voters that includes a
// node of every zone.
func (s *State) accepts(q Set) bool {
	if !s.cfg.Voters.majority(q) {
		return false
	}
	for _, z := range s.cfg.Zones {
		if q&z == 0 {
			return false
		}
	}
	return true
}
