package gogen

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// env gives the Go expression that stands for each bound variable.
type env map[*subset.Symbol]string

func (v env) with(s *subset.Symbol, text string) env {
	inner := maps.Clone(v)
	inner[s] = text
	return inner
}

var operators = map[subset.Op]string{subset.Equal: "==", subset.Unequal: "!=", subset.Less: "<", subset.AtMost: "<=",
	subset.Greater: ">", subset.AtLeast: ">=", subset.Plus: "+", subset.Minus: "-", subset.Times: "*", subset.Or: "||"}

// term translates e[keys[0]][keys[1]] and so on. The result can be used as an operand, because a binary
// expression is enclosed in parentheses.
func (g *generator) term(v env, e *subset.Expr, keys ...string) string {
	switch e.Op {
	case subset.Literal:
		return strings.ToLower(e.Text)
	case subset.Name:
		return g.name(v, e.Symbol, keys)
	case subset.Apply:
		return g.term(v, e.Args[0], slices.Concat([]string{g.term(v, e.Args[1])}, keys)...)
	case subset.Lambda:
		if len(keys) == 0 {
			return g.lambda(v, e)
		}
		return g.term(v.with(e.Symbol, keys[0]), e.Args[0], keys[1:]...)
	case subset.Except:
		if len(keys) == 0 {
			reject("this EXCEPT would copy a whole function. Next: make it the new value of a variable or of a cell")
		}
		condition := "(" + keys[0] + " == " + g.term(v, e.Args[1]) + ")"
		return choice(e.Type, keys, condition, g.term(v, e.Args[2], keys[1:]...), g.term(v, e.Args[0], keys...))
	case subset.If:
		return g.conditional(v, e, keys)
	case subset.ForAll, subset.Exists:
		return g.quantifier(v, e, 0, nil)
	case subset.Not:
		return not(g.term(v, e.Args[0]))
	case subset.And:
		return g.conjunction(v, conjuncts(e))
	case subset.Implies:
		return "(" + not(g.term(v, e.Args[0])) + " || " + g.term(v, e.Args[1]) + ")"
	case subset.In:
		if e.Args[1].Type.Kind == subset.NodeSets {
			return call("contains", g.term(v, e.Args[1]), g.term(v, e.Args[0]))
		}
		return call(g.term(v, e.Args[1])+".Has", g.term(v, e.Args[0]))
	default:
		if operators[e.Op] == "" {
			reject("the operator %s is not supported", e.Op)
		}
		return "(" + g.term(v, e.Args[0]) + " " + operators[e.Op] + " " + g.term(v, e.Args[1]) + ")"
	}
}

func (g *generator) name(v env, s *subset.Symbol, keys []string) string {
	text, bound := v[s]
	switch {
	case bound:
	case slices.Contains(g.module.Constants, s):
		if applied(s.Type, keys).Kind == subset.Function {
			reject("the constant %s must be applied to all its arguments", s.Name)
		}
		return call("s.Constants."+exported(s.Name), keys...)
	case slices.Contains(g.module.Variables, s):
		text = "s." + exported(s.Name)
	default:
		text = "a." + exported(s.Name)
	}
	for _, key := range keys {
		text = call(text+".At", key)
	}
	return text
}

// applied returns the type that results from applying a value of t to the keys.
func applied(t *subset.Type, keys []string) *subset.Type {
	for range keys {
		t = t.Elem
	}
	return t
}

func (g *generator) conditional(v env, e *subset.Expr, keys []string) string {
	condition := e.Args[0]
	then := g.term(v, e.Args[1], keys...)
	otherwise := g.term(v, e.Args[2], keys...)
	if condition.Op == subset.Less && slices.EqualFunc(condition.Args, e.Args[1:], same) {
		return call("min", then, otherwise)
	}
	if condition.Op == subset.Less && same(condition.Args[0], e.Args[2]) && same(condition.Args[1], e.Args[1]) {
		return call("max", otherwise, then)
	}
	return choice(e.Type, keys, g.term(v, condition), then, otherwise)
}

// choice selects one of two values. A formula is evaluated only if it is selected, because it may contain
// quantifiers.
func choice(t *subset.Type, keys []string, condition, then, otherwise string) string {
	result := applied(t, keys)
	if result.Kind == subset.Boolean {
		return fmt.Sprintf("(%s && %s || %s && %s)", condition, then, not(condition), otherwise)
	}
	return call("choose["+goType(result)+"]", condition, then, otherwise)
}

func conjuncts(e *subset.Expr) []*subset.Expr {
	if e.Op != subset.And {
		return []*subset.Expr{e}
	}
	return slices.Concat(conjuncts(e.Args[0]), conjuncts(e.Args[1]))
}

func (g *generator) conjunction(v env, operands []*subset.Expr) string {
	var terms []string
	for _, operand := range operands {
		terms = append(terms, g.term(v, operand))
	}
	if len(terms) == 1 {
		return terms[0]
	}
	return "(" + strings.Join(terms, " && ") + ")"
}

// quantifier translates a sequence of quantifiers of the same kind into nested loops. An existential
// quantifier is the negation of "for all values, the conjuncts of the body imply FALSE".
//
// In a property, leading is the number of variables that the Focus restricts. If found is not nil, it
// returns a false expression that is evaluated for the values that end the loops.
func (g *generator) quantifier(v env, e *subset.Expr, leading int, found func(env) string) string {
	var loops []*subset.Expr
	body := e
	for ; body.Op == e.Op; body = body.Args[0] {
		loops = append(loops, body)
	}
	var conditions []*subset.Expr
	if e.Op == subset.Exists {
		conditions = conjuncts(body)
	}
	for e.Op == subset.ForAll && body.Op == subset.Implies {
		conditions = append(conditions, conjuncts(body.Args[0])...)
		body = body.Args[1]
	}

	// tests[k] holds the conditions that need only the variables of the first k loops.
	tests := make([][]*subset.Expr, len(loops)+1)
	for _, condition := range conditions {
		depth := len(loops)
		for depth > 0 && !condition.Mentions(loops[depth-1].Symbol) {
			depth--
		}
		tests[depth] = append(tests[depth], condition)
	}
	for _, loop := range loops {
		v = v.with(loop.Symbol, g.fresh(loop.Symbol.Name))
	}

	// The text is built from the innermost loop outwards. The empty text stands for FALSE.
	var text string
	if e.Op == subset.ForAll {
		text = g.term(v, body)
	}
	if found != nil {
		text = or(text, found(v))
	}
	for depth := len(loops); depth >= 0; depth-- {
		if len(tests[depth]) > 0 {
			text = or(not(g.conjunction(v, tests[depth])), text)
		}
		if depth > 0 {
			text = g.loop(v, loops[depth-1], depth <= leading, tests[depth], text)
		}
	}
	if e.Op == subset.Exists {
		return not(text)
	}
	return text
}

// loop returns the formula that body holds for all values of the variable of the quantifier e. It may
// skip the values that do not satisfy the conditions.
func (g *generator) loop(v env, e *subset.Expr, focused bool, conditions []*subset.Expr, body string) string {
	sort := e.Symbol.Type
	if body == "" {
		body = "false"
	}
	holds := closure(v[e.Symbol], goType(sort), "bool", body)
	focus := "nil"
	if focused {
		focus = "f." + goType(sort)
	}
	lows, highs := g.bounds(v, e.Symbol, conditions)
	low := extreme("max", lows, "noLow")
	high := extreme("min", highs, "noHigh")
	switch {
	case sort.Kind == subset.NodeSet:
		return call("allOf", g.term(v, e.Args[1]), holds)
	case len(e.Args) == 2:
		return call(g.term(v, e.Args[1])+".all", focus, holds)
	case len(lows) > 0 && len(highs) > 0:
		return call("allBetween", focus, low, high, holds)
	case g.action == nil && sort.Kind == subset.Node:
		return call("s.nodes.all", focus, holds)
	case g.action == nil:
		return call("allMentioned", "s.mentioned"+goType(sort), focus, low, high, holds)
	}
	if !slices.Contains(g.domains, sort) {
		g.domains = append(g.domains, sort)
	}
	if sort.Kind == subset.Node {
		return call("a.nodes(s).all", focus, holds)
	}
	return call("a.all"+goType(sort), "s", low, high, holds)
}

// mirrored gives the comparison that is equivalent when the operands are exchanged.
var mirrored = map[subset.Op]subset.Op{subset.Less: subset.Greater, subset.AtMost: subset.AtLeast,
	subset.Greater: subset.Less, subset.AtLeast: subset.AtMost, subset.Equal: subset.Equal}

// bounds returns the inclusive bounds that the conditions impose on x.
func (g *generator) bounds(v env, x *subset.Symbol, conditions []*subset.Expr) (lows, highs []string) {
	for _, condition := range conditions {
		op := condition.Op
		if x.Type.Kind != subset.Natural || mirrored[op] == "" {
			continue
		}
		left, right := condition.Args[0], condition.Args[1]
		if isName(right, x) {
			left, right = right, left
			op = mirrored[op]
		}
		if !isName(left, x) || right.Mentions(x) {
			continue
		}
		bound := g.term(v, right)
		switch op {
		case subset.Greater:
			lows = append(lows, bound+"+1")
		case subset.AtLeast:
			lows = append(lows, bound)
		case subset.Less:
			highs = append(highs, bound+"-1")
		case subset.AtMost:
			highs = append(highs, bound)
		default:
			lows = append(lows, bound)
			highs = append(highs, bound)
		}
	}
	return lows, highs
}

func isName(e *subset.Expr, s *subset.Symbol) bool { return e.Op == subset.Name && e.Symbol == s }

// extreme applies min or max to the values. It returns fallback if there are none.
func extreme(function string, values []string, fallback string) string {
	switch len(values) {
	case 0:
		return fallback
	case 1:
		return values[0]
	default:
		return call(function, values...)
	}
}

func call(function string, args ...string) string {
	var list []string
	for _, arg := range args {
		list = append(list, bare(arg))
	}
	return function + "(" + strings.Join(list, ", ") + ")"
}

func closure(parameter, parameterType, resultType, result string) string {
	return fmt.Sprintf("func(%s %s) %s {\nreturn %s\n}", parameter, parameterType, resultType, bare(result))
}

func not(operand string) string {
	if positive, negated := strings.CutPrefix(operand, "!"); negated {
		return positive
	}
	return "!" + operand
}

// or returns the disjunction of two operands, of which either may be empty.
func or(left, right string) string {
	if left == "" || right == "" {
		return left + right
	}
	return "(" + left + " ||\n" + right + ")"
}

// bare removes the parentheses that enclose a whole expression.
func bare(text string) string {
	depth := 0
	for _, c := range text[:len(text)-1] {
		switch c {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth == 0 {
			return text
		}
	}
	return strings.TrimSuffix(strings.TrimPrefix(text, "("), ")")
}
