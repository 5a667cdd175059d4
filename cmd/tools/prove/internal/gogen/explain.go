package gogen

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// This file generates the code that explains why a formula is false. That code descends to the comparisons
// that are responsible, and passes their operands to the proved.Explanation x. It never decides a verdict.

// relations gives the words for a comparison.
var relations = map[subset.Op]string{subset.Equal: "be", subset.Unequal: "differ from", subset.Less: "be below",
	subset.AtMost: "be at most", subset.Greater: "be above", subset.AtLeast: "be at least"}

// negated gives the comparison that has the opposite result.
var negated = map[subset.Op]subset.Op{subset.Equal: subset.Unequal, subset.Unequal: subset.Equal,
	subset.Less: subset.AtLeast, subset.AtLeast: subset.Less, subset.Greater: subset.AtMost, subset.AtMost: subset.Greater}

// meanings writes the comments of the module that explanations quote.
func (g *generator) meanings() {
	g.printf("// meanings holds the comment of each constant, variable and action.\nvar meanings = map[string]string{")
	for _, s := range slices.Concat(g.module.Constants, g.module.Variables) {
		g.printf("%q: %q,", s.Name, s.Doc)
	}
	for _, a := range g.module.Actions {
		g.printf("%q: %q,", a.Name, a.Doc)
	}
	g.printf("}\n")
}

func (g *generator) explainGuards(a *subset.Action) {
	g.printf("// Explain implements [Action].\nfunc (a %s) Explain(s *State, rule *Rule, x *Explanation) {", exported(a.Name))
	for _, guard := range a.Guards {
		g.printf("if rule == Rules[%d] {\n%s}", slices.Index(g.rules, guard), g.explain(env{}, reduce(guard.Formula), true))
	}
	g.printf("}\n")
}

// explain returns the statements that explain why the formula e does not have the value want.
func (g *generator) explain(v env, e *subset.Expr, want bool) string {
	switch e.Op {
	case subset.Not:
		return g.explain(v, e.Args[0], !want)
	case subset.And, subset.Or, subset.Implies:
		return g.explainConnective(v, e, want)
	case subset.If:
		return branch(g.term(v, e.Args[0]), g.explain(v, e.Args[1], want), g.explain(v, e.Args[2], want))
	case subset.ForAll, subset.Exists:
		if want == (e.Op == subset.ForAll) {
			return g.explainCounterexample(v, e, 0)
		}
		// One value would have sufficed, so each is an alternative.
		v = v.with(e.Symbol, g.fresh(e.Symbol.Name))
		return g.loop(v, e, false, nil, returning(g.explain(v, e.Args[0], want), true)) + "\n"
	case subset.In:
		if want {
			return requirement(g.operand(v, e.Args[0]), "be in", g.operand(v, e.Args[1]))
		}
		return requirement(g.operand(v, e.Args[0]), "not be in", g.operand(v, e.Args[1]))
	default:
		if relations[e.Op] != "" {
			return g.explainComparison(v, e, want)
		}
		return requirement(g.operand(v, e), "be", fmt.Sprintf("operand{value: %t}", want))
	}
}

func (g *generator) explainConnective(v env, e *subset.Expr, want bool) string {
	wantFirst := want != (e.Op == subset.Implies)
	first := g.explain(v, e.Args[0], wantFirst)
	second := g.explain(v, e.Args[1], want)
	needsBoth := want == (e.Op == subset.And)
	switch {
	case needsBoth && wantFirst:
		return branch(not(g.term(v, e.Args[0])), first, second)
	case needsBoth:
		return branch(g.term(v, e.Args[0]), first, second)
	case e.Op == subset.Implies:
		return second + "x.premise(func() {\n" + first + "})\n"
	default:
		return first + second
	}
}

// explainCounterexample explains the first values that refute a universal quantifier, or that satisfy an
// existential one. leading is as for [generator.quantifier].
func (g *generator) explainCounterexample(v env, e *subset.Expr, leading int) string {
	body := e
	for body.Op == e.Op {
		body = body.Args[0]
	}
	found := func(inner env) string { return returning(g.explain(inner, body, e.Op == subset.ForAll), false) }
	return "_ = " + bare(g.quantifier(v, e, leading, found)) + "\n"
}

// explainComparison presents an argument of the step as the actual value, because the state is given.
// Within a quantifier, the rule is about the quantified state instead.
func (g *generator) explainComparison(v env, e *subset.Expr, want bool) string {
	op := e.Op
	if !want {
		op = negated[op]
	}
	actual, required := e.Args[0], e.Args[1]
	if g.action != nil && len(v) == 0 && slices.Contains(g.action.Parameters, required.Symbol) && mirrored[op] != "" {
		actual, required = required, actual
		op = mirrored[op]
	}
	bound := g.operand(v, required)
	if actual.Op == subset.Times && actual.Args[0].Text != "0" {
		// The module has no fractions, so it multiplies both sides instead.
		divisor := actual.Args[0]
		bound = call("x.combine", bound, `"/"`, g.operand(v, divisor), g.term(v, required)+"/"+divisor.Text)
		actual = actual.Args[1]
	}
	return requirement(g.operand(v, actual), relations[op], bound)
}

// operand returns an expression of the type proved.operand for e.
func (g *generator) operand(v env, e *subset.Expr) string {
	value := bare(g.term(v, e))
	if e.Op == subset.Plus || e.Op == subset.Minus || e.Op == subset.Times {
		return call("x.combine", g.operand(v, e.Args[0]), strconv.Quote(string(e.Op)), g.operand(v, e.Args[1]), value)
	}
	var sort string
	if e.Type.Kind == subset.Natural || e.Type.Kind == subset.Node {
		sort = e.Type.Name
	}
	var keys []string
	root := e
	for ; root.Op == subset.Apply; root = root.Args[0] {
		keys = slices.Insert(keys, 0, g.operand(v, root.Args[1]))
	}
	if root.Op != subset.Name {
		return fmt.Sprintf("operand{sort: %q, value: %s(%s)}", sort, goType(e.Type), value)
	}
	return call("x.read", append([]string{strconv.Quote(root.Symbol.Name), strconv.Quote(sort), value}, keys...)...)
}

func requirement(actual, relation, required string) string {
	return call("x.require", actual, strconv.Quote(relation), required) + "\n"
}

func branch(condition, then, otherwise string) string {
	return fmt.Sprintf("if %s {\n%s} else {\n%s}\n", bare(condition), then, otherwise)
}

// returning returns an expression that executes the statements and has the given result.
func returning(statements string, result bool) string {
	return fmt.Sprintf("func() bool {\n%sreturn %t\n}()", statements, result)
}

// reduce replaces each application of a function literal with the body of that function.
func reduce(e *subset.Expr) *subset.Expr {
	e = mapArgs(e, reduce)
	if e.Op != subset.Apply || e.Args[0].Op != subset.Lambda {
		return e
	}
	return substitute(e.Args[0].Args[0], e.Args[0].Symbol, e.Args[1])
}

func substitute(e *subset.Expr, s *subset.Symbol, value *subset.Expr) *subset.Expr {
	if isName(e, s) {
		return value
	}
	return mapArgs(e, func(arg *subset.Expr) *subset.Expr { return substitute(arg, s, value) })
}

// mapArgs returns a copy of e in which f has been applied to each operand.
func mapArgs(e *subset.Expr, f func(*subset.Expr) *subset.Expr) *subset.Expr {
	result := *e
	result.Args = nil
	for _, arg := range e.Args {
		result.Args = append(result.Args, f(arg))
	}
	return &result
}
