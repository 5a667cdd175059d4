package scenario

import (
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// foundingScenarios returns the scenarios in which a cluster is created from existing data, and its voters need a copy.
func foundingScenarios() []Scenario {
	return []Scenario{
		{Name: "slow-copy", About: "the founder of a converted cluster serves nobody while the copies are held up, and a client's lease outlasts that wait",
			Bug: "serves-while-forming", script: runSlowCopy},
		{Name: "copy-overridden", About: "the founder serves alone when the operator says so during the copy, and does not wait again after a restart",
			script: runCopyOverridden},
		{Name: "restart-into-forming", About: "a voter restarts with a log that ends while its cluster was forming, and serves no older state than before",
			Bug: "forming-ends-grace", script: runRestartIntoForming},
		{Name: "founder-lost", About: "the founder is lost before any copy votes: the operator recovers from a copy, and the founder cannot serve when it returns",
			script: runFounderLost},
		{Name: "two-never-come", About: "two of five intended voters never return, and every update needs the other three",
			Bug: "absent-voters-ignored", script: runTwoNeverCome, opts: fiveNodes},
	}
}

func fiveNodes(o *config.Options) { o.Nodes = 5 }

// convertWithoutCopies creates a cluster from the data of the founder, as a conversion does. The other nodes join
// it, but receive no data until s.Net.Drop is reset.
func convertWithoutCopies(s *stage.Stage, founder *cluster.Node) {
	s.Net.Drop = func(_, _ core.Seat, m core.Message) bool { return m.Kind() == core.KindSnapshotChunk }
	s.Recover(founder, cluster.Recovery{Clone: true})
	s.Until("the founder leads", 100, founder.Leads)
}

// expectNoUpdate fails the scenario if n acknowledges an update.
func expectNoUpdate(s *stage.Stage, n *cluster.Node) {
	r := s.Write(n, nil)
	s.Wait(30)
	if s.OK() && r.Outcome == cluster.Success {
		s.Failf("%s has acknowledged an update", n.Name())
	}
}

// mustUpdate sends an update to n and waits for its acknowledgement.
func mustUpdate(s *stage.Stage, n *cluster.Node, u command.Update) {
	r := s.Update(n, u, nil)
	s.Until("an update on "+n.Name(), 10, func() bool { return r.Outcome == cluster.Success })
}

func runSlowCopy(s *stage.Stage) string {
	const ttlSeconds = 4
	founder := s.Boot()
	if founder == nil {
		return ""
	}
	wr := writeAll(s, 5)
	mustUpdate(s, founder, command.EnableFeature{Name: command.FeatureRevisions})
	mustUpdate(s, founder, oracle.WrapMVCC(mvcc.Grant{ID: 1, TTL: ttlSeconds}))
	hasLease := func() bool {
		return len(oracle.NewMVCC(s.Truth.Log).Newest().Snapshot().Apply(mvcc.ListLeases{}).Leases) > 0
	}
	ttl := int64(ttlSeconds*time.Second) / s.Lease(1)
	convertWithoutCopies(s, founder)
	expectNoUpdate(s, founder)
	s.Wait(2 * ttl)
	if s.OK() && s.Status(founder).Wait.Reason != replica.WaitForming {
		s.Failf("the founder reports %+v", s.Status(founder).Wait)
	}
	s.Net.Drop = nil
	s.Master(200)
	s.Wait(ttl - 2)
	if s.OK() && !hasLease() {
		s.Failf("the lease has not lasted for its TTL after the wait")
	}
	s.Wait(20)
	if s.OK() && hasLease() {
		s.Failf("the lease does not expire")
	}
	return verifyConverged(s, wr)
}

func runCopyOverridden(s *stage.Stage) string {
	founder := s.Boot()
	if founder == nil {
		return ""
	}
	wr := writeAll(s, 5)
	convertWithoutCopies(s, founder)
	s.ServeAlone(founder)
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	s.Restart(founder)
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	s.Net.Drop = nil
	return verifyConverged(s, wr)
}

// runRestartIntoForming relies on the check reads-after-restart.
func runRestartIntoForming(s *stage.Stage) string {
	founder := s.Boot()
	if founder == nil {
		return ""
	}
	writeAll(s, 5)
	convertWithoutCopies(s, founder)
	s.Net.Drop = nil
	voter := s.Others(founder)[0]
	s.Until("the log of a voter lists the third one", 200, func() bool {
		return s.Truth.Log.Configuration(voter.Ledger.Hard.Commit+1).Seats.Len() == 3 && voter.Truth == s.Truth && voter.Ledger.Votes()
	})
	voter.SlowDiskUntil = s.Now + s.Lease(100)
	s.Master(50)
	wr := writeAll(s, 5)
	s.Until("the voter applies the updates", 20, func() bool { return voter.Machine.Applied() == s.Truth.Log.Prefix })

	s.Crash(voter)
	voter.SlowDiskUntil = 0
	s.Net.Drop = func(_, to core.Seat, m core.Message) bool {
		return to == voter.Seat && (m.Kind() == core.KindEntries || m.Kind() == core.KindAccept)
	}
	s.StartNode(voter)
	s.Wait(15)
	read := &cluster.Request{Op: workload.Operation{Query: command.Get{Key: "k"}, Consistency: workload.Dirty}, Node: voter.Id()}
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvRequest, Node: voter.Id(), Life: voter.Life, Req: read})
	s.Wait(5)
	s.Net.Drop = nil
	return verifyConverged(s, wr)
}

func runFounderLost(s *stage.Stage) string {
	founder := s.Boot()
	if founder == nil {
		return ""
	}
	wr := writeAll(s, 5)
	convertWithoutCopies(s, founder)
	s.Net.Drop = nil
	next := s.Others(founder)[0]
	start := s.Truth.Log.Genesis.Start
	s.Until("a copy on "+next.Name(), 100, func() bool { return next.Truth == s.Truth && next.Ledger.Hard.Commit >= start })
	s.Crash(founder)
	s.Wait(10)
	s.Recover(next, cluster.Recovery{})
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	cut := s.CutOff(founder)
	s.StartNode(founder)
	s.Until("the founder leads again", 100, founder.Leads)
	expectNoUpdate(s, founder)
	s.EndCut(cut)
	return verifyConverged(s, wr)
}

func runTwoNeverCome(s *stage.Stage) string {
	founder := s.Boot()
	if founder == nil {
		return ""
	}
	wr := writeAll(s, 5)
	others := s.Others(founder)
	s.WipeDisk(others[0])
	s.WipeDisk(others[1])
	s.Recover(founder, cluster.Recovery{})
	s.Master(300)
	wr.Acked = append(wr.Acked, writeAll(s, 5).Acked...)
	if m := s.Master(10); m != nil {
		s.Crash(s.Others(m, others[0], others[1])[0])
		expectNoUpdate(s, m)
	}
	return verifyConverged(s, wr)
}
