package load

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.uber.org/goleak"
)

func TestARecorderFindsTheLongestStall(t *testing.T) {
	r := NewRecorder()
	r.base = r.base.Add(-time.Hour)
	r.since = r.since.Add(-time.Hour)
	r.lastAck.Store(int64(30 * time.Minute)) // as if the last response had arrived then
	r.Ack(1, 5*time.Millisecond)
	r.Ack(17, 7*time.Millisecond)
	r.Fail(3, 2, errors.New("why"))
	w := r.Take()
	require.InDelta(t, 30, w.Stall.Minutes(), 1)
	require.EqualValues(t, 2, w.Acked)
	require.EqualValues(t, 2, w.Failed)
	require.ErrorContains(t, w.Why, "why")
	require.InDelta(t, 7, float64(w.Max().Milliseconds()), 0.1)
	next := r.Take()
	require.Zero(t, next.Acked+next.Failed)
	require.NoError(t, next.Why)
	require.Less(t, next.Stall, time.Minute, "a stall counts once")
	w.Add(&next)
	require.EqualValues(t, 2, w.Acked)
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }
