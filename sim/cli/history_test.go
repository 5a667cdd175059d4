package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// nights runs sweeps of two shards that share a history.
type nights struct {
	t       *testing.T
	history string
	out     string // files of the latest night
	from    int
	// seedFormat turns the small numbers of a test into seeds.
	seedFormat string
}

// newNights returns nights of focused seeds, which start far fewer processes than ordinary ones.
func newNights(t *testing.T) *nights {
	return &nights{t: t, history: t.TempDir(), from: 1, seedFormat: "1%013d"}
}

// fuzz runs two new seeds on each shard. act specifies the failures, as for actWorker.
func (n *nights) fuzz(act string, flags ...string) {
	n.t.Setenv(actEnv, regexp.MustCompile(`\d+`).ReplaceAllStringFunc(act, func(number string) string {
		seed, _ := strconv.Atoi(number)
		return fmt.Sprintf(n.seedFormat, seed)
	}))
	n.out = n.t.TempDir()
	for i := range 2 {
		call(n.t, append([]string{"fuzz", "--profile", "smoke", "--from", fmt.Sprintf(n.seedFormat, n.from),
			"--seeds", "2",
			"--keep-going", "--shard", fmt.Sprintf("%d/2", i), "--history", n.history, "--out", "",
			"--json", filepath.Join(n.out, fmt.Sprintf("%d.json", i))}, flags...)...)
	}
	n.from += 4
}

// merge merges the latest night, and returns the exit status and the summary.
func (n *nights) merge(flags ...string) (int, string) {
	file := filepath.Join(n.out, "summary.md")
	code, _, _ := call(n.t, append([]string{"merge", n.out, "--history", n.history, "--summary", file}, flags...)...)
	text, err := os.ReadFile(file)
	require.NoError(n.t, err)
	return code, string(text)
}

func (n *nights) expect(act string, status int, verdict string) (summary string) {
	n.t.Helper()
	n.fuzz(act)
	code, summary := n.merge("--save")
	require.Equal(n.t, "## Simulation: "+verdict, firstLine(summary), summary)
	require.Equal(n.t, status, code, summary)
	return summary
}

// files returns the contents of the history by relative path.
func (n *nights) files() map[string]string {
	paths, err := filepath.Glob(filepath.Join(n.history, "*", "*"))
	require.NoError(n.t, err)
	files := map[string]string{}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		require.NoError(n.t, err)
		files[strings.TrimPrefix(path, n.history+"/")] = string(text)
	}
	return files
}

func TestHistory_EachNightReportsWhatHasChanged(t *testing.T) {
	n := newNights(t)
	n.seedFormat = "%d"
	n.expect("fail:0", 0, "no failures")
	n.expect("fail:6", exitSafety, "1 new, 0 still failing, 0 no longer reproduced")

	// No fresh seed finds the first bug again, so only its replay shows that it still exists.
	summary := n.expect("fail:6,die:9", exitSafety, "1 new, 1 still failing, 0 no longer reproduced")
	require.Regexp(t, "(?s)### New failures\n\n#### `worker-died`.*    arakoon-sim replay smoke:9\n"+
		".*### Still failing\n\n#### `agreement` \\(safety\\): the saved run\n.*    arakoon-sim replay smoke:6\n", summary)

	summary = n.expect("fail:0", 0, "0 new, 0 still failing, 2 no longer reproduced")
	require.NotContains(t, summary, "fixed")
	require.Contains(t, summary, "| `--profile smoke` | 16 | 2 | 1 in 8 |", "replays do not count")

	n.expect("fail:17", exitSafety, "0 new, 1 still failing, 1 no longer reproduced")
}

func TestHistory_OnlyASavingMergeOfThisBuildWritesIt(t *testing.T) {
	n := newNights(t)
	n.fuzz("fail:2")
	n.merge()
	n.merge("--save", "--commit", "0123456789ab")
	require.Empty(t, n.files())
	n.merge("--save")
	require.Len(t, n.files(), 2)
}

func TestHistory_ARepeatedMergeChangesNothing(t *testing.T) {
	n := newNights(t)
	n.expect("fail:2", exitSafety, "1 new, 0 still failing, 0 no longer reproduced")
	first := n.expect("die:5", exitSafety, "1 new, 0 still failing, 1 no longer reproduced")
	_, second := n.merge("--save")
	require.Equal(t, first, second)
}

func TestHistory_DropsAGroupAfterThirtyRunsInARow(t *testing.T) {
	dir := t.TempDir()
	night := func(k int, failures ...outcome) *sweepResults {
		h, err := loadHistory(dir)
		require.NoError(t, err)
		s := &summary{ID: fmt.Sprint(k), Replayed: map[string]bool{groupID("agreement", "two values"): true}}
		s.Groups = groupFailures(failures)
		h.add(&s.sweepResults, []*summary{s}, time.Unix(int64(k), 0))
		require.NoError(t, h.save())
		return &s.sweepResults
	}
	failure := outcome{Run: "ci:1", Check: "agreement", Text: "two values"}
	night(-2, failure)
	night(-1)
	night(0, failure)
	for k := 1; k <= 30; k++ {
		require.Equal(t, k == 30, night(k).History.NotReproduced[0].Dropped, k)
	}
	require.Zero(t, night(31).History.Entries)
}

func TestHistory_ADamagedEntryIsReportedAndLosesNoOther(t *testing.T) {
	original := newNights(t)
	original.expect("fail:2,die:3", exitSafety, "2 new, 0 still failing, 0 no longer reproduced")
	files := original.files()
	for name, text := range files {
		for damage, change := range map[string][2]string{
			"empty":      {name, ""},
			"truncated":  {name, text[:len(text)/2]},
			"changed":    {name, strings.Replace(text, `"version":1`, `"version":1 `, 1)},
			"unfinished": {name + ".tmp", text},
		} {
			dir := t.TempDir()
			require.NoError(t, os.CopyFS(dir, os.DirFS(original.history)))
			require.NoError(t, os.WriteFile(filepath.Join(dir, change[0]), []byte(change[1]), 0o644))
			h, err := loadHistory(dir)
			require.NoError(t, err)
			require.Equal(t, []string{filepath.Join(dir, change[0])}, h.damaged, damage)
			require.Equal(t, damage == "unfinished", len(h.failures)+len(h.commits) == len(files))
			require.GreaterOrEqual(t, len(h.failures)+len(h.commits), len(files)-1)
		}
	}

	lost := filepath.Join(failuresDir, groupID("agreement", "two values")+".schedule")
	require.NoError(t, os.Truncate(filepath.Join(original.history, lost), 40))
	summary := original.expect("fail:0", exitCodeUnwrapped,
		"0 new, 0 still failing, 1 no longer reproduced; the result is incomplete")
	require.Contains(t, summary, lost+" of the history is ignored")
	require.Equal(t, files[lost][:40], original.files()[filepath.Join(damagedDir, filepath.Base(lost))])
	original.expect("fail:0", 0, "0 new, 0 still failing, 1 no longer reproduced")
}

func TestHistory_AFailureThatWasNotReplayedIsNotCalledAbsent(t *testing.T) {
	n := newNights(t)
	n.expect("fail:2", exitSafety, "1 new, 0 still failing, 0 no longer reproduced")
	n.fuzz("fail:0", "--history", "")
	code, summary := n.merge("--save")
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, summary, "was not replayed")
	require.NotContains(t, summary, "No longer reproduced")
}

// A saved run that this binary cannot even start, for example because an option was removed, proves nothing.
func TestHistory_AnInvalidRunIsReported(t *testing.T) {
	h := &history{dir: t.TempDir()}
	f := &savedFailure{Version: reportVersion, Check: "agreement", Run: "smoke:1", Options: "removed=1"}
	require.NoError(t, h.writeEntry(f.name(), f, "options removed=1\n"))
	file := filepath.Join(t.TempDir(), "summary.md")
	call(t, "fuzz", "--for", "1ns", "--history", h.dir, "--summary", file)
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(text), "| 1, cannot be replayed by this build |")
}

func TestHistory_MustExist(t *testing.T) {
	for _, command := range [][]string{{"fuzz"}, {"merge", "."}} {
		code, _, errs := call(t, append(command, "--history", filepath.Join(t.TempDir(), "typo"))...)
		require.Equal(t, exitUsage, code)
		require.Contains(t, errs, "mkdir -p")
	}
}

func TestCanary_DecidesTheResultButIsNotCounted(t *testing.T) {
	n := newNights(t)
	n.seedFormat = "%d"
	n.fuzz("fail:0")
	code, text := n.merge("--require-canary")
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, text, "there is no report of a canary")

	for found, status := range map[bool]int{true: 0, false: exitCoverage} {
		canary := summary{sweepResults: sweepResults{Version: reportVersion, Command: "fuzz", Commit: commit(),
			Profile: "smoke", Inject: "a-bug", Virtual: "1.0", seedCounts: seedCounts{Seeds: 100}}}
		if found {
			canary.Failures = []outcome{{Run: "smoke:7", Check: "agreement"}}
		}
		canary.Canaries = []canaryResult{canaryOf(&canary.sweepResults)}
		data, err := json.Marshal(canary)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(n.out, "canary.json"), data, 0o644))
		code, text = n.merge("--require-canary", "--save")
		require.Equal(t, status, code, text)
		require.Equal(t, !found, strings.Contains(firstLine(text), "the canary was not found"))
		require.Contains(t, text, "| `--profile smoke` | 4 | 0 | 0 |")
		require.Len(t, n.files(), 1)
	}
	code, _, errs := call(t, "merge", filepath.Join(n.out, "canary.json"))
	require.Equal(t, exitCodeUnwrapped, code)
	require.Contains(t, errs, "there is no report of a shard")
}

func TestSummary_LinksTheTimelineAndQuotesMessagesVerbatim(t *testing.T) {
	s := &sweepResults{Profile: "ci", Groups: groupFailures([]outcome{{Run: "ci:1", Check: "agreement", Text: "``` <b> | x",
		Page: "out/a b/page.html"}})}
	text := markdownOf(s, &reportFiles{markdown: "out/summary.md"})
	require.Contains(t, text, "\n    ``` <b> | x\n")
	require.Contains(t, text, "(<a b/page.html>)")
	require.Contains(t, text, "fuzz --observable")
	require.Contains(t, text, protocolProcedure)
	require.Contains(t, markdownOf(s, &reportFiles{link: "https://ci/{path}?raw"}), "(<https://ci/out/a b/page.html?raw>)")
}

// The reference page promises these fields. Removing one needs a new reportVersion.
func TestGuideDocumentsTheFieldsOfTheReports(t *testing.T) {
	guide, err := os.ReadFile("../../docs/reference/fuzz-report.md")
	require.NoError(t, err)
	for _, report := range []any{summary{}, mergedSummary{}, failureGroup{}, historyResults{}, absentGroup{},
		commitRate{}, canaryResult{}, target{}} {
		for _, field := range reflect.VisibleFields(reflect.TypeOf(report)) {
			if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "" {
				require.True(t, strings.Contains(string(guide), "`"+name+"`"), "%T has the undocumented field %s", report, name)
			}
		}
	}
}

func TestHistory_AnotherFailureOfTheSameCheckIsAnotherGroup(t *testing.T) {
	saved := &savedFailure{Check: "agreement", Pattern: "n# forgot a value"}
	for text, want := range map[string]bool{"n1 forgot a value": true, "n1 lied": false} {
		require.Equal(t, want, saved.matches(&cluster.Failure{Check: "agreement", Text: text}), text)
		require.False(t, saved.matches(&cluster.Failure{Check: "liveness", Text: text}))
	}
}

func TestHistory_SetsAsideWhatIsNoPlainFileWithoutFollowingIt(t *testing.T) {
	n := newNights(t)
	foreign := filepath.Join(t.TempDir(), "precious")
	require.NoError(t, os.WriteFile(foreign, nil, 0o644))
	require.NoError(t, os.Symlink(filepath.Dir(foreign), filepath.Join(n.history, commitsDir)))
	require.NoError(t, os.Mkdir(filepath.Join(n.history, failuresDir), 0o755))
	require.NoError(t, syscall.Mkfifo(filepath.Join(n.history, failuresDir, "pipe"), 0o644))
	n.expect("fail:0", exitCodeUnwrapped, "the result is incomplete")
	n.expect("fail:0", 0, "no failures")
	left, err := filepath.Glob(filepath.Join(filepath.Dir(foreign), "*"))
	require.NoError(t, err)
	require.Equal(t, []string{foreign}, left)
}

func TestHistory_AHalfWrittenEntryIsNoSchedule(t *testing.T) {
	file := filepath.Join(t.TempDir(), "half.schedule")
	require.NoError(t, os.WriteFile(file, []byte(entryPrefix+"{}\nseed 1\n"), 0o644))
	code, _, errs := call(t, "replay", file)
	require.Equal(t, exitUsage, code)
	require.Contains(t, errs, "checksum")
}
