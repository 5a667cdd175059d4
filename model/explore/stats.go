package explore

import "fmt"

// Stats reports the progress of a search.
type Stats struct {
	Bounds        string `json:"bounds"`
	Distinct      uint64 `json:"distinct"`       // distinct global states
	Transitions   uint64 `json:"transitions"`    // transitions executed, including those to visited states
	Depth         int    `json:"depth"`          // distance from the initial state, in steps
	Waiting       int    `json:"waiting"`        // global states not yet expanded
	Machines      int    `json:"machines"`       // distinct node states
	Messages      int    `json:"messages"`       // distinct messages
	Steps         int    `json:"steps"`          // distinct transitions of single nodes that had an effect
	AfterBoundary uint64 `json:"after_boundary"` // global states in which the new voters have chosen an entry
	Memory        uint64 `json:"memory_bytes"`
	Audited       int    `json:"audited"` // global states stored in full to detect hash collisions
}

// Stats returns the progress of the search. The Memory field is an estimate.
func (e *Explorer) Stats() Stats {
	return Stats{Bounds: e.bounds.String(), Distinct: uint64(e.seen.count), Transitions: e.made, Depth: e.depth,
		Waiting: e.now.count + e.then.count, Machines: len(e.nodeStates), Messages: len(e.messages),
		Steps: len(e.transitions) - 1, Audited: len(e.audit), AfterBoundary: e.change.afterBoundary,
		Memory: e.bytes + e.seen.bytes() + e.now.bytes() + e.then.bytes()}
}

// Found returns the violation that ended the search, or nil if none has been found.
func (e *Explorer) Found() *Counterexample { return e.found }

// Exhausted reports whether the search has visited every state within the bounds without finding a
// violation.
func (e *Explorer) Exhausted() bool { return e.found == nil && e.now.count == 0 && e.then.count == 0 }

// MissedBoundary reports whether the bounds request the replacement of a voter, but the new voters
// have not chosen an entry in any state visited. Such a search shows nothing about the membership
// change.
func (e *Explorer) MissedBoundary() bool { return e.bounds.Replace > 0 && e.change.afterBoundary == 0 }

func violationf(check, format string, args ...any) *violation {
	return &violation{check, fmt.Sprintf(format, args...)}
}
