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
	if err := t.requireAccepted(ctx, runs); err != nil {
		return err
	}
	each := time.Since(start).Seconds() / float64(len(runs))
	cpu := t.cpu.Seconds() / float64(len(runs))
	refused, err := t.requireRejected(ctx, runs)
	lines := 0
	for _, r := range runs {
		lines += len(r.Lines)
	}
	fmt.Fprintf(t.out, "traces=%d lines=%d accepted=%d corrupted=%d refused=%d seconds_per_trace=%.2f cpu_seconds_per_trace=%.2f\n",
		len(runs), lines, len(runs), len(corruptions), refused, each, cpu)
	return err
}

// describe prints statistics about the sample. It returns an error if some action does not occur in
// any run.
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
	var counts, missing []string
	for _, a := range actions {
		counts = append(counts, fmt.Sprintf("%s=%d", a, names[a]))
		if names[a] == 0 {
			missing = append(missing, a)
		}
	}
	fmt.Fprintf(t.out, "sample: crashes=%v, elections=%v, transfers=%v, snapshots=%v\nactions: %s\n",
		crashes, elections, handOvers, snapshots, strings.Join(counts, " "))
	if len(missing) > 0 {
		return fmt.Errorf("the sample contains no %s action. Next: increase --traces", strings.Join(missing, ", "))
	}
	return nil
}

// tally counts the occurrences of an event, and the number of runs in which it occurred.
type tally struct{ times, runs int }

func (t *tally) add(times int) {
	t.times += times
	t.runs += min(times, 1)
}

func (t tally) String() string { return fmt.Sprintf("%d in %d runs", t.times, t.runs) }

// requireRejected applies each corruption to the shortest suitable run, and verifies that TLC
// rejects the trace at the corrupted line. It returns the number of corruptions that TLC rejected
// correctly.
func (t *tracer) requireRejected(ctx context.Context, runs []*sampled) (refused int, err error) {
	short := slices.Clone(runs)
	slices.SortStableFunc(short, func(a, b *sampled) int { return len(a.Lines) - len(b.Lines) })
	for _, c := range corruptions {
		corrupted, at, ok := c.applyToFirst(short)
		if !ok {
			return refused, fmt.Errorf("no run is suitable for the corruption %q. Next: increase --traces", c.name)
		}
		b := &batch{clusterSize: clusterSize{corrupted.Nodes, corrupted.Voters}, runs: []*sampled{corrupted}}
		got, why, err := t.validate(ctx, b)
		if err != nil {
			return refused, fmt.Errorf("%s: %w", c.name, err)
		}
		wanted := at + 2 // add 1 for the initial Reset line, and 1 because lines are numbered from 1
		verdict := "as expected"
		if got == wanted {
			refused++
		} else {
			verdict = fmt.Sprintf("expected line %d", wanted)
		}
		fmt.Fprintf(t.out, "corrupted: %-38s seed %d, line %d of %d rejected (%s): %s\n", c.name, corrupted.seed, got, b.lines(), why, verdict)
	}
	if refused < len(corruptions) {
		return refused, errUndetected
	}
	return refused, nil
}

// applyToFirst applies c to the first run that contains a suitable line. It returns a corrupted
// copy of that run and the index of the corrupted line, or false if no run is suitable.
func (c *corruption) applyToFirst(runs []*sampled) (*sampled, int, bool) {
	for _, r := range runs {
		if lines, at, ok := c.apply(r.Lines); ok {
			corrupted := *r
			corrupted.Lines = lines
			return &corrupted, at, true
		}
	}
	return nil, 0, false
}
