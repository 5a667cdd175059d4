package backupcmd

import (
	"context"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/archive/archivetest"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

func TestScratch_IsPrivateAndChecksTheFreeSpace(t *testing.T) {
	dir := t.TempDir()
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	b, err := bucket.Open(dir)
	require.NoError(t, err)
	defer b.Close()
	builder := archivetest.New(t, b, nil)
	builder.Apply(command.Set{Key: "k", Value: []byte("old")})
	builder.StartTimeline("")
	builder.Backup()
	builder.Apply(command.Set{Key: "k", Value: []byte("new")})
	builder.Segment()

	a := &term.App{Stderr: io.Discard}
	source, err := OpenSource(t.Context(), a, dir)
	require.NoError(t, err)
	defer source.Close()
	route, err := source.Catalog.Locate(archive.Target{})
	require.NoError(t, err)
	ctx, interrupt := context.WithCancel(t.Context())
	s, err := newScratch(ctx, a, "")
	require.NoError(t, err)
	info, err := os.Stat(s.dir)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o700), info.Mode().Perm())

	interrupt()
	_, err = s.Open(route)
	require.ErrorIs(t, err, context.Canceled)
	s.store.Disk = simdisk.NewMem(route.Base.Info.Bytes)
	_, err = s.Open(route)
	require.ErrorContains(t, err, "the temporary store needs about")
	require.NoError(t, s.remove())
	left, err := os.ReadDir(tmp)
	require.NoError(t, err)
	require.Empty(t, left)
}
