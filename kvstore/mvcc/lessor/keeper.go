package lessor

import (
	"encoding/binary"
	"time"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// The questions for Replica.Consult. Each is answered with a LeaseStatus. No role is checked.
type (
	// KeepAlive gives a lease its whole length again.
	KeepAlive struct{ ID int64 }
	// TimeToLive asks how long a lease still lasts.
	TimeToLive struct{ ID int64 }
)

// LeaseStatus is the master's word about a lease.
type LeaseStatus struct {
	Found     bool // false: the lease has ended or was never granted, and only Revision is set
	Lease     mvcc.Lease
	Remaining time.Duration // it lasts at least so long after the question was sent
	Revision  int64         // of the key space
}

// Keeper implements core.LeaderTasks for one store. Its Note methods belong to the apply job, all others to the
// store's owner.
type Lessor struct {
	notes notes

	ballot     core.Ballot
	counters   mvcc.Counters
	leases     leases
	compaction compaction
}

// notes are what was applied since the last Observe.
type notes struct {
	leases      btree.Map[int64, mvcc.Lease]
	counters    mvcc.Counters // zero: the key space has not changed
	overflowing int64         // the revision at which to compact so that history fits its bytes; 0: none
}

// New returns the Keeper of an empty key space.
func New(r Retention) *Lessor {
	return &Lessor{leases: newLeases(), compaction: compaction{Retention: r.withDefaults()}}
}

// NoteLease takes in a lease that was written; one without a Serial has ended.
func (k *Lessor) NoteLease(l mvcc.Lease) { k.notes.leases.Set(l.ID, l) }

// NoteState takes in the key space after an instance that has changed it. It may fail with mvcc.ErrUnreadable.
func (k *Lessor) NoteState(r mvcc.Reader) (err error) {
	n := &k.notes
	maxBytes := k.compaction.Bytes
	n.counters, err = mvcc.ReadCounters(r)
	n.overflowing = 0
	if err == nil && maxBytes > 0 && n.counters.HistoryBytes > maxBytes {
		n.overflowing, err = mvcc.CompactionFor(r, maxBytes)
	}
	return err
}

// Load begins anew with a state that has not come by applying updates; r is nil if the feature is off.
// Not during Apply. It may fail with mvcc.ErrUnreadable.
func (k *Lessor) Load(r mvcc.Reader) error {
	k.notes = notes{}
	k.counters = mvcc.Counters{}
	k.compaction.ages = nil
	k.compaction.overflowing = 0
	k.leases.forget()
	if r == nil {
		return nil
	}
	if err := mvcc.EachLease(r, func(l mvcc.Lease) bool { k.NoteLease(l); return true }); err != nil {
		return err
	}
	return k.NoteState(r)
}

// Observe implements core.LeaderTasks.
func (k *Lessor) Observe(now core.Time) {
	if k.notes.counters.Revision == 0 {
		return
	}
	if k.counters.Restoring && !k.notes.counters.Restoring { // nobody could keep a lease alive until now
		k.leases.restart(now, k.counters.Clock)
	}
	k.counters = k.notes.counters
	k.notes.leases.Scan(func(_ int64, l mvcc.Lease) bool {
		k.leases.observe(now, l)
		return true
	})
	k.compaction.observe(now, k.counters, k.notes.overflowing)
	k.notes = notes{}
}

// Counters returns those of the key space at the last Observe; zero while the feature is off.
func (k *Lessor) Counters() mvcc.Counters { return k.counters }

// Lead implements core.LeaderTasks.
func (k *Lessor) Lead(now core.Time, b core.Ballot) {
	if b != k.ballot {
		k.ballot = b
		clear(k.leases.expiring) // each Expire of an earlier ballot is applied by now, or void
	}
	k.leases.restart(now, k.counters.Clock)
}

// Due implements core.LeaderTasks.
func (k *Lessor) Due() core.Time {
	if k.counters.Restoring { // every update would be refused, and be due again
		return core.Never
	}
	return min(k.leases.due(), k.compaction.due())
}

// Updates implements core.LeaderTasks.
func (k *Lessor) Updates(now core.Time) (updates [][]byte) {
	requests := k.leases.requests(now, k.counters.Clock)
	if now >= k.compaction.due() {
		requests = append(requests, mvcc.Compact{Revision: k.compaction.target(now)})
	}
	for _, r := range requests {
		updates = append(updates, command.Encode(command.MVCCUpdate{Request: mvcc.Encode(r), Ballot: BallotBytes(k.ballot)}))
	}
	return updates
}

// Answer implements core.LeaderTasks. It panics at a question that is none of this package's.
func (k *Lessor) Answer(now core.Time, question any) (answer any, ready bool) {
	q, keeps := question.(KeepAlive)
	if !keeps {
		q.ID = question.(TimeToLive).ID
	}
	status := LeaseStatus{Revision: k.counters.Revision}
	if l, found := k.leases.find(q.ID); found {
		if keeps && !k.leases.keepAlive(now, l) {
			return nil, false
		}
		status.Found, status.Lease, status.Remaining = true, l.Lease, l.remaining(now)
	}
	return status, true
}

// BallotBytes returns a ballot as command.MVCCUpdate has it.
func BallotBytes(b core.Ballot) string {
	return string(binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(nil, b.Round), uint32(b.Member)))
}

// later returns now + d, or a time that never comes if that is beyond the clock's range.
func later(now core.Time, d time.Duration) core.Time {
	if sum := now.Add(d); sum >= now {
		return sum
	}
	return core.Never
}
