package main

import (
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"strings"
)

// Comments and documents cite files, tests, models of the spec and headings. Each must be
// in the repository: a reader who doesn't find it has lost the reason that it was to give.
var citations = []struct {
	pattern *regexp.Regexp // its first group is what is cited
	leads   func(c *cited, from *source, what string) bool
}{
	{regexp.MustCompile(`([\w./-]*[a-zA-Z]\w*\.(?:go|md|tla|cfg|schedule))\b`), (*cited).file},
	{regexp.MustCompile(`\b(Test[A-Z]\w*)`), (*cited).test},
	{regexp.MustCompile(`\b([A-Z]{0,2}MUT_\w+)`), (*cited).model},
	{regexp.MustCompile(`\]\(([^)\s]+)\)`), (*cited).link},
	{regexp.MustCompile(`(?:^|[\s"(\x60])(?:\./)?((?:cmd|core|docs|kvstore|model|realnet|sim)(?:/[a-z][\w-]*)+)(?:$|[^\w/.*-]|[./](?:$|\W))`), (*cited).path},
	// A make target counts as cited in quotes, in backquotes, or at the start of an indented line.
	{regexp.MustCompile(`(?:["\x60]|^(?://\t| {4}|\$ )(?:\$ )?)make ([a-z][a-z0-9-]*)`), (*cited).target},
	// Numbers of lists that aren't here, such as the chapters of a design.
	{regexp.MustCompile(`\b((?:DESIGN|FAULTS|PRACTICE) \d[\d.]*|[KM]\d{1,3})\b`), nowhere},
}

// cited is what the repository has that can be cited.
type cited struct {
	files map[string]bool // by path, by name, and by name without ending
	tests string          // all names, each after a space
	texts map[string]*source
}

func newCited(root string, tree []*source) (*cited, error) {
	c := &cited{files: map[string]bool{}, texts: map[string]*source{}}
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
		c.files[filepath.ToSlash(rel)], c.files[d.Name()] = true, true
		c.files[strings.TrimSuffix(d.Name(), path.Ext(name))] = true
		return err
	})
}

// file is true of NAME.cfg and _test.go, which stand for many, of what is built, and of the files of
// shop, the module that a reader of the documents writes.
func (c *cited) file(from *source, what string) bool {
	name := strings.TrimSuffix(path.Base(what), path.Ext(what))
	return c.files[what] || c.files[path.Join(from.Dir(), what)] ||
		name == strings.ToUpper(name) || name[0] == '_' || strings.HasPrefix(what, "bin/") || strings.HasPrefix(what, "sim-out/") ||
		strings.HasPrefix(what, "shop/")
}

// test takes the beginning of a name, too: what follows may be left out.
func (c *cited) test(_ *source, what string) bool {
	return what == "TestAndSet" || strings.Contains(c.tests, " "+what) // a verb of clients
}

func (c *cited) model(_ *source, what string) bool { return c.files[what] }

// path reports whether a path from the root of the repository exists.
func (c *cited) path(_ *source, what string) bool { return c.files[what] }

// target reports whether the Makefile defines a target.
func (c *cited) target(_ *source, what string) bool {
	makefile := c.texts["Makefile"]
	return makefile != nil && strings.Contains(makefile.Text, "\n"+what+":")
}

func nowhere(*cited, *source, string) bool { return false }

// link leads to a file, a folder, or a heading.
func (c *cited) link(from *source, what string) bool {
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

// headings returns the anchors of a page, as GitHub makes them.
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

// checkCitations returns the citations that lead nowhere.
func (c *cited) checkCitations(s *source) (dead []finding) {
	for _, line := range s.prose() {
		for _, kind := range citations {
			for _, m := range kind.pattern.FindAllStringSubmatch(line.text, -1) {
				if !kind.leads(c, s, m[1]) && !s.allowed(line.number, "citations") {
					dead = append(dead, finding{s.Path, line.number, "citations", m[1] + " isn't in the repository: say the reason itself"})
				}
			}
		}
	}
	return dead
}
