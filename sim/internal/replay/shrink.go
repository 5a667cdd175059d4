package replay

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/sim"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// Budget bounds a search for a smaller run.
type Budget struct {
	Runs     int           // at most so many; 0: no bound. The same bounds give the same result
	Events   uint64        // of all runs together, about; 0: no bound
	Stop     func() bool   // asked before each run: time is up; nil: never
	AnyCheck bool          // whatever check fires, a candidate counts
	Progress func(*Shrunk) // told of each smaller run; may be nil
}

// Size says how large a run is.
type Size struct {
	Decisions int // that are not the default
	Events    uint64
}

// Shrunk is the smallest run that a search has found.
type Shrunk struct {
	Recording
	Before, After Size
	Runs          int
	Minimal       bool // no single step makes it smaller; else the budget was spent
}

// Shrink looks for a smaller run in which the same check fires: one with a shorter
// faulty part, fewer classes of faults, nodes, clients and operations, then with
// fewer decisions, then with smaller ones. What decides is the number of decisions.
// It is an error if the run that it begins with does not fail.
func Shrink(rec Recording, b Budget) (Shrunk, error) {
	return shrink(rec, b, runBounded)
}

// play runs a candidate by the decisions of d; limit bounds its events (0: no bound),
// and judged says whether the history is to be judged.
type runFunc func(r *Recording, d choice.Decider, limit uint64, checkHistory bool) cluster.Result

func runBounded(r *Recording, d choice.Decider, limit uint64, checkHistory bool) cluster.Result {
	w := sim.New(r.Seed, r.Options, d)
	w.Limit = limit
	w.SkipHistoryCheck = !checkHistory
	return w.Run()
}

func shrink(rec Recording, b Budget, run runFunc) (Shrunk, error) {
	s := &shrinker{budget: b, run: run}
	first := run(&rec, choice.NewSchedule(rec.Decisions), 0, true)
	switch {
	case first.Failure == nil:
		return Shrunk{}, fmt.Errorf("sim: seed %d: replayed, the run does not fail", rec.Seed)
	case rec.Check != "" && rec.Check != first.Failure.Check && !b.AnyCheck:
		return Shrunk{}, fmt.Errorf("sim: seed %d: replayed, the run fails of %s instead of %s", rec.Seed, first.Failure.Check, rec.Check)
	}
	s.target = *first.Failure
	s.current = Shrunk{Recording: rec, Runs: 1}
	s.adopt(&first)
	s.current.Before = s.current.After
	s.best = s.current
	s.initial = s.current
	s.drawShort()
	for _, d := range descents {
		if s.budgetSpent() || d.fresh && !s.drawFresh() {
			continue
		}
		if !d.fresh {
			s.restart()
		}
		s.forward = d.forward
		s.since = s.current.Runs
		s.descend(d.passes)
	}
	s.best.Runs = s.current.Runs
	return s.best, nil
}

// shrinker goes down from where it began, each time by another way: what a step
// takes away decides what later steps may take, and no order is the best for all.
type shrinker struct {
	budget  Budget
	run     runFunc
	target  cluster.Failure
	initial Shrunk
	current Shrunk // of the descent under way
	best    Shrunk // of all
	forward bool   // lists are tried from their beginning
	since   int    // runs when the descent began
	events  uint64 // of all runs so far
}

type descent struct {
	passes  []func(*shrinker)
	forward bool
	fresh   bool // from another run of the same kind, if what there is is still long
}

var descents = []descent{{passes, false, false}, {passes, false, true}, {passesByTime, true, false}, {passes, true, false}, {passesByTime, false, false}}

// restart goes back to the run that the search began with.
func (s *shrinker) restart() {
	runs := s.current.Runs
	s.current = s.initial
	s.current.Runs = runs
}

// descend goes down until no pass helps, or the budget is spent.
func (s *shrinker) descend(passes []func(*shrinker)) {
	for before := s.cost(); ; before = s.cost() {
		for _, pass := range passes {
			pass(s)
		}
		if s.descentOver() {
			return
		}
		if s.cost() == before {
			break
		}
	}
	if s.current.After == s.best.After { // else it isn't the one that is kept
		s.best.Minimal = true
	}
}

// longDescent is after how many runs a descent that is still long is given up for the next.
const longDescent = 600

// tired says that the descent has come to its end.
func (s *shrinker) descentOver() bool {
	return s.budgetSpent() || s.current.Runs-s.since > longDescent && s.current.After.Decisions > longRun
}

func (s *shrinker) budgetSpent() bool {
	return s.budget.Runs > 0 && s.current.Runs >= s.budget.Runs || s.budget.Events > 0 && s.events >= s.budget.Events ||
		s.budget.Stop != nil && s.budget.Stop()
}

// cost is what only ever falls, as a text to compare.
func (s *shrinker) cost() string {
	sum := uint64(0)
	for _, d := range s.current.Decisions {
		sum += uint64(d.Choice)
	}
	return fmt.Sprint(len(s.current.Decisions), sum, s.current.Options)
}

// try runs a candidate and, if it still fails as it should, goes on from there: with
// those of its decisions that were asked for at all.
func (s *shrinker) try(o config.Options, decisions []choice.Decision) bool {
	if s.descentOver() {
		return false
	}
	return s.tryBy(choice.NewSchedule(decisions), o, decisions)
}

func (s *shrinker) tryBy(d choice.Decider, o config.Options, decisions []choice.Decision) bool {
	if o.Validate() != nil { // it would fail by that
		return false
	}
	s.current.Runs++
	limit := 2*s.current.After.Events + 2000 // what has not failed by then hardly will
	r := s.run(&Recording{Seed: s.current.Seed, Options: o, Decisions: decisions}, d, limit, s.target.Check == "linearizable" || s.budget.AnyCheck)
	s.events += r.Stats.Events
	if r.Failure == nil || !s.budget.AnyCheck && !sameFailure(r.Failure, &s.target) {
		return false
	}
	s.adopt(&r)
	if !smaller(s.current.After, s.best.After) {
		return true
	}
	s.best = s.current
	if s.budget.Progress != nil {
		s.budget.Progress(&s.best)
	}
	return true
}

func (s *shrinker) adopt(r *cluster.Result) {
	b, found := &s.current, Recorded(r)
	b.Options = found.Options
	b.Decisions = found.Decisions
	b.Check = found.Check
	b.Message = found.Message
	b.After = Size{Decisions: len(b.Decisions), Events: r.Stats.Events}
}

// smaller prefers fewer decisions, then fewer events. Of two as large the later one has
// smaller choices.
func smaller(a, b Size) bool {
	return a.Decisions < b.Decisions || a.Decisions == b.Decisions && a.Events <= b.Events
}

// alike says that two failures are of the same check and sort. Panics are alike if
// their first lines differ in numbers only.
func sameFailure(a, b *cluster.Failure) bool {
	return a.Check == b.Check && (a.Check != "no-panic" || withoutDigits(a.Text) == withoutDigits(b.Text))
}

func withoutDigits(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return strings.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return -1
		}
		return r
	}, line)
}
