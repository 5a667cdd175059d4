package sys

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core"
)

// BootClock reads a monotonic clock that goes on while the machine is
// suspended. With a clock that stops then, a master that wakes up would believe
// in a lease that its peers have long given to somebody else.
func BootClock() core.Time {
	var ts unix.Timespec
	if err := unix.ClockGettime(bootClockID, &ts); err != nil {
		panic(fmt.Sprintf("realnet: the monotonic clock: %v", err))
	}
	return core.Time(ts.Nano())
}
