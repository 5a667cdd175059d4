package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// watchScenarios returns the scenarios for clients that watch a key prefix.
func watchScenarios() []Scenario {
	return []Scenario{
		{Name: "watcher-moves", About: "a watcher fails over from a partitioned node and then from a crashed node without missing a change", Bug: "watch-without-master", script: runWatcherMoves},
	}
}

func runWatcherMoves(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	follower := s.Others(m)[0]
	group := sim.WatchersOf(s.World)
	watcher := group.Add("w")
	watcher.Prefer = follower
	s.Until("the watcher has the initial contents", 10, func() bool { return watcher.Resets > 0 && watcher.Node() == follower })
	wr := s.Writer(1, 0)
	s.Wait(3)
	cut := s.CutOff(follower)
	watcher.Prefer = m
	s.Until("the watcher is at the master", 20, func() bool { return watcher.Node() == m })
	s.EndCut(cut)
	s.Wait(5)
	s.Crash(m)
	s.Master(50)
	s.Wait(3)
	wr.Stopped = true
	// A connection with tiny messages takes several lease periods to deliver a backlog.
	s.Until("the watcher has all updates", 150, func() bool {
		n := s.Serving()
		return n != nil && watcher.Token.Instance == uint64(s.Status(n).Last)
	})
	s.Report(group.Violation)
	if watcher.Resets != 1 || watcher.Changes < len(wr.Acked) {
		s.Failf("the watcher received the full contents %d times, and %d changes for %d updates", watcher.Resets, watcher.Changes, len(wr.Acked))
	}
	return fmt.Sprintf("changes=%d nodes=%d", watcher.Changes, watcher.Connections)
}
