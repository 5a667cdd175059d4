package spec

// This file models phase 1 of Paxos: the actions StartElection, Promise and BecomeMaster.

// mayPromise reports whether the node is free to promise ballot a.B, which requires that it has no
// unexpired grant to a different owner.
func mayPromise(s *State, a *Args) bool {
	n := &s.nodes[a.N]
	return n.rem == 0 || n.grant != 0 && n.grant.Owner() == a.B.Owner()
}

func higher(s *State, a *Args) bool   { return a.B > s.nodes[a.N].pro }
func isOwner(s *State, a *Args) bool  { return a.B.Owner() == a.N }
func notOwner(s *State, a *Args) bool { return !isOwner(s, a) }
func leads(s *State, a *Args) bool    { return s.nodes[a.N].ph == Master }

// suffix returns the entries that node n has accepted above instance f and above its snapshot.
func (s *State) suffix(n int, f Inst) log {
	m := &s.nodes[n]
	out := log{base: max(f, m.snap)}
	for i := out.base + 1; i <= m.log.last(); i++ {
		out.e = append(out.e, m.log.at(i))
	}
	return out
}

// leave makes the node a follower and clears its proposer and lease state (spec: StepDown).
func (n *node) leave() {
	n.ph = Follower
	n.mb = 0
	n.bar = 0
	n.top = 0
	n.lease = 0
	n.lrem = 0
	n.lrnd = 0
}

var startGuards = []guard{
	{name: "owner", holds: isOwner},
	{name: "higher", holds: higher},
	{name: "free", holds: mayPromise},
}

func startEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	com := n.com
	n.leave()
	n.pro = a.B
	s.reply(a, reply{kind: replyPrepare, b: a.B, i: com})
	s.reply(a, reply{kind: replyPromise, b: a.B, i: com, log: s.suffix(a.N, com)})
	n.ph = Candidate
	n.mb = a.B
}

func allStarts(s *State, try func(Args)) {
	for n := range s.nodes {
		for k := 1; k <= s.cfg.MaxBallot; k++ {
			try(Args{N: n, B: s.cfg.numbered(k)})
		}
	}
}

// numbered converts ballot number k of the TLA+ specification, starting at 1, to a Ballot.
func (c *Config) numbered(k int) Ballot {
	return MakeBallot(uint64((k-1)/c.Standing+1), (k-1)%c.Standing)
}

var promiseGuards = []guard{
	{name: "other", holds: notOwner},
	{name: "higher", holds: higher},
	{name: "free", holds: mayPromise},
}

func promiseEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	r := reply{kind: replyPromise, b: a.B, i: n.com, log: s.suffix(a.N, a.I)}
	n.pro = a.B
	n.leave()
	s.reply(a, r)
}

func allPromises(s *State, try func(Args)) {
	for n := range s.nodes {
		for k := range s.ballots {
			for _, com := range s.ballots[k].prepares {
				try(Args{N: n, B: s.ballots[k].b, I: com})
			}
		}
	}
}

// promised returns the promises that the nodes in q have sent for the current ballot of node n, and
// the set of their senders.
func (s *State) promised(n int, q Set) (from []promise, who Set) {
	t := s.find(s.nodes[n].mb)
	if t == nil {
		return nil, 0
	}
	for _, p := range t.promises {
		if q.Has(p.node) {
			from = append(from, p)
			who = who.With(p.node)
		}
	}
	return from, who
}

var masterGuards = []guard{
	{name: "candidate", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Candidate }},
	{name: "quorum", holds: func(s *State, a *Args) bool { return a.Q&^s.cfg.Voters == 0 && s.cfg.Voters.majority(a.Q) }},
	{name: "promised", holds: func(s *State, a *Args) bool {
		_, who := s.promised(a.N, a.Q)
		return who == a.Q
	}},
	{name: "caught-up", holds: func(s *State, a *Args) bool {
		from, _ := s.promised(a.N, a.Q)
		for _, p := range from {
			if p.com > s.nodes[a.N].com {
				return false
			}
		}
		return true
	}},
}

// valuesToRepropose returns the values that a new master must re-propose, starting at instance
// com+1. For each instance, this is the value with the highest ballot in the promises, or Noop if
// they contain none.
func valuesToRepropose(com Inst, from []promise) []Value {
	hi := com
	for k := range from {
		for i := from[k].log.last(); i > hi; i-- {
			if from[k].log.at(i).B > 0 {
				hi = i
			}
		}
	}
	values := make([]Value, hi-com)
	for k := range values {
		best := Entry{V: Noop}
		for p := range from {
			if e := from[p].log.at(com + 1 + Inst(k)); e.B > best.B {
				best = e
			}
		}
		values[k] = best.V
	}
	return values
}

func masterEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	from, _ := s.promised(a.N, a.Q)
	values := valuesToRepropose(n.com, from)
	n.bar = n.com + Inst(len(values))
	n.top = n.com
	n.ph = Master
	for _, v := range values {
		s.propose(a, n.top+1, v)
	}
}

// allMasters calls try for every node and every non-empty set of voters. A guard of the action
// rejects the sets that are not quorums.
func allMasters(s *State, try func(Args)) {
	for n := range s.nodes {
		for q := s.cfg.Voters; q != 0; q = (q - 1) & s.cfg.Voters {
			try(Args{N: n, Q: q})
		}
	}
}
