package osdisk

import (
	"time"

	"golang.org/x/sys/unix"
)

// delayRead imitates the latency of a network disk. It blocks its thread in a system call, as a read
// does. time.Sleep would round the delay up to a millisecond in an idle process.
func delayRead() {
	rest := unix.NsecToTimespec(int64(500 * time.Microsecond))
	for unix.Nanosleep(&rest, &rest) == unix.EINTR {
	}
}
