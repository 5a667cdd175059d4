package explore

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// cover measures how much of a bounded model of the specification the implementation reaches, in
// states and transitions. While it is in use, the specification's state is part of the global
// state. Paths that differ only in the specification's state are therefore explored separately.
type cover struct {
	tracker refine.Tracker
	reached map[hash]bool
	taken   map[specEdge]bool
	outside int // number of steps that exceeded the model's bounds
}

type specEdge struct {
	from hash
	act  *spec.Action
	to   hash
}

// Coverage reports how many of a bounded model's states and transitions the implementation reaches.
type Coverage struct {
	States, Reached    int
	Transitions, Taken int
	Foreign            int            // reached states and transitions that are not in the model (must be 0)
	Outside            int            // steps that exceeded the model's bounds
	Never              map[string]int // transitions never taken from a reached state, by action name
}

// NewCover returns an Explorer that records its coverage of the model m. Call [Explorer.Covered]
// after the search to get the result.
func NewCover(b Bounds, m *spec.Model) (*Explorer, error) {
	b.Spec = 0
	e, err := New(b)
	if err != nil {
		return nil, err
	}
	c := &cover{reached: map[hash]bool{}, taken: map[specEdge]bool{}}
	c.tracker = refine.Tracker{Last: m.Config.MaxInst, OnStep: func(act *spec.Action, before []byte, after *spec.State) {
		from, to := hashOf(before), hashOf(after.AppendKey(nil))
		c.reached[to] = true
		if from != to {
			c.taken[specEdge{from, act, to}] = true
		}
	}}
	s := spec.Init(&m.Config)
	c.reached[hashOf(s.AppendKey(nil))] = true
	e.cover = c
	e.modelled = &shadow[*spec.State]{from: s, to: s, scratch: &spec.State{}, now: []*spec.State{s}}
	return e, nil
}

// follow applies the explorer's last step to the model. It returns false if the step exceeds the
// model's bounds, or false and a violation if the model rejects the step.
func (c *cover) follow(e *Explorer) (bool, *violation) {
	o := e.modelled
	if !e.ballotsFitModel(e.to.tried) {
		c.outside++
		return false, nil
	}
	o.from.CopyTo(o.scratch)
	o.to = o.scratch
	for _, number := range e.took {
		t := &e.transitions[number]
		switch reason := c.tracker.Apply(o.to, core.Seat(t.seat), t.events); reason {
		case "":
		case refine.OutOfBounds:
			c.outside++
			return false, nil
		default:
			return false, &violation{"spec", fmt.Sprintf("n%d: %s", t.seat, reason)}
		}
	}
	e.to.fingerprint = e.to.fingerprint.minus(hashOf(o.from.AppendKey(nil))).plus(hashOf(o.to.AppendKey(nil)))
	return true, nil
}

// ballotsFitModel reports whether the started ballots can be represented in the bounded model. Each
// node must have started at most one ballot, and the ballots must be ordered like their owners.
func (e *Explorer) ballotsFitModel(tried uint64) bool {
	for k, b := range e.ballots {
		for j, c := range e.ballots[:k] {
			if tried>>k&1 != 0 && tried>>j&1 != 0 && (b.Member == c.Member || less(b.Ballot, c.Ballot) != (b.Member < c.Member)) {
				return false
			}
		}
	}
	return true
}

// Covered compares the states and transitions reached so far with the complete state graph of m.
// The Explorer must have been created by [NewCover] with the same model.
func (e *Explorer) Covered(m *spec.Model) Coverage {
	c := Coverage{Outside: e.cover.outside, Never: map[string]int{}}
	first := spec.Init(&m.Config)
	fingerprints := []hash{hashOf(first.AppendKey(nil))}
	c.Reached = 1
	g := spec.Enumerate(&m.Config, 0, 0, func(from int, act *spec.Action, to int, after *spec.State) {
		if to == len(fingerprints) {
			fingerprints = append(fingerprints, hashOf(after.AppendKey(nil)))
			if e.cover.reached[fingerprints[to]] {
				c.Reached++
			}
		}
		switch {
		case e.cover.taken[specEdge{fingerprints[from], act, fingerprints[to]}]:
			c.Taken++
		case e.cover.reached[fingerprints[from]]:
			c.Never[act.Name]++
		}
	})
	c.States = g.States
	c.Transitions = g.Transitions
	c.Foreign = len(e.cover.reached) - c.Reached + len(e.cover.taken) - c.Taken
	return c
}
