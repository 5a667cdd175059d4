// Package proved executes the protocol of tla/TLogProof.tla, for which "make prove" proves the theorems.
//
// The file module.go is generated from that module by "go run ./cmd/tools/prove --generate". It has
// a field of [State] for each variable, an [Action] for each step, and a [Property] for each invariant
// and theorem. A caller executes a step by calling Check and, if that returns nil, Apply.
//
// # Quantifiers
//
// The sorts of the module are infinite, so a quantifier cannot visit all values. If the formula bounds
// its variable on both sides, the quantifier visits exactly that range. Otherwise it visits the lowest
// possible value, the values that have been mentioned, and one value above the highest of them. A value
// is mentioned if it is an argument of the current step or an earlier one, if a step has copied it from
// a constant, or if it was passed to a method such as [State.MentionNode].
//
// The set Node consists of exactly the mentioned nodes.
//
// # Reading order
//
//	proved.go           actions and rules
//	map.go, nodeset.go  total functions, and sets of nodes
//	quantifier.go       the evaluation of universal quantifiers
//	explain.go          the values that make a guard or a property false
//	module.go           the generated translation of the module
package proved
