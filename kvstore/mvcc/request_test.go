package mvcc_test

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	. "github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc/mvcctest"
)

func then(operations ...Request) Txn { return Txn{Then: operations} }

func times(n int, r Request) []Request { return slices.Repeat([]Request{r}, n) }

func nested(depth int, r Request) Request {
	for range depth {
		r = then(r)
	}
	return r
}

func TestNeedsVersion_CoversEveryTransactionThatVersion6Refuses(t *testing.T) {
	get := Range{Span: Span{Key: "b"}}
	longest := then(times(128, get)...)
	largest := then(times(32, then(times(31, get)...))...) // 1,024 steps
	for _, r := range []Request{longest, largest, nested(128, get), Put{Key: "k"}} {
		require.Zero(t, NeedsVersion(r))
	}
	for _, r := range []Request{then(times(129, get)...), then(longest), Txn{Then: largest.Then, Else: times(1, get)}} {
		require.EqualValues(t, 7, NeedsVersion(r))
		(&memory{}).must(t, r)
	}
}

func TestCheck(t *testing.T) {
	put, get, del := Put{Key: "b"}, Range{Span: Span{Key: "b"}}, DeleteRange{Span: Span{Key: "a", End: "c"}}
	for name, c := range map[string]struct {
		request Request
		want    Error
	}{
		"no request":                    {nil, ErrMalformed},
		"empty key":                     {Put{}, ErrEmptyKey},
		"empty key in a comparison":     {Txn{If: []Compare{{Field: FieldVersion}}}, ErrEmptyKey},
		"empty key in a branch":         {Txn{Else: []Request{DeleteRange{}}}, ErrEmptyKey},
		"long key":                      {Put{Key: strings.Repeat("k", MaxKeyBytes+1)}, ErrRequestTooLarge},
		"long value":                    {Put{Key: "k", Value: make([]byte, MaxValueBytes+1)}, ErrRequestTooLarge},
		"value to ignore":               {Put{Key: "k", Value: []byte("v"), IgnoreValue: true}, ErrValueProvided},
		"lease to ignore":               {Put{Key: "k", Lease: 1, IgnoreLease: true}, ErrLeaseProvided},
		"sort by lease":                 {Range{Span: everything, SortBy: FieldLease}, ErrInvalidSort},
		"long lease":                    {Grant{TTL: MaxTTL + 1}, ErrTTLTooLarge},
		"a grant in a transaction":      {then(Grant{}), ErrMalformed},
		"as many operations as allowed": {then(times(MaxOperations, get)...), 0},
		"one more":                      {then(times(MaxOperations+1, get)...), ErrTooManyOperations},
		"nested lists share the limit":  {then(then(times(MaxOperations, get)...)), ErrTooManyOperations},
		"many short lists":              {then(times(200, then(times(200, get)...))...), ErrTooManyOperations},
		"as deep as allowed":            {nested(MaxDepth, get), 0},
		"one level deeper":              {nested(MaxDepth+1, get), ErrTooManyOperations},
		"two puts":                      {then(put, put), ErrDuplicateKey},
		"two puts far apart":            {Txn{Else: []Request{put, Put{Key: "other"}, put}}, ErrDuplicateKey},
		"a put, then its delete":        {then(put, del), ErrDuplicateKey},
		"a delete, then a nested put":   {then(del, Txn{Else: []Request{put}}), ErrDuplicateKey},
		"in two nested ones":            {then(then(put), then(del)), ErrDuplicateKey},
		"a put in an open range":        {Txn{Else: []Request{DeleteRange{Span: everything}, put}}, 0},
		"a put before an open range":    {then(put, DeleteRange{Span: everything}), ErrDuplicateKey},
		"two deletes":                   {then(del, del), 0},
		"a put after a range":           {then(del, Put{Key: "c"}), 0},
		"on two branches":               {then(Txn{Then: []Request{put}, Else: []Request{put}}), 0},
	} {
		require.Equal(t, Result{Refusal: c.want}.Err(), Check(c.request), name)
		if _, err := Decode(Encode(c.request)); err == nil && c.want != 0 {
			(&memory{}).refuses(t, c.request, c.want)
		}
	}
}

func TestPutAfterOpenDelete_RecreatesTheKey(t *testing.T) {
	m := &memory{}
	m.must(t, Put{Key: "b"})
	replace := then(DeleteRange{Span: everything}, Put{Key: "b", Previous: true}, Range{Span: everything, CountOnly: true})
	results := m.must(t, replace).Results
	require.Empty(t, results[1].Entries)
	require.EqualValues(t, 1, results[2].Count)
	require.Equal(t, []Entry{{Key: "b", CreateRevision: 3, ModRevision: 3, Version: 1}}, Query(m, Range{Span: everything}, plenty).Entries)
}

func TestDecode_BoundsWhatItAllocates(t *testing.T) {
	txn := Encode(then(ListLeases{}))[:3] // kind, no comparisons, one operation
	for _, hostile := range [][]byte{bytes.Repeat(txn, 1<<20), {txn[0], 0xfe, 0xff, 0xff, 0xff, 0x7f}, {txn[0], 1}} {
		_, err := Decode(hostile)
		require.Equal(t, ErrMalformed, err)
	}
}

func TestQuery_RefusesUpdates(t *testing.T) {
	require.Equal(t, ErrMalformed, Query(&memory{}, Txn{Else: []Request{then(Put{Key: "k"})}}, plenty).Refusal)
}

func TestFootprint_HasBothBranches(t *testing.T) {
	txn := Txn{If: []Compare{{Span: Span{Key: "a"}}}, Then: []Request{Put{Key: "b", Previous: true}},
		Else: []Request{then(DeleteRange{Span: everything}, Range{Span: Span{Key: "c"}})}}
	require.Equal(t, Footprint{Reads: []Span{{Key: "a"}, {Key: "b"}, {Key: "c"}}, Writes: []Span{{Key: "b"}, everything}}, FootprintOf(txn))
	require.Equal(t, Footprint{Admin: true}, FootprintOf(Compact{}))
	require.Equal(t, Footprint{Master: true}, FootprintOf(Expire{}))
	require.True(t, Grows(txn))
	require.False(t, Grows(txn.Else[0]))
}

// These requests are stored in logs, and these entries in stores. Changing their bytes requires a
// new cluster version.
func TestFormats_StayAsTheyAre(t *testing.T) {
	m := &memory{}
	m.must(t, Put{Key: "large", Value: make([]byte, MaxPlainBytes)})
	require.Equal(t, "4ca45750f56f1d7a", hashOfFormats(t, m, func(Space) {}), "cluster version 6")
}

// The hash was recorded from the code that wrote the old layout.
func TestRewriteInOldLayout_ReproducesTheRecordedBytes(t *testing.T) {
	require.Equal(t, "ff68e510d91ef7bb", hashOfFormats(t, &memory{}, mvcctest.RewriteInOldLayout))
}

// hashOfFormats hashes fixed requests, their results, and the records that remain after each request
// and a call of rewrite.
func hashOfFormats(t *testing.T, m *memory, rewrite func(Space)) string {
	sum, ref := sha256.New(), LeaseRef{ID: 7, Serial: 1}
	get := Range{Span: everything, Revision: 2, Limit: 3, SortBy: FieldValue, Descending: true, MinModRevision: 1, MaxModRevision: 4, MaxCreateRevision: 5}
	for _, r := range []Request{
		Grant{ID: 7, TTL: 10, Clock: 3}, Grant{}, Put{Key: "a\x00", Value: []byte("1"), Lease: 7}, Renewed{Lease: ref}, Tick{Clock: 9},
		Put{Key: "a\x00", IgnoreLease: true, Previous: true}, Compact{Revision: 2}, GetLease{ID: 7, Keys: true}, ListLeases{},
		Txn{If: []Compare{{Span: everything, Field: FieldVersion, Relation: Greater, Number: 1}}, Then: []Request{Put{Key: "b"}, get}},
		DeleteRange{Span: Span{Key: "b"}, Previous: true}, Expire{Leases: []LeaseRef{{ID: 7}}}, Revoke{ID: 7},
	} {
		result := m.must(t, r)
		rewrite(m)
		keys, values := m.entries.KeyValues()
		fmt.Fprintf(sum, "%x %x %x %x\n", Encode(r), EncodeResult(result), keys, values)
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8])
}
