package cli

import (
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/nodelog"
)

// unblockCrashOutput makes descriptor 2 non-blocking. The runtime writes a crash report there
// directly, and a full pipe would keep the crashed process alive. It returns a blocking copy of
// standard error for all other output.
func unblockCrashOutput(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	if !ok || f.Fd() != 2 {
		return w
	}
	own, err := unix.FcntlInt(2, unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return w
	}
	// Reopening keeps O_NONBLOCK from other processes that share the descriptor. A socket can't
	// be reopened, and stays blocking.
	if loose, err := unix.Open("/proc/self/fd/2", unix.O_WRONLY|unix.O_APPEND|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Dup2(loose, 2) // it can't fail for descriptors that are open
		_ = unix.Close(loose)   // 2 has it
	}
	return os.NewFile(uintptr(own), f.Name())
}

// spoolOutputs puts spools before standard output and error, so that neither can block or kill the
// process. flush writes what is left.
func (a *app) spoolOutputs() (flush func()) {
	// A closed pipe would end the process, and a terminal may stop one in the background
	// that writes to it.
	signal.Ignore(syscall.SIGPIPE, syscall.SIGTTOU)
	out := nodelog.NewSpool(a.stdout)
	errw := nodelog.NewSpool(unblockCrashOutput(a.stderr))
	a.stdout = out
	a.stderr = errw
	log.SetOutput(errw) // the standard library's servers write there
	return func() { nodelog.EndSpools(out, errw) }
}
