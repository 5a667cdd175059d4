package gogen

import (
	"fmt"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

func (g *generator) actionType(a *subset.Action) {
	g.begin(a.Name, a)
	name := exported(a.Name)
	g.comment(a.Doc)
	g.printf("type %s struct {", name)
	for _, p := range a.Parameters {
		g.field(p)
	}
	g.printf("}\n")
	g.printf("// Index implements [Action].\nfunc (%s) Index() int { return %d }\n", name, slices.Index(g.module.Actions, a))

	g.printf("// Check implements [Action].\nfunc (a %s) Check(s *State) *Rule {", name)
	for _, guard := range a.Guards {
		g.comment(guard.Text)
		g.printf("if %s && s.Ignored != Rules[%d] {\nreturn Rules[%[2]d]\n}", not(g.term(env{}, guard.Formula)), slices.Index(g.rules, guard))
	}
	g.printf("return nil\n}\n")

	g.printf("// Apply implements [Action].\nfunc (a %s) Apply(s *State) {", name)
	for _, sort := range g.quantified {
		g.eachArgument(sort, "s.Mention"+goType(sort)+"(%s)")
	}
	u := &updater{generator: g, saved: map[string]string{}}
	var writes string
	for _, update := range a.Updates {
		variable := &subset.Expr{Op: subset.Name, Symbol: update.Variable, Type: update.Variable.Type}
		writes += u.update(variable, update.Value)
	}
	g.printf("%s}\n", writes)

	g.explainGuards(a)
	for _, sort := range g.domains {
		g.domain(name, sort)
	}
}

// domain writes the method through which the action's quantifiers over a sort include its arguments.
func (g *generator) domain(receiver string, sort *subset.Type) {
	if sort.Kind == subset.Node {
		g.printf("func (a %s) nodes(s *State) NodeSet {\nnodes := s.nodes", receiver)
		g.eachArgument(sort, "nodes = nodes.With(%s)")
		g.printf("return nodes\n}\n")
		return
	}
	g.printf("func (a %s) all%s(s *State, low, high int64, holds func(int64) bool) bool {", receiver, goType(sort))
	g.eachArgument(sort, "if !holdsAround(%s, low, high, holds) {\nreturn false\n}")
	g.printf("return allMentioned(s.mentioned%s, nil, low, high, holds)\n}\n", goType(sort))
}

// eachArgument writes code that executes a statement for each value of the sort in the action's arguments.
func (g *generator) eachArgument(sort *subset.Type, statement string) {
	for _, p := range g.action.Parameters {
		g.eachValue("a."+exported(p.Name), p.Type, sort, statement)
	}
}

func (g *generator) eachValue(value string, t, sort *subset.Type, statement string) {
	if !includes(t, sort) {
		return
	}
	if t == sort {
		g.printf(statement, value)
		return
	}
	key := "_"
	if t.Key == sort {
		key = g.fresh("key")
	}
	element := "_"
	if includes(t.Elem, sort) {
		element = g.fresh("element")
	}
	switch t.Kind {
	case subset.NodeSet:
		g.printf("for %s := range %s.All() {", element, value)
	case subset.NodeSets:
		g.printf("for _, %s := range %s {", element, value)
	default:
		g.printf("for %s := range %s.All() {", strings.TrimSuffix(key+", "+element, ", _"), value)
	}
	g.eachValue(key, t.Key, sort, statement)
	g.eachValue(element, t.Elem, sort, statement)
	g.printf("}")
}

// includes reports whether a value of t can contain values of the sort.
func includes(t, sort *subset.Type) bool {
	return t != nil && (t == sort || t.Key == sort || includes(t.Elem, sort))
}

// updater translates the updates of an action. Its methods write the statements that read the state, and
// return the statements that modify it. The caller puts these last, so that all reads see the old state.
type updater struct {
	*generator
	// saved gives the local variable that holds the value of a Go expression.
	saved map[string]string
}

// update gives a value to the target, which is a variable or one of its cells.
func (u *updater) update(target, value *subset.Expr) string {
	switch {
	case same(target, value):
		return ""
	case value.Op == subset.If && value.Type.Kind == subset.Function:
		writes := fmt.Sprintf("if %s {\n%s}", u.save(value.Args[0]), u.update(target, value.Args[1]))
		if otherwise := u.update(target, value.Args[2]); otherwise != "" {
			writes += " else {\n" + otherwise + "}"
		}
		return writes + "\n"
	case value.Op == subset.Except:
		cell := &subset.Expr{Op: subset.Apply, Type: target.Type.Elem, Args: []*subset.Expr{target, value.Args[1]}}
		if same(target, value.Args[0]) {
			return u.update(cell, value.Args[2])
		}
		return u.update(target, value.Args[0]) + u.store(cell, value.Args[2])
	default:
		return u.store(target, value)
	}
}

func (u *updater) store(target, value *subset.Expr) string {
	if target.Op == subset.Name {
		return fmt.Sprintf("%s = %s\n", u.editable(target), u.save(value))
	}
	if value.Op == subset.Lambda {
		// Set would mark the new Map as shared, and the next step would have to copy it.
		return fmt.Sprintf("*%s = %s\n", u.editable(target), u.save(value))
	}
	return fmt.Sprintf("%s.Set(%s, %s)\n", u.editable(target.Args[0]), u.save(target.Args[1]), u.save(value))
}

func (u *updater) editable(target *subset.Expr) string {
	if target.Op == subset.Name {
		return u.term(env{}, target)
	}
	return fmt.Sprintf("%s.Edit(%s)", u.editable(target.Args[0]), u.save(target.Args[1]))
}

// save returns a Go expression that keeps the value of e while the state is modified.
func (u *updater) save(e *subset.Expr) string {
	text := bare(u.term(env{}, e))
	isMap := e.Type.Kind == subset.Function
	switch {
	case isMap && e.Op != subset.Lambda:
		text += ".Clone()"
	case e.Op == subset.Literal, e.Op == subset.Name && slices.Contains(u.action.Parameters, e.Symbol):
		return text
	case !isMap && u.saved[text] != "":
		return u.saved[text]
	}
	name := u.fresh("x")
	u.saved[text] = name
	u.printf("%s := %s", name, text)
	// Constants are the only source of new values besides the arguments.
	if slices.Contains(u.quantified, e.Type) && slices.ContainsFunc(u.module.Constants, e.Mentions) {
		u.printf("s.Mention%s(%s)", goType(e.Type), name)
	}
	return name
}

func same(a, b *subset.Expr) bool {
	return a.Op == b.Op && a.Symbol == b.Symbol && a.Text == b.Text && slices.EqualFunc(a.Args, b.Args, same)
}
