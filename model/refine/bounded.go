package refine

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/spec"
)

// Shadow follows a run of the core in a bounded model of the spec without crashes and
// leases: what share of the model's states do runs reach? A model has few instances and
// one ballot per node that stands, so whatever the core does in a higher instance is no
// step there, and a ballot has the number of its owner.
type Shadow struct {
	Last spec.Inst // of the model
	Took func(act *spec.Action, before []byte, after *spec.State)
	key  []byte
}

// Follow takes the steps that a node's events tell of. It returns "" or what the model
// has against them.
func (m *Shadow) Follow(s *spec.State, seat core.Seat, events []core.Event) string {
	for k := range events {
		e := &events[k]
		switch no := m.one(s, int(seat), e, events[k+1:]); no {
		case "":
		case Outside:
			return Outside
		default:
			return e.Action.String() + ": " + no
		}
	}
	return ""
}

func (m *Shadow) one(s *spec.State, n int, e *core.Event, rest []core.Event) string {
	a := spec.Args{N: n, B: owners(e.Ballot), I: spec.Inst(e.Instance), Q: spec.Set(e.Quorum)}
	switch e.Action {
	case core.ActStart:
		return m.take(s, spec.StartElection, a)
	case core.ActPromise:
		return m.promise(s, a)
	case core.ActFollow: // with an entry that is one step; without one, a promise whose answer is lost
		if len(rest) > 0 && rest[0].Action == core.ActAccept && spec.Inst(rest[0].Instance) <= m.Last {
			return ""
		}
		return m.promise(s, a)
	case core.ActMaster:
		return m.take(s, spec.BecomeMaster, a)
	case core.ActPropose:
		if a.I > m.Last || a.I <= s.Barrier(n) { // the model proposes again in the step before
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
			if no := m.take(s, spec.Commit, a); no != "" {
				return no
			}
		}
	case core.ActLearn:
		a.I = min(a.I, m.Last)
		if a.I > s.Commit(n) {
			return m.take(s, spec.LearnCommit, a)
		}
	case core.ActStepDown: // a candidate that gives up does nothing more; a master of the model never does
		if s.Phase(n) == spec.Master && len(rest) == 0 {
			return Outside
		}
	case core.ActCatchUp:
		return m.catchUp(s, a)
	default: // syncs and leases, which the model doesn't have
	}
	return ""
}

// promise: a repeated answer is none in the model.
func (m *Shadow) promise(s *spec.State, a spec.Args) string {
	if a.B <= s.Promised(a.N) {
		return ""
	}
	a.I = s.Asked(a.B)
	return m.take(s, spec.Promise, a)
}

// catchUp reads the state of a peer that knows just so much as chosen.
func (m *Shadow) catchUp(s *spec.State, a spec.Args) string {
	to := min(a.I, m.Last)
	if to <= s.Commit(a.N) {
		return ""
	}
	for a.S = range s.Nodes() {
		if s.Commit(a.S) == to {
			return m.take(s, spec.CatchUp, a)
		}
	}
	return Outside
}

// Outside is what Follow returns for a step that the model is too small for.
const Outside = "outside of the model"

func (m *Shadow) take(s *spec.State, act *spec.Action, a spec.Args) string {
	m.key = s.AppendKey(m.key[:0])
	if no := s.Step(act, &a); no != "" {
		return no
	}
	m.Took(act, m.key, s)
	return ""
}

func owners(b core.Ballot) spec.Ballot {
	if b.IsZero() {
		return 0
	}
	return spec.MakeBallot(1, int(b.Member)-1)
}
