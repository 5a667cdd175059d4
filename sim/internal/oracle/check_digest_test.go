package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreezePointsAreTheSameEverywhere(t *testing.T) {
	a := NewApplies(2, NewGhost(0b11))
	_ = a.IsSame(0, 4, [32]byte{})
	require.Nil(t, a.IsPoint(0, 4, true))
	require.Nil(t, a.IsPoint(1, 4, true))
	require.Equal(t, "same-state", a.IsPoint(1, 4, false).Check)
}
