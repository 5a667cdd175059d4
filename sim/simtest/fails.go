package simtest

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
)

// failsVariable is the environment variable through which Fails passes the name of the test to its
// child process.
const failsVariable = "ARAKOON_SIMTEST_FAILS"

// Fails is like [Run], but expects the program to contain a bug. The test passes if some seed
// fails, and fails if all seeds pass. Use Fails to verify that a test is able to detect the bug
// that it was written for. Fails returns the failure report, so that the caller can check the
// cause:
//
//	report := simtest.Fails(t, simtest.Config{Seeds: 50}, programWithBug)
//	if !strings.Contains(report, "invariant violated") {
//		t.Errorf("the program failed for an unexpected reason:\n%s", report)
//	}
//
// A goroutine leak, a violation of the other rules for virtual time, or a misuse of this package does
// not count as detecting the bug, and fails the test. Goroutines that leak or get stuck after the seed
// has failed are a consequence of that failure, and are ignored.
//
// Package testing cannot undo a failure, so the seeds run in a child process that executes the
// calling test again from its beginning. For that reason, each test or subtest may call Fails only
// once.
//
// With "go test -short", Fails still tries all seeds, but by default does not minimize the failure.
func Fails(t *testing.T, cfg Config, program func(t *testing.T, c *Cluster)) (report string) {
	t.Helper()
	if _, again := failsCalled.LoadOrStore(t, true); again {
		t.Fatal("simtest: Fails was called twice in the same test. Next: move each call into its own subtest.")
	}
	t.Cleanup(func() { failsCalled.Delete(t) })
	report = failure(t, cfg, program)
	if brokenRule.MatchString(report) {
		t.Fatal("simtest: the program failed because it violates a rule for virtual time or misuses this package, not because a bug was detected")
	}
	return report
}

var (
	failsCalled sync.Map // set of running tests that have called Fails
	brokenRule  = regexp.MustCompile(`simtest: (goroutine leak|virtual time cannot advance|a check)|panic: (simtest|etcdsim):`)
)

// failure runs the program in a child process and returns the report of the seed that failed,
// regardless of the cause. It fails the test if no seed fails.
func failure(t *testing.T, cfg Config, program func(*testing.T, *Cluster)) string {
	t.Helper()
	if os.Getenv(failsVariable) == t.Name() {
		Run(t, cfg, program)
		t.SkipNow()
	}
	var args []string
	if minimize := flag.Lookup("simtest.minimize"); testing.Short() && minimize.Value.String() == minimize.DefValue {
		args = append(args, "-simtest.minimize=0")
	}
	report, err := runAgain(t.Context(), t.Name(), failsVariable+"="+t.Name(), args...)
	fmt.Fprint(t.Output(), report)
	switch {
	case err == nil:
		t.Fatal("simtest: the program was expected to fail, but it passed with every seed")
	case !errors.As(err, new(*exec.ExitError)) || !strings.Contains(report, replayHeading):
		t.Fatal("simtest: the child process failed without reporting a failed seed:", err)
	}
	return report
}

// runAgain runs the named test in a child process with one more environment variable. It forwards -short
// and the -simtest flags, which args may override. It returns the child's output with the FAIL lines removed,
// because they would make the parent test look as if it had failed.
func runAgain(ctx context.Context, test, variable string, args ...string) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(ctx, self, "-test.run="+pattern(test))
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "simtest.") || f.Name == "test.short" {
			cmd.Args = append(cmd.Args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd.Args = append(cmd.Args, args...)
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
