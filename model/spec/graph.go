package spec

import "fmt"

// Graph summarizes the state graph that [Enumerate] explored.
type Graph struct {
	States       int
	Steps        int    // number of actions executed, including those that leave the state unchanged
	Transitions  int    // number of distinct (state, action, state) edges, excluding self-loops
	Depth        int    // number of breadth-first levels, as counted by TLC
	Violated     string // name of a violated invariant, or "" if all hold
	LimitReached bool   // whether the search stopped at the state limit
}

// Visitor is called for each transition of a state graph. from and to are the numbers of the source
// and target states, counted from 0 in order of discovery. after is the target state.
type Visitor func(from int, act *Action, to int, after *State)

// Enumerate visits all reachable states of the model c in breadth-first order, and calls visit for
// each transition unless visit is nil. If without is not 0, that guard is disabled. The search
// stops when an invariant is violated or when it has found more than limit states. A limit of 0
// means no limit.
func Enumerate(c *Config, without Guard, limit int, visit Visitor) Graph {
	e := &walk{graph: Graph{Depth: 1}, known: map[string]int{}, visit: visit, limit: limit}
	first := Init(c)
	first.disabled = without
	e.find(first)
	for level := 0; len(e.next) > 0 && !e.stop(); level++ {
		now := e.next
		e.next = nil
		for _, s := range now {
			e.expand(s.number, s.state)
		}
		if len(e.next) > 0 {
			e.graph.Depth++
		}
	}
	return e.graph
}

type walk struct {
	graph Graph
	known map[string]int // maps a state's key to its number (never iterated over)
	next  []found
	visit Visitor
	limit int
	b     []byte
}

type found struct {
	number int
	state  *State
}

func (e *walk) stop() bool { return e.graph.LimitReached || e.graph.Violated != "" }

// find returns the number of state s. A new state is checked against the invariants and queued for
// expansion.
func (e *walk) find(s *State) (number int, isNew bool) {
	e.b = s.key(e.b[:0])
	if number, ok := e.known[string(e.b)]; ok {
		return number, false
	}
	number = len(e.known)
	e.known[string(e.b)] = number
	e.graph.States++
	if e.graph.Violated == "" {
		e.graph.Violated = s.ViolatedInvariant()
	}
	e.graph.LimitReached = e.limit > 0 && e.graph.States > e.limit
	e.next = append(e.next, found{number, s})
	return number, true
}

func (e *walk) expand(number int, s *State) {
	type edge struct {
		act *Action
		to  int
	}
	seen := map[edge]bool{} // edges already counted (never iterated over)
	for _, act := range actions {
		act.all(s, func(a Args) {
			if e.stop() || s.Enabled(act, &a) != "" {
				return
			}
			e.graph.Steps++
			after := s.Clone()
			act.effect(after, &a)
			to, _ := e.find(after)
			if to == number || seen[edge{act, to}] {
				return
			}
			seen[edge{act, to}] = true
			e.graph.Transitions++
			if e.visit != nil {
				e.visit(number, act, to, after)
			}
		})
	}
}

func (g Graph) String() string {
	return fmt.Sprintf("states=%d steps=%d transitions=%d depth=%d", g.States, g.Steps, g.Transitions, g.Depth)
}
