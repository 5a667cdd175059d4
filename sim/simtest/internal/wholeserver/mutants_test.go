//go:build mutants

package wholeserver

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

// The checks find each bug that is injected into the ports, the peer transport or the event loop.
func TestInjected_BugsOfTheServerAreFound(t *testing.T) {
	for _, bug := range core.ServerBugs() {
		t.Run(bug.Name, func(t *testing.T) {
			require.NoError(t, core.Inject(bug.Name))
			defer core.ClearInjectedBugs()
			cfg, program := newTest(t)
			cfg.Seeds = 200
			simtest.Fails(t, cfg, program)
		})
	}
}
