package mvcc_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

func TestCompactionWithin_KeepsTheNewestHistory(t *testing.T) {
	const keep = 10_000
	m := &memory{}
	for i := range 100 {
		m.must(t, Put{Key: "k", Value: make([]byte, 500)})
		if revision := new(m.counters(t)).CompactionWithin(keep); revision != 0 {
			m.must(t, Compact{Revision: revision})
		}
		history := m.counters(t).HistoryBytes
		require.LessOrEqual(t, history, int64(keep))
		require.True(t, i < 20 || history > keep/3, "only %d bytes are kept", history)
	}
}

func TestPurge_DeletesAllHistoryAndKeepsCurrentWatchers(t *testing.T) {
	m := &memory{}
	m.must(t, Put{Key: "k", Value: []byte("old")})
	revision := m.must(t, Put{Key: "k", Value: []byte("new")}).Revision
	w := Watcher{Span: Span{Key: "k"}, Cursor: revision, Previous: true}
	require.Equal(t, revision, m.must(t, Purge{Revision: revision}).Revision, "not compacted yet")
	m.must(t, Compact{Revision: revision})
	require.Equal(t, revision, m.must(t, Purge{Revision: revision - 1}).Revision, "outdated")

	require.Equal(t, revision+1, m.must(t, Purge{Revision: revision}).Revision)
	require.Zero(t, m.counters(t).HistoryBytes)
	m.must(t, DeleteRange{Span: w.Span})
	batch, err := w.Next(m, QuietRange{}, 1<<20)
	require.NoError(t, err)
	require.Equal(t, Batch{Revision: revision + 2, Progress: revision + 1, More: true}, batch, "a batch ends with its history segment")
	batch, err = w.Next(m, QuietRange{}, 1<<20)
	require.NoError(t, err)
	require.Len(t, batch.Events, 1)
	require.Equal(t, "new", string(batch.Events[0].Previous.Value))
}

func TestOldLayout_HistoryIsDeletedByCompactionsAndPurges(t *testing.T) {
	m := &memory{}
	m.fill(t, "pod", 10, Put{Value: largeValue})
	m.fill(t, "pod", 10, Put{Value: largeValue})
	mvcctest.RewriteInOldLayout(m)
	old := m.counters(t)
	m.must(t, Compact{Revision: old.Revision})
	require.Zero(t, m.counters(t).ObsoleteBytes, "the size of the old versions is unknown, so nothing can be trimmed")
	m.must(t, Trim{Revision: old.Revision})
	require.Equal(t, old.HistoryBytes, m.counters(t).HistoryBytes)

	purged := m.copy()
	purged.must(t, Purge{Revision: old.Revision})
	require.Zero(t, purged.counters(t).HistoryBytes)
	require.Zero(t, purged.Count("\x06", "\x07"), "records of the history")

	m.must(t, Compact{Revision: m.must(t, Put{Key: "k"}).Revision})
	require.Less(t, m.counters(t).HistoryBytes, int64(len(largeValue)))
}
