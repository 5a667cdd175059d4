package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/choice"
	"github.com/openvstorage/arakoon-go/sim/config"
)

// A change of voters is over in a few round trips, and a fault that comes at any time hardly ever
// meets one. So some strike a node at the moment at which it proposes a change, learns that one is
// chosen, or crosses the boundary.

// midChange are the classes that do.
var midChange = []config.Fault{config.FaultIsolate, config.FaultDeaf, config.FaultLink, config.FaultHalves, config.FaultPause,
	config.FaultRestart, config.FaultPower, config.FaultPowerAll, config.FaultWipe}

// MidChangeWords says in schedules which of them.
func MidChangeWords(*config.Options, choice.Identity) []string {
	words := []string{""}
	for _, f := range midChange {
		words = append(words, f.String())
	}
	return words
}

// traced takes in an action of the node's process.
func (n *Node) traced(_ core.Instant, e core.Event) {
	n.W.Checks.Traced(n, &e)
	if g := n.W.Truth.Ghost; g.Changing() && (e.Action == core.ActSwitch || e.Action == core.ActSetting) && e.Commit+1 >= g.Newest().At {
		n.takesPart()
	}
}

// takesPart draws whether a fault strikes at this step of a change. A cut takes what the turn is about to send.
func (n *Node) takesPart() {
	w := n.W
	if w.Healed {
		return
	}
	n.changeSteps++
	c := w.Choose(choice.Identity{A: n.Id(), N: n.changeSteps}, choice.DecideMidChange, choice.Odds{PPM: w.Opts.Rates[config.FaultMidChange], Ways: len(midChange)})
	if c == 0 {
		return
	}
	w.Counts[config.FaultMidChange]++
	f := midChange[c-1]
	strike := func() { w.Inject(f, n, int64(w.Opts.Lease)*3/2) }
	if f.Class().Family == config.FaultIsolate.Class().Family {
		strike()
	} else {
		w.Later(0, strike)
	}
}
