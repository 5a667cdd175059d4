// Package spec is a Go translation of tla/TLogPaxos.tla. It defines the state of the specification,
// and the guards and effect of each action. It was written from the TLA+ text and shares no code
// with the implementation that it checks.
//
// The package has two modes:
//
//   - [Enumerate] visits all reachable states of a bounded model. The number of states, and on
//     request the whole graph, is compared with TLC's result for the same model. This shows that
//     the translation is faithful.
//   - [State.Step] executes one action of a recorded run. The simulator's spec-step check passes it
//     every trace event of every node. The action must be enabled, and the resulting state must
//     match the state that the node reports.
//
// Bounded models use the same numbering as the TLA+ specification. In trace mode ([Config.Runs]),
// ballots and instances are unbounded, the log below the commit index is discarded, writes and
// replies wait for the fsync of their own log position, and timers are deadlines on the node's
// clock. Trace mode also has additional actions, such as leadership transfer and a restart that
// recovers unsynced entries.
//
// Short field names such as pro, com and mb are the names of the TLA+ variables.
//
// Reading order: state.go and table.go, then one file per group of actions (disk.go, phase1.go,
// phase2.go, recovery.go, restart.go, lease.go, handover.go, switch.go, history.go), then invariant.go and
// graph.go.
package spec
