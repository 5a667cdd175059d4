// Package scenario contains scripted tests of situations that a cluster must handle, such as a
// partitioned master, a voter that has lost its disk, or a first boot with one node missing.
//
// The directory files holds the scenarios that docs/reference/scenarios.md can express. Prefer that
// form for a new scenario, and list it in files.go.
//
// Any other [Scenario] injects its own faults into a [stage.Stage], which has no random faults, and
// reports metrics about the outcome.
//
// # Reading order
//
//	scenario.go   Scenario, the list of all scenarios, and those of the protocol
//	files.go      the scenarios in the directory files
//	boot.go       bootstrap, and changing the lease period
//	lock.go       identical updates from two clients
//	latency.go    the latency and message count of sequential updates
//	frames.go     a master whose large messages are lost
//	roles.go      learners and leadership transfer
//	forward.go    clients that use any node
//	store.go      checkpoints, log removal, snapshots, full disks, divergence and read-only nodes
//	transfer.go   a slow snapshot transfer
//	space.go      a full disk that clears itself
//	disks.go      a voter that loses its disk
//	repair.go     a majority whose logs lose entries
//	disasters.go  a majority that is rolled back or lost
//	founding.go   a recovered cluster that waits for its voters
//	yield.go      histories without updates, which stop only themselves
//	members.go    membership changes
//	sites.go      quorums that must include every datacentre
//	clocks.go     the time in the log
//	functions.go  binaries with different user functions
//	watch.go      clients that watch a key prefix
//	forgery.go    forged messages
//	power.go      a power loss at every disk operation of one fixed run and of the subsequent recovery
package scenario
