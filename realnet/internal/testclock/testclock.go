// Package testclock provides the clock for tests whose nodes have a long lease period.
//
// A busy machine cannot depose the master of such a cluster. However, elections, heartbeats and retries
// are timed in fractions of the lease period, so a test that waits for one of them advances the clock.
package testclock

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
)

// Clock runs in real time, and also jumps forward on request. The zero value is ready to use, and is
// safe for concurrent use.
type Clock struct {
	skipped atomic.Int64 // sum of all jumps, in nanoseconds
}

// Now returns the current time. It is meant for server.Environment.Clock.
func (c *Clock) Now() core.Time { return sys.BootClock().Add(time.Duration(c.skipped.Load())) }

// Advance moves the clock forward by d. The timer of an event loop runs in real time, so the caller
// must also wake the loop.
func (c *Clock) Advance(d time.Duration) { c.skipped.Add(int64(d)) }

// SafeStep returns how far the clock can advance without causing an election, a proposal, a lease or
// the master's disk to time out. The argument nodes holds the current status of each running node.
func (c *Clock) SafeStep(leasePeriod time.Duration, nodes []replica.Status) time.Duration {
	master := slices.IndexFunc(nodes, func(st replica.Status) bool { return st.Role == core.RoleMaster })
	if master < 0 {
		if slices.ContainsFunc(nodes, func(st replica.Status) bool { return st.Role == core.RoleCandidate }) {
			return 0
		}
		return leasePeriod / 100 // so that the nodes rarely campaign at the same time
	}
	// A master whose disk seems slow transfers leadership.
	if st := nodes[master]; st.Log.Queued > 0 || st.Applied < st.Commit || st.Immutable != 0 {
		return 0
	}
	for _, st := range nodes {
		if st.Master == nodes[master].Name && (st.InFlight > 0 || st.Protocol.ProgressUntil <= c.Now()) {
			return 0
		}
	}
	return leasePeriod / 10
}
