package cli

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The time limit of a seed uses the same measure as the time that the seed has taken.
func TestProcessorTimeIsWhatTheProcessUsed(t *testing.T) {
	const spin = 200 * time.Millisecond
	used, seen := cpuTime(), processorTime(os.Getpid())
	for cpuTime()-used < spin { // uses CPU time, regardless of the elapsed time
	}
	require.InDelta(t, cpuTime()-used, processorTime(os.Getpid())-seen, float64(spin/2))
	require.Zero(t, processorTime(-1))
}
