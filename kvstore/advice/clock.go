package advice

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/replica"
)

// Clock describes a wall clock that differs too much from the time of the log. It returns "" if the
// clock is within replica.MaxClockSkew.
func Clock(s *replica.ClockStatus) string {
	if !s.Skewed() {
		return ""
	}
	direction := "ahead of"
	if s.Skew < 0 {
		direction = "behind"
	}
	return fmt.Sprintf("this node's clock is %v %s the time of the log, which backups use. Next: correct the clock, "+
		"for example with NTP. If the clock is right, %s",
		s.Skew.Abs().Round(time.Second), direction, ifClockIsRight(s))
}

// ifClockIsRight returns the next step for a node whose clock is right although it is skewed.
func ifClockIsRight(s *replica.ClockStatus) string {
	next := fmt.Sprintf("the log adopts it after %d minutes", int(replica.ClockProbation/time.Minute))
	if s.Skew < 0 {
		next = "wait until it has caught up with the log, or lower the time of the log with arakoon cluster recover"
	}
	if s.OnlyVoter {
		return next
	}
	return "check the clocks of the other nodes. If they are right too, " + next
}
