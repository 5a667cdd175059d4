package cli

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
)

// testSweep holds the reports of three passing shards, which a test modifies before it merges them.
type testSweep struct {
	t      *testing.T
	dir    string
	shards []*summary
}

func newTestSweep(t *testing.T) *testSweep {
	binary, err := binaryHash()
	require.NoError(t, err)
	s := &testSweep{t: t, dir: t.TempDir()}
	for i := range 3 {
		s.shards = append(s.shards, &summary{
			sweepResults: sweepResults{Version: reportVersion, Command: "fuzz", Commit: commit(), Profile: "soak",
				Seconds: float64(60 - i), seedCounts: seedCounts{Seeds: 10},
				Focused: 170, Twice: 1, Virtual: "1.500", Stats: cluster.Stats{Events: 1000},
				Faults: map[string]uint64{"crash": 2}, Marks: map[string]uint64{"behind": 4},
				Exceptions: exception.Runs{"lost-records": 5}},
			Binary: binary, Extent: "--for 1m0s", Shard: fmt.Sprintf("%d/3", i)})
	}
	return s
}

func (s *testSweep) writeFile(name, text string) string {
	path := filepath.Join(s.dir, name)
	require.NoError(s.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(s.t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// merge writes each report that is not nil to its own subdirectory, and merges the directory.
func (s *testSweep) merge(args ...string) (code int, out, errs string) {
	for i, shard := range s.shards {
		if shard != nil {
			text, err := json.Marshal(shard)
			require.NoError(s.t, err)
			s.writeFile(fmt.Sprintf("soak-%d/fuzz.json", i), string(text))
		}
	}
	return call(s.t, append([]string{"merge", s.dir}, args...)...)
}

// replaceFile replaces the report of shard 1 with a file that contains text.
func (s *testSweep) replaceFile(text string) {
	s.shards[1] = nil
	s.writeFile("soak-1/fuzz.json", text)
}

// fail adds a failure to the shard of the seed. The result is valid until the next call.
func (s *testSweep) fail(seed uint64, check, text string, events uint64) *outcome {
	shard := s.shards[seed%3]
	run := fmt.Sprintf("soak:%d", seed)
	shard.Failures = append(shard.Failures, outcome{Run: run, Seed: seed, Check: check, Text: text,
		Stats: cluster.Stats{Events: events}, Replay: "arakoon-sim replay " + run})
	return &shard.Failures[len(shard.Failures)-1]
}

func decodeFile[T any](t *testing.T, name string, unmarshal func([]byte, any) error) (value T) {
	t.Helper()
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.NoError(t, unmarshal(text, &value))
	return value
}

func TestMergeReadsTheReportsOfFuzz(t *testing.T) {
	t.Setenv(actEnv, "fail:3")
	dir := t.TempDir()
	for i, want := range []int{0, exitSafety} {
		code, _, errs := call(t, "fuzz", "--profile", "smoke", "--from", "1", "--seeds", "2", "--options", "nodes=5", "--out", "",
			"--shard", fmt.Sprintf("%d/2", i), "--json", filepath.Join(dir, fmt.Sprintf("%d.json", i)))
		require.Equal(t, want, code, errs)
	}
	code, out, errs := call(t, "merge", dir)
	require.Equal(t, exitSafety, code)
	require.Empty(t, errs)
	require.Contains(t, out, " shards=2/2 seeds=4 ")
	require.Contains(t, out, "FAILED  agreement  1 run  two values\n")
	require.Regexp(t, `^  arakoon-sim replay smoke:3( --options \S+)?  the full trace$`, lastLine(out))

	code, _, errs = call(t, "merge", filepath.Join(dir, "0.json"))
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, errs, "arakoon-sim fuzz --profile smoke --options nodes=5 --from 1 --seeds 2 --shard I/2 --json FILE")
}

func TestMergeAddsUpTheShards(t *testing.T) {
	s := newTestSweep(t)
	merged := filepath.Join(s.dir, "merged.json")
	for range 2 { // the second merge finds the output of the first in the directory
		code, out, errs := s.merge("--json", merged, filepath.Join(s.dir, "soak-0", "fuzz.json"))
		require.Zero(t, code, errs)
		exceptions := regexp.MustCompile(`runs per exception:.* lost-records=15 .*\n`)
		require.Regexp(t, exceptions, out)
		out = exceptions.ReplaceAllString(out, "")
		require.Equal(t, "No failures in 30 runs and 510 short focused runs.\n"+
			"Coverage targets skipped: all, because they need at least 400 seeds and 30 ran\n"+
			"searches for a linearization: total=0 undecided=0\n"+
			"lease periods until recovery: total=0 median=0 p99=0 max=0\ndistinct combinations of unusual conditions on a node: 0\n"+
			"broken guarantees: safety=0 liveness=0\nmissed expectations: performance=0\n"+
			"merge profile=soak commit="+commit()+
			" shards=3/3 seeds=30 focused=510 twice=3 events=3000 virtual=4.500s failures=0 groups=0 uncovered=skipped errors=0\n", out)
	}
	m := decodeFile[mergedSummary](t, merged, json.Unmarshal)
	require.Equal(t, map[string]uint64{"crash": 6}, m.Faults)
	require.Equal(t, map[string]uint64{"behind": 12}, m.Marks)
	require.Equal(t, 60.0, m.Seconds)

	_, out, _ := s.merge("--output", "json")
	text, err := os.ReadFile(merged)
	require.NoError(t, err)
	require.Equal(t, string(text), out)
}

func TestMergeRejectsPartialAndStaleResults(t *testing.T) {
	const otherSweep = "soak-1/fuzz.json belongs to another sweep"
	for name, c := range map[string]struct {
		change func(*testSweep)
		want   string
	}{
		"missing shard":   {func(s *testSweep) { s.shards[1] = nil }, "no usable report for 1 of 3 shards: 1\n"},
		"missing last":    {func(s *testSweep) { s.shards = s.shards[:1] }, "no usable report for 2 of 3 shards: 1, 2\n"},
		"no reports":      {func(s *testSweep) { s.shards = nil }, "contains no reports"},
		"duplicate shard": {func(s *testSweep) { s.shards = append(s.shards, s.shards[1]) }, "shard 1/3 has two reports"},
		"other commit":    {func(s *testSweep) { s.shards[1].Commit = "0123456789ab" }, otherSweep},
		"other binary":    {func(s *testSweep) { s.shards[1].Binary = "0123456789ab" }, otherSweep},
		"other profile":   {func(s *testSweep) { s.shards[1].Profile = "ci" }, otherSweep},
		"other options":   {func(s *testSweep) { s.shards[1].Options = "nodes=1" }, otherSweep},
		"injected bug":    {func(s *testSweep) { s.shards[1].Inject = "no-catch-up" }, otherSweep},
		"other duration":  {func(s *testSweep) { s.shards[1].Extent = "--for 1s" }, otherSweep},
		"other count":     {func(s *testSweep) { s.shards[1].Shard = "1/4" }, otherSweep},
		"first differs":   {func(s *testSweep) { s.shards[0].Profile = "ci" }, "soak-0/fuzz.json belongs to another sweep"},
		"interrupted":     {func(s *testSweep) { s.shards[1].Interrupted = true }, "was interrupted after 10 seeds"},
		"fuzzer error":    {func(s *testSweep) { s.shards[1].Error = "no worker" }, "stopped after 10 seeds: no worker"},
		"no seeds": {func(s *testSweep) {
			s.shards[1].Seeds = 0
			s.shards[1].Focused = 0
		}, "ran no seeds"},
		"invalid shard":  {func(s *testSweep) { s.shards[1].Shard = "3/3" }, `invalid shard "3/3"`},
		"other version":  {func(s *testSweep) { s.shards[1].Version = 0 }, "it has version 0"},
		"empty file":     {func(s *testSweep) { s.replaceFile("") }, "soak-1/fuzz.json is empty"},
		"truncated file": {func(s *testSweep) { s.replaceFile(`{"command":"fuzz","se`) }, "not a valid report: unexpected end"},
		"other JSON":     {func(s *testSweep) { s.replaceFile("{}") }, `not a valid report: its field "command"`},
		"earlier commit": {func(s *testSweep) {
			for _, shard := range s.shards {
				shard.Commit = "0123456789ab"
			}
		}, "pass --commit 0123456789ab"},
		"earlier binary": {func(s *testSweep) {
			for _, shard := range s.shards {
				shard.Binary = "0123456789ab"
			}
		}, "(binary 0123456789ab), but this binary is from"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newTestSweep(t)
			c.change(s)
			jsonFile := filepath.Join(t.TempDir(), "merged.json")
			junitFile := filepath.Join(t.TempDir(), "junit.xml")
			code, out, errs := s.merge("--json", jsonFile, "--junit", junitFile)
			require.Equal(t, exitCodeUnwrapped, code)
			require.Contains(t, errs, c.want)
			require.Contains(t, errs, "\n  next: ")
			require.Contains(t, out, "INCOMPLETE")
			require.NotContains(t, out, "No failures")
			require.NotEmpty(t, decodeFile[mergedSummary](t, jsonFile, json.Unmarshal).Errors)
			require.NotZero(t, decodeFile[junitSuite](t, junitFile, xml.Unmarshal).Failures)
		})
	}
}

func TestMergeReportsAnUnreadableArgument(t *testing.T) {
	s := newTestSweep(t)
	code, _, errs := s.merge(filepath.Join(s.dir, "absent.json"))
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, errs, "absent.json: no such file")
}

func TestMergeAcceptsOnlyTheRequestedCommit(t *testing.T) {
	s := newTestSweep(t)
	for _, shard := range s.shards {
		shard.Commit = "0123456789ab"
		shard.Binary = ""
	}
	for want, status := range map[string]int{"0123456789ab": 0, "0123456789abcdef": 0, "ba9876543210": exitCodeUnwrapped} {
		code, _, errs := s.merge("--commit", want)
		require.Equal(t, status, code, "%s: %s", want, errs)
	}
}

func TestMergeDoesNotOverwriteItsInput(t *testing.T) {
	s := newTestSweep(t)
	input := filepath.Join(s.dir, "soak-1", "fuzz.json")
	code, _, _ := s.merge("--json", input)
	require.Equal(t, exitUsage, code)
	require.Equal(t, "1/3", decodeFile[summary](t, input, json.Unmarshal).Shard)
}

// Each step adds a result that takes precedence over all earlier ones.
func TestMergeExitsWithTheMostSeriousResult(t *testing.T) {
	s := newTestSweep(t)
	for _, step := range []struct {
		change func()
		code   int
	}{
		{func() { s.shards[2].Seeds = 1000 }, exitCoverage},
		{func() { s.shards[1].Interrupted = true }, exitCodeUnwrapped},
		{func() { s.fail(4, "fair-turns", "a client starved", 4) }, exitPerformance},
		{func() { s.fail(1, "deterministic", "the runs differ", 1) }, exitDeterminism},
		{func() { s.fail(2, "liveness", "no master", 2) }, exitLiveness},
		{func() { s.fail(3, "same-state", "the states differ", 3) }, exitSafety},
	} {
		step.change()
		code, out, _ := s.merge()
		require.Equal(t, step.code, code)
		require.Contains(t, out, "Coverage target missed: injections of torn: 0")
	}
}

func TestMergeKeepsGuaranteesAndExpectationsApart(t *testing.T) {
	s := newTestSweep(t)
	s.fail(1, "fair-turns", "a client starved", 1)
	s.fail(2, "fair-turns", "a client starved", 2)
	s.fail(3, "liveness", "no master", 3)
	junitFile := filepath.Join(t.TempDir(), "junit.xml")
	_, out, _ := s.merge("--junit", junitFile)
	require.Contains(t, out, "broken guarantees: safety=0 liveness=1\nmissed expectations: performance=2\n")

	classes := map[string]string{}
	for _, c := range decodeFile[junitSuite](t, junitFile, xml.Unmarshal).Cases {
		if c.Failure != nil {
			classes[c.Failure.Kind] = c.Class
		}
	}
	require.Equal(t, map[string]string{
		"fair-turns": "arakoon-sim.merge.soak.performance",
		"liveness":   "arakoon-sim.merge.soak.liveness",
	}, classes)
}

func TestMergeGroupsFailuresAndPicksTheSmallestReproduction(t *testing.T) {
	s := newTestSweep(t)
	shrunk := func(o *outcome, events uint64) {
		o.Schedule = fmt.Sprintf("sim-out/agreement-soak-%d/min.schedule", o.Seed)
		o.ScheduleEvents = events
	}
	shrunk(s.fail(3, "agreement", "n0 chose instance 7 twice", 100), 90)
	shrunk(s.fail(4, "agreement", "n2 chose instance 12 twice", 900), 40)
	shrunk(s.fail(5, "agreement", "n1 chose instance 1 twice", 800), 5) // this schedule was not copied
	s.writeFile("soak-0/agreement-soak-3/min.schedule", "")
	smallest := s.writeFile("soak-1/agreement-soak-4/min.schedule", "")
	s.fail(6, "agreement", "n1 chose instance 2 twice", 10)
	s.fail(7, "agreement", "n1 forgot a value", 500)
	s.fail(8, "agreement", "n0 forgot a value", 200)
	s.fail(9, "durable", "n0 forgot a value", 300)

	jsonFile := filepath.Join(t.TempDir(), "merged.json")
	junitFile := filepath.Join(t.TempDir(), "junit.xml")
	code, out, _ := s.merge("--json", jsonFile, "--junit", junitFile)
	require.Equal(t, exitSafety, code)
	require.Contains(t, out, " failures=7 groups=3 ")
	require.Contains(t, out, "FAILED  agreement  4 runs  n# chose instance # twice\n  runs: soak:4 soak:3 soak:6 soak:5\n"+
		"  for example: n2 chose instance 12 twice\n")
	require.Contains(t, out, protocolProcedure+"\n\n  arakoon-sim replay "+smallest+"  smallest reproduction: 40 events\n")

	var replays []string
	for _, g := range decodeFile[mergedSummary](t, jsonFile, json.Unmarshal).Groups {
		replays = append(replays, g.Replay)
	}
	require.Equal(t, []string{"arakoon-sim replay " + smallest, "arakoon-sim replay soak:8", "arakoon-sim replay soak:9"}, replays)

	suite := decodeFile[junitSuite](t, junitFile, xml.Unmarshal)
	require.Equal(t, 3, suite.Failures)
	require.Equal(t, "n0 forgot a value\nfailed runs (2): soak:8 soak:7\narakoon-sim replay soak:8", suite.Cases[2].Failure.Text)
}

func TestMessagePatternOmitsTheDetailsOfARun(t *testing.T) {
	for text, want := range map[string]string{
		"n1 accepted instance 9 in ballot 2.1\nmore":            "n# accepted instance # in ballot #",
		`n0 returned "a; \"b\"" for key "k"`:                    `n# returned "…" for key "…"`,
		"digest c1fd194bac3a5d1a at 0xc000ab after 1m2.5s, 3ms": "digest # at # after #, #",
		"mvcc.Txn{If:[{Key:a;b}]} returned {Value:[1 2]} at 3":  "… returned … at #",
		"a\x00b is in mvcc.Put{Key:\n}":                         "a\ufffdb is in mvcc.Put",
		"n0 has applied 29 of 32; [n0 follower ballot=0.0]":     "n# has applied # of #",
	} {
		require.Equal(t, want, messagePattern(text))
	}
}

func TestMessagePatternNamesTheFunctionThatPanicked(t *testing.T) {
	defer func() {
		pattern := messagePattern(fmt.Sprintf("%v\n%s", recover(), debug.Stack()))
		require.True(t, strings.HasSuffix(pattern, "nil pointer dereference in cli."+t.Name()), pattern)
	}()
	var s *summary
	t.Log(s.Seeds)
}

func TestFuzzEmptiesAnEarlierReport(t *testing.T) {
	files := reportFiles{json: newTestSweep(t).writeFile("fuzz.json", `{"command":"fuzz"}`)}
	require.NoError(t, files.open())
	text, err := os.ReadFile(files.json)
	require.NoError(t, err)
	require.Empty(t, text)
}

func TestFuzzReportHasTheFieldsThatMergeNeeds(t *testing.T) {
	h := fuzzer{profile: &profiles[0], inject: "no-catch-up", err: errors.New("no worker")}
	h.failed = []failedSeed{{artifacts: artifacts{schedule: "min.schedule", events: 40}}}
	s := h.summary(false)
	require.Equal(t, "no worker", s.Error)
	require.Equal(t, "no-catch-up", s.Inject)
	require.Equal(t, uint64(40), s.Failures[0].ScheduleEvents)
}
