package lessor

import (
	"encoding/binary"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Lessor expires leases and compacts history on behalf of the master. It implements
// core.LeaderTasks. NoteLease and NoteState must be called by the goroutine that applies updates.
// All other methods must be called by the goroutine that owns the state machine.
type Lessor struct {
	notes  notes
	policy func() uint64

	ballot     core.Ballot
	counters   mvcc.Counters
	leases     leases
	compaction compaction
	enabling   enabling

	initialAdmin string // user to add if there are none, or empty
	// usersChangeIn is the latest instance in which this node has proposed a change of the users.
	usersChangeIn core.Instance
}

// notes accumulates the changes that have been applied since the last call to Observe.
type notes struct {
	leases   map[int64]mvcc.Lease // nil if no lease has changed
	counters mvcc.Counters        // latest counters of the key space, or zero if it has not changed
	// sizeTarget is the revision at which to compact to bring the history within Retention.Bytes,
	// or 0 if no such compaction is needed.
	sizeTarget int64
}

// New returns a Lessor for an empty key space. policy returns the fingerprint of the current users
// and roles (see Query.Policy).
func New(r Retention, hook rare.Hook, policy func() uint64) *Lessor {
	return &Lessor{policy: policy, leases: newLeases(hook), compaction: compaction{Retention: r.withDefaults(), rare: hook}}
}

// NoteLease records that a lease was written. A zero Serial means that the lease was deleted.
func (le *Lessor) NoteLease(l mvcc.Lease) {
	if le.notes.leases == nil {
		le.notes.leases = map[int64]mvcc.Lease{}
	}
	le.notes.leases[l.ID] = l
}

// NoteState records the counters of the key space. It must be called after applying an instance
// that modified the key space. It returns mvcc.ErrUnreadable if a read fails.
func (le *Lessor) NoteState(r mvcc.Reader) (err error) {
	n := &le.notes
	maxBytes := le.compaction.Bytes
	n.counters, err = mvcc.ReadCounters(r)
	n.sizeTarget = 0
	if err == nil && maxBytes > 0 && n.counters.HistoryBytes > maxBytes {
		n.sizeTarget, err = mvcc.CompactionFor(r, maxBytes)
	}
	return err
}

// Load reinitializes the Lessor from r, for example after opening the store file or installing a
// snapshot. The reader is nil if the MVCC store is not enabled. Load must not be called while
// updates are being applied. It returns mvcc.ErrUnreadable if a read fails.
func (le *Lessor) Load(r mvcc.Reader) error {
	le.notes = notes{}
	le.counters = mvcc.Counters{}
	le.compaction.ages = nil
	le.compaction.sizeTarget = 0
	le.leases.reset()
	if r == nil {
		return nil
	}
	if err := mvcc.EachLease(r, func(l mvcc.Lease) bool { le.NoteLease(l); return true }); err != nil {
		return err
	}
	return le.NoteState(r)
}

// Observe implements core.LeaderTasks.
func (le *Lessor) Observe(now core.Time) {
	if le.notes.counters.Revision == 0 {
		return
	}
	le.counters = le.notes.counters
	for _, id := range slices.Sorted(maps.Keys(le.notes.leases)) {
		le.leases.observe(now, le.notes.leases[id])
	}
	le.compaction.observe(now, le.counters, le.notes.sizeTarget)
	le.notes = notes{}
}

// Counters returns the counters of the key space as of the last call to Observe. They are zero if
// the MVCC store is not enabled.
func (le *Lessor) Counters() mvcc.Counters { return le.counters }

// History implements core.LeaderTasks.
func (le *Lessor) History() (bytes uint64, compacts bool) {
	return uint64(le.counters.HistoryBytes), le.compaction.enabled()
}

// LimitHistory implements core.LeaderTasks.
func (le *Lessor) LimitHistory(bytes uint64) {
	le.compaction.spaceLimit = int64(min(bytes, math.MaxInt64))
}

// DeferCostly implements core.LeaderTasks.
func (le *Lessor) DeferCostly(until core.Time) { le.leases.deferLargeUntil = until }

// Lead implements core.LeaderTasks.
func (le *Lessor) Lead(now core.Time, b core.Ballot) {
	if b != le.ballot {
		le.ballot = b
		// By now, every Expire update from an earlier ballot has either been applied or will be
		// ignored.
		clear(le.leases.expiring)
	}
	le.leases.restart(now, le.counters.Clock)
}

// Due implements core.LeaderTasks.
func (le *Lessor) Due() core.Time {
	if le.HoldsUpdates() {
		return 0
	}
	// Propose nothing for an incomplete key space, because every update would be rejected and
	// immediately become due again.
	if le.counters.Restoring {
		return core.Never
	}
	if le.mustEnable() {
		return 0
	}
	return min(le.leases.due(), le.compaction.due(&le.counters), le.compaction.purgeDue(&le.counters), le.compaction.trimDue(&le.counters))
}

// Updates implements core.LeaderTasks.
func (le *Lessor) Updates(now core.Time) (updates [][]byte) {
	if le.HoldsUpdates() {
		return [][]byte{le.addInitialAdmin()}
	}
	if le.mustEnable() {
		return [][]byte{le.enabling.update()}
	}
	requests := le.leases.requests(now, le.counters.Clock)
	if now >= le.compaction.due(&le.counters) {
		requests = append(requests, mvcc.Compact{Revision: le.compaction.target(now, &le.counters)})
	}
	if now >= le.compaction.purgeDue(&le.counters) {
		requests = append(requests, mvcc.Purge{Revision: le.counters.Revision})
	}
	if now >= le.compaction.trimDue(&le.counters) {
		requests = append(requests, mvcc.Trim{Revision: le.counters.Compacted})
	}
	for _, r := range requests {
		updates = append(updates, command.Encode(command.MVCCUpdate{Request: mvcc.Encode(r), Ballot: BallotBytes(le.ballot)}))
	}
	return updates
}

// BallotBytes encodes b for the Ballot field of command.MVCCUpdate. The encodings sort in ballot
// order.
func BallotBytes(b core.Ballot) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, b.Round), uint32(b.Member)))
}

// RoundOf returns the round in a result of BallotBytes, or 0 if ballot is empty.
func RoundOf(ballot string) uint64 {
	var round [8]byte
	copy(round[:], ballot)
	return binary.BigEndian.Uint64(round[:])
}

// later returns now + d, or core.Never if the sum overflows.
func later(now core.Time, d time.Duration) core.Time {
	if sum := now.Add(d); sum >= now {
		return sum
	}
	return core.Never
}
