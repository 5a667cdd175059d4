package oracle

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFreezePointsAreTheSameEverywhere(t *testing.T) {
	a := NewApplies(2, NewChosenLog(0b11))
	_ = a.CheckChain(0, 4, [32]byte{})
	require.Nil(t, a.CheckFreezePoint(0, 4, true))
	require.Nil(t, a.CheckFreezePoint(1, 4, true))
	require.Equal(t, "same-state", a.CheckFreezePoint(1, 4, false).Check)
}
