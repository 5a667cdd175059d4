package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/mvccclients"
	"github.com/openvstorage/arakoon-go/sim/internal/watchers"
)

// clients adds the watchers and the MVCC clients to a world. They act between its events, so clients
// wraps the world's cluster.Observer.
type clients struct {
	*check.Checker
	w *cluster.World
	// watchers and mvcc hold one group of clients for each cluster.Truth.
	watchers []*watchers.Group
	mvcc     []*mvccclients.Group
}

// AfterEvent runs the checks, and then lets the clients act.
func (c *clients) AfterEvent() {
	c.Checker.AfterEvent()
	c.addGroups()
	for k := range c.w.Truths {
		c.watchers[k].Act()
		c.mvcc[k].Act()
	}
}

// Ended runs the checks, and then those of the watchers and the MVCC clients.
func (c *clients) Ended() {
	c.Checker.Ended()
	for _, group := range c.watchers {
		c.w.Report(group.Violation)
	}
	for _, group := range c.mvcc {
		group.Ended()
	}
}

// addGroups creates the watchers and MVCC clients for each cluster.Truth that has none yet.
func (c *clients) addGroups() {
	for _, t := range c.w.Truths[len(c.watchers):] {
		group := watchers.New(c.w, t)
		if t.Number > 0 {
			group.Mirror(c.watchers[0])
		}
		c.watchers = append(c.watchers, group)
		for _, old := range c.mvcc {
			old.ReleaseIfAbandoned()
		}
		c.mvcc = append(c.mvcc, mvccclients.New(c.w, t))
	}
}
