package mvcc_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// parts collects the saved data, as one part per lease and key.
type parts []Part

const restoredAt = 1_000_000

func (ps *parts) add(p Part) error {
	p.Revision = restoredAt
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
		require.NoError(t, Restore(m, p))
		b, err := w.Next(m, QuietRange{}, plenty)
		require.NoError(t, err)
		require.GreaterOrEqual(t, b.Compacted, int64(restoredAt), "a watcher goes on without the restored keys")
		if !p.Last {
			m.refuses(t, Put{Key: "c"}, ErrRestoring)
			require.Equal(t, ErrRestoring, Query(m, Range{Span: everything}, plenty).Refusal)
			require.Equal(t, ErrRestoring, Save(m.walk, &parts{}))
		}
	}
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

func TestRestore_RefusesAnInvalidPartAndWritesNothing(t *testing.T) {
	entry := func(key string, create, mod, version int64) Entry {
		return Entry{Key: key, CreateRevision: create, ModRevision: mod, Version: version}
	}
	entries := func(entries ...Entry) Part { return Part{Revision: 100, Entries: entries} }
	leases := func(leases ...Lease) Part { return Part{Revision: 100, Leases: leases} }
	m := &memory{}
	require.NoError(t, Restore(m, entries(entry("earlier", 1, 99, 99))))
	require.NoError(t, Restore(m, leases(Lease{ID: math.MinInt64, TTL: MaxTTL, Owner: strings.Repeat("o", MaxOwnerBytes)})))

	valid := entry("k", 2, 2, 1)
	leased := valid
	leased.Lease = 3
	large := valid
	large.Value = make([]byte, MaxValueBytes+1)
	writes := m.writes
	for name, c := range map[string]struct {
		part Part
		want Error
	}{
		"no revision":              {Part{}, ErrMalformed},
		"highest revision":         {Part{Revision: MaxRestoredRevision + 1}, ErrMalformed},
		"highest version":          {entries(entry("k", 2, 2, math.MaxInt64)), ErrMalformed},
		"version at the revision":  {entries(entry("k", 2, 2, 100)), ErrMalformed},
		"no version":               {entries(entry("k", 2, 2, 0)), ErrMalformed},
		"future revision":          {entries(entry("k", 2, 100, 1)), ErrMalformed},
		"modified before":          {entries(entry("k", 3, 2, 1)), ErrMalformed},
		"negative revision":        {entries(entry("k", -1, 2, 1)), ErrMalformed},
		"empty key":                {entries(valid, entry("", 2, 2, 1)), ErrEmptyKey},
		"long value":               {entries(large), ErrRequestTooLarge},
		"key twice":                {entries(valid, valid), ErrDuplicateKey},
		"key of an earlier part":   {entries(valid, entry("earlier", 2, 2, 1)), ErrDuplicateKey},
		"unknown lease":            {entries(leased), ErrLeaseNotFound},
		"no lease ID":              {leases(Lease{TTL: 5}), ErrMalformed},
		"long lease":               {leases(Lease{ID: 1, TTL: MaxTTL + 1}), ErrMalformed},
		"lease twice":              {leases(Lease{ID: 1}, Lease{ID: 1}), ErrLeaseExists},
		"lease of an earlier part": {leases(Lease{ID: math.MinInt64}), ErrLeaseExists},
		"long owner":               {leases(Lease{ID: 1, Owner: strings.Repeat("o", MaxOwnerBytes+1)}), ErrMalformed},
		"unprintable owner":        {leases(Lease{ID: 1, Owner: "a\n"}), ErrMalformed},
	} {
		require.ErrorIs(t, Restore(m, c.part), c.want, name)
		require.Equal(t, writes, m.writes, name)
	}
	require.NoError(t, Restore(m, Part{Revision: 100, Last: true}))
	require.Len(t, Query(m, Range{Span: everything}, plenty).Entries, 1)
	require.Len(t, Query(m, ListLeases{}, plenty).Leases, 1)
}
