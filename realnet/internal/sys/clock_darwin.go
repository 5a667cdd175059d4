package sys

import "golang.org/x/sys/unix"

// bootClockID selects a clock that includes the time spent asleep. Go's own monotonic clock on
// macOS, CLOCK_UPTIME_RAW, does not include it.
const bootClockID = unix.CLOCK_MONOTONIC_RAW
