package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// roleScenarios returns the scenario for leadership transfer. Those for the other roles are files.
func roleScenarios() []Scenario {
	return []Scenario{
		{Name: "hand-over", About: "6 leadership transfers and 6 clean shutdowns of the master under load: updates pause for only a few syncs, and no read uses an old lease",
			Bug: "handover-keeps-lease", script: runHandOver, opts: func(o *config.Options) {
				o.LeaseReads = true
				o.FreezeEntries = 100
				o.Retain = 0
				o.Hold = 1
			}},
	}
}

// runHandOver alternates between leadership transfers and clean shutdowns of the master. It
// measures the longest gap between two acknowledged updates around each change.
func runHandOver(s *stage.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	wr.PollsPerLease = 200
	s.Wait(10)
	var gaps [2]int64
	for round := range 12 {
		m := s.Serving()
		if m == nil {
			s.Failf("there is no master before change %d", round)
			break
		}
		refused := ""
		wr.LongestGap = 0
		if round%2 == 0 {
			s.SendAdmin(m, cluster.HandOver(""), func(r *cluster.Request) { refused = r.Refused })
		} else {
			m.StopCleanly()
		}
		s.Until("another master", 10, func() bool { n := s.Serving(); return n != nil && n != m || refused != "" })
		if refused != "" {
			s.Failf("leadership transfer was refused: %s", refused)
		}
		s.Wait(int64(5 + round%2*10)) // after a shutdown, also wait for the node to restart
		gaps[round%2] = max(gaps[round%2], wr.LongestGap)
	}
	most := s.Lease(1)
	if s.OK() && (gaps[0] > most || gaps[1] > most) {
		s.Failf("updates paused for up to %s during a leadership transfer and %s during a shutdown", cluster.FormatTime(gaps[0]), cluster.FormatTime(gaps[1]))
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("longest_gap=%s at_stops=%s commits=%d unknown=%d", cluster.FormatTime(gaps[0]), cluster.FormatTime(gaps[1]), len(wr.Acked), wr.Unknown)
}
