package spec

// Args holds the parameters of an action. Each action uses a subset of the fields.
type Args struct {
	N int    // node that performs the action
	S int    // peer involved in the action
	B Ballot // ballot of the received message, or the node's own ballot
	I Inst   // instance in the received message, or the instance acted on
	V Value
	Q Set    // nodes whose promises elect the master
	R uint64 // lease round

	// Pos is the log position of the action's writes. Now is the time on the node's clock and
	// Period is the lease period, both in nanoseconds. These fields are used only in trace mode.
	Pos    Pos
	Now    int64
	Period int64

	// The remaining fields describe the state recovered by a Restart. Pro is the recovered promise.
	Pro      Ballot
	Epoch    Inst    // epoch of the recovered membership
	Restored []Entry // entries recovered above the commit index
	Damaged  bool    // whether the disk lost durable data, which is outside the fault model
}

// Guard identifies a guard by its index in the result of [Guards]. Valid values start at 1.
type Guard int

// guard is one conjunct of the enabling condition of an action.
type guard struct {
	name  string
	holds func(*State, *Args) bool
	id    Guard
	only  scope
}

// scope specifies whether a guard applies to bounded models, to trace mode, or to both.
type scope uint8

const (
	always scope = iota
	inModels
	inRuns
)

func (k scope) counts(runs bool) bool {
	return k == always || runs == (k == inRuns)
}

// Action is an action of the specification, consisting of guards and an effect.
type Action struct {
	Name   string
	guards []guard
	effect func(*State, *Args)
	// all calls try with every combination of parameters that the specification's Next quantifies
	// over. It is nil for actions that exist only in trace mode.
	all func(s *State, try func(Args))
}

// The actions of the specification, in the order in which they appear in Next. The second group
// exists only in trace mode.
var (
	StartElection = &Action{Name: "StartElection", guards: startGuards, effect: startEffect, all: allStarts}
	Promise       = &Action{Name: "Promise", guards: promiseGuards, effect: promiseEffect, all: allPromises}
	BecomeMaster  = &Action{Name: "BecomeMaster", guards: masterGuards, effect: masterEffect, all: allMasters}
	Propose       = &Action{Name: "Propose", guards: proposeGuards, effect: proposeEffect, all: eachNode}
	Accept        = &Action{Name: "Accept", guards: acceptGuards, effect: acceptEffect, all: allAccepts}
	Commit        = &Action{Name: "Commit", guards: commitGuards, effect: commitEffect, all: eachNode}
	LearnCommit   = &Action{Name: "LearnCommit", guards: learnGuards, effect: learnEffect, all: allLearns}
	CatchUp       = &Action{Name: "CatchUp", guards: catchUpGuards, effect: catchUpEffect, all: eachPair}
	Collapse      = &Action{Name: "Collapse", guards: collapseGuards, effect: collapseEffect, all: eachNode}
	Sync          = &Action{Name: "Sync", guards: syncGuards, effect: syncEffect, all: eachNode}
	Crash         = &Action{Name: "Crash", guards: crashGuards, effect: crashEffect, all: eachNode}
	LeaseRequest  = &Action{Name: "LeaseRequest", guards: requestGuards, effect: requestEffect, all: eachNode}
	LeaseGrant    = &Action{Name: "LeaseGrant", guards: grantGuards, effect: grantEffect, all: allGrants}
	LeaseHold     = &Action{Name: "LeaseHold", guards: holdGuards, effect: holdEffect, all: eachNode}
	Read          = &Action{Name: "Read", guards: readGuards, effect: readEffect, all: eachNode}
	Tick          = &Action{Name: "Tick", guards: tickGuards, effect: tickEffect, all: once}

	Follow   = &Action{Name: "Follow", guards: followGuards, effect: followEffect}
	StepDown = &Action{Name: "StepDown", guards: stepDownGuards, effect: stepDownEffect}
	Install  = &Action{Name: "Install", guards: installGuards, effect: installEffect}
	Restart  = &Action{Name: "Restart", guards: restartGuards, effect: restartEffect}
	HandOver = &Action{Name: "HandOver", guards: handOverGuards, effect: handOverEffect}
	Take     = &Action{Name: "Take", guards: takeGuards, effect: takeEffect}
	Release  = &Action{Name: "Release", guards: releaseGuards, effect: releaseEffect}
	Drop     = &Action{Name: "Drop", guards: dropGuards, effect: dropEffect}
	Switch   = &Action{Name: "Switch", guards: switchGuards, effect: switchEffect}
)

var actions = number([]*Action{StartElection, Promise, BecomeMaster, Propose, Accept, Commit, LearnCommit, CatchUp,
	Collapse, Sync, Crash, LeaseRequest, LeaseGrant, LeaseHold, Read, Tick,
	Follow, StepDown, Install, Restart, Take, HandOver, Release, Drop, Switch})

// number assigns consecutive IDs to the guards of all actions.
func number(list []*Action) []*Action {
	id := Guard(0)
	for _, a := range list {
		for k := range a.guards {
			id++
			a.guards[k].id = id
		}
	}
	return list
}

// Guards returns the names of all guards in the form "Action.guard", indexed by [Guard]. Element 0
// is unused.
func Guards() []string {
	names := []string{""}
	for _, a := range actions {
		for _, g := range a.guards {
			names = append(names, a.Name+"."+g.name)
		}
	}
	return names
}

// DisableGuard causes all later steps to ignore guard g. Only one guard can be disabled at a time.
func (s *State) DisableGuard(g Guard) { s.disabled = g }

// Enabled returns "" if the action is enabled, and otherwise the name of the first guard that
// fails.
func (s *State) Enabled(act *Action, a *Args) string {
	for k := range act.guards {
		g := &act.guards[k]
		if g.only.counts(s.cfg.Runs) && g.id != s.disabled && !g.holds(s, a) {
			return g.name
		}
	}
	return ""
}

// Step executes the action and returns "". If the action is not enabled, Step leaves the state
// unchanged and returns the name of the first guard that fails.
func (s *State) Step(act *Action, a *Args) string {
	if a.N < 0 || a.N >= len(s.nodes) {
		return "no such node"
	}
	if failedGuard := s.Enabled(act, a); failedGuard != "" {
		return failedGuard
	}
	act.effect(s, a)
	return ""
}

func once(_ *State, try func(Args)) { try(Args{}) }

func eachNode(s *State, try func(Args)) {
	for n := range s.nodes {
		try(Args{N: n})
	}
}

func eachPair(s *State, try func(Args)) {
	for n := range s.nodes {
		for k := range s.nodes {
			try(Args{N: n, S: k})
		}
	}
}
