package osdisk

import (
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

const largeBytes = 3*reclaimStepBytes + 1<<20

// steppedDisk is a Disk with the file "large", and with a reclaimer whose steps the test takes.
type steppedDisk struct {
	*Disk
	t    *testing.T
	path string
}

func newSteppedDisk(t *testing.T) steppedDisk {
	d := steppedDisk{Disk: open(t), t: t}
	d.reclaimer = &reclaimer{after: func(time.Duration, func()) {}}
	d.path = filepath.Join(d.root, "large")
	f, err := d.Create("large")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	require.NoError(t, f.Truncate(largeBytes))
	return d
}

// steps takes up to ten steps. It returns the size of the removed file after each step that left it open.
func (d steppedDisk) steps() (sizes []int64) {
	for len(d.reclaimer.files) > 0 && len(sizes) < 10 {
		f := d.reclaimer.files[0].f
		d.reclaimer.step(time.Now().Add(reclaimDelay))
		if info, err := f.Stat(); err == nil {
			sizes = append(sizes, info.Size())
		}
	}
	return sizes
}

var allSteps = []int64{largeBytes - reclaimStepBytes, largeBytes - 2*reclaimStepBytes, largeBytes - 3*reclaimStepBytes}

func requireIntact(t *testing.T, path string) {
	info, err := os.Stat(path)
	require.NoError(t, err)
	require.EqualValues(t, largeBytes, info.Size())
}

func TestReclaim_RemovedAndReplacedFilesAreFreedInSteps(t *testing.T) {
	d := newSteppedDisk(t)
	require.NoError(t, d.Remove("large"))
	require.NoFileExists(t, d.path)
	require.Equal(t, allSteps, d.steps())

	d = newSteppedDisk(t)
	require.NoError(t, os.WriteFile(filepath.Join(d.root, "new"), []byte("new"), 0o600))
	require.NoError(t, d.Rename("new", "large"))
	require.Equal(t, allSteps, d.steps())
	content, err := os.ReadFile(d.path)
	require.NoError(t, err)
	require.Equal(t, "new", string(content))
}

func TestReclaim_WaitsForReaders(t *testing.T) {
	d := newSteppedDisk(t)
	reader, err := os.Open(d.path) // unknown to the Disk, like that of another process
	require.NoError(t, err)
	require.NoError(t, d.Remove("large"))
	require.EqualValues(t, largeBytes, d.steps()[9])
	require.Zero(t, d.reclaimer.pending(d.root))

	require.NoError(t, reader.Close())
	// A process that another test starts may hold a copy of the descriptor for a moment.
	nettest.Eventually(t, "the file is unused", func() bool { return d.reclaimer.pending(d.root) > 0 })
	require.Equal(t, allSteps, d.steps())
}

func TestReclaim_NeverTruncatesAFileThatHasAName(t *testing.T) {
	d := newSteppedDisk(t)
	link := filepath.Join(t.TempDir(), "link")
	require.NoError(t, os.Link(d.path, link))
	require.NoError(t, d.Remove("large"))
	require.Empty(t, d.steps())
	requireIntact(t, link)

	d = newSteppedDisk(t)
	link = filepath.Join(t.TempDir(), "late link")
	require.NoError(t, d.unlinking(d.path, func() error { return os.Rename(d.path, link) }))
	require.Empty(t, d.steps())
	requireIntact(t, link)

	d = newSteppedDisk(t)
	require.NoError(t, os.Symlink(d.path, filepath.Join(d.root, "symbolic")))
	require.NoError(t, d.Remove("symbolic"))
	require.ErrorIs(t, d.Rename("missing", "large"), disk.ErrNotExist)
	require.NoError(t, d.Rename("large", "large"))
	require.Empty(t, d.steps())
	requireIntact(t, d.path)
}

func TestReclaim_NeverTruncatesBeforeTheRemovalIsDurable(t *testing.T) {
	d := newSteppedDisk(t)
	require.NoError(t, d.Remove("large"))
	require.NoError(t, os.Remove(d.root)) // the directory can no longer be synced
	require.Empty(t, d.steps())
}

func TestReclaim_AFailedDirectorySyncIsNotHidden(t *testing.T) {
	d := open(t)
	d.noteBackgroundSyncError(syscall.EIO)
	require.ErrorIs(t, d.SyncDir("."), disk.ErrIO)
}

func TestReclaim_AFullDiskGetsItsSpaceAtOnce(t *testing.T) {
	d := newSteppedDisk(t)
	d.reclaimer.plenty = math.MaxUint64
	require.NoError(t, d.Remove("large"))
	require.Empty(t, d.reclaimer.files)
}

func TestReclaim_PendingSpaceCountsAsFree(t *testing.T) {
	d := newSteppedDisk(t)
	require.NoError(t, d.Remove("large"))
	const huge = 1 << 60 // more than other users of the disk can change
	d.reclaimer.files[0].bytes = huge
	free, err := d.Free()
	require.NoError(t, err)
	require.Greater(t, free, uint64(huge))
	d.steps()
}

func TestReclaim_FinishesInTheBackground(t *testing.T) {
	d := newSteppedDisk(t)
	d.reclaimer.after = processReclaimer.after
	require.NoError(t, d.Remove("large"))
	nettest.Eventually(t, "the file is freed", func() bool {
		_, _ = d.Free() // for the race detector
		d.reclaimer.mu.Lock()
		defer d.reclaimer.mu.Unlock()
		return len(d.reclaimer.files) == 0
	})
}
