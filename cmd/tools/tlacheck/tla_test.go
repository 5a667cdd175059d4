package main

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// recorded holds excerpts of real output of TLC.
func recorded(t *testing.T, name string) outcome {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("testdata", name+".txt"))
	require.NoError(t, err)
	o, err := parseOutput(bytes.NewReader(b))
	require.NoError(t, err)
	return o
}

func TestOutput_EveryOutcomeIsParsed(t *testing.T) {
	holds := recorded(t, "holds")
	require.Equal(t, outcome{End: endHolds, States: 1087, Depth: holds.Depth}, holds)
	require.Positive(t, holds.Depth)
	violated := recorded(t, "violated")
	require.Equal(t, "PrefixCommit", violated.Property)
	require.Equal(t, endViolated, violated.End)
	require.EqualValues(t, 43, violated.States)
	require.Equal(t, 6, violated.Depth)
	require.Equal(t, "Collapse", violated.Trace[5])
	require.Equal(t, outcome{End: endViolated, Property: "ASSUME"}, recorded(t, "assume"))
	wrong := recorded(t, "error")
	require.Equal(t, endError, wrong.End)
	require.Contains(t, wrong.Error, "NoSuchThing")
}

func TestOutput_TruncatedOutputHasNoVerdict(t *testing.T) {
	b, err := os.ReadFile("testdata/holds.txt")
	require.NoError(t, err)
	o, err := parseOutput(bytes.NewReader(b[:bytes.Index(b, []byte("STARTMSG 2193"))]))
	require.NoError(t, err)
	require.Equal(t, endUnknown, o.End)
}

// A model passes only with exactly the expected outcome. Any other outcome is a failure, even if it
// looks better.
func TestMismatch_OnlyTheExpectedOutcomePasses(t *testing.T) {
	holds := model{Expect: expectHolds, Property: "-", States: 10, Depth: 3}
	refuted := model{Expect: expectRefuted, Property: "Agreement", States: 10, Depth: 3}
	good := outcome{End: endHolds, States: 10, Depth: 3}
	bad := outcome{End: endViolated, Property: "Agreement", States: 10, Depth: 3}
	require.Empty(t, mismatch(holds, good))
	require.Empty(t, mismatch(refuted, bad))
	require.Contains(t, mismatch(holds, bad), "violated Agreement")
	require.Contains(t, mismatch(refuted, good), "expected Agreement to be refuted")
	require.Contains(t, mismatch(holds, outcome{End: endHolds, States: 9, Depth: 3}), "9 distinct states")
	require.Contains(t, mismatch(holds, outcome{End: endHolds, States: 10, Depth: 4}), "depth 4")
	other := bad
	other.Property = "TypeOK"
	require.Contains(t, mismatch(refuted, other), "TypeOK was violated")
	require.Contains(t, mismatch(refuted, outcome{End: endError, Error: "parse"}), "parse")
	require.Contains(t, mismatch(holds, outcome{End: endUnknown}), "unfinished")
	require.Empty(t, mismatch(model{Expect: expectSampled, Property: "-", States: 5}, outcome{End: endSampled}))
}

const header = "# a table\n"

func TestModels_AnIncompleteLineIsRefused(t *testing.T) {
	line := "M/a short refuted Agreement 10 3 1 some-fault\n"
	all, err := readModels(strings.NewReader(header + line))
	require.NoError(t, err)
	require.Equal(t, []model{{"M/a", "short", "refuted", "Agreement", 10, 3, 1, "some-fault"}}, all)
	again, err := readModels(strings.NewReader(all[0].line()))
	require.NoError(t, err)
	require.Equal(t, all, again)
	for was, is := range map[string]string{"short": "quick", "refuted": "fails", "Agreement": "-", "10": "many",
		"some-fault": "-", " 3": "", "refuted Agreement": "holds Agreement"} {
		_, err := readModels(strings.NewReader(strings.Replace(line, was, is, 1)))
		require.Error(t, err, "%s for %s", is, was)
	}
	_, err = readModels(strings.NewReader(line + line))
	require.ErrorContains(t, err, "twice")
}

func TestChoose_SortsLongestFirstAndRejectsUnknownNames(t *testing.T) {
	all := []model{{Name: "a", Tier: tierShort, Seconds: 1}, {Name: "b", Tier: tierShort, Seconds: 5}, {Name: "c", Tier: tierLong}}
	chosen, err := choose(all, tierShort, nil)
	require.NoError(t, err)
	require.Equal(t, []string{"b", "a"}, []string{chosen[0].Name, chosen[1].Name})
	_, err = choose(all, tierShort, []string{"c", "nobody"})
	require.ErrorContains(t, err, "nobody")
	_, err = choose(all, "middle", nil)
	require.Error(t, err)
}

// The table, the files and the specifications agree. Each file has a line, and each fault that a
// line names appears in the model's cfg file and in the specification.
func TestTable_MatchesTheFiles(t *testing.T) {
	dir := filepath.Join("..", "..", "..", "tla")
	all, err := loadModels(dir)
	require.NoError(t, err)
	bug := regexp.MustCompile(`Bug = \{"([a-z-]+)"\}`)
	for _, m := range all {
		cfg, err := os.ReadFile(filepath.Join(dir, m.config()))
		require.NoError(t, err)
		found := bug.FindSubmatch(cfg)
		if found == nil {
			continue // its fault, if any, is in its constants
		}
		require.Equal(t, m.Fault, string(found[1]), m.Name)
		spec, err := os.ReadFile(filepath.Join(dir, m.spec()))
		require.NoError(t, err)
		require.Contains(t, string(spec), `"`+m.Fault+`"`, "%s: the spec knows no such fault, so nothing is left out", m.Name)
	}
}

func TestTable_NamesStateTheExpectedResult(t *testing.T) {
	all, err := loadModels(filepath.Join("..", "..", "..", "tla"))
	require.NoError(t, err)
	for _, m := range all {
		name := path.Base(m.Name)
		require.Equal(t, m.Expect == expectRefuted, strings.HasPrefix(name, "bug-"+m.Fault), m.Name)
		require.Equal(t, m.Expect == expectReached, strings.HasPrefix(name, "reaches-"), m.Name)
		require.Equal(t, m.Expect == expectSampled, strings.HasPrefix(name, "random-"), m.Name)
	}
}

func TestTable_AnUnlistedModelIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "..", "tla"))))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "models", "TLogPaxos", "unlisted.cfg"), nil, 0o600))
	_, err := loadModels(dir)
	require.ErrorContains(t, err, "unlisted.cfg is not listed")
}

func TestReport_LastLineHasTheTotals(t *testing.T) {
	var out bytes.Buffer
	p := report{out: &out}
	p.add(result{model: model{Name: "a", Expect: expectHolds, Property: "-"}, Outcome: outcome{States: 7, Depth: 2}})
	p.add(result{model: model{Name: "b", Expect: expectHolds, Property: "-"}, Failure: "no", Outcome: outcome{Trace: []string{"Init", "Sync"}}})
	p.sum(3 * time.Second)
	require.Contains(t, out.String(), "states=7 depth=2")
	require.Contains(t, out.String(), "counterexample: Init Sync")
	require.True(t, strings.HasSuffix(out.String(), "models=2 passed=1 failed=1 seconds=3\n"))
}

// A run may be skipped only if none of the inputs of TLC has changed.
func TestChecked_AnyChangedInputRequiresANewRun(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "..", "tla"))))
	require.NoError(t, writeFingerprint(dir))
	for _, name := range []string{"models.txt", "TLogPaxos.tla", "models/TLogPaxos/lease.cfg"} {
		same, err := isChecked(dir)
		require.NoError(t, err)
		require.True(t, same)
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), append(text, ' '), 0o600))
		same, err = isChecked(dir)
		require.NoError(t, err)
		require.False(t, same, name)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
}

// The short tier does not read the proved module, so a change to that module needs no new check.
func TestChecked_AChangedProofRequiresNoNewRun(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS(filepath.Join("..", "..", "..", "tla"))))
	require.NoError(t, writeFingerprint(dir))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "TLogProof.tla"), nil, 0o600))
	same, err := isChecked(dir)
	require.NoError(t, err)
	require.True(t, same)

	all, err := loadModels(dir)
	require.NoError(t, err)
	short, err := choose(all, tierShort, nil)
	require.NoError(t, err)
	for _, m := range short {
		spec, err := os.ReadFile(filepath.Join(dir, m.spec()))
		require.NoError(t, err)
		require.NotContains(t, string(spec), proofPrefix, "%s is in the short tier", m.Name)
	}
}

func TestOutput_NamesTheRefusedAction(t *testing.T) {
	o, err := parseOutput(strings.NewReader(`"Refused: <<\"Drop\", 1>>"  FALSE` + "\n"))
	require.NoError(t, err)
	require.Equal(t, `<<"Drop", 1>>`, o.Refused)
	require.Contains(t, text(result{Failure: "violated", Outcome: o}), o.Refused)
}
