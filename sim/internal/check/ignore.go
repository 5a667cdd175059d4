package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Most observable checks compare the responses with the chosen values. That comparison means nothing once two values
// were chosen for one instance, or a node has committed a value that is not chosen. It would report harm although
// the clients have seen a consistent history.
var (
	invalidateLog    = []string{"agreement", "commit-is-chosen"}
	independentOfLog = []string{"linearizable", "liveness", "expectation", "no-panic"}
)

// ignoredBy returns the value of cluster.World.Ignores for w.
func ignoredBy(w *cluster.World) func(check string) bool {
	o := &w.Opts
	invalidLog := false
	return func(check string) bool {
		if !o.Observable {
			return o.NoSpec && check == "spec-step"
		}
		if Named(check).Internal() {
			w.AimAtOffender()
		}
		invalidLog = invalidLog || slices.Contains(invalidateLog, check)
		return !Named(check).Observable || invalidLog && !slices.Contains(independentOfLog, check)
	}
}
