package bucket

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket/buckettest"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// openDirectory returns a bucket whose file system appears to be empty.
func openDirectory(t *testing.T, root string, dataDirs ...string) (*bucket, *directory) {
	d := newDirectory(root, dataDirs)
	d.space = func(string) (uint64, uint64, error) { return 1 << 40, 1 << 40, nil }
	b := newBucket(d, time.Hour)
	t.Cleanup(b.Close)
	return b, d
}

func uploadsIn(t *testing.T, root string) []string {
	files, err := filepath.Glob(filepath.Join(root, uploadsDir, "*"))
	require.NoError(t, err)
	return files
}

// awaitCleanup waits until no upload is left. Abort waits only for abortWait, and then continues in
// the background.
func awaitCleanup(t *testing.T, root string) {
	t.Helper()
	nettest.Eventually(t, "aborted uploads are removed", func() bool { return len(uploadsIn(t, root)) == 0 })
}

func TestMemoryConforms(t *testing.T) {
	buckettest.Run(t, func(*testing.T) archive.Bucket { return archive.Memory{} })
}

func TestDirectoryConforms(t *testing.T) {
	newBucket := func(t *testing.T) archive.Bucket {
		b, _ := openDirectory(t, t.TempDir())
		return b
	}
	buckettest.Run(t, newBucket)
	buckettest.RunConcurrent(t, newBucket)
}

func TestMissingDirectoryIsNeitherCreatedNorEmpty(t *testing.T) {
	root := filepath.Join(t.TempDir(), "unmounted")
	b, _ := openDirectory(t, root)
	_, openErr := b.Open("marker")
	_, listErr := b.List("log/")
	for _, err := range []error{openErr, listErr, b.Delete("marker"), archive.Put(b, "log/1/1", nil)} {
		require.ErrorContains(t, err, root+" does not exist")
		require.NotErrorIs(t, err, archive.ErrNotFound)
	}
	require.NoDirExists(t, root)
}

func TestNamesCannotLeaveTheDirectory(t *testing.T) {
	b, _ := openDirectory(t, t.TempDir())
	for _, name := range []string{"", "../x", "/x", "a//b", "a/../../x", ".uploads/x"} {
		require.ErrorContains(t, archive.Put(b, name, nil), "not a valid object name")
		require.ErrorContains(t, b.Delete(name), "not a valid object name")
	}
}

func TestOnlyTheOwnerCanReadBackups(t *testing.T) {
	root := t.TempDir()
	b, _ := openDirectory(t, root)
	require.NoError(t, archive.Put(b, "log/1/1", nil))
	require.NoError(t, filepath.Walk(root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && path != root {
			require.Zero(t, info.Mode()&0o077, path)
		}
		return err
	}))
}

func TestFilesOfTheFileSystemAreNotListed(t *testing.T) {
	root := t.TempDir()
	for _, dir := range []string{"lost+found", ".snapshot"} {
		require.NoError(t, os.Mkdir(filepath.Join(root, dir), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(root, dir, "file"), nil, 0o600))
	}
	require.NoError(t, syscall.Mkfifo(filepath.Join(root, "pipe"), 0o600))
	b, _ := openDirectory(t, root)
	objects, err := b.List("")
	require.NoError(t, err)
	require.Empty(t, objects)
}

func TestOnlyAbandonedUploadsAreRemoved(t *testing.T) {
	root := t.TempDir()
	first, _ := openDirectory(t, root)
	abandoned := buckettest.Begin(t, first, "abandoned", buckettest.Data(1, buckettest.Large))
	old := time.Now().Add(-2 * abandonedAfter)
	require.NoError(t, os.Chtimes(uploadsIn(t, root)[0], old, old))
	running := buckettest.Begin(t, first, "running", buckettest.Data(2, buckettest.Large))

	second, _ := openDirectory(t, root)
	require.NoError(t, archive.Put(second, "marker", nil))
	require.NoError(t, running.Commit())
	require.Empty(t, uploadsIn(t, root))
	require.Error(t, abandoned.Commit(), "the first part is gone")
	_, err := second.Open("abandoned")
	require.ErrorIs(t, err, archive.ErrNotFound)
}

// Limit: Free space that backups leave in a directory
func TestBackupsLeaveFreeSpace(t *testing.T) {
	const gib = 1 << 30
	for _, row := range []struct {
		dataDirs      []string
		size, reserve uint64
	}{
		{nil, 10 * gib, gib},
		{nil, 100 * gib, 2 * gib},
		{[]string{t.TempDir()}, 2 * gib, gib},
		{[]string{t.TempDir()}, 100 * gib, 2 * gib},
	} {
		root := t.TempDir()
		b, d := openDirectory(t, root, row.dataDirs...)
		d.space = func(string) (uint64, uint64, error) { return row.reserve + 10, row.size, nil }
		require.NoError(t, archive.Put(b, "fits", make([]byte, 10)))
		require.ErrorContains(t, archive.Put(b, "large", make([]byte, 11)), "is full")
		awaitCleanup(t, root)
		require.NoError(t, b.Delete("fits"), "retention can still free space")
	}
}

func TestLinkIntoADataDirectoryIsRefused(t *testing.T) {
	home := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(home, "backups"), 0o700))
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Symlink(filepath.Join(home, "backups"), link))
	b, _ := openDirectory(t, link, home)
	require.ErrorContains(t, archive.Put(b, "marker", nil), "is inside the data directory")
}

// hang makes writes to d block until the returned function is called. It sends on entered when a
// write has blocked.
func hang(d *directory) (entered chan struct{}, release func()) {
	entered = make(chan struct{}, 2*maxOperations)
	released := make(chan struct{})
	d.space = func(string) (uint64, uint64, error) {
		entered <- struct{}{}
		<-released
		return 0, 0, nil
	}
	return entered, func() { close(released) }
}

// awaitOperations waits until all operations of b have returned.
func awaitOperations(b *bucket) {
	for range maxOperations {
		b.running <- struct{}{}
	}
	for range maxOperations {
		<-b.running
	}
}

func TestInterruptEndsAWriteToAHungFileSystem(t *testing.T) {
	root := t.TempDir()
	b, d := openDirectory(t, root)
	entered, release := hang(d)
	go func() {
		<-entered
		b.Interrupt()
	}()
	require.ErrorIs(t, archive.Put(b, "marker", nil), errInterrupted)
	release()
	awaitOperations(b)
	require.NoFileExists(t, filepath.Join(root, "marker"))
	awaitCleanup(t, root)
	require.NoError(t, archive.Put(b, "marker", nil))
}

func TestCallsFailAfterClose(t *testing.T) {
	b, _ := openDirectory(t, t.TempDir())
	b.Close()
	b.Interrupt()
	_, err := b.List("")
	require.ErrorIs(t, err, errInterrupted)
}
