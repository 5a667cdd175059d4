package lessor

import (
	"cmp"
	"math"
	"time"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore/internal/sorted"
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

// leasesPerSweep is the number of deadlines that a new master recomputes in one step, and of the overdue
// leases that are queued in one step. Either takes one or two milliseconds.
const leasesPerSweep = 2048

// lease is a replicated lease together with its deadline on the local clock.
type lease struct {
	mvcc.Lease
	deadline core.Time
	// restartNumber identifies the most recent reset of all deadlines (restartState.number) that
	// this deadline reflects.
	restartNumber uint64
	// revokedIn is at least the latest instance in which this node has proposed to revoke the lease.
	revokedIn core.Instance
	queued    *admission.Entry // nil unless the lease is in leases.overdue
}

// restartState describes the most recent reset of all lease deadlines, which happens when this node
// acquires or regains the master lease.
type restartState struct {
	number   uint64
	began    core.Time
	clock    int64 // replicated lease clock at the time of the reset
	sweeping bool  // true while the deadlines of some leases have not been recomputed yet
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

// leases tracks all leases in the MVCC store and their deadlines. The deadlines are meaningful only
// after the restart method has initialized them.
type leases struct {
	rare rare.Hook
	byID sorted.Map[int64, *lease]
	// byDeadline orders the leases by deadline. After the deadlines are reset, a lease is missing
	// until its deadline has been recomputed. It is also missing while it is in overdue.
	byDeadline sorted.Items[*lease]
	// overdue holds the leases that wait for their turn to expire. In the order of their deadlines, the
	// large leases of one user would delay the release of another user's lock.
	overdue         *admission.Queue
	deferLargeUntil core.Time     // see core.LeaderTasks.DeferCostly
	lastRevoke      core.Instance // latest instance in which this node has proposed to revoke any lease
	lastRestart     restartState
	// toRenew holds the IDs of the leases whose first keep-alive has not been recorded in the log
	// yet.
	toRenew sorted.Set
	// expiring holds the leases that the master has proposed to expire in the current ballot.
	expiring  map[mvcc.LeaseRef]bool
	unrenewed int
	// tickAt is the time at which to advance the replicated lease clock next. It is valid only
	// while some lease has never been renewed.
	tickAt core.Time
}

func newLeases(hook rare.Hook) leases {
	sooner := func(a, b *lease) bool { return compareDeadlines(a, b) < 0 }
	return leases{
		rare:       hook,
		byID:       new(btree.Map[int64, *lease]),
		byDeadline: btree.NewBTreeGOptions(sooner, btree.Options{NoLocks: true}),
		overdue:    new(admission.Queue),
		toRenew:    new(btree.Set[int64]),
		expiring:   map[mvcc.LeaseRef]bool{},
	}
}

// reset drops all leases. It keeps the records of the updates that this node has proposed, because
// those may still be applied.
func (ls *leases) reset() {
	expiring := ls.expiring
	lastRevoke := ls.lastRevoke
	*ls = newLeases(ls.rare)
	ls.expiring = expiring
	ls.lastRevoke = lastRevoke
}

// noteRevoke records that this node has proposed to revoke a lease in instance i. The grant of that lease
// may not be applied yet, so a new lease assumes that the latest revocation concerns it.
func (ls *leases) noteRevoke(id int64, i core.Instance) {
	ls.lastRevoke = i
	if l, found := ls.byID.Get(id); found {
		l.revokedIn = i
	}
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
		ls.insert(now, &lease{Lease: state, restartNumber: ls.lastRestart.number, revokedIn: ls.lastRevoke})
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
	ls.unschedule(l)
	ls.toRenew.Delete(l.ID)
	delete(ls.expiring, l.Ref())
	if !l.Renewed {
		ls.unrenewed--
	}
}

func (ls *leases) unschedule(l *lease) {
	ls.byDeadline.Delete(l)
	if l.queued != nil {
		ls.overdue.Remove(l.queued)
		l.queued = nil
	}
}

func (ls *leases) setDeadline(now core.Time, l *lease, left time.Duration) {
	ls.unschedule(l)
	l.endIn(now, left)
	ls.byDeadline.Set(l)
}

// restart resets all lease deadlines. It is called when this node acquires the master lease.
// No earlier master can acknowledge a keep-alive that is sent from then on. To avoid blocking
// the event loop, the deadlines are recomputed lazily by the sweep and find methods.
func (ls *leases) restart(now core.Time, clock int64) {
	ls.tickAt = now.Add(tickPeriod)
	ls.toRenew.Clear() // pending keep-alives will be retried
	ls.byDeadline.Clear()
	ls.overdue = new(admission.Queue)
	ls.lastRestart = restartState{number: ls.lastRestart.number + 1, began: now, clock: clock, sweeping: true, next: math.MinInt64}
	ls.sweep()
}

func (ls *leases) perStep(usual int) int { return rare.Limit(ls.rare, rare.LeaseBatch, usual) }

func (ls *leases) sweep() {
	if !ls.lastRestart.sweeping {
		return
	}
	left := ls.perStep(leasesPerSweep)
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

// refreshDeadline recomputes the deadline of l if it predates the last reset of all deadlines.
//
// A lease that the master has proposed to expire keeps its deadline. A lease that has ever been
// renewed gets its full TTL. Any other lease gets its TTL minus its age on the replicated lease
// clock. The first clock tick does not count towards the age, because it may have occurred
// immediately after the grant.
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
	l.queued = nil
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
// reports whether the keep-alive can be acknowledged. That is safe only once the log records l as
// renewed, because future masters then give l its full TTL.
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

// due returns the time at which the master next has lease work to do, such as proposing an
// expiration.
func (ls *leases) due() core.Time {
	if ls.lastRestart.sweeping || ls.toRenew.Len() > 0 || ls.overdue.Next(skipLarge) != nil {
		return 0
	}
	due := core.Never
	if first, some := ls.byDeadline.Min(); some {
		due = first.deadline
	}
	if ls.overdue.Len() > 0 {
		due = min(due, ls.deferLargeUntil)
	}
	if ls.unrenewed > 0 {
		due = min(due, ls.tickAt)
	}
	return due
}

func (l *lease) class() admission.Class {
	if l.EndWork() > admission.SmallBytes {
		return admission.Large
	}
	return admission.Small
}

func skipLarge(l any) admission.Skip {
	if l.(*lease).class() == admission.Large {
		return admission.SkipClass
	}
	return admission.SkipNothing
}

// requests returns the lease updates that the master should propose now. Renewals and expirations
// are returned repeatedly until they are applied, so a lost proposal is retried.
func (ls *leases) requests(now core.Time, clock int64) (requests []mvcc.Request) {
	ls.sweep()
	ls.toRenew.Scan(func(id int64) bool {
		l, _ := ls.byID.Get(id)
		requests = append(requests, mvcc.Renewed{Lease: l.Ref()})
		return len(requests) < ls.perStep(maxLeasesPerBatch)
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

// queueOverdue moves a bounded number of leases from byDeadline to overdue. It reports whether it has moved
// all whose deadlines have passed.
func (ls *leases) queueOverdue(now core.Time) bool {
	for range ls.perStep(leasesPerSweep) {
		l, some := ls.byDeadline.Min()
		if !some || l.deadline > now {
			return true
		}
		ls.byDeadline.Delete(l)
		l.queued = ls.overdue.Push(admission.Path{Client: l.Owner, Class: l.class()}, admission.EntryWork+l.EndWork(), l)
	}
	return false
}

// expire selects the leases for the next Expire update, and marks them as expiring. Their owners take turns.
func (ls *leases) expire(now core.Time) (refs []mvcc.LeaseRef) {
	if !ls.queueOverdue(now) {
		return nil
	}
	skip := skipLarge
	if now >= ls.deferLargeUntil {
		skip = func(any) admission.Skip { return admission.SkipNothing }
	}
	var keys, bytes int64
	for e := ls.overdue.Next(skip); e != nil && len(refs) < ls.perStep(maxLeasesPerBatch); e = ls.overdue.Next(skip) {
		l := e.Value.(*lease)
		if l.deadline > now {
			panic("lessor: a lease waits for its turn to expire although its deadline has not passed")
		}
		keys += l.Keys
		bytes += l.Bytes
		if len(refs) > 0 && (keys > maxExpiringKeys || bytes > maxExpiringBytes) {
			break
		}
		ls.overdue.Take(e)
		l.queued = nil
		ls.byDeadline.Set(l) // the lease is queued again if the proposal is lost
		ls.expiring[l.Ref()] = true
		refs = append(refs, l.Ref())
	}
	return refs
}
