package main

import (
	"fmt"
	"slices"
	"strings"
)

// canonical converts a TLA+ value as printed by TLC to the form that spec.State.TLA returns. That
// form has no whitespace, and the elements of sets are sorted by their text.
func canonical(text string) (string, error) {
	p := parser{rest: strings.TrimSpace(text)}
	v := p.value()
	if p.failed || p.rest != "" {
		return "", fmt.Errorf("cannot parse TLA+ value %.60q", text)
	}
	return v, nil
}

type parser struct {
	rest   string
	failed bool
}

func (p *parser) skip() { p.rest = strings.TrimLeft(p.rest, " \n\t") }

// take consumes token if it is next in the input, and reports whether it did.
func (p *parser) take(token string) bool {
	p.skip()
	rest, ok := strings.CutPrefix(p.rest, token)
	if ok {
		p.rest = rest
		p.skip()
	}
	return ok
}

func (p *parser) value() string {
	p.skip()
	switch {
	case p.take("<<"):
		return "<<" + strings.Join(p.list(">>"), ",") + ">>"
	case p.take("{"):
		parts := p.list("}")
		slices.Sort(parts)
		return "{" + strings.Join(parts, ",") + "}"
	case p.take("["):
		return "[" + strings.Join(p.list("]"), ",") + "]"
	default:
		return p.atom()
	}
}

// list parses comma-separated values up to the closing token end. The elements of a record have the
// form "name |-> value".
func (p *parser) list(end string) (parts []string) {
	for !p.take(end) && !p.failed {
		v := p.value()
		if p.take("|->") {
			v += "|->" + p.value()
		}
		parts = append(parts, v)
		if !p.take(",") && !strings.HasPrefix(p.rest, end) {
			p.failed = true
		}
	}
	return parts
}

// atom parses a number, an identifier or a string.
func (p *parser) atom() string {
	n := strings.IndexAny(p.rest, " \n\t,>}]|")
	if n < 0 {
		n = len(p.rest)
	}
	p.failed = p.failed || n == 0
	v := p.rest[:n]
	p.rest = p.rest[n:]
	return v
}
