package osdisk

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"
)

// syncData makes the contents and size of f durable using fdatasync.
func syncData(f *os.File) error { return control(f, "fdatasync", unix.Fdatasync) }

// allocate extends f by n bytes at offset off without writing them. The error matches
// errors.ErrUnsupported if the file system cannot do that.
func allocate(f *os.File, off, n int64) error {
	return control(f, "fallocate", func(fd int) error { return unix.Fallocate(fd, 0, off, n) })
}

// openElsewhere reports whether any process has opened or mapped the file other than through f. The
// kernel grants a write lease only if none has. It fails if the file system has no leases or the file
// belongs to another user.
func openElsewhere(f *os.File) (bool, error) {
	err := control(f, "fcntl", func(fd int) error {
		if _, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
			return err
		}
		_, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
		return err
	})
	if errors.Is(err, unix.EAGAIN) {
		return true, nil
	}
	return false, err
}

// control makes the system call op on the descriptor of f, and repeats it if it is interrupted.
func control(f *os.File, op string, call func(fd int) error) error {
	conn, err := f.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = conn.Control(func(fd uintptr) {
		for failed = unix.EINTR; failed == unix.EINTR; {
			failed = call(int(fd))
		}
	})
	if err == nil && failed != nil {
		err = &os.PathError{Op: op, Path: f.Name(), Err: failed}
	}
	return err
}

// directFlag opens a file for direct I/O.
const directFlag = unix.O_DIRECT

// dropCache asks the kernel to drop the clean cached pages in a range of f. If n is 0, the range
// extends to the end of the file. A failure is ignored, because the cached pages remain valid.
func dropCache(f *os.File, off, n int64) { _ = unix.Fadvise(int(f.Fd()), off, n, unix.FADV_DONTNEED) }

// StartWriteback asks the kernel to start writing a range of f to the drive. If n is 0, the range extends to
// the end of the file. It does not wait, so it neither makes the range durable nor consumes a write error, which the
// next sync still reports.
func StartWriteback(f *os.File, off, n int64) {
	_ = control(f, "sync_file_range", func(fd int) error { return unix.SyncFileRange(fd, off, n, unix.SYNC_FILE_RANGE_WRITE) })
}
