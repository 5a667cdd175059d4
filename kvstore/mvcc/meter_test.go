package mvcc_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// tally is a Meter that stops a query above its limits.
type tally struct {
	work, maxWork int64
	held, maxHeld int
}

func (t *tally) Work(n int64) bool  { t.work += n; return t.work <= t.maxWork }
func (t *tally) Hold(int, int) bool { t.held++; return t.held <= t.maxHeld }
func (t *tally) Drop(int, int)      { t.held-- }

func TestQueryMetered_ChargesEveryKindOfReadAndStopsOnRequest(t *testing.T) {
	const keys = 200
	m := &memory{}
	for i := range int64(keys) {
		m.must(t, Grant{ID: i + 1})
		m.must(t, Put{Key: fmt.Sprint("k", i), Value: []byte{byte(i * 37)}, Lease: 1})
	}
	work := map[string]int64{}
	for name, q := range map[string]Request{
		"list":       Range{Span: everything},
		"count":      Range{Span: everything, CountOnly: true},
		"filter":     Range{Span: everything, MinModRevision: 1 << 40},
		"past":       Range{Span: everything, Revision: 2},
		"sort":       Range{Span: everything, SortBy: FieldValue},
		"top":        Range{Span: everything, Descending: true, Limit: 3},
		"comparison": Txn{If: []Compare{{Span: everything, Field: FieldVersion, Number: 1}}},
		"lease keys": GetLease{ID: 1, Keys: true},
		"leases":     ListLeases{},
	} {
		all := &tally{maxWork: 1 << 40, maxHeld: keys}
		result := QueryMetered(m, q, plenty, all)
		require.Equal(t, Query(m, q, plenty), result, name)
		require.GreaterOrEqual(t, all.work, int64(32*keys), name)
		if name == "leases" {
			require.Len(t, result.Leases, all.held)
		} else {
			require.Len(t, result.Entries, all.held, name)
		}
		work[name] = all.work

		m.reads = 0
		require.Equal(t, ErrTooMuchWork, QueryMetered(m, q, plenty, &tally{maxWork: 1000, maxHeld: keys}).Refusal, name)
		require.Less(t, m.reads, 20, name)
		if all.held > 0 {
			require.Equal(t, ErrTooMuchWork, QueryMetered(m, q, plenty, &tally{maxWork: 1 << 40}).Refusal, name)
		}
	}
	require.Greater(t, work["sort"], work["list"])
}

func TestEstimateIn_CoversTheEntriesOfAllBranches(t *testing.T) {
	m := &memory{}
	m.must(t, Put{Key: "large", Value: mebibyte})
	expected := func(r Request) int64 { return EstimateIn(m, r, 2<<20, nil).ResultBytes }
	all := Range{Span: everything}
	require.Zero(t, expected(then(Put{Key: "large"}, Range{Span: everything, CountOnly: true})))
	require.InDelta(t, len(mebibyte), expected(DeleteRange{Span: Span{Key: "large"}, Previous: true}), 1000)
	require.InDelta(t, len(mebibyte), expected(Put{Key: "new", Value: mebibyte, Previous: true}), 1000)
	require.InDelta(t, len(mebibyte), expected(Txn{Else: []Request{Put{Key: "k"}, all}}), 1000)
	require.EqualValues(t, MaxResultBytes, expected(then(Put{Key: "k"}, all, all, all)), "the estimate gives up")
}

// heldBytes is a Meter that adds up the values that it holds.
type heldBytes int

func (*heldBytes) Work(int64) bool { return true }
func (*heldBytes) Drop(int, int)   {}

func (h *heldBytes) Hold(_, valueBytes int) bool {
	*h += heldBytes(valueBytes)
	return true
}

func TestEstimateIn_HoldsNoMoreThanAnUpdateCanReturn(t *testing.T) {
	txn := Txn{Then: []Request{Put{Key: "large", Value: mebibyte}}}
	for k := range 100 {
		txn.Then = append(txn.Then, Range{Span: Span{Key: fmt.Sprint(k)}})
	}
	var held heldBytes
	EstimateIn(&memory{}, txn, 1<<20, &held)
	require.LessOrEqual(t, int(held), MaxResultBytes)
}

func TestEstimateIn_ACompactedRevisionIsCheap(t *testing.T) {
	m := &memory{}
	m.must(t, Put{Key: "k"})
	m.must(t, Compact{Revision: 2})
	require.Less(t, EstimateIn(m, then(Put{Key: "k"}, Range{Span: everything, Revision: 1}), 1<<20, nil).Work, int64(1000))
}
