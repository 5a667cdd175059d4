package spec

import "slices"

// This file models leases. The master's timer starts when it sends a request, and an acceptor's
// timer starts later, when the request arrives. In bounded models, the Tick action counts all
// timers down, assuming the worst-case clock error. In trace mode, a timer is a deadline on the
// node's own clock, and ExpireTimers replaces Tick.

// drift returns the maximum clock error over the given period, which is 2%.
func drift(period int64) int64 { return period / 50 }

// grantTimer returns the value of an acceptor's timer immediately after a grant. This is a deadline
// in trace mode and a remaining duration in bounded models.
func (s *State) grantTimer(a *Args) int64 {
	if s.cfg.Runs {
		return a.Now + a.Period + 2*drift(a.Period)
	}
	return s.cfg.LeaseA - s.cfg.Drift
}

// ExpireTimers ends the grant and the lease of node k if their deadlines are at or before now. It
// is used only in trace mode.
func (s *State) ExpireTimers(k int, now int64) {
	n := &s.nodes[k]
	if n.rem != 0 && n.rem <= now {
		n.grant = 0
		n.rem = 0
		n.quarantined = false
	}
	if n.lease != 0 && n.lease <= now {
		n.lease = 0
	}
}

var requestGuards = []guard{
	{name: "master", holds: leads},
	{name: "ballot", holds: leadsIn, only: inRuns},
	{name: "budget", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lrnd < s.cfg.MaxRound }, only: inModels},
	{name: "round", holds: func(s *State, a *Args) bool { return a.R > s.nodes[a.N].lrnd }, only: inRuns},
}

func requestEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	n.lrnd++
	n.lrem = s.cfg.LeaseM + s.cfg.Drift
	if s.cfg.Runs {
		n.lrnd = a.R
		n.lrem = 0
		n.rounds[a.R%heldRounds] = leaseRound{a.R, a.Now + a.Period}
	}
	s.messagesOf(n.mb).lreq.add(n.lrnd)
	s.grants(a, n.mb, n.lrnd)
}

// grants makes node a.N grant round r of ballot b. The grant takes effect immediately, but the
// acknowledgement is sent only after the promise of b and the lease period are durable. Otherwise
// the node could restart without knowing whose lease to honour, or for how long. The grant replaces
// the previous grant and the stored period, even if they are longer (see tla/TLogLease.tla).
func (s *State) grants(a *Args, b Ballot, r uint64) {
	n := &s.nodes[a.N]
	n.grant = b
	n.rem = s.grantTimer(a)
	n.quarantined = false
	if !s.cfg.Runs {
		s.ack(a.N, b, r)
		return
	}
	if a.Period != n.longest {
		n.longest = a.Period
		s.pend(a, write{})
	}
	pro := n.dpro
	longest := n.dlongest
	k := 0
	for ; pro != b || longest < a.Period; k++ {
		pro = n.pend[k].pro
		longest = n.pend[k].longest
	}
	s.replyAfterWrites(a, reply{kind: replyAck, b: b, r: r}, k)
}

// replyAfterWrites sends r as soon as the first k pending writes of node a.N are durable.
func (s *State) replyAfterWrites(a *Args, r reply, k int) {
	n := &s.nodes[a.N]
	if k == 0 {
		s.send(a.N, &r)
		return
	}
	r.pos = n.pend[k-1].pos
	n.out = append(n.out, r)
}

func (s *State) ack(n int, b Ballot, r uint64) {
	t := s.messagesOf(b)
	if s.cfg.Runs {
		// void reports whether an acknowledgement belongs to a lease round that is too old to
		// matter.
		void := func(a ack) bool { return a.round+2*heldRounds <= t.lreq.last }
		if void(ack{round: r}) {
			return
		}
		t.acks = slices.DeleteFunc(t.acks, void)
	}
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
	{name: "asked", holds: func(s *State, a *Args) bool {
		t := s.find(a.B)
		return t != nil && t.lreq.has(a.R)
	}, only: inRuns},
	{name: "other", holds: notOwner},
	{name: "ballot", holds: func(s *State, a *Args) bool { return s.nodes[a.N].pro == a.B }},
	{name: "durable", holds: func(s *State, a *Args) bool { return s.diskPro(a.N) == a.B }, only: inModels},
	{name: "once", holds: func(s *State, a *Args) bool { return !s.acked(a.B, a.R).Has(a.N) }, only: inModels},
	{name: "released", holds: func(s *State, a *Args) bool { return a.B > s.nodes[a.N].released }, only: inRuns},
	{name: "voter", holds: mayVote, only: inRuns},
	{name: "epoch", holds: sameEpoch, only: inRuns},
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
	{name: "ballot", holds: leadsIn, only: inRuns},
	{name: "longer", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lrem > s.nodes[a.N].lease }, only: inModels},
	{name: "round", holds: func(s *State, a *Args) bool { return s.nodes[a.N].rounds[a.R%heldRounds].round == a.R }, only: inRuns},
	{name: "quorum", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		r := n.lrnd
		if s.cfg.Runs {
			r = a.R
		}
		return s.voters(a.N).majority(s.acked(n.mb, r))
	}},
}

func holdEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	if s.cfg.Runs {
		n.lease = max(n.lease, n.rounds[a.R%heldRounds].end)
		return
	}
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

// readGuards determine whether a node may serve a read. In trace mode, they also check that the
// node has committed every instance that any client has seen.
var readGuards = []guard{
	{name: "master", holds: leads},
	{name: "lease", holds: func(s *State, a *Args) bool { return s.nodes[a.N].lease > 0 }},
	{name: "barrier", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com >= s.nodes[a.N].bar }},
	{name: "news", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com > s.seen }, only: inModels},
	{name: "linear", holds: func(s *State, a *Args) bool { return s.nodes[a.N].com >= s.seen }, only: inRuns},
	{name: "switched", holds: switched, only: inRuns},
}

func readEffect(s *State, a *Args) { s.seen = s.nodes[a.N].com }
