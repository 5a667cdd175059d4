package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// memberScenarios are about an operator's changes of members.
func memberScenarios() []Scenario {
	return []Scenario{
		{Name: "replace", About: "the master is replaced while a third node is down, and switched off at the very \"done\": updates go on",
			Bug: "done-too-early", script: runReplace, opts: spares(1)},
		{Name: "sleeper", About: "a node is down while both others are replaced: it learns from strangers, and makes a majority with one",
			Bug: "strangers-refused", script: runSleeper, opts: spares(2)},
		{Name: "pending-change", About: "a change is chosen and not in force: one node gets it in a snapshot, then all lose power, and it counts at its boundary",
			Bug: "roll-not-in-snapshot", script: runPendingChange, opts: func(o *config.Options) {
				spares(1)(o)
				o.MaxEntries = 4
				o.FreezeEntries = 1
				o.Retain = 0
				o.Hold = 1
			}},
		{Name: "site-moved", About: "a lost datacentre is waived and replaced by another, later rebuilt under its name: each counts from its first voter on",
			Bug: "waiver-outlives-site", script: runSiteMoved, opts: func(o *config.Options) {
				o.Nodes, o.Learners, o.Addresses = 4, core.SeatSet(0).With(2), true
				o.Datacentres, o.Rule = 3, core.RuleLocality.String()
			}},
	}
}

// spares are the options of three voters with addresses, and so many machines beside them.
func spares(machines int) func(*config.Options) {
	return func(o *config.Options) {
		o.Addresses = true
		o.AddSpares(machines)
	}
}

// change gives an order and waits until it is done; a machine that leaves is off by then.
func changeMembers(s *sim.Stage, o *cluster.MemberChange) {
	s.ChangeMembers(o)
	awaitChange(s, o)
}

func awaitChange(s *sim.Stage, o *cluster.MemberChange) {
	if s.Until(o.String(), 100, func() bool { return s.Nemesis.PendingChange == nil }) && !o.Done {
		s.Failf("%s is refused: %s", o, o.Reason)
	}
}

// runReplace: the links are slow, so that the operator asks several times on the way to the boundary.
func runReplace(s *sim.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	old := s.Serving()
	s.Crash(s.Others(old)[0])
	for to := range s.Nodes {
		s.Net.Extra[old.Seat][to] = s.Lease(1)
	}
	changeMembers(s, s.Nodes[3].NewMemberChange(core.MemberOpReplace, old))
	if awaitProgress(s, wr, "the old master is off") && (wr.Unknown > 0 || wr.LongestGap > s.Lease(10)) {
		s.Failf("%d outcomes are unknown, and updates paused for %s", wr.Unknown, cluster.FormatTime(wr.LongestGap))
	}
	return fmt.Sprintf("longest_gap=%s %s", cluster.FormatTime(wr.LongestGap), verifyConverged(s, wr))
}

// runSleeper: nobody leads when it is back, and the only other node that is up is a learner by its file.
func runSleeper(s *sim.Stage) string {
	wr := bootWithLoad(s)
	sleeper := s.Nodes[0]
	if wr == nil {
		return ""
	}
	s.Crash(sleeper)
	changeMembers(s, s.Nodes[3].NewMemberChange(core.MemberOpReplace, s.Nodes[1]))
	changeMembers(s, s.Nodes[4].NewMemberChange(core.MemberOpReplace, s.Nodes[2]))
	s.Crash(s.Nodes[3])
	s.Wait(40)
	back := s.Now
	s.StartNode(sleeper)
	awaitProgress(s, wr, "the sleeper's return")
	took := s.Now - back
	return fmt.Sprintf("updates_after=%s %s", cluster.FormatTime(took), verifyConverged(s, wr))
}

// runPendingChange: no no-op passes, so that the cluster stays before the boundary. Every update is a freeze
// point, and some are in flight behind the change.
func runPendingChange(s *sim.Stage) string {
	wr := bootWithLoad(s)
	g := s.Truth.Ghost
	if wr == nil {
		return ""
	}
	m := s.Serving()
	old, blank := s.Others(m)[0], s.Others(m)[1]
	s.Wait(30) // the logs no longer begin at the first instance
	s.Net.Drop = holdBoundary(s, m)
	o := s.Nodes[3].NewMemberChange(core.MemberOpReplace, old)
	s.ChangeMembers(o)
	s.Until("a change that is chosen", 50, g.Changing)
	s.Wait(2)
	s.WipeDisk(blank)
	s.StartNode(blank)
	s.Until("a snapshot", 30, func() bool { return blank.Ledger.InStore > 0 })
	snapshot, c := blank.Ledger.InStore, g.Newest()
	if s.OK() && (snapshot < c.At || g.Prefix+1 >= c.From) {
		s.Failf("a snapshot of instance %d, %d chosen: the change is pending from %d to %d", snapshot, g.Prefix, c.At, c.From)
	}
	s.Kill(true, s.Nodes...)
	s.Net.Drop = nil
	awaitChange(s, o)
	awaitVote(s, blank)
	return fmt.Sprintf("change=%d snapshot=%d boundary=%d %s", c.At, snapshot, c.From, verifyConverged(s, wr))
}

// holdBoundary drops all no-ops, and has a master propose an update right behind each entry about members.
func holdBoundary(s *sim.Stage, master *cluster.Node) func(_, _ core.Seat, _ core.Message) bool {
	return func(_, _ core.Seat, msg core.Message) bool {
		m, ok := msg.(*core.Accept)
		if !ok || len(m.Values) == 0 {
			return false
		}
		if m.Values[0].Kind() == core.KindMembers {
			s.Write(master, nil)
		}
		return m.Values[len(m.Values)-1].Kind() == core.KindNoop
	}
}

// runSiteMoved: n0 and n3 stand in dc0, n1 in dc1, and the spare n2 in dc2.
func runSiteMoved(s *sim.Stage) string {
	wr := bootWithLoad(s)
	west := s.Nodes[1]
	north := s.Nodes[2]
	if wr == nil {
		return ""
	}
	s.WipeDisk(west)
	s.RetryAdmin("waive dc1", cluster.Waive("dc1", true), 80)
	changeMembers(s, north.NewMemberChange(core.MemberOpReplace, west))
	expectBlockedWithout(s, wr, north)
	changeMembers(s, west.NewMemberChange(core.MemberOpReplace, north))
	awaitProgress(s, wr, "dc2 is switched off")
	expectBlockedWithout(s, wr, west)
	return verifyConverged(s, wr)
}
