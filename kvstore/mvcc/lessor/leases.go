package lessor

import (
	"cmp"
	"math"
	"time"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// tickPeriod is the minimum interval between Tick updates, each of which increments the replicated
// lease clock by one.
const tickPeriod = time.Second

// driftDivisor determines the margin for clock drift. The master extends each lease by
// TTL/driftDivisor, because its clock may run faster than the client's.
const driftDivisor = 50

// Limits on one batch of updates proposed by the master. An Expire always includes at least one
// lease, regardless of its size.
const (
	maxLeasesPerBatch = 1000 // applies separately to renewals and expirations
	maxExpiringKeys   = 1000
	maxExpiringBytes  = 4 << 20
)

// leasesPerSweep is the number of deadlines that a new master recomputes in one step, which takes
// one or two milliseconds.
const leasesPerSweep = 2048

// lease is a replicated lease together with its deadline on the local clock.
type lease struct {
	mvcc.Lease
	deadline      core.Time
	restartNumber uint64 // value of restartState.number when the deadline was last recomputed
}

// restartState describes the most recent reset of all lease deadlines, which happens when this node
// acquires or regains the master lease, and when a restore completes.
type restartState struct {
	number   uint64
	began    core.Time
	clock    int64 // replicated lease clock at the time of the reset
	sweeping bool  // if set, leases with IDs >= next may still have stale deadlines
	next     int64
}

func (l *lease) ttl() time.Duration { return time.Duration(l.TTL) * time.Second }

func (l *lease) margin() time.Duration { return l.ttl() / driftDivisor }

func (l *lease) endIn(now core.Time, left time.Duration) { l.deadline = later(now, left+l.margin()) }

func compareDeadlines(a, b *lease) int {
	if a.deadline != b.deadline {
		return cmp.Compare(a.deadline, b.deadline)
	}
	return cmp.Compare(a.ID, b.ID)
}

func (l *lease) remaining(now core.Time) time.Duration {
	return max(0, max(l.deadline, now).Sub(now)-l.margin())
}

// leases tracks all leases in the MVCC store. The deadlines are meaningful only after restart has
// been called.
type leases struct {
	byID        btree.Map[int64, *lease]
	byDeadline  *btree.BTreeG[*lease] // leases whose deadlines have been set since the last restart
	lastRestart restartState
	toRenew     btree.Set[int64]       // leases that received a keep-alive but are not yet marked as renewed
	expiring    map[mvcc.LeaseRef]bool // leases that the master has proposed to expire in the current ballot
	unrenewed   int
	tickAt      core.Time // time of the next Tick, valid while unrenewed > 0
}

func newLeases() leases {
	sooner := func(a, b *lease) bool { return compareDeadlines(a, b) < 0 }
	return leases{byDeadline: btree.NewBTreeGOptions(sooner, btree.Options{NoLocks: true}), expiring: map[mvcc.LeaseRef]bool{}}
}

// reset drops all leases. It keeps the expiring set, because Expire updates that this node has
// proposed may still be applied.
func (ls *leases) reset() {
	expiring := ls.expiring
	*ls = newLeases()
	ls.expiring = expiring
}

// observe records the latest replicated state of a lease. A zero Serial means that the lease was
// deleted.
func (ls *leases) observe(now core.Time, state mvcc.Lease) {
	l, known := ls.find(state.ID)
	if known && l.Serial == state.Serial {
		if state.Renewed && !l.Renewed {
			ls.unrenewed--
			ls.toRenew.Delete(l.ID)
		}
		l.Lease = state
		return
	}
	if known {
		ls.remove(l)
	}
	if state.Serial != 0 {
		ls.insert(now, &lease{Lease: state, restartNumber: ls.lastRestart.number})
	}
}

func (ls *leases) insert(now core.Time, l *lease) {
	ls.byID.Set(l.ID, l)
	ls.setDeadline(now, l, l.ttl())
	if l.Renewed {
		return
	}
	ls.unrenewed++
	if ls.unrenewed == 1 {
		ls.tickAt = now.Add(tickPeriod)
	}
}

func (ls *leases) remove(l *lease) {
	ls.byID.Delete(l.ID)
	ls.byDeadline.Delete(l)
	ls.toRenew.Delete(l.ID)
	delete(ls.expiring, l.Ref())
	if !l.Renewed {
		ls.unrenewed--
	}
}

func (ls *leases) setDeadline(now core.Time, l *lease, left time.Duration) {
	ls.byDeadline.Delete(l)
	l.endIn(now, left)
	ls.byDeadline.Set(l)
}

// restart resets all lease deadlines. It is called when this node acquires the master's read lease,
// at which point no other node can acknowledge keep-alives, and when a restore completes. To avoid
// blocking the event loop, the deadlines are recomputed incrementally by sweep and on demand by
// find.
func (ls *leases) restart(now core.Time, clock int64) {
	ls.tickAt = now.Add(tickPeriod)
	ls.toRenew.Clear() // pending keep-alives will be retried
	ls.byDeadline.Clear()
	ls.lastRestart = restartState{number: ls.lastRestart.number + 1, began: now, clock: clock, sweeping: true, next: math.MinInt64}
	ls.sweep()
}

func (ls *leases) sweep() {
	if !ls.lastRestart.sweeping {
		return
	}
	left := leasesPerSweep
	ls.lastRestart.sweeping = false
	ls.byID.Ascend(ls.lastRestart.next, func(id int64, l *lease) bool {
		left--
		if left < 0 {
			ls.lastRestart.sweeping = true
			ls.lastRestart.next = id
			return false
		}
		ls.refreshDeadline(l)
		return true
	})
}

// refreshDeadline computes the deadline of l relative to the last restart, unless that has already
// been done. A lease that the master has proposed to expire keeps its deadline, and a renewed lease
// gets its full TTL. For other leases, the ticks since the grant are subtracted, except for the
// first tick, which may have occurred immediately after the grant.
func (ls *leases) refreshDeadline(l *lease) {
	if l.restartNumber == ls.lastRestart.number {
		return
	}
	switch used := min(max(0, ls.lastRestart.clock-l.GrantedAt-1), l.TTL); {
	case ls.expiring[l.Ref()]:
	case l.Renewed:
		l.endIn(ls.lastRestart.began, l.ttl())
	default:
		l.endIn(ls.lastRestart.began, l.ttl()-time.Duration(used)*tickPeriod)
	}
	l.restartNumber = ls.lastRestart.number
	ls.byDeadline.Set(l)
}

// find returns the lease with the given ID, after bringing its deadline up to date.
func (ls *leases) find(id int64) (l *lease, found bool) {
	l, found = ls.byID.Get(id)
	if found {
		ls.refreshDeadline(l)
	}
	return l, found
}

// keepAlive resets the deadline of l, unless the master has already proposed to expire l. It
// reports whether the keep-alive can be acknowledged, which requires that all future masters will
// honour it.
func (ls *leases) keepAlive(now core.Time, l *lease) bool {
	if ls.expiring[l.Ref()] {
		return false
	}
	ls.setDeadline(now, l, l.ttl())
	if !l.Renewed {
		ls.toRenew.Insert(l.ID)
	}
	return l.Renewed
}

// due returns the time at which the requests method should next be called.
func (ls *leases) due() core.Time {
	first, some := ls.byDeadline.Min()
	switch {
	case ls.lastRestart.sweeping:
		return 0
	case !some:
		return core.Never
	case ls.toRenew.Len() > 0:
		return 0
	case ls.unrenewed > 0:
		return min(first.deadline, ls.tickAt)
	default:
		return first.deadline
	}
}

// requests returns the lease updates that the master should propose now. Renewals and expirations
// are returned repeatedly until they are applied, so a lost proposal is retried.
func (ls *leases) requests(now core.Time, clock int64) (requests []mvcc.Request) {
	ls.sweep()
	ls.toRenew.Scan(func(id int64) bool {
		l, _ := ls.byID.Get(id)
		requests = append(requests, mvcc.Renewed{Lease: l.Ref()})
		return len(requests) < maxLeasesPerBatch
	})
	if refs := ls.expire(now); len(refs) > 0 {
		requests = append(requests, mvcc.Expire{Leases: refs})
	}
	if ls.unrenewed > 0 && now >= ls.tickAt {
		ls.tickAt = now.Add(tickPeriod)
		requests = append(requests, mvcc.Tick{Clock: clock + 1})
	}
	return requests
}

// expire selects the leases for the next Expire update in deadline order, and marks them as
// expiring.
func (ls *leases) expire(now core.Time) (refs []mvcc.LeaseRef) {
	var keys, bytes int64
	ls.byDeadline.Scan(func(l *lease) bool {
		keys += l.Keys
		bytes += l.Bytes
		if l.deadline > now || len(refs) > 0 && (keys > maxExpiringKeys || bytes > maxExpiringBytes) {
			return false
		}
		refs = append(refs, l.Ref())
		ls.expiring[l.Ref()] = true
		return len(refs) < maxLeasesPerBatch
	})
	return refs
}
