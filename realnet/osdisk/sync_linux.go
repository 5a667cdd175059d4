package osdisk

import (
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes the contents and size of f durable using fdatasync.
func syncData(f *os.File) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = conn.Control(func(fd uintptr) {
		for failed = unix.EINTR; failed == unix.EINTR; {
			failed = unix.Fdatasync(int(fd))
		}
	})
	if err == nil && failed != nil {
		err = &os.PathError{Op: "fdatasync", Path: f.Name(), Err: failed}
	}
	return err
}

// directFlag opens a file for direct I/O.
const directFlag = unix.O_DIRECT

// dropCache asks the kernel to drop the clean cached pages in a range of f. A failure is ignored,
// because reading the cached pages is the only remaining option.
func dropCache(f *os.File, off, n int64) { _ = unix.Fadvise(int(f.Fd()), off, n, unix.FADV_DONTNEED) }
