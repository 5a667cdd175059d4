package simtest_test

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
)

// runTest runs test on behalf of an example, which has no *testing.T of its own. It prints "PASS"
// if the test passes, and the test's log otherwise.
func runTest(test func(*testing.T)) {
	log, err := os.CreateTemp("", "simtest-example-")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.Remove(log.Name())
	defer log.Close()

	// The -run and -skip patterns have already selected the example. They must not filter out
	// the test or its subtests.
	skip := flag.Lookup("test.skip").Value.String()
	match := func(pattern, _ string) (bool, error) { return !strings.Contains(skip, pattern), nil }

	// Package testing logs to standard output, which would become part of the example's output.
	stdout := os.Stdout
	os.Stdout = log
	ran := false
	passed := testing.RunTests(match, []testing.InternalTest{{Name: "Example", F: func(t *testing.T) {
		ran = true
		test(t)
	}}})
	os.Stdout = stdout

	if ran && passed {
		fmt.Println("PASS")
		return
	}
	text, err := os.ReadFile(log.Name())
	fmt.Printf("FAIL (ran: %t, error reading the log: %v)\n%s", ran, err, text)
}
