package simnet

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A frame waits for the next one, arrives with it and before it, and none is lost.
func TestPairs(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{choice.DecideInject: 1}), func(o *config.Options) { o.Rates[config.FaultPairs] = 1 })
	w.say(1)
	w.until(10 * hop)
	require.Empty(t, w.heard(), "it waits")
	w.say(2)
	w.until(11*hop - 1)
	require.Empty(t, w.heard(), "both are on their way")
	w.until(11 * hop)
	require.Equal(t, []int{1, 2}, w.heard())
	w.say(3)
	w.healed = true
	w.say(4)
	w.until(20 * hop)
	require.Equal(t, []int{3, 4}, w.heard(), "none waits when all faults have ended")
	require.EqualValues(t, 2, w.counts[config.FaultPairs])
}
