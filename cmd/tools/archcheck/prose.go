package main

import (
	"path"
	"strings"
)

// proseLine is one line of a comment or a document.
type proseLine struct {
	number int
	text   string
}

// prose returns every line of a Markdown file, or the comments of a Go file, Makefile, script or
// YAML file.
func (s *source) prose() (all []proseLine) {
	switch {
	case path.Ext(s.Path) == ".md", s.Path == ".ci/run":
		// All of .ci/run is checked, because that script selects tests by name.
		return proseLines(1, s.Text)
	case path.Base(s.Path) == "Makefile", s.Dir() == ".ci", path.Ext(s.Path) == ".yml", path.Ext(s.Path) == ".yaml":
		for _, line := range proseLines(1, s.Text) {
			if _, comment, ok := strings.Cut(line.text, "# "); ok {
				all = append(all, proseLine{line.number, comment})
			}
		}
		return all
	case s.AST == nil:
		return nil
	}
	for _, group := range s.AST.Comments {
		for _, c := range group.List {
			all = append(all, proseLines(s.line(c.Pos()), c.Text)...)
		}
	}
	return all
}

func proseLines(first int, text string) (all []proseLine) {
	for i, line := range strings.Split(text, "\n") {
		all = append(all, proseLine{first + i, line})
	}
	return all
}
