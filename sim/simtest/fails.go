package simtest

import (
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
	report = onlyFailure(t, cfg, program)
	if brokenRule.MatchString(report) {
		t.Fatal("simtest: the program failed because it violates a rule for virtual time or misuses this package, not because a bug was detected. " +
			"Next: if this failure is the bug, use FailsWith.")
	}
	return report
}

// FailsWith is like [Fails], but passes only if the report matches the regular expression want. The failure may be
// of any kind, so FailsWith can also record a known busy loop, deadlock or leak. It panics if want is invalid.
func FailsWith(t *testing.T, cfg Config, want string, program func(t *testing.T, c *Cluster)) {
	t.Helper()
	if !regexp.MustCompile(want).MatchString(onlyFailure(t, cfg, program)) {
		t.Fatalf("simtest: the program failed, but its report does not match %q", want)
	}
}

// onlyFailure is like failure, but refuses a second call in the same test.
func onlyFailure(t *testing.T, cfg Config, program func(*testing.T, *Cluster)) string {
	t.Helper()
	if _, again := failsCalled.LoadOrStore(t, true); again {
		t.Fatal("simtest: Fails was called twice in the same test. Next: move each call into its own subtest.")
	}
	t.Cleanup(func() { failsCalled.Delete(t) })
	return failure(t, cfg, program)
}

var (
	failsCalled sync.Map // set of running tests that have called Fails
	brokenRule  = regexp.MustCompile(`simtest: (goroutine leak|virtual time cannot advance|busy loop|possible deadlock: these|a check)|panic: (simtest|etcdsim):`)
)

// failure runs the program in a child process and returns the report of the seed that failed,
// regardless of the cause. It fails the test if no seed fails.
func failure(t *testing.T, cfg Config, program func(*testing.T, *Cluster)) string {
	t.Helper()
	if os.Getenv(failsVariable) == t.Name() {
		Run(t, cfg, program)
		t.SkipNow()
	}
	args := forwardedFlags()
	if minimize := flag.Lookup("simtest.minimize"); testing.Short() && minimize.Value.String() == minimize.DefValue {
		args = append(args, "-simtest.minimize=0")
	}
	report, err := runAgain(t.Context(), t.Name(), failsVariable+"="+t.Name(), args)
	fmt.Fprint(t.Output(), report)
	switch {
	case err == nil:
		t.Fatal("simtest: the program was expected to fail, but it passed with every seed")
	case !errors.As(err, new(*exec.ExitError)) || !strings.Contains(report, replayHeading):
		t.Fatal("simtest: the child process failed without reporting a failed seed:", err)
	}
	return report
}
