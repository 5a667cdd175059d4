package main

import (
	"fmt"
	"path"
	"regexp"
	"strconv"
	"strings"
)

const (
	// bugsPage lists the bugs that the simulator has found. It has a section for each area, with one table row for
	// each bug. A table before those sections gives the number of bugs in each area.
	bugsPage = "docs/internals/bugs-found.md"
	// bugsHeader is the header of the tables that count.
	bugsHeader = "| What went wrong | Failed check |"
)

var bugCount = regexp.MustCompile(`(\d+)\s+real\s+bugs`)

// checkBugCounts reports each published number of bugs that differs from the number of rows in bugsPage.
// The changelog is exempt, because it describes earlier releases.
func checkBugCounts(tree []*source) (all []finding) {
	sections := strings.Split(textOf(tree, bugsPage), "\n## ")
	total := 0
	for _, section := range sections[1:] {
		_, table, counts := strings.Cut(section, bugsHeader)
		if !counts {
			continue
		}
		area, _, _ := strings.Cut(section, "\n")
		rows := strings.Count(table, "\n| ")
		total += rows
		summary := regexp.MustCompile(fmt.Sprintf(`\| \[%s\]\S* \| %d \|`, regexp.QuoteMeta(area), rows))
		if !summary.MatchString(sections[0]) {
			all = append(all, finding{bugsPage, 1, "bugs", fmt.Sprintf("the table of areas must give %d for %q", rows, area)})
		}
	}
	for _, s := range tree {
		if path.Ext(s.Path) != ".md" || s.Path == "docs/CHANGELOG.md" {
			continue
		}
		for _, match := range bugCount.FindAllStringSubmatchIndex(s.Text, -1) {
			if number := s.Text[match[2]:match[3]]; number != strconv.Itoa(total) {
				line := 1 + strings.Count(s.Text[:match[0]], "\n")
				text := fmt.Sprintf("%s lists %d bugs, not %s: correct the number or the list", bugsPage, total, number)
				all = append(all, finding{s.Path, line, "bugs", text})
			}
		}
	}
	return all
}
