package host

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/trace"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// Run runs the program with one seed in a synctest bubble, and supervises the bubble from outside
// using the wall clock. If the bubble gets stuck, Run fails the test and returns, leaving the
// bubble's goroutines blocked forever.
func Run(t *testing.T, opts Options, program func(*testing.T, *Cluster)) (*Cluster, *Record) {
	defer steadyScheduler()()
	c := &Cluster{opts: opts, record: Record{Log: history.NewLog(opts.Functions), MemberIDs: map[uint64]string{}}}
	c.abortReason = make(chan Failure)
	c.never = make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		synctest.Test(t, func(t *testing.T) { c.runProgram(t, program) })
	}()
	reason, stalled := c.supervise(ended)
	c.ended.Store(true)
	c.freeze()
	r := &c.record
	switch {
	case reason.Cause == "":
	case c.t.Failed():
		// A failure often skips the code that stops goroutines or releases a lock. The reason is printed
		// without its prefix, so that simtest.Fails does not mistake it for the cause.
		fmt.Fprintln(t.Output(), "After this failure, the seed did not end cleanly:", strings.TrimPrefix(reason.Cause, "simtest: "))
		t.Fail()
	default:
		c.fail(t, reason)
	}
	r.Stalled = stalled
	if f := c.cause.Load(); f != nil {
		r.Failure = *f
	}
	if !c.stopping {
		r.Duration = c.progress.Load()
	}
	r.Skipped = c.t.Skipped()
	history.Sort(r.Calls)
	return c, r
}

// freeze takes the mutex and never releases it. If the run was aborted, its remaining goroutines then cannot modify
// the record while the report is written. A busy loop releases the mutex soon. Any other goroutine that holds it is
// blocked forever, which has the same effect.
func (c *Cluster) freeze() {
	const attempts = 50
	for range attempts {
		if c.loop.TryLock() {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

// runtimeSettings counts the runs in progress, and holds the settings of the Go runtime from before them.
var runtimeSettings struct {
	sync.Mutex
	runs, threads, gcPercent int
	memoryLimit              int64
	currentLimit             int64 // memory limit during the runs
}

// A run normally ends before it has allocated maxUncollectedBytes. The garbage of earlier runs is
// collected once it exceeds maxGarbageBytes.
const (
	maxUncollectedBytes = 768 << 20
	maxGarbageBytes     = 64 << 20
)

// steadyScheduler sets GOMAXPROCS to 1 and postpones garbage collection until restore is called. The Go
// scheduler then runs the goroutines that one event has woken in a nearly fixed order. The limits of a node
// also no longer depend on the number of processors.
func steadyScheduler() (restore func()) {
	s := &runtimeSettings
	s.Lock()
	defer s.Unlock()
	if s.runs == 0 {
		s.threads = runtime.GOMAXPROCS(1)
		s.gcPercent = debug.SetGCPercent(-1)
		s.memoryLimit = debug.SetMemoryLimit(-1) // a negative argument only queries the limit
		s.currentLimit = min(s.memoryLimit, collectGarbage()+maxUncollectedBytes)
		debug.SetMemoryLimit(s.currentLimit)
	}
	s.runs++
	return func() {
		s.Lock()
		defer s.Unlock()
		s.runs--
		if s.runs == 0 {
			debug.SetMemoryLimit(s.memoryLimit)
			debug.SetGCPercent(s.gcPercent)
			runtime.GOMAXPROCS(s.threads)
		}
	}
}

// keepHeadroom raises the memory limit of steadyScheduler if the live heap comes near it. Otherwise the collector would
// run continuously once a program has made millions of calls, whose records fill the heap.
func keepHeadroom() {
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(live)
	s := &runtimeSettings
	s.Lock()
	defer s.Unlock()
	if wanted := min(s.memoryLimit, 2*int64(live[0].Value.Uint64())); wanted > s.currentLimit {
		s.currentLimit = wanted
		debug.SetMemoryLimit(wanted)
	}
}

// collectGarbage returns the size of the heap, after a collection if that is large.
func collectGarbage() int64 {
	var stats runtime.MemStats
	runtime.ReadMemStats(&stats)
	if stats.HeapAlloc > maxGarbageBytes {
		runtime.GC()
		runtime.ReadMemStats(&stats)
	}
	return int64(stats.HeapAlloc)
}

// The functions in the rest of this file are called without the mutex, except for abandonLater.

// runProgram is the root goroutine of the synctest bubble. It starts the cluster and calls the
// program.
func (c *Cluster) runProgram(t *testing.T, program func(*testing.T, *Cluster)) {
	c.boot(t)
	// Cleanups run in reverse order, so finish runs after the program's own cleanups, which may
	// still use clients.
	t.Cleanup(c.finish)
	defer c.recoverPanic()
	program(t, c)
}

// recoverPanic converts a panic in the program into a test failure. It must be deferred.
func (c *Cluster) recoverPanic() {
	if p := recover(); p != nil {
		c.fail(c.t, explainPanic(fmt.Sprint("panic: ", p), parseGoroutines(debug.Stack())[0]))
	}
}

// gracePeriods lists how long to wait, in virtual time, for goroutines to exit at the end of a seed. A
// leak is reported if goroutines remain after all of these waits.
var gracePeriods = []time.Duration{0, time.Second, 10 * time.Second, time.Minute}

// finish waits for the program's goroutines to exit, checks the invariants, and shuts down the
// clients and the cluster.
func (c *Cluster) finish() {
	c.act(func() { c.injector.stopped = true })
	// If goroutines have leaked, abort the seed instead of shutting down. A leaked goroutine might
	// spin once its client is closed.
	if left := c.remaining(Goroutines.leaked); len(left) > 0 {
		c.abandon(explainLeak(left))
	}
	if !c.t.Failed() {
		c.Check()
	}
	if c.checksNativeKeys.Load() && !c.usesNativeKeys.Load() && len(c.clients) > 0 {
		c.fail(c.t, Failure{Cause: "simtest: a check has read the native key space, which is empty because the program has only etcd clients.\nNext: read from State.Etcd()."})
	}
	c.act(func() {
		c.stopping = true
		c.record.Duration = c.Now()
		c.record.Hash = c.loop.Hash()
	})
	for _, k := range c.clients {
		if k.client != nil {
			_ = k.client.Close() // the program may have closed the client already
		}
	}
	c.act(func() {
		for _, n := range c.nodes {
			n.crash(trace.Crash)
		}
	})
	if left := c.remaining(Goroutines.ofClientsAndNodes); len(left) > 0 {
		c.abandon(explainLeftovers(left))
	}
	c.processes.Wait()
	c.act(c.loop.Stop)
	<-c.stopped
}

// remaining returns the selected goroutines that have not exited by the end of the grace periods.
func (c *Cluster) remaining(selected func(Goroutines) Goroutines) (left Goroutines) {
	for _, pause := range gracePeriods {
		time.Sleep(pause)
		c.act(func() {}) // returns once all goroutines that were about to exit are gone
		if left = selected(c.Goroutines()); len(left) == 0 {
			break
		}
	}
	return left
}

// abandon asks the supervisor to fail the seed with the given reason, and never returns. It blocks
// on a channel that was created outside the bubble, which stops virtual time.
func (c *Cluster) abandon(reason Failure) {
	c.abortReason <- reason
	<-c.never
}

// abandonLater is like abandon for callers that hold the mutex and must not block.
func (c *Cluster) abandonLater(cause string) {
	c.loop.After(0, 0, func() { c.loop.Outside(func() { c.abandon(Failure{Cause: cause}) }) })
}

// The supervisor checks every pollInterval of real time whether virtual time has advanced. It
// aborts a seed that is blocked on something outside the simulation for maxBlockedPolls consecutive
// checks. It also aborts a seed that uses BusyLimit of CPU time without advancing. That limit
// measures CPU time so that an overloaded machine does not cause failures.
const (
	pollInterval     = 250 * time.Millisecond
	maxBlockedPolls  = 8
	defaultBusyLimit = 20 * time.Second
)

// BusyLimit is a variable so that tests can lower it.
var BusyLimit = defaultBusyLimit

// With Options.ExpectsStall, the supervisor waits for this fraction of the usual times.
const expectedStallDivisor = 20

// supervise waits for the bubble to finish and returns the zero value. If the bubble is abandoned or has stalled,
// supervise returns the reason.
func (c *Cluster) supervise(ended <-chan struct{}) (reason Failure, stalled bool) {
	interval := pollInterval
	stall := stall{busySince: ProcessorTime(), busyLimit: BusyLimit}
	if c.opts.ExpectsStall {
		interval /= expectedStallDivisor
		stall.busyLimit = min(BusyLimit, defaultBusyLimit/expectedStallDivisor)
	}
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for reason.Cause == "" {
		select {
		case <-ended:
			return Failure{}, false
		case reason = <-c.abortReason:
			return reason, false
		case <-tick.C:
			keepHeadroom()
			reason = stall.poll(c)
		}
	}
	return reason, true
}

// stall tracks how long the virtual time of a bubble has not advanced.
type stall struct {
	busyLimit time.Duration
	progress  int64 // virtual time at the previous poll
	blocked   int
	busySince time.Duration // CPU time of the process when virtual time last advanced
	running   Goroutines    // the goroutines of the program that were running at each poll since then
}

// poll inspects the bubble. It returns a diagnosis if the bubble is stuck, and the zero value if
// the bubble may still make progress.
func (s *stall) poll(c *Cluster) Failure {
	if progress := c.progress.Load(); progress != s.progress {
		*s = stall{busyLimit: s.busyLimit, progress: progress, busySince: ProcessorTime()}
		return Failure{}
	}
	all := c.Goroutines()
	holding := all.notDurablyBlocked()
	s.running = append(s.running, holding.ofProgram().only(func(g goroutine) bool { return !g.isBlocked() })...)
	s.blocked++
	if !holding.allBlocked() {
		s.blocked = 0
	}
	switch {
	case s.blocked >= maxBlockedPolls:
		return explainBlocked(holding, all)
	case ProcessorTime()-s.busySince >= s.busyLimit && len(s.running) > 0:
		return explainBusy(s.running, s.busyLimit)
	default:
		return Failure{}
	}
}

// ProcessorTime returns the CPU time that this process has used.
func ProcessorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
