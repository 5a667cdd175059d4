package etcd

import (
	"slices"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// wakeLoops wakes the event loops regularly until the test ends, because their timers run in real
// time and do not notice that the clock has advanced.
func (c *cluster) wakeLoops() {
	ctx := c.t.Context()
	var waker sync.WaitGroup
	c.t.Cleanup(waker.Wait)
	waker.Go(func() {
		for sleep(ctx, 20*time.Millisecond) == nil {
			for _, s := range c.servers {
				_ = s.CallReplica(func(*replica.Replica, core.Time, any) {}, nil) // the node may have stopped
			}
		}
	})
}

// statuses returns the current status of each running node. Server.Status may be out of date.
func (c *cluster) statuses() (all []replica.Status) {
	for _, s := range c.servers {
		status := make(chan replica.Status, 1)
		if s.CallReplica(func(r *replica.Replica, now core.Time, _ any) { status <- r.Status(now) }, nil) != nil {
			continue
		}
		select {
		case st := <-status:
			all = append(all, st)
		case <-s.Done():
		}
	}
	return all
}

// await is like nettest.Eventually, but advances the clock while it waits.
func (c *cluster) await(what string, cond func() bool) {
	c.t.Helper()
	nettest.Eventually(c.t, what, func() bool {
		if cond() {
			return true
		}
		c.clock.Advance(c.clock.SafeStep(c.ports[0].cfg.LeasePeriod, c.statuses()))
		return false
	})
}

// awaitMaster waits until every running node follows the same master, so that no rival can depose it.
func (c *cluster) awaitMaster() {
	c.t.Helper()
	c.await("every node follows the master", func() bool {
		all := c.statuses()
		master := slices.IndexFunc(all, func(st replica.Status) bool { return st.Serving })
		return master >= 0 && !slices.ContainsFunc(all, func(st replica.Status) bool {
			return st.Master != all[master].Name || st.Promised != all[master].Ballot
		})
	})
}
