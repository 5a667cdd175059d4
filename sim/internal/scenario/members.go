package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// memberScenarios returns the scenarios in which an operator changes the membership.
func memberScenarios() []Scenario {
	return []Scenario{
		{Name: "replace", About: "the master is replaced while a third node is down, and is switched off as soon as the change completes: updates continue",
			Bug: "done-too-early", script: runReplace, opts: spares(1)},
		{Name: "sleeper", About: "a node is down while both others are replaced: it catches up from nodes that it does not know and forms a majority with one of them",
			Bug: "strangers-refused", script: runSleeper, opts: spares(2)},
		{Name: "removed-returns", About: "a removed node returns with its disk and with an empty one: it gets no data and reports why, until it is added again",
			Bug: "removed-still-fed", script: runRemovedReturns, opts: spares(0)},
		{Name: "pending-change", About: "a change is chosen but not yet in effect: one node receives it in a snapshot, all nodes lose power, and it takes effect at its boundary",
			Bug: "roll-not-in-snapshot", script: runPendingChange, opts: func(o *config.Options) {
				spares(1)(o)
				o.MaxEntries = 4
				o.FreezeEntries = 1
				o.Retain = 0
				o.Hold = 1
			}},
		{Name: "site-moved", About: "a lost datacentre is waived, replaced and later rebuilt under its old name: each datacentre is required as soon as it has a voter",
			Bug: "waiver-outlives-site", script: runSiteMoved, opts: func(o *config.Options) {
				o.Nodes = 4
				o.Learners = core.SeatSet(0).With(2)
				o.Addresses = true
				o.Datacentres = 3
				o.Rule = core.RuleLocality.String()
			}},
	}
}

// spares returns a function that enables node addresses in the options and adds the given number of
// spare machines.
func spares(machines int) func(*config.Options) {
	return func(o *config.Options) {
		o.Addresses = true
		o.AddSpares(machines)
	}
}

// changeMembers submits a membership change and waits until it completes. If the change removes a
// machine, that machine is switched off before changeMembers returns.
func changeMembers(s *stage.Stage, o *cluster.MemberChange) {
	s.ChangeMembers(o)
	awaitChange(s, o)
}

func awaitChange(s *stage.Stage, o *cluster.MemberChange) {
	if s.Until(o.String(), 100, func() bool { return s.Nemesis.PendingChange == nil }) && !o.Done {
		s.Failf("%s was refused: %s", o, o.Reason)
	}
}

// runReplace replaces the master while another voter is down. The master's links are slow, so that
// the operator polls several times before the change takes effect.
func runReplace(s *stage.Stage) string {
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
	if awaitProgress(s, wr, "the old master was switched off") && (wr.Unknown > 0 || wr.LongestGap > s.Lease(10)) {
		s.Failf("%d outcomes are unknown, and updates paused for %s", wr.Unknown, cluster.FormatTime(wr.LongestGap))
	}
	return fmt.Sprintf("longest_gap=%s %s", cluster.FormatTime(wr.LongestGap), verifyConverged(s, wr))
}

// runSleeper replaces two voters while the third is down. When the third returns, there is no
// master, and the only other running node is a learner according to its configuration file. The two
// must still form a majority.
func runSleeper(s *stage.Stage) string {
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

// runRemovedReturns removes a voter while it is down, so that its own log never shows the removal.
// The configuration files of all nodes still list it.
func runRemovedReturns(s *stage.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	n := s.Others(s.Serving())[0]
	s.Crash(n)
	changeMembers(s, n.NewMemberChange(core.MemberOpRemove, nil))
	reportsRemoval := func() bool { return n.Up && n.Replica != nil && s.Status(n).WasRemoved }
	n.Off = false
	s.StartNode(n)
	s.Wait(30)
	s.Until("the node reporting its removal", 30, reportsRemoval)
	s.WipeDisk(n)
	s.StartNode(n)
	s.Wait(30)
	s.Until("the wiped node reporting its removal", 30, reportsRemoval)
	changeMembers(s, n.NewMemberChange(core.MemberOpAdd, nil))
	awaitVote(s, n)
	return verifyConverged(s, wr)
}

// runPendingChange tests snapshots and power loss while a membership change is chosen but not yet
// in effect. All no-ops are dropped, so that the log does not reach the instance at which the new
// voters take over. Every update triggers a checkpoint, and some updates are in flight after the
// change.
func runPendingChange(s *stage.Stage) string {
	wr := bootWithLoad(s)
	g := s.Truth.Log
	if wr == nil {
		return ""
	}
	m := s.Serving()
	old, blank := s.Others(m)[0], s.Others(m)[1]
	s.Wait(30) // wait for the nodes to remove old log entries
	s.Net.Drop = holdBoundary(s, m)
	o := s.Nodes[3].NewMemberChange(core.MemberOpReplace, old)
	s.ChangeMembers(o)
	s.Until("the change is chosen", 50, g.Changing)
	s.Wait(2)
	s.WipeDisk(blank)
	s.StartNode(blank)
	s.Until("a snapshot", 30, func() bool { return blank.Ledger.InStore > 0 })
	snapshot := blank.Ledger.InStore
	c := g.Newest()
	if s.OK() && (snapshot < c.At || g.Prefix+1 >= c.From) {
		s.Failf("the snapshot is at instance %d with %d instances chosen, but both should be within the pending change from %d to %d", snapshot, g.Prefix, c.At, c.From)
	}
	s.Kill(true, s.Nodes...)
	s.Net.Drop = nil
	awaitChange(s, o)
	awaitVote(s, blank)
	return fmt.Sprintf("change=%d snapshot=%d boundary=%d %s", c.At, snapshot, c.From, verifyConverged(s, wr))
}

// holdBoundary returns a network filter that keeps a membership change from taking effect, by
// dropping Accept messages that end in a no-op. The filter also sends the master an update right
// after each membership entry.
func holdBoundary(s *stage.Stage, master *cluster.Node) func(_, _ core.Seat, _ core.Message) bool {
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

// runSiteMoved replaces datacentre dc1 with dc2, and then dc2 with a rebuilt dc1. Nodes n0 and n3
// are in dc0, n1 is in dc1, and the spare n2 is in dc2.
func runSiteMoved(s *stage.Stage) string {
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
	awaitProgress(s, wr, "dc2 was switched off")
	expectBlockedWithout(s, wr, west)
	return verifyConverged(s, wr)
}
