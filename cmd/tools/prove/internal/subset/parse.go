package subset

import (
	"regexp"
	"slices"
)

// syntax is a node of the syntax tree. Its op is an Op or one of the constants below.
type syntax struct {
	op      Op
	text    string // a literal or a name, which may be that of a bound variable
	args    []*syntax
	line    int
	comment string // set for the items of a bulleted list
}

func (e *syntax) uses(name string) bool {
	return e.text == name || slices.ContainsFunc(e.args, func(arg *syntax) bool { return arg.uses(name) })
}

// These operators do not remain in a Module. Each comment lists the arguments.
const (
	primed    Op = "'"         // none
	let       Op = "LET"       // definition, body
	unchanged Op = "UNCHANGED" // name or tuple
	tuple     Op = "<<"        // elements
	subsets   Op = "SUBSET"    // set
	functions Op = "->"        // domain, range
)

// precedence holds the precedences of TLA+. Subtraction has that of addition, which gives the same values.
var precedence = map[Op]int{Implies: 1, And: 3, Or: 3, Not: 4, In: 5, Equal: 5, Unequal: 5, Less: 5, AtMost: 5, Greater: 5, AtLeast: 5,
	subsets: 8, Plus: 10, Minus: 10, Times: 13}

var (
	identifier = regexp.MustCompile(`\A[A-Za-z]\w*\z`)
	// reserved matches the keywords of TLA+, and the names that module Integers defines.
	reserved = regexp.MustCompile(`\A(?:[A-Z]{2,}|[SW]F_.*|Nat|Int)\z`)
	literal  = regexp.MustCompile(`\A(?:TRUE|FALSE|0|[1-9][0-9]{0,8})\z`)
)

type parser struct {
	tokens []token
	line   int // line of the latest token
	// margin is the column of the innermost bullet. A token at or before it ends the list item.
	margin int
}

// peek returns the next token of the current list item, or "".
func (p *parser) peek() string {
	if len(p.tokens) == 0 || p.tokens[0].column <= p.margin {
		return ""
	}
	return p.tokens[0].text
}

func (p *parser) take() token {
	if p.peek() == "" {
		reject(p.line, "the expression is incomplete, or its next line is not indented enough")
	}
	t := p.tokens[0]
	p.tokens = p.tokens[1:]
	p.line = t.line
	return t
}

// accept takes the next token if it has the given text.
func (p *parser) accept(text string) bool {
	if p.peek() != text {
		return false
	}
	p.take()
	return true
}

func (p *parser) expect(text string) {
	if t := p.take(); t.text != text {
		reject(t.line, "found %s instead of %s", t.text, text)
	}
}

// name parses a name that is being declared or defined.
func (p *parser) name() string { return newName(p.take()) }

func newName(t token) string {
	if !identifier.MatchString(t.text) || reserved.MatchString(t.text) {
		reject(t.line, "found %s instead of a name", t.text)
	}
	return t.text
}

// commas parses a list of items that are separated by commas.
func commas[T any](p *parser, item func() T) []T {
	items := []T{item()}
	for p.accept(",") {
		items = append(items, item())
	}
	return items
}

func (p *parser) node(op Op, text string, args ...*syntax) *syntax {
	return &syntax{op: op, text: text, args: args, line: p.line}
}

// before parses an expression and the given token after it.
func (p *parser) before(end string) *syntax {
	e := p.expr()
	p.expect(end)
	return e
}

func (p *parser) expr() *syntax { return p.binary(0) }

// binary parses an expression whose operators have a precedence above least.
func (p *parser) binary(least int) *syntax {
	if bullet := Op(p.peek()); bullet == And || bullet == Or {
		return p.bullets()
	}
	e := p.unary()
	var previous Op
	for op := Op(p.peek()); precedence[op] > least && op != Not && op != subsets; op = Op(p.peek()) {
		p.take()
		associative := op == previous && slices.Contains([]Op{And, Or, Plus}, op)
		if precedence[op] == precedence[previous] && !associative {
			reject(p.line, "%s after %s needs parentheses", op, previous)
		}
		previous = op
		e = p.node(op, "", e, p.binary(precedence[op]))
	}
	return e
}

// bullets parses a conjunction or disjunction whose operators are aligned in one column.
func (p *parser) bullets() *syntax {
	first := p.tokens[0]
	outer := p.margin
	list := p.node(Op(first.text), "")
	for p.peek() == first.text && p.tokens[0].column == first.column {
		bullet := p.take()
		p.margin = first.column
		item := p.expr()
		p.margin = outer
		// Wrapping the item keeps its comment apart from that of a list inside it.
		list.args = append(list.args, &syntax{op: And, args: []*syntax{item}, line: bullet.line, comment: bullet.comment})
	}
	if precedence[Op(p.peek())] > 0 {
		reject(p.tokens[0].line, "%s follows a bulleted list without being aligned with it", p.peek())
	}
	return list
}

func (p *parser) unary() *syntax {
	switch t := p.take(); Op(t.text) {
	case Not, subsets:
		return p.node(Op(t.text), "", p.binary(precedence[Op(t.text)]))
	case ForAll, Exists:
		return p.quantifier(Op(t.text), nil)
	case If:
		return p.node(If, "", p.before("THEN"), p.before("ELSE"), p.expr())
	case let:
		name := p.name()
		p.expect("==")
		return p.node(let, name, p.before("IN"), p.expr())
	case unchanged:
		return p.node(unchanged, "", p.unary())
	case tuple:
		e := p.node(tuple, "", commas(p, p.expr)...)
		p.expect(">>")
		return e
	case "(":
		return p.before(")")
	case "[":
		e := p.brackets()
		p.expect("]")
		return e
	default:
		return p.word(t)
	}
}

// word parses a literal, or a name with its arguments and keys.
func (p *parser) word(t token) *syntax {
	if literal.MatchString(t.text) {
		return p.node(Literal, t.text)
	}
	if !identifier.MatchString(t.text) {
		reject(t.line, "%s is not supported here", t.text)
	}
	if p.accept("'") {
		return p.node(primed, t.text)
	}
	e := p.node(Name, t.text)
	if p.accept("(") {
		e.args = commas(p, p.expr)
		p.expect(")")
	}
	for p.accept("[") {
		e = p.node(Apply, "", e, p.before("]"))
	}
	return e
}

// quantifier returns one nested node for each bound variable. Its arguments are the body and the set.
// bound holds the variables that the same quantifier has bound so far.
func (p *parser) quantifier(op Op, bound []string) *syntax {
	names := commas(p, p.name)
	bound = slices.Concat(bound, names)
	p.expect(string(In))
	set := p.expr()
	if slices.ContainsFunc(bound, set.uses) {
		reject(p.line, "a set cannot depend on a variable of the same quantifier")
	}
	var e *syntax
	if p.accept(",") {
		e = p.quantifier(op, bound)
	} else {
		p.expect(":")
		e = p.expr()
	}
	for _, name := range slices.Backward(names) {
		e = p.node(op, name, e, set)
	}
	return e
}

// brackets parses the inside of [x \in S |-> e], [S -> T] or [f EXCEPT ![x][y] = e].
func (p *parser) brackets() *syntax {
	first := p.expr()
	switch t := p.take(); {
	case Op(t.text) == Lambda && first.op == In && first.args[0].op == Name && first.args[0].args == nil:
		return p.node(Lambda, newName(token{text: first.args[0].text, line: t.line}), p.expr(), first.args[1])
	case Op(t.text) == functions:
		return p.node(functions, "", first, p.expr())
	case Op(t.text) == Except:
		p.expect("!")
		return p.except(first)
	default:
		reject(t.line, "%s is not supported here", t.text)
		return nil
	}
}

// except reads [f EXCEPT ![x][y] = e] as [f EXCEPT ![x] = [f[x] EXCEPT ![y] = e]].
func (p *parser) except(f *syntax) *syntax {
	p.expect("[")
	key := p.before("]")
	if p.accept("=") {
		return p.node(Except, "", f, key, p.expr())
	}
	return p.node(Except, "", f, key, p.except(p.node(Apply, "", f, key)))
}
