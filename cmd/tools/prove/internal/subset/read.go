package subset

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Read parses and checks the text of a module. Any error is an *Error.
func Read(text string) (m *Module, err error) {
	defer func() {
		if p := recover(); p != nil {
			rejection, ok := p.(*Error)
			if !ok {
				panic(p)
			}
			m, err = nil, rejection
		}
	}()
	name, tokens := lex(text)
	r := &reader{Module: Module{Name: name}, symbols: map[string]*Symbol{}, definitions: map[string]*definition{},
		types: map[string]*Type{booleanType.Name: booleanType}, final: map[string]bool{}}
	p := &parser{tokens: tokens, line: 1, margin: -1}
	p.expect("EXTENDS")
	p.expect("Integers")
	for len(p.tokens) > 0 {
		r.unit(p)
	}
	r.finish()
	return &r.Module, nil
}

type reader struct {
	Module
	symbols     map[string]*Symbol
	types       map[string]*Type
	definitions map[string]*definition
	// final holds the names of the definitions that are not expanded, such as Init and the invariants.
	final map[string]bool
}

type definition struct {
	parameters []string
	body       *syntax
	doc        string
	lastLine   int
	used       bool
}

// unit reads a declaration or a definition. It starts in the first column, and its other lines are indented.
func (r *reader) unit(p *parser) {
	p.margin = -1
	first := p.take()
	if first.column != 0 {
		reject(first.line, "%s is not supported here", first.text)
	}
	p.margin = 0
	switch {
	case strings.HasPrefix(first.text, "----"):
	case first.text == "CONSTANTS":
		r.Constants = append(r.Constants, r.declare(p, true)...)
	case first.text == "VARIABLES":
		// An earlier action would leave the variable arbitrary in TLA+, but unchanged in a Module.
		if r.Init != nil || r.Actions != nil {
			reject(first.line, "variables must be declared before Init and Next")
		}
		r.Variables = append(r.Variables, r.declare(p, false)...)
	case first.text == "ASSUME":
		r.define(p, p.take(), true)
	default:
		r.define(p, first, false)
	}
}

func (r *reader) declare(p *parser, constants bool) (symbols []*Symbol) {
	for _, name := range commas(p, p.name) {
		r.bind(nil, p.line, name, nil)
		if constants && name == nodeType.Name {
			r.addSort(nodeType)
			continue
		}
		r.symbols[name] = &Symbol{Name: name}
		symbols = append(symbols, r.symbols[name])
	}
	return symbols
}

func (r *reader) addSort(t *Type) {
	r.types[t.Name] = t
	r.Sorts = append(r.Sorts, t)
}

func (r *reader) define(p *parser, name token, assumed bool) {
	r.bind(nil, name.line, newName(name), nil)
	d := &definition{doc: name.comment}
	if p.accept("(") {
		d.parameters = commas(p, p.name)
		p.expect(")")
	}
	p.expect("==")
	d.body = p.expr()
	if p.peek() != "" {
		reject(p.tokens[0].line, "%s is not supported here", p.peek())
	}
	d.lastLine = p.line
	switch {
	case assumed && name.text == "ConstantTypes":
		r.assignTypes(d.body, r.Constants, true)
	case assumed:
		r.assume(d.body)
	case name.text == "VariableTypes":
		r.assignTypes(d.body, r.Variables, false)
	case d.body.op == Name && d.body.text == "Nat" && d.body.args == nil:
		r.addSort(&Type{Kind: Natural, Name: name.text})
	case name.text == "Init":
		r.Init = r.action(&Action{Name: name.text}, d.body, nil)
	case name.text == "Next":
		for _, item := range items(d.body, Or) {
			r.Actions = append(r.Actions, r.disjunct(item.args[0]))
		}
	case strings.HasPrefix(name.text, "I_"):
		r.Invariants = append(r.Invariants, &Property{name.text, d.doc, r.typed(d.body, nil, booleanType)})
	case strings.HasPrefix(name.text, "T_"):
		r.Theorems = append(r.Theorems, &Property{name.text, d.doc, r.typed(d.body, nil, booleanType)})
	default:
		r.definitions[name.text] = d
		return
	}
	if d.parameters != nil {
		reject(name.line, "%s cannot have parameters", name.text)
	}
	r.final[name.text] = true
}

// items returns the items of a bulleted list. Each has its expression as its only argument.
func items(list *syntax, op Op) []*syntax {
	if list.op != op || slices.ContainsFunc(list.args, func(item *syntax) bool { return item.op != And || len(item.args) != 1 }) {
		reject(list.line, "a list of %s bullets is required here", op)
	}
	return list.args
}

func (r *reader) assignTypes(list *syntax, symbols []*Symbol, constants bool) {
	for _, item := range items(list, And) {
		e := item.args[0]
		if e.op != In || e.args[0].op != Name || e.args[0].args != nil || !slices.Contains(symbols, r.symbols[e.args[0].text]) || r.symbols[e.args[0].text].Type != nil {
			reject(item.line, `each item must have the form "name \in type", with a different name`)
		}
		s := r.symbols[e.args[0].text]
		s.Type = r.requireType(e.args[1])
		s.Doc = item.comment
		if !constants && strings.Contains(s.Type.String(), string(subsets)) {
			reject(item.line, "a variable cannot contain sets")
		}
	}
}

func (r *reader) assume(list *syntax) {
	for _, item := range items(list, And) {
		rule := ruleOf(item)
		if rule == nil {
			reject(item.line, `an assumption needs a comment "Rule NAME: TEXT"`)
		}
		rule.Formula = r.constant(item.args[0], nil, booleanType)
		r.Assumptions = append(r.Assumptions, rule)
	}
}

// constant is like typed for an expression that must not depend on the state.
func (r *reader) constant(e *syntax, s scope, t *Type) *Expr {
	result := r.typed(e, s, t)
	if slices.ContainsFunc(r.Variables, result.Mentions) {
		reject(e.line, "a variable is not allowed here")
	}
	return result
}

var ruleComment = regexp.MustCompile(`\ARule ([a-z-]+(?:, [a-z-]+)*): (.+)`)

func ruleOf(e *syntax) *Rule {
	parts := ruleComment.FindStringSubmatch(e.comment)
	if parts == nil {
		return nil
	}
	return &Rule{Names: strings.Split(parts[1], ", "), Text: parts[2]}
}

// disjunct reads an item of Next, which has the form "\E x \in S, y \in T : Action(x, y)".
func (r *reader) disjunct(e *syntax) *Action {
	a := &Action{}
	var s scope
	for ; e.op == Exists; e = e.args[0] {
		parameter := &Symbol{Name: e.text, Type: r.requireType(e.args[1])}
		a.Parameters = append(a.Parameters, parameter)
		s = r.bind(s, e.line, parameter.Name, nameOf(parameter))
	}
	matches := func(arg *syntax, p *Symbol) bool { return arg.op == Name && arg.text == p.Name }
	if e.op != Name || r.definitions[e.text] == nil || !slices.EqualFunc(e.args, a.Parameters, matches) {
		reject(e.line, "each item of Next must pass its bound variables, in their order, to an action")
	}
	a.Name = e.text
	a.Doc = r.definitions[e.text].doc
	return r.action(a, e, s)
}

// action fills in the guards and updates of a, which must determine each variable exactly once.
func (r *reader) action(a *Action, e *syntax, s scope) *Action {
	b := &actionBuilder{reader: r, action: a, determined: map[*Symbol]bool{}}
	b.conjunct(e, s, nil)
	for _, v := range r.Variables {
		if !b.determined[v] {
			reject(e.line, "%s does not determine the variable %s", a.Name, v.Name)
		}
	}
	return a
}

type actionBuilder struct {
	*reader
	action     *Action
	determined map[*Symbol]bool
}

// conjunct adds e to the action. rule is set if e is a list item with the comment of a rule.
func (b *actionBuilder) conjunct(e *syntax, s scope, rule *Rule) {
	initial := b.action.Name == "Init"
	switch {
	case e.op == Equal && e.args[0].op == Name && initial:
		v := b.determine(e.args[0])
		b.action.Updates = append(b.action.Updates, &Update{Variable: v, Value: b.constant(e.args[1], s, v.Type)})
	case e.op == Equal && e.args[0].op == primed && !initial:
		v := b.determine(e.args[0])
		b.action.Updates = append(b.action.Updates, &Update{Variable: v, Value: b.typed(e.args[1], s, v.Type), Rule: rule})
	case rule != nil && !initial:
		rule.Formula = b.typed(e, s, booleanType)
		b.action.Guards = append(b.action.Guards, rule)
	case e.op == And:
		for _, arg := range e.args {
			b.conjunct(arg, s, ruleOf(e))
		}
	case e.op == let:
		b.conjunct(e.args[1], b.bind(s, e.line, e.text, b.expr(e.args[0], s)), nil)
	case e.op == Name:
		body, inner := b.expand(e, s)
		b.conjunct(body, inner, nil)
	case e.op == unchanged && !initial:
		b.keep(e.args[0])
	default:
		reject(e.line, `a conjunct of %s must assign a variable, or be a guard with a comment "Rule NAME: TEXT"`, b.action.Name)
	}
}

// keep handles the argument of UNCHANGED.
func (b *actionBuilder) keep(e *syntax) {
	switch {
	case e.op == tuple:
		for _, arg := range e.args {
			b.keep(arg)
		}
	case e.op == Name && b.definitions[e.text] != nil && e.args == nil:
		body, _ := b.expand(e, nil)
		b.keep(body)
	case e.op == Name:
		b.determine(e)
	default:
		reject(e.line, "UNCHANGED applies only to variables and tuples of them")
	}
}

func (b *actionBuilder) determine(e *syntax) *Symbol {
	v := b.symbols[e.text]
	if !slices.Contains(b.Variables, v) || v.Type == nil || e.args != nil {
		reject(e.line, "%s is not a variable with a type", e.text)
	}
	if b.determined[v] {
		reject(e.line, "%s determines the variable %s twice", b.action.Name, v.Name)
	}
	b.determined[v] = true
	return v
}

func (r *reader) finish() {
	if r.Init == nil || r.Actions == nil || r.Invariants == nil || r.Theorems == nil {
		reject(1, "the module must define Init, Next, an invariant I_* and a theorem T_*")
	}
	for _, s := range slices.Concat(r.Constants, r.Variables) {
		if s.Type == nil {
			reject(1, "%s is missing from ConstantTypes or VariableTypes", s.Name)
		}
	}
	for _, a := range r.Actions {
		if slices.ContainsFunc(r.Actions, func(other *Action) bool { return other != a && other.Name == a.Name }) {
			reject(1, "%s occurs twice in Next", a.Name)
		}
	}
	// A definition is checked only where it is used. An unused one may be a theorem with a misspelt prefix.
	for _, name := range slices.Sorted(maps.Keys(r.definitions)) {
		if d := r.definitions[name]; !d.used {
			reject(d.lastLine, "%s is never used", name)
		}
	}
}
