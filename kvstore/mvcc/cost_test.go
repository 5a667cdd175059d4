package mvcc_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

var (
	largeValue = make([]byte, 2000)
	pods       = Span{Key: "pod", End: "poe"}
)

func TestRequests_LoadOnlyTheValuesThatTheyReturn(t *testing.T) {
	filled := &memory{}
	filled.must(t, Grant{ID: 1})
	filled.fill(t, "pod", 200, Put{Value: largeValue, Lease: 1})
	past := filled.counters(t).Revision
	filled.fill(t, "pod", 100, Put{Value: largeValue})
	one := Span{Key: "pod000007"}
	for _, c := range []struct {
		request Request
		loads   int
	}{
		{Range{Span: pods, KeysOnly: true}, 0},
		{Range{Span: pods, KeysOnly: true, Revision: past}, 0},
		{Range{Span: pods, CountOnly: true, Revision: past}, 0},
		{Range{Span: pods, MinModRevision: 1 << 40}, 0},
		{Range{Span: pods, Limit: 10}, 10},
		{Range{Span: pods, Limit: 10, Revision: past}, 10},
		{Range{Span: pods, Limit: 10, SortBy: FieldModRevision, Descending: true}, 10},
		{Txn{If: []Compare{{Span: pods, Field: FieldVersion, Relation: Greater}}, Then: []Request{Put{Key: one.Key}}}, 0},
		{Txn{If: []Compare{{Span: one, Field: FieldValue, Value: []byte("short")}}}, 0},
		{Put{Key: one.Key, Previous: true}, 1},
		{DeleteRange{Span: pods}, 0},
		{DeleteRange{Span: pods, Previous: true}, 200},
		{Revoke{ID: 1}, 0},
	} {
		m := filled.copy()
		m.must(t, c.request)
		require.Equal(t, c.loads, m.loads, "%+v", c.request)
		require.LessOrEqual(t, m.batches, 1, "%+v", c.request)
	}

	m := filled.copy()
	w := Watcher{Span: pods, Cursor: past, Previous: true}
	b, err := w.NextWithin(m, plenty, Budget{Fits: func(int64) bool { return false }})
	require.NoError(t, err)
	require.Greater(t, b.Needs, int64(32*2*len(largeValue)))
	require.Zero(t, m.loads, "values of events that do not fit")
	b, err = w.Next(m, QuietRange{}, plenty)
	require.NoError(t, err)
	require.Len(t, b.Events, 100)
	require.Equal(t, []int{200, 1}, []int{m.loads, m.batches})
}

func TestPastPage_CostIsProportionalToItsResult(t *testing.T) {
	const keys = 3000
	for name, c := range map[string]struct {
		since    func(m *memory)
		maxReads int
	}{
		"updates":             {func(m *memory) { m.fill(t, "pod", keys, Put{}) }, 100},
		"unrelated creations": {func(m *memory) { m.fill(t, "other", keys, Put{}) }, 100},
		"a few changes": {func(m *memory) {
			m.fill(t, "pod9", 10, Put{})
			m.must(t, DeleteRange{Span: Span{Key: "pod002000", End: "pod002020"}})
		}, 100},
	} {
		for _, closed := range []bool{false, true} {
			m := &memory{}
			m.fill(t, "pod", keys, Put{})
			past := m.counters(t).Revision
			if closed {
				m.must(t, Compact{Revision: past})
			}
			c.since(m)
			m.reads = 0
			page := Query(m, Range{Span: pods, Revision: past, Limit: 5}, plenty)
			require.EqualValues(t, keys, page.Count, name)
			require.True(t, page.More, name)
			if !closed && name != "a few changes" {
				continue // the segment of the revision has many creations in the span, and many later events
			}
			require.Less(t, m.reads, c.maxReads, name)
		}
	}
}

func TestPastPage_DoesNotWalkTheSpanForAHistoryInTheOldLayout(t *testing.T) {
	m := &memory{}
	m.fill(t, "pod", 3000, Put{})
	past := m.counters(t).Revision
	m.fill(t, "pod", 3, Put{})
	m.fill(t, "pod9", 4, Put{})
	m.must(t, DeleteRange{Span: Span{Key: "pod002000", End: "pod002020"}})
	mvcctest.RewriteInOldLayout(m)
	m.reads = 0
	require.EqualValues(t, 3000, Query(m, Range{Span: pods, Revision: past, Limit: 5}, plenty).Count)
	require.Less(t, m.reads, 150)
}

func TestTrim_DeletesTheVersionsThatACompactionHadToKeep(t *testing.T) {
	m := &memory{}
	m.fill(t, "pod", 100, Put{Value: largeValue})
	lagging := Watcher{Span: pods, Cursor: 1}
	_, err := lagging.Next(m, QuietRange{}, 1)
	require.NoError(t, err)
	deletion := m.must(t, then(Put{Key: "kept", Value: largeValue}, DeleteRange{Span: pods})).Revision
	m.must(t, Compact{Revision: deletion})
	m.must(t, Trim{Revision: deletion - 1})
	require.Greater(t, m.counters(t).ObsoleteBytes, int64(100*len(largeValue)))
	require.Equal(t, deletion, m.must(t, Trim{Revision: deletion}).Revision)

	var history int64
	m.Ascend("\x06", "\x07", func(key string, value []byte) bool {
		history += int64(len(key) + len(value))
		return true
	})
	require.Equal(t, history, m.counters(t).HistoryBytes)
	require.Less(t, history, int64(10_000))
	require.Zero(t, m.counters(t).ObsoleteBytes)

	for key, events := range map[Span]int{everything: 101, {Key: fmt.Sprintf("pod%06d", 99)}: 1} {
		w := Watcher{Span: key, Cursor: deletion - 1, Previous: true}
		b, err := w.Next(m, QuietRange{}, plenty)
		require.NoError(t, err)
		require.Len(t, b.Events, events, "the events of the compacted revision remain")
	}
	b, err := lagging.Next(m, QuietRange{}, plenty)
	require.NoError(t, err)
	require.Equal(t, deletion, b.Compacted)
}
