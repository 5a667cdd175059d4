package scenario

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// diskScenarios returns the scenarios in which a voter loses its disk and must later regain its
// vote.
func diskScenarios() []Scenario {
	return []Scenario{
		{Name: "readmission", About: "each node in turn loses its disk and later its log, and is readmitted as a voter with a new member id",
			Bug: "acked-by-seat", script: runReadmission, opts: spares(0)},
		{Name: "wiped-site", About: "the only voter of a datacentre is wiped: updates continue under a waiver that ends when the node votes again",
			Bug: "locality-ignored", script: runWipedSite, opts: func(o *config.Options) { o.Datacentres = 2; o.Rule = core.RuleLocality.String() }},
		{Name: "disk-returns", About: "a disk that returns within two lease periods keeps its vote, while a disk that was replaced in the meantime must be promoted",
			Bug: "living-voter-replaced", script: runDiskReturns, opts: spares(0)},
	}
}

// bootWithLoad starts the cluster and a continuous writer, and waits for the first updates. It
// returns nil if that fails.
func bootWithLoad(s *stage.Stage) *stage.Writer {
	s.Boot()
	wr := s.Writer(1, 0)
	wr.PollsPerLease = 20
	if !awaitProgress(s, wr, "the start") {
		return nil
	}
	return wr
}

// awaitProgress waits until more than five further updates are acknowledged, and returns false on
// timeout. The string after describes the preceding step in the failure message.
func awaitProgress(s *stage.Stage, wr *stage.Writer, after string) bool {
	before := len(wr.Acked)
	return s.Until("updates after "+after, 40, func() bool { return len(wr.Acked) > before+5 })
}

// verifyConverged waits for the cluster to converge and verifies that every voter has all
// acknowledged updates. It returns the scenario's metrics.
func verifyConverged(s *stage.Stage, wr *stage.Writer) string {
	s.Converge()
	var ids []core.MemberID
	for _, v := range s.Truth.Log.Newest().Voters {
		ids = append(ids, v.ID)
		if s.OK() && len(wr.Lost(s.Named(v.Name))) > 0 {
			s.Failf("%s is missing acknowledged updates", v.Name)
		}
	}
	return fmt.Sprintf("member_ids=%v commits=%d", ids, len(wr.Acked))
}

// awaitVote waits until n is a voter and no membership change is pending. It returns the elapsed
// time in nanoseconds.
func awaitVote(s *stage.Stage, n *cluster.Node) int64 {
	start := s.Now
	s.Until(n.Name()+" votes", 60, func() bool {
		return n.Ledger.Votes() && !s.Truth.Log.Changing() && n.Up && s.Status(n).Vote == core.VoteCounts
	})
	return s.Now - start
}

// runReadmission wipes the disk of each node in turn, and then the log of each node. From the
// second round on, a majority requires the node that was readmitted in the previous round.
func runReadmission(s *stage.Stage) string {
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
		s.Failf("%d new member ids were assigned, want 6", changes)
	}
	return fmt.Sprintf("longest_without_vote=%s %s", cluster.FormatTime(longest), verifyConverged(s, wr))
}

func runWipedSite(s *stage.Stage) string {
	wr := bootWithLoad(s)
	n := s.Nodes[1]
	if wr == nil {
		return ""
	}
	s.WipeDisk(n)
	s.StartNode(n)
	if awaitProgress(s, wr, "the loss of dc1's disk") && n.Ledger.Votes() {
		s.Failf("updates were blocked until n1 voted again")
	}
	awaitVote(s, n)
	gap := wr.LongestGap
	expectBlockedWithout(s, wr, n)
	return fmt.Sprintf("longest_gap=%s %s", cluster.FormatTime(gap), verifyConverged(s, wr))
}

// expectBlockedWithout partitions n, the only voter in its datacentre, and verifies that no update
// is acknowledged until the partition heals.
func expectBlockedWithout(s *stage.Stage, wr *stage.Writer, n *cluster.Node) {
	c := s.CutOff(n)
	s.Wait(1)
	before := len(wr.Acked)
	s.Wait(30)
	if len(wr.Acked) > before {
		s.Failf("%d updates were acknowledged without %s, which is not waived", len(wr.Acked)-before, s.Opts.Datacentre(n.Seat))
	}
	s.EndCut(c)
	awaitProgress(s, wr, "the return of "+n.Name())
}

func runDiskReturns(s *stage.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	n := s.Others(s.Serving())[0]
	withoutDisk(s, n, 15)
	if s.OK() && s.Counts[config.FaultReadmitted] != 0 {
		s.Failf("a disk lost its vote after an absence of only 1.5 lease periods")
	}
	withoutDisk(s, n, 40)
	if s.OK() && !n.Retired() {
		s.Failf("the replaced disk should be retired, but its vote status is %v", s.Status(n).Vote)
	}
	changeMembers(s, n.NewMemberChange(core.MemberOpPromote, nil))
	awaitVote(s, n)
	return verifyConverged(s, wr)
}

// withoutDisk runs n on an empty disk for the given number of tenths of a lease period. It then
// restores the original disk and runs for four more lease periods.
func withoutDisk(s *stage.Stage, n *cluster.Node, tenths int64) {
	s.Crash(n)
	own := n.TakeImage()
	n.ReplaceDisk()
	s.StartNode(n)
	s.Wait(tenths)
	s.Crash(n)
	n.InstallImage(own)
	s.StartNode(n)
	s.Wait(40)
}
