package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

func call(t *testing.T, args ...string) (int, string, string) {
	t.Helper()
	var out, errs bytes.Buffer
	code := run(args, &out, &errs)
	return code, out.String(), errs.String()
}

func lastLine(s string) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return lines[len(lines)-1]
}

func TestRunPrintsOneMachineReadableLine(t *testing.T) {
	code, out, _ := call(t, "run", "--seed", "7")
	require.Zero(t, code)
	require.Regexp(t, `^run seed=7 verdict=ok hash=[0-9a-f]{16} events=\d+ `, lastLine(out))
	code, trace, _ := call(t, "run", "--seed", "7", "--trace")
	require.Zero(t, code)
	require.Equal(t, lastLine(out), lastLine(trace), "a trace only looks")
	require.Greater(t, strings.Count(trace, "\n"), 100)
	code, all, _ := call(t, "run", "7", "-v")
	require.Zero(t, code)
	require.Contains(t, all, " crash=")
}

// A plain seed selects a different run than the same seed with a profile.
func TestRunIDNamesARun(t *testing.T) {
	require.Equal(t, "smoke:9 --options clients=1", func() string {
		tok, ok := parseRunID("smoke:9")
		require.True(t, ok)
		o, err := tok.options("clients=1")
		require.NoError(t, err)
		return tok.args(o, "")
	}())
	for _, none := range []string{"ci:", "cii:4", "a.schedule", "-3", "ci:3:4"} {
		_, ok := parseRunID(none)
		require.False(t, ok, none)
	}
	var runs []string
	for _, name := range []string{"20000000000004", "ci:20000000000004", "4", "smoke:4"} { // a focused run is the same in all profiles
		_, out, _ := call(t, "run", name)
		runs = append(runs, lastLine(out))
	}
	require.Equal(t, runs[0], runs[1])
	require.Equal(t, runs[2], runs[3])
	tok, _ := parseRunID("ci:4")
	long, err := tok.options("")
	require.NoError(t, err)
	require.Equal(t, 10*config.Swarm(4).Leases, long.Leases)
}

func TestRecordedScheduleReplays(t *testing.T) {
	file := filepath.Join(t.TempDir(), "schedule.txt")
	_, out, _ := call(t, "run", "--seed", "9", "--options", "clients=1", "--record", file)
	code, again, _ := call(t, "replay", "--quiet", file)
	require.Zero(t, code)
	require.Equal(t, lastLine(out), lastLine(again))

	require.NoError(t, os.WriteFile(file, []byte("seed 9\nlose what\n"), 0o600))
	code, _, errs := call(t, "replay", file)
	require.Equal(t, exitUsage, code)
	require.Contains(t, errs, "schedule.txt:2: ")
}

func TestScheduleFailsIfAFaultHasNoEffect(t *testing.T) {
	file := filepath.Join(t.TempDir(), "f.schedule")
	write := func(line string) {
		require.NoError(t, os.WriteFile(file, []byte("seed 1\noptions leases=3,clients=0\n"+line), 0o600))
	}
	write("drop the 1st Accept message from node n6 to node n1")
	for _, command := range []string{"run", "replay", "show"} {
		code, out, errs := call(t, command, file)
		require.Equal(t, exitCoverage, code)
		require.Contains(t, lastLine(out), " verdict=fault-not-injected ")
		require.Contains(t, errs, file+`:3: "drop the 1st Accept message from node n6 to node n1" has no effect: there is no node n6`)
	}
	code, out, _ := call(t, "run", file, "--output", "json")
	require.Equal(t, exitCoverage, code)
	require.Contains(t, out, `"unapplied":[`)
	code, _, _ = call(t, "run", file, "--options", "leases=3")
	require.Equal(t, exitCoverage, code, "an option that changes nothing is not an edit")

	write(`in time slot 4, inject the fault "kill-master"`)
	code, out, _ = call(t, "run", file, "-v")
	require.Zero(t, code)
	require.Contains(t, out, " crash=1 ")
	code, _, errs := call(t, "run", file, "--options", "faults=none")
	require.Zero(t, code, "an edited run drops the line")
	require.Contains(t, errs, "the option faults does not enable this class")
}

func TestPhrasesListsTheSentencesOfASchedule(t *testing.T) {
	_, out, _ := call(t, "phrases")
	require.Contains(t, out, "\nin time slot {n}, inject the fault \"{fault}\"\n")
}

func TestJSONOutputIsOneObject(t *testing.T) {
	code, out, _ := call(t, "run", "--seed", "3", "--output", "json")
	require.Zero(t, code)
	var o outcome
	require.NoError(t, json.Unmarshal([]byte(out), &o))
	require.Equal(t, uint64(3), o.Seed)
	require.Equal(t, "arakoon-sim replay 3", o.Replay)
}

func TestWrongUsageExitsWith2(t *testing.T) {
	for _, args := range [][]string{
		{"run", "--options", "nodes=99"}, {"fuzz", "--seeds", "1", "--options", "x"}, {"run", "--output", "xml"},
		{"run", "--sed", "1"}, {"scenarios", "nonsense"}, {"power", "--stride", "0"}, {"tree", "--histories", "0"},
		{"hutn"}, {"replay"}, {"shrink"}, {"show"}, {"replay", "1", "2"},
	} {
		code, _, errs := call(t, args...)
		require.Equal(t, exitUsage, code, "%v", args)
		require.NotEmpty(t, errs)
	}
}

func TestFuzzChecksReportFilesFirst(t *testing.T) {
	code, _, errs := call(t, "fuzz", "--for", "1h", "--profile", "smoke", "--json", filepath.Join(t.TempDir(), "nowhere", "fuzz.json"))
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, errs, "no such file")
}

func TestFuzzFailsWithoutAnyRun(t *testing.T) {
	code, out, errs := call(t, "fuzz", "--profile", "smoke", "--for", "1ns")
	require.Equal(t, exitCodeUnwrapped, code)
	require.NotContains(t, out, "No failures")
	require.Contains(t, errs, "no seed was run")
}

func TestCPUProfileIsWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "cpu.out")
	code, _, errs := call(t, "run", "--seed", "1", "--cpuprofile", file)
	require.Zero(t, code, errs)
	content, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, []byte{0x1f, 0x8b}, content[:2], "a profile is compressed, and written at the end")
}

func TestScenarioByName(t *testing.T) {
	code, out, _ := call(t, "scenarios", "give-up", "lift")
	require.Zero(t, code)
	require.Equal(t, "scenarios ran=2 failed=0", lastLine(out))
}

func TestTreeFaultsLoseNoData(t *testing.T) {
	flips := `\d{3,}`
	if testing.Short() {
		defer func(bits int) { flippedBits = bits }(flippedBits)
		flippedBits = 1
		flips = `\d{2,}`
	}
	code, out, _ := call(t, "tree", "--histories", "2")
	require.Zero(t, code)
	require.Regexp(t, `^tree histories=2 boundaries=\d+ images=\d+ lost=0 damaged=0 flips=`+flips+` served_wrong=0 seconds=\d+$`, lastLine(out))
}

func TestFormerNamesAreHiddenAliases(t *testing.T) {
	t.Setenv(actEnv, "pass:1")
	code, out, _ := call(t, "hunt", "--seeds", "1", "--from", "1", "--profile", "smoke", "--plant", "")
	require.Zero(t, code, out)
	require.Regexp(t, `^fuzz profile=smoke seeds=1 `, lastLine(out))
	code, _, errs := call(t, "scenarios", "--planted=false", "lift")
	require.Zero(t, code, errs)
	for _, args := range [][]string{{"--help"}, {"fuzz", "--help"}, {"scenarios", "--help"}} {
		_, out, _ = call(t, args...)
		require.Contains(t, out, "--inject")
		require.NotRegexp(t, `hunt|plant`, out)
	}
}

func TestChecksAreListed(t *testing.T) {
	code, out, _ := call(t, "checks")
	require.Zero(t, code)
	require.Contains(t, out, "linearizable")
}
