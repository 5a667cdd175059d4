package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
	"github.com/openvstorage/arakoon-go/sim/internal/mvccclients"
	"github.com/openvstorage/arakoon-go/sim/internal/watchers"
)

// New makes a world at true time 0, with every node about to start for the first
// time and the faults of its options to come.
func New(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	w := NewWorld(seed, opts, d)
	w.Checks.(*checks).watchers.Draw()
	w.Begin()
	return w
}

// NewWorld makes one in which nothing has begun.
func NewWorld(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	return cluster.New(seed, opts, d, &fault.Table, func(w *cluster.World) cluster.Observer {
		return &checks{w: w, Truth: &w.Truth, watchers: watchers.New(w), mvcc: mvccclients.New(w)}
	})
}

// Run runs a seed with its own options.
func Run(seed uint64) cluster.Result { return RunWith(seed, config.Swarm(seed)) }

// RunWith runs a seed with other options.
func RunWith(seed uint64, opts config.Options) cluster.Result {
	return New(seed, opts, choice.NewRandom(seed)).Run()
}
