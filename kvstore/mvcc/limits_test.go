package mvcc_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

var mebibyte = make([]byte, 1<<20-16) // slightly less than a mebibyte, including its key

// Limit: Work done by one etcd update
func TestLargeValues_MeetTheLimits(t *testing.T) {
	m := &memory{}
	m.must(t, Grant{ID: 1})
	m.must(t, Grant{ID: 2})
	for i := range MaxLeaseBytes >> 20 {
		m.must(t, Put{Key: fmt.Sprint("k", i), Value: mebibyte, Lease: 1})
	}
	m.refuses(t, Put{Key: "last", Value: mebibyte, Lease: 1}, ErrLeaseFull)
	m.must(t, Put{Key: "last", Value: mebibyte, Lease: 2})

	scan := Compare{Span: everything, Field: FieldVersion, Number: 1}
	scans := Txn{If: []Compare{scan, scan, scan, scan, scan}, Then: []Request{Put{Key: "a"}}}
	m.copy().must(t, scans)
	m.copy().must(t, DeleteRange{Span: everything})
	old := m.copy()
	mvcctest.RewriteInOldLayout(old)
	old.must(t, scans)
	old.must(t, DeleteRange{Span: everything})

	scan = Compare{Span: everything, Field: FieldValue, Relation: Greater}
	m.refuses(t, Txn{If: []Compare{scan, scan, scan, scan, scan}, Then: []Request{Put{Key: "a"}}}, ErrTooMuchWork)
	var rewrites Txn
	for i := range MaxChangeBytes >> 20 {
		rewrites.Then = append(rewrites.Then, Put{Key: fmt.Sprint("k", i), IgnoreValue: true})
	}
	rewrites.Then = append(rewrites.Then, Put{Key: "last", IgnoreValue: true})
	m.refuses(t, rewrites, ErrTooMuchWork)
	m.refuses(t, then(Put{Key: "a"}, Range{Span: everything}), ErrResultTooLarge)
	require.Equal(t, ErrResultTooLarge, Query(m, Range{Span: everything}, 8<<20).Refusal)
	require.Len(t, Query(m, Range{Span: everything, Limit: 2, Descending: true}, 8<<20).Entries, 2, "what a limit drops doesn't count")

	both := Expire{Leases: []LeaseRef{{ID: 1, Serial: 1}, {ID: 2, Serial: 2}}}
	require.Len(t, m.must(t, both).Leases, 1, "a full lease ends, and the next waits")
	require.Len(t, m.must(t, both).Leases, 1)

	// The values that were deleted have filled a run, and the newest revision lies after it.
	n := m.counters(t)
	revision, err := CompactionFor(m, 8<<20)
	require.NoError(t, err)
	require.Equal(t, n.Revision, revision)
	m.must(t, Compact{Revision: revision})
	require.Less(t, m.counters(t).HistoryBytes, int64(2<<20))
}

// Limit: etcd leases
func TestManyLeases_MeetTheLimit(t *testing.T) {
	m := &memory{}
	for id := range int64(MaxLeases) {
		Execute(m, Encode(Grant{ID: 1 + id}))
	}
	m.refuses(t, Grant{}, ErrTooManyLeases)
	m.must(t, Revoke{ID: MaxLeases})
	m.must(t, Grant{})
}

// Limit: Keys attached to one etcd lease
func TestManyKeys_MeetTheLimits(t *testing.T) {
	m := &memory{}
	m.must(t, Grant{ID: 1})
	m.fill(t, "a", MaxLeaseKeys, Put{Lease: 1})
	m.refuses(t, Put{Key: "one more", Lease: 1}, ErrLeaseFull)
	m.fill(t, "b", MaxChanges-MaxLeaseKeys+1, Put{})
	m.refuses(t, DeleteRange{Span: everything}, ErrTooMuchWork)

	m.reads = 0
	page := Query(m, Range{Span: everything, Limit: 5}, plenty)
	require.Equal(t, int64(MaxChanges+1), page.Count)
	require.Less(t, m.reads, 20, "a page walks over the keys that it only counts")

	var index Index
	woken := false
	index.Subscribe(Span{Key: "b065536"}, func() { woken = true })
	m.reads = 0
	require.NoError(t, index.Advance(m))
	require.True(t, woken, "by an event that the index has not read")
	require.Less(t, m.reads, MaxChanges*2/3)

	w := Watcher{Span: everything, Cursor: page.Revision}
	require.Equal(t, page.Revision+1, m.must(t, Revoke{ID: 1}).Revision)
	b, err := w.Next(m, QuietRange{}, 1)
	require.NoError(t, err)
	require.Len(t, b.Events, MaxLeaseKeys, "one revision is one batch")
}

func TestOldRead_SeeksPastOtherVersions(t *testing.T) {
	m := &memory{}
	for i := range 2000 {
		m.must(t, then(Put{Key: "a", Value: fmt.Append(nil, i+2)}, Put{Key: "b"}))
	}
	for revision := int64(900); revision < 1000; revision++ {
		m.reads = 0
		result := Query(m, Range{Span: everything, Revision: revision}, plenty)
		require.Len(t, result.Entries, 2)
		require.Equal(t, fmt.Sprint(revision), string(result.Entries[0].Value))
		require.Less(t, m.reads, 200)
	}
}

func TestCompactions_KeepASmallStoreSmall(t *testing.T) {
	m := &memory{}
	for range 50 {
		m.fill(t, "k", 10, Put{})
		m.must(t, Compact{Revision: m.counters(t).Revision})
	}
	require.Less(t, m.entries.Len(), 40)
}

func TestGrant_ChoosesAnIDThatIsFree(t *testing.T) {
	m := &memory{}
	other := m.copy()
	other.must(t, Grant{})
	second := other.must(t, Grant{}).Leases[0].ID
	m.must(t, Grant{ID: second})
	chosen := m.must(t, Grant{}).Leases[0].ID
	require.Positive(t, chosen)
	require.NotEqual(t, second, chosen)
}

func TestQuietWatcher_NeitherWakesNorReadsAndOutlivesCompactions(t *testing.T) {
	m, w := &memory{}, Watcher{Span: Span{Key: "a", End: "b"}, Cursor: 1}
	var index Index
	require.NoError(t, index.Advance(m))
	subscription := index.Subscribe(w.Span, func() { t.Fatal("woken by the keys of others") })
	next := func(w *Watcher, quiet QuietRange) Batch {
		b, err := w.Next(m, quiet, plenty)
		require.NoError(t, err)
		return b
	}
	next(&w, index.Poll(subscription))
	for range 5 {
		m.fill(t, "b", 100, Put{})
		require.NoError(t, index.Advance(m))
		m.must(t, Compact{Revision: m.counters(t).Revision})
	}
	now := m.counters(t).Revision
	require.Equal(t, now, next(new(w), QuietRange{}).Compacted, "without the index")
	m.reads = 0
	require.Equal(t, Batch{Revision: now, Progress: now}, next(&w, index.Poll(subscription)))
	require.Equal(t, 1, m.reads)
	require.Equal(t, now, next(&Watcher{Span: everything, Cursor: now - 2}, QuietRange{}).Compacted, "a new one below the boundary")
	require.NotEmpty(t, next(&Watcher{Span: everything, Cursor: now - 1}, QuietRange{}).Events, "a new one at the boundary")
}

func BenchmarkPut(b *testing.B) {
	m, value := &memory{}, make([]byte, 100)
	for i := 0; b.Loop(); i++ {
		m.do(Put{Key: fmt.Sprint("key", i%10_000), Value: value})
	}
}
