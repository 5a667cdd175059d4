// Package sched runs the events of a simulation inside a bubble of package testing/synctest.
//
// Nodes, clients and the program under test are ordinary goroutines. The simulated network and disks
// turn each of their operations into an event, such as the arrival of a segment or the end of an
// fsync. The Loop runs one event, and waits until all goroutines are blocked again before it runs the
// next. The Go scheduler therefore orders only the goroutines that a single event or timer has woken.
package sched

import (
	"cmp"
	"container/heap"
	"math"
	"sync"
	"testing/synctest"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// Loop is the event queue of one simulation. Its mutex guards the queue and all simulated state.
// Events run with the mutex held, and no goroutine may block while it holds the mutex.
type Loop struct {
	sync.Mutex
	// AfterEvent, if not nil, is called after each event with the mutex held.
	AfterEvent func()

	seed    uint64
	began   time.Time
	events  queue
	pushed  uint64
	outside []func()
	hash    uint64
	// sleepsUntil is the time at which Run wakes up by itself, or 0 if it is not sleeping.
	sleepsUntil int64
	poke        chan struct{}
	stopped     bool
}

// New returns a Loop whose time starts now. It must be called inside the bubble.
func New(seed uint64) *Loop {
	return &Loop{seed: seed, began: time.Now(), poke: make(chan struct{}, 1)}
}

// Now returns the virtual time in nanoseconds since the start. It does not require the mutex.
func (l *Loop) Now() int64 { return int64(time.Since(l.began)) }

// Random returns a number that depends only on the seed, the current time and key. A random stream
// would not do, because goroutines that run at the same instant would draw from it in an
// unpredictable order. Random does not require the mutex.
func (l *Loop) Random(key uint64) uint64 {
	return choice.Mix(choice.Mix(l.seed+choice.Mix(key)) ^ uint64(l.Now()))
}

// After schedules an event for d from now. Events at the same instant run in the order of their keys,
// and then in the order in which they were scheduled. Goroutines that may schedule events concurrently
// must therefore use different keys. The caller must hold the mutex.
func (l *Loop) After(d time.Duration, key uint64, run func()) {
	at := l.Now() + int64(d)
	l.pushed++
	heap.Push(&l.events, event{at: at, key: key, order: l.pushed, run: run})
	if at < l.sleepsUntil {
		l.sleepsUntil = 0
		l.poke <- struct{}{}
	}
}

// Outside makes the Loop call f without the mutex, before the next event and once all goroutines are
// blocked. Only events may call Outside.
func (l *Loop) Outside(f func()) { l.outside = append(l.outside, f) }

// Record adds the current time and key to the hash by which two runs are compared. The caller must hold the
// mutex.
func (l *Loop) Record(key uint64) { l.hash = choice.Mix(l.hash ^ l.Random(key)) }

// Hash returns the hash of all calls of Record. The caller must hold the mutex.
func (l *Loop) Hash() uint64 { return l.hash }

// Stop makes Run return. Only events may call Stop.
func (l *Loop) Stop() { l.stopped = true }

// Run runs events until Stop is called. It calls idle with the current time whenever all goroutines
// are blocked.
func (l *Loop) Run(idle func(now int64)) {
	timer := time.NewTimer(math.MaxInt64)
	defer timer.Stop()
	for !l.stopped {
		synctest.Wait()
		idle(l.Now())
		if len(l.outside) > 0 {
			f := l.outside[0]
			l.outside = l.outside[1:]
			f()
		} else if wait := l.step(); wait > 0 {
			l.sleep(timer, wait)
		}
	}
}

// step runs the next event if it is due. Otherwise it returns the time to wait for one.
func (l *Loop) step() time.Duration {
	l.Lock()
	defer l.Unlock()
	now := l.Now()
	next := now + int64(time.Hour)
	if len(l.events) > 0 {
		next = l.events[0].at
	}
	if next > now {
		l.sleepsUntil = next
		return time.Duration(next - now)
	}
	e := heap.Pop(&l.events).(event)
	e.run()
	if l.AfterEvent != nil {
		l.AfterEvent()
	}
	return 0
}

// sleep waits for d, or until another goroutine schedules an earlier event.
func (l *Loop) sleep(timer *time.Timer, d time.Duration) {
	timer.Reset(d)
	select {
	case <-timer.C:
	case <-l.poke:
	}
	l.Lock()
	defer l.Unlock()
	l.sleepsUntil = 0
	if len(l.poke) > 0 {
		<-l.poke
	}
}

type event struct {
	at         int64
	key, order uint64
	run        func()
}

// queue implements heap.Interface.
type queue []event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)   { *q = append(*q, e.(event)) }

func (q queue) Less(i, j int) bool {
	a, b := &q[i], &q[j]
	return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key), cmp.Compare(a.order, b.order)) < 0
}

func (q *queue) Pop() any {
	last := len(*q) - 1
	e := (*q)[last]
	(*q)[last] = event{}
	*q = (*q)[:last]
	return e
}
