// Package host runs a cluster of unmodified production nodes, and a program that uses it, in one
// bubble of package testing/synctest. Packages simtest and etcdsim are its public interface.
//
//	program ─► client ─► vnet ─► server.Server ─► simulated disk
//	              │        │          │   └─► vnet ─► other nodes
//	           history     └─ sched ──┴─► observer ─► history
//
// # Reading order
//
//	cluster.go, run.go      the Cluster type, and running one seed under supervision
//	node.go, disk.go        machines, their processes and their disks
//	observer.go             receiving the progress of the nodes
//	functions.go            detecting nondeterministic user functions
//	clients.go, watches.go  the machines of clients, and recording their calls
//	faults.go, members.go   the faults
//	damage.go               making the files of a node unreadable
//	injector.go             choosing random faults
//	invariant.go            the program's invariants
//	goroutines.go           parsing stacks, and finding the program in them
//	diagnose.go             explaining leaks, deadlocks, busy loops and panics
//	exact.go                seeding the Go runtime
//	timeline.go             recording the run for the HTML page
//
// The unexported methods require the mutex of the sched.Loop unless their comments state otherwise.
package host

import (
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/server"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/sched"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/vnet"
)

// Options holds the settings of one run. See simtest.Config for the fields of the same name.
type Options struct {
	Seed      uint64
	Nodes     int
	Lease     time.Duration
	Timeout   time.Duration
	Without   Faults
	Functions command.Functions
	Configure func(*server.Config)
	// Only, if not nil, holds the IDs of the random faults to inject. All others are left out.
	Only map[string]bool
	// Timeline enables the recording for the HTML page.
	Timeline bool
	// Log, if not nil, receives the log output of the nodes.
	Log *slog.Logger
	// ExpectsStall shortens the time after which a busy loop or a deadlock is reported.
	ExpectsStall bool
	// Started, if not nil, receives the ID of the synctest bubble before the nodes start.
	Started func(bubble int)
	// Progress, if not nil, is called with the mutex held whenever all goroutines are blocked, and before the program
	// receives a response. If it returns a failure, the run ends at that point.
	Progress func(r *Record, now int64) *Failure
}

// Cluster is the simulated cluster for one seed. Its exported methods are safe for concurrent use by
// the goroutines of the program.
type Cluster struct {
	opts Options
	t    *testing.T // the test inside the bubble
	supervision
	// usesNativeKeys is set once there is a native client, and checksNativeKeys once a check reads its keys.
	usesNativeKeys, checksNativeKeys atomic.Bool

	// The mutex of loop guards the fields below.
	loop       *sched.Loop
	network    *vnet.Network
	tuning     tuning
	nodes      []*node
	clients    []*Client
	processes  *sync.WaitGroup
	active     []*activeFault
	injector   injector
	invariants invariants
	change     *memberChange // membership change in progress, or nil
	outcomes   []uint64      // outcomes[i-1] is a hash of the effects of instance i
	timeline   *recorder     // nil unless Options.Timeline is set
	stopping   bool          // set once the program has ended
	record     Record
}

// Record holds the results of a run.
type Record struct {
	Calls  []*history.Call
	Log    *history.Log
	Events []Event
	// KeepAlives holds the keep-alives of etcd leases, and their responses.
	KeepAlives []history.KeepAlive
	// Observations holds the responses that the program has added with history.NewObservation.
	Observations []*history.Call
	// Losses holds the times at which a node may have lost a part of the state that it had applied.
	Losses []int64
	// MemberIDs holds the names of the nodes by the IDs that they have had when the cluster was settled. A node that is
	// added again gets a new ID.
	MemberIDs map[uint64]string
	// Faults holds the IDs of the random faults that were chosen, for Options.Only.
	Faults    []string
	Elections int
	Duration  int64  // virtual time of the run, in nanoseconds
	Hash      uint64 // hash of the times at which data has arrived and fsyncs have ended
	Skipped   bool

	// Failure is the first failure. It is zero if the program has reported that failure itself, because package
	// testing does not expose the messages of a test.
	Failure
	// FailedAt is the virtual time of the first failure, or 0 if the test did not fail during the run.
	FailedAt int64
	// Stalled is true if a busy loop or a blocked goroutine has kept virtual time from advancing.
	Stalled bool
	// Involved holds the keys that a failed invariant has read.
	Involved history.Keys
	// FailedCheck is the check that has caused the first failure, or nil if that failure has another cause.
	FailedCheck *history.Check
}

// An Event is a fault or a change in the cluster, for reports.
type Event struct {
	At    int64
	Text  string
	Fault bool
}

// supervision holds the fields that are shared with the supervisor outside the bubble.
type supervision struct {
	progress    atomic.Int64 // latest virtual time that the run is known to have reached
	bubble      atomic.Int64
	ended       atomic.Bool
	cause       atomic.Pointer[Failure]
	abortReason chan Failure
	never       chan struct{} // never sent on, so a receive blocks forever
	stopped     chan struct{} // closed when the loop has exited
}

// tuning holds the properties of the machines, which vary between seeds.
type tuning struct {
	syncTime          time.Duration // longest fsync of a healthy disk
	checkpointEntries int
	retainedEntries   uint64
}

// boot starts the loop and the nodes, waits for the first master, and then enables random faults. It
// must be called inside the bubble and without the mutex.
func (c *Cluster) boot(t *testing.T) {
	c.t = t
	c.bubble.Store(int64(self().bubble))
	if c.opts.Started != nil {
		c.opts.Started(int(c.bubble.Load()))
	}
	if IsExact() {
		seedRuntime(c.opts.Seed)
	}
	c.stopped = make(chan struct{})
	c.processes = new(sync.WaitGroup)
	c.loop = sched.New(c.opts.Seed)
	random := choice.NamedStream(c.opts.Seed, "simtest/options")
	c.network = vnet.New(c.loop, choice.Pick(random, 8<<10, 64<<10, 1<<20), choice.Pick(random, 400*time.Microsecond, 3*time.Millisecond))
	// A short log makes a node that has been down catch up from a snapshot.
	c.tuning = tuning{syncTime: choice.Pick(random, 200*time.Microsecond, 5*time.Millisecond),
		checkpointEntries: choice.Pick(random, 50, 1000), retainedEntries: choice.Pick[uint64](random, 16, 1000)}
	for i := range c.opts.Nodes {
		c.nodes = append(c.nodes, newNode(c, i))
	}
	if c.opts.Timeline {
		c.timeline = newRecorder(c)
		c.loop.AfterEvent = c.timeline.sample
	}
	go func() {
		defer close(c.stopped)
		c.loop.Run(c.noteProgress)
	}()
	c.act(func() {
		for _, n := range c.nodes {
			c.after(time.Duration(random.Below(int(time.Millisecond))), n.startIfDue)
		}
		c.after(c.opts.Timeout, c.timeOut)
	})
	c.Master()
	c.act(c.startInjector)
}

// noteProgress is called without the mutex whenever all goroutines are blocked.
func (c *Cluster) noteProgress(now int64) {
	c.progress.Store(now)
	if c.record.FailedAt == 0 && c.t.Failed() {
		c.record.FailedAt = now
	}
	if c.opts.Progress != nil {
		c.Locked(func(*Record) { c.reportProgress() })
	}
}

// reportProgress calls Options.Progress. It does not return if that function ends the run.
func (c *Cluster) reportProgress() {
	if c.opts.Progress == nil {
		return
	}
	c.progress.Store(c.Now())
	if f := c.opts.Progress(&c.record, c.Now()); f != nil {
		c.abandon(*f)
	}
}

func (c *Cluster) timeOut() {
	if c.stopping {
		return
	}
	var lastCall int64
	if calls := c.record.Calls; len(calls) > 0 {
		lastCall = calls[len(calls)-1].Begin
	}
	c.loop.Outside(func() { c.abandon(explainTimeout(c.opts.Timeout, lastCall, c.Goroutines().ofProgram())) })
}

// act runs f as an event and waits for it. It must be called without the mutex. Calls at the same
// instant run in the order of their goroutine IDs. This ensures, for example, that goroutines that
// create clients concurrently get the same client numbers in every run.
func (c *Cluster) act(f func()) {
	caller := self()
	if c.ended.Load() && caller.bubble != int(c.bubble.Load()) {
		panic("simtest: Cluster used after its seed has finished")
	}
	done := make(chan struct{})
	c.loop.Lock()
	c.loop.After(0, 1<<63|uint64(caller.id), func() {
		f()
		close(done)
	})
	c.loop.Unlock()
	<-done
}

// after schedules an event. Only events may call it, because it does not order concurrent callers.
func (c *Cluster) after(d time.Duration, f func()) { c.loop.After(d, 0, f) }

// Locked calls f with the record of the run so far, while no event runs. f must not block.
func (c *Cluster) Locked(f func(*Record)) {
	c.loop.Lock()
	defer c.loop.Unlock()
	f(&c.record)
}

// Options returns the settings of the run.
func (c *Cluster) Options() Options { return c.opts }

// Now returns the virtual time in nanoseconds since the start of the run.
func (c *Cluster) Now() int64 { return c.loop.Now() }

// Nodes returns the names of all nodes.
func (c *Cluster) Nodes() (names []string) {
	for _, n := range c.nodes {
		names = append(names, n.name)
	}
	return names
}

// Master waits until a node holds the master lease, and returns its name.
func (c *Cluster) Master() (name string) {
	c.await(func() bool {
		if n := c.master(); n != nil {
			name = n.name
		}
		return name != ""
	})
	return name
}

// await blocks until the condition, which runs as an event, is true. It must be called without the
// mutex.
func (c *Cluster) await(condition func() bool) {
	for {
		var met bool
		c.act(func() { met = condition() })
		if met {
			return
		}
		time.Sleep(c.opts.Lease / 20)
	}
}

// master returns the node that holds the master lease, or nil if there is none.
func (c *Cluster) master() *node {
	i := slices.IndexFunc(c.nodes, (*node).leased)
	if i < 0 {
		return nil
	}
	return c.nodes[i]
}

func (c *Cluster) logEvent(format string, args ...any) {
	if !c.stopping {
		c.record.Events = append(c.record.Events, Event{At: c.Now(), Text: fmt.Sprintf(format, args...)})
	}
}

func (c *Cluster) logFault(format string, args ...any) {
	c.record.Events = append(c.record.Events, Event{At: c.Now(), Text: fmt.Sprintf(format, args...), Fault: true})
}

// fail prints the cause of f and marks the test as failed. It does not require the mutex.
func (c *Cluster) fail(t *testing.T, f Failure) {
	if !t.Failed() {
		c.cause.CompareAndSwap(nil, &f)
	}
	fmt.Fprintln(t.Output(), f.Cause)
	t.Fail()
}
