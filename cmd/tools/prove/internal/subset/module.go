// Package subset reads a module in a first-order subset of TLA+, and rejects everything else.
// docs/internals/proof.md defines the subset.
//
// This package and package smt are the trusted part of the proof. A mistake in either could make a
// false theorem pass, so both are small, and their results are compared with those of TLC.
//
// # Reading order
//
//	module.go  the result, which is a type-checked module
//	lex.go     tokens
//	parse.go   the syntax tree
//	types.go   types
//	expr.go    checking the types of expressions
//	read.go    reading declarations and definitions
package subset

import "slices"

// Module is a type-checked module in which all definitions have been expanded.
type Module struct {
	Name string
	// Sorts lists the sets that are defined as Nat, and the set of nodes.
	Sorts                []*Type
	Constants, Variables []*Symbol
	// Assumptions restrict the constants.
	Assumptions []*Rule
	// Init assigns every variable and has no parameters or guards.
	Init *Action
	// Actions are the disjuncts of Next.
	Actions []*Action
	// Invariants and Theorems are the definitions whose names start with I_ and T_.
	Invariants, Theorems []*Property
}

// Symbol is a constant, a variable, a parameter of an action, or a bound variable.
type Symbol struct {
	Name, Doc string
	Type      *Type
}

// Property is a named predicate on states.
type Property struct {
	Name, Doc string
	Formula   *Expr
}

// Action is a step that is enabled if all its guards hold.
type Action struct {
	Name, Doc  string
	Parameters []*Symbol
	Guards     []*Rule
	// Updates lists the variables that are not UNCHANGED. All their values are computed in the state
	// before the step.
	Updates []*Update
}

// Update gives a variable its next value.
type Update struct {
	Variable *Symbol
	Value    *Expr
	// Rule is set if the update is marked as a safety rule. It has no formula.
	Rule *Rule
}

// Rule is a conjunct with a comment of the form "Rule NAME, NAME: TEXT".
type Rule struct {
	Names   []string
	Text    string
	Formula *Expr
}

// Rules returns the guards of the action, and the rules among its updates.
func (a *Action) Rules() []*Rule {
	rules := slices.Clone(a.Guards)
	for _, u := range a.Updates {
		if u.Rule != nil {
			rules = append(rules, u.Rule)
		}
	}
	return rules
}

// Without returns a copy of the action that lacks the given guard or update.
func (a *Action) Without(rule *Rule) *Action {
	b := *a
	b.Guards = slices.DeleteFunc(slices.Clone(a.Guards), func(r *Rule) bool { return r == rule })
	b.Updates = slices.DeleteFunc(slices.Clone(a.Updates), func(u *Update) bool { return u.Rule == rule })
	return &b
}

// Affects reports whether the action updates a variable that occurs in e.
func (a *Action) Affects(e *Expr) bool {
	return slices.ContainsFunc(a.Updates, func(u *Update) bool { return e.Mentions(u.Variable) })
}

// Op is the operator of an expression.
type Op string

// The operators. Each comment lists the arguments, unless there are two operands.
const (
	Literal Op = "literal" // none; Text is TRUE, FALSE or a decimal number
	Name    Op = "name"    // none; Symbol is the named symbol
	Apply   Op = "apply"   // function, key
	Lambda  Op = "|->"     // body; Symbol is the bound variable
	Except  Op = "EXCEPT"  // function, key, new value
	If      Op = "IF"      // condition, then, else
	ForAll  Op = `\A`      // body, and optionally a set that restricts the bound variable Symbol
	Exists  Op = `\E`      // as for ForAll
	Not     Op = "~"       // operand
	And     Op = `/\`
	Or      Op = `\/`
	Implies Op = "=>"
	In      Op = `\in`
	Equal   Op = "="
	Unequal Op = "#"
	Less    Op = "<"
	AtMost  Op = "<="
	Greater Op = ">"
	AtLeast Op = ">="
	Plus    Op = "+"
	Minus   Op = "-"
	Times   Op = "*"
)

// Expr is a typed expression. Expressions are immutable and may share subexpressions.
type Expr struct {
	Op     Op
	Args   []*Expr
	Symbol *Symbol
	Text   string
	Type   *Type
}

// Mentions reports whether the symbol occurs in e.
func (e *Expr) Mentions(s *Symbol) bool {
	return e.Symbol == s || slices.ContainsFunc(e.Args, func(arg *Expr) bool { return arg.Mentions(s) })
}

// Universal splits e into its leading universally quantified variables and the remaining formula.
func (e *Expr) Universal() (variables []*Symbol, body *Expr) {
	for e.Op == ForAll && len(e.Args) == 1 {
		variables = append(variables, e.Symbol)
		e = e.Args[0]
	}
	return variables, e
}
