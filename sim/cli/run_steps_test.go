package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/sim/internal/replay"
	"github.com/openvstorage/arakoon-go/sim/internal/steps"
)

func scenarioFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "my.scenario")
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func TestScenarioReferenceListsEveryPhraseAndItsExamplesPass(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/scenarios.md")
	require.NoError(t, err)
	for _, template := range steps.Templates() {
		phrase := regexp.MustCompile("^expect ").ReplaceAllString(template, "")
		require.True(t, regexp.MustCompile("\\| `"+phrase+"( for TIME)?`").Match(page), "the page lacks %q", phrase)
	}
	seeds := "10"
	if testing.Short() {
		seeds = "2"
	}
	examples := regexp.MustCompile("(?s)```scenario\n(.*?)```").FindAllSubmatch(page, -1)
	require.NotEmpty(t, examples)
	for _, example := range examples {
		code, out, errs := call(t, "run", scenarioFile(t, string(example[1])), "--seeds", seeds)
		require.Zero(t, code, out+errs)
		require.Equal(t, "run seeds="+seeds+" from=1 verdict=ok distinct="+seeds, lastLine(out))
	}
}

func TestScenarioSeedThatFailsCanBeReplayedShownAndShrunk(t *testing.T) {
	file := scenarioFile(t, "scenario n1 never wins\nwait 10ms\nexpect n1 is not master\n")
	code, out, _ := call(t, "run", file, "--seeds", "50")
	require.Equal(t, exitSafety, code)
	const message = `"expect n1 is not master" is not met: after 0s, n1 is master`
	require.Contains(t, out, "line 3: "+message)
	run := regexp.MustCompile(`replay (\S+:\d+) `).FindStringSubmatch(out)[1]
	_, again, _ := call(t, "replay", run, "--quiet")
	require.Equal(t, out, again)

	call(t, "show", run, "--html", file+".html")
	html, err := os.ReadFile(file + ".html")
	require.NoError(t, err)
	require.Contains(t, string(html), "n1 is master")

	code, _, errs := call(t, "shrink", run, "--runs", "20", "--out", file+".min")
	require.Zero(t, code, errs)
	_, out, _ = call(t, "run", file+".min")
	require.Contains(t, out, message)
	code, _, _ = call(t, "run", file+".min", "--seeds", "2")
	require.Equal(t, exitUsage, code, "a seed would hardly vary a recorded run")
}

func TestScenarioPrintsItsStepsWhileTheyRun(t *testing.T) {
	const text = "scenario test\noptions clients=0\nkill all nodes for 6s\nexpect there is a master within 9s\n"
	rec, err := replay.ParseRecording("f", text)
	require.NoError(t, err)
	var printed strings.Builder
	cmd := runCommand()
	cmd.SetOut(&printed)
	w := rec.World()
	followSteps(cmd, w)
	w.RunUntil(int64(5900 * time.Millisecond))
	require.Contains(t, printed.String(), "line 4   expect there is a master within 9s\n")
	require.Regexp(t, `line 4 +still waiting after 5\.\d+s of at most 9s: there is no master\n$`, printed.String())

	file := scenarioFile(t, text)
	_, out, _ := call(t, "run", file)
	require.True(t, strings.HasPrefix(out, printed.String()), out)
	require.Equal(t, 1, strings.Count(out, "met after"))

	_, out, errs := call(t, "run", file, "--output=json")
	require.True(t, json.Valid([]byte(out)), out)
	require.Contains(t, errs, printed.String())
}

func TestScenarioWithASkippedStepNeverPasses(t *testing.T) {
	file := scenarioFile(t, "scenario a missing node\nkill n4\n")
	for _, flag := range []string{"--output=json", "--seeds=3", "--options=clients=1"} {
		code, _, errs := call(t, "run", file, flag)
		require.Equal(t, exitCoverage, code, flag)
		require.Contains(t, errs, `my.scenario:2: "kill n4" did not run: there is no node n4`)
	}
}
