package simtest

import (
	"fmt"
	"runtime/debug"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// runOnce runs the program with one seed in a synctest bubble, and supervises the bubble from
// outside using the wall clock. If the bubble gets stuck, runOnce fails the test and returns,
// leaving the bubble's goroutines blocked forever.
func (s *suite) runOnce(t *testing.T, seed uint64) *Cluster {
	c := newCluster(s.cfg, seed)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer c.recoverDeadlock()
		synctest.Test(t, func(t *testing.T) { c.runProgram(t, s.program) })
	}()
	c.fail(t, c.supervise(ended))
	c.ended.Store(true)
	// Take the mutex and never release it. If the run was aborted, its remaining goroutines then
	// cannot modify the cluster while the report is written.
	c.mu.TryLock()
	s.addToTotals(c)
	return c
}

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

// gracePeriods lists how long to wait, in virtual time, for the program's goroutines to exit at the
// end of a seed. A leak is reported if goroutines remain after all of these waits.
var gracePeriods = []time.Duration{0, time.Second, 10 * time.Second, time.Minute}

// finish waits for the program's goroutines to exit, checks the invariants, and shuts down the
// clients and the cluster.
func (c *Cluster) finish() {
	var left goroutines
	for _, pause := range gracePeriods {
		time.Sleep(pause)
		// Stop injecting faults. The call also waits until all goroutines are blocked, so
		// goroutines that are about to exit are gone before the leak check below.
		c.act(func() { c.injector.stopped = true })
		left = c.goroutines().ofProgram()
		if len(left) == 0 {
			break
		}
	}
	// If goroutines have leaked, abort the seed instead of shutting down. A leaked goroutine might
	// spin once its client is closed.
	if len(left) > 0 {
		c.abandon(explainLeak(left))
	}
	if !c.t.Failed() {
		c.Check()
	}
	for _, host := range c.clientHosts {
		host.close()
	}
	c.act(c.stop)
	<-c.stopped
	c.closing.Wait()
}

// abandon asks the supervisor to fail the seed with the given reason, and never returns. It blocks
// on a channel that was created outside the bubble, which stops virtual time.
func (c *Cluster) abandon(reason string) {
	c.abortReason <- reason
	<-c.never
}

// recoverDeadlock converts the panic that synctest raises when goroutines outlive the test into a
// test failure. It must be deferred.
func (c *Cluster) recoverDeadlock() {
	p := recover()
	if p == nil {
		return
	}
	if !strings.Contains(fmt.Sprint(p), "deadlock") {
		panic(p)
	}
	c.abortReason <- "simtest: goroutine leak: a client was still open when the test ended.\nNext: close every client that you create from ClientConfig."
}

// The supervisor checks every pollInterval of real time whether virtual time has advanced. It
// aborts a seed that is blocked on something outside the simulation for maxBlockedPolls consecutive
// checks. It also aborts a seed that uses busyLimit of CPU time without advancing. That limit
// measures CPU time so that an overloaded machine does not cause failures.
const (
	pollInterval    = 250 * time.Millisecond
	maxBlockedPolls = 8
)

var busyLimit = 20 * time.Second

// supervise waits for the bubble to finish and returns the empty string. If the bubble gets stuck
// or is abandoned, supervise returns a message that explains why.
func (c *Cluster) supervise(ended <-chan struct{}) (reason string) {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	stall := stall{busySince: processorTime()}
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
		*s = stall{progress: progress, busySince: processorTime()}
		return ""
	}
	all := c.goroutines()
	holding := all.notDurablyBlocked()
	s.blocked++
	if !holding.allBlocked() {
		s.blocked = 0
	}
	switch {
	case s.blocked >= maxBlockedPolls:
		return explainBlocked(holding, all)
	case processorTime()-s.busySince >= busyLimit && len(holding.ofProgram()) > 0:
		return explainBusy(holding.ofProgram())
	default:
		return ""
	}
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // cannot fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
