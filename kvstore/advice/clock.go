package advice

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
)

// Clock describes a wall clock that differs too much from the time of the log. It returns the zero value if the
// clock is within replica.MaxClockSkew.
func Clock(s *replica.ClockStatus) remedy.Message {
	if !s.Skewed() {
		return remedy.Message{}
	}
	direction := "ahead of"
	if s.Skew < 0 {
		direction = "behind"
	}
	return remedy.Message{
		Problem: fmt.Sprintf("this node's clock is %v %s the time of the log, which backups use",
			s.Skew.Abs().Round(time.Second), direction),
		Next: remedy.Do("correct the clock, for example with NTP. If the clock is right, %s", ifClockIsRight(s))}
}

// ifClockIsRight returns the next step for a node whose clock is right although it is skewed.
func ifClockIsRight(s *replica.ClockStatus) remedy.Step {
	next := remedy.Do("the log adopts it after %d minutes", int(replica.ClockProbation/time.Minute))
	if s.Skew < 0 {
		next = remedy.Do("wait until it has caught up with the log, or lower the time of the log with %s", Recover())
	}
	if s.OnlyVoter {
		return next
	}
	return remedy.Do("check the clocks of the other nodes. If they are right too, %s", next)
}
