package proved

import (
	"cmp"
	"fmt"
	"slices"
)

// Explanation collects the values that make a guard or a property false. Separate code computes it after a
// check has failed, so that a check that passes does not pay for it.
type Explanation struct {
	// Format returns the text for a value, which is a bool, an int64, a NodeSet or a []NodeSet. sort is
	// the name of the sort of a number, such as "Ballot", or "" if it has none. The caller must set Format.
	Format func(sort string, value any) string
	// Unmet lists comparisons with their actual and required values. All of them are false, and the
	// formula cannot hold unless at least one is true.
	Unmet []string
	// Facts lists the constants and variables that are involved, with their values and meanings.
	Facts []string
}

// operand is an evaluated expression.
type operand struct {
	text     string // the expression with the values of its keys, or "" for a literal
	sort     string
	value    any
	additive bool // the expression is a sum or a difference
}

// read returns the operand for name[keys[0]][keys[1]] and so on.
func (x *Explanation) read(name, sort string, value any, keys ...operand) operand {
	text := name
	for _, key := range keys {
		text += "[" + x.Format(key.sort, key.value) + "]"
	}
	if meaning, ok := meanings[name]; ok {
		x.Facts = appendNew(x.Facts, fmt.Sprintf("%s = %s: %s", text, x.Format(sort, value), meaning))
	}
	return operand{text: text, sort: sort, value: value}
}

// combine returns the operand for an arithmetic operation that has the given result.
func (x *Explanation) combine(left operand, operator string, right operand, result int64) operand {
	additive := operator == "+" || operator == "-"
	return operand{
		text:     left.source(!additive) + " " + operator + " " + right.source(operator != "+"),
		sort:     cmp.Or(left.sort, right.sort),
		value:    result,
		additive: additive,
	}
}

// source returns the expression of o. If tight is true, it encloses a sum or a difference in parentheses.
func (o operand) source(tight bool) string {
	if tight && o.additive {
		return "(" + o.text + ")"
	}
	return cmp.Or(o.text, fmt.Sprint(o.value))
}

// require records that actual lacks the relation to required.
func (x *Explanation) require(actual operand, relation string, required operand) {
	sort := cmp.Or(actual.sort, required.sort)
	text := fmt.Sprintf("%s is %s, but must %s %s",
		cmp.Or(actual.text, "the value"), x.Format(sort, actual.value), relation, x.Format(sort, required.value))
	if required.text != "" {
		text += " (" + required.text + ")"
	}
	x.Unmet = appendNew(x.Unmet, text)
}

// premise records only the facts of the premise of an implication, because a rule does not require
// its premise to be false.
func (x *Explanation) premise(explain func()) {
	count := len(x.Unmet)
	explain()
	x.Unmet = x.Unmet[:count]
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
