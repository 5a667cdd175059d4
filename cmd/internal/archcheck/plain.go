package main

import (
	"go/ast"
	"go/token"
	"regexp"
	"strings"
)

// plainWords are words of our own that had to be decoded; each has a term that people know.
var plainWords = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{word(`mild(er|est)?`), "default, or least harmful"},
	{word(`tame`), "low coverage"},
	{word(`mend(s|ed|ing)?`), "fix, repair"},
	{word(`slips?`), "mutant"},
	{word(`relapses?`), "regression"},
	{word(`themes?`), "preset"},
	{word(`bare (run|seed)s?`), "focused run"},
	{word(`twins?`), "case"},
	{word(`wound(s|ed)?`), "damage"},
	{word(`rot(s|ted|ten|ting)?`), "damage, decay"},
	{word(`misreads?`), "wrong read"},
	{word(`astray`), "wrong, diverged"},
	{word(`haunt(s|ed)?`), "replayed message"},
	{word(`outruns?`), "log truncated"},
	{word(`clog(s|ged)?`), "stalled link"},
	{word(`truces?`), "quiet period"},
	{word(`calm`), "quiet, without faults"},
	{word(`farewells?`), "clean stop, hand-over notice"},
	{word(`(a|no|the) finds?`), "failure"},
	{word(`(this|last|earlier|present|another|one|two|later|new) (life|lives)`), "process"},
	{word(`operator's word|word of (an|the) operator`), "order"},
	{word(`gr[oe]wn? blind|gone blind`), "regressed"},
	{word(`heirs?`), "possible successor"},
	{word(`in vain`), "without an answer, without effect"},
	{word(`seldom`), "rarely"},
	{word(`dice`), "random numbers"},
	{word(`(for|of|to|by) who (holds|reads|asks|needs|wants|has|is)`), "for a node that, a caller that"},
}

func word(expr string) *regexp.Regexp { return regexp.MustCompile(`(?i)\b(` + expr + `)\b`) }

// quotedNames are not prose: code in backticks, links, files, names with hyphens, and figures.
var quotedNames = regexp.MustCompile("`[^`]*`|\\]\\([^)]*\\)|[\\w/]+([.-]\\w+)+|\\w+=")

// phrases has the sentences in which kept schedules are written.
const phrases = "sim/internal/replay/words.go"

// checkPlain looks for plainWords in comments, pages and sentences that are printed. Names
// of the file's own code may be such words.
func checkPlain(s *source) (all []finding) {
	if s.Path == phrases {
		return nil
	}
	own := map[string]bool{}
	lines := s.prose()
	if s.AST != nil {
		ast.Inspect(s.AST, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.Ident:
				own[n.Name] = true
			case *ast.BasicLit:
				if n.Kind == token.STRING && strings.Contains(n.Value, " ") {
					lines = append(lines, proseLines(s.line(n.Pos()), n.Value)...)
				}
			}
			return true
		})
	}
	for _, line := range lines {
		text := quotedNames.ReplaceAllString(line.text, "")
		for _, w := range plainWords {
			if m := w.pattern.FindString(text); m != "" && !own[m] && !s.allowed(line.number, "words") {
				all = append(all, finding{s.Path, line.number, "words", m + ": say " + w.instead})
			}
		}
	}
	return all
}
