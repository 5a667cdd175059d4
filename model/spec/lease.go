package spec

// This file models leases. The master's timer starts when it sends a request, and an acceptor's
// timer starts later, when the request arrives. The Tick action counts all timers down, assuming
// the worst-case clock error.

var requestGuards = []guard{
	{name: "master", holds: leads},
	{name: "budget", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lrnd < s.cfg.MaxRound }},
}

func requestEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.lrnd++
	n.lrem = s.cfg.LeaseM + s.cfg.Drift
	s.messagesOf(n.mb).lreq.add(n.lrnd)
	s.grants(a, n.mb, n.lrnd)
}

// grants makes node a.N grant round r of ballot b, replacing its previous grant.
func (s *State) grants(a *Args, b Ballot, r uint64) {
	n := &s.nodes[a.N]
	n.grant = b
	n.rem = s.cfg.LeaseA - s.cfg.Drift
	s.ack(a.N, b, r)
}

func (s *State) ack(n int, b Ballot, r uint64) {
	t := s.messagesOf(b)
	for k := len(t.acks) - 1; k >= 0; k-- {
		if t.acks[k].round == r {
			t.acks[k].set = t.acks[k].set.With(n)
			return
		}
	}
	t.acks = append(t.acks, ack{r, Set(0).With(n)})
}

func (s *State) acked(b Ballot, r uint64) Set {
	t := s.find(b)
	if t == nil {
		return 0
	}
	for k := len(t.acks) - 1; k >= 0; k-- {
		if t.acks[k].round == r {
			return t.acks[k].set
		}
	}
	return 0
}

var grantGuards = []guard{
	{name: "other", holds: notOwner},
	{name: "ballot", holds: func(s *State, a *Args) bool { return s.nodes[a.N].pro == a.B }},
	{name: "durable", holds: func(s *State, a *Args) bool { return s.diskPro(a.N) == a.B }},
	{name: "once", holds: func(s *State, a *Args) bool { return !s.acked(a.B, a.R).Has(a.N) }},
}

func grantEffect(s *State, a *Args) { s.grants(a, a.B, a.R) }

func allGrants(s *State, try func(Args)) {
	for n := range s.nodes {
		for k := range s.ballots {
			t := &s.ballots[k]
			for r := t.lreq.first; r <= t.lreq.last && r != 0; r++ {
				try(Args{N: n, B: t.b, R: r})
			}
		}
	}
}

var holdGuards = []guard{
	{name: "master", holds: leads},
	{name: "longer", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lrem > s.nodes[a.N].lease }},
	{name: "quorum", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		return s.cfg.Voters.majority(s.acked(n.mb, n.lrnd))
	}},
}

func holdEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.lease = n.lrem
}

var tickGuards = []guard{
	{name: "running", holds: func(s *State, _ *Args) bool {
		for k := range s.nodes {
			if n := &s.nodes[k]; n.lease > 0 || n.lrem > 0 || n.rem > 0 {
				return true
			}
		}
		return false
	}},
}

func tickEffect(s *State, _ *Args) {
	for k := range s.nodes {
		n := &s.nodes[k]
		n.lease = max(0, n.lease-1)
		n.lrem = max(0, n.lrem-1)
		if n.rem <= 1 {
			n.grant = 0
			n.rem = 0
		} else {
			n.rem--
		}
	}
}

// readGuards determine whether a node may serve a read.
var readGuards = []guard{
	{name: "master", holds: leads},
	{name: "lease", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lease > 0 }},
	{name: "barrier", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com >= s.nodes[a.N].bar }},
	{name: "news", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com > s.seen }},
}

func readEffect(s *State, a *Args) { s.seen = s.nodes[a.N].com }
