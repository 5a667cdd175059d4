package main

import (
	"fmt"
	"strings"
)

// The table of limits is in limitsPage, below limitsTitle. A test that goes one beyond a
// limit has the comment limitMark and the row's first column.
const (
	limitsPage  = "docs/reference/limits.md"
	limitsTitle = "# Limits"
	limitMark   = "// Limit: "
)

// checkLimitRows wants a test for every row of the table of limits, and a row for every
// such test: a bound that nobody goes beyond is a promise that nobody keeps.
func checkLimitRows(tree []*source) (all []finding) {
	rows, tests := map[string]finding{}, map[string]finding{}
	for _, s := range tree {
		for i, line := range strings.Split(s.Text, "\n") {
			if name, ok := strings.CutPrefix(line, limitMark); ok && s.isTest() {
				tests[strings.TrimSpace(name)] = finding{Path: s.Path, Line: i + 1, Rule: "limits"}
			}
		}
		if s.Path == limitsPage {
			rows = limitRows(s)
		}
	}
	all = append(all, unmatched(rows, tests, "no test goes beyond this limit: write one with the comment %q")...)
	return append(all, unmatched(tests, rows, "the table of limits in "+limitsPage+" has no row for %q")...)
}

// limitRows returns the first columns of the table of limits.
func limitRows(s *source) map[string]finding {
	rows := map[string]finding{}
	inside := false
	for i, line := range strings.Split(s.Text, "\n") {
		if strings.HasPrefix(line, "# ") {
			inside = line == limitsTitle
		}
		cells := strings.Split(line, "|")
		if !inside || len(cells) < 4 || strings.HasPrefix(line, "|---") || strings.TrimSpace(cells[1]) == "what" {
			continue
		}
		rows[strings.TrimSpace(cells[1])] = finding{Path: s.Path, Line: i + 1, Rule: "limits"}
	}
	return rows
}

// unmatched lists the names of a that b lacks.
func unmatched(a, b map[string]finding, text string) (all []finding) {
	for name, f := range a { // in any order: findings are sorted by place
		if _, ok := b[name]; !ok {
			f.Text = fmt.Sprintf(text, limitMark+name)
			all = append(all, f)
		}
	}
	return all
}
