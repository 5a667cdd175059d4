package simnet

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// A frame waits for the next one and arrives together with it, in order. No frame is lost.
func TestCoalescedFrames(t *testing.T) {
	w := newWires(always(map[choice.DecisionKind]int{choice.DecideInject: 1}), func(o *config.Options) { o.Rates[config.FaultCoalesce] = 1 })
	w.send(1)
	w.until(10 * hop)
	require.Empty(t, w.received(), "it waits")
	w.send(2)
	w.until(11*hop - 1)
	require.Empty(t, w.received(), "both are on their way")
	w.until(11 * hop)
	require.Equal(t, []int{1, 2}, w.received())
	w.send(3)
	w.healed = true
	w.send(4)
	w.until(20 * hop)
	require.Equal(t, []int{3, 4}, w.received(), "none waits when all faults have ended")
	require.EqualValues(t, 2, w.counts[config.FaultCoalesce])
}
