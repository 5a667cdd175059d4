// Package spectrace converts a simulator run into a trace for the TLA+ specification. The trace has
// one line per protocol action, which resolves every nondeterministic choice of that action using
// small integers. TLC can then check that the specification allows the run (make tla ARGS='--traces
// 100'). The format is documented in tla/DESIGN.md.
//
// # Reading order
//
//	trace.go    recording the events that are relevant to the specification
//	seed.go     simulating a seed with options that keep the run short enough for TLC
//	line.go     one step of a trace
//	lines.go    converting events to lines
//	actions.go  the names and kinds of the actions
//	disk.go     the batches that survive a restart
package spectrace
