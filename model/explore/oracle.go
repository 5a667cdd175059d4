package explore

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// oracle holds every step against the next-state relation of the spec (model/spec), as
// the simulator's check spec-step does. Beside each world that waits to be expanded lies a
// state of the spec: the one to which the first way to that world has led. It isn't part
// of what makes a world, so judging makes no more worlds, and each step from each world
// is judged once, in that state.
type oracle struct {
	now, then []*spec.State // in the order of the queues
	from      *spec.State   // of the world that is being expanded
	to        *spec.State   // of the one to which the last step led: from, or behind
	behind    *spec.State   // reused
}

// anyClock is when every grant and lease has ended: here any wait may be over.
const anyClock = int64(core.Never)

// newOracle takes in how the nodes started.
func newOracle(b *Bounds, starts []transition) *oracle {
	alpha, _ := b.window()
	s := spec.Init(&spec.Config{Nodes: b.seats(), Voters: 1<<b.Nodes - 1, Window: spec.Inst(alpha), HoleFree: true, Runs: true})
	for k := range starts {
		if no := tells(s, &starts[k]); no != "" {
			panic("explore: the first world is none of the spec's: " + no)
		}
	}
	return &oracle{from: s, to: s, behind: &spec.State{}}
}

// turn goes to the next depth.
func (o *oracle) turn() {
	if o != nil {
		o.now, o.then = o.then, o.now[:0:0]
	}
}

// next takes up the state beside the oldest world.
func (o *oracle) next() {
	if o != nil {
		o.from = o.now[0]
		o.now[0] = nil
		o.now = o.now[1:]
	}
}

// keep puts the state to which the last step led beside a new world.
func (o *oracle) keep() {
	switch {
	case o == nil:
	case o.to == o.behind:
		o.then = append(o.then, o.behind.Clone())
	default:
		o.then = append(o.then, o.to)
	}
}

// follow goes on from where the last step led.
func (o *oracle) follow() {
	if o != nil && o.to == o.behind {
		o.from = o.behind.Clone()
	}
}

// judged holds the last step, answers included, against the spec.
func (e *Explorer) judged() *wrong {
	o := e.oracle
	if o == nil {
		return nil
	}
	o.to = o.from
	for _, number := range e.took {
		t := &e.transitions[number]
		if len(t.events) == 0 {
			continue
		}
		if o.to == o.from {
			o.from.CopyTo(o.behind)
			o.to = o.behind
			if e.change.at != 0 {
				refine.Changed(o.to, e.change.at, e.boundary(), e.bounds.newIDs())
			}
		}
		if no := tells(o.to, t); no != "" {
			return &wrong{"spec", no}
		}
	}
	return nil
}

// tells takes the steps of the spec that a transition's events tell of.
func tells(s *spec.State, t *transition) string {
	seat := core.Seat(t.seat)
	rest := t.events
	if len(rest) > 0 && rest[0].Action == core.ActRestart {
		found := 1
		for found < len(rest) && rest[found].Action == core.ActHeld {
			found++
		}
		if no := refine.Restart(s, seat, false, at, rest[:found]); no != "" {
			return no
		}
		rest = rest[found:]
	}
	for k := range rest {
		s.Clock(int(seat), anyClock)
		if no := refine.Step(s, seat, at, &rest[k]); no != "" {
			return no
		}
	}
	s.Clock(int(seat), anyClock)
	s.Shift(int(seat), spec.Pos(t.shift))
	return ""
}
