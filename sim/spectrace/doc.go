// Package spectrace converts a simulator run into a trace for the TLA+ specification. The trace has
// one line per protocol action, which resolves every nondeterministic choice of that action using
// small integers. TLC can then check that the specification allows the run (make tla ARGS='--traces
// 100'). The format is documented in tla/README.md.
package spectrace
