package scenario

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// disasterScenarios returns the scenarios in which a majority is rolled back or lost.
func disasterScenarios() []Scenario {
	collapsed := func(o *config.Options) {
		o.MaxEntries = 4
		o.FreezeEntries = 5
		o.Retain = 0
	}
	return []Scenario{
		{Name: "abandoned-longer", About: "a rolled-back majority accepts updates: the third node returns with a longer history, all nodes stop, and the operator keeps that history",
			Bug: "histories-not-compared", script: abandonBranch(60, 10)},
		{Name: "abandoned-shorter", About: "like abandoned-longer, but the history that the operator keeps is the shorter one",
			Bug: "histories-not-compared", script: abandonBranch(10, 60)},
		{Name: "abandoned-collapsed", About: "like abandoned-longer, after both histories have removed the entries at which they differ",
			Bug: "histories-not-compared", script: abandonBranch(120, 60), opts: collapsed},
		{Name: "stale-pair", About: "one rolled-back voter and a voter that was replaced accept updates: all nodes stop when they meet, and the operator keeps the other history",
			script: runStalePair, opts: spares(1)},
		{Name: "merely-ahead", About: "a rolled-back majority learns the lost updates from the third node, and no files are set aside", script: runMerelyAhead},
		{Name: "distant-voter", About: "like merely-ahead, but the rolled-back nodes reach each other, and no rejection of the third node arrives in time",
			Bug: "campaigns-behind", script: runDistantVoter},
		{Name: "rollback-detected", About: "the former master reveals the rollback of both other disks: a recovery from its files loses nothing", script: runRollbackDetected},
		{Name: "recover", About: "two of three disks are replaced, three times: the running empty nodes join the recovered cluster, which has every update", script: runRecover},
		{Name: "recover-alone", About: "a recovered node waits while the other voters are down, and serves once the operator says that they are gone",
			Bug: "founds-alone", script: runRecoverAlone},
		{Name: "recover-from", About: "a survivor that is behind is recovered with a copy of another node's files, and no update is lost", script: runRecoverFrom},
		{Name: "recover-interrupted", About: "a power loss interrupts a recovery at each of its disk operations in turn, and no update is lost", script: runRecoverInterrupted,
			opts: func(o *config.Options) { o.Nodes = 1 }},
		{Name: "old-majority", About: "the old majority accepts updates until it meets the recovered cluster, and is then fenced and keeps its files",
			Bug: "old-member-not-fenced", script: runOldMajority},
	}
}

// writeAll writes new keys and returns the writer once all are acknowledged.
func writeAll(s *stage.Stage, updates int) *stage.Writer {
	wr := s.Writer(2, 0)
	s.Until(fmt.Sprintf("%d updates", updates), 100, func() bool { return len(wr.Acked) >= updates })
	wr.Stopped = true
	s.Wait(3)
	return wr
}

// loseUpdates takes images of the given nodes, writes updates, stops the whole cluster, and restores
// the images. It returns the writer of these updates. All nodes stay down.
func loseUpdates(s *stage.Stage, updates int, nodes ...*cluster.Node) *stage.Writer {
	var images []cluster.Image
	for _, n := range nodes {
		images = append(images, n.TakeImage())
	}
	wr := writeAll(s, updates)
	for _, n := range nodes {
		s.Crash(n)
	}
	s.Until("the end of all ballots", 50, s.NoBallotInUse)
	s.RollBack(images...)
	return wr
}

func hasIncident(s *stage.Stage, n *cluster.Node, kind replica.IncidentKind) bool {
	return n.Up && slices.ContainsFunc(s.Status(n).Incidents, func(i replica.Incident) bool { return i.Kind == kind })
}

// abandonBranch returns a script in which two nodes are rolled back, and then accept new updates before the
// third node returns. The arguments are the numbers of lost and of new updates. The operator keeps the
// history of the third node.
func abandonBranch(lost, kept int) func(*stage.Stage) string {
	return func(s *stage.Stage) string {
		m := s.Boot()
		if m == nil {
			return ""
		}
		writeAll(s, 5)
		third := s.Others(m)[0]
		abandoned := loseUpdates(s, lost, s.Others(third)...)
		s.Crash(third)
		for _, n := range s.Others(third) {
			s.StartNode(n)
		}
		writeAll(s, kept)
		s.StartNode(third)
		return keepHistoryOf(s, third, abandoned)
	}
}

func runStalePair(s *stage.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	writeAll(s, 5)
	untouched, rolledBack, replaced, spare := s.Nodes[0], s.Nodes[1], s.Nodes[2], s.Nodes[3]
	image := rolledBack.TakeImage()
	s.Crash(replaced)
	changeMembers(s, spare.NewMemberChange(core.MemberOpReplace, replaced))
	wr := writeAll(s, 5)
	for _, n := range s.Others(replaced) {
		s.Crash(n)
	}
	s.RollBack(image)
	s.StartNode(rolledBack)
	s.StartNode(replaced)
	writeAll(s, 5)
	s.StartAll()
	return keepHistoryOf(s, untouched, wr)
}

// keepHistoryOf waits until a conflict has stopped all nodes, and checks that a restart does not end the stop. It
// then recovers the cluster from n, which must hold the updates of wr.
func keepHistoryOf(s *stage.Stage, n *cluster.Node, wr *stage.Writer) string {
	for _, other := range s.Nodes {
		s.Until(other.Name()+" stops", 10, func() bool { return other.Ledger.Conflict })
	}
	for _, other := range s.Nodes {
		s.Restart(other)
	}
	s.Wait(30)
	if !s.OK() {
		return ""
	}
	s.Recover(n, cluster.Recovery{})
	return verifyConverged(s, wr)
}

// runMerelyAhead keeps the rolled-back nodes from reaching each other until they have caught up.
// The third node was a follower, so it has no acknowledgements that would reveal the rollback.
func runMerelyAhead(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	third := s.Others(m)[0]
	wr := loseUpdates(s, 20, s.Others(third)...)
	s.Net.Drop = func(from, to core.Seat, _ core.Message) bool { return from != third.Seat && to != third.Seat }
	s.StartAll()
	s.Wait(1) // until the next event, the crashed master still counts as serving
	s.Master(50)
	s.Net.Drop = nil
	metrics := verifyConverged(s, wr)
	if s.OK() && (len(s.Truths) != 1 || slices.ContainsFunc(s.Nodes, func(n *cluster.Node) bool { return n.SetAsides > 0 })) {
		s.Failf("there are %d histories, or a node has set its files aside", len(s.Truths))
	}
	return metrics
}

// runDistantVoter drops the responses that would stop a campaign. Only the responses to the probes of the starting
// nodes show them that they are behind.
func runDistantVoter(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	third := s.Others(m)[0]
	wr := loseUpdates(s, 20, s.Others(third)...)
	s.Net.Drop = func(from, _ core.Seat, m core.Message) bool {
		return from == third.Seat && m.Kind() != core.KindIdentity && m.Kind() != core.KindEntries
	}
	s.StartAll()
	s.Wait(1) // until the next event, the crashed master still counts as serving
	s.Master(50)
	s.Net.Drop = nil
	metrics := verifyConverged(s, wr)
	if s.OK() && len(s.Truths) != 1 {
		s.Failf("there are %d histories", len(s.Truths))
	}
	return metrics
}

func runRecoverAlone(s *stage.Stage) string {
	survivor := s.Boot()
	if survivor == nil {
		return ""
	}
	wr := writeAll(s, 5)
	for _, n := range s.Others(survivor) {
		s.WipeDisk(n)
	}
	s.Recover(survivor, cluster.Recovery{})
	s.Wait(50)
	if wait := s.Status(survivor).Wait; s.OK() && (wait.Reason != replica.WaitVoters || wait.Count != 1) {
		s.Failf("the survivor reports %+v", wait)
	}
	s.ServeAlone(survivor)
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	return verifyConverged(s, wr)
}

// runRollbackDetected relies on the operator of the liveness phase, who recovers a cluster whose
// majority has lost its votes.
func runRollbackDetected(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	wr := loseUpdates(s, 20, s.Others(m)...)
	metrics := verifyConverged(s, wr)
	if s.OK() && s.Truth.Log.Genesis.Start == 0 {
		s.Failf("the cluster has continued without a recovery")
	}
	return metrics
}

func runRecover(s *stage.Stage) string {
	wr := bootWithLoad(s)
	if wr == nil {
		return ""
	}
	for range 3 {
		survivor := s.Master(40)
		if survivor == nil {
			return ""
		}
		for _, n := range s.Others(survivor) {
			s.WipeDisk(n)
			s.StartNode(n)
		}
		s.Wait(15)
		s.Recover(survivor, cluster.Recovery{})
		awaitProgress(s, wr, "the recovery")
		for _, n := range s.Others(survivor) {
			s.Until(n.Name()+" votes in the recovered cluster", 100,
				func() bool { return n.Truth == s.Truth && n.Ledger.Votes() && !s.Truth.Log.Changing() })
		}
	}
	return verifyConverged(s, wr)
}

func runRecoverFrom(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	survivor := s.Others(m)[0]
	s.CutOff(survivor)
	wr := writeAll(s, 20)
	image := m.TakeImage()
	for _, n := range s.Others(survivor) {
		s.WipeDisk(n)
	}
	s.Recover(survivor, cluster.Recovery{From: []cluster.Image{image}})
	return verifyConverged(s, wr)
}

func runRecoverInterrupted(s *stage.Stage) string {
	n := s.Boot()
	if n == nil {
		return ""
	}
	all := &stage.Writer{}
	operations := 0
	for s.OK() && s.Disaster.Interruptions == operations {
		all.Acked = append(all.Acked, writeAll(s, 1).Acked...)
		operations++
		s.Recover(n, cluster.Recovery{CrashAt: operations})
	}
	return fmt.Sprintf("operations=%d %s", operations-1, verifyConverged(s, all))
}

func runOldMajority(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	survivor := s.Others(m)[0]
	cut := s.CutOff(survivor)
	s.Recover(survivor, cluster.Recovery{Alone: true})
	wr := writeAll(s, 5)
	unmerged := s.Write(m, nil)
	s.Until("an update of the old majority", 10, func() bool { return unmerged.Outcome == cluster.Success })
	s.EndCut(cut)
	for _, n := range s.Nodes {
		s.Until(n.Name()+" reports the unmerged updates", 30, func() bool { return hasIncident(s, n, replica.IncidentUnmerged) })
	}
	for _, n := range s.Others(survivor) {
		s.Restart(n)
	}
	s.CutOff(survivor)
	s.Wait(30)
	late := s.Write(m, nil)
	s.Wait(10)
	if s.OK() && (late.Outcome != cluster.NothingHappened || m.SetAsides > 0) {
		s.Failf("the old master has set its files aside %d times, and responded to an update with %s", m.SetAsides, late)
	}
	return verifyConverged(s, wr)
}
