package explore

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
)

// oracle checks every step against the next-state relation of the proved specification, like
// the simulator's spec-step check. For each queued global state, it stores the specification state
// produced by the first path that reached it. That state is not part of the fingerprint, so the
// check does not enlarge the state space, and each transition is checked exactly once.
//
// The methods of a nil oracle do nothing.
type oracle struct {
	// now and then hold the states at the current and the next search depth respectively.
	now, then []*refine.Run
	from      *refine.Run // state before the step being checked
	to        *refine.Run // state after the last step (aliases from or scratch)
	scratch   *refine.Run // reusable buffer
}

// newOracle returns an oracle whose state reflects the initial start of each node.
func newOracle(b *Bounds, starts []transition, describeValue func(hash uint64) string) *oracle {
	// The explorer does not model clocks, so it assumes that any timeout may already have elapsed.
	s := refine.NewRun(refine.Config{Seats: b.seats(), Timeless: true, DescribeValue: describeValue})
	for k := range starts {
		if reason := applyToSpec(s, &starts[k]); reason != "" {
			panic("explore: the specification rejects the initial state: " + reason)
		}
	}
	genesis, _ := b.cluster()
	s.Bootstrap(firstVoters(b.Nodes), genesis.ChangeDelay())
	return &oracle{from: s, to: s, scratch: &refine.Run{}}
}

// nextDepth advances to the next level of the breadth-first search.
func (o *oracle) nextDepth() {
	if o != nil {
		drained := o.now[:0:0]
		o.now = o.then
		o.then = drained
	}
}

// next dequeues the specification state of the next global state to expand.
func (o *oracle) next() {
	if o != nil {
		o.from = o.now[0]
		clear(o.now[:1])
		o.now = o.now[1:]
	}
}

// keep enqueues the specification state produced by the last step, for a newly discovered global
// state.
func (o *oracle) keep() {
	switch {
	case o == nil:
	case o.to == o.scratch:
		o.then = append(o.then, o.scratch.Clone())
	default:
		o.then = append(o.then, o.to)
	}
}

// follow makes the result of the last step the starting point of the next one. It is used when
// replaying a path.
func (o *oracle) follow() {
	if o != nil && o.to == o.scratch {
		o.from = o.scratch.Clone()
	}
}

// checkSpec checks the last step against the specification, including the message deliveries that
// the explorer performed automatically as part of it.
func (e *Explorer) checkSpec() *violation {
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
			o.from.CopyTo(o.scratch)
			o.to = o.scratch
			if e.change.at != 0 {
				o.to.AddConfiguration(e.change.at, e.boundary(), e.bounds.newVoters())
			}
		}
		if reason := applyToSpec(o.to, t); reason != "" {
			return &violation{"spec", reason}
		}
	}
	return nil
}

// applyToSpec executes the specification actions for the events of transition t. It returns "" on
// success, or the reason why an event was rejected.
func applyToSpec(s *refine.Run, t *transition) string {
	seat := core.Seat(t.seat)
	disk := incarnationOf(int(seat))
	rest := t.events
	if len(rest) > 0 && rest[0].Action == core.ActRestart {
		found := 1
		for found < len(rest) && rest[found].Action == core.ActHeld {
			found++
		}
		if reason := s.Restart(seat, refine.Disk{ID: disk}, frozenNow, rest[:found]); reason != "" {
			return reason
		}
		rest = rest[found:]
	}
	for k := range rest {
		if reason := s.Step(seat, disk, frozenNow, &rest[k]); reason != "" {
			return reason
		}
	}
	s.Shift(seat, t.shift)
	return ""
}
