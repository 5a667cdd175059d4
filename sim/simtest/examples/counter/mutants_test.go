//go:build mutants

package counter

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/simtest"
)

// With a bug in Arakoon, a master that serves reads without a lease, the history shows a stale read.
func TestInjected_StaleReadsAreNotLinearizable(t *testing.T) {
	require.NoError(t, core.Inject("read-without-lease"))
	defer core.ClearInjectedBugs()
	report := simtest.Fails(t, simtest.Config{Seeds: 500, Linearizable: true}, threeWriters((*Writer).Add))
	assert.Regexp(t, `not linearizable. These two operations contradict each other:\n.* client \d: .*\n.* client \d: MultiGetOption`, report)
}
