// Package sany derives the obligations of the proof a second time, from the syntax tree that SANY, the
// official parser of TLA+, exports as XML. It accepts the subset of TLA+ that docs/internals/proof.md
// defines.
//
// The package shares no code with packages subset and smt, so a false theorem can pass only if both
// translations are wrong. It also has obligations that each step preserves the types of the
// variables, which package subset concludes from the syntax.
//
// # Reading order
//
//	obligations.go  the steps of the induction
//	tree.go         running SANY, and its syntax tree
//	value.go        the values of TLA+ as terms of SMT-LIB
//	eval.go         evaluating expressions
package sany

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Types is the name of the definition that gives each variable its type. The proof goal "each step
// preserves these types" has the same name.
const Types = "VariableTypes"

const constantTypes = "ConstantTypes"

// A Step is the initial predicate, an action, or the claim that the invariants imply the theorems.
type Step struct {
	// Name is "Init", the name of the action, or "Invariants".
	Name string
	// Guards holds the conjuncts of an action that have no primes.
	Guards []Formula
	// Goals holds the formulas that must be true after the step. An invariant is left out if the step
	// updates none of its variables.
	Goals []Formula

	// declarations holds the commands that introduce the constants, both states and the arguments.
	declarations string
	// invariants holds the formulas that the step may assume.
	invariants []Formula
}

// A Formula is a named Boolean term. The name of a guard is its line, such as "line-12".
type Formula struct {
	Name string
	text string
}

// Contradiction is a goal that follows only from contradictory hypotheses.
var Contradiction = Formula{"FALSE", "false"}

// Script returns an SMT-LIB script without a check-sat command. If it is unsatisfiable, the goal holds
// after the step. Unless lemmas is empty, the script assumes only the invariants with these names.
func (s Step) Script(goal Formula, lemmas []string) string {
	script := s.declarations
	for _, invariant := range s.invariants {
		// The types hold without any invariant.
		if goal.Name != Types && (len(lemmas) == 0 || slices.Contains(lemmas, invariant.Name)) {
			script += assertion(invariant.text)
		}
	}
	for _, guard := range s.Guards {
		script += assertion(guard.text)
	}
	return script + assertion(call("not", goal.text))
}

// Steps returns all steps of the induction. It returns an error with a line number if the module uses
// an operator or a form that this package does not know.
func (m *Module) Steps() (steps []Step, err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case rejection:
			steps = nil
			err = p
		default:
			panic(p)
		}
	}()
	steps = []Step{m.theorems(), m.initial()}
	next := m.definition("Next")
	if m.operator(next) != "$DisjList" {
		reject(next, `Next must be a list of \/ bullets`)
	}
	for _, item := range next.operands() {
		steps = append(steps, m.action(item))
	}
	return steps, nil
}

// theorems returns the step whose goals are the theorems.
func (m *Module) theorems() Step {
	t, constants := m.start()
	state := t.declareAll(Types, constants)
	step := Step{Name: "Invariants", invariants: t.properties("I_", state), Goals: t.properties("T_", state)}
	step.declarations = t.commands.String()
	return step
}

// initial returns the step whose goals are the invariants in the initial state.
func (m *Module) initial() Step {
	t, constants := m.start()
	body := m.definition("Init")
	var updates []update
	for _, c := range t.conjuncts(body, constants) {
		if m.operator(c.expr) != "=" {
			reject(c.expr, "each conjunct of Init must assign a variable")
		}
		sides := c.expr.operands()
		updates = append(updates, update{m.variable(sides[0]), t.eval(sides[1], c.scope), c.expr})
	}
	m.requireAllDetermined(body, updates)
	after, typed := t.perform(updates, constants)
	step := Step{Name: "Init", Goals: append(t.properties("I_", after), typed)}
	step.declarations = t.commands.String()
	return step
}

// action returns the step for an item of Next, which has the form "\E x \in S : Action(x)".
func (m *Module) action(item *element) Step {
	t, constants := m.start()
	before := t.declareAll(Types, constants)
	inner := before
	for ; m.operator(item) == "$BoundedExists"; item = item.operands()[0] {
		for _, b := range item.bounds() {
			inner = inner.with(b.id, t.declare("argument", t.domain(b.set, inner), item))
		}
	}
	step := Step{Name: m.target(item).name(), invariants: t.properties("I_", before)}
	var updates []update
	for _, c := range t.conjuncts(item, inner) {
		if c.expr.hasPrimes() {
			updates = append(updates, t.updates(c)...)
		} else {
			step.Guards = append(step.Guards, Formula{fmt.Sprint("line-", c.expr.line()), t.formula(c.expr, c.scope)})
		}
	}
	m.requireAllDetermined(item, updates)
	after, typed := t.perform(updates, before)
	for _, goal := range t.properties("I_", after) {
		// Without the symbol of an updated variable, the goal is the invariant that the step assumes.
		if strings.Contains(goal.text, updatedPrefix) {
			step.Goals = append(step.Goals, goal)
		}
	}
	step.Goals = append(step.Goals, typed)
	step.declarations = t.commands.String()
	return step
}

// start returns a translator whose script declares the constants and asserts the assumptions.
func (m *Module) start() (*translator, scope) {
	t := &translator{Module: m}
	t.commands.WriteString(preamble)
	constants := t.declareAll(constantTypes, nil)
	for _, assumption := range m.units("AssumeDef") {
		if assumption.name() != constantTypes {
			t.commands.WriteString(assertion(t.formula(assumption.body(), constants)))
		}
	}
	return t, constants
}

// A typing is an item "name \in type" of ConstantTypes or VariableTypes.
type typing struct {
	id     string
	domain domain
}

// typings reads the list with the given name.
func (t *translator) typings(list string) (all []typing) {
	for _, c := range t.conjuncts(t.definition(list), nil) {
		sides := c.expr.operands()
		if t.operator(c.expr) != `\in` || t.target(sides[0]).tag() != "OpDeclNode" {
			reject(c.expr, `each item must have the form "name \in type"`)
		}
		id := sides[0].operatorID()
		if t.symbols[id].isVariable() != (list == Types) {
			reject(c.expr, "%s does not belong in %s", t.symbols[id].name(), list)
		}
		if slices.ContainsFunc(all, func(other typing) bool { return other.id == id }) {
			reject(c.expr, "%s has two types", t.symbols[id].name())
		}
		all = append(all, typing{id, t.domain(sides[1], nil)})
	}
	return all
}

// declareAll returns a copy of s in which each name of the list has an arbitrary value of its type.
func (t *translator) declareAll(list string, s scope) scope {
	for _, item := range t.typings(list) {
		symbol := t.symbols[item.id]
		s = s.with(item.id, t.declare(symbol.name(), item.domain, symbol))
	}
	return s
}

// properties evaluates the definitions whose names have the prefix.
func (t *translator) properties(prefix string, state scope) (all []Formula) {
	for _, d := range t.units("UserDefinedOpKind") {
		if strings.HasPrefix(d.name(), prefix) {
			all = append(all, Formula{d.name(), t.formula(d.body(), state)})
		}
	}
	return all
}

// A conjunct is an expression with the values of the names in it.
type conjunct struct {
	expr  *element
	scope scope
}

// conjuncts splits a conjunction, and expands the definitions in it. It keeps each guard of an action
// whole, because a control that removed only a part of a rule might not break the proof.
func (t *translator) conjuncts(e *element, s scope) []conjunct {
	if e.tag() == "LetInNode" {
		return t.conjuncts(e.body(), s)
	}
	if t.isDefinition(e) {
		return t.conjuncts(t.expand(e, s))
	}
	if op := t.operator(e); op != "$ConjList" && op != `\land` {
		return []conjunct{{e, s}}
	}
	var all []conjunct
	for _, operand := range e.operands() {
		if e.hasPrimes() && !operand.hasPrimes() {
			all = append(all, conjunct{operand, s})
		} else {
			all = append(all, t.conjuncts(operand, s)...)
		}
	}
	return all
}

// An update gives a variable its value after a step. The value is nil if the variable is UNCHANGED.
type update struct {
	id     string
	value  value
	source *element
}

// updates reads a conjunct of the form "v' = e" or "UNCHANGED e".
func (t *translator) updates(c conjunct) []update {
	operands := c.expr.operands()
	switch op := t.operator(c.expr); {
	case op == "UNCHANGED":
		return t.unchanged(operands[0])
	case op == "=" && t.operator(operands[0]) == "'":
		return []update{{t.variable(operands[0].operands()[0]), t.eval(operands[1], c.scope), c.expr}}
	default:
		reject(c.expr, "a conjunct with primes must have the form v' = e, or be UNCHANGED")
		return nil
	}
}

// unchanged lists the variables in e, which is a variable, a tuple, or a definition of either.
func (m *Module) unchanged(e *element) (all []update) {
	if m.isDefinition(e) {
		return m.unchanged(m.target(e).body())
	}
	if m.operator(e) != "$Tuple" {
		return []update{{id: m.variable(e)}}
	}
	for _, operand := range e.operands() {
		all = append(all, m.unchanged(operand)...)
	}
	return all
}

// requireAllDetermined rejects a step unless it determines each variable exactly once. In TLA+, a
// variable that a step does not mention may take any value.
func (m *Module) requireAllDetermined(step *element, updates []update) {
	counts := map[*element]int{}
	for _, u := range updates {
		counts[m.symbols[u.id]]++
	}
	for _, d := range m.units("OpDeclNode") {
		if d.isVariable() && counts[d] != 1 {
			reject(step, "the step determines the variable %s %d times instead of once", d.name(), counts[d])
		}
	}
}

// updatedPrefix starts the symbol of an updated variable. No name of TLA+ contains its dot.
const updatedPrefix = "next."

// perform returns the state after the updates, and the goal that the new values have their types.
func (t *translator) perform(updates []update, before scope) (after scope, typed Formula) {
	domains := map[string]domain{}
	for _, item := range t.typings(Types) {
		domains[item.id] = item.domain
	}
	after = scope{}
	maps.Copy(after, before)
	var conditions []string
	for _, u := range updates {
		if u.value == nil {
			continue
		}
		name := t.symbols[u.id].name()
		d, ok := domains[u.id]
		if !ok {
			reject(u.source, "%s is missing from %s", name, Types)
		}
		after[u.id] = t.define(updatedPrefix+name, d, u.value, u.source)
		conditions = append(conditions, t.hasType(after[u.id], d, u.source))
	}
	return after, Formula{Types, and(conditions...)}
}
