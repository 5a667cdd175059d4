package replay

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFaultsIncludeTheirDetailsAndTheStepsInChronologicalOrder(t *testing.T) {
	parsed, err := ParseRecording("f", `options leases=3,clients=0
in time slot 2, inject the fault "restart"
the fault "restart" in time slot 2 targets node n1
the fault "restart" in time slot 2 starts 250ms after the slot begins
at 1.1s: partition n2 for 1s`)
	require.NoError(t, err)
	rec := Recorded(new(parsed.Replay()))
	faults := rec.Faults()
	require.Len(t, faults, 2)
	require.Equal(t, "at 1.1s: partition n2 for 1s", faults[0].Text)
	require.Equal(t, `in time slot 2, inject the fault "restart" (a process crashes and restarts immediately); `+
		`the fault "restart" in time slot 2 starts 250ms after the slot begins; the fault "restart" in time slot 2 targets node n1`, faults[1].Text)
	require.EqualValues(t, 1_250_000_000, faults[1].At)
	require.Empty(t, rec.Without(faults[0]).Steps)
	require.Empty(t, rec.Without(faults[1]).Decisions)
}
