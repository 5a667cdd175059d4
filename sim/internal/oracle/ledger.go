package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// Ledger is what one TLog directory would give back after a power loss now that
// keeps nothing pending. It is read from the durable bytes, batch by batch, and
// lives as long as the directory: restarts don't touch it.
type Ledger struct {
	seat             core.Seat
	ghost            *Ghost // nil until it holds a genesis
	Incarnation      core.Incarnation
	Hard             core.HardState
	Genesis          *core.Genesis
	JustBootstrapped bool // and what waited for that may still say "blank"
	SyncReported     bool // since the node heard of a sync: an append may take several
	adopted          core.SeatSet
	// accepted lists, per instance, the ballots in which the entry was ever
	// durable here, and the digest of its value.
	Accepted       [][]Held
	Last           core.Instance
	Damaged        bool                       // durable bytes were damaged, or the disk is an older one
	RolledBack     bool                       // it is
	lostPromise    bool                       // and with the damaged ones a promise, or the length of a grant
	relearned      map[core.Instance]Held     // what it was told since is chosen; in any ballot, for a damaged node votes for nothing
	HeldAtRollback *core.Acknowledged         // what the node held when it was told that this is less than it acknowledged; nil: it wasn't
	lostID         core.MemberID              // under which it had acknowledged that
	Extents        map[uint64]*segmentExtents // where it all stands, by segment
	setting        core.Instance              // of the newest locality setting
	InStore        core.Instance              // no entry need be here through this one: the store has it
	commitChecked  core.Instance              // through this one exact-recovery has looked what the commit index rests on
}

// firstNotice is the first kind of records by which a log notes damage, or its end
// (core/tlog, batch.go).
const firstNotice core.RecordKind = 128

// Held is an entry that a log holds durably.
type Held struct {
	Ballot   core.Ballot
	Digest   uint64
	caughtUp bool // stored as chosen, below a promise of the same batch or earlier: perhaps no vote
}

// NewLedger is that of an empty disk.
func NewLedger(seat core.Seat) *Ledger { return &Ledger{seat: seat} }

// Batch is what one write made durable: a batch, or the header of a segment.
type Batch struct {
	Hard    core.HardState
	Records []core.Record
	Segment uint64
	Off     int64 // in the segment
	Size    int64
	Number  uint64 // 0: a header
	At      int64  // when it was written
	// Of a header:
	Header      bool
	Carried     uint64 // batches through this one were written by the open
	Incarnation core.Incarnation
	adopted     core.SeatSet
}

// Add takes a batch in that has become durable, and lets promises-only-grow, commit-is-chosen and exact-recovery judge it.
func (l *Ledger) Add(b *Batch, g *Ghost) (found *Violation) {
	l.addExtent(b)
	if b.Header {
		if !l.Incarnation.IsZero() && l.Incarnation != b.Incarnation {
			found = Violated("exact-recovery", "n%d's log directory was %v and now says %v", l.seat, l.Incarnation, b.Incarnation)
		}
		l.Incarnation = b.Incarnation
		l.adopted |= b.adopted
	}
	if l.Damaged {
		b.Hard = l.keepPromise(b.Hard)
	}
	found = Earlier(found, l.checkMonotonic(&b.Hard))
	promised := l.Hard.Promised
	through := l.Extents[b.Segment].Carried
	carried := !b.Header && through > 0 && b.Number <= through
	if carried {
		promised = core.Ballot{} // accepted before the open, whose header has the promise that came after
	}
	for i := range b.Records {
		found = Earlier(found, l.addRecord(&b.Records[i], promised, b.Hard.Promised, g))
	}
	if l.Damaged && !carried {
		l.relearn(b.Records, g)
	}
	l.Hard = b.Hard
	if b.Hard.Commit > g.Prefix {
		found = Earlier(found, Violated("commit-is-chosen", "n%d logged commit index %d, and only instances through %d are chosen", l.seat, b.Hard.Commit, g.Prefix))
	}
	return found
}

// relearn notes the chosen entries that a hurt log was given.
func (l *Ledger) relearn(records []core.Record, g *Ghost) {
	if l.relearned == nil {
		l.relearned = map[core.Instance]Held{}
	}
	for i := range records {
		r := &records[i]
		digest := DigestOf(r.Bytes)
		if chosen, ok := g.Chosen(r.Instance); r.Kind == core.RecordAccepted && ok && chosen == digest {
			l.relearned[r.Instance] = Held{Ballot: r.Ballot, Digest: digest}
		}
	}
}

// remember keeps what was promised when a damaged log begins to say less: its node
// must not vote from then on (durable-before-send).
func (l *Ledger) keepPromise(s core.HardState) core.HardState {
	if s.Promised.Less(l.Hard.Promised) || s.LongestLease < l.Hard.LongestLease {
		l.lostPromise = true
	}
	if s.Promised.Less(l.Hard.Promised) {
		s.Promised = l.Hard.Promised
	}
	s.LongestLease = max(s.LongestLease, l.Hard.LongestLease)
	return s
}

func (l *Ledger) addRecord(r *core.Record, before, after core.Ballot, g *Ghost) *Violation {
	switch r.Kind {
	case core.RecordGenesis:
		genesis, err := core.DecodeGenesis(r.Bytes)
		if err != nil {
			return Violated("exact-recovery", "n%d logged a genesis that does not decode: %v", l.seat, err)
		}
		l.JustBootstrapped = l.JustBootstrapped || l.Genesis == nil
		l.Genesis = genesis
		l.ghost = g
		return g.noteGenesis(l.seat, genesis)
	case core.RecordAdopted:
		if len(r.Bytes) != 8 {
			return Violated("exact-recovery", "n%d logged an adoption of %d bytes", l.seat, len(r.Bytes))
		}
		l.adopted |= core.SeatSet(LittleEndian.Uint64(r.Bytes))
	case core.RecordAccepted:
		digest := DigestOf(r.Bytes)
		g.Note(r.Instance, digest, core.Value(r.Bytes))
		return l.addEntry(r.Instance, r.Ballot, digest, before, after, g)
	case core.RecordSetting:
		s, err := core.DecodeSetting(r.Bytes)
		if err != nil {
			return Violated("exact-recovery", "n%d logged a setting that does not decode: %v", l.seat, err)
		}
		l.setting = max(l.setting, s.Instance)
	default:
		if r.Kind < firstNotice {
			return Violated("exact-recovery", "n%d logged a record of kind %d", l.seat, r.Kind)
		}
		if !l.Damaged {
			return Violated("exact-recovery", "n%d noted in its log that it is damaged, and it is not", l.seat)
		}
	}
	return nil
}

// addEntry takes one entry in; before and after are the durable promises before its
// batch and with it.
func (l *Ledger) addEntry(i core.Instance, b core.Ballot, digest uint64, before, after core.Ballot, g *Ghost) (found *Violation) {
	for core.Instance(len(l.Accepted)) <= i {
		l.Accepted = append(l.Accepted, nil)
	}
	l.Last = max(l.Last, i)
	for _, h := range l.Accepted[i] {
		if h.Ballot == b && h.Digest == digest {
			return nil // an open writes again what it found
		}
	}
	chosen, ok := g.Chosen(i)
	known := ok && chosen == digest
	if !known {
		found = l.checkAbovePromise(before, i, b)
	}
	l.Accepted[i] = append(l.Accepted[i], Held{b, digest, known && b.Less(after)})
	if !l.VotesAt(i) {
		return found
	}
	return Earlier(found, g.Record(l.seat, i, b, digest))
}

// MemberAt returns the id under which this directory decides instance i; 0 if it doesn't.
func (l *Ledger) MemberAt(i core.Instance) core.MemberID {
	if l.ghost == nil {
		return 0
	}
	if v := l.ghost.Configuration(i).Voter(l.seat); v.Incarnation == l.Incarnation {
		return v.ID
	}
	return 0
}

// VotesAt reports whether this directory is a voter's at instance i: whatever its node
// says, only such a one's entries count.
func (l *Ledger) VotesAt(i core.Instance) bool { return l.MemberAt(i) != 0 }

// Votes reports whether it is a voter's at the first instance that is not chosen.
func (l *Ledger) Votes() bool { return l.ghost != nil && l.VotesAt(l.ghost.Prefix+1) }

// MemberOf reports whether the disk belongs to a founder of the cluster.
func (l *Ledger) MemberOf(g *core.Genesis) bool {
	v, ok := l.Voter(g)
	return ok && v.Incarnation == l.Incarnation
}

// Voter returns what a genesis says of the node, if it is among the voters.
func (l *Ledger) Voter(g *core.Genesis) (v core.Voter, ok bool) {
	if g == nil {
		return v, false
	}
	k := slices.IndexFunc(g.Voters, func(v core.Voter) bool { return v.Seat == l.seat })
	if k < 0 {
		return v, false
	}
	return g.Voters[k], true
}

// Holds reports whether instance i is durable in ballot b.
func (l *Ledger) Holds(i core.Instance, b core.Ballot) bool {
	if i >= core.Instance(len(l.Accepted)) {
		return false
	}
	for _, h := range l.Accepted[i] {
		if h.Ballot == b {
			return true
		}
	}
	return false
}

// voted returns this acceptor's vote at i of the highest ballot below b.
func (l *Ledger) voted(i core.Instance, b core.Ballot) (top Held, ok bool) {
	if i >= core.Instance(len(l.Accepted)) {
		return Held{}, false
	}
	for _, h := range l.Accepted[i] {
		if h.Ballot.Less(b) && !h.caughtUp && (!ok || top.Ballot.Less(h.Ballot)) {
			top = h
			ok = true
		}
	}
	return top, ok
}
