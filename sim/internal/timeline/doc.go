// Package timeline collects what a person wants to see of a run: messages, who led and who held a
// lease when, injected faults, the state of every node in memory and on disk, and, where nodes
// disagree about a value, who had which one when.
//
// A [Timeline] listens where the trace does (listen.go) and looks at all nodes after every event
// (look.go); dispute.go finds the value that a failure is about. "arakoon-sim show" prints and
// draws it.
package timeline
