package simtest

import (
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// State is a read-only snapshot of the store that is passed to invariant checks. It reflects every
// update that at least one node has applied. Reading a State bypasses the cluster, so it takes no
// virtual time and is not affected by faults. If a check fails, the report shows the last writes and
// other calls on the keys that it has read. Keys that the check names in its error come first.
//
// The methods read the keys of the native client. Use [State.Etcd] for the keys of etcd's client.
type State struct {
	state host.State
	etcd  bool
}

// Etcd returns the same snapshot of the etcd key space, which is separate from the native one.
func (s State) Etcd() State { return State{state: s.state, etcd: true} }

// Get returns the value of key and reports whether the key exists.
func (s State) Get(key string) (value []byte, found bool) {
	entries := s.entries(mvcc.Span{Key: key})
	if len(entries) == 0 {
		return nil, false
	}
	return entries[0].Value, true
}

// Prefix returns all entries whose keys start with prefix, in ascending key order.
func (s State) Prefix(prefix string) []client.Entry {
	span := mvcc.Span{Key: prefix, End: mvcc.NoEnd}
	if _, last := command.PrefixBounds(prefix); last.Some {
		span.End = last.Key
	}
	if s.etcd && prefix == "" {
		span.Key = "\x00" // etcd has no empty key
	}
	return s.entries(span)
}

func (s State) entries(span mvcc.Span) (entries []client.Entry) {
	for _, e := range s.state.Entries(history.Span{Etcd: s.etcd, Span: span}) {
		entries = append(entries, client.Entry{Key: e.Key, Value: e.Value})
	}
	return entries
}

// Invariant registers a check that runs on each call of [Cluster.Check], and at the end of the seed
// unless the test has already failed. The test fails if the check returns an error or panics.
func (c *Cluster) Invariant(check func(State) error) {
	c.host().Invariant(func(s host.State) error { return check(State{state: s}) })
}

// Always registers a check that runs after every batch of updates that the cluster applies. The
// test fails if the check returns an error or panics, and no Always checks run after that.
//
// The simulation is suspended while the check runs, so the check must not sleep, call methods of
// the Cluster, or use a client.
func (c *Cluster) Always(check func(State) error) {
	c.host().Always(func(s host.State) error { return check(State{state: s}) })
}

// Check runs the checks registered with [Cluster.Invariant] against the current state of the store.
// If a check fails, Check marks the test as failed and returns without running the remaining
// checks.
func (c *Cluster) Check() { c.host().Check() }
