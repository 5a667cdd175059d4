package cli

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// What a seed may take is told by the same measure as what it took.
func TestProcessorTimeIsWhatTheProcessUsed(t *testing.T) {
	const spin = 200 * time.Millisecond
	used, seen := cpuTime(), processorTime(os.Getpid())
	for cpuTime()-used < spin { // works, however long that takes on the wall
	}
	require.InDelta(t, cpuTime()-used, processorTime(os.Getpid())-seen, float64(spin/2))
	require.Zero(t, processorTime(-1))
}
