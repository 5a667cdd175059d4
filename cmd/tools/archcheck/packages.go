package main

import (
	"path"
	"slices"
	"strings"
)

// publicCommands are the programs that users install.
var publicCommands = []string{"cmd/arakoon", "cmd/arakoon-sim"}

// checkMainPackage reports a main package that is neither a public command, a developer tool nor internal.
func checkMainPackage(s *source) []finding {
	dir := s.Dir()
	if s.AST.Name.Name != "main" || slices.Contains(publicCommands, dir) {
		return nil
	}
	if strings.Contains(dir, "/internal/") || below(dir, "cmd/tools") || below(dir, releaseTools) {
		return nil
	}
	return s.at(s.AST.Package, "main", "%s is a main package that users would install: move it to cmd/tools", dir)
}

// checkPackageComments reports packages that have no package comment. It skips paths with an
// element that starts with "_", because the go command ignores those directories.
func checkPackageComments(tree []*source) []finding {
	documented := map[string]bool{}
	var dirs []string
	for _, s := range tree {
		if s.AST == nil || s.isTest() || strings.Contains("/"+s.Dir(), "/_") {
			continue
		}
		dir := s.Dir()
		if !slices.Contains(dirs, dir) {
			dirs = append(dirs, dir)
		}
		documented[dir] = documented[dir] || s.AST.Doc != nil
	}
	var all []finding
	for _, dir := range dirs {
		if !documented[dir] {
			all = append(all, finding{path.Join(dir, "doc.go"), 1, "doc", "the package has no package comment"})
		}
	}
	return all
}
