package gogen

import (
	"slices"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// source is a stored function or a set of nodes. It stands for those of its keys or members that satisfy
// the conditions.
type source struct {
	keys       *subset.Expr
	conditions []*subset.Expr
}

// lambda returns an expression that builds the Map for e. It evaluates the body only for the keys at
// which the value may differ from the default.
func (g *generator) lambda(v env, e *subset.Expr) string {
	sources, finite := g.support(e.Args[0], e.Symbol)
	if !finite {
		reject("the function of %s must be 0 or FALSE wherever the variables and arguments that it indexes with %[1]s are", e.Symbol.Name)
	}
	if len(sources) == 0 {
		return goType(e.Type) + "{}"
	}
	from := g.fresh("from")
	var candidates []string
	for _, s := range sources {
		lows, _ := g.bounds(v, e.Symbol, s.conditions)
		candidates = append(candidates, call(g.term(v, s.keys)+".next", extreme("max", append(lows, from), "")))
	}
	key := g.fresh(e.Symbol.Name)
	next := closure(from, "int64", "int64", extreme("min", candidates, ""))
	value := closure(key, goType(e.Symbol.Type), goType(e.Type.Elem), g.term(v.with(e.Symbol, key), e.Args[0]))
	return call("tabulate", next, value)
}

// support returns sources such that e has its default value unless x is in one of them. It returns
// false if it finds no such sources.
func (g *generator) support(e *subset.Expr, x *subset.Symbol) (sources []source, finite bool) {
	switch e.Op {
	case subset.Literal:
		return nil, e.Text == "0" || e.Text == "FALSE"
	case subset.Apply:
		if isName(e.Args[1], x) && !e.Args[0].Mentions(x) && g.stored(e.Args[0]) {
			return []source{{keys: e.Args[0]}}, true
		}
		return g.support(e.Args[0], x)
	case subset.In:
		return []source{{keys: e.Args[1]}}, isName(e.Args[0], x) && !e.Args[1].Mentions(x)
	case subset.Lambda:
		sources, finite = g.support(e.Args[0], x)
		// The keys are enumerated outside the scope of the inner variable.
		for index, s := range sources {
			finite = finite && !s.keys.Mentions(e.Symbol)
			sources[index].conditions = nil
		}
		return sources, finite
	case subset.Unequal, subset.Greater:
		sources, finite = g.support(e.Args[0], x)
		return sources, finite && e.Args[1].Type.Kind == subset.Zero
	case subset.And:
		if sources, finite = g.support(e.Args[0], x); finite {
			return sources, true
		}
		return g.support(e.Args[1], x)
	case subset.Or:
		left, leftFinite := g.support(e.Args[0], x)
		right, rightFinite := g.support(e.Args[1], x)
		return slices.Concat(left, right), leftFinite && rightFinite
	case subset.If:
		then, thenFinite := g.support(e.Args[1], x)
		otherwise, otherwiseFinite := g.support(e.Args[2], x)
		for index := range then {
			then[index].conditions = slices.Concat(then[index].conditions, conjuncts(e.Args[0]))
		}
		return slices.Concat(then, otherwise), thenFinite && otherwiseFinite
	default:
		return nil, false
	}
}

// stored reports whether the function e is a variable, an argument, or a cell of either.
func (g *generator) stored(e *subset.Expr) bool {
	for e.Op == subset.Apply {
		e = e.Args[0]
	}
	return e.Op == subset.Name && !slices.Contains(g.module.Constants, e.Symbol)
}
