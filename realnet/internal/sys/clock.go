package sys

import (
	"fmt"

	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/core"
)

// BootClock reads a monotonic clock that keeps running while the machine is suspended. If the clock
// stopped during suspension, a master could resume and serve reads under a lease that its peers had
// already granted to another node.
func BootClock() core.Time {
	var ts unix.Timespec
	if err := unix.ClockGettime(bootClockID, &ts); err != nil {
		panic(fmt.Sprintf("realnet: cannot read the monotonic clock: %v", err))
	}
	return core.Time(ts.Nano())
}
