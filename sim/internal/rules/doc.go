// Package rules says what one process may do: how long it may wait for a piece of a snapshot, which
// jobs it may have out, how often a cluster at rest may write. Each rule is a function from what a
// node does to a [oracle.Violation] or nil; what a rule remembers of a process is a value of its own.
//
// snapshots.go is about nodes that are behind, work.go about jobs, messages and rest. Package
// cluster asks them; checks that need no word of a node are in package oracle.
package rules
