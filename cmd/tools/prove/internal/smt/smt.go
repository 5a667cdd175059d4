// Package smt translates formulas and steps of a TLA+ module into SMT-LIB. It is trusted, like package
// subset.
//
// A function becomes a function symbol, and a step defines new symbols for the variables that it
// updates. Nodes and sets of nodes become uninterpreted sorts with a membership relation. A formula
// that holds for all such sorts also holds for any set of nodes and its subsets.
//
// With an [Instance], all sorts are finite ranges of integers and the quantifiers are expanded. The
// solver can then always decide the script and print a model.
package smt

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// Instance gives the size of each sort by its name. A sort of size n contains the numbers below n.
// A set of nodes is a number with one bit for each node.
type Instance map[string]int

// Size returns the number of values of t, which is a sort or SUBSET Node.
func (in Instance) Size(t *subset.Type) int {
	if t.Kind == subset.NodeSet {
		return 1 << in.Size(t.Elem)
	}
	return in[t.Name]
}

// Env gives the SMT-LIB term or function symbol that stands for each symbol of the module.
type Env map[*subset.Symbol]string

func (env Env) with(s *subset.Symbol, term string) Env {
	inner := maps.Clone(env)
	inner[s] = term
	return inner
}

// Script is an SMT-LIB script without a check-sat command.
type Script struct {
	text     strings.Builder
	instance Instance
	names    int
}

// New returns an empty script. If instance is nil, the sorts are unbounded.
func New(instance Instance) *Script {
	s := &Script{instance: instance}
	s.command("set-logic", "ALL")
	if instance == nil {
		s.command("declare-sort", "Node", "0")
		s.command("declare-sort", "NodeSet", "0")
		s.command("declare-fun", "member", "(Node NodeSet)", "Bool")
		return s
	}
	cases := []string{"false"}
	for set := range 1 << instance["Node"] {
		for node := range instance["Node"] {
			if set>>node&1 != 0 {
				cases = append(cases, fmt.Sprintf("(and (= node %d) (= set %d))", node, set))
			}
		}
	}
	s.command("define-fun", "member", "((node Int) (set Int))", "Bool", Call("or", cases...))
	return s
}

// String returns the text of the script.
func (s *Script) String() string { return s.text.String() }

// Call returns the application of f to the arguments.
func Call(f string, args ...string) string {
	if len(args) == 0 {
		return f
	}
	return "(" + f + " " + strings.Join(args, " ") + ")"
}

func (s *Script) command(name string, args ...string) { s.text.WriteString(Call(name, args...) + "\n") }

// Assert asserts a term.
func (s *Script) Assert(term string) { s.command("assert", term) }

// fresh returns a symbol that differs from all others, so that no substitution can capture a variable.
func (s *Script) fresh(name string) string {
	s.names++
	return name + "." + strconv.Itoa(s.names)
}

func (s *Script) sort(t *subset.Type) string {
	switch {
	case t.Kind == subset.Boolean:
		return "Bool"
	case t.Kind == subset.Node && s.instance == nil:
		return "Node"
	case t.Kind == subset.NodeSet && s.instance == nil:
		return "NodeSet"
	default:
		return "Int"
	}
}

// within returns the condition under which a term of the sort of t is a value of t.
func (s *Script) within(t *subset.Type, term string) string {
	switch {
	case s.sort(t) != "Int":
		return "true"
	case s.instance == nil:
		return Call("<=", "0", term)
	default:
		return Call("and", Call("<=", "0", term), Call("<", term, strconv.Itoa(s.instance.Size(t))))
	}
}

// quantify returns the formula that body holds for all values of the types, or for some values.
//
// It binds all variables with one quantifier. The solver instantiates a quantifier by matching terms
// that contain its variables, and it would find no such terms for the outer one of a nested pair.
func (s *Script) quantify(op subset.Op, types []*subset.Type, body func(values []string) string) string {
	if len(types) == 0 {
		return body(nil)
	}
	if s.instance != nil {
		return s.expand(op, types, body)
	}
	var values, bindings []string
	ranges := []string{"true"}
	for _, t := range types {
		x := s.fresh("x")
		values = append(values, x)
		bindings = append(bindings, Call(x, s.sort(t)))
		ranges = append(ranges, s.within(t, x))
	}
	quantifier := "forall"
	if op == subset.Exists {
		quantifier = "exists"
	}
	return Call(quantifier, "("+strings.Join(bindings, " ")+")", restrict(op, Call("and", ranges...), body(values)))
}

// expand is like quantify for a finite instance.
func (s *Script) expand(op subset.Op, types []*subset.Type, body func(values []string) string) string {
	var cases []string
	for value := range s.instance.Size(types[0]) {
		cases = append(cases, s.quantify(op, types[1:], func(rest []string) string {
			return body(append([]string{strconv.Itoa(value)}, rest...))
		}))
	}
	if op == subset.ForAll {
		return Call("and", append(cases, "true")...)
	}
	return Call("or", append(cases, "false")...)
}

// restrict returns the body of a quantifier that ranges only over the values that satisfy condition.
func restrict(op subset.Op, condition, body string) string {
	if op == subset.ForAll {
		return Call("=>", condition, body)
	}
	return Call("and", condition, body)
}

// Declare returns a copy of env in which the symbols have arbitrary values of their types.
func (s *Script) Declare(env Env, symbols []*subset.Symbol) Env {
	inner := Env{}
	maps.Copy(inner, env)
	for _, symbol := range symbols {
		name := s.fresh(symbol.Name)
		keys, result := symbol.Type.Signature()
		var sorts []string
		for _, key := range keys {
			sorts = append(sorts, s.sort(key))
		}
		s.command("declare-fun", name, "("+strings.Join(sorts, " ")+")", s.sort(result))
		if s.sort(result) == "Int" {
			s.Assert(s.quantify(subset.ForAll, keys, func(keys []string) string { return s.within(result, Call(name, keys...)) }))
		}
		inner[symbol] = name
	}
	return inner
}

// Enabled returns the conjunction of the action's guards. env must contain its parameters.
func (s *Script) Enabled(env Env, a *subset.Action) string {
	guards := []string{"true", "true"} // "and" needs two arguments
	for _, g := range a.Guards {
		guards = append(guards, s.Term(env, g.Formula))
	}
	return Call("and", guards...)
}

// Apply returns the state after the updates of the action. env must contain its parameters.
func (s *Script) Apply(env Env, a *subset.Action) Env {
	after := maps.Clone(env)
	for _, u := range a.Updates {
		types, result := u.Variable.Type.Signature()
		var keys, parameters []string
		for _, t := range types {
			key := s.fresh("x")
			keys = append(keys, key)
			parameters = append(parameters, Call(key, s.sort(t)))
		}
		after[u.Variable] = s.fresh(u.Variable.Name)
		s.command("define-fun", after[u.Variable], "("+strings.Join(parameters, " ")+")", s.sort(result), s.Term(env, u.Value, keys...))
	}
	return after
}

// Violated returns a term that can be true if and only if the formula can be false. The returned Env
// has a new constant for each of the formula's leading universally quantified variables.
func (s *Script) Violated(env Env, formula *subset.Expr) (string, Env) {
	variables, body := formula.Universal()
	env = s.Declare(env, variables)
	return Call("not", s.Term(env, body)), env
}

var operators = map[subset.Op]string{subset.Not: "not", subset.And: "and", subset.Or: "or", subset.Implies: "=>",
	subset.Equal: "=", subset.Unequal: "distinct", subset.Less: "<", subset.AtMost: "<=", subset.Greater: ">", subset.AtLeast: ">=",
	subset.Plus: "+", subset.Minus: "-", subset.Times: "*"}

// Term translates e[keys[0]][keys[1]] and so on. The keys must lead to a value that is not a function.
func (s *Script) Term(env Env, e *subset.Expr, keys ...string) string {
	switch e.Op {
	case subset.Literal:
		return strings.ToLower(e.Text)
	case subset.Name:
		return Call(env[e.Symbol], keys...)
	case subset.Apply:
		return s.Term(env, e.Args[0], slices.Concat([]string{s.Term(env, e.Args[1])}, keys)...)
	case subset.Lambda:
		return s.Term(env.with(e.Symbol, keys[0]), e.Args[0], keys[1:]...)
	case subset.Except:
		return Call("ite", Call("=", keys[0], s.Term(env, e.Args[1])), s.Term(env, e.Args[2], keys[1:]...), s.Term(env, e.Args[0], keys...))
	case subset.If:
		return Call("ite", s.Term(env, e.Args[0]), s.Term(env, e.Args[1], keys...), s.Term(env, e.Args[2], keys...))
	case subset.In:
		return s.member(env, s.Term(env, e.Args[0]), e.Args[1])
	case subset.ForAll, subset.Exists:
		return s.quantified(env, e)
	default:
		var args []string
		for _, arg := range e.Args {
			args = append(args, s.Term(env, arg))
		}
		return Call(operators[e.Op], args...)
	}
}

func (s *Script) member(env Env, element string, set *subset.Expr) string {
	if set.Type.Kind == subset.NodeSets {
		return s.Term(env, set, element)
	}
	return Call("member", element, s.Term(env, set))
}

// quantified translates a quantifier together with those of the same kind that directly follow it.
func (s *Script) quantified(env Env, e *subset.Expr) string {
	var types []*subset.Type
	for inner := e; inner.Op == e.Op; inner = inner.Args[0] {
		types = append(types, inner.Symbol.Type)
	}
	return s.quantify(e.Op, types, func(values []string) string { return s.bound(env, e, values) })
}

// bound translates e with the given values for the variables of its leading quantifiers.
func (s *Script) bound(env Env, e *subset.Expr, values []string) string {
	if len(values) == 0 {
		return s.Term(env, e)
	}
	body := s.bound(env.with(e.Symbol, values[0]), e.Args[0], values[1:])
	if len(e.Args) == 1 {
		return body
	}
	return restrict(e.Op, s.member(env, values[0], e.Args[1]), body)
}
