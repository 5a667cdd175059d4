package config

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/rare"
)

var rewrite = flag.Bool("rewrite", false, "rewrite docs/reference/simulator-options.md from the code")

// pageHead is the hand-written start of the page. A tilde stands for a backquote.
var pageHead = strings.ReplaceAll(`# Simulator options

<!-- Generated from sim/internal/config. To update: go test ./sim/internal/config -run Page -rewrite -->

~--options name=value,…~ overrides the options of a run of the [simulator](../internals/simulator.md), and the ~options~
line of a schedule file has the same syntax. Each seed draws its own value for almost every option that you do not
override. ~bin/arakoon-sim run 42 -v~ prints the values of one seed. The defaults below describe a run without faults.
They apply to the options that a schedule file omits.

## Options

Durations are in simulated time. A set is ~none~ or a list of names joined by ~+~, such as ~n0+n3~ or ~crash+isolate~.
For an option that is marked with †, zero selects the server's default, which a run never reaches.
`, "~", "`")

// TestOptionsPageIsCurrent compares docs/reference/simulator-options.md with the code.
func TestOptionsPageIsCurrent(t *testing.T) {
	const name = "../../../docs/reference/simulator-options.md"
	want := pageHead + optionTables(t) + faultClassesTable() + rareSitesTable()
	if *rewrite {
		require.NoError(t, os.WriteFile(name, []byte(want), 0o644))
	}
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	require.Equal(t, want, string(text), "run: go test ./sim/internal/config -run Page -rewrite")
}

const probabilitiesHead = `
## Probabilities

These options are in parts per million (ppm), from 0 to 1000000. The default is 0 unless stated otherwise.

| Option | Event |
|---|---|
`

// The page states these phrases of the comments on Options only once.
var (
	probabilityThat  = regexp.MustCompile(`^(?:The p|P)robability that `)
	unreachedDefault = regexp.MustCompile(` Zero selects the defaults?, which a run never (?:reaches|fills)\.`)
)

// optionTables returns the table of the general options, followed by the section on probabilities.
func optionTables(t *testing.T) string {
	meanings := optionMeanings(t)
	defaults := FaultFree()
	var general, probabilities strings.Builder
	for _, f := range slices.SortedFunc(slices.Values(Fields), func(a, b field) int { return strings.Compare(a.Name, b.Name) }) {
		meaning := meanings[f.Name]
		require.NotEmpty(t, f.Values, "option %s does not describe its values", f.Name)
		require.NotEmpty(t, meaning, "option %s needs a comment on its field in Options", f.Name)
		value := f.Print(&defaults)
		if f.Values != "ppm" {
			meaning = unreachedDefault.ReplaceAllString(meaning, "†")
			fmt.Fprintf(&general, "| `%s` | %s | `%s` | %s |\n", f.Name, f.Values, value, meaning)
			continue
		}
		meaning = sentence(probabilityThat.ReplaceAllString(meaning, ""))
		if value != "0" {
			meaning += " The default is " + value + "."
		}
		fmt.Fprintf(&probabilities, "| `%s` | %s |\n", f.Name, meaning)
	}
	return "\n| Option | Values | Default | Meaning |\n|---|---|---|---|\n" + general.String() +
		probabilitiesHead + probabilities.String()
}

func faultClassesTable() string {
	var b strings.Builder
	b.WriteString("\n## Fault classes\n\nThe option `faults` accepts these names:\n\n| Class | Fault |\n|---|---|\n")
	for f := range SlotFaults {
		fmt.Fprintf(&b, "| `%s` | %s |\n", f, sentence(f.Class().Description))
	}
	return b.String()
}

func rareSitesTable() string {
	var b strings.Builder
	b.WriteString("\n## Rare sites\n\nThe option `rare` accepts these names. A limit gets one of its " +
		"[tiny values](../../core/rare/sites.go), and a path is taken at random.\n\n| Site | Kind | Meaning |\n|---|---|---|\n")
	for _, d := range rare.Sites[:rare.FirstOfPorts] {
		kind := "limit"
		if d.IsPath() {
			kind = "path"
		}
		fmt.Fprintf(&b, "| `%s` | %s | %s |\n", d.Name, kind, d.Meaning)
	}
	return b.String()
}

// optionMeanings returns the description of each option, keyed by its name.
func optionMeanings(t *testing.T) map[string]string {
	options := optionsByGoName()
	// names maps the Go identifiers that occur in comments to the names that users know.
	names := map[string]string{"SectorsAny": SectorsAny, "SectorsPSOW": SectorsPSOW, "SectorsAtomic": SectorsAtomic,
		"FaultClockJump": FaultClockJump.String()}
	for goName, option := range options {
		names[goName] = option
	}
	meanings := map[string]string{}
	for goName, comment := range fieldComments(t) {
		if option, ok := options[goName]; ok && comment != "" {
			meanings[option] = describeField(goName, comment, names)
		}
	}
	for _, f := range Faults() {
		if f.Class().PPM != nil {
			meanings[f.String()] = sentence("the probability that " + f.Class().Description)
		}
	}
	return meanings
}

// optionsByGoName maps each field of Options to the name of its option. It finds the option by
// changing the field and comparing the text forms.
func optionsByGoName() map[string]string {
	options := map[string]string{}
	for _, goField := range reflect.VisibleFields(reflect.TypeFor[Options]()) {
		var o Options
		switch v := reflect.ValueOf(&o).Elem().FieldByIndex(goField.Index); {
		case v.CanInt():
			v.SetInt(1)
		case v.CanUint():
			v.SetUint(1)
		case v.Kind() == reflect.Bool:
			v.SetBool(true)
		case v.Kind() == reflect.String:
			v.SetString("changed")
		}
		if option, _, ok := strings.Cut(o.Diff(Options{}), "="); ok {
			options[goField.Name] = option
		}
	}
	return options
}

// fieldComments returns the comment on each field of Options as a single line.
func fieldComments(t *testing.T) map[string]string {
	file, err := parser.ParseFile(token.NewFileSet(), "options.go", nil, parser.ParseComments)
	require.NoError(t, err)
	comments := map[string]string{}
	ast.Inspect(file, func(n ast.Node) bool {
		if spec, ok := n.(*ast.TypeSpec); ok && spec.Name.Name == "Options" {
			for _, f := range spec.Type.(*ast.StructType).Fields.List {
				comments[f.Names[0].Name] = strings.Join(strings.Fields(f.Doc.Text()+f.Comment.Text()), " ")
			}
		}
		return true
	})
	return comments
}

var (
	goIdentifier = regexp.MustCompile(`\[?\b[A-Z]\w+\]?`)
	goReference  = regexp.MustCompile(` See \[\w+\]\.`)
)

// describeField turns the comment on a field into text for the page. It removes the subject of the
// first sentence and references to Go documentation, and replaces the identifiers in names.
func describeField(goName, comment string, names map[string]string) string {
	text := strings.TrimPrefix(comment, goName+" ")
	text = strings.TrimPrefix(text, "is ")
	text = goReference.ReplaceAllString(text, "")
	text = goIdentifier.ReplaceAllStringFunc(text, func(word string) string {
		if name, ok := names[strings.Trim(word, "[]")]; ok {
			return "`" + name + "`"
		}
		return word
	})
	return sentence(text)
}

func sentence(text string) string {
	return strings.ToUpper(text[:1]) + strings.TrimSuffix(text[1:], ".") + "."
}
