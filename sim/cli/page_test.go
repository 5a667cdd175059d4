//go:build mutants

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The page of a run in which two nodes would serve reads shows both leases.
func TestPageShowsTwoLeases(t *testing.T) {
	defer func() { require.NoError(t, injectBugs("")) }()
	const file = "../../sim/internal/replay/testdata/mutant-lease-from-ack.schedule"
	data, page := pageOf(t, exitSafety, "show", "--no-spec", file) // the file names the bug
	require.Equal(t, "one-lease-holder", data.Failure.Check)
	require.Contains(t, page, "would both serve consistent reads")
	require.NotEmpty(t, data.Failure.Explanation)
	var serve []string
	for _, track := range data.Timeline.Tracks {
		for _, s := range track.Leases {
			if s.End < 0 {
				require.Greater(t, s.Until, data.Failure.At)
				serve = append(serve, track.Name)
			}
		}
	}
	require.Len(t, serve, 2, "two bars reach the failure")
	for _, name := range serve {
		require.Contains(t, data.Failure.Text, name)
	}
}

func TestPageAndTerminalListTheSameFaults(t *testing.T) {
	defer func() { require.NoError(t, injectBugs("")) }()
	const file = "../../sim/internal/replay/testdata/mutant-lease-from-ack.schedule"
	data, _ := pageOf(t, exitSafety, "show", file)
	require.NotEmpty(t, data.Decisions)
	want := fmt.Sprintf("injected faults and delays: %d\n", len(data.Decisions))
	for k, d := range data.Decisions {
		want += fmt.Sprintf("  %2d  %s  %s\n", k+1, micros(d.At), d.Text)
	}
	_, out, _ := call(t, "run", file)
	require.Contains(t, out, want)
}

func TestShrinkSavesARegressionTest(t *testing.T) {
	defer func() { require.NoError(t, injectBugs("")) }()
	text, err := os.ReadFile("../../sim/internal/replay/testdata/mutant-lease-from-ack.schedule")
	require.NoError(t, err)
	t.Chdir(t.TempDir())
	require.NoError(t, os.MkdirAll(testDir, 0o755))
	require.NoError(t, os.WriteFile("failing", text, 0o644))
	withoutBug := regexp.MustCompile(`(?m)^inject .*\n`).ReplaceAll(text, []byte("\n"))
	unreached := "drop the 900th Accept message from node n0 to node n1\n"
	require.NoError(t, os.WriteFile("passing", append(withoutBug, unreached...), 0o644))

	for name, status := range map[string]int{"failing": exitSafety, "passing": 0} {
		command := []string{"shrink", name, "--runs", "5", "--test", name, "--cause", "a lease is too long"}
		code, out, errs := call(t, command...)
		require.Zero(t, code, errs)
		require.Equal(t, name == "passing", strings.Contains(out, "Verify that it fails without the fix"))
		code, _, errs = call(t, "run", filepath.Join(testDir, name+".schedule"))
		require.Equal(t, status, code, errs)
		code, _, errs = call(t, command...)
		require.Equal(t, exitUsage, code)
		require.Contains(t, errs, "already exists")
	}
	code, _, errs := call(t, "shrink", "7", "--test", "never", "--cause", "none")
	require.Equal(t, exitUsage, code)
	require.Contains(t, errs, "does not fail")
}
