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

// play runs the program with one seed in a bubble of virtual time, and watches that from outside by
// the real clock. A bubble that can't end is abandoned: its goroutines stay blocked for good.
func (s *suite) play(t *testing.T, seed uint64) *Cluster {
	c := newCluster(s.cfg, seed)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		defer c.recoverDeadlock()
		synctest.Test(t, func(t *testing.T) { c.runProgram(t, s.program) })
	}()
	c.fail(t, c.supervise(ended))
	c.over.Store(true)
	c.mu.TryLock() // for good: nothing of an abandoned bubble changes the cluster any more
	s.count(c)
	return c
}

// runProgram is the first goroutine of the bubble.
func (c *Cluster) runProgram(t *testing.T, program func(*testing.T, *Cluster)) {
	c.boot(t)
	t.Cleanup(c.finish) // behind the program's own cleanups, which may use clients
	defer c.recoverPanic()
	program(t, c)
}

// recoverPanic makes a failure of the seed out of a panic of the program.
func (c *Cluster) recoverPanic() {
	if p := recover(); p != nil {
		c.fail(c.t, fmt.Sprintf("panic: %v\n%s", p, strings.TrimSuffix(parseGoroutines(debug.Stack())[0].lines(), "\n")))
	}
}

// gracePeriods are the pauses, in virtual time, after which the program's goroutines are looked for.
var gracePeriods = []time.Duration{0, time.Second, 10 * time.Second, time.Minute}

// finish waits for the program's goroutines, checks the invariants, and stops clients and cluster.
func (c *Cluster) finish() {
	var left goroutines
	for _, pause := range gracePeriods {
		time.Sleep(pause)
		c.act(func() { c.seeded.stopped = true }) // by then the goroutines that end at this instant have
		left = c.goroutines().ofProgram()
		if len(left) == 0 {
			break
		}
	}
	if len(left) > 0 { // closing their clients might make them spin
		c.abandon(leftBehind(left))
	}
	if !c.t.Failed() {
		c.Check()
	}
	for _, caller := range c.callers {
		caller.close()
	}
	c.act(c.stop)
	<-c.stopped
	c.closing.Wait()
}

// abandon fails the seed from within the bubble, and never returns. Virtual time stands still from here
// on, since the channel is not the bubble's.
func (c *Cluster) abandon(trouble string) {
	c.trouble <- trouble
	<-c.never
}

// recoverDeadlock turns synctest's panic about goroutines that outlive the test into a failure.
func (c *Cluster) recoverDeadlock() {
	p := recover()
	if p == nil {
		return
	}
	if !strings.Contains(fmt.Sprint(p), "deadlock") {
		panic(p)
	}
	c.trouble <- "simtest: goroutines of a client are left behind.\nNext: close every client that you make from ClientConfig."
}

// The supervisor looks at a bubble every lookEvery of real time. One whose time has stood still is
// given up after blockedLooks if it waits for something outside, and else when the process has used
// busyLimit of processor time meanwhile: a slow machine must not fail a test.
const (
	lookEvery    = 250 * time.Millisecond
	blockedLooks = 8
)

var busyLimit = 20 * time.Second

// supervise waits for the end of the bubble, and returns why it has none; "" if it has ended.
func (c *Cluster) supervise(ended <-chan struct{}) (trouble string) {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	stall := stall{busySince: processorTime()}
	for trouble == "" {
		select {
		case <-ended:
			return ""
		case trouble = <-c.trouble:
		case <-tick.C:
			trouble = stall.look(c)
		}
	}
	return trouble
}

// stall counts the looks in a row at which a bubble has not moved.
type stall struct {
	progress  int64 // at the last look
	blocked   int
	busySince time.Duration // the processor time at the first of these looks
}

// look returns why the bubble is stuck, once that is certain.
func (s *stall) look(c *Cluster) string {
	if progress := c.progress.Load(); progress != s.progress {
		*s = stall{progress: progress, busySince: processorTime()}
		return ""
	}
	all := c.goroutines()
	holding := all.holdingUpTime()
	s.blocked++
	if !holding.allBlocked() {
		s.blocked = 0
	}
	switch {
	case s.blocked >= blockedLooks:
		return timeStandsStill(holding, all)
	case processorTime()-s.busySince >= busyLimit && len(holding.ofProgram()) > 0:
		return neverWaits(holding.ofProgram())
	default:
		return ""
	}
}

func processorTime() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // can't fail with these arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
