package scenario

import (
	"fmt"
	"math"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// forgeryScenarios returns the scenarios in which a sender outside the cluster forges messages.
func forgeryScenarios() []Scenario {
	return []Scenario{
		{Name: "last-ballot", About: "forged messages use the maximum ballot in the name of a dead voter: the others keep committing, and the voter rejoins",
			Bug: "ballots-unbounded", script: runLastBallot},
		{Name: "forged-genesis", About: "a node with an empty disk receives a forged genesis that excludes it: the cluster still bootstraps with that node",
			Bug: "genesis-of-anybody", script: runForgedGenesis},
	}
}

func runLastBallot(s *stage.Stage) string {
	m := s.Boot()
	if m == nil {
		return ""
	}
	wr := s.Writer(1, 0)
	s.Wait(5)
	// Pick the follower with the highest member ID, so that no other node can exceed its maximum
	// ballot.
	dead := s.Others(m)[1]
	dead.DieAs("", false)
	last := core.Ballot{Round: math.MaxUint64, Member: core.MemberID(dead.Seat) + 1}
	for _, n := range s.Others(dead) {
		s.Forge(dead, n, &core.Accept{B: last, First: 1, From: 1})
		s.Forge(dead, n, &core.Release{B: last})
		s.Forge(dead, n, &core.Nack{Reason: core.RefusedPromised, Promised: last})
	}
	s.Wait(10)
	before := len(wr.Acked)
	s.Wait(10)
	if s.OK() && len(wr.Acked) == before {
		s.Failf("the cluster stopped committing, and n%d has promised %v", m.Seat, s.Status(m).Promised)
	}
	wr.Stopped = true
	s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: dead.Id()})
	s.Converge()
	return fmt.Sprintf("commits=%d promised=%v", len(wr.Acked), s.Status(m).Promised)
}

func runForgedGenesis(s *stage.Stage) string {
	first := s.Nodes[0]
	s.Push(cluster.Event{At: 0, Kind: cluster.EvStart, Node: first.Id()})
	s.Wait(1)
	if !s.OK() {
		return ""
	}
	var cfg core.Config
	s.Opts.ApplyRoles(&cfg)
	forged := &core.Genesis{ClusterID: oracle.ClusterID, Cluster: core.Incarnation{66}, Alpha: core.DefaultAlpha,
		Version: core.Version}
	for seat, c := range cfg.Seats {
		forged.Voters = append(forged.Voters, core.Voter{Name: c.Name, Seat: core.Seat(seat), Member: core.MemberID(seat) + 1, Incarnation: core.Incarnation{66, byte(seat)}})
	}
	first.Enqueue(cluster.Input{Kind: cluster.InMessage, Env: core.Envelope{From: 1, To: 0, FromInc: forged.Voters[1].Incarnation, Msg: &core.Identity{Genesis: forged}}})
	s.Wait(1)
	for _, n := range s.Others(first) {
		s.Push(cluster.Event{At: s.Now, Kind: cluster.EvStart, Node: n.Id()})
	}
	s.Master(40)
	s.Converge()
	return fmt.Sprintf("voter=%t", s.Status(first).Voter)
}
