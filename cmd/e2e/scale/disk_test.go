//go:build e2e

package scale

import (
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// requireSpaceFor skips the test unless the temporary directory has enough free space for a
// cluster with the given number of keys.
func requireSpaceFor(t *testing.T, keys int) {
	t.Helper()
	const (
		// bytesPerKey covers the logs and the stores of three nodes while the stores are rewritten.
		bytesPerKey = 1500
		// fixedBytes covers the log segments that the nodes allocate in advance.
		fixedBytes = 1 << 30
	)
	harness.RequireSpace(t, fixedBytes+int64(keys)*bytesPerKey)
}

// diskUse returns the total size in bytes of the files below dir whose names match pattern.
func diskUse(t *testing.T, dir, pattern string) int64 {
	t.Helper()
	size, err := harness.DiskUse(dir, pattern)
	require.NoError(t, err)
	return size
}

// copySpeed returns the bytes per second at which the disk of dir copies and syncs a file of the
// given size. It is the baseline for the speed of catching up.
func copySpeed(t *testing.T, dir string, size int64) float64 {
	t.Helper()
	from := filepath.Join(dir, "copy.from")
	to := filepath.Join(dir, "copy.to")
	writeSynced(t, from, io.LimitReader(rand.NewChaCha8([32]byte{}), size))
	evictFromCache(from)

	start := time.Now()
	source, err := os.Open(from)
	require.NoError(t, err)
	writeSynced(t, to, source)
	elapsed := time.Since(start)

	require.NoError(t, source.Close())
	require.NoError(t, os.Remove(from))
	require.NoError(t, os.Remove(to))
	return float64(size) / elapsed.Seconds()
}

func writeSynced(t *testing.T, path string, content io.Reader) {
	t.Helper()
	f, err := os.Create(path)
	require.NoError(t, err)
	_, err = io.Copy(f, content)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	require.NoError(t, f.Close())
}

// evictDirFromCache calls evictFromCache for all files below dir.
func evictDirFromCache(t *testing.T, dir string) {
	t.Helper()
	require.NoError(t, filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() {
			evictFromCache(path)
		}
		return err
	}))
}

func TestDiskUseCountsMatchingFilesInAllSubdirectories(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "a.db"), make([]byte, 5), 0o600))
	require.NoError(t, os.Mkdir(filepath.Join(dir, "sub"), 0o700))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "sub", "b.log"), make([]byte, 7), 0o600))
	require.EqualValues(t, 5, diskUse(t, dir, "*.db"))
	require.EqualValues(t, 12, diskUse(t, dir, "*"))
}

func TestCopySpeedLeavesNoFiles(t *testing.T) {
	dir := t.TempDir()
	require.Positive(t, copySpeed(t, dir, 1<<20))
	require.Zero(t, diskUse(t, dir, "*"))
}
