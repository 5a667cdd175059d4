package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// verdict is what becomes of something that Arakoon has.
type verdict string

const (
	same    verdict = "same"
	safer   verdict = "safer"
	refused verdict = "refused"

	done      verdict = "done here"
	noServer  verdict = "needs no server"
	notWanted verdict = "not wanted"
)

// judgement gives some names, between blanks, a verdict. Its text names a test, or says why.
type judgement struct {
	names   string
	verdict verdict
	text    string
}

// arakoonNames returns what Arakoon has, by kind.
func arakoonNames(t *testing.T) map[string][]string {
	names := map[string][]string{}
	for line := range strings.Lines(readFile(t, "testdata/arakoon_names.txt")) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			names[words[0]] = append(names[words[0]], words[1:]...)
		}
	}
	return names
}

// refusedByCode returns why the table that the program goes by refuses a name, or gives it no effect;
// "" if it serves it. known says whether that table has the name at all.
func refusedByCode(kind, name string) (why string, known bool) {
	switch kind {
	case "option":
		places := map[config.Place]string{config.PlaceGlobal: "global", config.PlaceNode: "node", config.PlaceLog: "log", config.PlaceBatch: "batch", config.PlaceNursery: "nursery"}
		k := slices.IndexFunc(config.Options, func(o config.Option) bool { return places[o.Place]+"."+o.Key == name })
		if k >= 0 && config.Options[k].Effect == config.Inert {
			why = config.Options[k].Meaning
		}
		return why, k >= 0
	case "verb":
		if o := findArakoonOption(strings.Replace(name, "--help", "-help", 1)); o != nil {
			return o.hint, true
		}
	case "command":
		for op := range wire.OpEnd {
			if op.String() == name && !op.Supported() {
				return "there is no nursery, and no log is streamed to nodes of the OCaml Arakoon; use `arakoon import`", true
			}
			known = known || op.String() == name
		}
	default:
		known = true
	}
	return "", known
}

// judge returns the one verdict on a name. What the program refuses can't be called the same.
func judge(t *testing.T, kind, name string) judgement {
	why, known := refusedByCode(kind, name)
	require.True(t, known, "the program doesn't know the %s %s", kind, name)
	found := slices.DeleteFunc(slices.Clone(judgements[kind]), func(j judgement) bool { return !slices.Contains(strings.Fields(j.names), name) })
	if len(found) == 0 && why != "" {
		return judgement{name, refused, why}
	}
	require.Len(t, found, 1, "the %s %s needs one line in judgements", kind, name)
	j := found[0]
	if j.verdict == same || j.verdict == done {
		require.Empty(t, why, "the program refuses the %s %s", kind, name)
		require.Regexp(t, `\bTest[A-Z]`, j.text, "the %s %s needs a test", kind, name)
	}
	return j
}

const compatibilityHead = `# Compatibility with the OCaml Arakoon

A row for everything that Arakoon 1.9.25 offers to scripts. (This page is written from the tables in the code and
from ` + "`cmd/arakoon/cli/judgements_test.go`" + `; after a change there: ` + "`go test ./cmd/arakoon/cli -run Page -rewrite`" + `.)

* **same**: a script finds what it expects; the test that shows it is named.
* **safer**: it is accepted, and something else happens, for the reason given.
* **refused**: it isn't done, and a sentence says so. For an option of the file that is a warning, and the node starts.

Files have Arakoon's names and places, and formats of their own: [its data is imported](../guides/migration.md).
`

var compatibilityKinds = []struct{ kind, title string }{
	{"option", "Options of the file"}, {"url", "Where the file comes from and log lines go"}, {"verb", "Command line"}, {"signal", "Signals"},
	{"exit", "Exit codes"}, {"command", "Commands of the client port"}, {"statistic", "Statistics"},
}

// compatibilityPage is docs/reference/compatibility.md.
func compatibilityPage(t *testing.T, names map[string][]string) string {
	summary, tables := "\n| | same | safer | refused |\n|---|---|---|---|\n", ""
	total := map[verdict]int{}
	for _, k := range compatibilityKinds {
		count := map[verdict]int{}
		tables += fmt.Sprintf("\n## %s\n\n| | | test, or why |\n|---|---|---|\n", k.title)
		for _, name := range names[k.kind] {
			j := judge(t, k.kind, name)
			count[j.verdict]++
			total[j.verdict]++
			tables += fmt.Sprintf("| `%s` | %s | %s |\n", name, j.verdict, j.text)
		}
		summary += fmt.Sprintf("| %s | %d | %d | %d |\n", k.title, count[same], count[safer], count[refused])
	}
	summary += fmt.Sprintf("| all | %d | %d | %d |\n", total[same], total[safer], total[refused])
	return compatibilityHead + summary + tables + systemTestsTable(t, names["system"])
}

func systemTestsTable(t *testing.T, tests []string) string {
	count := map[verdict]int{}
	for _, name := range tests {
		count[judge(t, "system", name).verdict]++
	}
	text := fmt.Sprintf("\n## Arakoon's system tests\n\nOf its %d, %d are done here by a test that does the like, on a smaller scale; %d need no server, and %d are not wanted.\n"+
		"The originals aren't run here. Those that read a file of the log themselves must use `--dump-tlog` for that.\n\n| | | test, or why |\n|---|---|---|\n",
		len(tests), count[done], count[noServer], count[notWanted])
	for _, j := range judgements["system"] {
		text += fmt.Sprintf("| %s | %s | %s |\n", "`"+strings.Join(strings.Fields(j.names), "`, `")+"`", j.verdict, j.text)
	}
	return text
}

// TestCompatibilityPageIsCompleteAndCurrent wants one verdict for each of Arakoon's names, and none for
// another name. cmd/internal/archcheck sees to it that the tests exist which the page names.
func TestCompatibilityPageIsCompleteAndCurrent(t *testing.T) {
	names := arakoonNames(t)
	for kind, count := range map[string]int{"option": 68, "verb": 80 + 2, "command": 48, "statistic": 30, "system": 182} {
		require.Len(t, names[kind], count, kind)
	}
	for kind, all := range judgements {
		for _, j := range all {
			require.Subset(t, names[kind], strings.Fields(j.names))
		}
	}
	const name = "../../../docs/reference/compatibility.md"
	if *rewrite {
		require.NoError(t, os.WriteFile(name, []byte(compatibilityPage(t, names)), 0o644))
	}
	require.Equal(t, compatibilityPage(t, names), readFile(t, name), "run: go test ./cmd/arakoon/cli -run Page -rewrite")
}
