//go:build mutants

package counter

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

// If bugs injected into Arakoon let the master serve reads with neither a lease nor the confirmation of a
// quorum, the linearizability check finds a stale read.
func TestInjected_StaleReadsAreNotLinearizable(t *testing.T) {
	require.NoError(t, core.Inject("read-without-lease"))
	require.NoError(t, core.Inject("read-unconfirmed"))
	defer core.ClearInjectedBugs()
	report := simtest.Fails(t, simtest.Config{Seeds: 500, Linearizable: true}, threeWriters((*Writer).Add))
	assert.Regexp(t, `not linearizable: call \d+ of client \d, MultiGetOption.* That is stale`, report)
}
