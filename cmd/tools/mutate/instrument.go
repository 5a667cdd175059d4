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

// change describes a single mutation of the sources.
type change struct {
	Number int
	File   string
	Line   int
	What   string // kind of mutation, for example "always true"
	Source string // the original code that is mutated
}

func (s *change) String() string {
	return fmt.Sprintf("%s:%d: %s: %s", s.File, s.Line, s.What, s.Source)
}

// insertion is a piece of text to insert into a file at a byte offset. Insertions at the same
// offset are sorted by their order field, so that wrappers around syntax nodes nest correctly.
// Closing text comes first, from the inside out, and then opening text, from the outside in.
type insertion struct {
	at, order int
	text      string
}

// instrumenter rewrites one file so that each possible mutation can be enabled at run time.
type instrumenter struct {
	name       string
	src        []byte
	set        *token.FileSet
	next       int             // number to assign to the next mutation
	excluded   map[string]bool // mutations that do not compile, keyed by change.String
	changes    []change
	insertions []insertion
}

// instrument returns the instrumented source and records its mutations in in.changes. Line numbers
// are preserved.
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
	return in.render(), nil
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
		in.offByOne(n)
	case *ast.BlockStmt:
		in.statements(n.List)
	case *ast.CaseClause:
		in.statements(n.Body)
	}
	return true
}

// isCondition reports whether e is a comparison or a logical AND or OR expression.
func isCondition(e ast.Expr) bool {
	b, ok := ast.Unparen(e).(*ast.BinaryExpr)
	return ok && (b.Op.Precedence() <= token.EQL.Precedence())
}

// condition adds mutations that force each operand of the condition e to true or to false.
func (in *instrumenter) condition(e ast.Expr) {
	b, binary := ast.Unparen(e).(*ast.BinaryExpr)
	if binary && (b.Op == token.LAND || b.Op == token.LOR) {
		in.condition(b.X)
		in.condition(b.Y)
		return
	}
	always := in.change(e, "always true")
	never := in.change(e, "always false")
	if always > 0 && never > 0 {
		in.around(e, fmt.Sprintf("((mutant.On(%d) || ", always), fmt.Sprintf(") && mutant.Not(%d))", never))
	}
	if binary {
		in.boundary(b)
	}
}

// boundary adds a mutation that exchanges < with <=, or > with >=.
func (in *instrumenter) boundary(b *ast.BinaryExpr) {
	equal := in.text(b.X) + " == " + in.text(b.Y)
	switch b.Op {
	case token.LSS, token.GTR:
		if n := in.change(b, "also true if equal"); n > 0 {
			in.around(b, "(", fmt.Sprintf(" || mutant.On(%d) && %s)", n, equal))
		}
	case token.LEQ, token.GEQ:
		if n := in.change(b, "false if equal"); n > 0 {
			in.around(b, "(", fmt.Sprintf(" && !(mutant.On(%d) && %s))", n, equal))
		}
	default:
	}
}

// offByOne adds a mutation that drops the constant from x + 1 or x - 1.
func (in *instrumenter) offByOne(b *ast.BinaryExpr) {
	one, ok := b.Y.(*ast.BasicLit)
	if !ok || one.Value != "1" || b.Op != token.ADD && b.Op != token.SUB {
		return
	}
	if n := in.change(b, "offset of 1 dropped"); n > 0 {
		in.around(one, fmt.Sprintf("mutant.One(%d, %s)*", n, in.text(b.X)), "")
	}
}

// statements adds a mutation that skips a statement, for each assignment, call, increment and
// decrement in list. Declarations, assignments to the blank identifier and panics are not mutated.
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
		if n := in.change(s, "statement removed"); n > 0 {
			in.around(s, fmt.Sprintf("if mutant.Not(%d) { ", n), " }")
		}
	}
}

// change records a mutation of n and returns its number. It returns 0 if the mutation is excluded
// because it does not compile.
func (in *instrumenter) change(n ast.Node, what string) int {
	source := strings.Join(strings.Fields(in.text(n)), " ")
	s := change{in.next, in.name, in.set.Position(n.Pos()).Line, what, source}
	if in.excluded[s.String()] {
		return 0
	}
	in.next++
	in.changes = append(in.changes, s)
	return s.Number
}

// around inserts text before and after the node n. It must be called for outer nodes before inner
// ones.
func (in *instrumenter) around(n ast.Node, before, after string) {
	k := len(in.insertions) + 1
	in.insert(in.offset(n.Pos()), k, before)
	in.insert(in.offset(n.End()), -k, after)
}

func (in *instrumenter) insert(at, order int, text string) {
	in.insertions = append(in.insertions, insertion{at, order, text})
}

func (in *instrumenter) offset(p token.Pos) int { return in.set.Position(p).Offset }

func (in *instrumenter) text(n ast.Node) string {
	return string(in.src[in.offset(n.Pos()):in.offset(n.End())])
}

func (in *instrumenter) render() []byte {
	slices.SortFunc(in.insertions, func(a, b insertion) int { return cmp.Or(a.at-b.at, a.order-b.order) })
	var out bytes.Buffer
	done := 0
	for _, i := range in.insertions {
		out.Write(in.src[done:i.at])
		out.WriteString(i.text)
		done = i.at
	}
	out.Write(in.src[done:])
	return out.Bytes()
}
