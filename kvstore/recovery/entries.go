package recovery

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
)

// report describes the entries of one log for an instance.
type report struct {
	held, lost core.Ballot // see tlog.Salvaged.Ballots
	// committed is true if the log's record in the highest ballot, readable or not, is chosen.
	committed bool
}

func (s *source) report(i core.Instance) report {
	if s.log == nil {
		return report{}
	}
	held, lost := s.log.Ballots(i)
	return report{held: held, lost: lost, committed: i <= s.commit && (!held.IsZero() || !lost.IsZero())}
}

// chosen reports whether the log has a readable record of the chosen value.
func (r report) chosen() bool { return r.committed && r.lost.IsZero() }

// mustEqual reports whether the readable values of two logs are equal if both logs belong to one
// branch. An instance has only one value in each ballot, and only one chosen value.
func (r report) mustEqual(other report) bool {
	if r.held.IsZero() || other.held.IsZero() {
		return false
	}
	return r.held == other.held || r.chosen() && other.chosen()
}

// holder returns the source whose value for instance i is kept, or nil if the value is unknown.
func (p *Plan) holder(i core.Instance) *source {
	var best *source
	var held, lost core.Ballot
	witnessed := false // some log has a record of the chosen value, although it is unreadable
	for _, s := range p.sources {
		r := s.report(i)
		if r.chosen() {
			return s
		}
		if held.Less(r.held) {
			best = s
			held = r.held
		}
		if lost.Less(r.lost) {
			lost = r.lost
		}
		witnessed = witnessed || r.committed
	}
	// A value from a lower ballot must not stand in for an unreadable one, which may be the value
	// that clients have seen. The same holds if the chosen value has left no record at all.
	if held.Less(lost) || i <= p.Chosen && !witnessed {
		return nil
	}
	return best
}

func (p *Plan) skips(i core.Instance) bool {
	return slices.ContainsFunc(p.opts.Skip, func(s Span) bool { return s.From <= i && i <= s.Through })
}

// voided replaces the value of a skipped instance.
var voided = core.Value{core.KindNoop}

// chooseEntries classifies the instances after the base.
func (p *Plan) chooseEntries() error {
	for _, s := range p.opts.Skip {
		if s.From <= p.Base || s.Through > p.Through {
			return fmt.Errorf("cannot skip instance %v: the store already contains the instances up to %d, and the log ends at %d", s, p.Base, p.Through)
		}
	}
	state := core.LogState{Fence: p.newestFence()}
	for i := p.Base + 1; i <= p.Through; i++ {
		s := p.holder(i)
		switch {
		case p.skips(i):
			p.Skipped = withInstance(p.Skipped, i)
			if s != nil {
				p.SkippedIntact = withInstance(p.SkippedIntact, i)
			}
		case s == nil:
			p.Unreadable = withInstance(p.Unreadable, i)
		}
		if i <= p.Chosen {
			continue
		}
		if s == nil || p.skips(i) {
			p.tail = append(p.tail, voided)
			continue
		}
		v, err := s.log.Value(i)
		if err != nil {
			return fmt.Errorf("%s: %w", s.Label, err)
		}
		p.tail = append(p.tail, v)
		t := state.Next(i, v)
		p.Undecided = append(p.Undecided, p.describeAccepted(i, s.report(i).held, len(t.Updates)))
		state = t.After
	}
	return nil
}

func (p *Plan) describeAccepted(i core.Instance, b core.Ballot, updates int) Accepted {
	a := Accepted{Instance: i, Ballot: b, Updates: updates}
	for _, s := range p.sources {
		if s.report(i).held == b {
			a.Nodes = append(a.Nodes, s.log.Node)
		}
	}
	return a
}

// newestFence returns the highest fence of any checkpoint (see core.LogState).
func (p *Plan) newestFence() (fence core.Ballot) {
	for _, m := range p.images() {
		if fence.Less(m.fence) {
			fence = m.fence
		}
	}
	return fence
}

// ApplyError reports an entry that is readable but stops every node that applies it, because it
// calls a missing user function or triggers a bug.
type ApplyError struct {
	Instance core.Instance
	Err      error
}

// Error implements the error interface.
func (e *ApplyError) Error() string {
	return fmt.Sprintf("instance %d cannot be applied: %v", e.Instance, e.Err)
}

// Unwrap returns the error of the state machine.
func (e *ApplyError) Unwrap() error { return e.Err }

// replay applies the instances up to through. exact states that the store has lost no keys, so that
// it must agree with every checkpoint that it passes until an entry is skipped.
func (p *Plan) replay(store *kvstore.Store, through core.Instance, exact bool) error {
	images := p.images()
	for i := store.Applied() + 1; i <= through; i++ {
		v, err := p.value(i)
		if err != nil {
			return err
		}
		t := store.LogState().Next(i, v)
		if i > p.Chosen && !t.Executes {
			p.noteNotExecuted(i)
		}
		_, err = store.Apply(t, false)
		if errors.As(err, new(*core.BugError)) || errors.As(err, new(*core.MissingFunctionError)) {
			return &ApplyError{i, err}
		}
		if err == nil {
			err = store.FinishCheckpoint()
		}
		if err != nil {
			return err
		}
		exact = exact && !p.skips(i)
		for _, m := range images {
			if exact && m.applied == i && m.chain != store.Chain() {
				return conflictError("the logs", "the store in "+m.label, i)
			}
		}
	}
	return nil
}

func (p *Plan) value(i core.Instance) (core.Value, error) {
	if p.skips(i) {
		return voided, nil
	}
	s := p.holder(i)
	if s == nil {
		return nil, fmt.Errorf("%w: no copy of instance %d is readable", ErrConsent, i)
	}
	v, err := s.log.Value(i)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", s.Label, err)
	}
	return v, nil
}

func (p *Plan) noteNotExecuted(i core.Instance) {
	if k := slices.IndexFunc(p.Undecided, func(a Accepted) bool { return a.Instance == i }); k >= 0 {
		p.Undecided[k].Updates = 0
	}
}

// Rehearse applies the instances up to through in memory and returns the resulting store, which is
// valid until the next call to a method of p. Successive calls must not decrease through, and Execute
// must not follow. It returns an *ApplyError if an entry cannot be applied.
//
// Rehearse must not be called if p.Merged is set, because such a base exists only once Execute has
// written it.
func (p *Plan) Rehearse(through core.Instance) (*kvstore.Store, error) {
	if len(p.stores) == 0 {
		p.stores = append(p.stores, kvstore.New(p.opts.Store))
	}
	return p.stores[0], p.replay(p.stores[0], through, len(p.Skipped) == 0)
}
