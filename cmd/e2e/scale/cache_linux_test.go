//go:build e2e

package scale

import (
	"os"

	"golang.org/x/sys/unix"
)

// evictFromCache asks the kernel to drop a file from the page cache. It ignores errors, because a
// file that stays cached only makes a measurement look better.
func evictFromCache(path string) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	_ = f.Sync() // The kernel drops only clean pages.
	_ = unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED)
	_ = f.Close()
}
