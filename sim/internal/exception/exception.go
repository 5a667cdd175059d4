// Package exception lists the exceptions to the checks of the simulator, and counts their uses.
//
// An exception accepts a run that violates a rule of a check, because the documented guarantees do not
// hold after a certain fault. table.go lists all exceptions, and "arakoon-sim checks" prints them.
//
// Three kinds of conditions in the checks are not exceptions:
//
//   - A precondition is part of the rule, and depends on what the node does or was configured to do. For
//     example, only a running node must respond, and only a voter must vote.
//   - Bookkeeping keeps the state of a check accurate after a fault. For example, the checks forget the
//     contents of a disk that was replaced. All rules then apply to the new state.
//   - Some checks inject a fault into a copy of a disk. They skip a disk on which that fault would exceed
//     the fault budget, or whose durable contents are unknown because a sync has failed.
//
// A condition is an exception if a check knows which fault was injected, and therefore accepts behaviour
// that it would otherwise report.
//
// # Adding an exception
//
//  1. Define it in table.go, with the narrowest rule and the shortest period that its reason allows.
//  2. Evaluate the rule as usual. If it is violated, call [Uses.Waive], directly or through
//     cluster.World.Unless.
//  3. Add an oracle.ExceptionCase to exceptions_test.go in package check or oracle. It must show that the
//     exception accepts its case, and that the check still fails for another rule or outside of the period.
package exception

import "slices"

// An Exception waives one rule of the checks for a limited period.
type Exception struct {
	Name   string   `json:"exception"` // short name, as printed in the summary of a sweep
	Checks []string `json:"checks"`    // IDs of the checks that have the rule
	Rule   string   `json:"rule"`      // rule that is waived
	Period string   `json:"period"`    // nodes for which it is waived, and for how long
	Reason string   `json:"reason"`    // why a correct implementation may violate the rule
}

var all []*Exception

func define(e Exception) *Exception {
	all = append(all, &e)
	return &e
}

// All returns all exceptions in the order of the table.
func All() []*Exception { return slices.Clone(all) }

// Uses counts the violations that each exception has waived, by the name of the exception. It is not
// safe for concurrent use.
type Uses map[string]uint64

// Waive returns applies, and counts a use of e if that is true. The caller must have found that the rule
// of e is violated, so that an exception without uses is known to be unnecessary.
func (u Uses) Waive(e *Exception, applies bool) bool {
	if applies {
		u[e.Name]++
	}
	return applies
}

// Runs counts the runs that have used each exception, by the name of the exception. It counts runs instead
// of uses, because a check that runs after every event finds the same violation many times.
type Runs map[string]uint64

// With returns the counts of r after one more run, which had the given uses. It may modify r, which may
// be nil.
func (r Runs) With(uses Uses) Runs {
	if r == nil {
		r = Runs{}
	}
	for _, e := range all {
		r[e.Name] += min(uses[e.Name], 1)
	}
	return r
}
