// Package spec is a Go translation of tla/TLogPaxos.tla. It defines the state of the specification,
// and the guards and effect of each action. It was written from the TLA+ text and shares no code
// with the implementation.
//
// [Enumerate] visits all reachable states of a bounded model. The number of states, and on request
// the whole graph, is compared with TLC's result for the same model. This shows that the
// translation is faithful, and [Ablate] shows that each guard is tested. The explorer calls
// [State.Step] through refine.Tracker to measure how much of a bounded model the implementation
// reaches.
//
// The simulator's spec-step check does not use this package. It executes package proved instead
// (see docs/internals/proof.md).
//
// Short field names such as pro, com and mb are the names of the TLA+ variables.
//
// Reading order: state.go and table.go, then one file per group of actions (disk.go, phase1.go,
// phase2.go, recovery.go, lease.go), then invariant.go and graph.go.
package spec
