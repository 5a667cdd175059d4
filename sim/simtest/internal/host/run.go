package host

import (
	"fmt"
	"runtime"
	"runtime/debug"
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
	c.abortReason = make(chan string)
	c.never = make(chan struct{})
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		synctest.Test(t, func(t *testing.T) { c.runProgram(t, program) })
	}()
	reason := c.supervise(ended)
	c.ended.Store(true)
	// Take the mutex and never release it. If the run was aborted, its remaining goroutines then
	// cannot modify the record while the report is written.
	c.loop.TryLock()
	r := &c.record
	switch {
	case reason == "":
	case c.t.Failed():
		// A failure often skips the code that stops goroutines or releases a lock. The reason is printed
		// without its prefix, so that neither simtest.Fails nor the minimizer takes it for the cause.
		fmt.Fprintln(t.Output(), "After this failure, the seed did not end cleanly:", strings.TrimPrefix(reason, "simtest: "))
		t.Fail()
	default:
		c.fail(t, reason)
		r.Abandoned = true
	}
	if cause := c.cause.Load(); cause != nil {
		r.Cause = *cause
	}
	if !c.stopping {
		r.Duration = c.progress.Load()
	}
	r.Skipped = c.t.Skipped()
	history.Sort(r.Calls)
	return c, r
}

// runtimeSettings counts the runs in progress, and holds the settings of the Go runtime from before them.
var runtimeSettings struct {
	sync.Mutex
	runs, threads, gcPercent int
	memoryLimit              int64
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
		debug.SetMemoryLimit(min(s.memoryLimit, collectGarbage()+maxUncollectedBytes))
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
		c.fail(c.t, fmt.Sprintf("panic: %v\n%s", p, strings.TrimSuffix(parseGoroutines(debug.Stack())[0].lines(), "\n")))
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
	if left := c.remaining(Goroutines.ofProgram); len(left) > 0 {
		c.abandon(explainLeak(left))
	}
	if !c.t.Failed() {
		c.Check()
	}
	if c.checksNativeKeys.Load() && !c.usesNativeKeys.Load() && len(c.clients) > 0 {
		c.fail(c.t, "simtest: a check has read the native key space, which is empty because the program has only etcd clients.\nNext: read from State.Etcd().")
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
func (c *Cluster) abandon(reason string) {
	c.abortReason <- reason
	<-c.never
}

// abandonLater is like abandon for callers that hold the mutex and must not block.
func (c *Cluster) abandonLater(reason string) {
	c.loop.After(0, 0, func() { c.loop.Outside(func() { c.abandon(reason) }) })
}

// The supervisor checks every pollInterval of real time whether virtual time has advanced. It
// aborts a seed that is blocked on something outside the simulation for maxBlockedPolls consecutive
// checks. It also aborts a seed that uses BusyLimit of CPU time without advancing. That limit
// measures CPU time so that an overloaded machine does not cause failures.
const (
	pollInterval    = 250 * time.Millisecond
	maxBlockedPolls = 8
)

// BusyLimit is a variable so that tests can lower it.
var BusyLimit = 20 * time.Second

// supervise waits for the bubble to finish and returns the empty string. If the bubble gets stuck
// or is abandoned, supervise returns a message that explains why.
func (c *Cluster) supervise(ended <-chan struct{}) (reason string) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	stall := stall{busySince: ProcessorTime()}
	for reason == "" {
		select {
		case <-ended:
			return ""
		case reason = <-c.abortReason:
		case <-tick.C:
			reason = stall.poll(c)
		}
	}
	return reason
}

// stall tracks how long the virtual time of a bubble has not advanced.
type stall struct {
	progress  int64 // virtual time at the previous poll
	blocked   int
	busySince time.Duration // CPU time of the process when virtual time last advanced
}

// poll inspects the bubble. It returns a diagnosis if the bubble is stuck, and the empty string if
// the bubble may still make progress.
func (s *stall) poll(c *Cluster) string {
	if progress := c.progress.Load(); progress != s.progress {
		*s = stall{progress: progress, busySince: ProcessorTime()}
		return ""
	}
	all := c.Goroutines()
	holding := all.notDurablyBlocked()
	s.blocked++
	if !holding.allBlocked() {
		s.blocked = 0
	}
	switch {
	case s.blocked >= maxBlockedPolls:
		return explainBlocked(holding, all)
	case ProcessorTime()-s.busySince >= BusyLimit && len(holding.ofProgram()) > 0:
		return explainBusy(holding.ofProgram())
	default:
		return ""
	}
}

// ProcessorTime returns the CPU time that this process has used.
func ProcessorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
