package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

// A Budget limits the search for a smaller run. Searches with the same Runs and Events and no Stop
// function produce the same result. One further run may follow, which removes the faults without an effect.
type Budget struct {
	Runs   int    // maximum number of runs, or 0 for no limit
	Events uint64 // approximate maximum of events over all runs, or 0 for no limit
	// Stop, if not nil, is called before each run. The search ends if it returns true.
	Stop func() bool
	// Keeps, if not nil, reports whether a candidate's failure is close enough to the original one.
	Keeps    func(original, candidate *cluster.Failure) bool
	AnyCheck bool          // accept candidates that fail any check, not just the original one
	Progress func(*Shrunk) // if not nil, called with each new smallest run
}

// Size measures how large a run is. Runs are compared by these fields, in this order.
type Size struct {
	Faults     int // number of faults and delays, not counting their details
	Complexity int // how far the faults are from the simplest one
	Decisions  int // number of decisions that differ from the default
	Events     uint64
}

// Shrunk is the smallest failing run that a search has found, along with statistics about the
// search.
type Shrunk struct {
	Recording
	Before, After Size
	Runs          int
	// Minimal is true if no single shrinking step makes the run smaller. It is false if the search
	// stopped before that was established.
	Minimal bool
}

// Shrink searches for a smaller run that fails the same check as rec. It first tries a shorter
// fault phase and fewer fault classes, nodes, clients and operations. It then removes decisions,
// replaces faults with simpler ones, and finally reduces the values of decisions.
//
// Shrink returns an error if rec does not fail when replayed, or if it fails a different check than
// recorded and b.AnyCheck is false.
func Shrink(rec Recording, b Budget) (Shrunk, error) {
	return shrink(rec, b, runBounded)
}

// A runFunc runs a candidate with the decisions of d. It stops after limit events, unless limit is
// 0. The linearizability check is skipped unless checkHistory is true.
type runFunc func(r *Recording, d choice.Decider, limit uint64, checkHistory bool) cluster.Result

func runBounded(r *Recording, d choice.Decider, limit uint64, checkHistory bool) cluster.Result {
	w := r.worldWith(d)
	w.Limit = limit
	w.SkipHistoryCheck = !checkHistory
	return w.Run()
}

func shrink(rec Recording, b Budget, run runFunc) (Shrunk, error) {
	s := &shrinker{budget: b, run: run}
	first := run(&rec, rec.decider(), 0, true)
	switch {
	case first.Failure == nil:
		return Shrunk{}, fmt.Errorf("sim: seed %d: the run does not fail when replayed", rec.Seed)
	case rec.Check != "" && rec.Check != first.Failure.Check && !b.AnyCheck:
		return Shrunk{}, fmt.Errorf("sim: seed %d: the replayed run fails check %s instead of %s", rec.Seed, first.Failure.Check, rec.Check)
	}
	s.target = *first.Failure
	s.current = Shrunk{Recording: rec, Runs: 1}
	s.adopt(&first)
	s.current.Before = s.current.After
	s.best = s.current
	s.initial = s.current
	s.drawShort()
	s.drawSteady()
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
	s.dropOptional()
	s.best.Runs = s.current.Runs
	return s.best, nil
}

// dropOptional tries to remove all faults without an effect from the best run. It does so even if the
// budget is spent.
func (s *shrinker) dropOptional() {
	if len(s.best.Optional) == 0 {
		return
	}
	s.best.Runs = s.current.Runs
	s.current = s.best
	left := slices.DeleteFunc(slices.Clone(s.best.Decisions), func(d choice.Decision) bool { return s.best.Optional[d.Identity] })
	s.tryBy(choice.NewSchedule(left), s.best.Options, left)
}

// A shrinker holds the state of a search for a smaller failing run. The search consists of several
// descents. Each descent greedily applies the shrinking passes in a different order. No single
// order is best, because each removal affects which later removals are possible.
type shrinker struct {
	budget  Budget
	run     runFunc
	target  cluster.Failure
	initial Shrunk
	current Shrunk // smallest run found with the current order of passes
	best    Shrunk // smallest run found overall
	forward bool   // remove decisions from the start of the list first
	since   int    // run count when the current order of passes was started
	events  uint64 // total number of events simulated so far
}

type descent struct {
	passes  []func(*shrinker)
	forward bool
	// fresh is true if shrinking starts from a new random run that fails the same check, instead of
	// from the initial run. Such an attempt is skipped if the best run is already short.
	fresh bool
}

var descents = []descent{{passes, false, false}, {passes, false, true}, {passesByTime, true, false}, {passes, true, false}, {passesByTime, false, false}}

// restart resets the current run to the initial run, keeping the run count.
func (s *shrinker) restart() {
	runs := s.current.Runs
	s.current = s.initial
	s.current.Runs = runs
}

// descend applies the shrinking passes repeatedly until none makes progress or descentOver returns
// true.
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
	// Mark the best run as minimal only if this attempt reached the same size. An earlier attempt
	// may have found a smaller run.
	if s.current.After == s.best.After {
		s.best.Minimal = true
	}
}

// longDescent is the number of runs after which an order of shrinking passes is abandoned, if the
// result is still large (more than longRun decisions).
const longDescent = 600

// descentOver reports whether to stop shrinking with the current order of passes, because the
// budget is spent or the result is still large after many runs.
func (s *shrinker) descentOver() bool {
	return s.budgetSpent() || s.current.Runs-s.since > longDescent && s.current.After.Decisions > longRun
}

func (s *shrinker) budgetSpent() bool { return s.shareSpent(1) }

// shareSpent reports whether the search has used one nth of its budget, or must stop.
func (s *shrinker) shareSpent(n int) bool {
	return s.budget.Runs > 0 && n*s.current.Runs >= s.budget.Runs ||
		s.budget.Events > 0 && uint64(n)*s.events >= s.budget.Events ||
		s.budget.Stop != nil && s.budget.Stop()
}

// cost returns a fingerprint of the current run's size and options. If it is unchanged after a
// round of passes, the round made no progress.
func (s *shrinker) cost() string {
	sum := uint64(0)
	for _, d := range s.current.Decisions {
		sum += uint64(d.Choice)
	}
	return fmt.Sprint(len(s.current.Decisions), s.current.After.Faults, s.current.After.Complexity, sum, s.current.Options)
}

// try runs a candidate and reports whether it still fails the same check. If so, the candidate
// becomes the current run, and any decisions that it did not use are dropped.
func (s *shrinker) try(o config.Options, decisions []choice.Decision) bool {
	if s.descentOver() {
		return false
	}
	return s.tryBy(choice.NewSchedule(decisions), o, decisions)
}

func (s *shrinker) tryBy(d choice.Decider, o config.Options, decisions []choice.Decision) bool {
	if o.Validate() != nil { // invalid options would cause an unrelated failure
		return false
	}
	if o.HasUndeclaredDrift() && !s.initial.Options.HasUndeclaredDrift() {
		return false // even correct code would fail
	}
	if s.target.Check == steps.Check && o != s.current.Options {
		return false // an expectation need not hold in another cluster
	}
	s.current.Runs++
	// Limit the candidate to about twice as many events as the current run. If it has not failed by
	// then, it is unlikely to fail at all.
	limit := 2*s.current.After.Events + 2000
	r := s.run(&Recording{Script: s.current.Script, Seed: s.current.Seed, Options: o, Decisions: decisions}, d, limit, s.target.Check == "linearizable" || s.budget.AnyCheck)
	s.events += r.Stats.Events
	if r.Failure == nil || !s.budget.AnyCheck && !sameFailure(r.Failure, &s.target) {
		return false
	}
	if s.budget.Keeps != nil && !s.budget.Keeps(&s.target, r.Failure) {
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
	b := &s.current
	found := Recorded(r)
	b.Options = found.Options
	b.Decisions = found.Decisions
	b.Optional = found.Optional
	b.outcomes = found.outcomes
	b.Random = false
	b.sources = nil
	b.Check = found.Check
	b.Message = found.Message
	b.After = sizeOf(&b.Recording, r.Stats.Events)
}

func sizeOf(rec *Recording, events uint64) Size {
	size := Size{Faults: len(groupDecisions(rec.Decisions)), Decisions: len(rec.Decisions), Events: events}
	size.Faults += len(rec.stepFaults())
	for _, d := range rec.Decisions {
		size.Complexity += complexity(d.Identity)
	}
	return size
}

// smaller reports whether a is preferable to b. Ties favour a, because later candidates have smaller
// decision values.
func smaller(a, b Size) bool {
	return cmp.Or(cmp.Compare(a.Faults, b.Faults), cmp.Compare(a.Complexity, b.Complexity),
		cmp.Compare(a.Decisions, b.Decisions), cmp.Compare(a.Events, b.Events)) <= 0
}

// sameFailure reports whether a and b are failures of the same check. Two panics match only if
// their first lines are equal apart from digits, and two expectations only if they are on the same line.
func sameFailure(a, b *cluster.Failure) bool {
	if a.Check == steps.Check && b.Check == steps.Check {
		line, _, _ := strings.Cut(a.Text, ":")
		return strings.HasPrefix(b.Text, line+":")
	}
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
