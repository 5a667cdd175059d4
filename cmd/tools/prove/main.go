// Command prove proves the theorems of tla/TLogProof.tla by induction, for any number of nodes, ballots
// and instances. docs/internals/proof.md describes the method.
//
// It translates each obligation to SMT-LIB and passes it to Z3, which it installs with pip in the
// user's cache directory. It then checks that the proof is not vacuous, and that it fails without any
// single rule.
//
//	make prove                              the proof and its controls
//	make prove ARGS="--only Commit/ -v"     the obligations and controls of one action
//	make prove ARGS="--explain no-window"   the counterexample that appears without a rule
//	make prove ARGS=--cvc5                  the same obligations with a second solver
//	make prove ARGS=--sany                  the same obligations with a second translation, which needs Java and Maven
//	make prove ARGS=--generate              write model/proved/module.go
//
// The last line of output is a summary. The exit status is 1 if a check failed and 2 if it could not
// be run.
//
// # Reading order
//
//	main.go            the command line, and running the selected checks
//	obligation.go      the steps of the induction
//	solver.go          installing and running the solvers
//	controls.go        negative controls, each of which removes one rule from the module
//	counterexample.go  finding counterexamples in finite instances
//	sany.go            proving the second translation, which package sany derives from the official parser
//	generate.go        writing the Go translation of the module
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/smt"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// The paths are relative to the root of the repository.
const (
	modulePath    = "tla/TLogProof.tla"
	generatedPath = "model/proved/module.go"
)

var errFailed = errors.New("a check failed")

func main() {
	p := &prover{out: os.Stdout, tour: tour, only: regexp.MustCompile("")}
	flag.IntVar(&p.jobs, "jobs", 2, "number of solver processes")
	flag.BoolVar(&p.verbose, "v", false, "also print the obligations and controls that pass")
	flag.Func("only", "check only the obligations (Action/I_Name) and controls (Action/rule) that match the `regexp`", func(text string) (err error) {
		p.only, err = regexp.Compile(text)
		return err
	})
	flag.StringVar(&p.explain, "explain", "", "print the counterexample that appears without the `rule`")
	flag.BoolVar(&p.second, "cvc5", false, "give the obligations to cvc5, and fail if it contradicts one or confirms fewer than 90%")
	flag.BoolVar(&p.sany, "sany", false, "prove a second translation, which is based on the official TLA+ parser and needs Java")
	flag.BoolVar(&p.generate, "generate", false, "write "+generatedPath)
	flag.Parse()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := p.run(ctx)
	stop()
	switch {
	case errors.Is(err, errFailed):
		os.Exit(1)
	case err != nil:
		fmt.Fprintln(os.Stderr, "prove:", err)
		os.Exit(2)
	}
}

type prover struct {
	out                       io.Writer
	jobs                      int
	only                      *regexp.Regexp
	explain                   string
	verbose, second, generate bool
	sany                      bool
	tour                      []string

	module *subset.Module
	z3     solver
}

func readModule(path string) (*subset.Module, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	m, err := subset.Read(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w. Next: see the subset of TLA+ in docs/internals/proof.md", path, err)
	}
	return m, nil
}

func (p *prover) run(ctx context.Context) (err error) {
	if p.jobs < 1 || flag.NArg() > 0 || p.sany && (p.second || p.generate || p.explain != "") {
		return errors.New("invalid arguments. Next: run with --help for usage")
	}
	if p.module, err = readModule(modulePath); err != nil {
		return err
	}
	if p.generate {
		return generate(p.module)
	}
	if p.second {
		return p.confirm(ctx)
	}
	if p.z3, err = findZ3(ctx); err != nil {
		return err
	}
	if p.sany {
		return p.proveWithSANY(ctx, modulePath)
	}
	if p.explain != "" {
		return p.explainRule(ctx)
	}
	return p.proveAll(ctx)
}

// outcome is the result of one check. report is printed if the check has failed or the prover is verbose.
type outcome struct {
	failed bool
	report string
}

// each runs check for the items that --only selects. It returns their number and the number of failures.
func each[T fmt.Stringer](p *prover, items []T, check func(T) (outcome, error)) (count, failed int, err error) {
	var mu sync.Mutex
	var workers errgroup.Group
	workers.SetLimit(p.jobs)
	for _, item := range items {
		if !p.only.MatchString(item.String()) {
			continue
		}
		count++
		workers.Go(func() error {
			o, err := check(item)
			if err != nil {
				return fmt.Errorf("%s: %w", item, err)
			}
			mu.Lock()
			defer mu.Unlock()
			switch {
			case o.failed:
				failed++
				fmt.Fprintf(p.out, "FAILED %s: %s\n", item, o.report)
			case p.verbose:
				fmt.Fprintf(p.out, "ok %s: %s\n", item, o.report)
			}
			return nil
		})
	}
	err = workers.Wait()
	return count, failed, err
}

func (p *prover) proveAll(ctx context.Context) error {
	began := time.Now()
	count, failed, err := each(p, obligations(p.module), func(o obligation) (outcome, error) { return p.proveOne(ctx, o) })
	if err != nil {
		return err
	}
	summary := fmt.Sprintf("obligations=%d failed=%d", count, failed)
	if failed == 0 {
		var rules int
		if rules, failed, err = p.runControls(ctx); err != nil {
			return err
		}
		count += rules
		summary += fmt.Sprintf(" controls=%d undetected=%d", rules, failed)
	}
	if count == 0 {
		return p.nothingMatches()
	}
	if failed == 0 && p.only.String() == "" {
		if err := checkTour(ctx, p.z3, p.module, instanceOf(p.module, 3, 4), p.tour); err != nil {
			fmt.Fprintln(p.out, "FAILED: the proof may be vacuous:", err)
			failed++
		} else {
			summary += fmt.Sprintf(" reachable_actions=%d", len(p.module.Actions))
		}
	}
	fmt.Fprintf(p.out, "%s seconds=%.0f\n", summary, time.Since(began).Seconds())
	if failed > 0 {
		return errFailed
	}
	return nil
}

func (p *prover) nothingMatches() error {
	return fmt.Errorf("no obligation or control matches %q. Next: run with -v to list their names", p.only)
}

// proveOne looks for a counterexample after the quick attempts, because the later ones are expensive.
func (p *prover) proveOne(ctx context.Context, o obligation) (outcome, error) {
	result, attempts, err := o.prove(ctx, p.z3, strategies[:quickAttempts])
	if err == nil && result != unsat {
		var found *counterexample
		if found, err = o.explain(ctx, p.z3); found != nil {
			return outcome{true, "there is a counterexample. Its state satisfies the invariants, but need not be reachable.\n" + found.String()}, err
		}
	}
	if err == nil && result == unknown {
		result, attempts, err = o.prove(ctx, p.z3, strategies)
	}
	if result != unsat {
		return outcome{true, "Z3 returned " + result + ", and there is no small counterexample. Next: split the invariant, or add a lemma as an invariant."}, err
	}
	return outcome{false, fmt.Sprintf("proved in attempt %d", attempts)}, err
}

func (p *prover) runControls(ctx context.Context) (count, undetected int, err error) {
	var checked sync.Map // holds a function for each obligation and instance, which checks them once
	holds := func(o obligation, instance smt.Instance) error {
		once, _ := checked.LoadOrStore(fmt.Sprint(o, instance), sync.OnceValue(func() error {
			found, err := o.refute(ctx, p.z3, instance)
			if found != nil {
				return fmt.Errorf("even with all rules, %s breaks %s in the finite instance %v", o.step(), found.goal.Name, instance)
			}
			return err
		}))
		return once.(func() error)()
	}
	return each(p, controls(p.module), func(c control) (outcome, error) {
		found, err := c.run(ctx, p.z3, holds)
		if found == nil {
			return outcome{true, "there is no small counterexample without this rule. Next: remove the rule, or state the property that needs it."}, err
		}
		return outcome{false, fmt.Sprintf("without this rule, %s breaks %s", found.step(), found.goal.Name)}, err
	})
}

func (p *prover) explainRule(ctx context.Context) error {
	for _, c := range controls(p.module) {
		if !slices.Contains(c.rule.Names, p.explain) {
			continue
		}
		for _, o := range c.weakened {
			found, err := o.explain(ctx, p.z3)
			if err != nil {
				return err
			}
			if found != nil {
				fmt.Fprintf(p.out, "%s: %s\nWithout this rule, %s breaks an invariant or a theorem.\n%s", c, c.rule.Text, o.step(), found)
				return nil
			}
		}
	}
	return fmt.Errorf("there is no counterexample for a rule named %q. Next: run with -v to list the rules", p.explain)
}

// confirm gives the obligations to cvc5.
func (p *prover) confirm(ctx context.Context) error {
	cvc5, err := findCVC5(ctx)
	if err != nil {
		return err
	}
	began := time.Now()
	var mu sync.Mutex
	results := map[string]int{}
	count, contradicted, err := each(p, obligations(p.module), func(o obligation) (outcome, error) {
		result, _, err := cvc5.check(ctx, cvc5Options+o.unbounded(), nil)
		mu.Lock()
		defer mu.Unlock()
		results[result]++
		return outcome{result == sat, "cvc5 returned " + result}, err
	})
	if err != nil {
		return err
	}
	if count == 0 {
		return p.nothingMatches()
	}
	fmt.Fprintf(p.out, "obligations=%d confirmed=%d unknown=%d contradicted=%d seconds=%.0f\n", count, results[unsat], results[unknown], contradicted, time.Since(began).Seconds())
	if contradicted > 0 || 10*results[unsat] < 9*count {
		return errFailed
	}
	return nil
}
