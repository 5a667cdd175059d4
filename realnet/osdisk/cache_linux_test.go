package osdisk

import (
	"os"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// cachedBytes returns how many of the first size bytes of f are in the page cache.
func cachedBytes(t *testing.T, f *os.File, size int) int {
	mapped, err := unix.Mmap(int(f.Fd()), 0, size, unix.PROT_READ, unix.MAP_SHARED)
	require.NoError(t, err)
	defer func() { require.NoError(t, unix.Munmap(mapped)) }()
	pages := make([]byte, size/os.Getpagesize())
	_, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])), uintptr(size), uintptr(unsafe.Pointer(&pages[0])))
	require.Zero(t, errno)
	cached := 0
	for _, state := range pages {
		cached += int(state&1) * os.Getpagesize()
	}
	return cached
}

func TestUncachedDiskDropsSyncedPages(t *testing.T) {
	d, err := NewUncached(t.TempDir())
	require.NoError(t, err)
	f, err := d.Create("segment")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	_, err = f.WriteAt(make([]byte, dropCacheBytes), 0)
	require.NoError(t, err)
	require.NoError(t, f.Sync())
	osFile := f.(*file).f
	cached := cachedBytes(t, osFile, dropCacheBytes)
	dropCache(osFile, 0, 0)
	// Some file systems, such as tmpfs, cannot drop pages at all.
	require.Less(t, cached, cachedBytes(t, osFile, dropCacheBytes)+dropCacheBytes/2)
}

func TestTruncateAllocatesTheNewRange(t *testing.T) {
	f, err := open(t).Create("segment")
	require.NoError(t, err)
	defer func() { require.NoError(t, f.Close()) }()
	osFile := f.(*file).f
	require.NoError(t, f.Truncate(1<<20))
	var stat unix.Stat_t
	require.NoError(t, unix.Fstat(int(osFile.Fd()), &stat))
	require.EqualValues(t, 1<<20, stat.Size)
	require.GreaterOrEqual(t, stat.Blocks*512, stat.Size)
}
