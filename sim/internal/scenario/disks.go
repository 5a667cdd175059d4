package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// diskScenarios are about voters that lose their disks, and vote again without a command.
func diskScenarios() []Scenario {
	return []Scenario{
		{Name: "readmission", About: "all three disks are lost, one after the other, then all three logs: each node votes again under a new member id",
			Bug: "acked-by-seat", script: runReadmission, opts: spares(0)},
		{Name: "wiped-site", About: "the only voter of a datacentre is wiped: updates go on under a waiver that ends when it votes again",
			Bug: "locality-ignored", script: runWipedSite, opts: func(o *config.Options) { o.Datacentres, o.Rule = 2, core.RuleLocality.String() }},
		{Name: "disk-returns", About: "a disk that is back within two lease periods keeps its vote; one that was replaced meanwhile gets it by command only",
			Bug: "living-voter-replaced", script: runDiskReturns, opts: spares(0)},
	}
}

// begin boots the cluster under a steady load; nil if that fails.
func bootWithLoad(s *sim.Stage) *sim.Writer {
	s.Boot()
	wr := s.Writer(1, 0)
	wr.PollsPerLease = 20
	if !awaitProgress(s, wr, "the start") {
		return nil
	}
	return wr
}

// awaitProgress waits for some more acknowledged updates.
func awaitProgress(s *sim.Stage, wr *sim.Writer, after string) bool {
	before := len(wr.Acked)
	return s.Until("updates after "+after, 40, func() bool { return len(wr.Acked) > before+5 })
}

// end wants the cluster at rest, and every acknowledged update on every voter.
func verifyConverged(s *sim.Stage, wr *sim.Writer) string {
	s.Converge()
	var ids []core.MemberID
	for _, v := range s.Truth.Ghost.Newest().Voters {
		ids = append(ids, v.ID)
		if s.OK() && len(wr.Lost(s.Named(v.Name))) > 0 {
			s.Failf("%s lacks acknowledged updates", v.Name)
		}
	}
	return fmt.Sprintf("member_ids=%v commits=%d", ids, len(wr.Acked))
}

// votes waits until a node's disk is among the voters that choose, and returns how long that took.
func awaitVote(s *sim.Stage, n *cluster.Node) int64 {
	start := s.Now
	s.Until(n.Name()+" votes", 60, func() bool {
		return n.Ledger.Votes() && !s.Truth.Ghost.Changing() && n.Up && s.Status(n).Vote == core.VoteCounts
	})
	return s.Now - start
}

// runReadmission: from the second round on, the node of the round before is needed for a majority.
func runReadmission(s *sim.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	longest := int64(0)
	for _, lose := range []func(*cluster.Node){(*cluster.Node).ReplaceDisk, (*cluster.Node).LoseLog} {
		for _, n := range s.Nodes {
			s.Crash(n)
			lose(n)
			s.StartNode(n)
			longest = max(longest, awaitVote(s, n))
			awaitProgress(s, wr, "a readmission")
		}
	}
	if changes := s.Counts[config.FaultReadmitted]; s.OK() && changes != 6 {
		s.Failf("%d new member ids for 6 losses", changes)
	}
	return fmt.Sprintf("longest_without_vote=%s %s", cluster.FormatTime(longest), verifyConverged(s, wr))
}

func runWipedSite(s *sim.Stage) string {
	wr := bootWithLoad(s)
	n := s.Nodes[1]
	if wr == nil {
		return ""
	}
	s.WipeDisk(n)
	s.StartNode(n)
	if awaitProgress(s, wr, "the loss of dc1's disk") && n.Ledger.Votes() {
		s.Failf("updates waited until n1 voted again")
	}
	awaitVote(s, n)
	gap := wr.LongestGap
	expectBlockedWithout(s, wr, n)
	return fmt.Sprintf("longest_gap=%s %s", cluster.FormatTime(gap), verifyConverged(s, wr))
}

// expectBlockedWithout wants no update acknowledged while the only voter of a datacentre is out of reach.
func expectBlockedWithout(s *sim.Stage, wr *sim.Writer, n *cluster.Node) {
	c := s.CutOff(n)
	s.Wait(1)
	before := len(wr.Acked)
	s.Wait(30)
	if len(wr.Acked) > before {
		s.Failf("%d updates were acknowledged without %s, which counts", len(wr.Acked)-before, s.Opts.Datacentre(n.Seat))
	}
	s.EndCut(c)
	awaitProgress(s, wr, "the return of "+n.Name())
}

func runDiskReturns(s *sim.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	n := s.Others(s.Serving())[0]
	withoutDisk(s, n, 15)
	if s.OK() && s.Counts[config.FaultReadmitted] != 0 {
		s.Failf("a disk has lost its vote after one and a half lease periods")
	}
	withoutDisk(s, n, 40)
	if s.OK() && !n.Retired() {
		s.Failf("a disk that was replaced says: %v", s.Status(n).Vote)
	}
	changeMembers(s, n.NewMemberChange(core.MemberOpPromote, nil))
	awaitVote(s, n)
	return verifyConverged(s, wr)
}

// withoutDisk lets a node run on an empty disk for some tenths of a lease period, then on its own for four periods.
func withoutDisk(s *sim.Stage, n *cluster.Node, tenths int64) {
	s.Crash(n)
	own := n.DurableImage()
	holds := n.Ledger.Clone()
	n.ReplaceDisk()
	s.StartNode(n)
	s.Wait(tenths)
	s.Crash(n)
	n.SetDisk(own, holds)
	s.StartNode(n)
	s.Wait(40)
}
