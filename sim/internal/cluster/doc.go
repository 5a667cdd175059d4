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
// The world and its nodes:
//
//	world.go, queue.go             the main loop and its events
//	new.go                         creating a World, and scheduling a standard run
//	node.go, nodestate.go, job.go  a process: its inputs, event loop, state and background jobs
//	machine.go, reopen.go          the state machine of a node, and reopening its replica
//	startup.go                     the decision how a process starts, and its exit after a removal
//	clock.go, wallclock.go         monotonic clocks and wall clocks
//	net.go                         the connection to package simnet
//	files.go, tap.go               the paths of a node's files, and recording which log writes are durable
//	observer.go, verdict.go        the events that the checks receive, failures, and the ground truth
//	action.go, trace.go            the actions of the specification, and the trace with its hash
//	marks.go, coverage.go          rare situations, and counting how often a run reaches them
//
// Clients and operators:
//
//	client.go, pipeline.go         clients
//	session.go                     the server side of a connection
//	reads.go, forward.go           weak reads, and the other requests that any node serves
//	history.go                     the recorded operations, for the linearizability check
//	bulk.go                        a background workload that makes the stores large
//	overload.go                    greedy clients, and updates that take long to apply
//	operator.go                    admin requests
//	backup.go, destination.go      backups that an operator takes, and the backup destination
//	periods.go, versions.go        changes of the lease period, and rolling upgrades and downgrades
//	director.go                    executing handwritten steps during a standard run
//
// Faults:
//
//	nemesis.go, effect.go          fault scheduling, and the faults that were drawn but not applied
//	aim.go                         faults that are aimed at unusual nodes and at single moments
//	budget.go, impact.go           limits on data loss, so that a correct cluster always survives
//	partition.go                   cutting and restoring links
//	powerloss.go, diskfault.go     power losses, and disk faults such as failed syncs
//	misread.go                     reads that return wrong data once, and writes that are cut short
//	ioerror.go                     disk operations that fail once
//	corruption.go, repair.go       corruption of stored data, also in the logs of several nodes at once
//	divergence.go                  a node that applies an update differently from the others
//	hostile.go                     forged messages from a former member
//	diskchange.go, members.go      disk images, disk replacement and membership changes
//	calls.go, refusal.go           membership requests through etcd's API, and provoking their refusal
//	machines.go, stranger.go       members that move, removed disks that return, and processes outside the cluster
//	disaster.go, branches.go       a rolled-back or lost majority, and the branches that result
//	recover.go, founder.go         recovery from a lost majority, and the loss of the survivor before it serves
//	quietperiod.go                 temporary stops of all faults
//	healing.go                     the final phase, in which faults stop and the cluster must recover
//	exclusion.go, lostsite.go      network faults and lost datacentres that persist in that phase
package cluster
