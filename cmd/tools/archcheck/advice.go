package main

import (
	"go/ast"
	"go/token"
	"regexp"
)

// advicePattern matches a next step for an operator, a command or a flag.
var advicePattern = regexp.MustCompile(`Next:|\barakoon [a-z]+|\betcdctl\b| --[a-z]+`)

// checkAdvice reports string literals below core that contain advice. A comment on the line above a
// declaration exempts the whole declaration, because a long text spans several lines.
func checkAdvice(s *source) (all []finding) {
	if s.isTest() || !below(s.Dir(), "core") {
		return nil
	}
	ast.Inspect(s.AST, func(n ast.Node) bool {
		switch n := n.(type) {
		case ast.Decl:
			return !s.allowed(s.line(n.Pos()), "advice")
		case *ast.BasicLit:
			if m := advicePattern.FindString(n.Value); m != "" && n.Kind == token.STRING {
				all = append(all, s.at(n.Pos(), "advice",
					"%q: return a typed reason, and explain it in kvstore/advice", m)...)
			}
		}
		return true
	})
	return all
}
