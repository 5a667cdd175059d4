package sys

import "golang.org/x/sys/unix"

// bootClockID selects a clock that, unlike CLOCK_MONOTONIC, includes the time spent suspended.
const bootClockID = unix.CLOCK_BOOTTIME
