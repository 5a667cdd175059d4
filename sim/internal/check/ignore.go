package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Most observable checks compare the responses with the chosen values. That comparison means nothing once two values
// were chosen for one instance, or a node has committed a value that is not chosen. It would report harm although
// the clients have seen a consistent history.
var (
	invalidateLog    = []string{"agreement", "commit-is-chosen"}
	independentOfLog = []string{"linearizable", "liveness", "expectation", "no-panic"}
)

// ignoredBy returns the value of cluster.World.Ignores for a run with the given options.
func ignoredBy(o *config.Options) func(check string) bool {
	invalidLog := false
	return func(check string) bool {
		if !o.Observable {
			return o.NoSpec && check == "spec-step"
		}
		invalidLog = invalidLog || slices.Contains(invalidateLog, check)
		return !Named(check).Observable || invalidLog && !slices.Contains(independentOfLog, check)
	}
}
