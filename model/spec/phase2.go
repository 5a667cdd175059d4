package spec

// This file models phase 2 of Paxos: the actions Propose, Accept, Commit and LearnCommit.

// next returns the instance that master n proposes next.
func (s *State) next(n int) Inst { return 1 + max(s.nodes[n].com, s.nodes[n].top) }

var proposeGuards = []guard{
	{name: "master", holds: leads},
	{name: "bound", holds: func(s *State, a *Args) bool { return s.next(a.N) <= s.cfg.MaxInst }},
	{name: "window", holds: func(s *State, a *Args) bool { return s.next(a.N) <= s.nodes[a.N].com+s.cfg.Window }},
}

func proposeEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	s.propose(a, s.next(a.N), Noop+Value(s.cfg.number(n.mb)))
}

// number converts a Ballot to its ballot number in the TLA+ specification.
func (c *Config) number(b Ballot) int {
	if b == 0 {
		return 0
	}
	return int(b>>memberBits-1)*c.Standing + b.Owner() + 1
}

// propose makes the master propose v for instance i. The Accept is sent immediately, but the
// master's own vote counts only after it is durable.
func (s *State) propose(a *Args, i Inst, v Value) {
	n := &s.nodes[a.N]
	n.top = i
	n.log.set(i, Entry{n.mb, v})
	if !s.proposed(n.mb, i, v) {
		slot := s.slot(i)
		slot.p2a = append(slot.p2a, Entry{n.mb, v})
	}
	s.reply(a, reply{kind: replyVote, b: n.mb, i: i})
}

var acceptGuards = []guard{
	{name: "other", holds: notOwner},
	{name: "ballot", holds: func(s *State, a *Args) bool { return a.B >= s.nodes[a.N].pro }},
	{name: "above", holds: func(s *State, a *Args) bool { return a.I > s.nodes[a.N].com }},
	{name: "once", holds: func(s *State, a *Args) bool { return s.nodes[a.N].log.at(a.I).B != a.B }},
	{name: "gap", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		for i := n.com + 1; s.cfg.HoleFree && i < a.I; i++ {
			if n.log.at(i).B == 0 {
				return false
			}
		}
		return true
	}},
}

func acceptEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	if a.B > n.pro {
		n.pro = a.B
		n.leave()
	}
	n.log.set(a.I, Entry{a.B, a.V})
	s.reply(a, reply{kind: replyVote, b: a.B, i: a.I})
}

func allAccepts(s *State, try func(Args)) {
	for n := range s.nodes {
		for i := range s.slots {
			for _, p := range s.slots[i].p2a {
				try(Args{N: n, B: p.B, I: Inst(i + 1), V: p.V})
			}
		}
	}
}

// commitGuards determine whether a master may commit the next instance. The TLA+ specification also
// bounds the commit index by MaxInst. That condition is omitted here because the guard named "own"
// implies it.
var commitGuards = []guard{
	{name: "master", holds: leads},
	{name: "own", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		return n.log.at(n.com+1).B == n.mb
	}},
	{name: "quorum", holds: func(s *State, a *Args) bool {
		n := &s.nodes[a.N]
		return s.accepts(s.voted(n.mb, n.com+1))
	}},
}

func commitEffect(s *State, a *Args) {
	n := &s.nodes[a.N]
	i := n.com + 1
	n.com = i
	s.messagesOf(n.mb).cmt.add(uint64(i))
	s.seen = max(s.seen, i)
}

// learnt returns a follower's new commit index after the master of ballot a.B announces commit
// index a.I. The index advances only over entries accepted in that same ballot, because an entry
// from an older ballot may contain a different value.
func (s *State) learnt(a *Args) Inst {
	n := &s.nodes[a.N]
	i := n.com
	for i < a.I && n.log.at(i+1).B == a.B {
		i++
	}
	return i
}

var learnGuards = []guard{
	{name: "promise", holds: func(s *State, a *Args) bool { return s.nodes[a.N].pro == a.B }},
	{name: "more", holds: func(s *State, a *Args) bool { return s.learnt(a) > s.nodes[a.N].com }},
}

func learnEffect(s *State, a *Args) { s.nodes[a.N].com = s.learnt(a) }

func allLearns(s *State, try func(Args)) {
	for n := range s.nodes {
		for k := range s.ballots {
			t := &s.ballots[k]
			for i := t.cmt.first; i <= t.cmt.last && i != 0; i++ {
				try(Args{N: n, B: t.b, I: Inst(i)})
			}
		}
	}
}
