package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// modulePath is the import path prefix of the packages in this repository.
const modulePath = "github.com/openvstorage/arakoon-go"

// finding is a violation of a rule at a specific line of a file.
type finding struct {
	Path string
	Line int
	Rule string
	Text string
}

func (f finding) String() string {
	return fmt.Sprintf("%s:%d: %s: %s", f.Path, f.Line, f.Rule, f.Text)
}

// source is a text file in the repository. AST is nil unless it is a Go file.
type source struct {
	Path string // slash-separated path relative to the repository root
	Text string
	Fset *token.FileSet
	AST  *ast.File
	Info *types.Info // nil if the file was not type-checked, for example a test file
}

// Dir returns the directory of the file relative to the repository root, or "." for the root
// itself.
func (s *source) Dir() string { return path.Dir(s.Path) }

func (s *source) isTest() bool { return strings.HasSuffix(s.Path, "_test.go") }

func (s *source) line(p token.Pos) int { return s.Fset.Position(p).Line }

// at returns a finding for position p, or nil if an archcheck:allow comment exempts that line from
// the rule.
func (s *source) at(p token.Pos, rule, format string, args ...any) []finding {
	line := s.line(p)
	if s.allowed(line, rule) {
		return nil
	}
	return []finding{{s.Path, line, rule, fmt.Sprintf(format, args...)}}
}

// allowed reports whether the given line or the line above has an archcheck:allow comment for the
// rule.
func (s *source) allowed(line int, rule string) bool {
	mark := "//archcheck:allow " + rule + " because "
	lines := strings.Split(s.Text, "\n")
	for n := line - 1; n <= line; n++ {
		if n >= 1 && n <= len(lines) && strings.Contains(lines[n-1], mark) {
			return true
		}
	}
	return false
}

// skippedDirs lists the names of directories that are not checked, because they contain generated
// files or test data.
var skippedDirs = map[string]bool{".git": true, "bin": true, "testdata": true, "demo-data": true, "sim-out": true}

const (
	// e2eTests contains the end-to-end suites.
	e2eTests = "cmd/e2e"
	// etcdTests is the directory of the etcd compatibility tests. It is a separate module that
	// imports and cites other projects, so only the check for forbidden words applies to it.
	etcdTests = e2eTests + "/etcd"
	// libraryTests is the directory of the tests of other libraries under the simulator. It is a separate module
	// that gets the same exemptions as etcdTests.
	libraryTests = etcdSim + "/libraries"
	// releaseTools is the directory of a separate module that pins the versions of the release
	// tools.
	releaseTools = "docs/deploy/tools"
)

func testsOtherProjects(dir string) bool { return below(dir, etcdTests) || below(dir, libraryTests) }

// loadTree reads all text files below root and parses the Go files.
func loadTree(root string) ([]*source, error) {
	var tree []*source
	fset := token.NewFileSet()
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && name != root && skippedDirs[d.Name()]:
			return filepath.SkipDir
		case d.IsDir() || !isText(name):
			return nil
		}
		text, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, name)
		if err != nil {
			return err
		}
		s, err := newSource(fset, filepath.ToSlash(rel), string(text))
		tree = append(tree, s)
		return err
	})
	return tree, err
}

// newSource returns a source for the named file, and parses the text if it is a Go file.
func newSource(fset *token.FileSet, name, text string) (*source, error) {
	s := &source{Path: name, Text: text, Fset: fset}
	if !strings.HasSuffix(name, ".go") {
		return s, nil
	}
	var err error
	s.AST, err = parser.ParseFile(fset, name, text, parser.ParseComments|parser.SkipObjectResolution)
	return s, err
}

// textOf returns the text of the named file, or "" if the tree has no such file.
func textOf(tree []*source, name string) string {
	for _, s := range tree {
		if s.Path == name {
			return s.Text
		}
	}
	return ""
}

func isText(name string) bool {
	switch filepath.Ext(name) {
	case ".go", ".md", ".tla", ".cfg", ".ini", ".sh", ".mod", ".txt", ".yml", ".yaml":
		return true
	}
	base := filepath.Base(name)
	return base == "Makefile" || filepath.Base(filepath.Dir(name)) == ".ci"
}

// checkTree checks the repository at root against all rules and returns the findings sorted by file
// and line.
func checkTree(root string) ([]finding, error) {
	tree, err := loadTree(root)
	if err != nil {
		return nil, err
	}
	if err := addTypes(root, tree); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(root)
	if err != nil {
		return nil, err
	}
	ignored, err := os.ReadFile(filepath.Join(root, ".gitignore"))
	if err != nil {
		return nil, err
	}
	all := checkTop(entries, strings.Fields(string(ignored)))
	for _, s := range tree {
		all = append(all, checkSource(s)...)
	}
	all = append(all, checkPackageComments(tree)...)
	all = append(all, checkReadingOrders(tree)...)
	for _, dir := range codeDirs {
		all = append(all, checkReadme(dir, tree)...)
	}
	all = append(all, checkScriptIndex(tree)...)
	all = append(all, checkLimitRows(tree)...)
	all = append(all, checkBugCounts(tree)...)
	c, err := newRepoIndex(root, tree)
	if err != nil {
		return nil, err
	}
	for _, s := range tree {
		if !testsOtherProjects(s.Dir()) {
			all = append(all, c.checkCitations(s)...)
		}
	}
	slices.SortFunc(all, func(a, b finding) int {
		if c := strings.Compare(a.Path, b.Path); c != 0 {
			return c
		}
		return a.Line - b.Line
	})
	return all, nil
}

// topLevel lists the entries that are allowed in the repository root, in addition to names that
// start with a dot.
var topLevel = []string{"LICENSE", "Makefile", "README.md", "cmd", "core", "docs", "go.mod", "go.sum", "kvstore", "model", "realnet", "sim", "tla"}

// checkTop reports unexpected entries in the repository root, unless they match one of the
// .gitignore patterns in ignored.
func checkTop(entries []fs.DirEntry, ignored []string) (all []finding) {
	for _, e := range entries {
		name := e.Name()
		passes := func(pattern string) bool { ok, _ := path.Match(strings.Trim(pattern, "/"), name); return ok }
		if name[0] != '.' && !slices.Contains(topLevel, name) && !slices.ContainsFunc(ignored, passes) {
			all = append(all, finding{Path: name, Line: 1, Rule: "top level", Text: "unexpected entry in the repository root: move it to a subdirectory or remove it"})
		}
	}
	return all
}

// checkSource runs the rules that apply to a single file.
func checkSource(s *source) []finding {
	all := checkWords(s)
	if s.AST == nil || testsOtherProjects(s.Dir()) {
		return all
	}
	all = append(all, checkReservedWords(s)...)
	all = append(all, checkImports(s)...)
	all = append(all, checkMainPackage(s)...)
	all = append(all, checkAdvice(s)...)
	all = append(all, checkRareHook(s)...)
	all = append(all, checkCommandBans(s)...)
	return append(all, checkBans(s)...)
}
