package scenario

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// clockScenarios returns the scenarios for the time in the log.
func clockScenarios() []Scenario {
	nodes := func(count int) func(*config.Options) {
		return func(o *config.Options) {
			o.Nodes = count
			o.WallClocks = true
		}
	}
	return []Scenario{
		{Name: "clock-jump", About: "the master's clock jumps by a year and the cluster restarts: stamps stay true, and that node reports its clock",
			Bug: "own-clock-believed", script: runClockJump, opts: nodes(3)},
		{Name: "clock-jump-pair", About: "one of two clocks jumps by a year and the cluster restarts: stamps stay true",
			Bug: "own-clock-believed", script: runClockJump, opts: nodes(2)},
	}
}

// runClockJump relies on the log-time check for the accuracy of each timestamp.
func runClockJump(s *stage.Stage) string {
	const year = 365 * 24 * time.Hour
	wrong := s.Boot()
	if wrong == nil {
		return ""
	}
	writer := s.Writer(1, 0)
	s.Wait(10)
	for _, ahead := range []time.Duration{year, -year, 0} {
		wrong.JumpClock(ahead)
		s.Wait(20)
		if !s.OK() {
			return ""
		}
		for _, n := range s.Nodes {
			if note := advice.Clock(new(s.Status(n).Clock)).String(); (note != "") != (n == wrong && ahead != 0) {
				s.Failf("while the clock of n%d is %v ahead, n%d reports %q", wrong.Seat, ahead, n.Seat, note)
			}
		}
		for _, n := range s.Nodes {
			s.Restart(n)
		}
		s.Wait(40)
	}
	if !s.OK() {
		return ""
	}
	age := core.WallTimeOf(s.TrueTime()).Sub(wrong.Machine.LogState().Clock.Time)
	if age > s.Opts.Lease {
		s.Failf("the newest stamp is %v old although a client is writing", age)
	}
	writer.Stopped = true
	s.Converge()
	return fmt.Sprintf("acknowledged=%d", len(writer.Acked))
}
