package serve

import (
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/internal/nodelog"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

// unblockCrashOutput makes file descriptor 2 non-blocking, and returns a blocking duplicate of
// standard error for all other output. The Go runtime writes crash reports directly to descriptor
// 2, so a full pipe would otherwise keep a crashed process from exiting.
func unblockCrashOutput(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	if !ok || f.Fd() != 2 {
		return w
	}
	own, err := unix.FcntlInt(2, unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return w
	}
	// Reopen the file instead of setting O_NONBLOCK on it, because the flag would also affect other
	// processes that share the open file. A socket cannot be reopened and remains blocking.
	if nonblocking, err := unix.Open("/proc/self/fd/2", unix.O_WRONLY|unix.O_APPEND|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Dup2(nonblocking, 2) // cannot fail, because both descriptors are open
		_ = unix.Close(nonblocking)   // descriptor 2 keeps the file open
	}
	return os.NewFile(uintptr(own), f.Name())
}

// SpoolOutputs replaces standard output and standard error with asynchronous buffers, so that a
// slow or closed reader cannot block or kill the process. The returned function flushes the
// buffers.
func SpoolOutputs(a *term.App) (flush func()) {
	// By default, writing to a closed pipe kills the process (SIGPIPE), and writing to a terminal
	// from the background may suspend it (SIGTTOU).
	signal.Ignore(syscall.SIGPIPE, syscall.SIGTTOU)
	out := nodelog.NewSpool(a.Stdout)
	errw := nodelog.NewSpool(unblockCrashOutput(a.Stderr))
	a.Stdout = out
	a.Stderr = errw
	log.SetOutput(errw) // used by standard library servers such as net/http
	return func() { nodelog.CloseSpools(out, errw) }
}
