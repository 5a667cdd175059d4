package spec

// This file models phase 1 of Paxos: the actions StartElection, Promise and BecomeMaster.

// mayPromise reports whether the node is free to promise ballot a.B, which requires that it has no
// unexpired grant to a different owner.
func mayPromise(s *State, a *Args) bool {
	n := &s.nodes[a.N]
	return n.rem == 0 || n.grant != 0 && n.grant.Owner() == a.B.Owner()
}

func mayVote(s *State, a *Args) bool { return !s.nodes[a.N].nonVoting && s.voters(a.N).Has(a.N) }

func higher(s *State, a *Args) bool   { return a.B > s.nodes[a.N].pro }
func isOwner(s *State, a *Args) bool  { return s.owns(a.N, a.B, s.nodes[a.N].epoch) }
func notOwner(s *State, a *Args) bool { return !isOwner(s, a) }
func leads(s *State, a *Args) bool    { return s.nodes[a.N].ph == Master }

// leadsIn reports whether a.B is the ballot in which the node is currently candidate or master.
func leadsIn(s *State, a *Args) bool { return s.nodes[a.N].mb == a.B }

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
	n.reproposals = nil
	n.wasElected = false
	n.lease = 0
	n.lrem = 0
	n.lrnd = 0
}

var startGuards = []guard{
	{name: "owner", holds: isOwner},
	{name: "higher", holds: higher},
	{name: "free", holds: mayPromise},
	{name: "voter", holds: mayVote, only: inRuns},
	{name: "written", holds: written, only: inRuns},
	{name: "switched", holds: switched, only: inRuns},
}

func startEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	com := n.com
	n.leave()
	s.writePro(a, a.B)
	s.reply(a, reply{kind: replyPrepare, b: a.B, i: com})
	s.reply(a, reply{kind: replyPromise, b: a.B, i: com, log: s.suffix(a.N, com)})
	n.ph = Candidate
	n.mb = a.B
	if s.cfg.Runs {
		t := s.messagesOf(a.B)
		t.epoch = n.epoch
		t.handedOver = false // see ForgetBallots
	}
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
	{name: "prepared", holds: func(s *State, a *Args) bool {
		t := s.find(a.B)
		return t != nil && len(t.prepares) > 0
	}, only: inRuns},
	{name: "other", holds: notOwner},
	{name: "higher", holds: func(s *State, a *Args) bool { return higher(s, a) || repeated(s, a) }},
	{name: "free", holds: mayPromise},
	{name: "voter", holds: mayVote, only: inRuns},
	{name: "written", holds: func(s *State, a *Args) bool { return written(s, a) || repeated(s, a) }, only: inRuns},
	{name: "epoch", holds: sameEpoch, only: inRuns},
	{name: "switched", holds: switched, only: inRuns},
}

// repeated reports whether the node has already promised ballot a.B. In trace mode, a node responds
// again to a retransmitted Prepare, because a crash may have preserved the promise but lost the
// response.
func repeated(s *State, a *Args) bool { return s.cfg.Runs && a.B == s.nodes[a.N].pro }

func promiseEffect(s *State, a *Args) {
	if s.cfg.Runs {
		t := s.messagesOf(a.B)
		a.I = t.prepares[len(t.prepares)-1]
	}
	n := &s.nodes[a.N]
	r := reply{kind: replyPromise, b: a.B, i: n.com, log: s.suffix(a.N, a.I)}
	if a.B == n.pro {
		s.replyAfterWrites(a, r, len(n.pend))
		return
	}
	s.writePro(a, a.B)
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
// the set of their senders. A sender may have promised several times. Its promises with a higher
// commit index than node n's are then returned only if it has sent no others.
func (s *State) promised(n int, q Set) (from []promise, who Set) {
	t := s.find(s.nodes[n].mb)
	if t == nil {
		return nil, 0
	}
	var usable Set
	for _, p := range t.promises {
		if p.com <= s.nodes[n].com {
			usable = usable.With(p.node)
		}
	}
	for _, p := range t.promises {
		if q.Has(p.node) && (p.com <= s.nodes[n].com || !usable.Has(p.node)) {
			from = append(from, p)
			who = who.With(p.node)
		}
	}
	return from, who
}

var masterGuards = []guard{
	{name: "candidate", holds: func(s *State, a *Args) bool { return s.nodes[a.N].ph == Candidate }},
	{name: "ballot", holds: leadsIn, only: inRuns},
	{name: "quorum", holds: func(s *State, a *Args) bool { return a.Q&^s.voters(a.N) == 0 && s.voters(a.N).majority(a.Q) }},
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
	{name: "switched", holds: switched, only: inRuns},
	{name: "decided", holds: decided, only: inRuns},
}

// decided reports whether the promises make up for all lost entries in the instances that the new
// master must recover (spec: Decide in tla/TLogRepair.tla). The instance after them is included,
// because the master proposes its own value there.
func decided(s *State, a *Args) bool {
	com := s.nodes[a.N].com
	from, _ := s.promised(a.N, a.Q)
	end := com + Inst(len(valuesToRepropose(com, from))) + 1
	for i := com + 1; i <= end; i++ {
		var informed Set
		var top, bound Ballot
		for _, p := range from {
			if e := p.log.at(i); !e.lost() {
				informed = informed.With(p.node)
				top = max(top, e.B)
			}
		}
		for _, p := range from {
			if !informed.Has(p.node) {
				bound = max(bound, p.log.at(i).B)
			}
		}
		if voters := s.voters(a.N); bound > top && voters.majority(voters&^informed) {
			return false
		}
	}
	return true
}

// valuesToRepropose returns the values that a new master must re-propose, starting at instance
// com+1. For each instance, this is the value with the highest ballot in the promises, or Noop if
// they contain none. The result ends before an instance for which they report only lost entries.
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
		lost := false
		for p := range from {
			if e := from[p].log.at(com + 1 + Inst(k)); e.lost() {
				lost = true
			} else if e.B > best.B {
				best = e
			}
		}
		if lost && best.B == 0 {
			return values[:k]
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
	t := s.messagesOf(n.mb)
	t.elected = true
	if s.cfg.Runs { // in trace mode, the master proposes these values in separate steps
		n.reproposals = values
		n.wasElected = true
		n.bar++
		t.cmt = span{first: 1, last: uint64(n.com)}
		return
	}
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
