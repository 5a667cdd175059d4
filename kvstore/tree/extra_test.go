package tree

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

func withExtra(i, size int) Meta {
	m := metaAt(i)
	m.Extra = bytes.Repeat([]byte("secret"), size/6+1)[:size]
	return m
}

func TestExtra_RaisesTheFormatVersionOnlyIfPresent(t *testing.T) {
	for size, version := range []uint32{1, 2} {
		tr, err := Create(simdisk.NewMem(0), file, withExtra(1, size), Options{})
		require.NoError(t, err)
		require.Equal(t, version, le.Uint32(tr.newest().encode()[8:]))
	}
}

func TestExtra_DoesNotKeepTheFileLong(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, withExtra(0, MaxExtra), Options{VacuumPages: 8})
	require.NoError(t, err)
	require.NoError(t, finish(tr, tr.Begin(withExtra(1, MaxExtra), &changes{edits: ascending(4000, 1000)})))
	require.NoError(t, finish(tr, tr.Begin(withExtra(2, MaxExtra), &changes{cleared: []Range{{}}})))
	for n := 0; tr.Stats().NeedsMaintenance; n++ {
		require.Less(t, n, 100, "maintenance ends")
		require.NoError(t, finish(tr, tr.BeginMaintenance()))
	}
	require.Less(t, tr.Stats().FileBytes, int64(6*MaxExtra))
	report, err := Check(d, file, nil)
	require.NoError(t, err)
	require.Empty(t, report.Findings)
	require.Equal(t, withExtra(2, MaxExtra), report.Meta)
}

func TestExtra_IsNotDumpedAndItsDamageIsFound(t *testing.T) {
	d := simdisk.NewMem(0)
	tr, err := Create(d, file, withExtra(1, 9000), Options{})
	require.NoError(t, err)
	var dump strings.Builder
	require.NoError(t, Dump(&dump, d, file, true))
	require.Contains(t, dump.String(), "extra=9000 bytes")
	require.NotContains(t, dump.String(), "secret")

	require.NoError(t, d.Flip(file, int64(tr.newest().blob.page+1)*PageSize, 1))
	_, err = Open(d, file, Options{})
	require.ErrorIs(t, err, ErrDamaged)
	report, err := Check(d, file, nil)
	require.NoError(t, err)
	require.Len(t, report.Findings, 1)
}
