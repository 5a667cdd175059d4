package sys

import "golang.org/x/sys/unix"

// bootClockID counts the time of a suspension, which CLOCK_MONOTONIC leaves out.
const bootClockID = unix.CLOCK_BOOTTIME
