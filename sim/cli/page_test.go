//go:build mutants

package cli

import (
	"fmt"
	"path/filepath"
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

func TestShrinkPrintsATest(t *testing.T) {
	defer func() { require.NoError(t, injectBugs("")) }()
	small := filepath.Join(t.TempDir(), "two.schedule")
	code, out, errs := call(t, "shrink", "../../sim/internal/replay/testdata/mutant-lease-from-ack.schedule", "--runs", "5", "--out", small, "--test", "Two")
	require.Zero(t, code, errs)
	require.Regexp(t, `^shrink seed=\d+ check=spec-step decisions_before=\d+ decisions=\d+ events_before=\d+ events=\d+ runs=5 minimal=false$`, lastLine(out))
	require.Contains(t, out, `func TestTwo(t *testing.T) { replaysClean(t, "two.schedule") }`)
}
