package oracle

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// Ledger tracks the contents of one TLog directory that would survive a power loss that discards
// all unsynced writes. It is built from the bytes of each batch as the batch becomes durable. A
// Ledger belongs to the directory, so it persists across restarts of the node.
type Ledger struct {
	seat        core.Seat
	log         *ChosenLog // nil until the log contains the cluster's bootstrap record
	Incarnation core.Incarnation
	Hard        core.HardState
	Genesis     *core.Genesis
	// JustBootstrapped is true right after the genesis became durable. Messages that were waiting
	// for that sync may still report that the node has no genesis.
	JustBootstrapped bool
	// SyncReported is true if the node has been notified of a completed sync since the ledger was
	// last updated. One append can require several syncs.
	SyncReported bool
	adopted      core.SeatSet
	// Accepted lists, for each instance, the ballot and value digest of every entry that has ever
	// been durable in this log.
	Accepted    [][]Held
	Last        core.Instance
	Damaged     bool  // whether the disk is corrupt and has not been repaired yet
	EverDamaged bool  // whether the disk was ever corrupt, or was rolled back while the other disks were not
	RolledBack  bool  // whether the disk was replaced by an older image
	Obsolete    bool  // whether the log records that the node has stopped, for a recovery or for one of the next two reasons
	Conflict    bool  // whether it records that all nodes of two branches must stop
	Yielded     bool  // whether it records that another branch continues instead of its own
	granted     grant // lease grant with the highest ballot that the node has sent
	// relearned holds the chosen entries that the log received after it was corrupted. They may
	// have any ballot, because a node with a corrupt log does not vote.
	relearned map[core.Instance]Held
	// HeldAtRollback is the node's promise and log position at the time when a peer revealed that
	// its disk had been rolled back. It is nil if no peer has done so.
	HeldAtRollback *core.Acknowledged
	// lostID is the member ID under which the node acknowledged the state that it lost in the
	// rollback.
	lostID        core.MemberID
	Extents       map[uint64]*segmentExtents // locations of the durable batches, by segment number
	setting       core.Instance              // instance of the latest durable cluster-wide settings
	VoidedIn      uint64                     // segment to which the node last appended that it has lost its promises, or 0
	InStore       core.Instance              // last instance that the store covers and the log may omit
	Discardable   core.Instance              // last instance that a master has allowed the node to delete
	commitChecked core.Instance              // last instance verified by CheckCommitDurable
	// RewrittenThrough is the last instance that the rewrite of a corrupt log may have omitted, because both
	// checkpoints covered it.
	RewrittenThrough core.Instance
}

// firstNotice is the lowest of the record kinds that are internal to the log. Such records mark
// corruption or the end of the log. See core/tlog/batch.go.
const firstNotice core.RecordKind = 128

// unreadableNotice is the kind of record that takes the place of a corrupt entry.
const unreadableNotice = firstNotice

// Held is an entry that is durable in a log.
type Held struct {
	Ballot core.Ballot
	Digest uint64
	// caughtUp is true if the entry may have been copied during catch-up instead of being a vote.
	// This is the case if, when it was stored, it was already chosen and its ballot was below the
	// node's promise.
	caughtUp bool
}

// NewLedger returns the ledger of an empty disk.
func NewLedger(seat core.Seat) *Ledger { return &Ledger{seat: seat} }

// Batch is the parsed content of one log write, which is either a batch of records or a segment
// header.
type Batch struct {
	Hard    core.HardState
	Records []core.Record
	Segment uint64
	Off     int64 // offset in the segment
	Size    int64
	Number  uint64 // batch number, or 0 for a header
	At      int64  // simulated time of the write
	// Header is true for a segment header. The fields below are only set for headers.
	Header      bool
	Carried     uint64 // number of the last batch that recovery copied into the segment
	Incarnation core.Incarnation
	adopted     core.SeatSet
}

// Add records a batch that has become durable. It returns the first violation that the batch
// causes, such as a lowered promise or a commit index that is not chosen.
func (l *Ledger) Add(b *Batch, g *ChosenLog) (found *Violation) {
	l.addExtent(b)
	if b.Header {
		if !l.Incarnation.IsZero() && l.Incarnation != b.Incarnation {
			found = Violated("exact-recovery", "incarnation of n%d's log directory changed from %v to %v", l.seat, l.Incarnation, b.Incarnation)
		}
		l.Incarnation = b.Incarnation
		l.adopted |= b.adopted
	}
	found = Earlier(found, l.checkMonotonic(&b.Hard))
	promised := l.Hard.Promised
	through := l.Extents[b.Segment].Carried
	carried := !b.Header && through > 0 && b.Number <= through
	if carried {
		// Recovery copied this batch from an older segment. The promise in the new segment's header
		// may be more recent than the entries, so do not check the entries against it.
		promised = core.Ballot{}
	}
	for i := range b.Records {
		found = Earlier(found, l.addRecord(&b.Records[i], promised, b.Hard.Promised, g))
		if _, voids := voidedID(&b.Records[i]); voids && !b.Header {
			l.VoidedIn = b.Segment
		}
		if r := &b.Records[i]; r.Kind == unreadableNotice {
			segment := l.Extents[b.Segment]
			segment.LastUnreadable = max(segment.LastUnreadable, r.Instance)
		}
	}
	if l.EverDamaged && !carried {
		l.relearn(b.Records, g)
	}
	l.Hard = b.Hard
	if b.Hard.Commit > g.Prefix {
		found = Earlier(found, Violated("commit-is-chosen", "n%d logged commit index %d, but only instances through %d are chosen", l.seat, b.Hard.Commit, g.Prefix))
	}
	return found
}

// relearn records the chosen entries that are written to a log after it was corrupted.
func (l *Ledger) relearn(records []core.Record, g *ChosenLog) {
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

func (l *Ledger) addRecord(r *core.Record, before, after core.Ballot, g *ChosenLog) *Violation {
	switch r.Kind {
	case core.RecordGenesis:
		genesis, err := core.DecodeGenesis(r.Bytes)
		if err != nil {
			return Violated("exact-recovery", "n%d logged a genesis that cannot be decoded: %v", l.seat, err)
		}
		l.JustBootstrapped = l.JustBootstrapped || l.Genesis == nil
		l.Genesis = genesis
		l.log = g
		return g.noteGenesis(l.seat, genesis)
	case core.RecordAdopted:
		if len(r.Bytes) != 8 {
			return Violated("exact-recovery", "n%d logged an adoption record of %d bytes, expected 8", l.seat, len(r.Bytes))
		}
		l.adopted |= core.SeatSet(LittleEndian.Uint64(r.Bytes))
	case core.RecordAccepted:
		digest := DigestOf(r.Bytes)
		g.Note(r.Instance, digest, core.Value(r.Bytes))
		return l.addEntry(r.Instance, r.Ballot, digest, before, after, g)
	case core.RecordSetting:
		s, err := core.DecodeSetting(r.Bytes)
		if err != nil {
			return Violated("exact-recovery", "n%d logged a setting that cannot be decoded: %v", l.seat, err)
		}
		l.setting = max(l.setting, s.Instance)
	default:
		if r.Kind < firstNotice {
			return Violated("exact-recovery", "n%d logged a record of unknown kind %d", l.seat, r.Kind)
		}
		voided, voids := voidedID(r)
		l.Obsolete = l.Obsolete || voided >= yieldedID
		l.Conflict = l.Conflict || voided == conflictID
		l.Yielded = l.Yielded || voided == yieldedID
		expected := voids && l.RolledBack || voided >= yieldedID
		if !expected && !g.Exceptions.Waive(exception.LostRecords, l.EverDamaged) {
			return Violated("exact-recovery", "n%d marked its log as corrupt, but no corruption was injected", l.seat)
		}
	}
	return nil
}

// addEntry records a durable entry. before and after are the durable promises before and after the
// entry's batch.
func (l *Ledger) addEntry(i core.Instance, b core.Ballot, digest uint64, before, after core.Ballot,
	g *ChosenLog) (found *Violation) {
	for core.Instance(len(l.Accepted)) <= i {
		l.Accepted = append(l.Accepted, nil)
	}
	l.Last = max(l.Last, i)
	for _, h := range l.Accepted[i] {
		if h.Ballot == b && h.Digest == digest {
			return nil // recovery rewrites existing entries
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

// MemberAt returns the member ID under which this log votes at instance i, or 0 if it does not
// belong to a voter of that instance.
func (l *Ledger) MemberAt(i core.Instance) core.MemberID {
	if l.log == nil {
		return 0
	}
	if v := l.log.Configuration(i).Voter(l.seat); v.Incarnation == l.Incarnation {
		return v.ID
	}
	return 0
}

// VotesAt reports whether this log belongs to a voter of instance i. Only the entries in such logs
// count as votes, regardless of the role that the node claims.
func (l *Ledger) VotesAt(i core.Instance) bool { return l.MemberAt(i) != 0 }

// Votes reports whether this log belongs to a voter of the first instance that is not chosen.
func (l *Ledger) Votes() bool { return l.log != nil && l.VotesAt(l.log.Prefix+1) }

// MemberOf reports whether this log belongs to one of the initial voters listed in the bootstrap
// record g.
func (l *Ledger) MemberOf(g *core.Genesis) bool {
	v, ok := l.Voter(g)
	return ok && v.Incarnation == l.Incarnation
}

// Voter returns this node's entry in the voter list of g, and whether there is one.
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

// voted returns this acceptor's vote at instance i with the highest ballot below b.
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
