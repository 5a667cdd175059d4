package mvcc_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

func TestWatcher_LackOfMemoryNeverSplitsOrSkipsARevision(t *testing.T) {
	const keys = 300 // several chunks of events
	m := &memory{}
	m.fill(t, "k", keys, Put{Value: make([]byte, 100)})
	m.must(t, DeleteRange{Span: everything})
	m.fill(t, "l", 1, Put{})
	unlimited := Watcher{Span: everything, Previous: true}
	want, err := unlimited.Next(m, QuietRange{}, plenty)
	require.NoError(t, err)
	require.Len(t, want.Events, 2*keys+1)

	for _, limit := range []int64{0, 1000, 40_000, 150_000} {
		w := Watcher{Span: everything, Previous: true}
		var got []Event
		for batch := (Batch{More: true}); batch.More; {
			needs := batch.Needs
			allowed := max(limit, needs)
			batch, err = w.NextWithin(m, plenty, Budget{Fits: func(bytes int64) bool { return bytes <= allowed }})
			require.NoError(t, err)
			require.LessOrEqual(t, batch.Bytes, allowed)
			require.Equal(t, len(batch.Events) == 0, batch.Needs > allowed)
			if needs > 0 {
				require.Equal(t, needs, batch.Bytes)
			}
			got = append(got, batch.Events...)
			require.True(t, len(got) == len(want.Events) || want.Events[len(got)].Entry.ModRevision > w.Cursor)
		}
		require.Equal(t, want.Events, got)
	}
}

func TestWatcher_EventsThatDoNotMatchAreChargedAsWork(t *testing.T) {
	m := &memory{}
	m.fill(t, "k", 300, Put{})
	w := Watcher{Span: everything, NoPut: true}
	left := int64(200 * 128)
	_, err := w.NextWithin(m, plenty, Budget{Work: func(n int64) bool {
		left -= n
		return left >= 0
	}})
	require.ErrorIs(t, err, ErrTooMuchWork)
	require.Zero(t, w.Cursor)
}
