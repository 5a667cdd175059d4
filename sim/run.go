package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
)

// New returns a world at time 0 in which the first start of every node, the clients and the faults
// specified by opts are scheduled. The decider d makes all random choices.
func New(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	w := NewWorld(seed, opts, d)
	w.Checks.(*checks).watchers[0].Draw()
	w.Begin()
	return w
}

// NewWorld returns a world with all checks installed but no events scheduled.
func NewWorld(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	return cluster.New(seed, opts, d, &fault.Table, func(w *cluster.World) cluster.Observer {
		c := &checks{w: w}
		c.addClients()
		return c
	})
}

// Run runs a simulation with the options derived from seed.
func Run(seed uint64) cluster.Result { return RunWith(seed, config.Swarm(seed)) }

// RunWith runs a simulation with the given seed and options.
func RunWith(seed uint64, opts config.Options) cluster.Result {
	return New(seed, opts, choice.NewRandom(seed)).Run()
}
