package nodelog

import (
	"errors"
	"os"
	"runtime/debug"
	"sync/atomic"
	"syscall"
)

// logFile is a file that lines are appended to.
type logFile struct {
	path string
	f    atomic.Pointer[os.File] // nil: it could not be opened yet
}

// openLogFile opens a file, or says what is wrong with its path. A full or failing disk doesn't
// prevent the start: lines are dropped until it recovers.
func openLogFile(path string) (*logFile, error) {
	l := &logFile{path: path}
	err := l.reopen()
	for _, ill := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO} {
		if errors.Is(err, ill) {
			return l, nil
		}
	}
	return l, err
}

// Write implements io.Writer. It reopens a file that was removed, in which lines would be
// unreadable and still use disk space.
func (l *logFile) Write(p []byte) (int, error) {
	f := l.f.Load()
	if f == nil || removed(f) {
		if err := l.reopen(); err != nil {
			return 0, err
		}
		f = l.f.Load()
	}
	n, err := f.Write(p)
	if n == 0 && errors.Is(err, os.ErrClosed) && l.f.Load() != f { // it was rotated just now
		return l.Write(p)
	}
	return n, err
}

// removed reports whether a file has no name any more.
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
	f, err := os.OpenFile(l.path, mode, 0o640)
	if err != nil {
		return err
	}
	_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // without it a crash is on standard error only
	if old := l.f.Swap(f); old != nil {
		_ = old.Close() // lines only: what was written was written
	}
	return nil
}

func (l *logFile) close() {
	if f := l.f.Load(); f != nil {
		_ = f.Close() // as above
	}
}
