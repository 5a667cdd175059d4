package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	quoted     = regexp.MustCompile("`(\\w+)`")
	goFunction = regexp.MustCompile(`^func (?:\([^)]*\) )?(\w+)`)
	goAction   = regexp.MustCompile(`\bAct([A-Z]\w*)\b`)
	definition = regexp.MustCompile(`(?m)^(\w+)(?:\([^)]*\))? *==`)
)

// coreFunctions returns the functions of the core, each with the actions that it names and can
// therefore emit as events.
func coreFunctions(t *testing.T) map[string]map[string]bool {
	found := map[string]map[string]bool{}
	for _, pattern := range []string{"../../../core/*.go", "../../../core/replica/*.go"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		for _, f := range files {
			if strings.HasSuffix(f, "_test.go") {
				continue
			}
			text, err := os.ReadFile(f)
			require.NoError(t, err)
			name := ""
			for line := range strings.Lines(string(text)) {
				if m := goFunction.FindStringSubmatch(line); m != nil {
					name = m[1]
					if found[name] == nil {
						found[name] = map[string]bool{}
					}
				}
				for _, m := range goAction.FindAllStringSubmatch(line, -1) {
					if name != "" {
						found[name][m[1]] = true
					}
				}
			}
		}
	}
	return found
}

func specDefinitions(t *testing.T) map[string]bool {
	files, err := filepath.Glob("../../../tla/*.tla")
	require.NoError(t, err)
	found := map[string]bool{}
	for _, f := range files {
		text, err := os.ReadFile(f)
		require.NoError(t, err)
		for _, m := range definition.FindAllStringSubmatch(string(text), -1) {
			found[m[1]] = true
		}
	}
	return found
}

// tableOf returns the names in backquotes of a table, by row and column.
func tableOf(t *testing.T, text, header string) [][][]string {
	_, rest, ok := strings.Cut(text, header+"\n")
	require.True(t, ok, "no table %q", header)
	var rows [][][]string
	for line := range strings.Lines(rest) {
		if !strings.HasPrefix(line, "|") {
			break
		}
		var row [][]string
		for _, cell := range strings.Split(strings.Trim(strings.TrimSpace(line), "|"), "|") {
			var names []string
			for _, m := range quoted.FindAllStringSubmatch(cell, -1) {
				names = append(names, m[1])
			}
			row = append(row, names)
		}
		rows = append(rows, row)
	}
	return rows[1:] // the first row only separates the header from the body
}

// Every name in the tables of tla/DESIGN.md exists: the action in a spec, the function
// in the core, and each event is emitted by one of the functions of its row.
func TestTheMappingFromSpecToCodeIsCurrent(t *testing.T) {
	design, err := os.ReadFile("../../../tla/DESIGN.md")
	require.NoError(t, err)
	functions, actions := coreFunctions(t), specDefinitions(t)
	rows := tableOf(t, string(design), "| Action | Functions in core | Trace events |")
	require.Greater(t, len(rows), 15)
	for _, row := range rows {
		require.NotEmpty(t, row[0])
		for _, a := range row[0] {
			require.True(t, actions[a], "no spec defines %s", a)
		}
		counts := map[string]bool{}
		for _, f := range row[1] {
			events, ok := functions[f]
			require.True(t, ok, "the core has no function %s", f)
			for event := range events {
				counts[event] = true
			}
		}
		for _, event := range row[2] {
			require.True(t, counts[event], "none of %v emits %s", row[1], event)
		}
	}
	lines := tableOf(t, string(design), "| Trace line | TLogCore action | Functions in core |")
	require.Greater(t, len(lines), 8)
	for _, row := range lines {
		for _, a := range row[1] {
			require.True(t, actions[a], "no spec defines %s", a)
		}
		for _, f := range row[2] {
			require.True(t, functions[f] != nil, "the core has no function %s", f)
		}
	}
}
