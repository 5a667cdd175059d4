package sys

import "golang.org/x/sys/unix"

// bootClockID counts sleep on macOS. Go's own monotonic clock doesn't: it is CLOCK_UPTIME_RAW.
const bootClockID = unix.CLOCK_MONOTONIC_RAW
