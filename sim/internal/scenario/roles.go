package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// roleScenarios are about who may lead, and who should.
func roleScenarios() []Scenario {
	only := func(set *core.SeatSet, seats ...core.Seat) {
		for _, s := range seats {
			*set = set.With(s)
		}
	}
	return []Scenario{
		{Name: "forced", About: "only the forced master leads: without it nobody does, and it leads again when it is back", Bug: "forced-ignored",
			play: playForced, opts: func(o *config.Options) { only(&o.Masters, 1) }},
		{Name: "preferred", About: "a preferred node takes over by hand-over once it is back and stable; two of them don't hand it to and fro",
			Bug: "preferred-thrashes", play: playPreferred, opts: func(o *config.Options) { only(&o.Preferred, 1, 2) }},
		{Name: "witness", About: "a witness's vote lets the other data node lead with everything acknowledged; it never leads itself",
			Bug: "witness-stands", play: playWitness, opts: func(o *config.Options) { only(&o.Witnesses, 2) }},
		{Name: "learner", About: "a learner has all that is chosen, also after an absence, and counts for nothing: beside one voter nothing is chosen",
			Bug: "no-catch-up", play: playLearner, opts: func(o *config.Options) { o.Nodes = 4; only(&o.Learners, 3) }},
		{Name: "hand-over", About: "6 hand-overs and 6 clean stops of the master under load: no pause but a few syncs, no read from an old lease",
			Bug: "handover-keeps-lease", play: playHandOver, opts: func(o *config.Options) {
				o.FreezeEntries = 100
				o.Retain = 0
				o.Hold = 1
			}},
	}
}

func playForced(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	s.Wait(5)
	if m.Seat != 1 {
		s.Wrong("n%d leads, only n1 may", m.Seat)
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
		s.Wrong("somebody else led for %d tenths of a lease", others)
	}
	back := s.Now
	s.ComeBack(m)
	s.Until("the forced master leads again", 40, func() bool { return s.Serving() == m })
	took := s.Now - back
	s.Wait(5)
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("led_without_it=%d leads_again_after=%s commits=%d", others, cluster.Stamp(took), len(wr.Acked))
}

func playLearner(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	l, wr := s.Nodes[3], s.Writer(1, 0)
	s.Wait(5)
	s.Crash(l)
	s.Wait(10)
	missed := s.Truth.Ghost.Prefix - s.Truth.Applies.Last[l.Seat]
	s.ComeBack(l)
	s.Until("the learner has caught up", 30, func() bool {
		return l.Up && l.Replica != nil && s.Status(l).Commit+5 >= s.Truth.Ghost.Prefix
	})
	if s.Status(l).Voter {
		s.Wrong("the learner says that it votes")
	}
	voters := s.Others(m, l)
	for _, n := range voters {
		s.Crash(n)
	}
	s.Wait(1)
	before := s.Truth.Ghost.Prefix
	s.Wait(20)
	alone := s.Truth.Ghost.Prefix - before
	if alone > 0 {
		s.Wrong("%d instances are chosen with one voter and a learner", alone)
	}
	for _, n := range voters {
		s.ComeBack(n)
	}
	s.Until("there is a master again", 40, func() bool { return s.Serving() != nil })
	s.Wait(5)
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("missed=%d chosen_without_majority=%d commits=%d", missed, alone, len(wr.Acked))
}

// playPreferred lets n0 lead, which no file prefers, and then both preferred nodes
// come back.
func playPreferred(s *sim.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	wr.Looks = 20
	s.Wait(60)
	first := s.Serving()
	if first == nil || !s.Opts.Preferred.Has(first.Seat) {
		s.Wrong("six lease periods after the start no preferred node leads")
		return ""
	}
	s.Crash(s.Nodes[1])
	s.Until("the other preferred node", 60, func() bool { n := s.Serving(); return n != nil && n.Seat == 2 })
	s.Crash(s.Nodes[2])
	s.ComeBack(s.Nodes[1])
	s.Until("n0, or n1 when it is ready", 80, func() bool { n := s.Serving(); return n != nil && n.Seat != 2 })
	s.Until("n1", 80, func() bool { n := s.Serving(); return n != nil && n.Seat == 1 })
	s.ComeBack(s.Nodes[2])
	changes := len(s.Leaders(150)) - 1
	if changes > 0 {
		s.Wrong("with both preferred nodes up the master changed %d times in 15 lease periods", changes)
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("changes=%d commits=%d", changes, len(wr.Acked))
}

// playWitness: n2 is the witness. One data node misses what the other and the
// witness acknowledge, and then has to lead.
func playWitness(s *sim.Stage) string {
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
			s.Wrong("the witness leads")
			return ""
		}
		changes++
		s.Wait(3)
		s.ComeBack(m)
		s.Wait(10)
	}
	for _, n := range s.Others(witness) {
		if !s.OK() || n.Machine == nil {
			break
		}
		if lost := wr.Lost(n); len(lost) > 1 { // the last ones may be under way
			s.Wrong("n%d lacks %v", n.Seat, lost)
		}
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("changes=%d witness_led=%d commits=%d", changes, led, len(wr.Acked))
}

// playHandOver measures the longest time between two acknowledged updates around
// each change of the master.
func playHandOver(s *sim.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	wr.Looks = 200
	s.Wait(10)
	var gaps [2]int64
	for round := range 12 {
		m := s.Serving()
		if m == nil {
			s.Wrong("nobody leads before change %d", round)
			break
		}
		refused := ""
		wr.Longest = 0
		if round%2 == 0 {
			s.Give(m, cluster.HandOver(""), func(r *cluster.Request) { refused = r.Refused })
		} else {
			m.StopCleanly()
		}
		s.Until("another master", 10, func() bool { n := s.Serving(); return n != nil && n != m || refused != "" })
		if refused != "" {
			s.Wrong("hand-over refused: %s", refused)
		}
		s.Wait(int64(5 + round%2*10)) // also for the one that stopped to be back
		gaps[round%2] = max(gaps[round%2], wr.Longest)
	}
	most := s.Lease(1)
	if s.OK() && (gaps[0] > most || gaps[1] > most) {
		s.Wrong("up to %s between two updates at a hand-over, %s at a stop", cluster.Stamp(gaps[0]), cluster.Stamp(gaps[1]))
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("longest_gap=%s at_stops=%s commits=%d unknown=%d", cluster.Stamp(gaps[0]), cluster.Stamp(gaps[1]), len(wr.Acked), wr.Unknown)
}
