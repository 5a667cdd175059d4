package cli

import (
	"bufio"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// actEnv selects the role of this test binary. With "main" it acts as the command itself. With
// a list of "NAME:SEED" it acts as a worker that fails at each of those seeds in the named way.
const actEnv = "ARAKOON_SIM_ACT"

func TestMain(m *testing.M) {
	program = "arakoon-sim"
	progressEvery = 5 * time.Millisecond
	act := os.Getenv(actEnv)
	switch {
	case act == "main" || len(os.Args) > 1 && (act == "" && os.Args[1] == "worker" || slices.Contains([]string{"shrink", "show", "run"}, os.Args[1])):
		os.Exit(run(os.Args[1:], os.Stdout, os.Stderr))
	case act != "" && len(os.Args) > 1 && os.Args[1] == "worker":
		actWorker(act)
		os.Exit(0)
	default:
		os.Exit(m.Run())
	}
}

// actWorker responds to every task with an empty result, except at the seed named in act.
func actWorker(act string) {
	for in, out := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout); in.Scan(); {
		var t seedTask
		if err := json.Unmarshal(in.Bytes(), &t); err != nil {
			panic(err)
		}
		a := seedResult{Seed: t.Seed, Hash: t.Seed}
		for failure := range strings.SplitSeq(act, ",") {
			name, at, _ := strings.Cut(failure, ":")
			if fmt.Sprint(t.Seed) != at {
				continue
			}
			switch name {
			case "die":
				fmt.Fprintln(os.Stderr, "fatal error: out of luck")
				os.Exit(3)
			case "hang":
				time.Sleep(time.Hour)
			case "fail":
				a.Failure = &cluster.Failure{Check: "agreement", Text: "two values\nand more"}
			case "differ":
				a.Hash = uint64(os.Getpid())
			}
		}
		if err := out.Encode(a); err != nil {
			panic(err)
		}
	}
}

func TestFuzzCountsFaultsAndRunsSeedsTwice(t *testing.T) {
	seeds, twice := 3, 2
	if testing.Short() {
		seeds, twice = 1, 1
	}
	focused := 0
	for seed := range uint64(seeds) {
		focused += len(config.RunsOf(seed+1, false)) - 1
	}
	counts := fmt.Sprintf("seeds=%d focused=%d twice=%d", seeds, focused, twice)
	hashFile := filepath.Join(t.TempDir(), "hashes")
	code, out, errs := call(t, "fuzz", "--seeds", fmt.Sprint(seeds), "--from", "1", "--profile", "smoke", "--jobs", "2",
		"--again", "2", "--hashes", hashFile)
	require.Zero(t, code, out)
	hashes, err := os.ReadFile(hashFile)
	require.NoError(t, err)
	header, runs, _ := strings.Cut(string(hashes), "\n")
	require.Equal(t, `# fuzz --profile smoke --options "" --shard "" --from 1 --seeds `+fmt.Sprint(seeds), header)
	require.Regexp(t, `^ +1 hash=\w{16} disks=\w{16}\n( +\d+ hash=\w{16} disks=\w{16}\n){10,}$`, runs)
	require.Regexp(t, `^fuzz profile=smoke `+counts+` events=\d+ virtual=\d+\.\d+s failures=0 uncovered=skipped `, lastLine(out))
	require.Equal(t, 10, strings.Count(out, "\n"), "a short passing run prints ten lines")
	require.Regexp(t, `\nsearches for a linearization: .*[1-9]`, out)
	require.Regexp(t, `\nruns per exception: .* lost-records=[1-9]`, out)
	require.Regexp(t, `\ndisks and members: wipe=[1-9].* add=[1-9].* remove=[1-9]`, out)
	require.Contains(t, errs, "--from 1,")
}

func TestHashFilesAreEqualOnlyIfAllRunsHaveFinished(t *testing.T) {
	for _, c := range []struct {
		act, flag string
		marker    string // the line that makes the file unique, if any
	}{
		{"fail:1", "--keep-going", ""},
		{"die:1", "--keep-going", `\n +1 unfinished=\S+ reason=worker-died\n +2 hash=`},
		{"fail:1", "--keep-going=false", `\n# INCOMPLETE`},
		{"fail:2", "--keep-going=false", `\n# INCOMPLETE`}, // only focused runs are missing
		{"fail:1", "--for=1ns", `\n# INCOMPLETE`},
	} {
		t.Setenv(actEnv, c.act)
		var files [2]string
		for k := range files {
			name := filepath.Join(t.TempDir(), "hashes")
			call(t, "fuzz", "--seeds", "2", "--from", "1", "--profile", "smoke", "--out", "", "--hashes", name, c.flag)
			text, err := os.ReadFile(name)
			require.NoError(t, err)
			files[k] = string(text)
		}
		require.Regexp(t, c.marker, files[0], c)
		require.Equal(t, c.marker == "", files[0] == files[1], c)
	}
}

func TestFuzzHelpExplainsHowToCompareHashes(t *testing.T) {
	_, out, _ := call(t, "fuzz", "--help")
	require.Regexp(t, `(?s)--hashes.*same --from and --seeds.*focused runs`, out)
}

func TestLostWorkersAreReportedWithTheirSeed(t *testing.T) {
	for act, want := range map[string]struct { // the cases are independent
		code int
		text string
	}{
		"die:5":    {exitSafety, "FAILED  worker-died  smoke:5  virtual time 0.000 s  commit unknown\n  the worker exited while running this seed: exit status 3\n  fatal error: out of luck\n"},
		"fail:5":   {exitSafety, "FAILED  agreement  smoke:5  virtual time 0.000 s  commit unknown\n  two values\n  and more\n  Two different values were chosen"},
		"differ:4": {exitDeterminism, "FAILED  deterministic  smoke:4  virtual time 0.000 s  commit unknown\n  the first run had hash "},
	} {
		t.Setenv(actEnv, act)
		code, out, _ := call(t, "fuzz", "--seeds", "20", "--from", "1", "--profile", "smoke", "--jobs", "2", "--again", "1", "--out", t.TempDir())
		require.Equal(t, want.code, code, "%s: %s", act, out)
		require.Contains(t, out, want.text)
		require.Equal(t, "  arakoon-sim replay smoke:"+strings.Split(act, ":")[1]+"  the full trace", lastLine(out))
	}
}

// The first seed hangs, so that no seed has to finish within the limit.
func TestHangingWorkerIsReportedWithItsSeed(t *testing.T) {
	t.Setenv(actEnv, "hang:3")
	code, out, _ := call(t, "fuzz", "--seeds", "20", "--from", "3", "--profile", "smoke", "--limit", "20ms", "--out", "")
	require.Equal(t, exitLiveness, code, out)
	require.Contains(t, out, "FAILED  worker-hung  smoke:3 ")
	require.Equal(t, "  arakoon-sim replay smoke:3  the full trace", lastLine(out))
}

func TestHangingWorkerPrintsItsStacks(t *testing.T) {
	t.Setenv(actEnv, "hang:2")
	w, err := startWorker()
	require.NoError(t, err)
	_, usable, err := w.run(t.Context(), seedTask{Seed: 1}, time.Hour)
	require.NoError(t, err)
	require.True(t, usable)

	result, usable, err := w.run(t.Context(), seedTask{Seed: 2}, 20*time.Millisecond)
	require.NoError(t, err)
	require.False(t, usable)
	var out strings.Builder
	printFailure(&out, "smoke:2", result.Failure)
	require.Contains(t, out.String(), "FAILED  worker-hung ")
	require.Contains(t, out.String(), "actWorker", "the stacks are printed")
}

// slowWriter counts the writes that begin while another write is in progress.
type slowWriter struct {
	writing, overlaps atomic.Int32
}

func (w *slowWriter) Write(p []byte) (int, error) {
	if w.writing.Add(1) > 1 {
		w.overlaps.Add(1)
	}
	time.Sleep(4 * progressEvery)
	w.writing.Add(-1)
	return len(p), nil
}

func TestWorkersAndProgressLinesDoNotWriteAtOnce(t *testing.T) {
	t.Setenv(actEnv, "die:1")
	var errs slowWriter
	args := []string{"fuzz", "--seeds", "1", "--from", "1", "--profile", "smoke", "--out", ""}
	require.Equal(t, exitSafety, run(args, io.Discard, &errs))
	require.Zero(t, errs.overlaps.Load())
}

func TestConcurrentWorkersRunAllSeeds(t *testing.T) {
	t.Setenv(actEnv, "die:2")
	code, out, _ := call(t, "fuzz", "--seeds", "20", "--from", "1", "--profile", "smoke", "--keep-going", "--options", "clients=9", "--out", "")
	require.Equal(t, exitSafety, code)
	require.Contains(t, out, "seeds=20 ")
	require.Contains(t, out, "Coverage targets skipped")
	require.Equal(t, "  arakoon-sim replay smoke:2 --options clients=9  the full trace", lastLine(out))
}

// One failure per check is reported in detail, and the others in one line each.
func TestFailuresAreGroupedByCheck(t *testing.T) {
	h := fuzzer{}
	for seed, check := range []string{"agreement", "same-state", "agreement", "same-state"} {
		f := failedSeed{run: fmt.Sprintf("ci:%d", seed)}
		f.Failure, f.name = &cluster.Failure{Check: check, Text: "what\nmore"}, f.run
		h.failed = append(h.failed, f)
	}
	var out strings.Builder
	h.printFailures(&out)
	require.Equal(t, 2, strings.Count(out.String(), "FAILED  "))
	require.Contains(t, out.String(), "failed  agreement  ci:2  what\nfailed  same-state  ci:3  what\n\nFAILED  agreement  ci:0 ")
}

func TestReportFiles(t *testing.T) {
	t.Setenv(actEnv, "fail:7")
	dir := t.TempDir()
	at := func(name string) string { return filepath.Join(dir, name) }
	code, _, _ := call(t, "fuzz", "--seeds", "10", "--from", "1", "--profile", "smoke", "--json", at("j"), "--junit", at("x"), "--out", "")
	require.Equal(t, exitSafety, code)

	var s summary
	text, err := os.ReadFile(at("j"))
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(text, &s))
	require.Equal(t, uint64(7), s.Failures[0].Seed)
	require.Equal(t, "arakoon-sim replay smoke:7", s.Failures[0].Replay)

	var suite junitSuite
	text, err = os.ReadFile(at("x"))
	require.NoError(t, err)
	require.NoError(t, xml.Unmarshal(text, &suite))
	require.Equal(t, 1, suite.Failures)
	require.Equal(t, "smoke:7", suite.Cases[1].Name)
	require.Contains(t, suite.Cases[1].Failure.Text, "replay smoke:7")
}

func TestInterruptedFuzzReportsPartialResults(t *testing.T) {
	for _, s := range []syscall.Signal{syscall.SIGINT, syscall.SIGTERM} {
		hashFile := filepath.Join(t.TempDir(), "hashes")
		cmd := exec.Command(os.Args[0], "fuzz", "--seeds", "100000", "--profile", "smoke", "--hashes", hashFile)
		cmd.Env = append(os.Environ(), actEnv+"=main")
		var out strings.Builder
		cmd.Stdout = &out
		errs, err := cmd.StderrPipe()
		require.NoError(t, err)
		require.NoError(t, cmd.Start())
		_, err = bufio.NewReader(errs).ReadString('\n') // the command has started
		require.NoError(t, err)
		require.NoError(t, cmd.Process.Signal(s))
		_, err = io.Copy(io.Discard, errs)
		require.NoError(t, err)
		var exit *exec.ExitError
		require.ErrorAs(t, cmd.Wait(), &exit)
		require.Equal(t, 128+int(s), exit.ExitCode())
		require.Regexp(t, `^fuzz profile=smoke seeds=\d+ `, lastLine(out.String()))
		hashes, err := os.ReadFile(hashFile)
		require.NoError(t, err)
		require.Contains(t, string(hashes), "# INCOMPLETE")
	}
}

func TestShardsAreDisjointAndTogetherRunEverything(t *testing.T) {
	seen := map[uint64]int{}
	for i := range uint64(3) {
		s := newSeedQueue(10, 1000+7*i, 20, i, 3)
		var first []uint64
		for seed, ok := s.take(); ok; seed, ok = s.take() {
			require.Equal(t, i, seed%3)
			seen[seed]++
			first = append(first, seed)
		}
		require.Len(t, first, 20)
		require.IsIncreasing(t, first)
	}
	for seed := uint64(1); seed <= 10; seed++ {
		require.Equal(t, 1, seen[seed], "fixed seed %d", seed)
	}
	require.Len(t, seen, 60)
	require.NotContains(t, seen, uint64(11))
}

func TestParseShard(t *testing.T) {
	i, n, err := parseShard("2/5")
	require.NoError(t, err)
	require.Equal(t, [2]uint64{2, 5}, [2]uint64{i, n})
	for _, bad := range []string{"5/5", "1", "1/0", "-1/3", "1/2x", "a/b"} {
		_, _, err := parseShard(bad)
		require.ErrorIs(t, err, errUsage, bad)
	}
}

// A seed sweep in which some situation no longer occurs fails and names that situation.
func TestLowCoverageMissesTargets(t *testing.T) {
	p := &profile{targetsFrom: 100, classes: 100, marks: true, events: 1000}
	busy := seedResult{Stats: cluster.Stats{Events: 5000, Elections: 2}, Kinds: sentKinds()}
	for _, f := range config.Faults() {
		busy.Faults[f] = 1
	}
	for _, m := range cluster.Marks() {
		busy.Marks[m] = 3
	}
	misses := func(seeds int, a seedResult) []string {
		h := &fuzzer{profile: p}
		for range seeds {
			h.add(&a, false)
		}
		return h.summary(false).Misses
	}
	require.Empty(t, misses(5000, busy))

	thin := busy
	thin.Faults[config.FaultTorn] = 0
	thin.Marks[cluster.MarkBehind] = 0
	thin.Stats.Events = 999
	thin.Stats.Elections = 0
	require.Equal(t, []string{"injections of torn: 0, want at least 1 (" + config.FaultTorn.Class().Description + ")",
		fmt.Sprintf("seeds with the mark behind: 0, want at least %d (%s)", cluster.MarkBehind.Required(5000),
			cluster.MarkBehind.Meaning()),
		"seeds with 1000 events: 0, want at least 2500 (half of the seeds)",
		"seeds with an election: 0, want at least 2500 (half of the seeds)"}, misses(5000, thin))
	require.Empty(t, misses(99, thin), "too few seeds to tell")
}

func TestFuzzReportsWrongUsage(t *testing.T) {
	for _, args := range [][]string{{"--profile", "x"}, {"--shard", "3/3"}, {"--again", "101"}, {"--jobs", "0"}, {"--for", "-1s"},
		{"--canary"}, {"--shard", "0/2", "--require-coverage"}} {
		code, _, errs := call(t, append([]string{"fuzz"}, args...)...)
		require.Equal(t, exitUsage, code, "%v", args)
		require.NotEmpty(t, errs)
	}
}
