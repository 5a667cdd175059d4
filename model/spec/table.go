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
}

// Guard identifies a guard. The guards of all actions are numbered consecutively, starting at 1.
type Guard int

// guard is one conjunct of the enabling condition of an action.
type guard struct {
	name  string
	holds func(*State, *Args) bool
	id    Guard
}

// Action is an action of the specification, consisting of guards and an effect.
type Action struct {
	Name   string
	guards []guard
	effect func(*State, *Args)
	// all calls try with every combination of parameters that the specification's Next quantifies
	// over.
	all func(s *State, try func(Args))
}

// The actions of the specification, in the order in which they appear in Next.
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
)

var actions = number([]*Action{StartElection, Promise, BecomeMaster, Propose, Accept, Commit, LearnCommit, CatchUp,
	Collapse, Sync, Crash, LeaseRequest, LeaseGrant, LeaseHold, Read, Tick})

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

// Enabled returns "" if the action is enabled, and otherwise the name of the first guard that
// fails.
func (s *State) Enabled(act *Action, a *Args) string {
	for k := range act.guards {
		g := &act.guards[k]
		if g.id != s.disabled && !g.holds(s, a) {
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
