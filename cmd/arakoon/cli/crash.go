package cli

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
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
