package main

import (
	"bytes"
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strings"
)

// change is one small change of the sources.
type change struct {
	Number int
	File   string
	Line   int
	What   string // what is wrong then
	Source string // the code that it is about
}

func (s *change) String() string {
	return fmt.Sprintf("%s:%d: %s: %s", s.File, s.Line, s.What, s.Source)
}

// insertion is text that goes in front of an offset of a file. Of several at one
// offset, what closes comes before what opens, inner closings before outer ones and
// outer openings before inner ones.
type insertion struct {
	at, order int
	text      string
}

// instrumenter writes the switches of all changes into one file.
type instrumenter struct {
	name    string
	src     []byte
	set     *token.FileSet
	next    int             // number of the next change
	leave   map[string]bool // what can't be compiled, by change.String
	changes []change
	into    []insertion
}

// instrument returns the file with its switches, and the changes they make. The lines
// stay where they are.
func (in *instrumenter) instrument() ([]byte, error) {
	in.set = token.NewFileSet()
	file, err := parser.ParseFile(in.set, in.name, in.src, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil && f.Name.Name != "String" {
			ast.Inspect(f.Body, in.visit)
		}
	}
	if len(in.changes) == 0 {
		return in.src, nil
	}
	in.insert(in.offset(file.Name.End()), 0, `; import "`+modulePath+`/sim/mutants/mutant"`)
	return in.written(), nil
}

func (in *instrumenter) visit(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt:
		in.condition(n.Cond)
	case *ast.SwitchStmt:
		if n.Tag == nil {
			for _, c := range n.Body.List {
				for _, e := range c.(*ast.CaseClause).List {
					in.condition(e)
				}
			}
		}
	case *ast.ReturnStmt:
		for _, e := range n.Results {
			if isCondition(e) {
				in.condition(e)
			}
		}
	case *ast.BinaryExpr:
		in.step(n)
	case *ast.BlockStmt:
		in.statements(n.List)
	case *ast.CaseClause:
		in.statements(n.Body)
	}
	return true
}

// isCondition reports whether an expression is a bool by its operator.
func isCondition(e ast.Expr) bool {
	b, ok := ast.Unparen(e).(*ast.BinaryExpr)
	return ok && (b.Op.Precedence() <= token.EQL.Precedence())
}

// condition makes each part of a condition always true, or never.
func (in *instrumenter) condition(e ast.Expr) {
	b, binary := ast.Unparen(e).(*ast.BinaryExpr)
	if binary && (b.Op == token.LAND || b.Op == token.LOR) {
		in.condition(b.X)
		in.condition(b.Y)
		return
	}
	if always, never := in.change(e, "always true"), in.change(e, "never true"); always > 0 && never > 0 {
		in.around(e, fmt.Sprintf("((mutant.On(%d) || ", always), fmt.Sprintf(") && mutant.Not(%d))", never))
	}
	if binary {
		in.bound(b)
	}
}

// bound takes < for <=, and the like.
func (in *instrumenter) bound(b *ast.BinaryExpr) {
	equal := in.text(b.X) + " == " + in.text(b.Y)
	switch b.Op {
	case token.LSS, token.GTR:
		if n := in.change(b, "true for equals, too"); n > 0 {
			in.around(b, "(", fmt.Sprintf(" || mutant.On(%d) && %s)", n, equal))
		}
	case token.LEQ, token.GEQ:
		if n := in.change(b, "not for equals"); n > 0 {
			in.around(b, "(", fmt.Sprintf(" && !(mutant.On(%d) && %s))", n, equal))
		}
	default:
	}
}

// step forgets a + 1 or - 1.
func (in *instrumenter) step(b *ast.BinaryExpr) {
	one, ok := b.Y.(*ast.BasicLit)
	if !ok || one.Value != "1" || b.Op != token.ADD && b.Op != token.SUB {
		return
	}
	if n := in.change(b, "without the 1"); n > 0 {
		in.around(one, fmt.Sprintf("mutant.One(%d, %s)*", n, in.text(b.X)), "")
	}
}

// statements leaves out one that only has an effect.
func (in *instrumenter) statements(list []ast.Stmt) {
	for _, s := range list {
		switch s := s.(type) {
		case *ast.AssignStmt:
			if s.Tok == token.DEFINE || in.text(s.Lhs[0]) == "_" {
				continue
			}
		case *ast.ExprStmt:
			if strings.HasPrefix(in.text(s), "panic(") {
				continue
			}
		case *ast.IncDecStmt:
		default:
			continue
		}
		if n := in.change(s, "left out"); n > 0 {
			in.around(s, fmt.Sprintf("if mutant.Not(%d) { ", n), " }")
		}
	}
}

// change notes one and returns its number, 0 if it can't be compiled.
func (in *instrumenter) change(n ast.Node, what string) int {
	source := strings.Join(strings.Fields(in.text(n)), " ")
	s := change{in.next, in.name, in.set.Position(n.Pos()).Line, what, source}
	if in.leave[s.String()] {
		return 0
	}
	in.next++
	in.changes = append(in.changes, s)
	return s.Number
}

// around puts text before and behind a node. Outer nodes are visited first.
func (in *instrumenter) around(n ast.Node, before, behind string) {
	k := len(in.into) + 1
	in.insert(in.offset(n.Pos()), k, before)
	in.insert(in.offset(n.End()), -k, behind)
}

func (in *instrumenter) insert(at, order int, text string) {
	in.into = append(in.into, insertion{at, order, text})
}

func (in *instrumenter) offset(p token.Pos) int { return in.set.Position(p).Offset }

func (in *instrumenter) text(n ast.Node) string {
	return string(in.src[in.offset(n.Pos()):in.offset(n.End())])
}

func (in *instrumenter) written() []byte {
	slices.SortFunc(in.into, func(a, b insertion) int { return cmp.Or(a.at-b.at, a.order-b.order) })
	var out bytes.Buffer
	done := 0
	for _, i := range in.into {
		out.Write(in.src[done:i.at])
		out.WriteString(i.text)
		done = i.at
	}
	out.Write(in.src[done:])
	return out.Bytes()
}
