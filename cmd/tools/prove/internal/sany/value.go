package sany

import (
	"fmt"
	"slices"
	"strings"
)

// preamble starts each script. Nodes and sets of nodes are uninterpreted sorts, so a proof holds for
// every non-empty set of nodes and its subsets.
const preamble = `(set-logic ALL)
(declare-sort Node 0)
(declare-sort NodeSet 0)
(declare-fun member (Node NodeSet) Bool)
`

// A sort is a type other than a function. Its text is used in error messages.
type sort string

const (
	boolean sort = "BOOLEAN"
	natural sort = "Nat"
	// integer is the sort of the results of arithmetic. They cannot be keys, because a negative key would
	// be outside the domain of its function, where TLA+ does not define the result.
	integer  sort = "Int"
	node     sort = "Node"
	nodeSet  sort = "SUBSET Node"
	nodeSets sort = "SUBSET (SUBSET Node)"
)

// smtSorts holds the sort of SMT-LIB for each sort that a term can have.
var smtSorts = map[sort]string{boolean: "Bool", natural: "Int", integer: "Int", node: "Node", nodeSet: "NodeSet"}

// A value is a term, a function, a family or a domain. Only terms exist in SMT-LIB. The others produce
// terms when they are applied to keys or tested for members.
type value any

type term struct {
	text string
	sort sort
}

// A function is defined for all values of the sort key.
type function struct {
	key sort
	at  func(key term) value
}

// A family is a set of sets of nodes. It returns the formula that the given set is a member.
type family func(set string) string

// A domain is a type: the set of all values of the sort result, or [keys[0] -> [keys[1] -> ... result]].
type domain struct {
	keys   []sort
	result sort
}

func call(f string, args ...string) string {
	if len(args) == 0 {
		return f
	}
	return "(" + f + " " + strings.Join(args, " ") + ")"
}

func and(formulas ...string) string { return call("and", append([]string{"true"}, formulas...)...) }

func assertion(formula string) string { return call("assert", formula) + "\n" }

// within returns the formula that a term of the corresponding sort of SMT-LIB belongs to s.
func (s sort) within(text string) string {
	if s == natural {
		return call("<=", "0", text)
	}
	return "true"
}

// as returns the text of v, which must be a term of the wanted sort. The solver cannot be relied on for
// this check, because Z3 converts between Booleans and numbers.
//
// The parameter e of this and the following functions is the expression to blame for a mismatch.
func as(want sort, v value, e *element) string {
	x, _ := v.(term)
	if x.sort != want && (x.sort != natural || want != integer) {
		reject(e, "a value of %s is required here", want)
	}
	return x.text
}

// apply returns v[keys[0]][keys[1]] and so on.
func apply(v value, keys []value, e *element) value {
	for _, key := range keys {
		f := asFunction(v, e)
		v = f.at(term{as(f.key, key, e), f.key})
	}
	return v
}

func asFunction(v value, e *element) function {
	f, ok := v.(function)
	if !ok {
		reject(e, "a function is required here")
	}
	return f
}

// members returns the sort of the members of a set, and the test for membership.
func members(set value, e *element) (sort, func(member string) string) {
	if contains, ok := set.(family); ok {
		return nodeSet, contains
	}
	if d, ok := set.(domain); ok && len(d.keys) == 0 && d.result != nodeSets {
		return d.result, d.result.within
	}
	text := as(nodeSet, set, e)
	return node, func(member string) string { return call("member", member, text) }
}

// choose returns IF condition THEN a ELSE b.
func choose(condition string, a, b value, e *element) value {
	switch a := a.(type) {
	case term:
		result := a.sort
		if other, _ := b.(term); result == natural && other.sort == integer {
			result = integer
		}
		return term{call("ite", condition, a.text, as(result, b, e)), result}
	case function:
		return function{a.key, func(key term) value {
			return choose(condition, a.at(key), apply(b, []value{key}, e), e)
		}}
	case family:
		if b, ok := b.(family); ok {
			return family(func(set string) string { return call("ite", condition, a(set), b(set)) })
		}
	}
	reject(e, "the two alternatives have different or unsupported types")
	return nil
}

// except returns [old EXCEPT ![path[0]][path[1]]... = replacement].
func except(old value, path []value, replacement value, e *element) value {
	if len(path) == 0 {
		return replacement
	}
	f := asFunction(old, e)
	changed := as(f.key, path[0], e)
	return function{f.key, func(key term) value {
		return choose(call("=", key.text, changed), except(f.at(key), path[1:], replacement, e), f.at(key), e)
	}}
}

// symbolValue returns the value of the type d that a function symbol stands for. The symbol takes all
// keys at once, and args holds those that have been applied so far.
func symbolValue(symbol string, d domain, args []string) value {
	switch {
	case len(args) < len(d.keys):
		return function{d.keys[len(args)], func(key term) value {
			return symbolValue(symbol, d, append(slices.Clone(args), key.text))
		}}
	case d.result == nodeSets:
		return family(func(set string) string { return call(symbol, append(slices.Clone(args), set)...) })
	default:
		return term{call(symbol, args...), d.result}
	}
}

// A translator builds the declarations and formulas of one step.
type translator struct {
	*Module
	commands strings.Builder
	names    int
}

// fresh returns a new symbol. No symbol is used twice, so no quantifier can capture a variable.
func (t *translator) fresh(name string) string {
	t.names++
	return fmt.Sprintf("%s!%d", name, t.names)
}

// freshKeys returns a new variable for each key of d, their declarations, and the formula that they are in range.
func (t *translator) freshKeys(d domain) (keys []value, declarations, inRange string) {
	var list, conditions []string
	for _, s := range d.keys {
		x := t.fresh("x")
		keys = append(keys, term{x, s})
		list = append(list, call(x, smtSorts[s]))
		conditions = append(conditions, s.within(x))
	}
	return keys, "(" + strings.Join(list, " ") + ")", and(conditions...)
}

// declare returns an arbitrary value of the type d.
func (t *translator) declare(name string, d domain, e *element) value {
	var parameters []string
	for _, key := range d.keys {
		parameters = append(parameters, smtSorts[key])
	}
	result := d.result
	if result == nodeSets {
		parameters = append(parameters, smtSorts[nodeSet])
		result = boolean
	}
	symbol := t.fresh(name)
	fmt.Fprintf(&t.commands, "(declare-fun %s (%s) %s)\n", symbol, strings.Join(parameters, " "), smtSorts[result])
	v := symbolValue(symbol, d, nil)
	t.commands.WriteString(assertion(t.hasType(v, d, e)))
	return v
}

// define returns v as a new symbol with the type d. It checks everything about that type except that
// the numbers are not negative, which the caller must prove with hasType.
func (t *translator) define(name string, d domain, v value, e *element) value {
	result := d.result
	if result == natural {
		result = integer
	}
	keys, declarations, _ := t.freshKeys(d)
	body := as(result, apply(v, keys, e), e)
	symbol := t.fresh(name)
	fmt.Fprintf(&t.commands, "(define-fun %s %s %s %s)\n", symbol, declarations, smtSorts[result], body)
	return symbolValue(symbol, d, nil)
}

// hasType returns the formula that v, which is a symbol with the type d, contains no negative number.
func (t *translator) hasType(v value, d domain, e *element) string {
	if d.result != natural {
		return "true"
	}
	keys, declarations, inRange := t.freshKeys(d)
	formula := natural.within(as(integer, apply(v, keys, e), e))
	if len(keys) == 0 {
		return formula
	}
	return call("forall", declarations, call("=>", inRange, formula))
}
