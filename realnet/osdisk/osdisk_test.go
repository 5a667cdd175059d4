package osdisk

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/disktest"
)

func open(t testing.TB) *Disk {
	t.Helper()
	d, err := New(t.TempDir())
	require.NoError(t, err)
	return d
}

func TestConformance(t *testing.T) {
	disktest.Run(t, func(t *testing.T) disk.Disk { return open(t) })
}

func TestModesKeepOthersOut(t *testing.T) {
	d := open(t)
	require.NoError(t, d.MkdirAll("a/b"))
	f, err := d.Create("a/b/c")
	require.NoError(t, err)
	require.NoError(t, f.Close())
	for p, want := range map[string]os.FileMode{"a": 0o700, "a/b": 0o700, "a/b/c": 0o600} {
		info, err := os.Stat(filepath.Join(d.root, p))
		require.NoError(t, err)
		require.Equal(t, want, info.Mode().Perm(), p)
	}
}

func TestRemoveLeavesDirectories(t *testing.T) {
	d := open(t)
	require.NoError(t, d.MkdirAll("a"))
	require.Error(t, d.Remove("a"))
	require.NoError(t, d.SyncDir("a"))
}

func TestRootMustBeADirectory(t *testing.T) {
	p := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(p, nil, 0o600))
	_, err := New(p)
	require.Error(t, err)
	_, err = New(filepath.Join(p, "below"))
	require.Error(t, err)
	d, err := New(filepath.Join(t.TempDir(), "not", "there", "yet"))
	require.NoError(t, err)
	require.NoError(t, d.SyncDir("."))
}

// TestFullFileSystem writes to /dev/full, where every write finds no space.
func TestFullFileSystem(t *testing.T) {
	d := &Disk{root: "/dev"}
	f, err := d.Open("full")
	require.NoError(t, err)
	_, err = f.WriteAt([]byte("x"), 0)
	require.ErrorIs(t, err, disk.ErrFull)
	require.NoError(t, f.Close())
}

// TestFailedSyncStaysFailed syncs the end of a pipe, which cannot be synced.
func TestFailedSyncStaysFailed(t *testing.T) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	defer r.Close()
	defer w.Close()
	f := &file{f: w}
	first := f.Sync()
	require.Error(t, first)
	g, err := os.Create(filepath.Join(t.TempDir(), "good"))
	require.NoError(t, err)
	defer g.Close()
	f.f = g
	require.Equal(t, first, f.Sync())
}

// The sentinel error lets callers recognize a failure of the drive.
func TestADriveThatFails(t *testing.T) {
	err := translateError(&os.PathError{Op: "read", Path: "/data/log/003.tlog", Err: syscall.EIO})
	require.ErrorIs(t, err, disk.ErrIO)
	require.ErrorContains(t, err, "/data/log/003.tlog")
}

// An open file is detached if another process has removed, moved or replaced it, but not after the
// disk itself has renamed it.
func TestLostFiles(t *testing.T) {
	d := open(t)
	at := func(name string) string { return filepath.Join(d.root, name) }
	f, err := d.Create("a")
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, d.Rename("a", "b"))
	require.False(t, f.Detached())

	require.NoError(t, os.Rename(at("b"), at("aside")))
	require.True(t, f.Detached())
	require.NoError(t, os.WriteFile(at("b"), nil, 0o600))
	require.True(t, f.Detached(), "another file has its name")
	require.NoError(t, os.Rename(at("aside"), at("b")))
	require.False(t, f.Detached(), "it is back")
}

func TestDirectReadsNeedNoAlignment(t *testing.T) {
	d := open(t)
	data := make([]byte, 10_000)
	for k := range data {
		data[k] = byte(k % 251)
	}
	require.NoError(t, os.WriteFile(filepath.Join(d.root, "a"), data, 0o600))
	f, err := d.OpenDirect("a")
	require.NoError(t, err)
	defer f.Close()
	for _, r := range [][2]int{{0, 4096}, {1, 1}, {4000, 5000}, {9000, 1000}, {9000, 1001}, {10_000, 1}, {20_000, 1}} {
		got := make([]byte, r[1])
		n, err := f.ReadAt(got, int64(r[0]))
		want := data[min(r[0], len(data)):min(r[0]+r[1], len(data))]
		require.Equal(t, want, got[:n], r)
		require.Equal(t, n < r[1], errors.Is(err, io.EOF), r)
	}
}

// A child process shares all descriptors of its parent between fork and exec. A program that embeds a node may
// start one at any time, and the node locks its directory several times while it opens.
func TestUnlockReleasesALockThatAChildProcessHasInherited(t *testing.T) {
	d := open(t)
	lock, err := d.Lock(".")
	require.NoError(t, err)
	inherited, err := syscall.Dup(int(lock.(unlocker).f.Fd()))
	require.NoError(t, err)
	defer func() { require.NoError(t, syscall.Close(inherited)) }()

	require.NoError(t, lock.Unlock())
	lock, err = d.Lock(".")
	require.NoError(t, err)
	require.NoError(t, lock.Unlock())
}
