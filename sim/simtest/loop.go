package simtest

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"testing/synctest"
	"time"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// loop alternates between the single-threaded simulator (the world) and the goroutines of the
// program, the clients and the servers. The world runs only while all goroutines are blocked, and
// it wakes them one at a time. As a result, the simulation does not depend on the Go scheduler.
type loop struct {
	began   time.Time     // virtual time at which the simulation started
	poke    chan struct{} // signals that work has been queued for the simulator
	stopped chan struct{} // closed when the loop has exited
	// posts holds work that clients and servers have queued for the simulator. The order of the
	// entries depends on the Go scheduler, so it must not affect the result.
	posts   []func()
	actions []action        // calls of Cluster methods, queued for the simulator
	wakes   []func()        // callbacks that wake goroutines, run without the mutex
	closing *sync.WaitGroup // tracks servers that are shutting down
	ending  bool
}

// action is a call of a Cluster method that is waiting to run on the event loop.
type action struct {
	goroutine int
	run       func()
}

func newLoop() loop {
	return loop{began: time.Now(), poke: make(chan struct{}, 1), stopped: make(chan struct{}), closing: new(sync.WaitGroup)}
}

// now returns the virtual time in nanoseconds since the start of the simulation.
func (l *loop) now() int64 { return int64(time.Since(l.began)) }

// post schedules f to run on the event loop at the current instant, once all goroutines are
// blocked. The caller must hold Cluster.mu, and f runs with the mutex held.
func (l *loop) post(f func()) {
	l.posts = append(l.posts, f)
	signal(l.poke)
}

// wake schedules f to run once all goroutines are blocked. The caller must hold Cluster.mu, but f
// runs without the mutex, so that it can wake other goroutines.
func (l *loop) wake(f func()) { l.wakes = append(l.wakes, f) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// act runs f on the event loop and waits for it to return. Calls made at the same virtual instant
// run in order of goroutine ID. This ensures, for example, that goroutines that call Client
// concurrently get the same client numbers in every run.
func (c *Cluster) act(f func()) {
	if c.ended.Load() && self().bubble != int(c.bubble.Load()) {
		panic("simtest: Cluster used after its seed has finished")
	}
	done := make(chan struct{})
	a := action{self().id, func() { f(); c.wake(func() { close(done) }) }}
	c.mu.Lock()
	c.actions = append(c.actions, a)
	c.mu.Unlock()
	signal(c.poke)
	<-done
}

// after schedules f to run on the event loop after d of virtual time.
func (c *Cluster) after(d time.Duration, f func()) { c.at(c.world.Now+int64(d), f) }

func (c *Cluster) at(t int64, f func()) {
	c.world.Push(cluster.Event{At: t, Kind: cluster.EvScript, Run: f})
}

// run is the event loop. It returns after stop has been called and all pending wake-ups have run.
func (c *Cluster) run() {
	defer close(c.stopped)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		synctest.Wait()
		c.progress.Store(c.now())
		wake, idle := c.step()
		switch {
		case wake != nil:
			wake()
		case c.ending:
			return
		default:
			timer.Reset(idle)
			select {
			case <-timer.C:
			case <-c.poke:
			}
		}
	}
}

// step runs the queued work and the simulator events of the current instant, and returns the next
// pending wake-up. If there is none, it returns nil and the time until the next simulator event.
func (c *Cluster) step() (wake func(), idle time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events.noteFailure(c.t, c.now())
	if len(c.wakes) == 0 && !c.ending {
		c.takeRequests()
	}
	if len(c.wakes) == 0 && !c.ending {
		c.advance()
	}
	if len(c.wakes) == 0 {
		// There is always a next event, because the event for Config.Timeout is pending.
		next, _ := c.world.Next()
		return nil, time.Duration(next - c.world.Now)
	}
	wake = c.wakes[0]
	c.wakes = c.wakes[1:]
	return wake, 0
}

// takeRequests runs the functions that other goroutines have queued for the event loop at the
// current virtual time.
func (c *Cluster) takeRequests() {
	c.world.Now = c.now()
	posts := c.posts
	actions := c.actions
	c.posts = nil
	c.actions = nil
	for _, f := range posts {
		f()
	}
	slices.SortFunc(actions, func(a, b action) int { return cmp.Compare(a.goroutine, b.goroutine) })
	for _, a := range actions {
		a.run()
	}
	c.syncProcesses()
}

// advance runs the simulator events that are due at the current instant.
func (c *Cluster) advance() {
	c.world.RunUntil(c.world.Now)
	// Discard the recorded random decisions. They are not needed, because a run is replayed from
	// its seed.
	c.world.Rec.Log = c.world.Rec.Log[:0]
	if f := c.world.Failure; f != nil {
		c.abandonFromWorld(fmt.Sprintf("simtest: an internal check of the cluster failed: %v\nNext: report this as a bug in Arakoon, and include the test and the seed.", f))
	}
	c.syncProcesses()
}

// abandonFromWorld aborts the seed asynchronously with the given reason. Simulator callbacks use it
// instead of abandon, because they hold the mutex and must not block.
func (c *Cluster) abandonFromWorld(reason string) { c.wake(func() { c.abandon(reason) }) }

// stop shuts down the protocol servers of all nodes and makes the event loop exit.
func (c *Cluster) stop() {
	c.ending = true
	for _, n := range c.nodes {
		c.endProcess(n)
	}
}
