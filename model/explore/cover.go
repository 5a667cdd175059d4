package explore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// cover notes which states of a bounded model of the spec the core reaches, and by which
// steps. Here the spec's state is part of the world: whoever gets to the same world by
// steps that the model tells apart goes on from both.
type cover struct {
	shadow  refine.Shadow
	reached map[hash]bool
	taken   map[specEdge]bool
	outside int // steps that the model is too small for
}

type specEdge struct {
	from hash
	act  *spec.Action
	to   hash
}

// Coverage is how much of a model the core reaches.
type Coverage struct {
	States, Reached    int
	Transitions, Taken int
	Foreign            int            // states and transitions that the model doesn't have: must be none
	Outside            int            // steps of worlds that the model is too small for
	Never              map[string]int // transitions from reached states that no core takes, by action
}

// NewCover prepares a walk that notes what it reaches of a model.
func NewCover(b Bounds, m *spec.Model) (*Explorer, error) {
	b.Spec = 0
	e, err := New(b)
	if err != nil {
		return nil, err
	}
	c := &cover{reached: map[hash]bool{}, taken: map[specEdge]bool{}}
	c.shadow = refine.Shadow{Last: m.Config.MaxInst, Took: func(act *spec.Action, before []byte, after *spec.State) {
		from, to := hashOf(before), hashOf(after.AppendKey(nil))
		c.reached[to] = true
		if from != to {
			c.taken[specEdge{from, act, to}] = true
		}
	}}
	s := spec.Init(&m.Config)
	c.reached[hashOf(s.AppendKey(nil))] = true
	e.cover = c
	e.oracle = &oracle{from: s, to: s, behind: &spec.State{}, now: []*spec.State{s}}
	return e, nil
}

// follow takes the last step in the model. It returns false if that is outside of it.
func (c *cover) follow(e *Explorer) (bool, *wrong) {
	o := e.oracle
	if !e.numbered(e.to.tried) {
		c.outside++
		return false, nil
	}
	o.from.CopyTo(o.behind)
	o.to = o.behind
	for _, number := range e.took {
		t := &e.transitions[number]
		switch no := c.shadow.Follow(o.to, core.Seat(t.seat), t.events); no {
		case "":
		case refine.Outside:
			c.outside++
			return false, nil
		default:
			return false, &wrong{"spec", fmt.Sprintf("n%d: %s", t.seat, no)}
		}
	}
	e.to.print = e.to.print.minus(hashOf(o.from.AppendKey(nil))).plus(hashOf(o.to.AppendKey(nil)))
	return true, nil
}

// numbered reports whether each node stood in one ballot at most, those of higher seats
// in higher ones: the model has no others.
func (e *Explorer) numbered(tried uint64) bool {
	for k, b := range e.ballots {
		for j, c := range e.ballots[:k] {
			if tried>>k&1 != 0 && tried>>j&1 != 0 && (b.Member == c.Member || less(b.Ballot, c.Ballot) != (b.Member < c.Member)) {
				return false
			}
		}
	}
	return true
}

// Covered holds what was reached against all states and transitions of the model.
func (e *Explorer) Covered(m *spec.Model) Coverage {
	c := Coverage{Outside: e.cover.outside, Never: map[string]int{}}
	first := spec.Init(&m.Config)
	prints := []hash{hashOf(first.AppendKey(nil))}
	c.Reached = 1
	g := spec.Enumerate(&m.Config, 0, 0, func(from int, act *spec.Action, to int, after *spec.State) {
		if to == len(prints) {
			prints = append(prints, hashOf(after.AppendKey(nil)))
			if e.cover.reached[prints[to]] {
				c.Reached++
			}
		}
		switch {
		case e.cover.taken[specEdge{prints[from], act, prints[to]}]:
			c.Taken++
		case e.cover.reached[prints[from]]:
			c.Never[act.Name]++
		}
	})
	c.States = g.States
	c.Transitions = g.Transitions
	c.Foreign = len(e.cover.reached) - c.Reached + len(e.cover.taken) - c.Taken
	return c
}
