package scenario

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// yieldScenarios returns the scenarios in which a history that may have no updates meets one that has some.
func yieldScenarios() []Scenario {
	growing := func(o *config.Options) {
		o.Nodes = 1
		spares(2)(o)
	}
	return []Scenario{
		{Name: "old-image", About: "the first node of a grown cluster returns to an image in which it is the only voter, and stops only itself",
			Bug: "quiet-history-stops", script: returnToOldImage(false), opts: growing},
		{Name: "old-image-updated", About: "like old-image, but that node accepts an update first, so all nodes stop",
			script: returnToOldImage(true), opts: growing},
		{Name: "accepted-update", About: "the last node with an acknowledged update has only accepted it, and does not yield to the rolled-back majority",
			Bug: "accepted-not-counted", script: runAcceptedUpdate},
		{Name: "mistaken-recovery", About: "an operator recovers a node that is only cut off: it yields, and stops nobody during a later election",
			Bug: "quiet-successor-fences", script: runMistakenRecovery},
		{Name: "mistaken-fence", About: "a mistaken recovery fences a member that is cut off too, and that member stops no other",
			Bug: "fenced-node-notifies", script: runMistakenFence, opts: fiveNodes},
	}
}

// awaitYield waits until n has yielded, and then restarts every node. The others must elect a master again.
func awaitYield(s *stage.Stage, n *cluster.Node, wr *stage.Writer) string {
	s.Until(n.Name()+" yields", 50, func() bool { return n.Ledger.Yielded })
	s.Disaster.Observe()
	s.Wait(20)
	for _, other := range s.Nodes {
		s.Restart(other)
	}
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	kept := s.Truth
	metrics := verifyConverged(s, wr)
	if s.OK() && (s.Truth != kept || kept.Number != 0) {
		s.Failf("the cluster has not continued with its own history")
	}
	return metrics
}

// returnToOldImage returns a script in which a node elects itself on an old image while it is cut off. It accepts an
// update there if the argument updates is true.
func returnToOldImage(updates bool) func(*stage.Stage) string {
	return func(s *stage.Stage) string {
		first := s.Boot()
		if first == nil {
			return ""
		}
		writeAll(s, 5)
		image := first.TakeImage()
		for _, n := range s.Others(first) {
			changeMembers(s, n.NewMemberChange(core.MemberOpAdd, nil))
		}
		wr := writeAll(s, 5)
		for _, n := range s.Nodes {
			s.Crash(n)
		}
		s.RollBack(image)
		cut := s.CutOff(first)
		s.StartAll()
		s.Until("a second history", 100, func() bool { return len(s.Truths) > 1 && first.Leads() })
		s.Wait(40)
		if updates {
			mustUpdate(s, first, command.Nop{})
		}
		s.EndCut(cut)
		if updates {
			return keepHistoryOf(s, s.Nodes[1], wr)
		}
		return awaitYield(s, first, wr)
	}
}

// runAcceptedUpdate lets both histories begin with an election, so that the third node has committed only a barrier
// since they parted.
func runAcceptedUpdate(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	writeAll(s, 5)
	third := s.Others(m)[0]
	var images []cluster.Image
	for _, n := range s.Others(third) {
		images = append(images, n.TakeImage())
		s.Restart(n)
	}
	s.Net.Drop = func(from, _ core.Seat, m core.Message) bool {
		return from == third.Seat && m.Kind() == core.KindPreVote
	}
	s.Wait(1) // until the next event, the crashed master still counts as serving
	s.Master(50)
	s.Wait(10)
	known := s.Truth.Log.Prefix
	s.Net.Drop = func(_, to core.Seat, m core.Message) bool {
		return to == third.Seat && (commitOf(m) > known || m.Kind() != core.KindAccept)
	}
	wr := s.Writer(1, 0)
	s.Until("an update", 10, func() bool { return len(wr.Acked) > 0 })
	wr.Stopped = true
	s.Wait(1)
	for _, n := range s.Nodes {
		s.Crash(n)
	}
	s.Net.Drop = nil
	s.RollBack(images...)
	for _, n := range s.Others(third) {
		s.StartNode(n)
	}
	writeAll(s, 5)
	s.StartNode(third)
	return keepHistoryOf(s, third, wr)
}

func runMistakenRecovery(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := writeAll(s, 5)
	mistaken := s.Others(m)[0]
	cut := s.CutOff(mistaken)
	s.Recover(mistaken, cluster.Recovery{})
	s.Wait(20)
	mustUpdate(s, m, command.Nop{})
	s.EndCut(cut)
	return awaitYield(s, mistaken, wr)
}

// runMistakenFence gives the fenced node an update that the recovery lacks, so that it keeps its files.
func runMistakenFence(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := writeAll(s, 5)
	mistaken := s.Others(m)[0]
	fenced := s.Others(m)[1]
	alone := s.CutOff(mistaken)
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	together := s.CutOff(mistaken, fenced)
	s.EndCut(alone)
	s.Recover(mistaken, cluster.Recovery{})
	s.Until(fenced.Name()+" is fenced", 50, func() bool { return fenced.Ledger.Obsolete })
	s.EndCut(together)
	return awaitYield(s, mistaken, wr)
}
