package simtest

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// State is what the store holds at one moment: the outcome of all updates that any node has executed by
// then. Reading it takes no time and can't fail, whatever faults there are.
type State struct{ view *kvstore.View }

// Get returns the value of a key, and whether the key is there.
func (s State) Get(key string) (value []byte, found bool) {
	a := s.view.Query(command.Get{Key: key})
	return a.Value, a.Code == command.CodeOK
}

// Prefix returns the entries whose keys begin with prefix, ascending.
func (s State) Prefix(prefix string) []client.Entry {
	first, last := command.PrefixBounds(prefix)
	return s.view.Query(command.RangeEntries{First: first, Last: last, Max: -1}).Entries
}

// Invariant adds a check of the store, which fails the test by returning an error. It runs at the end of
// the seed, and at each call of Check.
func (c *Cluster) Invariant(check func(State) error) {
	c.act(func() { c.invariants.onRequest = append(c.invariants.onRequest, check) })
}

// Always adds a check that runs whenever the store has changed, until it fails for the first time. The
// cluster stands still meanwhile, so the check must not use it or its clients.
func (c *Cluster) Always(check func(State) error) {
	c.act(func() { c.invariants.always = append(c.invariants.always, check) })
}

// Check runs the checks that Invariant has added.
func (c *Cluster) Check() {
	var checks []func(State) error
	var s State
	c.act(func() {
		checks = c.invariants.onRequest
		if len(checks) > 0 {
			s = c.state()
		}
	})
	<-c.holds(checks, s)
}

// invariants are the program's checks, and the store that they read.
type invariants struct {
	onRequest, always []func(State) error
	store             *kvstore.Store // in memory; nil until a check needs it
}

// chosen takes in the value of the next instance.
func (c *Cluster) chosen(v core.Value) {
	in := &c.invariants
	c.history.chosen = append(c.history.chosen, v)
	if len(in.always) == 0 || !v.IsBatch() {
		return
	}
	s := c.state()
	checks := in.always
	c.wake(func() { c.checkAlways(checks, s) })
}

// checkAlways runs on the loop's goroutine, which must neither end nor let time pass.
func (c *Cluster) checkAlways(checks []func(State) error, s State) {
	late := time.NewTimer(1)
	defer late.Stop()
	select {
	case held := <-c.holds(checks, s):
		if !held {
			c.invariants.always = nil
		}
	case <-late.C:
		c.abandon("simtest: a check that was given to Always sleeps, or uses the cluster or a client.\nNext: let it read its State only.")
	}
}

// state returns the newest one.
func (c *Cluster) state() State {
	in := &c.invariants
	if in.store == nil {
		in.store = kvstore.New(kvstore.Options{Functions: c.cfg.Functions})
	}
	for _, v := range c.history.chosen[in.store.Applied():] {
		if _, err := in.store.Apply(in.store.Applied()+1, v, false); err != nil {
			panic(err) // it is in memory, and a node has executed the same
		}
	}
	return State{in.store.View().(*kvstore.View)}
}

// holds runs checks until one fails the test, and tells whether none has. They have a goroutine of their
// own, since t.Fatal ends that.
func (c *Cluster) holds(checks []func(State) error, s State) <-chan bool {
	result := make(chan bool, 1)
	go func() {
		held := false
		defer func() { result <- held }()
		defer c.recoverPanic()
		for _, check := range checks {
			if err := check(s); err != nil {
				c.fail(c.t, fmt.Sprintf("an invariant doesn't hold at %s: %v", stamp(c.now()), err))
				return
			}
		}
		held = true
	}()
	return result
}
