// Package gogen translates a TLA+ module into the file module.go of package model/proved. The generated
// code relies on the hand-written files of that package, whose comment describes how quantifiers over
// infinite sorts are evaluated.
//
// # Reading order
//
//	gogen.go    declarations
//	action.go   actions
//	expr.go     expressions
//	lambda.go   expressions that build a Map
//	explain.go  the code that explains why a formula is false
package gogen

import (
	"fmt"
	"go/format"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// Generate returns the formatted Go source for m. It returns an error if m contains a construct that
// cannot be executed, such as a function with infinitely many values other than 0 and FALSE.
func Generate(m *subset.Module) (source []byte, err error) {
	g := &generator{module: m}
	defer func() {
		switch p := recover().(type) {
		case nil:
		case rejection:
			err = fmt.Errorf("cannot translate %s to Go: %s", g.definition, p)
		default:
			panic(p)
		}
	}()
	g.findQuantifiedSorts()
	g.printf("// Code generated from %s.tla by \"go run ./cmd/tools/prove --generate\". DO NOT EDIT.\n", m.Name)
	g.printf("package proved\n")
	g.sorts()
	g.constants()
	g.state()
	g.checkInit()
	g.actionList()
	g.ruleList()
	g.meanings()
	for _, a := range m.Actions {
		g.actionType(a)
	}
	g.properties("Invariants", "lists the conjuncts of the inductive invariant.", m.Invariants)
	g.properties("Theorems", "lists the theorems.", m.Theorems)
	return format.Source([]byte(g.out.String()))
}

type generator struct {
	module *subset.Module
	out    strings.Builder
	// quantified lists the sorts over which a quantifier ranges.
	quantified []*subset.Type
	// rules lists the guards in the order of the generated variable Rules.
	rules []*subset.Rule

	// The remaining fields describe the definition that is being translated.
	definition string
	// action is nil in a property.
	action *subset.Action
	// locals holds the Go names that are in use.
	locals map[string]bool
	// domains lists the sorts for which the action needs a method that includes its arguments.
	domains []*subset.Type
}

// rejection is the value of the panic with which the generator abandons a module.
type rejection string

func reject(format string, args ...any) { panic(rejection(fmt.Sprintf(format, args...))) }

func (g *generator) begin(definition string, action *subset.Action) {
	g.definition = definition
	g.action = action
	g.locals = map[string]bool{}
	g.domains = nil
}

// printf writes a line.
func (g *generator) printf(format string, args ...any) { fmt.Fprintf(&g.out, format+"\n", args...) }

// comment writes text as a comment with lines of limited length.
func (g *generator) comment(text string) {
	line := ""
	for word := range strings.FieldsSeq(text) {
		if line != "" && len(line)+len(word) > 96 {
			g.printf("//%s", line)
			line = ""
		}
		line += " " + word
	}
	if line != "" {
		g.printf("//%s", line)
	}
}

// fresh returns an unused local name. It ends in a number, so it hides no name of the package.
func (g *generator) fresh(prefix string) string {
	for number := 1; ; number++ {
		name := prefix + strconv.Itoa(number)
		if !g.locals[name] {
			g.locals[name] = true
			return name
		}
	}
}

func exported(name string) string { return strings.ToUpper(name[:1]) + name[1:] }

func goType(t *subset.Type) string {
	switch t.Kind {
	case subset.Boolean:
		return "bool"
	case subset.Natural, subset.Node:
		return exported(t.Name)
	case subset.NodeSet:
		return "NodeSet"
	case subset.NodeSets:
		return "[]NodeSet"
	case subset.Function:
		if t.Elem.Kind == subset.NodeSets {
			reject("only a constant can have the type %s", t)
		}
		return "Map[" + goType(t.Elem) + "]"
	default:
		return "int64"
	}
}

func (g *generator) findQuantifiedSorts() {
	found := map[*subset.Type]bool{}
	var visit func(e *subset.Expr)
	visit = func(e *subset.Expr) {
		if (e.Op == subset.ForAll || e.Op == subset.Exists) && len(e.Args) == 1 {
			found[e.Symbol.Type] = true
		}
		for _, arg := range e.Args {
			visit(arg)
		}
	}
	for _, a := range g.module.Actions {
		for _, guard := range a.Guards {
			visit(guard.Formula)
		}
		for _, u := range a.Updates {
			visit(u.Value)
		}
	}
	for _, p := range slices.Concat(g.module.Invariants, g.module.Theorems) {
		visit(p.Formula)
	}
	for _, sort := range g.module.Sorts {
		if found[sort] {
			g.quantified = append(g.quantified, sort)
		}
	}
}

func (g *generator) sorts() {
	g.printf("// These are the sorts of the module.\ntype (")
	for _, sort := range g.module.Sorts {
		g.printf("%s = int64", goType(sort))
	}
	g.printf(")\n")
	g.comment("Focus restricts the leading universally quantified variables of a property to the given values. " +
		"A nil slice does not restrict its sort, and inner quantifiers are never restricted.")
	g.printf("type Focus struct {")
	for _, sort := range g.quantified {
		g.printf("%s []%[1]s", goType(sort))
	}
	g.printf("}\n")
}

func (g *generator) constants() {
	g.comment("Constants supplies the constants of the module. Each method must accept any arguments, including 0 " +
		"and values that no step has used. This package does not modify the returned slices.")
	g.printf("type Constants interface {")
	for _, c := range g.module.Constants {
		var keys []string
		result := c.Type
		for ; result.Kind == subset.Function; result = result.Elem {
			keys = append(keys, goType(result.Key))
		}
		g.comment(c.Doc)
		g.printf("%s(%s) %s", exported(c.Name), strings.Join(keys, ", "), goType(result))
	}
	g.printf("}\n")
}

func (g *generator) field(s *subset.Symbol) {
	var note string
	if s.Type.Kind == subset.Function {
		note = " // " + s.Type.String()
	}
	g.comment(s.Doc)
	g.printf("%s %s%s", exported(s.Name), goType(s.Type), note)
}

func (g *generator) state() {
	naturals := slices.DeleteFunc(slices.Clone(g.quantified), func(t *subset.Type) bool { return t.Kind != subset.Natural })
	g.comment("State holds the variables of the module. It must be copied with Clone or CopyTo, " +
		"and it is not safe for concurrent modification.")
	g.printf("type State struct {")
	g.printf("// Constants may be replaced, for example in a clone.\nConstants Constants")
	g.printf("// Ignored is a guard that Check skips, or nil.\nIgnored *Rule\n")
	for _, v := range g.module.Variables {
		g.field(v)
	}
	g.printf("\nnodes NodeSet")
	for _, sort := range naturals {
		g.printf("mentioned%s Map[bool]", goType(sort))
	}
	g.printf("}\n\nfunc (s *State) share() {")
	for _, v := range g.module.Variables {
		if v.Type.Kind == subset.Function {
			g.printf("s.%s.share()", exported(v.Name))
		}
	}
	for _, sort := range naturals {
		g.printf("s.mentioned%s.share()", goType(sort))
	}
	g.printf("}\n")
	for _, sort := range naturals {
		g.printf("// Mention%s adds a value to those that quantifiers over %[1]s visit.", goType(sort))
		g.printf("func (s *State) Mention%s(value %[1]s) { s.mentioned%[1]s.Set(value, true) }\n", goType(sort))
	}
}

// checkInit verifies that the zero State is the initial state.
func (g *generator) checkInit() {
	g.begin("Init", nil)
	for _, u := range g.module.Init.Updates {
		if _, finite := g.support(u.Value, nil); !finite {
			reject("%s must be 0 or FALSE everywhere", u.Variable.Name)
		}
	}
}

func (g *generator) actionList() {
	g.printf("// ActionNames lists the names of the actions in the module. It must not be modified.\nvar ActionNames = [...]string{")
	for _, a := range g.module.Actions {
		g.printf("%q,", a.Name)
	}
	g.printf("}\n")
}

func (g *generator) ruleList() {
	g.printf("// Rules lists the guards of all actions. It must not be modified.\nvar Rules = []*Rule{")
	for _, a := range g.module.Actions {
		for _, guard := range a.Guards {
			g.printf("%d: {Action: %q, Names: %#v, Text: %q},", len(g.rules), a.Name, guard.Names, guard.Text)
			g.rules = append(g.rules, guard)
		}
	}
	g.printf("}\n")
}

func (g *generator) properties(name, doc string, properties []*subset.Property) {
	g.printf("// %s %s\nvar %[1]s = []Property{", name, doc)
	for _, p := range properties {
		g.begin(p.Name, nil)
		var variables []string
		for _, v := range g.module.Variables {
			if p.Formula.Mentions(v) {
				variables = append(variables, v.Name)
			}
		}
		g.printf("{\nName: %q,\nDoc: %q,\nVariables: %#v,", p.Name, p.Doc, variables)
		var holds, explanation string
		if leading, _ := p.Formula.Universal(); len(leading) > 0 {
			holds = g.quantifier(env{}, p.Formula, len(leading), nil)
			explanation = g.explainCounterexample(env{}, reduce(p.Formula), len(leading))
		} else {
			holds = g.term(env{}, p.Formula)
			explanation = g.explain(env{}, reduce(p.Formula), true)
		}
		g.printf("Holds: func(s *State, f *Focus) bool {\nreturn %s\n},", bare(holds))
		g.printf("Explain: func(s *State, f *Focus, x *Explanation) {\n%s},\n},", explanation)
	}
	g.printf("}\n")
}
