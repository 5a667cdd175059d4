package main

import (
	"fmt"
	"strings"
)

// These constants link documented limits to their tests. Each table row in the document limitsPage
// describes one limit. The test for that limit has a comment with the prefix limitMark, followed by
// the first column of the row.
const (
	limitsPage = "docs/reference/limits.md"
	limitMark  = "// Limit: "
)

// checkLimitRows reports documented limits that have no test, and limit tests that have no row in
// the documentation. Without a test, a documented limit might not be enforced.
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
	all = append(all, unmatched(rows, tests, "no test exceeds this limit: write one with the comment %q")...)
	return append(all, unmatched(tests, rows, limitsPage+" has no table row for %q")...)
}

// limitRows returns the first column of every table row in s, excluding table headers.
func limitRows(s *source) map[string]finding {
	rows := map[string]finding{}
	inBody := false // whether the separator line of the current table has been passed
	for i, line := range strings.Split(s.Text, "\n") {
		switch {
		case !strings.HasPrefix(line, "|"):
			inBody = false
		case strings.Trim(line, "|-: ") == "":
			inBody = true
		case inBody:
			name, _, _ := strings.Cut(line[1:], "|")
			rows[strings.TrimSpace(name)] = finding{Path: s.Path, Line: i + 1, Rule: "limits"}
		}
	}
	return rows
}

// unmatched returns a finding for each name that is in a but not in b.
func unmatched(a, b map[string]finding, text string) (all []finding) {
	for name, f := range a { // the findings are sorted later
		if _, ok := b[name]; !ok {
			f.Text = fmt.Sprintf(text, limitMark+name)
			all = append(all, f)
		}
	}
	return all
}
