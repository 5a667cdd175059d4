// Package cluster simulates a cluster. Its nodes run the production code on simulated disks,
// network links and clocks, while clients send requests and a nemesis injects faults.
//
// A [World] holds the simulated time, a totally ordered event queue, and all nodes and clients. A
// run is fully determined by its options and its source of random decisions. An [Observer] checks
// invariants as the run proceeds, and a [Listener] receives the trace. Neither affects the run.
//
// The checks are in package check. This package only keeps the ground truth that both the faults and
// the checks need ([Truth] and each node's ledger), and reports what package oracle finds while it
// records that truth. Otherwise it fails a run only if it cannot continue, for example after a panic or
// a response to a request that was never sent.
//
// Simulated time is the global time of the World, in nanoseconds since the start of the run. Each
// node also has a local [Clock], which drifts relative to simulated time. The types in this package
// are not safe for concurrent use.
//
// # Reading order
//
//	world.go, queue.go         the main loop and its events
//	node.go, job.go            a process: its inputs, event loop and background jobs
//	observer.go, verdict.go    the events that the checks receive, failures, and the ground truth
//	client.go, pipeline.go     clients (session.go is the server side of a connection)
//	overload.go                greedy clients, and updates that take long to apply
//	nemesis.go, effect.go      fault scheduling, and the faults that were drawn but not applied
//	budget.go, impact.go       limits on data loss, so that a correct cluster always survives
//	diskchange.go, members.go  disk replacement and membership changes
//	disaster.go, branches.go   a rolled-back or lost majority, and the branches that result
//	recover.go                 recovery from a lost majority
//	destination.go             the backup destination
//	healing.go                 the final phase, in which faults stop and the cluster must recover
package cluster
