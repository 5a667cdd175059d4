package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/tools/internal/tlc"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/sany"
)

// proveWithSANY proves the module at path with the second translation, and runs its controls. It uses
// the first translation only to compare the names of the obligations.
func (p *prover) proveWithSANY(ctx context.Context, path string) error {
	began := time.Now()
	steps, err := translateWithSANY(ctx, path)
	if err != nil {
		return err
	}
	var all []*sanyObligation
	var allControls []sanyControl
	for _, step := range steps {
		var own []*sanyObligation
		for _, goal := range step.Goals {
			own = append(own, newSANYObligation(ctx, p.z3, step, goal))
		}
		all = append(all, own...)
		allControls = append(allControls, sanyControls(ctx, p.z3, step, own)...)
	}
	if !p.sameObligations(all) {
		return errFailed
	}
	count, failed, err := each(p, all, (*sanyObligation).check)
	if err != nil {
		return err
	}
	types := 0
	for _, o := range all {
		if o.goal.Name == sany.Types && p.only.MatchString(o.String()) {
			types++
		}
	}
	summary := fmt.Sprintf("obligations=%d type_obligations=%d failed=%d", count-types, types, failed)
	if failed == 0 {
		var ran int
		if ran, failed, err = each(p, allControls, func(c sanyControl) (outcome, error) { return c.check() }); err != nil {
			return err
		}
		count += ran
		summary += fmt.Sprintf(" controls=%d undetected=%d", ran, failed)
	}
	if count == 0 {
		return p.nothingMatches()
	}
	fmt.Fprintf(p.out, "%s seconds=%.0f\n", summary, time.Since(began).Seconds())
	if failed > 0 {
		return errFailed
	}
	return nil
}

func translateWithSANY(ctx context.Context, path string) ([]sany.Step, error) {
	java, err := tlc.FindJava()
	if err != nil {
		return nil, err
	}
	jar, err := tlc.FindJar(ctx)
	if err != nil {
		return nil, err
	}
	m, err := sany.Parse(ctx, java, jar, path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	steps, err := m.Steps()
	if err != nil {
		return nil, fmt.Errorf("%s: %w. Next: see the subset of TLA+ in docs/internals/proof.md", path, err)
	}
	return steps, nil
}

// sameObligations reports whether both translations have the same obligations, apart from those about
// types. It prints each difference, whatever --only selects.
func (p *prover) sameObligations(all []*sanyObligation) bool {
	var first, second []string
	for _, o := range obligations(p.module) {
		first = append(first, o.String())
	}
	for _, o := range all {
		if o.goal.Name != sany.Types {
			second = append(second, o.String())
		}
	}
	same := true
	requireIn := func(others, names []string, translation string) {
		for _, name := range names {
			if !slices.Contains(others, name) {
				fmt.Fprintf(p.out, "FAILED %s: only the %s translation has this obligation\n", name, translation)
				same = false
			}
		}
	}
	requireIn(second, first, "first")
	requireIn(first, second, "second")
	return same
}

// sanyStrategies also repeats the cheapest strategy with other random seeds. The strategies and lemmas
// are tuned for the first translation, and whether Z3 finds a difficult proof within its limit depends
// on details such as the order of terms.
var sanyStrategies = slices.Concat(strategies[:quickAttempts], reseeded(strategies[0], 20), strategies[quickAttempts:])

func reseeded(s strategy, count int) (all []strategy) {
	for seed := 1; seed <= count; seed++ {
		all = append(all, strategy{s.steps, append(slices.Clone(s.options), fmt.Sprint("smt.random_seed ", seed))})
	}
	return all
}

// A sanyObligation is an obligation of the second translation.
type sanyObligation struct {
	step sany.Step
	goal sany.Formula
	// prove runs Z3 on its first call only, because the controls need the result too.
	prove func() (proof, error)
}

// A proof is the result of Z3's last attempt at an obligation, and the number of attempts.
type proof struct {
	result   string
	attempts int
}

func newSANYObligation(ctx context.Context, z3 solver, step sany.Step, goal sany.Formula) *sanyObligation {
	o := &sanyObligation{step: step, goal: goal}
	o.prove = sync.OnceValues(func() (proof, error) {
		result, attempts, err := z3.prove(ctx, o.script(step), sanyStrategies)
		return proof{result, attempts}, err
	})
	return o
}

func (o *sanyObligation) String() string { return o.step.Name + "/" + o.goal.Name }

// script returns the script of the obligation for its own step, or for a weakened copy of that step.
func (o *sanyObligation) script(step sany.Step) string {
	return step.Script(o.goal, strings.Fields(lemmas[o.String()]))
}

func (o *sanyObligation) check() (outcome, error) {
	found, err := o.prove()
	if found.result != unsat {
		return outcome{true, "Z3 returned " + found.result + ". Next: run without --sany. If that passes, " +
			"list the obligation's lemmas in cmd/tools/prove/obligation.go, or compare the two translations."}, err
	}
	return outcome{false, fmt.Sprintf("proved in attempt %d", found.attempts)}, err
}

// A sanyControl gives Z3 a false claim in the second translation, which Z3 must not prove.
//
// The sorts are unbounded, so Z3 usually returns unknown instead of a counterexample. These controls
// therefore show only that the translation is not vacuous. Those of controls.go show that a rule is needed.
type sanyControl struct {
	name  string
	check func() (outcome, error)
}

func (c sanyControl) String() string { return c.name }

// sanyControls returns a control for the hypotheses of the step, and one for each of its guards.
func sanyControls(ctx context.Context, z3 solver, step sany.Step, own []*sanyObligation) []sanyControl {
	all := []sanyControl{{step.Name + "/" + sany.Contradiction.Name, func() (outcome, error) {
		result, _, err := z3.prove(ctx, step.Script(sany.Contradiction, nil), strategies[:1])
		if result == unsat {
			return outcome{true, "the proof is vacuous, because the hypotheses of this step contradict each other"}, err
		}
		return outcome{false, "Z3 finds no contradiction in the hypotheses"}, err
	}}}
	for k, guard := range step.Guards {
		weakened := step
		weakened.Guards = slices.Delete(slices.Clone(step.Guards), k, k+1)
		all = append(all, sanyControl{step.Name + "/" + guard.Name, func() (outcome, error) {
			return requireFailure(ctx, z3, weakened, own)
		}})
	}
	return all
}

// requireFailure looks for an obligation that a strategy proves for its own step, but not for the weakened one.
func requireFailure(ctx context.Context, z3 solver, weakened sany.Step, own []*sanyObligation) (outcome, error) {
	// The difficult obligations come last, because they take longer and may fail by chance.
	for k := range sanyStrategies {
		for _, o := range own {
			intact, err := o.prove()
			if err != nil {
				return outcome{}, err
			}
			if intact != (proof{unsat, k + 1}) {
				continue
			}
			result, _, err := z3.prove(ctx, o.script(weakened), sanyStrategies[k:k+1])
			if result != unsat {
				return outcome{false, fmt.Sprintf("without this guard, Z3 returns %s for %s", result, o)}, err
			}
		}
	}
	return outcome{true, "no obligation fails without this guard. Next: run without --sany. If that passes, compare the two translations."}, nil
}
