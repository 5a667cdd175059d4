package spec

// This file contains ablation test cases for the guards that no bounded model exercises. Each case
// is a short history followed by a step that only the guard in question rejects.

// script builds a history of three nodes in trace mode, one action at a time.
type script struct {
	s   *State
	now int64
	pos Pos
}

const second = 1_000_000_000

func newScript() *script {
	return &script{s: Init(&Config{Nodes: 3, Voters: 0b111, Window: 16, HoleFree: true, Runs: true}), now: second}
}

// args fills in the log position, time and lease period of a step.
func (x *script) args(a Args) *Args {
	a.Pos = x.pos + 1
	a.Now = x.now
	a.Period = second
	return &a
}

func (x *script) do(act *Action, a Args) *script {
	if failedGuard := x.s.Step(act, x.args(a)); failedGuard != "" {
		panic("spec: invalid scripted history: action " + act.Name + " is rejected by guard " + failedGuard)
	}
	return x
}

// sync makes all writes of all nodes durable.
func (x *script) sync() *script {
	x.pos++
	for n := range x.s.nodes {
		syncEffect(x.s, &Args{N: n, Pos: x.pos})
	}
	return x
}

var (
	first      = MakeBallot(1, 0)
	highBallot = MakeBallot(9, 2)
)

// campaigns makes node 0 a candidate in the first ballot, with a promise from node 1.
func (x *script) campaigns() *script {
	x.do(StartElection, Args{N: 0, B: first}).sync()
	return x.do(Promise, Args{N: 1, B: first}).sync()
}

func (x *script) leads() *script {
	return x.campaigns().do(BecomeMaster, Args{N: 0, B: first, Q: 0b011})
}

func (x *script) proposes() *script {
	return x.leads().do(Propose, Args{N: 0, B: first, I: 1, V: 7})
}

func (x *script) accepted() *script {
	return x.proposes().do(Accept, Args{N: 1, B: first, I: 1, V: 7}).sync()
}

// leased makes node 0 master and has node 1 grant its first lease round.
func (x *script) leased() *script {
	x.leads().do(LeaseRequest, Args{N: 0, B: first, R: 1})
	return x.do(LeaseGrant, Args{N: 1, B: first, R: 1}).sync()
}

func (x *script) left() *script { return x.leads().do(StepDown, Args{N: 0, B: first}) }

type guardCase struct {
	act   *Action
	guard string
	setup func(x *script) Args
}

// newCase returns the setup function of a test case. The function runs a valid history and then
// calls modify, if it is not nil, to alter the resulting state. It returns the given Args as the
// parameters of the step to test.
func newCase(history func(*script) *script, a Args, modify func(x *script)) func(*script) Args {
	return func(x *script) Args {
		history(x)
		if modify != nil {
			modify(x)
		}
		return a
	}
}

// campaignsAfterLoss makes node 0 a candidate with a promise from node 1, which has lost its entry
// for the first instance.
func campaignsAfterLoss(x *script) {
	b := MakeBallot(2, 0)
	x.do(Restart, Args{N: 1, Pro: first, Restored: []Entry{{B: first}}, Damaged: true})
	x.do(StartElection, Args{N: 0, B: b}).sync()
	x.do(Promise, Args{N: 1, B: b}).sync()
}

// markAlreadySynced marks the next log position as durable on all nodes, so that the next step
// claims to write at a position that has already been synced.
func markAlreadySynced(x *script) {
	for n := range x.s.nodes {
		x.s.nodes[n].synced = x.pos + 1
	}
}

func revokeVote(n int) func(*script) { return func(x *script) { x.s.SetVoter(n, false) } }

func chosen(i Inst) func(*script) {
	return func(x *script) {
		slot := x.s.slot(i)
		slot.chosen = 7
		slot.p2a = []Entry{{first, 7}}
	}
}

// atBoundary returns a function that adds a membership change and commits all instances before its
// boundary on node n. In the new configuration, node 2 has member ID 4.
func atBoundary(n int) func(*script) {
	return func(x *script) {
		x.s.AddConfiguration(Configuration{At: 1, From: 3, Members: []int{1, 2, 4}})
		x.s.moveTo(&x.s.nodes[n], 2)
	}
}

// afterBoundary is like atBoundary, but node n also switches to the new configuration.
func afterBoundary(n int) func(*script) {
	return func(x *script) {
		atBoundary(n)(x)
		x.do(Switch, Args{N: n, I: 3})
	}
}

func (x *script) holds() *script { return x.leased().do(LeaseHold, Args{N: 0, B: first, R: 1}) }

var guardCases = []guardCase{
	{StartElection, "switched", newCase((*script).sync, Args{N: 0, B: first}, atBoundary(0))},
	{StartElection, "owner", newCase((*script).sync, Args{N: 2, B: highBallot}, afterBoundary(2))},
	{Promise, "epoch", newCase((*script).campaigns, Args{N: 2, B: first}, afterBoundary(2))},
	{Promise, "switched", newCase((*script).campaigns, Args{N: 2, B: first}, atBoundary(2))},
	{BecomeMaster, "decided", newCase((*script).sync, Args{N: 0, B: MakeBallot(2, 0), Q: 0b011}, campaignsAfterLoss)},
	{BecomeMaster, "switched", newCase((*script).campaigns, Args{N: 0, B: first, Q: 0b011}, atBoundary(0))},
	{Propose, "boundary", newCase((*script).leads, Args{N: 0, B: first, I: 3, V: 7}, atBoundary(0))},
	{Accept, "epoch", newCase((*script).proposes, Args{N: 1, B: first, I: 1, V: 7}, func(x *script) { x.s.nodes[1].epoch = 3 })},
	{LeaseGrant, "epoch", newCase((*script).leased, Args{N: 1, B: first, R: 1}, afterBoundary(1))},
	{Read, "switched", newCase((*script).holds, Args{N: 0}, atBoundary(0))},
	{Restart, "epoch", newCase((*script).sync, Args{N: 2, I: 2}, atBoundary(2))},
	{Switch, "left", newCase((*script).leads, Args{N: 0, I: 3}, atBoundary(0))},
	{Switch, "reached", newCase((*script).leads, Args{N: 1, I: 3}, atBoundary(0))},
	{StartElection, "voter", newCase((*script).sync, Args{N: 0, B: first}, revokeVote(0))},
	{StartElection, "written", newCase((*script).sync, Args{N: 0, B: first}, markAlreadySynced)},
	{Promise, "prepared", newCase((*script).sync, Args{N: 1, B: first}, nil)},
	{Promise, "voter", newCase((*script).campaigns, Args{N: 2, B: first}, revokeVote(2))},
	{Promise, "written", newCase((*script).campaigns, Args{N: 2, B: first}, markAlreadySynced)},
	{BecomeMaster, "ballot", newCase((*script).campaigns, Args{N: 0, B: highBallot, Q: 0b011}, nil)},
	{Propose, "ballot", newCase((*script).leads, Args{N: 0, B: highBallot, I: 1, V: 7}, nil)},
	{Propose, "next", newCase((*script).leads, Args{N: 0, B: first, I: 2, V: 7}, nil)},
	{Propose, "again", newCase((*script).leads, Args{N: 0, B: first, I: 1, V: 7}, func(x *script) { x.s.nodes[0].reproposals = []Value{9} })},
	{Propose, "written", newCase((*script).leads, Args{N: 0, B: first, I: 1, V: 7}, markAlreadySynced)},
	{Accept, "proposed", newCase((*script).proposes, Args{N: 1, B: first, I: 1, V: 8}, nil)},
	{Accept, "written", newCase((*script).proposes, Args{N: 1, B: first, I: 1, V: 7}, markAlreadySynced)},
	{Accept, "voter", newCase((*script).proposes, Args{N: 1, B: first, I: 1, V: 7}, revokeVote(1))},
	{Commit, "ballot", newCase((*script).accepted, Args{N: 0, B: highBallot}, nil)},
	{Commit, "agrees", newCase((*script).accepted, Args{N: 0, B: first}, func(x *script) { x.s.slot(1).chosen = 8 })},
	{LearnCommit, "told", newCase((*script).accepted, Args{N: 1, B: first, I: 1}, nil)},
	{LeaseRequest, "ballot", newCase((*script).leads, Args{N: 0, B: highBallot, R: 1}, nil)},
	{LeaseRequest, "round", newCase((*script).leased, Args{N: 0, B: first, R: 1}, nil)},
	{LeaseGrant, "asked", newCase((*script).leased, Args{N: 1, B: first, R: 2}, nil)},
	{LeaseGrant, "released", newCase((*script).leased, Args{N: 1, B: first, R: 1}, func(x *script) { x.s.nodes[1].released = first })},
	{LeaseGrant, "voter", newCase((*script).leased, Args{N: 1, B: first, R: 1}, revokeVote(1))},
	{LeaseHold, "ballot", newCase((*script).leased, Args{N: 0, B: highBallot, R: 1}, nil)},
	{LeaseHold, "round", newCase((*script).leased, Args{N: 0, B: first, R: 1}, func(x *script) { x.do(LeaseRequest, Args{N: 0, B: first, R: 1 + heldRounds}) })},
	{Read, "linear", newCase((*script).leased, Args{N: 0}, func(x *script) {
		x.do(LeaseHold, Args{N: 0, B: first, R: 1})
		x.s.nodes[0].bar = 0
		x.s.seen = 5
	})},
	{LeaseGrant, "other", newCase((*script).leased, Args{N: 0, B: first, R: 1}, nil)},
	{Read, "lease", newCase((*script).leads, Args{N: 0}, func(x *script) { x.s.nodes[0].bar = 0 })},
	{Read, "barrier", newCase((*script).leased, Args{N: 0}, func(x *script) { x.do(LeaseHold, Args{N: 0, B: first, R: 1}) })},
	// The next five guards are implied by other guards in every reachable state, so their cases
	// construct unreachable states.
	{Promise, "other", newCase((*script).campaigns, Args{N: 0, B: first}, func(x *script) { x.s.nodes[0].pro = 0 })},
	{Commit, "master", newCase((*script).accepted, Args{N: 0, B: first}, func(x *script) { x.s.nodes[0].ph = Candidate })},
	{Commit, "own", newCase((*script).accepted, Args{N: 0, B: first}, func(x *script) { x.s.nodes[0].log.set(1, Entry{}) })},
	{LeaseHold, "master", newCase((*script).leased, Args{N: 0, B: first, R: 1}, func(x *script) { x.s.nodes[0].ph = Candidate })},
	{Read, "master", newCase((*script).leased, Args{N: 0}, func(x *script) {
		x.do(LeaseHold, Args{N: 0, B: first, R: 1})
		x.s.nodes[0].bar = 0
		x.s.nodes[0].ph = Candidate
	})},
	{Follow, "elected", newCase((*script).campaigns, Args{N: 2, B: first}, nil)},
	{Follow, "higher", newCase((*script).leads, Args{N: 1, B: first}, nil)},
	{Follow, "written", newCase((*script).leads, Args{N: 2, B: first}, markAlreadySynced)},
	{Follow, "voter", newCase((*script).leads, Args{N: 2, B: first}, revokeVote(2))},
	{StepDown, "stands", newCase((*script).leads, Args{N: 1}, nil)},
	{StepDown, "ballot", newCase((*script).leads, Args{N: 0, B: highBallot}, nil)},
	{Install, "idle", newCase((*script).leads, Args{N: 0}, nil)},
	{Install, "chosen", newCase((*script).leads, Args{N: 2, I: 1}, nil)},
	{Restart, "commit", newCase((*script).campaigns, Args{N: 2, I: 1}, nil)},
	{Restart, "disk", newCase((*script).campaigns, Args{N: 1}, nil)},
	{Take, "idle", newCase((*script).leads, Args{N: 0, B: first, I: 1, V: 7}, chosen(1))},
	{Take, "next", newCase((*script).leads, Args{N: 2, B: first, I: 2, V: 7}, chosen(2))},
	{Take, "chosen", newCase((*script).accepted, Args{N: 2, B: first, I: 1, V: 7}, nil)},
	{HandOver, "own", newCase((*script).left, Args{N: 1, B: first}, nil)},
	{HandOver, "elected", newCase((*script).campaigns, Args{N: 2, B: highBallot}, nil)},
	{HandOver, "left", newCase((*script).leads, Args{N: 0, B: first}, nil)},
	{HandOver, "nothing-open", newCase((*script).proposes, Args{N: 0, B: first}, func(x *script) { x.do(StepDown, Args{N: 0, B: first}) })},
	{Release, "told", newCase((*script).left, Args{N: 1, B: first}, nil)},
	{Drop, "left", newCase((*script).leased, Args{N: 0, B: first}, nil)},
	{Drop, "own", newCase((*script).leased, Args{N: 1, B: first}, nil)},
}

// isSoleObstacle reports whether the step of this case is rejected by guard g, and is enabled once
// g is disabled. A Restart step is given a recovered lease period of 0, because the restart cases
// grant no lease.
func (r *guardCase) isSoleObstacle(g Guard) bool {
	x := newScript()
	a := x.args(r.setup(x))
	a.Pos = x.pos + 1
	if r.act == Restart {
		a.Period = 0
	}
	if x.s.Enabled(r.act, a) != r.guard {
		return false
	}
	x.s.DisableGuard(g)
	return x.s.Enabled(r.act, a) == ""
}
