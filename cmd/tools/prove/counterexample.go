package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/smt"
	"github.com/openvstorage/arakoon-go/cmd/tools/prove/internal/subset"
)

// finiteOptions limits the steps of a query about a finite instance. It also selects Z3's older solver
// for arithmetic, which is about fifty times faster on such queries.
const finiteOptions = "(set-option :rlimit 200000000)\n(set-option :auto_config false)\n(set-option :smt.arith.solver 2)\n(set-option :smt.relevancy 0)\n"

// instances returns the finite instances in which counterexamples are sought, smallest first.
func instances(m *subset.Module) []smt.Instance {
	return []smt.Instance{instanceOf(m, 2, 3), instanceOf(m, 2, 4), instanceOf(m, 3, 4)}
}

func instanceOf(m *subset.Module, nodes, others int) smt.Instance {
	instance := smt.Instance{}
	for _, sort := range m.Sorts {
		instance[sort.Name] = others
	}
	instance["Node"] = nodes
	if instance["Process"] > 0 { // processes do not interact
		instance["Process"] = 1
	}
	return instance
}

// A cell is a symbol with keys that lead to a single value.
type cell struct {
	symbol *subset.Symbol
	keys   []int
	value  string // a number, "true" or "false"
}

// cellsOf returns all cells of the symbols, without values, in the order of their keys.
func cellsOf(instance smt.Instance, symbols []*subset.Symbol) (all []cell) {
	for _, s := range symbols {
		cells := []cell{{symbol: s}}
		types, _ := s.Type.Signature()
		for _, t := range types {
			var longer []cell
			for _, c := range cells {
				for key := range instance.Size(t) {
					longer = append(longer, cell{symbol: s, keys: append(slices.Clone(c.keys), key)})
				}
			}
			cells = longer
		}
		all = append(all, cells...)
	}
	return all
}

func (c cell) term(env smt.Env) string {
	var keys []string
	for _, key := range c.keys {
		keys = append(keys, strconv.Itoa(key))
	}
	return smt.Call(env[c.symbol], keys...)
}

// String returns the cell and its value in the notation of TLA+.
func (c cell) String() string {
	types, result := c.symbol.Type.Signature()
	name := c.symbol.Name
	for k, key := range c.keys {
		if types[k].Kind == subset.NodeSet {
			return fmt.Sprintf(`%s \in %s`, formatValue(types[k], strconv.Itoa(key)), name)
		}
		name += "[" + formatValue(types[k], strconv.Itoa(key)) + "]"
	}
	return name + " = " + formatValue(result, c.value)
}

func formatValue(t *subset.Type, value string) string {
	if t.Kind == subset.Node {
		return "n" + value
	}
	if t.Kind != subset.NodeSet {
		return strings.ToUpper(value)
	}
	var nodes []string
	set, _ := strconv.Atoi(value)
	for node := 0; set>>node != 0; node++ {
		if set>>node&1 != 0 {
			nodes = append(nodes, fmt.Sprint("n", node))
		}
	}
	return "{" + strings.Join(nodes, ", ") + "}"
}

// A counterexample is a state that satisfies the invariants, and a step after which a goal is false.
// The state need not be reachable.
type counterexample struct {
	obligation
	goal                                           *subset.Property
	constants, before, arguments, after, witnesses []cell
}

// refute returns a counterexample within the instance, or nil if there is none.
func (o obligation) refute(ctx context.Context, z3 solver, instance smt.Instance) (*counterexample, error) {
	q := o.query(instance)
	result, violated, err := z3.check(ctx, finiteOptions+q.String(), q.violated)
	switch {
	case result == unknown:
		return nil, fmt.Errorf("Z3 could not decide %s in the finite instance %v", o.step(), instance)
	case result != sat:
		return nil, err
	}
	return &counterexample{obligation: o, goal: o.goals[slices.Index(violated, "true")]}, nil
}

// explain returns a counterexample with all its values from the smallest instance that has one, or nil.
func (o obligation) explain(ctx context.Context, z3 solver) (*counterexample, error) {
	for _, instance := range instances(o.module) {
		found, err := o.refute(ctx, z3, instance)
		if err != nil {
			return nil, err
		}
		if found != nil {
			return found, found.readValues(ctx, z3, instance)
		}
	}
	return nil, nil
}

// readValues fills in the cells. It prefers a model in which few cells differ from 0 and FALSE.
func (c *counterexample) readValues(ctx context.Context, z3 solver, instance smt.Instance) error {
	m := c.module
	q := obligation{m, c.action, []*subset.Property{c.goal}}.query(instance)
	var terms []string
	var targets []*cell
	add := func(env smt.Env, symbols []*subset.Symbol) []cell {
		cells := cellsOf(instance, symbols)
		for k := range cells {
			terms = append(terms, cells[k].term(env))
			targets = append(targets, &cells[k])
		}
		return cells
	}
	c.constants = add(q.before, m.Constants)
	c.before = add(q.before, m.Variables)
	preferences := ""
	for k, term := range terms {
		if _, result := targets[k].symbol.Type.Signature(); result.Kind == subset.Boolean {
			preferences += "(assert-soft (not " + term + "))\n"
		} else {
			preferences += "(assert-soft (= " + term + " 0))\n"
		}
	}
	if c.action != nil {
		c.arguments = add(q.before, c.action.Parameters)
	}
	c.after = add(q.after, m.Variables)
	variables, _ := c.goal.Formula.Universal()
	c.witnesses = add(q.witnesses[0], variables)
	result, values, err := z3.check(ctx, finiteOptions+q.String()+preferences, terms)
	if result == unknown {
		result, values, err = z3.check(ctx, finiteOptions+q.String(), terms)
	}
	if err == nil && result != sat {
		err = fmt.Errorf("Z3 returned %s instead of the counterexample for %s", result, c.goal.Name)
	}
	for k, value := range values {
		targets[k].value = value
	}
	return err
}

// String describes the counterexample. It omits the cells of functions that are 0 or FALSE.
func (c *counterexample) String() string {
	var b strings.Builder
	section := func(title string, cells []cell, omit func(k int, c cell) bool) {
		bySymbol := map[*subset.Symbol][]string{}
		var order []*subset.Symbol
		for k, c := range cells {
			if omit(k, c) {
				continue
			}
			if bySymbol[c.symbol] == nil {
				order = append(order, c.symbol)
			}
			bySymbol[c.symbol] = append(bySymbol[c.symbol], c.String())
		}
		if order != nil {
			fmt.Fprintf(&b, "  %s\n", title)
		}
		for _, s := range order {
			fmt.Fprintf(&b, "    %s\n", strings.Join(bySymbol[s], ", "))
		}
	}
	empty := func(_ int, c cell) bool {
		_, result := c.symbol.Type.Signature()
		return c.value == "false" || c.value == "0" && result.Kind == subset.Natural
	}
	emptyKey := func(k int, c cell) bool { return len(c.keys) > 0 && empty(k, c) }
	fmt.Fprintf(&b, "  %s: %s\n", c.goal.Name, c.goal.Doc)
	section("It is false for:", c.witnesses, emptyKey)
	section("Constants:", c.constants, emptyKey)
	section("State (all other values are 0 or FALSE):", c.before, empty)
	section("Arguments of "+c.step()+":", c.arguments, emptyKey)
	section("Changed by the step:", c.after, func(k int, after cell) bool { return after.value == c.before[k].value })
	return b.String()
}
