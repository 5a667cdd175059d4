package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/spectrace"
)

// Trace validation uses TLC to check sampled simulator runs against TLogCore, step by step. It then
// repeats the check with corrupted traces, each of which TLC must reject at exactly the corrupted
// line.

// sampled is the trace of one simulator run, together with its seed.
type sampled struct {
	spectrace.Run
	seed uint64
}

// actions lists the trace actions. Each must occur at least once in a sample.
var actions = strings.Fields("Hand Sync Start Promise Master Propose Accept Commit Learn Follow GiveUp HandOver Release Take Install Collapse Crash LeaseReq Grant Hold Read Tick")

// tracer validates simulator traces using TLC.
type tracer struct {
	c   *checker
	out io.Writer
	cpu time.Duration // total CPU time used by TLC so far
}

// sample simulates count consecutive seeds, starting at from, and returns their traces.
func sample(from uint64, count int) ([]*sampled, error) {
	var runs []*sampled
	for seed := from; seed < from+uint64(count); seed++ {
		run, err := spectrace.RunSeed(seed)
		if err != nil {
			return nil, fmt.Errorf("%w; run \"arakoon-sim trace --seed %d\" to reproduce it", err, seed)
		}
		runs = append(runs, &sampled{run, seed})
	}
	return runs, nil
}

// batches groups runs by cluster size, so that each group can be validated in one invocation of
// TLC.
func batches(runs []*sampled) []*batch {
	var all []*batch
	for _, r := range runs {
		s := clusterSize{r.Nodes, r.Voters}
		k := slices.IndexFunc(all, func(b *batch) bool { return b.clusterSize == s })
		if k < 0 {
			k = len(all)
			all = append(all, &batch{clusterSize: s})
		}
		all[k].runs = append(all[k].runs, r)
	}
	return all
}

// These errors indicate that trace validation ran and failed.
var (
	errRejected   = errors.New("TLC rejected a trace: the core does not conform to the specification")
	errUndetected = errors.New("TLC did not reject every corrupted trace at the corrupted line")
)

// validate runs TLC on a batch. It returns 0 if all lines are accepted. Otherwise it returns the
// number of the first rejected line and the violated property. TLC reports a line that matches no
// action as a deadlock, and the number of states found equals the line number.
func (t *tracer) validate(ctx context.Context, b *batch) (refused int, why string, err error) {
	folder, err := os.MkdirTemp(t.c.work, "trace-")
	if err != nil {
		return 0, "", err
	}
	defer os.RemoveAll(folder)
	if err := b.write(t.c.dir, folder); err != nil {
		return 0, "", err
	}
	ctx, cancel := context.WithTimeout(ctx, t.c.limit)
	defer cancel()
	cmd := exec.CommandContext(ctx, t.c.java, "-Xss64m", fmt.Sprintf("-Xmx%dm", t.c.heapMB), "-XX:+UseSerialGC",
		"-Djava.io.tmpdir="+folder, "-cp", t.c.jar, "tlc2.TLC", "-tool", "-workers", "1", "-fp", "0", "-seed", "0", "-nowarning",
		"-metadir", filepath.Join(folder, "states"), "-config", "TLogCoreTrace.cfg", "TLogCoreTrace.tla")
	cmd.Dir = folder
	text, ran := cmd.CombinedOutput()
	if s := cmd.ProcessState; s != nil {
		t.cpu += s.UserTime() + s.SystemTime()
	}
	if ctx.Err() != nil {
		return 0, "", fmt.Errorf("stopped: %w", context.Cause(ctx))
	}
	o, err := parseOutput(bytes.NewReader(text))
	switch {
	case err != nil:
		return 0, "", err
	case o.End == endViolated:
		return int(o.States), o.Property, nil
	case o.End != endHolds:
		return 0, "", fmt.Errorf("TLC: %v %s %s", ran, o.Error, tail(text))
	case int(o.States) != b.lines()+1:
		return 0, "", fmt.Errorf("TLC found %d states for %d lines: either a line matches more than one step, or the trace was not checked", o.States, b.lines())
	}
	return 0, "", nil
}

// requireAccepted verifies that every run is a behaviour of the specification. It returns
// errRejected otherwise.
func (t *tracer) requireAccepted(ctx context.Context, runs []*sampled) error {
	for _, b := range batches(runs) {
		start := time.Now()
		refused, why, err := t.validate(ctx, b)
		if err != nil {
			return err
		}
		if refused > 0 {
			fmt.Fprintf(t.out, "rejected (%s): %s\n", why, b.describeLine(refused))
			return errRejected
		}
		took := time.Since(start)
		fmt.Fprintf(t.out, "accepted: %d traces of %v, %d lines, %d states, %.1fs\n", len(b.runs), b.clusterSize, b.lines(), b.lines()+1, took.Seconds())
	}
	return nil
}

// describeLine identifies the run that contains the given line of the batch. The result includes
// that line and up to five preceding lines.
func (b *batch) describeLine(line int) string {
	for _, r := range b.runs {
		line--
		if line <= len(r.Lines) {
			at := line - 1
			text := fmt.Sprintf("seed %d, line %d (arakoon-sim trace --seed %d)", r.seed, line, r.seed)
			for i := max(0, at-5); i <= at && i >= 0; i++ {
				text += "\n  " + r.Lines[i].String()
			}
			return text
		}
		line -= len(r.Lines)
	}
	return "line number out of range"
}
