package simtest

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// trialVariable is the environment variable that makes a child process run a trial. Its value is the trial as JSON.
const trialVariable = "ARAKOON_SIMTEST_TRIAL"

// A trial is a run of one seed in a child process. Package testing can neither undo a failure nor survive a panic,
// so every run that must not affect the result of the test is a trial.
type trial struct {
	Test  string // name of the test
	Call  int    // position among the calls of Run in that test, starting at 1
	Seed  uint64
	Flags []string

	// ExpectsStall is true if the seed has failed with a busy loop or a deadlock before.
	ExpectsStall bool
	// TranscriptFile, if not "", receives the transcript of the run.
	TranscriptFile string
	// TrailFile, if not "", receives the trail of the run.
	TrailFile string
	// StopWith, if not nil, is the failure with which the run ends at the position StopAt.
	StopWith *host.Failure
	StopAt   position
	// IsReplay is true if the user has asked for this seed, so that its report must be complete.
	IsReplay bool
}

// currentTrial returns the trial that this process runs, or nil.
var currentTrial = sync.OnceValue(func() (current *trial) {
	_ = json.Unmarshal([]byte(os.Getenv(trialVariable)), &current) // fails only if the variable is not set
	return current
})

func isTrial() bool { return currentTrial() != nil }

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

// skippedByTrial reports whether this process is a trial for another call of Run.
func (s *suite) skippedByTrial() bool {
	return isTrial() && (currentTrial().Test != s.name || currentTrial().Call != s.call)
}

// newTrial returns a trial that repeats a seed of this call of Run.
func (s *suite) newTrial(seed uint64) trial {
	return trial{Test: s.name, Call: s.call, Seed: seed, Flags: forwardedFlags()}
}

// run runs the trial with additional flags, and returns the output of its process.
func (tr trial) run(ctx context.Context, flags ...string) string {
	encoded, _ := json.Marshal(tr) // cannot fail for this type
	flags = slices.Concat(tr.Flags, []string{fmt.Sprint("-simtest.seed=", tr.Seed), "-simtest.twice=false"}, flags)
	output, err := runAgain(ctx, tr.Test, trialVariable+"="+string(encoded), flags)
	if output == "" && err != nil {
		return err.Error()
	}
	return output
}

// These lines structure the output of a trial.
const (
	startMarker     = "simtest: trial"            // precedes the output of the seed
	failureMarker   = startMarker + " failed"     // follows the message of the first failure
	signatureMarker = startMarker + " signature " // precedes the signature of that failure
)

// prepare makes the options of a run carry out the trial. The function that it returns must be called after the run.
func (tr *trial) prepare(t *testing.T, opts *host.Options) (finish func(*run)) {
	fmt.Fprintln(t.Output(), startMarker)
	var steps trail
	if tr.TrailFile != "" {
		if err := steps.open(tr.TrailFile); err != nil {
			t.Fatal("simtest:", err)
		}
	}
	markFailure := sync.OnceFunc(func() { fmt.Fprintln(t.Output(), failureMarker) })
	opts.ExpectsStall = tr.ExpectsStall
	opts.Progress = func(r *host.Record, now int64) *host.Failure {
		if t.Failed() {
			markFailure()
		}
		if steps.advance(now, r.Faults).isBefore(tr.StopAt) {
			return nil
		}
		return tr.StopWith
	}
	return func(r *run) {
		if t.Failed() {
			markFailure()
		}
		if tr.TranscriptFile != "" {
			// If this fails, the parent reports that the runs differ.
			_ = os.WriteFile(tr.TranscriptFile, []byte(strings.Join(r.transcript(), "\n")), 0o600)
		}
	}
}

// trialReport returns the output of the seed in the output of a trial, up to the replay command.
// It returns "" if the seed did not fail, or has ended the process.
func trialReport(all string) string {
	_, output, _ := strings.Cut(all, startMarker+"\n")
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

// withoutMarkers removes the lines from a trial's report that are only meant for the parent process.
func withoutMarkers(report string) string {
	var text strings.Builder
	for line := range strings.Lines(report) {
		if !strings.HasPrefix(line, startMarker) {
			text.WriteString(line)
		}
	}
	return text.String()
}

// forwardedFlags returns -short and the -simtest flags, as far as they are set.
func forwardedFlags() (flags []string) {
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "simtest.") || f.Name == "test.short" {
			flags = append(flags, "-"+f.Name+"="+f.Value.String())
		}
	})
	return flags
}

// runAgain runs the named test in a child process with one more environment variable. It returns the child's output
// with the FAIL lines removed, because they would make the parent test look as if it had failed.
func runAgain(ctx context.Context, test, variable string, flags []string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, self, append([]string{"-test.run=" + pattern(test)}, flags...)...)
	cmd.Env = append(os.Environ(), variable)
	out, err := cmd.CombinedOutput()
	var report strings.Builder
	for line := range strings.Lines(string(out)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "--- FAIL") && line != "FAIL\n" {
			report.WriteString(strings.TrimPrefix(line, "    "))
		}
	}
	return report.String(), err
}
