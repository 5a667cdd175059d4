package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFence_RisesOnlyWithAHigherBarrier(t *testing.T) {
	s := LogState{Fence: b2}
	require.Equal(t, b3, s.Next(1, BarrierValue(b3, 7)).After.Fence)
	for _, v := range []Value{
		BarrierValue(b1, 7), BarrierValue(b3, 7)[:barrierTagOffset-1], append(BarrierValue(b3, 7), 0),
		ForwardedValue(b3, 0, nil, nil), nil,
	} {
		require.Equal(t, b2, s.Next(1, v).After.Fence, "value %x", []byte(v))
	}
}

func TestFence_StopsOnlyForwardedBatchesOfLowerBallots(t *testing.T) {
	s := LogState{Fence: b2}
	updates := [][]byte{[]byte("x")}
	fenced := s.Next(1, ForwardedValue(b1, 0, nil, updates))
	require.False(t, fenced.Executes)
	require.Nil(t, fenced.Updates)
	for _, v := range []Value{
		ForwardedValue(b2, 0, nil, updates), ForwardedValue(b3, 0, nil, updates),
		EncodeBatch(updates), StampedBatch(5, updates),
	} {
		next := s.Next(1, v)
		require.True(t, next.Executes, "value %x", []byte(v))
		require.Equal(t, updates, next.Updates, "value %x", []byte(v))
	}
}

func TestLogState_ExecutesOnlyWellFormedBatches(t *testing.T) {
	require.True(t, LogState{}.Next(1, EncodeBatch(nil)).Executes)
	for _, v := range []Value{nil, noop, BarrierValue(b1, 7), TimestampValue(5), append(EncodeBatch(nil), 0)} {
		require.False(t, LogState{}.Next(1, v).Executes, "value %x", []byte(v))
	}
}

func TestLogState_AFencedBatchAdvancesOnlyTheClock(t *testing.T) {
	barrier := BarrierValue(b2, 7)
	s := LogState{}.Next(1, barrier).After
	s = s.Next(2, ForwardedValue(b1, 5, nil, nil)).After
	require.Equal(t, LogState{Fence: b2, Setting: SettingAfter(nil, 1, barrier), Clock: LogClock{Time: 5}}, s)
}
