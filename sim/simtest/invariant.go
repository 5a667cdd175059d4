package simtest

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// State is a read-only snapshot of the store that is passed to invariant checks. It reflects every
// update that at least one node has applied. Reading a State bypasses the cluster, so it takes no
// virtual time and is not affected by faults.
type State struct{ view *kvstore.View }

// Get returns the value of key and reports whether the key exists.
func (s State) Get(key string) (value []byte, found bool) {
	a := s.view.Query(command.Get{Key: key})
	return a.Value, a.Code == command.CodeOK
}

// Prefix returns all entries whose keys start with prefix, in ascending key order.
func (s State) Prefix(prefix string) []client.Entry {
	first, last := command.PrefixBounds(prefix)
	return s.view.Query(command.RangeEntries{First: first, Last: last, Max: -1}).Entries
}

// Invariant registers a check that runs on each call of [Cluster.Check], and at the end of the seed
// unless the test has already failed. The test fails if the check returns an error or panics.
func (c *Cluster) Invariant(check func(State) error) {
	c.act(func() { c.invariants.onRequest = append(c.invariants.onRequest, check) })
}

// Always registers a check that runs after every batch of updates that the cluster applies. The
// test fails if the check returns an error or panics, and no Always checks run after that.
//
// The simulation is suspended while the check runs, so the check must not sleep, call methods of
// the Cluster, or use a client.
func (c *Cluster) Always(check func(State) error) {
	c.act(func() { c.invariants.always = append(c.invariants.always, check) })
}

// Check runs the checks registered with [Cluster.Invariant] against the current state of the store.
// If a check fails, Check marks the test as failed and returns without running the remaining
// checks.
func (c *Cluster) Check() {
	var checks []func(State) error
	var s State
	c.act(func() {
		checks = c.invariants.onRequest
		if len(checks) > 0 {
			s = c.state()
		}
	})
	<-c.runChecks(checks, s)
}

// invariants holds the checks that the program has registered, and a private copy of the store for
// them to read.
type invariants struct {
	onRequest, always []func(State) error
	store             *kvstore.Store // in-memory store, created on first use
}

// chosen records v as the value of the next log instance, and schedules the Always checks if v
// contains updates.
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

// checkAlways runs the checks registered with [Cluster.Always] and waits for the result. It runs on
// the event loop and must not let virtual time advance. If a check blocks, the seed is therefore
// aborted.
func (c *Cluster) checkAlways(checks []func(State) error, s State) {
	late := time.NewTimer(1)
	defer late.Stop()
	select {
	case held := <-c.runChecks(checks, s):
		if !held {
			c.invariants.always = nil
		}
	case <-late.C:
		c.abandon("simtest: a check registered with Always blocked, because it slept or used the cluster or a client.\nNext: change the check so that it only reads its State argument.")
	}
}

// state applies all newly chosen values to the private store and returns a snapshot of it.
func (c *Cluster) state() State {
	in := &c.invariants
	if in.store == nil {
		in.store = kvstore.New(kvstore.Options{Functions: c.cfg.Functions})
	}
	for _, v := range c.history.chosen[in.store.Applied():] {
		if _, err := in.store.Apply(in.store.Applied()+1, v, false); err != nil {
			// This cannot happen, because the store performs no I/O and a node has already applied
			// the same value.
			panic(err)
		}
	}
	return State{in.store.View().(*kvstore.View)}
}

// runChecks runs the checks in order until one fails the test. The returned channel receives true
// if all of them passed. The checks run on a separate goroutine, because a check that calls t.Fatal
// terminates its goroutine.
func (c *Cluster) runChecks(checks []func(State) error, s State) <-chan bool {
	result := make(chan bool, 1)
	go func() {
		held := false
		defer func() { result <- held }()
		defer c.recoverPanic()
		for _, check := range checks {
			if err := check(s); err != nil {
				c.fail(c.t, fmt.Sprintf("invariant violated at %s: %v", stamp(c.now()), err))
				return
			}
		}
		held = true
	}()
	return result
}
