package keylist

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// endless is a view with any number of keys, after the given number of deleted keys.
type endless struct{ deleted, keyBytes, valueBytes int }

func (endless) Policy() *auth.Policy { return nil }

func (v endless) QueryWithin(q command.Query, reserve func(int) bool) (a command.QueryResult) {
	_, q = command.QueryCaller(q)
	r, isRange := q.(command.Range)
	if !isRange && reserve(v.valueBytes) {
		a.Value = []byte(strings.Repeat("v", v.valueBytes))
	}
	for range v.deleted / kvstore.LongScanEntries {
		if isRange && !reserve(kvstore.ReserveLongScan) {
			return a
		}
	}
	for len(a.Keys) < int(r.Max) && reserve(v.keyBytes) {
		a.Keys = append(a.Keys, fmt.Sprintf("%0*d", v.keyBytes, len(a.Keys)))
	}
	return a
}

// Limit: Page size in the key browser
func TestRead_IsBounded(t *testing.T) {
	p, err := Read(endless{keyBytes: 2, valueBytes: maxValueBytes}, Request{})
	require.NoError(t, err)
	require.Len(t, p.Rows, maxRows)
	require.Equal(t, Row{Key: "00", Value: strings.Repeat("v", shownBytes) + "…", Size: maxValueBytes}, p.Rows[0])
	require.Equal(t, "49\x00", p.Next)

	p, err = Read(endless{keyBytes: maxKeyBytes + 1, valueBytes: maxValueBytes + 1}, Request{})
	require.NoError(t, err)
	require.Equal(t, []Row{{Key: strings.Repeat("0", shownBytes) + "…", Size: maxValueBytes + 1, Unread: true}}, p.Rows)
	require.Equal(t, strings.Repeat("0", maxStartBytes-1)+"1", p.Next)

	_, err = Read(endless{deleted: maxSkipped + kvstore.LongScanEntries}, Request{})
	require.ErrorIs(t, err, errSkipped)
}

func TestPrintable(t *testing.T) {
	for raw, want := range map[string]string{`{"größe": 1}`: `{"größe": 1}`, "\x00\xff\n": `\x00\xff\n`, `\x00`: `\\x00`, "a\u202eb": `a\u202eb`} {
		require.Equal(t, want, Printable(raw))
	}
}
