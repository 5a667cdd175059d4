package scenario

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// withoutCheckpoints returns the options for a cluster that needs every entry after a restart.
func withoutCheckpoints(nodes int) func(*config.Options) {
	return func(o *config.Options) {
		o.Nodes = nodes
		o.MaxEntries = 0
		o.FreezeEntries = 0
		o.Period = 1000
	}
}

// repairScenarios returns the scenarios in which the logs of a majority lose entries.
func repairScenarios() []Scenario {
	return []Scenario{
		{Name: "every-log", About: "every log loses two batches with thousands of entries after them, and the cluster recovers by itself",
			Bug: "loss-unbounded", script: func(s *stage.Stage) string { return runEveryLog(s, 6000) }, opts: withoutCheckpoints(3)},
		{Name: "both-logs", About: "both logs of a cluster of two lose batches near their ends, and the cluster recovers by itself",
			Bug: "loss-unbounded", script: func(s *stage.Stage) string { return runEveryLog(s, 0) }, opts: withoutCheckpoints(2)},
		{Name: "damage-and-members", About: "every log loses batches before, at or after a change of voters, and the new voters recover by themselves",
			Bug: "loss-unbounded", script: runDamageAndMembers, opts: func(o *config.Options) { withoutCheckpoints(3)(o); spares(1)(o) }},
		{Name: "lost-vote", About: "a voter loses the only reachable copy of a chosen entry: the cluster names the instance and waits for the other copy",
			Bug: "lost-is-empty,repaired-too-early", script: runLostVote, opts: withoutCheckpoints(3)},
		{Name: "outranked", About: "a voter loses a chosen entry and its peer holds an older one: the cluster waits instead of using the older entry",
			Bug: "any-report", script: runOutranked, opts: withoutCheckpoints(3)},
	}
}

// idleSeconds is long enough for every log to end with a sync marker, without which corruption of
// the last batch looks like a torn write.
const idleSeconds = 2

func awaitSyncMarkers(s *stage.Stage) { s.RunUntil(s.Now + idleSeconds*1_000_000_000) }

// writeSingly writes updates one after the other, so that each gets its own instance.
func writeSingly(s *stage.Stage, m *cluster.Node, updates int) {
	for range updates {
		r := s.Write(m, nil)
		s.Until("an update", 10, func() bool { return r.Outcome == cluster.Success })
	}
}

func destroy(s *stage.Stage, n *cluster.Node, i core.Instance, batches int) {
	if s.OK() && !n.DestroyBatches(i, batches) {
		s.Failf("%s has no batch with instance %d", n.Name(), i)
	}
}

// runEveryLog destroys different batches in each log, with the given number of further updates after
// them. Every node is restarted once more on its own, so that it has only its rewritten log.
func runEveryLog(s *stage.Stage, after int) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	first := s.Status(m).Commit + 5
	writeSingly(s, m, 40+after)
	awaitSyncMarkers(s)
	for _, n := range s.Nodes {
		s.Crash(n)
	}
	for k, n := range s.Nodes {
		destroy(s, n, first+core.Instance(10*k), 2)
		s.StartNode(n)
		s.Wait(5)
		s.Crash(n)
	}
	start := s.Now
	for _, n := range s.Nodes {
		s.StartNode(n)
	}
	s.Master(60)
	took := s.Now - start
	s.Converge()
	return fmt.Sprintf("master_after=%s", cluster.FormatTime(took))
}

// runDamageAndMembers replaces a voter. One old voter then loses an entry from before the change, the
// other one loses the change itself, and the new voter loses a later entry.
func runDamageAndMembers(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	before := s.Status(m).Commit + 5
	writeSingly(s, m, 20)
	voters := []*cluster.Node{m, s.Others(m)[0], s.Nodes[3]}
	changeMembers(s, s.Nodes[3].NewMemberChange(core.MemberOpReplace, s.Others(m)[1]))
	m = s.Master(40)
	if m == nil {
		return ""
	}
	writeSingly(s, m, 20)
	change := s.Status(m).Members.Instance
	lost := []core.Instance{before, change, s.Status(m).Commit - 10}
	awaitSyncMarkers(s)
	for k, n := range voters {
		s.Crash(n)
		destroy(s, n, lost[k], 2)
	}
	for _, n := range voters {
		s.StartNode(n)
	}
	s.Converge()
	return fmt.Sprintf("lost=%v", lost)
}

// concealCommit keeps the followers from learning that instance i is chosen.
func concealCommit(s *stage.Stage, i core.Instance) {
	s.Net.Drop = func(_, _ core.Seat, msg core.Message) bool {
		switch m := msg.(type) {
		case *core.Accept:
			return m.Commit >= i
		case *core.Heartbeat:
			return m.Commit >= i
		default:
			return false
		}
	}
}

func runLostVote(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	s.Wait(5)
	damaged, absent := s.Others(m)[0], s.Others(m)[1]
	s.Crash(absent)
	concealCommit(s, s.Status(m).Commit+1)
	writeSingly(s, m, 1)
	return expectWaitFor(s, m, damaged, absent)
}

// runOutranked lets a master propose an update that reaches no peer. The next master's barrier is
// chosen in the same instance.
func runOutranked(s *stage.Stage) string {
	old := s.Boot()
	if old == nil {
		return ""
	}
	s.Wait(5)
	concealCommit(s, s.Status(old).Commit+1)
	cut := s.CutOff(old)
	s.Write(old, nil)
	s.Wait(2)
	s.Crash(old)
	s.EndCut(cut)
	if !s.Until("another master", 40, func() bool { return s.Serving() != nil && s.Serving() != old }) {
		return ""
	}
	m := s.Serving()
	return expectWaitFor(s, m, s.Others(m, old)[0], old)
}

// expectWaitFor stops the master m and destroys the damaged node's copy of the last chosen entry,
// which the absent node lacks. It verifies that these two nodes wait for m, and recover with it.
func expectWaitFor(s *stage.Stage, m, damaged, absent *cluster.Node) string {
	lost := s.Status(m).Commit
	s.Crash(m)
	awaitSyncMarkers(s)
	s.Crash(damaged)
	destroy(s, damaged, lost, 1)
	s.Net.Drop = nil
	s.StartNode(damaged)
	s.StartNode(absent)
	s.Wait(1)
	s.Until("a report of the lost instance by both nodes", 100, func() bool {
		return !slices.ContainsFunc([]*cluster.Node{damaged, absent}, func(n *cluster.Node) bool {
			u := s.Status(n).Undecided
			return u == nil || u.Instance != lost || !slices.Equal(u.MayHold, []string{m.Name()})
		})
	})
	s.StartNode(m)
	s.Converge()
	return fmt.Sprintf("instance=%d", lost)
}
