package main

import (
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// unblockCrashOutput lets a process that crashes end even if nobody takes what it has to say: the
// runtime writes that to descriptor 2 itself, and would wait. It returns standard error for
// everybody else.
func unblockCrashOutput(w io.Writer) io.Writer {
	f, ok := w.(*os.File)
	if !ok || f.Fd() != 2 {
		return w
	}
	own, err := unix.FcntlInt(2, unix.F_DUPFD_CLOEXEC, 3)
	if err != nil {
		return w
	}
	// Opened anew, so that it is like this for nobody else who has it. A socket can't be,
	// and stays as it is.
	if loose, err := unix.Open("/proc/self/fd/2", unix.O_WRONLY|unix.O_APPEND|unix.O_NONBLOCK|unix.O_NOCTTY|unix.O_CLOEXEC, 0); err == nil {
		_ = unix.Dup3(loose, 2, 0) // it can't fail for descriptors that are open
		_ = unix.Close(loose)      // 2 has it
	}
	return os.NewFile(uintptr(own), f.Name())
}
