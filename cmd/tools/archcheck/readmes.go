package main

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// codeDirs lists the top-level directories that need a README for visitors.
var codeDirs = []string{"cmd", "core", "kvstore", "model", "realnet", "sim", "tla"}

// maxReadmeLines keeps the README of a code directory short enough to be read as an overview.
const maxReadmeLines = 40

// checkReadme verifies that the top-level directory dir has a short README, which links to each direct
// subdirectory that contains Go code at any depth. A link to a path below the subdirectory also counts.
func checkReadme(dir string, tree []*source) []finding {
	name := path.Join(dir, "README.md")
	var readme *source
	subdirs := map[string]bool{}
	for _, s := range tree {
		if s.Path == name {
			readme = s
		}
		rest, inDir := strings.CutPrefix(s.Path, dir+"/")
		subdir, _, inSubdir := strings.Cut(rest, "/")
		if inDir && inSubdir && s.AST != nil {
			subdirs[subdir] = true
		}
	}
	if readme == nil {
		return []finding{{name, 1, "readme", "the file is missing: write one that groups the directory's contents by subject"}}
	}

	var all []finding
	lines := len(slices.Collect(strings.Lines(readme.Text)))
	if lines > maxReadmeLines {
		text := fmt.Sprintf("the file has %d lines, and the limit is %d: move details to doc.go or DESIGN.md", lines, maxReadmeLines)
		all = append(all, finding{name, maxReadmeLines + 1, "readme", text})
	}
	for _, subdir := range slices.Sorted(maps.Keys(subdirs)) {
		if !strings.Contains(readme.Text, "]("+subdir+")") && !strings.Contains(readme.Text, "]("+subdir+"/") {
			text := fmt.Sprintf("%s/%s is missing: add a link to it under its subject", dir, subdir)
			all = append(all, finding{name, 1, "readme", text})
		}
	}
	return all
}

// scriptIndex describes the scripts in its directory.
const scriptIndex = ".ci/README.md"

// checkScriptIndex reports the scripts to which scriptIndex does not link.
func checkScriptIndex(tree []*source) (all []finding) {
	index := textOf(tree, scriptIndex)
	for _, s := range tree {
		if s.Dir() == path.Dir(scriptIndex) && s.Path != scriptIndex && !strings.Contains(index, "]("+path.Base(s.Path)+")") {
			all = append(all, finding{scriptIndex, 1, "readme", s.Path + " is missing: add a row with its purpose and its callers"})
		}
	}
	return all
}
