package server

import (
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// hasLongLease reports whether the master changes only when the test causes it to.
func (tr *trio) hasLongLease() bool { return tr.configs[0].LeasePeriod == nettest.LeasePeriod }

// onLoops calls f on the event loop of each running server, one server at a time.
func (tr *trio) onLoops(f func(s *Server, now core.Time)) {
	for _, s := range tr.servers {
		done := make(chan struct{})
		task := func(_ *replica.Replica, now core.Time) {
			f(s, now)
			close(done)
		}
		if s == nil || s.host.Do(task) != nil {
			continue
		}
		select {
		case <-done:
		case <-s.Done():
		}
	}
}

// advance moves the clock forward by d, and makes the event loops set their timers again.
func (tr *trio) advance(d time.Duration) {
	tr.clock.Advance(d)
	tr.onLoops(func(s *Server, _ core.Time) { s.host.ResetTimer() })
}

func (tr *trio) safeStep() time.Duration {
	var all []replica.Status
	tr.onLoops(func(s *Server, now core.Time) { all = append(all, s.replica.Status(now)) })
	return tr.clock.SafeStep(nettest.LeasePeriod, all)
}

// await is like nettest.Eventually, but advances the clock of a cluster with a long lease period.
func (tr *trio) await(what string, cond func() bool) {
	tr.t.Helper()
	nettest.Eventually(tr.t, what, func() bool {
		if cond() {
			return true
		}
		if tr.hasLongLease() {
			tr.advance(tr.safeStep())
		}
		return false
	})
}

// awaitClosed waits like await until done is closed.
func (tr *trio) awaitClosed(what string, done <-chan struct{}) {
	tr.t.Helper()
	tr.await(what, func() bool {
		select {
		case <-done:
			return true
		default:
			return false
		}
	})
}

// pass advances the clock by at least d, in steps that cause no timeout.
func (tr *trio) pass(d time.Duration) {
	tr.t.Helper()
	end := tr.clock.Now().Add(d)
	tr.await("the time has passed", func() bool { return tr.clock.Now() >= end })
}

// passLeasePeriod advances the clock by a lease period, while the master keeps its lease. A master
// postpones a leadership transfer until it has led for that long.
func (tr *trio) passLeasePeriod() {
	tr.t.Helper()
	tr.pass(nettest.LeasePeriod)
	if len(tr.servers) > 1 {
		tr.awaitReadyFollowers()
	}
}

// awaitReadyFollowers waits until every follower has caught up and has then responded to a heartbeat.
// The master transfers leadership only to such a follower.
func (tr *trio) awaitReadyFollowers() {
	tr.t.Helper()
	master := tr.servers[tr.master()]
	proposeNop := func() (acknowledgedByAll func() bool) {
		require.NoError(tr.t, tr.client.Nop(testContext(tr.t)))
		applied := master.Reads().Applied()
		return func() bool {
			return !slices.ContainsFunc(master.Status().Protocol.LastKnown, func(n replica.NodeInstance) bool {
				return n.Instance < applied
			})
		}
	}
	tr.await("the followers have caught up", proposeNop())
	tr.pass(nettest.LeasePeriod / 5) // the next heartbeat is due, and precedes the next update
	nettest.Eventually(tr.t, "the followers have responded", proposeNop())
}
