package sany

import (
	"maps"
	"slices"
	"strings"
)

// A scope holds the values of constants, variables, parameters and bound variables by their IDs.
type scope map[string]value

func (s scope) with(id string, v value) scope {
	inner := make(scope, len(s)+1)
	maps.Copy(inner, s)
	inner[id] = v
	return inner
}

// simpleOperators holds the operators that SMT-LIB has too, by the names that SANY gives them.
var simpleOperators = map[string]struct {
	smt              string
	operands, result sort
}{
	"TRUE":      {"true", "", boolean},
	"FALSE":     {"false", "", boolean},
	`\lnot`:     {"not", boolean, boolean},
	`\land`:     {"and", boolean, boolean},
	"$ConjList": {"and", boolean, boolean},
	`\lor`:      {"or", boolean, boolean},
	"$DisjList": {"or", boolean, boolean},
	"=>":        {"=>", boolean, boolean},
	"<":         {"<", integer, boolean},
	`\leq`:      {"<=", integer, boolean},
	">":         {">", integer, boolean},
	`\geq`:      {">=", integer, boolean},
	"+":         {"+", integer, integer},
	"-":         {"-", integer, integer},
	"*":         {"*", integer, integer},
}

// eval returns the value of an expression without primes.
func (t *translator) eval(e *element, s scope) value {
	symbol := t.target(e)
	switch {
	case e.tag() == "NumeralNode":
		return term{e.text("IntValue"), natural}
	case e.tag() == "LetInNode":
		// The definition is expanded where it is used, like any other.
		return t.eval(e.body(), s)
	case e.tag() != "OpApplNode":
		reject(e, "%s is not supported", e.tag())
	case t.isDefinition(e):
		return t.eval(t.expand(e, s))
	case symbol.tag() == "OpDeclNode" && symbol.name() == "Node" && !symbol.isVariable():
		return domain{result: node}
	case symbol.tag() == "OpDeclNode" || symbol.tag() == "FormalParamNode":
		v, ok := s[e.operatorID()]
		if !ok {
			reject(e, "%s has no type, or is not allowed here", symbol.name())
		}
		return v
	}
	return t.builtIn(e, s)
}

// expand returns the body of the definition that e uses, and a scope with the values of its parameters.
func (t *translator) expand(e *element, s scope) (*element, scope) {
	definition := t.target(e)
	inner := s
	for k, parameter := range definition.children("params") {
		inner = inner.with(parameter.text("FormalParamNodeRef", "UID"), t.eval(e.operands()[k], s))
	}
	return definition.body(), inner
}

func (t *translator) formula(e *element, s scope) string { return as(boolean, t.eval(e, s), e) }

func (t *translator) domain(e *element, s scope) domain {
	d, ok := t.eval(e, s).(domain)
	if !ok {
		reject(e, "a type is required here")
	}
	return d
}

// keySort evaluates the domain of a function.
func (t *translator) keySort(e *element, s scope) sort {
	d := t.domain(e, s)
	if len(d.keys) > 0 || d.result != natural && d.result != node {
		reject(e, "the domain of a function must be Nat or Node")
	}
	return d.result
}

// builtIn evaluates the application of an operator that the module does not define.
func (t *translator) builtIn(e *element, s scope) value {
	op := t.operator(e)
	operands := e.operands()
	if simple, ok := simpleOperators[op]; ok {
		var args []string
		for _, operand := range operands {
			args = append(args, as(simple.operands, t.eval(operand, s), operand))
		}
		return term{call(simple.smt, args...), simple.result}
	}
	switch op {
	case "=":
		return term{t.equal(e, s), boolean}
	case "/=":
		return term{call("not", t.equal(e, s)), boolean}
	case `\in`:
		memberSort, contains := members(t.eval(operands[1], s), e)
		return term{contains(as(memberSort, t.eval(operands[0], s), e)), boolean}
	case "$BoundedForall", "$BoundedExists":
		return term{t.quantifier(e, s), boolean}
	case "$IfThenElse":
		return choose(t.formula(operands[0], s), t.eval(operands[1], s), t.eval(operands[2], s), e)
	case "$FcnApply":
		return apply(t.eval(operands[0], s), []value{t.eval(operands[1], s)}, e)
	case "$FcnConstructor":
		return t.constructor(e, s)
	case "$Except":
		return t.except(e, s)
	case "BOOLEAN":
		return domain{result: boolean}
	case "Nat":
		return domain{result: natural}
	case "SUBSET":
		return t.subsets(operands[0], s)
	case "$SetOfFcns":
		results := t.domain(operands[1], s)
		return domain{slices.Concat([]sort{t.keySort(operands[0], s)}, results.keys), results.result}
	default:
		reject(e, "the operator %s is not supported", t.target(e).name())
		return nil
	}
}

// equal compares two nodes or two numbers. It rejects sets, because two values of the sort NodeSet may
// differ although they have the same members.
func (t *translator) equal(e *element, s scope) string {
	left := t.eval(e.operands()[0], s)
	right := t.eval(e.operands()[1], s)
	common := integer
	if x, _ := left.(term); x.sort == node {
		common = node
	}
	return call("=", as(common, left, e), as(common, right, e))
}

// quantifier translates \A or \E. It merges directly nested quantifiers of the same kind, which helps
// the solver to find patterns for them.
func (t *translator) quantifier(e *element, s scope) string {
	op := t.operator(e)
	var variables, conditions []string
	for ; t.operator(e) == op; e = e.operands()[0] {
		for _, b := range e.bounds() {
			memberSort, contains := members(t.eval(b.set, s), b.set)
			x := t.fresh("x")
			variables = append(variables, call(x, smtSorts[memberSort]))
			conditions = append(conditions, contains(x))
			s = s.with(b.id, term{x, memberSort})
		}
	}
	declarations := "(" + strings.Join(variables, " ") + ")"
	if op == "$BoundedForall" {
		return call("forall", declarations, call("=>", and(conditions...), t.formula(e, s)))
	}
	return call("exists", declarations, call("and", and(conditions...), t.formula(e, s)))
}

// constructor evaluates [x \in S |-> body].
func (t *translator) constructor(e *element, s scope) function {
	bounds := e.bounds()
	if len(bounds) != 1 {
		reject(e, "a function must have exactly one argument")
	}
	return function{t.keySort(bounds[0].set, s), func(key term) value {
		return t.eval(e.operands()[0], s.with(bounds[0].id, key))
	}}
}

// except evaluates [f EXCEPT ![x][y] = v], which SANY represents as $Except(f, $Pair($Seq(x, y), v)).
func (t *translator) except(e *element, s scope) value {
	operands := e.operands()
	if len(operands) != 2 {
		reject(e, "EXCEPT must have exactly one path")
	}
	pair := operands[1].operands()
	var path []value
	for _, key := range pair[0].operands() {
		path = append(path, t.eval(key, s))
	}
	return except(t.eval(operands[0], s), path, t.eval(pair[1], s), e)
}

// subsets evaluates SUBSET e.
func (t *translator) subsets(e *element, s scope) domain {
	d := t.domain(e, s)
	result, ok := map[sort]sort{node: nodeSet, nodeSet: nodeSets}[d.result]
	if !ok || len(d.keys) > 0 {
		reject(e, "SUBSET applies only to Node and to SUBSET Node")
	}
	return domain{result: result}
}
