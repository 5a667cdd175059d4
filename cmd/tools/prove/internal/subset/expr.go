package subset

import "maps"

// scope holds the meanings of parameters, bound variables and LET definitions.
type scope map[string]*Expr

// bind returns a copy of s with one more name. As in TLA+, a name must not hide another.
func (r *reader) bind(s scope, line int, name string, meaning *Expr) scope {
	if s[name] != nil || r.symbols[name] != nil || r.types[name] != nil || r.definitions[name] != nil || r.final[name] {
		reject(line, "%s is already defined", name)
	}
	inner := scope{name: meaning}
	maps.Copy(inner, s)
	return inner
}

func nameOf(s *Symbol) *Expr { return &Expr{Op: Name, Symbol: s, Type: s.Type} }

// typed translates e, which must have a value of type t.
func (r *reader) typed(e *syntax, s scope, t *Type) *Expr {
	result := r.expr(e, s)
	if !t.contains(result.Type) {
		reject(e.line, "found a value of %s instead of %s", result.Type, t)
	}
	return result
}

// expr checks the types in e and expands its definitions.
func (r *reader) expr(e *syntax, s scope) *Expr {
	operands := func(operand, result *Type) *Expr {
		return &Expr{Op: e.op, Type: result, Args: []*Expr{r.typed(e.args[0], s, operand), r.typed(e.args[1], s, operand)}}
	}
	switch e.op {
	case Literal:
		return literalOf(e.text)
	case Name:
		return r.name(e, s)
	case let:
		return r.expr(e.args[1], r.bind(s, e.line, e.text, r.expr(e.args[0], s)))
	case Apply, Except, Lambda:
		return r.function(e, s)
	case ForAll, Exists:
		return r.quantifier(e, s)
	case If:
		then := r.expr(e.args[1], s)
		otherwise := r.expr(e.args[2], s)
		return &Expr{Op: If, Type: union(e.line, then.Type, otherwise.Type), Args: []*Expr{r.typed(e.args[0], s, booleanType), then, otherwise}}
	case Not:
		return &Expr{Op: Not, Type: booleanType, Args: []*Expr{r.typed(e.args[0], s, booleanType)}}
	case And, Or, Implies:
		result := r.typed(e.args[0], s, booleanType)
		for _, arg := range e.args[1:] {
			result = &Expr{Op: e.op, Type: booleanType, Args: []*Expr{result, r.typed(arg, s, booleanType)}}
		}
		return result
	case In:
		set := r.set(e.args[1], s)
		return &Expr{Op: In, Type: booleanType, Args: []*Expr{r.typed(e.args[0], s, set.Type.Elem), set}}
	case Equal, Unequal:
		if r.expr(e.args[0], s).Type == nodeType {
			return operands(nodeType, booleanType)
		}
		return operands(integerType, booleanType)
	case Less, AtMost, Greater, AtLeast:
		return operands(integerType, booleanType)
	case Plus, Minus, Times:
		if e.op == Times && e.args[0].op != Literal {
			reject(e.line, "the first factor must be a literal")
		}
		return operands(integerType, integerType)
	default:
		reject(e.line, "%s is not supported here", e.op)
		return nil
	}
}

func literalOf(text string) *Expr {
	e := &Expr{Op: Literal, Text: text, Type: integerType}
	switch text {
	case "TRUE", "FALSE":
		e.Type = booleanType
	case "0":
		e.Type = zeroType
	}
	return e
}

func (r *reader) name(e *syntax, s scope) *Expr {
	if meaning := s[e.text]; meaning != nil && e.args == nil {
		return meaning
	}
	if symbol := r.symbols[e.text]; symbol != nil && symbol.Type != nil && e.args == nil {
		return nameOf(symbol)
	}
	return r.expr(r.expand(e, s))
}

// expand returns the body of the definition that e uses, and the meanings of its parameters.
func (r *reader) expand(e *syntax, s scope) (*syntax, scope) {
	d := r.definitions[e.text]
	// Requiring a definition to end before its use also rules out recursion.
	if d == nil || d.lastLine >= e.line || len(d.parameters) != len(e.args) {
		reject(e.line, "%s is not an earlier definition with %d parameters", e.text, len(e.args))
	}
	d.used = true
	var inner scope
	for k, name := range d.parameters {
		inner = r.bind(inner, e.line, name, r.expr(e.args[k], s))
	}
	return d.body, inner
}

func (r *reader) function(e *syntax, s scope) *Expr {
	if e.op == Lambda {
		key := &Symbol{Name: e.text, Type: r.keyType(e.args[1])}
		body := r.expr(e.args[0], r.bind(s, e.line, key.Name, nameOf(key)))
		return &Expr{Op: Lambda, Symbol: key, Args: []*Expr{body}, Type: &Type{Kind: Function, Key: key.Type, Elem: body.Type}}
	}
	f := r.expr(e.args[0], s)
	if f.Type.Kind != Function {
		reject(e.line, "a value of %s is not a function", f.Type)
	}
	key := r.typed(e.args[1], s, f.Type.Key)
	if e.op == Apply {
		return &Expr{Op: Apply, Type: f.Type.Elem, Args: []*Expr{f, key}}
	}
	return &Expr{Op: Except, Type: f.Type, Args: []*Expr{f, key, r.typed(e.args[2], s, f.Type.Elem)}}
}

func (r *reader) set(e *syntax, s scope) *Expr {
	set := r.expr(e, s)
	if set.Type.Kind != NodeSet && set.Type.Kind != NodeSets {
		reject(e.line, "a value of %s is not a set", set.Type)
	}
	return set
}

func (r *reader) quantifier(e *syntax, s scope) *Expr {
	bound := &Symbol{Name: e.text, Type: r.typeOf(e.args[1])}
	var restriction []*Expr
	if bound.Type == nil {
		restriction = []*Expr{r.set(e.args[1], s)}
		bound.Type = restriction[0].Type.Elem
	} else {
		r.keyType(e.args[1])
	}
	body := r.typed(e.args[0], r.bind(s, e.line, bound.Name, nameOf(bound)), booleanType)
	return &Expr{Op: e.op, Symbol: bound, Type: booleanType, Args: append([]*Expr{body}, restriction...)}
}
