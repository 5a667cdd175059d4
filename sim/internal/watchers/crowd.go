package watchers

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/changefeed"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// maxKeys is the size of the store at which the watchers that a seed has drawn stop: the model copies all keys at each
// update.
const maxKeys = 64

// Crowd is the watchers of a run.
type Group struct {
	// Found is the first violation. It is reported at the end of the run, since a fault of the store
	// shows here too, and other checks say more about that.
	Violation *oracle.Violation

	w        *cluster.World
	effects  *oracle.Effects
	watchers []*Watcher
	indexes  map[process]*changefeed.Index // never ranged over
}

// process is a node from one start to its end.
type process struct {
	node *cluster.Node
	life uint32
}

// New returns a crowd without watchers.
func New(w *cluster.World) *Group {
	return &Group{w: w, effects: oracle.NewEffects(w.Truth.Ghost), indexes: map[process]*changefeed.Index{}}
}

// Draw adds the watchers that the seed has, and lets some processes keep few changes. The prefixes are
// those of package workload's keys.
func (c *Group) Draw() {
	rng := choice.NamedStream(c.w.Seed, "watchers")
	for range rng.Below(4) {
		c.Add(choice.Pick(rng, "", "k", "k", "k0", "k1", "kk", "k\xff")).Flaky = true
	}
	c.w.Script.Store = func(o *kvstore.Options) { o.HistoryBytes = choice.Pick(rng, 0, 0, 8<<10, 1<<10) }
}

// Add adds a watcher that stays with a node for as long as that serves it.
func (c *Group) Add(prefix string) *Watcher {
	w := newWatcher(c, fmt.Sprint("watcher ", len(c.watchers)), prefix)
	c.watchers = append(c.watchers, w)
	return w
}

// Act lets those watchers act whose time has come.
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
