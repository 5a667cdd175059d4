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

// failsVariable has, in the process that Fails starts, the name of the test that must fail.
const failsVariable = "ARAKOON_SIMTEST_FAILS"

// Fails is Run for a program with a known bug: the test passes if a seed catches the bug, and fails if
// none does. It returns what Run has printed. That shows that a test is able to fail.
//
// A failed test can't be made to pass, so the seeds run in a second process of the test binary, where
// the test starts again from its first line. So a test can call Fails only once; subtests count each.
func Fails(t *testing.T, cfg Config, program func(t *testing.T, c *Cluster)) (report string) {
	t.Helper()
	if _, again := failsCalled.LoadOrStore(t, true); again {
		t.Fatal("simtest: a test can call Fails only once: give each call a subtest")
	}
	t.Cleanup(func() { failsCalled.Delete(t) })
	report = failure(t, cfg, program)
	if brokenRule.MatchString(report) {
		t.Fatal("simtest: the test has failed because it breaks a rule of virtual time, not because a bug was caught")
	}
	return report
}

var (
	failsCalled sync.Map // the running tests that have called Fails
	brokenRule  = regexp.MustCompile(`simtest: (goroutines|virtual time stands still)`)
)

// failure returns the report of a seed that fails for whatever reason.
func failure(t *testing.T, cfg Config, program func(*testing.T, *Cluster)) string {
	t.Helper()
	if os.Getenv(failsVariable) == t.Name() {
		Run(t, cfg, program)
		t.SkipNow()
	}
	report, err := runAgain(t)
	fmt.Fprint(t.Output(), report)
	switch {
	case err == nil:
		t.Fatal("simtest: the program was expected to fail, and passes with every seed")
	case !errors.As(err, new(*exec.ExitError)) || !strings.Contains(report, replayHeading):
		t.Fatal("simtest: the test has failed for another reason than a seed:", err)
	}
	return report
}

// runAgain runs a test in a second process with this one's flags of simtest, and returns its output
// without the lines that would make go test's own look failed.
func runAgain(t *testing.T) (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	cmd := exec.CommandContext(t.Context(), self, "-test.run="+pattern(t.Name()))
	flag.Visit(func(f *flag.Flag) {
		if strings.HasPrefix(f.Name, "simtest.") {
			cmd.Args = append(cmd.Args, "-"+f.Name+"="+f.Value.String())
		}
	})
	cmd.Env = append(os.Environ(), failsVariable+"="+t.Name())
	out, err := cmd.CombinedOutput()
	var report strings.Builder
	for line := range strings.Lines(string(out)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "--- FAIL") && line != "FAIL\n" {
			report.WriteString(strings.TrimPrefix(line, "    "))
		}
	}
	return report.String(), err
}
