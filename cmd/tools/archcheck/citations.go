package main

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// citations lists the kinds of references that comments and documents may contain, such as file
// names, test names, TLA+ models, rules of the proof and links. The target of every reference must exist in the
// repository, because readers cannot follow a stale reference.
var citations = []struct {
	pattern *regexp.Regexp // the first capture group is the reference
	exists  func(c *repoIndex, from *source, what string) bool
}{
	{regexp.MustCompile(`([\w./-]*[a-zA-Z]\w*\.(?:go|md|tla|cfg|schedule))\b`), (*repoIndex).file},
	{regexp.MustCompile(`\b(Test[A-Z]\w*)`), (*repoIndex).test},
	{regexp.MustCompile(`\b(TLog[A-Z]\w*/[a-z][a-z0-9-]*)`), (*repoIndex).model},
	{regexp.MustCompile(`\bTLogProof rules? ([a-z][a-z-]*(?: and [a-z]+-[a-z-]+)?)`), (*repoIndex).rules},
	{regexp.MustCompile(`\]\(([^)\s]+)\)`), (*repoIndex).link},
	{regexp.MustCompile(`(?:^|[\s"(\x60])(?:\./)?((?:cmd|core|docs|kvstore|model|realnet|sim)(?:/[a-z][\w-]*)+)(?:$|[^\w/.*-]|[./](?:$|\W))`), (*repoIndex).path},
	// A make target counts as cited in quotes, in backquotes, or at the start of an indented line.
	{regexp.MustCompile(`(?:["\x60]|^(?://\t| {4}|\$ )(?:\$ )?)make ([a-z][a-z0-9-]*)`), (*repoIndex).target},
	// Section and item numbers that refer to documents outside the repository are always reported.
	{regexp.MustCompile(`\b((?:DESIGN|FAULTS|PRACTICE) \d[\d.]*|[KM]\d{1,3})\b`), neverExists},
}

// repoIndex indexes the files, tests and documents that a citation may refer to.
type repoIndex struct {
	files map[string]bool // keyed by path and by base name
	tests string          // names of all tests, each preceded by a space
	proof string          // text of tla/TLogProof.tla
	texts map[string]*source
}

func newRepoIndex(root string, tree []*source) (*repoIndex, error) {
	proof, err := os.ReadFile(filepath.Join(root, "tla", "TLogProof.tla"))
	if err != nil {
		return nil, err
	}
	c := &repoIndex{files: map[string]bool{}, proof: string(proof), texts: map[string]*source{}}
	declared := regexp.MustCompile(`(?m)^func (Test\w+)`)
	for _, s := range tree {
		c.texts[s.Path] = s
		for _, m := range declared.FindAllStringSubmatch(s.Text, -1) {
			c.tests += " " + m[1]
		}
	}
	return c, filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "bin") {
			return filepath.SkipDir
		}
		rel, err := filepath.Rel(root, name)
		c.files[filepath.ToSlash(rel)] = true
		c.files[d.Name()] = true
		return err
	})
}

// file reports whether the cited file exists. It also accepts placeholders such as NAME.cfg and
// _test.go, build outputs, and files in shop, the example module that readers of the guides create.
func (c *repoIndex) file(from *source, what string) bool {
	name := strings.TrimSuffix(path.Base(what), path.Ext(what))
	return c.files[what] || c.files[path.Join(from.Dir(), what)] ||
		name == strings.ToUpper(name) || name[0] == '_' || strings.HasPrefix(what, "bin/") || strings.HasPrefix(what, "sim-out/") ||
		strings.HasPrefix(what, "shop/")
}

// test reports whether the cited name is the name of a test or a prefix of one.
func (c *repoIndex) test(_ *source, what string) bool {
	return what == "TestAndSet" || strings.Contains(c.tests, " "+what) // TestAndSet is a client operation, not a test
}

func (c *repoIndex) model(_ *source, what string) bool { return c.files["tla/models/"+what+".cfg"] }

// rules reports whether the proved module has the cited rules, whose names are separated by "and".
func (c *repoIndex) rules(_ *source, what string) bool {
	for name := range strings.SplitSeq(what, " and ") {
		if !regexp.MustCompile(`Rule (?:[a-z-]+, )*` + name + `[,:]`).MatchString(c.proof) {
			return false
		}
	}
	return true
}

// path reports whether a path from the root of the repository exists.
func (c *repoIndex) path(_ *source, what string) bool { return c.files[what] }

// target reports whether the Makefile defines a target.
func (c *repoIndex) target(_ *source, what string) bool {
	makefile := c.texts["Makefile"]
	return makefile != nil && strings.Contains(makefile.Text, "\n"+what+":")
}

func neverExists(*repoIndex, *source, string) bool { return false }

// link reports whether a Markdown link points to an existing file, directory or heading. External
// URLs are not checked.
func (c *repoIndex) link(from *source, what string) bool {
	if strings.Contains(what, "://") {
		return true
	}
	name, heading, _ := strings.Cut(what, "#")
	page := from.Path
	if name != "" {
		page = path.Join(from.Dir(), name)
	}
	return c.files[page] && (heading == "" || c.texts[page] != nil && headings(c.texts[page].Text)[heading])
}

var notInAnchors = regexp.MustCompile(`[^\w -]`)

// headings returns the set of anchors that GitHub generates for the headings of a Markdown
// document.
func headings(text string) map[string]bool {
	all := map[string]bool{}
	for line := range strings.Lines(text) {
		if title := strings.TrimLeft(line, "#"); title != line {
			title = notInAnchors.ReplaceAllString(strings.ToLower(strings.TrimSpace(title)), "")
			all[strings.ReplaceAll(title, " ", "-")] = true
		}
	}
	return all
}

// checkCitations reports the references in s whose targets do not exist.
func (c *repoIndex) checkCitations(s *source) (dead []finding) {
	for _, line := range s.prose() {
		for _, kind := range citations {
			for _, m := range kind.pattern.FindAllStringSubmatch(line.text, -1) {
				if !kind.exists(c, s, m[1]) && !s.allowed(line.number, "citations") {
					dead = append(dead, finding{s.Path, line.number, "citations", m[1] + " does not exist in the repository: update the reference, or replace it with an explanation"})
				}
			}
		}
	}
	return dead
}
