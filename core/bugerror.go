package core

import (
	"fmt"
	"strings"
)

// BugError is returned when a state machine panics or finds its own state inconsistent, although
// all of its reads succeeded. Every node that applies the instance is likely to fail in the same
// way, so an operator who replaced the stores one after another would destroy the only copies of
// the data.
type BugError struct {
	Instance Instance
	Err      error
	Stack    string // stack trace of a panic, or empty
}

// Error names the instance and advises keeping the node's files.
//
//archcheck:allow advice because the warning must survive every caller that wraps this error
func (e *BugError) Error() string {
	return strings.TrimSpace(fmt.Sprintf("a bug in Arakoon occurred at instance %d: %v. The disk is not the cause. "+
		`Next: keep the store and the log of every node, and report this message (see "Internal errors" in docs/operations/repair.md)`+"\n%s",
		e.Instance, e.Err, e.Stack))
}

// Unwrap returns e.Err.
func (e *BugError) Unwrap() error { return e.Err }
