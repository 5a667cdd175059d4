package refine

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// Tracker maps a run of package core onto a bounded model of the specification without crashes or
// leases, in order to measure how many of the model's states the implementation reaches. Such a
// model has few instances and one ballot per candidate. The Tracker therefore ignores actions on
// higher instances, and identifies each ballot by its owner.
type Tracker struct {
	Last   spec.Inst // highest instance in the model
	OnStep func(act *spec.Action, before []byte, after *spec.State)
	key    []byte
}

// Apply executes the specification actions that correspond to a node's events. It returns "" on
// success, [OutOfBounds] if the model is too small for an event, and otherwise the name of the
// rejected action and its failed guard.
func (m *Tracker) Apply(s *spec.State, seat core.Seat, events []core.Event) string {
	for k := range events {
		e := &events[k]
		switch reason := m.applyEvent(s, int(seat), e, events[k+1:]); reason {
		case "":
		case OutOfBounds:
			return OutOfBounds
		default:
			return e.Action.String() + ": " + reason
		}
	}
	return ""
}

func (m *Tracker) applyEvent(s *spec.State, n int, e *core.Event, rest []core.Event) string {
	a := spec.Args{N: n, B: ownerBallot(e.Ballot), I: spec.Inst(e.Instance), Q: spec.Set(e.Quorum)}
	switch e.Action {
	case core.ActStart:
		return m.take(s, spec.StartElection, a)
	case core.ActPromise:
		return m.promise(s, a)
	case core.ActFollow:
		// If an Accept follows, the model raises the promise in that step. Otherwise the event is
		// equivalent to a promise whose response is lost.
		if len(rest) > 0 && rest[0].Action == core.ActAccept && spec.Inst(rest[0].Instance) <= m.Last {
			return ""
		}
		return m.promise(s, a)
	case core.ActMaster:
		return m.take(s, spec.BecomeMaster, a)
	case core.ActPropose:
		if a.I > m.Last || a.I <= s.Barrier(n) { // in the model, re-proposing values is part of BecomeMaster
			return ""
		}
		return m.take(s, spec.Propose, a)
	case core.ActAccept:
		if a.I > m.Last {
			return ""
		}
		a.V = s.ProposedIn(a.B, a.I)
		return m.take(s, spec.Accept, a)
	case core.ActCommit:
		for s.Commit(n) < min(a.I, m.Last) {
			if reason := m.take(s, spec.Commit, a); reason != "" {
				return reason
			}
		}
	case core.ActLearn:
		a.I = min(a.I, m.Last)
		if a.I > s.Commit(n) {
			return m.take(s, spec.LearnCommit, a)
		}
	case core.ActStepDown:
		// A candidate that steps down needs no action in the model. A master never steps down
		// voluntarily in the model.
		if s.Phase(n) == spec.Master && len(rest) == 0 {
			return OutOfBounds
		}
	case core.ActCatchUp:
		return m.catchUp(s, a)
	default: // the model has no syncs or leases
	}
	return ""
}

// promise executes the Promise action, unless the node is only repeating an earlier promise.
func (m *Tracker) promise(s *spec.State, a spec.Args) string {
	if a.B <= s.Promised(a.N) {
		return ""
	}
	a.I = s.PrepareCommit(a.B)
	return m.take(s, spec.Promise, a)
}

// catchUp executes the CatchUp action from a peer whose commit index equals the target index. It
// returns OutOfBounds if there is no such peer.
func (m *Tracker) catchUp(s *spec.State, a spec.Args) string {
	to := min(a.I, m.Last)
	if to <= s.Commit(a.N) {
		return ""
	}
	for a.S = range s.Nodes() {
		if s.Commit(a.S) == to {
			return m.take(s, spec.CatchUp, a)
		}
	}
	return OutOfBounds
}

// OutOfBounds is returned by [Tracker.Apply] for a step that the bounded model is too small to
// represent.
const OutOfBounds = "outside the bounds of the model"

func (m *Tracker) take(s *spec.State, act *spec.Action, a spec.Args) string {
	m.key = s.AppendKey(m.key[:0])
	if reason := s.Step(act, &a); reason != "" {
		return reason
	}
	m.OnStep(act, m.key, s)
	return ""
}

func ownerBallot(b core.Ballot) spec.Ballot {
	if b.IsZero() {
		return 0
	}
	return spec.MakeBallot(1, int(b.Member)-1)
}
