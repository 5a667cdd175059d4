// Package cluster simulates a cluster. Its nodes run the production code on simulated disks,
// network links and clocks, while clients send requests and a nemesis injects faults.
//
// A [World] holds the simulated time, a totally ordered event queue, and all nodes and clients. A
// run is fully determined by its options and its source of random decisions. An [Observer] checks
// invariants as the run proceeds, and a [Listener] receives the trace. Neither affects the run.
//
// Simulated time is the global time of the World, in nanoseconds since the start of the run. Each
// node also has a local [Clock], which drifts relative to simulated time. The types in this package
// are not safe for concurrent use.
//
// # Reading order
//
//	world.go, queue.go         the main loop and its events
//	node.go, job.go            a process: its inputs, event loop and background jobs
//	client.go, pipeline.go     clients (session.go is the server side of a connection)
//	nemesis.go                 fault scheduling
//	budget.go, impact.go       limits on data loss, so that a correct cluster always survives
//	diskchange.go, members.go  disk replacement and membership changes
//	disaster.go, histories.go  a rolled-back or lost majority, and the histories that result
//	recover.go                 recovery from a lost majority
//	destination.go, archive.go the backup destination, and the checks of continuous backup
//	liveness.go                the final phase, in which faults stop and the cluster must recover
package cluster
