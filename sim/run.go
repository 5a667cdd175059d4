package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/check"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/fault"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/watchers"
)

// New returns a world at time 0 in which the first start of every node, the clients and the faults
// specified by opts are scheduled. The decider d makes all random choices.
func New(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	w := NewWorld(seed, opts, d)
	WatchersOf(w).Draw()
	w.Begin()
	return w
}

// NewWorld returns a world with all checks installed but no events scheduled.
func NewWorld(seed uint64, opts config.Options, d choice.Decider) *cluster.World {
	w := cluster.New(seed, opts, d, &fault.Table)
	c := &clients{Checker: check.Install(w), w: w}
	c.addGroups()
	w.Checks = c
	return w
}

// NewStage returns a stage with the given options and all checks. No node has been started yet.
func NewStage(opts config.Options) *stage.Stage {
	return stage.Of(NewWorld(1, opts, choice.Schedule(nil)))
}

// ChecksOf returns the checks of a world that this package has created.
func ChecksOf(w *cluster.World) *check.Checker { return w.Checks.(*clients).Checker }

// WatchersOf returns the clients that watch a prefix in a world that this package has created. The
// group of a stage is initially empty.
func WatchersOf(w *cluster.World) *watchers.Group { return w.Checks.(*clients).watchers[0] }

// Run runs a simulation with the options derived from seed.
func Run(seed uint64) cluster.Result { return RunWith(seed, config.Swarm(seed)) }

// RunWith runs a simulation with the given seed and options.
func RunWith(seed uint64, opts config.Options) cluster.Result {
	return New(seed, opts, choice.NewRandom(seed)).Run()
}
