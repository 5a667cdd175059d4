// Package cluster is a simulated cluster: nodes that run the code of production, on simulated
// disks, links and clocks, with clients that ask them and faults that strike them.
//
// [World] holds true time, an event queue with a total order, and everything that exists. It is
// fully determined by its options and its source of random choices. An [Observer] is told what
// happens and judges it; a [Listener] hears what the trace prints. Neither changes a run.
//
//	world.go, queue.go      the loop and its events
//	node.go, job.go         a process: inputs, turns, the work beside its loop
//	client.go, pipeline.go  clients; session.go is a connection as its node sees it
//	nemesis.go              when faults strike
//	budget.go, harm.go      what may be lost at all, so that a correct cluster can always survive
//	exchange.go, members.go other disks, and an operator that changes the members
//	liveness.go             the end of a run: no more faults, and the cluster must recover
package cluster
