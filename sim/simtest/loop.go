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

// loop lets the world and the goroutines take turns. The world runs only while all goroutines wait, and
// what it has for them wakes them one at a time. So nothing in it depends on the scheduler.
type loop struct {
	began   time.Time       // the world's time 0
	poke    chan struct{}   // capacity 1: there is something in posts or actions
	stopped chan struct{}   // closed when the loop has ended
	posts   []func()        // from clients and services, for the world; their order must not matter
	actions []action        // from the program, for the world
	wakes   []func()        // from the world, for goroutines; they run without the mutex
	closing *sync.WaitGroup // services that end
	ending  bool
}

// action is a call of one of the Cluster's methods.
type action struct {
	goroutine int
	run       func()
}

func newLoop() loop {
	return loop{began: time.Now(), poke: make(chan struct{}, 1), stopped: make(chan struct{}), closing: new(sync.WaitGroup)}
}

// now is the virtual time, in ns since the world began.
func (l *loop) now() int64 { return int64(time.Since(l.began)) }

// post has f run at this instant, once all goroutines wait. The caller holds the mutex.
func (l *loop) post(f func()) {
	l.posts = append(l.posts, f)
	signal(l.poke)
}

// wake has f run without the mutex, once all goroutines wait. The caller holds the mutex.
func (l *loop) wake(f func()) { l.wakes = append(l.wakes, f) }

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// act runs f in the world, and waits for it. Goroutines that come at the same instant go in the order in
// which they were started, so that each gets the same client in every run.
func (c *Cluster) act(f func()) {
	if c.over.Load() && self().bubble != int(c.bubble.Load()) {
		panic("simtest: a Cluster is used after its seed has ended")
	}
	done := make(chan struct{})
	a := action{self().id, func() { f(); c.wake(func() { close(done) }) }}
	c.mu.Lock()
	c.actions = append(c.actions, a)
	c.mu.Unlock()
	signal(c.poke)
	<-done
}

// after has f run in the world, d from now.
func (c *Cluster) after(d time.Duration, f func()) { c.at(c.world.Now+int64(d), f) }

func (c *Cluster) at(t int64, f func()) {
	c.world.Push(cluster.Event{At: t, Kind: cluster.EvScript, Run: f})
}

// run is the loop's goroutine.
func (c *Cluster) run() {
	defer close(c.stopped)
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		synctest.Wait()
		c.progress.Store(c.now())
		wake, idle := c.turn()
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

// turn returns the next goroutine's wake-up. If there is none at this instant, it returns the time until
// the world's next event.
func (c *Cluster) turn() (wake func(), idle time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.story.noteFailure(c.t, c.now())
	if len(c.wakes) == 0 && !c.ending {
		c.takeRequests()
	}
	if len(c.wakes) == 0 && !c.ending {
		c.advance()
	}
	if len(c.wakes) == 0 {
		next, _ := c.world.Next() // there is always the timeout
		return nil, time.Duration(next - c.world.Now)
	}
	wake = c.wakes[0]
	c.wakes = c.wakes[1:]
	return wake, 0
}

// takeRequests runs what the goroutines have left for the world at this instant.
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
	c.followProcesses()
}

// advance lets the events of this instant happen.
func (c *Cluster) advance() {
	c.world.RunUntil(c.world.Now)
	c.world.Rec.Log = c.world.Rec.Log[:0] // a run is replayed from its seed
	if f := c.world.Failure; f != nil {
		c.giveUp(fmt.Sprintf("simtest: the cluster has broken a rule of its own: %v\nNext: report this as a bug of Arakoon, with the test and the seed.", f))
	}
	c.followProcesses()
}

// giveUp abandons the seed from within the world.
func (c *Cluster) giveUp(trouble string) { c.wake(func() { c.abandon(trouble) }) }

// stop ends the services, and then the loop.
func (c *Cluster) stop() {
	c.ending = true
	for _, n := range c.nodes {
		c.endProcess(n)
	}
}
