package mvcc_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// parts collects the saved data, as one part per lease and key.
type parts []Part

const restoredAt = 1_000_000

func (ps *parts) add(p Part) error {
	p.ID, p.Number, p.Revision = 1, int64(len(*ps)), restoredAt
	*ps = append(*ps, p)
	return nil
}

func (ps *parts) Revision(int64) error { return ps.add(Part{}) }
func (ps *parts) Lease(l Lease) error  { return ps.add(Part{Leases: []Lease{l}}) }
func (ps *parts) Entry(e Entry) error {
	e.Value = slices.Clone(e.Value)
	return ps.add(Part{Entries: []Entry{e}})
}

func (m *memory) walk(visit func(string, []byte) bool) error {
	m.Ascend("", "\xff", visit)
	return nil
}

func (m *memory) restore(p Part) error { return Restore(m, EncodePart(p)).Err() }

// savedSpace has keys with and without a lease, and history.
func savedSpace(t *testing.T) (old *memory, lease int64, ps parts) {
	old = &memory{}
	lease = old.must(t, Grant{TTL: 60}).Leases[0].ID
	for _, p := range []Put{{Key: "a"}, {Key: "b", Lease: lease}, {Key: "a", Value: []byte("new")}} {
		old.must(t, p)
	}
	require.NoError(t, Save(old.walk, &ps))
	ps[len(ps)-1].Last = true
	return old, lease, ps
}

func TestRestore_KeepsKeysAndLeasesAndNeverGoesBack(t *testing.T) {
	old, lease, ps := savedSpace(t)
	lostLease := old.must(t, Grant{TTL: 60}).Leases[0].ID
	m := &memory{}
	for _, p := range ps {
		w := Watcher{Span: everything, Cursor: m.counters(t).Revision}
		_, err := w.Next(m, QuietRange{}, plenty)
		require.NoError(t, err)
		require.NoError(t, m.restore(p))
		require.NoError(t, m.restore(p), "a part may come twice")
		b, err := w.Next(m, QuietRange{}, plenty)
		require.NoError(t, err)
		require.GreaterOrEqual(t, b.Compacted, int64(restoredAt), "a watcher goes on without the restored keys")
		if !p.Last {
			m.refuses(t, Put{Key: "c"}, ErrRestoring)
			require.Equal(t, ErrRestoring, Query(m, Range{Span: everything}, plenty).Refusal)
		}
	}
	require.NoError(t, m.restore(ps[0]), "the first part comes again, late")
	all := Query(m, Range{Span: everything}, plenty)
	require.Equal(t, Query(old, Range{Span: everything}, plenty).Entries, all.Entries)
	require.Equal(t, ErrCompacted, Query(m, Range{Span: everything, Revision: 4}, plenty).Refusal)
	require.NotEqual(t, lostLease, m.must(t, Grant{TTL: 60}).Leases[0].ID)

	require.Equal(t, all.Revision+1, m.must(t, Revoke{ID: lease}).Revision)
	require.Equal(t, all.Entries, Query(m, Range{Span: everything, Revision: all.Revision}, plenty).Entries)
	b, err := (&Watcher{Span: everything, Previous: true, Cursor: all.Revision - 1}).Next(m, QuietRange{}, plenty)
	require.NoError(t, err)
	require.Len(t, b.Events, 1)
	require.Equal(t, all.Entries[1], b.Events[0].Previous)
}

func TestRestore_RestartsButNeverAmongKeysInUse(t *testing.T) {
	old, _, ps := savedSpace(t)
	require.Equal(t, ErrNotEmpty, old.restore(ps[0]))
	m := &memory{}
	for _, p := range ps[:len(ps)-1] {
		require.NoError(t, m.restore(p))
	}
	require.Equal(t, ErrRestoring, Save(m.walk, &parts{}))
	require.NoError(t, m.restore(Part{ID: 2, Revision: 1}))
	require.Equal(t, ErrPartOutOfOrder, m.restore(ps[len(ps)-1]))
	e, writes := Entry{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1}, m.writes
	for want, entries := range map[Error][]Entry{ErrDuplicateKey: {e, e}, ErrEmptyKey: {{}}, ErrMalformed: {{Key: "k", CreateRevision: 2, ModRevision: 9, Version: 1}},
		ErrLeaseNotFound: {{Key: "k", CreateRevision: 2, ModRevision: 2, Version: 1, Lease: 3}}} {
		require.Equal(t, want, m.restore(Part{ID: 2, Number: 1, Revision: 9, Entries: entries}))
	}
	require.Equal(t, writes, m.writes, "a refused part has written")
	require.NoError(t, m.restore(Part{ID: 2, Number: 1, Revision: 9, Last: true}))
	require.Empty(t, Query(m, Range{Span: everything}, plenty).Entries)
	require.Empty(t, Query(m, ListLeases{}, plenty).Leases)
	require.Greater(t, m.counters(t).Revision, int64(restoredAt))
}
