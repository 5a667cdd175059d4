package cli

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// verdict classifies how this implementation treats a feature or system test of the OCaml Arakoon.
type verdict string

const (
	same    verdict = "same"
	safer   verdict = "safer"
	refused verdict = "refused"

	done      verdict = "covered"
	noServer  verdict = "no server involved"
	notWanted verdict = "not applicable"
)

// compatibilityEntry assigns a verdict to a space-separated list of names. Its text names a test or
// gives a reason.
type compatibilityEntry struct {
	names   string
	verdict verdict
	text    string
}

// arakoonNames returns the names of the OCaml Arakoon's options, commands and so on, by kind.
func arakoonNames(t *testing.T) map[string][]string {
	names := map[string][]string{}
	for line := range strings.Lines(readFile(t, "testdata/arakoon_names.txt")) {
		if words := strings.Fields(line); len(words) > 0 && words[0] != "#" {
			names[words[0]] = append(names[words[0]], words[1:]...)
		}
	}
	return names
}

// refusedByCode returns the reason why the program's own tables reject or ignore a name, or "" if
// the name is supported. known reports whether the tables contain the name.
func refusedByCode(kind, name string) (why string, known bool) {
	switch kind {
	case "option":
		sections := map[config.SectionKind]string{config.SectionGlobal: "global", config.SectionNode: "node", config.SectionLog: "log", config.SectionBatch: "batch", config.SectionNursery: "nursery"}
		k := slices.IndexFunc(config.Options, func(o config.Option) bool { return sections[o.Section]+"."+o.Key == name })
		if k >= 0 && config.Options[k].Effect == config.Inert {
			why = config.Options[k].Description
		}
		return why, k >= 0
	case "flag":
		if o := legacy.FindOption(strings.Replace(name, "--help", "-help", 1)); o != nil {
			return o.Hint, true
		}
	case "command":
		for op := range wire.OpEnd {
			if op.String() == name && !op.Supported() {
				return "Nurseries and streaming the log to OCaml nodes are not supported. To migrate data, use `arakoon cluster import`", true
			}
			known = known || op.String() == name
		}
	default:
		known = true
	}
	return "", known
}

// lookupEntry returns the entry for a name. It fails the test unless there is exactly one, or if
// the entry claims support for a name that the program rejects.
func lookupEntry(t *testing.T, kind, name string) compatibilityEntry {
	why, known := refusedByCode(kind, name)
	require.True(t, known, "the program doesn't know the %s %s", kind, name)
	found := slices.DeleteFunc(slices.Clone(compatibilityEntries[kind]), func(j compatibilityEntry) bool { return !slices.Contains(strings.Fields(j.names), name) })
	if len(found) == 0 && why != "" {
		return compatibilityEntry{name, refused, strings.ToUpper(why[:1]) + why[1:]}
	}
	require.Len(t, found, 1, "the %s %s needs exactly one line in compatibilityEntries", kind, name)
	j := found[0]
	if j.verdict == same || j.verdict == done {
		require.Empty(t, why, "the program refuses the %s %s", kind, name)
		require.Regexp(t, `\bTest[A-Z]`, j.text, "the %s %s needs a test", kind, name)
	}
	return j
}

const compatibilityHead = `# Compatibility with the OCaml Arakoon

<!-- Generated from cmd/arakoon/cli/compatibility_test.go, compatibility_data_test.go and the option tables. To update: go test ./cmd/arakoon/cli -run Page -rewrite -->

To move a cluster, follow [Migrate from the OCaml Arakoon](../guides/migration.md).

This page lists every configuration option, command-line option, signal, exit code, protocol command and
statistic of Arakoon 1.9.25, the OCaml implementation, and describes how this implementation handles it.
Each has one of three statuses:

* **same**: Existing scripts work unchanged. The table names the tests that verify this.
* **safer**: The feature is accepted, but behaves differently than in the OCaml Arakoon. The table gives the reason.
* **refused**: The feature is not supported, and using it produces an error. An unsupported configuration option
  causes only a warning, and the node still starts.

Data files have the same names and locations as in the OCaml Arakoon but use different formats, so existing
data must be [imported](../guides/migration.md). Tools that parse log files must use ` + "`--dump-tlog`" + ` instead.
`

var compatibilityKinds = []struct{ kind, title string }{
	{"option", "Configuration options"}, {"url", "Configuration sources and log sinks"}, {"flag", "Command line"}, {"signal", "Signals"},
	{"exit", "Exit codes"}, {"command", "Client protocol commands"}, {"statistic", "Statistics"},
}

// compatibilityPage returns the contents of docs/reference/ocaml-compatibility.md.
func compatibilityPage(t *testing.T, names map[string][]string) string {
	summary, tables := "\n| Category | Same | Safer | Refused |\n|---|---|---|---|\n", ""
	total := map[verdict]int{}
	for _, k := range compatibilityKinds {
		count := map[verdict]int{}
		var rows []compatibilityEntry
		for _, name := range names[k.kind] {
			j := lookupEntry(t, k.kind, name)
			count[j.verdict]++
			total[j.verdict]++
			rows = addToRows(rows, compatibilityEntry{name, j.verdict, j.text})
		}
		tables += fmt.Sprintf("\n## %s\n\n| Names | Status | Test or explanation |\n|---|---|---|\n", k.title)
		for _, row := range rows {
			tables += fmt.Sprintf("| %s | %s | %s |\n", row.quotedNames(), row.verdict, row.text)
		}
		summary += fmt.Sprintf("| %s | %d | %d | %d |\n", k.title, count[same], count[safer], count[refused])
	}
	summary += fmt.Sprintf("| Total | %d | %d | %d |\n", total[same], total[safer], total[refused])
	return compatibilityHead + summary + tables + systemTestsTable(t, names["system"])
}

// onlyTests matches a text that names tests and explains nothing.
var onlyTests = regexp.MustCompile(`^Test\w+(, Test\w+)*$`)

// addToRows adds entry to the row that has the same verdict and text, or appends a new row. All entries
// without an explanation share one row, which lists their tests.
func addToRows(rows []compatibilityEntry, entry compatibilityEntry) []compatibilityEntry {
	for i, row := range rows {
		unexplained := onlyTests.MatchString(row.text) && onlyTests.MatchString(entry.text)
		if row.verdict != entry.verdict || (row.text != entry.text && !unexplained) {
			continue
		}
		rows[i].names += " " + entry.names
		if unexplained {
			tests := strings.Split(row.text+", "+entry.text, ", ")
			slices.Sort(tests)
			rows[i].text = strings.Join(slices.Compact(tests), ", ")
		}
		return rows
	}
	return append(rows, entry)
}

func (e compatibilityEntry) quotedNames() string {
	return "`" + strings.Join(strings.Fields(e.names), "`, `") + "`"
}

const systemTestsHead = `
## System tests of the OCaml Arakoon

The OCaml Arakoon has %d system tests, which are not run. Of these, %d do not involve a server, and %d are
[covered](../../cmd/arakoon/cli/compatibility_data_test.go) at a smaller scale by the simulator and these tests:
%s.

The other %d are not applicable, because this implementation deliberately behaves differently:

| Tests | Difference |
|---|---|
`

var testName = regexp.MustCompile(`\bTest[A-Z]\w*`)

// systemTestsTable returns the section on the system tests. It names the equivalent tests, so that
// cmd/tools/archcheck verifies that they exist.
func systemTestsTable(t *testing.T, tests []string) string {
	count := map[verdict]int{}
	for _, name := range tests {
		count[lookupEntry(t, "system", name).verdict]++
	}
	var equivalents []string
	var rows strings.Builder
	for _, j := range compatibilityEntries["system"] {
		if j.verdict == done {
			equivalents = append(equivalents, testName.FindAllString(j.text, -1)...)
		}
		if j.verdict == notWanted {
			fmt.Fprintf(&rows, "| %s | %s |\n", j.quotedNames(), j.text)
		}
	}
	slices.Sort(equivalents)
	list := strings.Join(slices.Compact(equivalents), ",\n")
	return fmt.Sprintf(systemTestsHead, len(tests), count[noServer], count[done], list, count[notWanted]) + rows.String()
}

// TestCompatibilityPageIsCompleteAndCurrent requires exactly one verdict for each name of the OCaml
// Arakoon, and none for other names. cmd/tools/archcheck verifies that the tests cited on the
// page exist.
func TestCompatibilityPageIsCompleteAndCurrent(t *testing.T) {
	names := arakoonNames(t)
	for kind, count := range map[string]int{"option": 68, "flag": 80 + 2, "command": 48, "statistic": 30, "system": 182} {
		require.Len(t, names[kind], count, kind)
	}
	for kind, all := range compatibilityEntries {
		for _, j := range all {
			require.Subset(t, names[kind], strings.Fields(j.names))
		}
	}
	const name = "../../../docs/reference/ocaml-compatibility.md"
	if *rewrite {
		require.NoError(t, os.WriteFile(name, []byte(compatibilityPage(t, names)), 0o644))
	}
	require.Equal(t, compatibilityPage(t, names), readFile(t, name), "run: go test ./cmd/arakoon/cli -run Page -rewrite")
}
