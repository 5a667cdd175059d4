package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestWallTime_ConvertsAndFormats(t *testing.T) {
	at := time.Date(2027, 1, 15, 8, 0, 0, 250_000_000, time.UTC)
	require.Equal(t, at, WallTimeOf(at).Time())
	require.Equal(t, "2027-01-15T08:00:00.25Z", WallTimeOf(at).String())
	require.Zero(t, WallTimeOf(time.Time{}))
	require.True(t, WallTime(0).Time().IsZero())
	require.Positive(t, MaxWallTime.Sub(1), "the difference must not overflow")
}

func TestStamp_IsReadFromEveryStampedKind(t *testing.T) {
	updates := [][]byte{[]byte("a"), []byte("bc")}
	require.Len(t, StampedBatch(7, updates), StampBytes+BatchBytes(2, 3))
	for _, v := range []Value{StampedBatch(7, updates), ForwardedValue(Ballot{1, 2}, 7, nil, updates), TimestampValue(7)} {
		stamp, ok := v.Stamp()
		require.True(t, ok)
		require.EqualValues(t, 7, stamp)
		got, err := v.Updates()
		require.NoError(t, err)
		require.Equal(t, v.IsBatch(), len(got) == len(updates))
		for cut := range v {
			_, err := v[:cut].Updates()
			require.Error(t, err)
		}
	}
	for _, v := range []Value{nil, EncodeBatch(updates), CheckpointValue(7), TimestampValue(0), TimestampValue(-1), TimestampValue(MaxWallTime + 1), TimestampValue(7)[:8]} {
		_, ok := v.Stamp()
		require.False(t, ok, "%x", v)
	}
}

func TestLogClock_NeverRunsBackwardsAndDoesNotAgeInAJump(t *testing.T) {
	const start WallTime = 1_800_000_000e6
	c := LogClock{}.After(TimestampValue(start))
	require.Equal(t, LogClock{Time: start}, c)
	require.Equal(t, c, c.After(TimestampValue(start-1)))
	require.Equal(t, c, c.After(CheckpointValue(1)))
	c = c.After(TimestampValue(start.Add(time.Second)))
	require.Equal(t, LogClock{start.Add(time.Second), time.Second}, c)
	require.Equal(t, LogClock{MaxWallTime, time.Second + MaxElapsedStep}, c.After(TimestampValue(MaxWallTime)))
}
