package archive

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// ErrImplausibleTime is wrapped by the error of a replay to a time at which the cluster's clocks
// appear to have been wrong.
var ErrImplausibleTime = errors.New("the times in the log are implausible")

// maxTimeStep is the largest difference between two times that is not taken for a wrong clock. It is
// well above the default of Options.IdlePeriod.
const maxTimeStep = 5 * time.Minute

// timeCheck examines the entries of a replay for signs that their times are wrong near the target.
//
// If most clocks jump ahead, the log follows them, and all later updates get times that are too late.
// A replay to the real time of such an update would stop before it, and pass an older state off as
// the requested one. After the clocks have been corrected, the log advances at half speed, so its
// times stay wrong from the start of the jump until one more length of the jump after its end.
//
// A long step between two times is not always a jump. An idle master writes timestamps, but a cluster
// that is down does not. It elects a master before it continues, so a step across a barrier is accepted.
type timeCheck struct {
	target  Target
	elected bool // a barrier has been seen since the time last advanced
}

// step checks the entry v, which leads from one point to the next. The target must include from.
func (c *timeCheck) step(from, to Point, v core.Value) error {
	t := c.target
	if _, isBarrier := v.Barrier(); isBarrier {
		c.elected = true
	}
	// A target that is exactly the time of an entry was copied from the log.
	if t.Time == 0 || t.Now == 0 || to.Clock.Time == from.Clock.Time || from.Clock.Time == t.Time {
		return nil
	}
	length := to.Clock.Time.Sub(from.Clock.Time)
	jumped := !c.elected && length > maxTimeStep
	c.elected = false
	var problem string
	switch {
	case !t.includes(to) && to.Clock.Time.Sub(t.Now) > maxTimeStep:
		problem = "which is in the future according to this machine's clock"
	case jumped && t.Time.Sub(to.Clock.Time) < length:
		problem = "although the same master was running"
	default:
		return nil
	}
	return fmt.Errorf("%v cannot be restored, because %w: %v is followed by %v, %s. "+
		"Next: find the instance with arakoon backup changes KEY, and pass --to-instance instead of --to-time",
		t, ErrImplausibleTime, from, to, problem)
}
