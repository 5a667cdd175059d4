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
// After a membership change, the result is a member ID minus one, which the [Configuration] maps to
// a node.
func (b Ballot) Owner() int { return int(b&(1<<memberBits-1)) - 1 }

// Inst is the number of a log instance, starting at 1.
type Inst uint64

// Value identifies a proposed value, with 0 meaning no value. In bounded models, 1 is the no-op and
// 1+b is the batch first proposed in ballot number b. In trace mode, a Value is a digest of the
// batch.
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

// lost reports whether the entry was destroyed by log corruption (tla/TLogRepair.tla). B is then an
// upper bound on its ballot. Such entries exist only in trace mode.
func (e Entry) lost() bool { return e.B != 0 && e.V == 0 }

// in reports whether e is an intact entry of ballot b.
func (e Entry) in(b Ballot) bool { return e.B == b && !e.lost() }

// Set is a bit set of nodes. Nodes are numbered from 0 in this package and from 1 in the TLA+
// specification.
type Set uint64

// Has reports whether node n is in the set.
func (s Set) Has(n int) bool { return s>>n&1 != 0 }

// With returns the set with node n added.
func (s Set) With(n int) Set { return s | 1<<n }

func (s Set) len() int { return bits.OnesCount64(uint64(s)) }

// Pos is a log position. It counts a node's appends since its last restart.
type Pos uint64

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
	// Runs enables trace mode, which checks the steps of a real run instead of enumerating a
	// bounded model. The package comment lists the differences.
	Runs bool
}

// State is a state of the specification. It is not safe for concurrent use.
type State struct {
	cfg      *Config
	nodes    []node
	slots    []slot           // slots[i-1] holds the messages for instance i
	ballots  []ballotMessages // messages of each ballot, in order of first use
	later    []Configuration  // membership changes, oldest first (trace mode only)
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

	dpro   Ballot
	dlog   log
	pend   []write // writes that are not yet durable, oldest first
	out    []reply // replies that are waiting for a sync
	synced Pos     // highest durable position (trace mode only)

	ph          Phase
	mb          Ballot
	bar         Inst
	top         Inst    // last instance proposed in the node's current ballot
	reproposals []Value // recovered values that the master has yet to re-propose (trace mode only)
	// wasElected is set from the node's election until it leaves its ballot. It is used only in
	// trace mode.
	wasElected bool

	lease, lrem int64
	lrnd        uint64
	grant       Ballot
	rem         int64
	quarantined bool // whether the lease grant was assumed after a restart, rather than made

	// The remaining fields are used only in trace mode.
	epoch     Inst // first instance of the node's configuration, or 0 for the initial one
	maxCommit Inst // highest commit index reached, across restarts
	longest   int64
	dlongest  int64
	released  Ballot
	rounds    [heldRounds]leaseRound
	nonVoting bool // set if the node is not a voter or its disk is damaged
}

// heldRounds is the maximum number of lease rounds that a master can have in flight.
const heldRounds = 8

// leaseRound records when the lease would end if a majority granted the round.
type leaseRound struct {
	round uint64
	end   int64
}

// slot holds the messages that have been sent for one instance.
type slot struct {
	p2a    []Entry // values proposed for the instance (Paxos phase 2a)
	p2b    []votes
	chosen Value // value that a master has committed, or 0 (trace mode only)
}

type votes struct {
	b   Ballot
	set Set
}

// ballotMessages holds the messages that have been sent in one ballot, except for proposals and
// votes.
type ballotMessages struct {
	b Ballot
	// epoch identifies the set of voters under which the ballot was started. It is used only in
	// trace mode.
	epoch      Inst
	prepares   []Inst // commit index carried by each Prepare (spec: p1a)
	promises   []promise
	cmt        span // commit indexes announced by the master
	lreq       span // lease rounds requested by the master
	acks       []ack
	top        Inst // last instance proposed in the ballot (trace mode only)
	elected    bool
	handedOver bool // whether the master has left the ballot and released it
}

// span is the inclusive range from first to last. It is empty if last is 0.
type span struct{ first, last uint64 }

func (s *span) add(x uint64) {
	if s.last == 0 {
		s.first = x
	}
	s.last = max(s.last, x)
}

func (s *span) has(x uint64) bool { return s.last != 0 && s.first <= x && x <= s.last }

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

// drop discards the entries up to and including instance i.
func (l *log) drop(i Inst) {
	if i <= l.base {
		return
	}
	k := min(int(i-l.base), len(l.e))
	l.e = l.e[:copy(l.e, l.e[k:])]
	l.base = i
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

// accepts reports whether q is a phase 2 quorum of the initial configuration.
func (s *State) accepts(q Set) bool { return s.chooses(s.cfg.Voters, q) }

func (s *State) chooses(voters, q Set) bool {
	if !voters.majority(q) {
		return false
	}
	for _, z := range s.cfg.Zones {
		if q&z == 0 {
			return false
		}
	}
	return true
}
