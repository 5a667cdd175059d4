package watchers

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// maxKeys is the number of keys in the store above which the randomly added watchers stop watching.
// The limit is needed because the checker copies all keys of the model after each update.
const maxKeys = 64

// Group manages the watchers of one branch, which connect only to the nodes of that branch.
type Group struct {
	// Violation is the first violation that a watcher detected, or nil. It is only reported at the
	// end of the run, because a bug in the store also affects watchers, and other checks diagnose
	// such a bug more precisely.
	Violation *oracle.Violation

	w        *cluster.World
	truth    *cluster.Truth
	effects  *oracle.Effects
	watchers []*Watcher
	indexes  map[process]*changefeed.Index // only used for lookups
}

// process identifies one process lifetime of a node, from its start until it stops.
type process struct {
	node *cluster.Node
	life uint32
}

// New returns a Group without watchers.
func New(w *cluster.World, t *cluster.Truth) *Group {
	return &Group{w: w, truth: t, effects: oracle.NewEffects(t.Log), indexes: map[process]*changefeed.Index{}}
}

// Draw adds up to three random watchers. It also gives some processes only a small buffer for the
// change feed. The watched prefixes match the keys that package workload generates.
func (c *Group) Draw() {
	rng := choice.NamedStream(c.w.Seed, "watchers")
	for range rng.Below(4) {
		c.Add(choice.Pick(rng, "", "k", "k", "k0", "k1", "kk", "k\xff")).Flaky = true
	}
	c.w.Script.Store = func(o *kvstore.Options) { o.ChangeFeedBytes = choice.Pick(rng, 0, 0, 8<<10, 1<<10) }
}

// Mirror adds a watcher for the prefix of each watcher in other.
func (c *Group) Mirror(other *Group) {
	for _, w := range other.watchers {
		c.Add(w.prefix).Flaky = w.Flaky
	}
}

// Add adds a watcher for prefix. The watcher stays connected to a node for as long as the node
// serves it.
func (c *Group) Add(prefix string) *Watcher {
	w := newWatcher(c, fmt.Sprint("watcher ", len(c.watchers)), prefix)
	c.watchers = append(c.watchers, w)
	return w
}

// Act runs one step of each watcher that is due.
func (c *Group) Act() {
	for _, w := range c.watchers {
		if c.w.Now >= w.due && c.Violation == nil && (!w.Flaky || c.effects.Keys() <= maxKeys) {
			w.act()
		}
	}
}

func (c *Group) indexOf(p process) *changefeed.Index {
	if c.indexes[p] == nil {
		c.indexes[p] = &changefeed.Index{}
	}
	return c.indexes[p]
}
