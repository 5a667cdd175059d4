package main

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	// readingOrderHeading starts the reading order in a package comment. The reading order extends to
	// the next heading, and consists of indented rows:
	//
	//	log.go, errors.go  a description, which may continue
	//	                   on the next line
	//
	// Text that is not indented, such as the title of a group of rows, is ignored.
	readingOrderHeading = "# Reading order"

	// maxFilesWithoutReadingOrder is the number of source files, apart from doc.go, that a package may
	// have before it needs a reading order.
	maxFilesWithoutReadingOrder = 5
)

var (
	// readingOrderRow matches a row of a reading order, and captures the names of its files.
	readingOrderRow = regexp.MustCompile(`^//\t([\w.-]+\.go(?:, [\w.-]+\.go)*)  +\S`)
	// readingOrderStart matches the beginning of a reading order in any form: a heading in a comment or
	// a document, or a phrase that introduces a list.
	readingOrderStart = regexp.MustCompile(`(?i)^(// )?#+ reading order\s*$|reading order:`)
)

// checkReadingOrders verifies the reading order of every package. Like the go command, it skips paths
// with an element that starts with "_".
func checkReadingOrders(tree []*source) []finding {
	byDir := map[string][]*source{}
	for _, s := range tree {
		if !strings.Contains("/"+s.Dir(), "/_") {
			byDir[s.Dir()] = append(byDir[s.Dir()], s)
		}
	}
	var all []finding
	for _, dir := range slices.Sorted(maps.Keys(byDir)) {
		all = append(all, checkReadingOrder(dir, byDir[dir])...)
	}
	return all
}

// checkReadingOrder verifies that the files of one directory contain at most one reading order, and
// that they contain one if the package is large.
func checkReadingOrder(dir string, files []*source) []finding {
	if !slices.ContainsFunc(files, func(s *source) bool { return s.AST != nil }) {
		return nil
	}
	var all []finding
	holder, heading := findReadingOrder(files)
	sources := 0
	for _, s := range files {
		if s.AST != nil && !s.isTest() && path.Base(s.Path) != "doc.go" {
			sources++
		}
		for _, line := range s.prose() {
			isTheOrder := s == holder && line.number == heading
			if !isTheOrder && readingOrderStart.MatchString(line.text) {
				all = append(all, readingOrderFinding(s.Path, line.number,
					"a package has only one reading order: merge this one into the table under %q in the package comment",
					readingOrderHeading))
			}
		}
	}
	switch {
	case holder != nil:
		all = append(all, checkReadingOrderRows(holder, heading, files)...)
	case sources > maxFilesWithoutReadingOrder:
		all = append(all, readingOrderFinding(path.Join(dir, "doc.go"), 1,
			"the package has %d source files: add %q and a table of them to its comment, as in core/doc.go",
			sources, readingOrderHeading))
	}
	return all
}

// findReadingOrder returns the first file whose package comment has a reading order, and the line of
// the heading. It returns nil if there is no such file.
func findReadingOrder(files []*source) (holder *source, heading int) {
	for _, s := range files {
		if s.AST == nil || s.AST.Doc == nil {
			continue
		}
		for _, c := range s.AST.Doc.List {
			if c.Text == "// "+readingOrderHeading {
				return s, s.line(c.Pos())
			}
		}
	}
	return nil, 0
}

// checkReadingOrderRows verifies that the reading order in holder names each source file exactly once,
// and names no file that does not exist. Test files and holder itself are optional. Generated files
// and the variants for each operating system are required, because a visitor sees them too.
func checkReadingOrderRows(holder *source, heading int, files []*source) []finding {
	var all []finding
	listed := map[string]bool{}
	for _, c := range holder.AST.Doc.List {
		line := holder.line(c.Pos())
		if line <= heading {
			continue
		}
		if strings.HasPrefix(c.Text, "// # ") {
			break
		}
		startsRow := strings.HasPrefix(c.Text, "//\t") && !strings.HasPrefix(c.Text, "//\t ")
		if !startsRow {
			continue
		}
		row := readingOrderRow.FindStringSubmatch(c.Text)
		if row == nil {
			all = append(all, readingOrderFinding(holder.Path, line,
				"malformed row: write complete file names separated by commas, then two spaces and a description"))
			continue
		}
		for name := range strings.SplitSeq(row[1], ", ") {
			exists := slices.ContainsFunc(files, func(s *source) bool { return path.Base(s.Path) == name })
			switch {
			case !exists:
				all = append(all, readingOrderFinding(holder.Path, line,
					"%s does not exist in this package: correct the name or remove it", name))
			case listed[name]:
				all = append(all, readingOrderFinding(holder.Path, line, "%s is listed twice: remove one entry", name))
			}
			listed[name] = true
		}
	}
	for _, s := range files {
		name := path.Base(s.Path)
		if s.AST != nil && !s.isTest() && s != holder && !listed[name] {
			all = append(all, readingOrderFinding(holder.Path, heading, "%s is missing: add a row that describes it", name))
		}
	}
	return all
}

func readingOrderFinding(file string, line int, format string, args ...any) finding {
	return finding{file, line, "reading order", fmt.Sprintf(format, args...)}
}
