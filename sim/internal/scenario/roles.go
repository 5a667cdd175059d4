package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// roleScenarios returns the scenarios for forced and preferred masters, witnesses, learners and
// leadership transfer.
func roleScenarios() []Scenario {
	only := func(set *core.SeatSet, seats ...core.Seat) {
		for _, s := range seats {
			*set = set.With(s)
		}
	}
	return []Scenario{
		{Name: "forced", About: "only the forced master is elected: there is no master while it is down, and it is re-elected when it returns", Bug: "forced-ignored",
			script: runForced, opts: func(o *config.Options) { only(&o.Masters, 1) }},
		{Name: "preferred", About: "a preferred node takes over by leadership transfer once it is back and stable, and two preferred nodes do not alternate",
			Bug: "preferred-thrashes", script: runPreferred, opts: func(o *config.Options) { only(&o.Preferred, 1, 2) }},
		{Name: "witness", About: "a witness's vote lets the other data node become master with all acknowledged updates, and the witness is never master",
			Bug: "witness-stands", script: runWitness, opts: func(o *config.Options) { only(&o.Witnesses, 2) }},
		{Name: "learner", About: "a learner catches up after an absence but has no vote: one voter and a learner cannot commit",
			Bug: "no-catch-up", script: runLearner, opts: func(o *config.Options) { o.Nodes = 4; only(&o.Learners, 3) }},
		{Name: "hand-over", About: "6 leadership transfers and 6 clean shutdowns of the master under load: updates pause for only a few syncs, and no read uses an old lease",
			Bug: "handover-keeps-lease", script: runHandOver, opts: func(o *config.Options) {
				o.LeaseReads = true
				o.FreezeEntries = 100
				o.Retain = 0
				o.Hold = 1
			}},
	}
}

func runForced(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	s.Wait(5)
	if m.Seat != 1 {
		s.Failf("n%d is master, but only n1 is eligible", m.Seat)
	}
	s.Crash(m)
	others := 0
	for range 60 {
		s.Wait(1)
		if n := s.Serving(); n != nil && n != m {
			others++
		}
	}
	if others > 0 {
		s.Failf("another node was master for %d tenths of a lease period", others)
	}
	back := s.Now
	s.StartNode(m)
	s.Until("the forced master leads again", 40, func() bool { return s.Serving() == m })
	took := s.Now - back
	s.Wait(5)
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("led_without_it=%d leads_again_after=%s commits=%d", others, cluster.FormatTime(took), len(wr.Acked))
}

func runLearner(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	l := s.Nodes[3]
	wr := s.Writer(1, 0)
	s.Wait(5)
	s.Crash(l)
	s.Wait(10)
	missed := s.Truth.Log.Prefix - s.Truth.Applies.Last[l.Seat]
	s.StartNode(l)
	s.Until("the learner has caught up", 30, func() bool {
		return l.Up && l.Replica != nil && s.Status(l).Commit+5 >= s.Truth.Log.Prefix
	})
	if s.Status(l).Voter {
		s.Failf("the learner reports that it is a voter")
	}
	voters := s.Others(m, l)
	for _, n := range voters {
		s.Crash(n)
	}
	s.Wait(1)
	before := s.Truth.Log.Prefix
	s.Wait(20)
	alone := s.Truth.Log.Prefix - before
	if alone > 0 {
		s.Failf("%d instances were chosen with one voter and a learner", alone)
	}
	for _, n := range voters {
		s.StartNode(n)
	}
	s.Until("there is a master again", 40, func() bool { return s.Serving() != nil })
	s.Wait(5)
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("missed=%d chosen_without_majority=%d commits=%d", missed, alone, len(wr.Acked))
}

// runPreferred crashes both preferred nodes and restarts them one after the other. A preferred node
// must take over, and leadership must then stay with it.
func runPreferred(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	wr.PollsPerLease = 20
	s.Wait(60)
	first := s.Serving()
	if first == nil || !s.Opts.Preferred.Has(first.Seat) {
		s.Failf("no preferred node is master six lease periods after the start")
		return ""
	}
	s.Crash(s.Nodes[1])
	s.Until("the other preferred node", 60, func() bool { n := s.Serving(); return n != nil && n.Seat == 2 })
	s.Crash(s.Nodes[2])
	s.StartNode(s.Nodes[1])
	s.Until("n0, or n1 when it is ready", 80, func() bool { n := s.Serving(); return n != nil && n.Seat != 2 })
	s.Until("n1", 80, func() bool { n := s.Serving(); return n != nil && n.Seat == 1 })
	s.StartNode(s.Nodes[2])
	changes := len(s.Leaders(150)) - 1
	if changes > 0 {
		s.Failf("with both preferred nodes up the master changed %d times in 15 lease periods", changes)
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("changes=%d commits=%d", changes, len(wr.Acked))
}

// runWitness partitions one data node while the master and the witness n2 acknowledge updates. It
// then crashes the master. The lagging data node must become master without losing those updates.
func runWitness(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	witness := s.Nodes[2]
	wr := s.Writer(1, 0)
	s.Wait(5)
	led, changes := 0, 0
	for range 6 {
		m := s.Serving()
		if m == nil {
			break
		}
		other := s.Others(m, witness)[0]
		c := s.CutOff(other)
		s.Wait(10)
		s.Crash(m)
		s.Net.End(c)
		s.Until("the other data node leads", 60, func() bool {
			if n := s.Serving(); n == witness {
				led++
			}
			return s.Serving() == other || led > 0
		})
		if led > 0 {
			s.Failf("the witness became master")
			return ""
		}
		changes++
		s.Wait(3)
		s.StartNode(m)
		s.Wait(10)
	}
	for _, n := range s.Others(witness) {
		if !s.OK() || n.Machine == nil {
			break
		}
		if lost := wr.Lost(n); len(lost) > 1 { // the latest update may not be applied yet
			s.Failf("n%d is missing the acknowledged keys %v", n.Seat, lost)
		}
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("changes=%d witness_led=%d commits=%d", changes, led, len(wr.Acked))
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
