package tlog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The table lists every combination of inputs, including the impossible ones.
func TestClassifyOverAllInputs(t *testing.T) {
	const y, n = true, false
	want := []struct {
		head, bodies, synced, named bool
		batchClass
	}{
		{n, n, n, n, batchTorn},
		{n, n, n, y, batchImpossible}, // the header that names it proves that it was synced
		{n, n, y, n, batchLost},
		{n, n, y, y, batchDamaged},
		{n, y, n, n, batchImpossible}, // bodies are never checked without a header
		{n, y, n, y, batchImpossible},
		{n, y, y, n, batchImpossible},
		{n, y, y, y, batchImpossible},
		{y, n, n, n, batchTorn},
		{y, n, n, y, batchImpossible},
		{y, n, y, n, batchDamaged},
		{y, n, y, y, batchDamaged},
		{y, y, n, n, batchIntact},
		{y, y, n, y, batchImpossible},
		{y, y, y, n, batchIntact},
		{y, y, y, y, batchIntact},
	}
	require.Len(t, want, 16)
	seen := map[evidence]bool{}
	for _, c := range want {
		e := evidence{c.head, c.bodies, c.synced, c.named}
		require.False(t, seen[e])
		seen[e] = true
		require.Equal(t, c.batchClass.String(), classify(e).String(), "%+v", e)
	}
}
