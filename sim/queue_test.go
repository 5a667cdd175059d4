package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// Events are ordered by time, and by insertion order if their times are equal.
func TestQueueOrderIsTotal(t *testing.T) {
	s := choice.NamedStream(4, "test")
	var q cluster.Queue
	pushed := map[int64][]uint32{}
	left := 0
	var lastAt int64
	for i := range uint32(20_000) {
		if s.Below(3) > 0 || left == 0 {
			at := lastAt + int64(s.Below(50))
			q.Push(cluster.Event{At: at, N: i})
			pushed[at] = append(pushed[at], i)
			left++
			continue
		}
		next, ok := q.Next()
		require.True(t, ok)
		e, ok := q.Pop()
		require.True(t, ok)
		require.Equal(t, next, e.At)
		require.GreaterOrEqual(t, e.At, lastAt)
		require.Equal(t, pushed[e.At][0], e.N)
		pushed[e.At] = pushed[e.At][1:]
		lastAt = e.At
		left--
	}
	for ; left > 0; left-- {
		e, _ := q.Pop()
		require.Equal(t, pushed[e.At][0], e.N)
		pushed[e.At] = pushed[e.At][1:]
	}
	_, ok := q.Pop()
	require.False(t, ok)
}
