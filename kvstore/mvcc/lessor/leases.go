package lessor

import (
	"cmp"
	"math"
	"time"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// tickPeriod is the least time between two Ticks. Each adds one to the state's clock.
const tickPeriod = time.Second

// driftDivisor gives the part of its length by which a lease lasts longer at the master, whose clock may
// be faster than the client's.
const driftDivisor = 50

// Bounds of one batch. An Expire has at least one lease, however large.
const (
	maxLeasesPerBatch = 1000 // that it renews, and that it ends
	maxExpiringKeys   = 1000
	maxExpiringBytes  = 4 << 20
)

// leasesPerSweep is how many deadlines a new master sets in one go: a millisecond or two.
const leasesPerSweep = 2048

// lease is a lease with its end by this node's clock.
type lease struct {
	mvcc.Lease
	deadline core.Time
	start    uint64 // the number of the restart since which the deadline was set
}

// start is the newest restart.
type start struct {
	number   uint64
	began    core.Time
	clock    int64 // the state's, then
	sweeping bool  // leases from the ID next on may have an older deadline
	next     int64
}

func (l *lease) length() time.Duration { return time.Duration(l.TTL) * time.Second }

func (l *lease) margin() time.Duration { return l.length() / driftDivisor }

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

// leases are all leases of the state. Their deadlines count only from a restart on.
type leases struct {
	byID       btree.Map[int64, *lease]
	byDeadline *btree.BTreeG[*lease] // those whose deadlines were set since the restart
	start      start
	toRenew    btree.Set[int64]       // kept alive, and the state doesn't say so yet
	expiring   map[mvcc.LeaseRef]bool // named in an Expire of this ballot, which may yet be applied
	unrenewed  int
	tickAt     core.Time // counts while unrenewed > 0
}

func newLeases() leases {
	sooner := func(a, b *lease) bool { return compareDeadlines(a, b) < 0 }
	return leases{byDeadline: btree.NewBTreeGOptions(sooner, btree.Options{NoLocks: true}), expiring: map[mvcc.LeaseRef]bool{}}
}

// forget drops all leases. What this node has proposed is still under way.
func (ls *leases) forget() {
	expiring := ls.expiring
	*ls = newLeases()
	ls.expiring = expiring
}

// observe takes in a lease as the state has it now.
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
		ls.insert(now, &lease{Lease: state, start: ls.start.number})
	}
}

func (ls *leases) insert(now core.Time, l *lease) {
	ls.byID.Set(l.ID, l)
	ls.setDeadline(now, l, l.length())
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

// restart begins to set the deadlines of a master that has just got its read lease: no other answers keep-alives
// any more. The node's loop waits meanwhile, so sweep sets them a slice at a time, and find one that is asked for.
func (ls *leases) restart(now core.Time, clock int64) {
	ls.tickAt = now.Add(tickPeriod)
	ls.toRenew.Clear() // keep-alives that still wait come again
	ls.byDeadline.Clear()
	ls.start = start{number: ls.start.number + 1, began: now, clock: clock, sweeping: true, next: math.MinInt64}
	ls.sweep()
}

func (ls *leases) sweep() {
	if !ls.start.sweeping {
		return
	}
	left := leasesPerSweep
	ls.start.sweeping = false
	ls.byID.Ascend(ls.start.next, func(id int64, l *lease) bool {
		left--
		if left < 0 {
			ls.start.sweeping = true
			ls.start.next = id
			return false
		}
		ls.settle(l)
		return true
	})
}

// settle gives a lease its deadline as of the restart, unless it has one since. Of the Ticks since its grant
// the first doesn't count, since it may have come at once.
func (ls *leases) settle(l *lease) {
	if l.start == ls.start.number {
		return
	}
	switch used := min(max(0, ls.start.clock-l.GrantedAt-1), l.TTL); {
	case ls.expiring[l.Ref()]:
	case l.Renewed:
		l.endIn(ls.start.began, l.length())
	default:
		l.endIn(ls.start.began, l.length()-time.Duration(used)*tickPeriod)
	}
	l.start = ls.start.number
	ls.byDeadline.Set(l)
}

// find returns a lease whose deadline counts.
func (ls *leases) find(id int64) (l *lease, found bool) {
	l, found = ls.byID.Get(id)
	if found {
		ls.settle(l)
	}
	return l, found
}

// keepAlive extends a lease, and reports whether every later master will honour that.
func (ls *leases) keepAlive(now core.Time, l *lease) bool {
	if ls.expiring[l.Ref()] {
		return false
	}
	ls.setDeadline(now, l, l.length())
	if !l.Renewed {
		ls.toRenew.Insert(l.ID)
	}
	return l.Renewed
}

// due is when requests has something to do.
func (ls *leases) due() core.Time {
	first, some := ls.byDeadline.Min()
	switch {
	case ls.start.sweeping:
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

// requests returns what the master must propose now. Renewals and ends stay due until they are applied, so
// none is lost with a proposal.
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

// expire chooses the leases of the next Expire, the longest overdue first.
func (ls *leases) expire(now core.Time) (refs []mvcc.LeaseRef) {
	var keys, bytes int64
	ls.byDeadline.Scan(func(l *lease) bool {
		keys += l.Keys
		bytes += l.Bytes
		if l.deadline > now || len(refs) > 0 && (keys > maxExpiringKeys || bytes > maxExpiringBytes) {
			return false
		}
		refs, ls.expiring[l.Ref()] = append(refs, l.Ref()), true
		return len(refs) < maxLeasesPerBatch
	})
	return refs
}
