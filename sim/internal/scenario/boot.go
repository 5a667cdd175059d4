package scenario

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// missedUpdates is the number of updates that are committed while the node in the long-absence
// scenario is down.
const missedUpdates = 100_000

func runLongAbsence(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	away := s.Others(m)[0]
	away.DieAs("for a long time", false)
	acked, sent := 0, 0
	var next func(*cluster.Request)
	next = func(r *cluster.Request) {
		if r.Outcome == cluster.Success {
			acked++
		}
		if sent < missedUpdates && s.Serving() != nil {
			sent++
			s.Write(s.Serving(), next)
		}
	}
	for range 40 {
		sent++
		s.Write(m, next)
	}
	s.Until("100,000 updates", 3000, func() bool { return acked >= missedUpdates })
	missed := s.Truth.Log.Prefix - s.Truth.Applies.Last[away.Seat]
	wr := s.Writer(1, 0)
	s.Wait(1)
	before := len(wr.Acked)
	back := s.Now
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: away.Id()})
	s.Until("the node has caught up", 200, func() bool { return away.Up && away.Machine.Applied()+2 >= m.Machine.Applied() })
	took := s.Now - back
	during := len(wr.Acked) - before
	s.Wait(2)
	if after := len(wr.Acked) - before; after == 0 {
		s.Failf("no update was committed during catch-up")
	}
	wr.Stopped = true
	s.Converge()
	return fmt.Sprintf("updates=%d instances=%d caught_up_in=%s commits_meanwhile=%d", acked, missed, cluster.FormatTime(took), during)
}

func runWipedVoter(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	s.Wait(5)
	n := s.Others(m)[0]
	s.WipeDisk(n)
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: n.Id()})
	s.Wait(8) // short enough that the node is not promoted to voter yet
	if !s.OK() {
		return ""
	}
	st := s.Status(n)
	if st.Voter || st.Role != core.RoleLearner || advice.Waiting(&st).String() == "" {
		s.Failf("the wiped node should be a waiting learner, but reports voter=%t role=%v %q",
			st.Voter, st.Role, advice.Waiting(&st).String())
	}
	before := len(wr.Acked)
	s.Wait(5)
	if len(wr.Acked) == before {
		s.Failf("the two remaining voters committed no updates")
	}
	// Stop the other follower. The wiped node's vote must not count toward a majority.
	wr.Stopped = true
	s.Wait(2)
	other := s.Others(m, n)[0]
	other.DieAs("", false)
	w := s.Write(m, nil)
	s.Wait(40)
	if w.Outcome == cluster.Success || s.Serving() != nil {
		s.Failf("the vote of a wiped node was counted")
	}
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: other.Id()})
	s.Converge()
	return fmt.Sprintf("voter=%t commits=%d", st.Voter, len(wr.Acked))
}

func runFirstBoot(s *stage.Stage) string {
	for _, n := range s.Nodes[:2] {
		s.Push(cluster.Event{At: 0, Kind: cluster.EvStart, Node: n.Id()})
	}
	s.Wait(50)
	if !s.OK() {
		return ""
	}
	said := advice.Waiting(new(s.Status(s.Nodes[0]))).String()
	if !strings.Contains(said, "n2") {
		s.Failf("n0's waiting reason %q does not name n2", said)
	}
	if s.Stats.Elections > 0 || s.Nodes[0].Ledger.Genesis != nil {
		s.Failf("the cluster was bootstrapped without n2")
	}
	came := s.Now
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: 2})
	s.Master(40)
	took := s.Now - came
	s.Converge()
	return fmt.Sprintf("waiting=%q started_after=%s", said, cluster.FormatTime(took))
}

// runLostAtBoot wipes n2's disk during bootstrap. At that point n2 has reported its empty disk, but
// has not yet received the bootstrap record, which refers to that disk. No master may be elected
// until n0 is restarted with --bootstrap-without n2.
func runLostAtBoot(s *stage.Stage) string {
	s.Net.Drop = func(_, to core.Seat, msg core.Message) bool {
		m, ok := msg.(*core.Identity)
		return ok && to == 2 && m.Genesis != nil
	}
	s.StartAll()
	if !s.Until("n0 and n1 have a genesis", 20, func() bool { return s.Nodes[0].Ledger.Genesis != nil && s.Nodes[1].Ledger.Genesis != nil }) {
		return ""
	}
	s.WipeDisk(s.Nodes[2])
	s.Net.Drop = nil
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: 2})
	s.Wait(60)
	if !s.OK() {
		return ""
	}
	said := advice.Waiting(new(s.Status(s.Nodes[0]))).String()
	if s.Stats.Elections > 0 || !strings.Contains(said, "n2") {
		s.Failf("expected no election and n0 waiting for n2, got %d elections and waiting reason %q", s.Stats.Elections, said)
	}
	s.Script.Config = func(n *cluster.Node, c *replica.Config) {
		if n.Seat == 0 {
			c.Core.BootstrapWithout = []string{"n2"}
		}
	}
	s.Restart(s.Nodes[0])
	told := s.Now
	s.Master(60)
	took := s.Now - told
	s.Converge()
	return fmt.Sprintf("waiting=%q started_after=%s", said, cluster.FormatTime(took))
}

// runMoveLease restarts the nodes one by one with the long lease period, and then again with the
// short one. Finally, it restarts a follower and partitions the master. The follower's vote is
// needed for the election, so its quarantine must last only for the short period.
func runMoveLease(s *stage.Stage) string {
	if s.Boot() == nil {
		return ""
	}
	longTenths := 10 * int64(s.Opts.LongPeriod()/s.Opts.Lease)
	writer := s.Writer(1, 0)
	writer.PollsPerLease = 2
	for _, long := range []bool{true, false} {
		// The master restarts first, so that it then follows a master with the other period.
		first := s.Master(3 * longTenths)
		if first == nil {
			return ""
		}
		for _, n := range append([]*cluster.Node{first}, s.Others(first)...) {
			n.WantsLongPeriod = long
			s.Restart(n)
			s.Wait(2 * longTenths)
			s.Master(3 * longTenths)
		}
	}
	master := s.Master(3 * longTenths)
	if master == nil {
		return ""
	}
	s.Restart(s.Others(master)[0])
	s.CutOff(master)
	cutAt := s.Now
	s.Until("another master", 20, func() bool { n := s.Serving(); return n != nil && n != master })
	took := s.Now - cutAt
	writer.Stopped = true
	s.Converge()
	return fmt.Sprintf("long=%v acknowledged=%d new_master_after=%s", s.Opts.LongPeriod(), len(writer.Acked), cluster.FormatTime(took))
}
