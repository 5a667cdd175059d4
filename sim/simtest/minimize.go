package simtest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// trialVariable is the environment variable that makes a child process run one trial of a
// minimization. Its value identifies the call of Run (see suite.id).
const trialVariable = "ARAKOON_SIMTEST_TRIAL"

// runCalls maps each running test to the number of times that it has called Run.
var runCalls sync.Map

// countCall counts a call of Run and returns its number.
func countCall(t *testing.T) int {
	previous, again := runCalls.LoadOrStore(t, 0)
	if !again {
		t.Cleanup(func() { runCalls.Delete(t) })
	}
	runCalls.Store(t, previous.(int)+1)
	return previous.(int) + 1
}

// id identifies this call of Run in the test binary.
func (s *suite) id() string { return fmt.Sprint(s.call, " ", s.name) }

func isTrial() bool { return os.Getenv(trialVariable) != "" }

// skippedByTrial reports whether this process is a trial for another call of Run.
func (s *suite) skippedByTrial() bool { return isTrial() && os.Getenv(trialVariable) != s.id() }

// minimizer searches for a small set of faults with which a seed still fails in the same way.
//
// Package testing can neither undo a failure nor suppress its output, so each trial runs in a child
// process.
type minimizer struct {
	suite *suite
	seed  uint64
	ctx   context.Context

	signature string   // identifies the failure
	faults    []string // smallest set of faults so far
	output    string   // output of the trial with those faults
}

// minimize returns the output of a run that fails like r, with as few of its faults as possible, and
// the IDs of those faults. The output is empty if the seed does not fail again.
func (s *suite) minimize(r *run) (output string, faults []string) {
	ctx, cancel := context.WithTimeout(context.Background(), *minimizeFlag)
	defer cancel()
	m := &minimizer{suite: s, seed: r.seed, ctx: ctx}
	if !m.try(r.Faults) || m.try(nil) {
		return m.output, m.faults
	}
	// This is the complement step of delta debugging. See Zeller and Hildebrandt, "Simplifying and
	// Isolating Failure-Inducing Input".
	for size := len(m.faults) / 2; size > 0; size = min(size/2, len(m.faults)/2) {
		m.leaveOut(size)
	}
	for len(m.faults) > 1 && m.leaveOut(1) {
	}
	return m.output, m.faults
}

// leaveOut tries to remove each group of the given size, and reports whether it has removed any. It
// starts with the latest faults, because removing those changes the run least.
func (m *minimizer) leaveOut(size int) (removed bool) {
	for end := len(m.faults); end > 0; end -= size {
		if m.try(slices.Concat(m.faults[:max(end-size, 0)], m.faults[end:])) {
			removed = true
		}
	}
	return removed
}

// try runs the seed with the given faults, and keeps the result if it fails as the first trial did.
func (m *minimizer) try(faults []string) bool {
	output, _ := runAgain(m.ctx, m.suite.name, trialVariable+"="+m.suite.id(), fmt.Sprint("-simtest.seed=", m.seed), faultsArgument(faults), "-simtest.page=false")
	output = trialOutput(output)
	if output == "" {
		return false
	}
	m.signature = cmp.Or(m.signature, signatureOf(output))
	if signatureOf(output) != m.signature {
		return false
	}
	m.faults = faults
	m.output = output
	return true
}

func faultsArgument(faults []string) string {
	return "-simtest.faults=" + cmp.Or(strings.Join(faults, ","), noFaults)
}

// trialOutput returns the output of the seed in the output of a child process, up to the replay command.
// It returns "" if the seed did not fail.
func trialOutput(all string) string {
	_, output, _ := strings.Cut(all, trialMarker+"\n")
	output, _, failed := strings.Cut(output, replayHeading)
	if !failed {
		return ""
	}
	// The text before replayHeading on its line is the indentation that package testing has added.
	last := strings.LastIndexByte(output, '\n') + 1
	var text strings.Builder
	for line := range strings.Lines(output[:last]) {
		text.WriteString(strings.TrimPrefix(line, output[last:]))
	}
	return text.String()
}

// trialMarker is the line with which a trial starts the output of its seed.
const trialMarker = "simtest: trial"

var (
	// failureLine matches the lines that can report a failure: those of this package, and those that
	// package testing starts with a source location.
	failureLine = regexp.MustCompile(`(?m)^(\S+\.go:\d+:|invariant violated .*|simtest: .*|panic: .*)`)
	variable    = regexp.MustCompile(`"[^"]*"|\w*\d\w*`)
)

// signatureOf returns a string that is equal for the outputs of two runs that fail in the same way. It
// is the last message before the report. Of a message from the test, only the source location counts.
// Of any other, the start counts without its numbers and quoted strings.
func signatureOf(output string) string {
	messages, _, _ := strings.Cut(output, "\nSeed ")
	lines := failureLine.FindAllString(messages, -1)
	if len(lines) == 0 {
		return "no message"
	}
	last := lines[len(lines)-1]
	if strings.Contains(last, ".go:") && !strings.Contains(last, " ") {
		return last
	}
	const compared = 40
	text := variable.ReplaceAllString(last, "")
	return text[:min(len(text), compared)]
}
