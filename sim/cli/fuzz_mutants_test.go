//go:build mutants

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// A map iteration in the simulator's own loop produces runs that each appear correct. Only a second
// run of the same seed reveals it.
func TestFuzzFindsAMapRange(t *testing.T) {
	code, out, _ := call(t, "fuzz", "--seeds", "20", "--from", "1", "--profile", "smoke", "--again", "1", "--inject", "map-range", "--out", "")
	require.Equal(t, exitDeterminism, code, out)
	require.Contains(t, out, "FAILED  deterministic  ")
	require.Regexp(t, `^  arakoon-sim replay smoke:\d+ --inject map-range  the full trace$`, lastLine(out))
}

func TestFuzzFindsInjectedBugsInItsWorkers(t *testing.T) {
	dir := t.TempDir()
	code, out, _ := call(t, "fuzz", "smoke:1", "--seeds", "200", "--inject", "vote-before-sync", "--out", dir)
	require.Equal(t, exitSafety, code, out)
	require.Regexp(t, `^\nFAILED  durable-before-send  smoke:\d+ `, out)
	found := regexp.MustCompile(`(?m)^  (\S+/page.html) .*\n  .*show (\S+/min.schedule) .*\(events: \d+\)$`).FindStringSubmatch(out)
	require.NotNil(t, found, out)
	code, again, _ := call(t, "replay", "--quiet", found[2])
	require.Equal(t, exitSafety, code, again)
	page, err := os.ReadFile(found[1])
	require.NoError(t, err)
	require.Contains(t, string(page), "durable-before-send")
	data, _ := pageOf(t, exitSafety, "show", found[2])
	require.Contains(t, out, "injected faults and delays: "+strconv.Itoa(len(data.Decisions))+"\n")
}

// The table names a run for each bug. If that run no longer detects the bug, --seek
// writes another seed into the table.
func TestMutantsTakeTheRunOfTheTable(t *testing.T) {
	t.Setenv(actEnv, "main")
	code, out, _ := call(t, "mutants", "vote-before-sync")
	require.Zero(t, code, out)
	require.Regexp(t, `^mutants injected=1 detected=1 by_seeds=\d by_explorer=0 by_handwritten=\d seconds=\d+$`, lastLine(out))

	file := filepath.Join(t.TempDir(), "bugs.go")
	b := bug{Name: "vote-before-sync", Run: "scenario read-only", Checks: "durable-before-send"}
	require.NoError(t, os.WriteFile(file, []byte(`bug("vote-before-sync", "scenario read-only", `), 0o600))
	var said strings.Builder
	m := mutants{out: &said, table: file}
	require.NoError(t, m.verify(t.Context(), b))
	require.Zero(t, m.detected, said.String())
	m.seek = 3
	require.NoError(t, m.verify(t.Context(), b))
	require.Equal(t, 1, m.detected, said.String())
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, `bug("vote-before-sync", "seed 1", `, string(text))
}

func TestMutantsSkipTheBugsOfTheServerSimulation(t *testing.T) {
	chosen, err := choose(injectableBugs(), nil)
	require.NoError(t, err)
	require.Len(t, chosen, len(core.InjectableBugs())-len(core.ServerBugs()))
	for _, b := range core.ServerBugs() {
		_, err := choose(injectableBugs(), []string{b.Name})
		require.ErrorContains(t, err, "sim/simtest/internal/wholeserver")
	}
}

// The last line contains all flags that reproduce the run, but does not repeat the bugs that the
// file itself names.
func TestInjectedBugsOfTheUserAreInAFilesReplayLine(t *testing.T) {
	const own = "../../sim/internal/replay/testdata/mutant-key-by-beginning.schedule"
	code, out, _ := call(t, "replay", "--quiet", own)
	require.Equal(t, exitSafety, code, out)
	require.Contains(t, lastLine(out), "arakoon-sim replay "+own+"  ")

	text, err := os.ReadFile(own)
	require.NoError(t, err)
	bare := filepath.Join(t.TempDir(), "bare.schedule")
	require.NoError(t, os.WriteFile(bare, regexp.MustCompile(`(?m)^inject .*\n`).ReplaceAll(text, nil), 0o600))
	code, out, _ = call(t, "replay", "--quiet", bare)
	require.Zero(t, code, out)
	code, out, _ = call(t, "replay", "--quiet", bare, "--inject", "key-by-beginning")
	require.Equal(t, exitSafety, code, out)
	require.Contains(t, lastLine(out), "arakoon-sim replay "+bare+" --inject key-by-beginning  ")
}

func TestFuzzReplaysASavedScheduleWithThePresentBuild(t *testing.T) {
	history, out := t.TempDir(), t.TempDir()
	report := filepath.Join(out, "fuzz.json")
	night := func(seed, inject string) string {
		call(t, "fuzz", seed, "--seeds", "1", "--inject", inject, "--history", history, "--out", out, "--json", report)
		_, text, errs := call(t, "merge", report, "--history", history, "--save")
		require.Empty(t, errs)
		return text
	}
	require.Regexp(t, `[1-9] new, 0 still failing`, night("smoke:1", "vote-before-sync"))
	saved, err := filepath.Glob(filepath.Join(history, failuresDir, "*"))
	require.NoError(t, err)
	for _, file := range saved {
		code, text, _ := call(t, "replay", "--quiet", "--output", "json", file)
		require.Equal(t, exitSafety, code)
		var o outcome
		require.NoError(t, json.Unmarshal([]byte(text), &o))
		require.Equal(t, groupID(o.Check, messagePattern(o.Text))+".schedule", filepath.Base(file))
	}

	text := night("smoke:2", "vote-before-sync")
	require.Contains(t, text, "0 new, 1 still failing")
	require.Regexp(t, `FAILED  durable-before-send  the saved run .*(?s:.*)min.schedule  smallest reproduction`, text)
	require.Contains(t, night("smoke:10000000000002", ""), "0 still failing, 1 no longer reproduced")
}

func TestFuzzCanarySucceedsOnlyIfItsBugIsFound(t *testing.T) {
	code, out, _ := call(t, "fuzz", "smoke:1", "--seeds", "20", "--canary", "--inject", "vote-before-sync")
	require.Zero(t, code, out)
	require.Contains(t, out, "The canary was found")

	t.Setenv(actEnv, "fail:1") // this run fails with and without the bug
	code, out, errs := call(t, "fuzz", "smoke:1", "--seeds", "1", "--canary", "--inject", "vote-before-sync")
	require.Equal(t, exitCoverage, code, out)
	require.Contains(t, errs, "also fails without the injected bug")
}

func TestMutantsYieldAttributesEachFailureToItsBug(t *testing.T) {
	code, out, errs := call(t, "yield", "--cpu", "1ns", "--from", "1", "--profile", "smoke", "vote-before-sync", "meta-read-once")
	require.Zero(t, code, errs)
	require.Contains(t, out, "found  vote-before-sync in 1 run")
	require.Contains(t, out, "missed meta-read-once")
	require.Contains(t, lastLine(out), "yield injected=2 found=1 unrelated=0 ")
}
