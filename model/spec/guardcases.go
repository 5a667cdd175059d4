package spec

// This file contains ablation test cases for the guards that no bounded model exercises. Each case
// is a short history followed by a step that only the guard in question rejects.

// script builds a history of three nodes, one action at a time. Every write is durable immediately.
type script struct{ s *State }

func newScript() *script {
	c := base(func(c *Config) {
		c.LeaseM = 1
		c.LeaseA = 3
		c.Drift = 1
		c.MaxRound = 1
	})
	return &script{s: Init(&c)}
}

func (x *script) do(act *Action, a Args) {
	if failedGuard := x.s.Step(act, &a); failedGuard != "" {
		panic("spec: invalid scripted history: action " + act.Name + " is rejected by guard " + failedGuard)
	}
}

var firstBallot = MakeBallot(1, 0)

// campaign makes node 0 a candidate in the first ballot, with a promise from node 1.
func (x *script) campaign() {
	x.do(StartElection, Args{N: 0, B: firstBallot})
	x.do(Promise, Args{N: 1, B: firstBallot})
}

// elect makes node 0 master.
func (x *script) elect() {
	x.campaign()
	x.do(BecomeMaster, Args{N: 0, Q: 0b011})
}

// choose has master 0 propose a value for instance 1, which node 1 accepts.
func (x *script) choose() {
	x.elect()
	x.do(Propose, Args{N: 0})
	x.do(Accept, Args{N: 1, B: firstBallot, I: 1, V: x.s.ProposedIn(firstBallot, 1)})
}

// grant has master 0 commit instance 1 and request a lease, which node 1 grants.
func (x *script) grant() {
	x.choose()
	x.do(Commit, Args{N: 0})
	x.do(LeaseRequest, Args{N: 0})
	x.do(LeaseGrant, Args{N: 1, B: firstBallot, R: 1})
}

// enableRead gives master 0 the lease. It also resets the variable seen, because Read is enabled
// only if it returns an instance that no client has seen.
func (x *script) enableRead() {
	x.grant()
	x.do(LeaseHold, Args{N: 0})
	x.s.seen = 0
}

// guardCase describes a state in which only the named guard prevents node 0 from performing act.
type guardCase struct {
	act     *Action
	guard   string
	history func(*script)
	// modify alters the state after the history. The result need not be reachable, because some
	// guards are implied by other guards in every reachable state.
	modify func(*State)
}

func demote(s *State) { s.nodes[0].ph = Candidate }

var guardCases = []guardCase{
	{Promise, "other", (*script).campaign, func(s *State) { s.nodes[0].pro = 0 }},
	{Commit, "master", (*script).choose, demote},
	{Commit, "own", (*script).choose, func(s *State) { s.nodes[0].log.set(1, Entry{}) }},
	{LeaseGrant, "other", (*script).grant, func(s *State) { s.messagesOf(firstBallot).acks = nil }},
	{LeaseHold, "master", (*script).grant, demote},
	{Read, "master", (*script).enableRead, demote},
	{Read, "lease", (*script).enableRead, func(s *State) { s.nodes[0].lease = 0 }},
	{Read, "barrier", (*script).enableRead, func(s *State) { s.nodes[0].bar = 2 }},
}

// isSoleObstacle reports whether the step of this case is rejected by guard g, and is enabled once
// g is disabled.
func (r *guardCase) isSoleObstacle(g Guard) bool {
	x := newScript()
	r.history(x)
	r.modify(x.s)
	a := &Args{N: 0, B: firstBallot, R: 1}
	if x.s.Enabled(r.act, a) != r.guard {
		return false
	}
	x.s.disabled = g
	return x.s.Enabled(r.act, a) == ""
}
