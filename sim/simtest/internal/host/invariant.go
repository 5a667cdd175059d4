package host

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// State is a snapshot of the store for one check. It records the keys that the check reads.
type State struct {
	view *kvstore.View
	read *history.Keys
}

// Entries returns the entries in a span of one key space, in ascending key order. Only the keys and the
// values of plain keys are set.
func (s State) Entries(span history.Span) (entries []mvcc.Entry) {
	*s.read = append(*s.read, span)
	switch {
	case span.Etcd && s.view.MVCC() == nil:
		return nil
	case span.Etcd:
		return mvcc.Query(s.view.MVCC(), mvcc.Range{Span: span.Span}, math.MaxInt).Entries
	}
	last := command.Excluding(span.End)
	switch span.End {
	case "":
		last = command.Including(span.Key)
	case mvcc.NoEnd:
		last = command.Open()
	}
	// A store in memory has no read errors.
	_ = s.view.Ascend(command.Including(span.Key), last, -1, func(key string, value []byte) {
		entries = append(entries, mvcc.Entry{Key: key, Value: value})
	})
	return entries
}

// invariants holds the checks that the program has registered.
type invariants struct{ onRequest, always []func(State) error }

// Invariant implements simtest.Cluster.Invariant.
func (c *Cluster) Invariant(check func(State) error) {
	c.act(func() { c.invariants.onRequest = append(c.invariants.onRequest, check) })
}

// Always implements simtest.Cluster.Always.
func (c *Cluster) Always(check func(State) error) {
	c.act(func() { c.invariants.always = append(c.invariants.always, check) })
}

// Check implements simtest.Cluster.Check.
func (c *Cluster) Check() {
	var checks []func(State) error
	var view *kvstore.View
	c.act(func() {
		checks = c.invariants.onRequest
		if len(checks) > 0 {
			view = c.record.Log.View(c.record.Log.Last())
		}
	})
	<-c.runChecks(checks, view, false)
}

// scheduleAlways schedules the Always checks for instance i, if it contains updates.
func (c *Cluster) scheduleAlways(i core.Instance) {
	if len(c.invariants.always) == 0 || !c.record.Log.Value(i).IsBatch() {
		return
	}
	c.loop.After(0, 0, func() {
		if checks := c.invariants.always; len(checks) > 0 && !c.stopping {
			view := c.record.Log.View(i)
			c.loop.Outside(func() { c.checkAlways(checks, view) })
		}
	})
}

// checkAlways runs the Always checks and waits for the result. It runs on the loop without the mutex,
// and must not let virtual time advance. If a check blocks, the seed is therefore aborted.
func (c *Cluster) checkAlways(checks []func(State) error, view *kvstore.View) {
	late := time.NewTimer(1)
	defer late.Stop()
	select {
	case held := <-c.runChecks(checks, view, true):
		if !held {
			c.invariants.always = nil
		}
	case <-late.C:
		c.abandon(Failure{Cause: "simtest: a check registered with Always blocked, because it slept or used the cluster or a client.\nNext: change the check so that it only reads its State argument."})
	}
}

// runChecks runs the checks in order until one fails the test. The returned channel receives true if
// all of them passed. The checks run on a separate goroutine, because a check that calls t.Fatal
// terminates its goroutine. runChecks must be called without the mutex.
func (c *Cluster) runChecks(checks []func(State) error, view *kvstore.View, always bool) <-chan bool {
	result := make(chan bool, 1)
	go func() {
		held := false
		defer func() { result <- held }()
		for _, check := range checks {
			if !c.runCheck(check, view, always) {
				return
			}
		}
		held = true
	}()
	return result
}

// runCheck runs one check, and reports whether it has returned nil. It records a check that fails the test in
// any way, which includes a panic and a call of t.Error or t.Fatal.
func (c *Cluster) runCheck(check func(State) error, view *kvstore.View, always bool) (held bool) {
	record := history.Check{Instance: view.Applied(), Always: always}
	failedBefore := c.t.Failed()
	defer func() {
		first := !failedBefore && c.t.Failed()
		c.Locked(func(r *Record) {
			if first {
				r.FailedCheck = &record
			}
			if first || !held {
				r.Involved = append(r.Involved, record.Keys...)
			}
		})
	}()
	defer c.recoverPanic()
	err := check(State{view, &record.Keys})
	if slices.ContainsFunc(record.Keys, func(s history.Span) bool { return !s.Etcd }) {
		c.checksNativeKeys.Store(true)
	}
	if err != nil {
		record.Message = err.Error()
		c.fail(c.t, Failure{Cause: fmt.Sprintf("invariant violated at %s: %v", history.FormatTime(c.Now()), err)})
	}
	return err == nil
}
