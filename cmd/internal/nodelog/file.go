package nodelog

import (
	"errors"
	"os"
	"runtime/debug"
	"sync/atomic"
	"syscall"

	"github.com/openvstorage/arakoon-go/realnet/safepath"
)

// logFile is an append-only log file that can be reopened for rotation.
type logFile struct {
	path string
	f    atomic.Pointer[os.File] // nil until the file has been opened successfully
}

// openLogFile opens the log file at path. Errors caused by a full, read-only or failing disk are
// ignored, so that they do not prevent the node from starting. Lines are dropped until the disk
// recovers.
func openLogFile(path string) (*logFile, error) {
	l := &logFile{path: path}
	err := l.reopen()
	for _, diskErr := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO} {
		if errors.Is(err, diskErr) {
			return l, nil
		}
	}
	return l, err
}

// Write implements io.Writer. If the file has been deleted, Write reopens it, because lines written
// to a deleted file would use disk space without being readable.
func (l *logFile) Write(p []byte) (int, error) {
	f := l.f.Load()
	if f == nil || removed(f) {
		if err := l.reopen(); err != nil {
			return 0, err
		}
		f = l.f.Load()
	}
	n, err := f.Write(p)
	// Retry if the file was rotated concurrently.
	if n == 0 && errors.Is(err, os.ErrClosed) && l.f.Load() != f {
		return l.Write(p)
	}
	return n, err
}

// removed reports whether the open file has been unlinked.
func removed(f *os.File) bool {
	info, err := f.Stat()
	if err != nil {
		return false
	}
	at, ok := info.Sys().(*syscall.Stat_t)
	return ok && at.Nlink == 0
}

func (l *logFile) reopen() error {
	mode := os.O_CREATE | os.O_APPEND | os.O_WRONLY
	if info, err := os.Stat(l.path); err == nil && info.Mode()&os.ModeNamedPipe != 0 {
		mode = os.O_RDWR // O_WRONLY would block until the pipe has a reader
	}
	f, err := safepath.OpenFile(l.path, mode, 0o640)
	if err != nil {
		return err
	}
	_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // on error, a crash is only reported on standard error
	if old := l.f.Swap(f); old != nil {
		_ = old.Close() // log output is best effort
	}
	return nil
}

func (l *logFile) close() {
	if f := l.f.Load(); f != nil {
		_ = f.Close() // log output is best effort
	}
}
