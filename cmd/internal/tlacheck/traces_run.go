package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// runTraces implements --traces: it validates simulated runs against the specification.
func runTraces(ctx context.Context, t *tracer, from uint64, count int) error {
	runs, err := sample(from, count)
	if err != nil {
		return err
	}
	if err := t.describe(runs); err != nil {
		return err
	}
	start := time.Now()
	if err := t.accept(ctx, runs); err != nil {
		return err
	}
	each, cpu := time.Since(start).Seconds()/float64(len(runs)), t.cpu.Seconds()/float64(len(runs))
	refused, err := t.refuse(ctx, runs)
	lines := 0
	for _, r := range runs {
		lines += len(r.Lines)
	}
	fmt.Fprintf(t.out, "traces=%d lines=%d accepted=%d corrupted=%d refused=%d seconds_per_trace=%.2f cpu_seconds_per_trace=%.2f\n",
		len(runs), lines, len(runs), len(corruptions), refused, each, cpu)
	return err
}

// describe says what is in the sample, and wants each action somewhere.
func (t *tracer) describe(runs []*sampled) error {
	names := map[string]int{}
	var crashes, elections, handOvers, snapshots tally
	for _, r := range runs {
		crashes.add(r.Crashes)
		elections.add(r.Elections)
		handOvers.add(r.HandOvers)
		snapshots.add(r.Installs)
		for i := range r.Lines {
			names[r.Lines[i].Action]++
		}
	}
	var told, missing []string
	for _, a := range actions {
		told = append(told, fmt.Sprintf("%s=%d", a, names[a]))
		if names[a] == 0 {
			missing = append(missing, a)
		}
	}
	fmt.Fprintf(t.out, "sample: crashes=%v, elections=%v, hand-overs=%v, snapshots=%v\nactions: %s\n",
		crashes, elections, handOvers, snapshots, strings.Join(told, " "))
	if len(missing) > 0 {
		return fmt.Errorf("no line of the sample is a %s: take more seeds", strings.Join(missing, ", "))
	}
	return nil
}

// tally is how often something happened, and in how many runs.
type tally struct{ times, runs int }

func (t *tally) add(times int) {
	t.times += times
	t.runs += min(times, 1)
}

func (t tally) String() string { return fmt.Sprintf("%d in %d runs", t.times, t.runs) }

// refuse wants each lie to be refused at its line. The shortest run that has a place
// for one is taken.
func (t *tracer) refuse(ctx context.Context, runs []*sampled) (refused int, err error) {
	short := slices.Clone(runs)
	slices.SortStableFunc(short, func(a, b *sampled) int { return len(a.Lines) - len(b.Lines) })
	for _, c := range corruptions {
		lied, at, ok := c.of(short)
		if !ok {
			return refused, fmt.Errorf("no run has a place for %q: take more seeds", c.name)
		}
		b := &batch{shape: shape{lied.Nodes, lied.Voters}, runs: []*sampled{lied}}
		got, why, err := t.validate(ctx, b)
		if err != nil {
			return refused, fmt.Errorf("%s: %w", c.name, err)
		}
		wanted := at + 2 // a Reset goes before the first line
		verdict := "as it must be"
		if got == wanted {
			refused++
		} else {
			verdict = fmt.Sprintf("line %d must be", wanted)
		}
		fmt.Fprintf(t.out, "corrupted: %-38s seed %d, line %d of %d refused (%s): %s\n", c.name, lied.seed, got, b.lines(), why, verdict)
	}
	if refused < len(corruptions) {
		return refused, errBlind
	}
	return refused, nil
}

// of makes the first run that can lie in this way do so.
func (c *corruption) of(runs []*sampled) (*sampled, int, bool) {
	for _, r := range runs {
		if lines, at, ok := c.lie(r.Lines); ok {
			lied := *r
			lied.Lines = lines
			return &lied, at, true
		}
	}
	return nil, 0, false
}
