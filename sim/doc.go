// Package sim is the second host of core/replica: a whole cluster in one process, with seeded
// networks, disks, clocks, crashes and clients, and checks that look after every event. What it
// drives is production code, from the message codec down to the bytes of the log.
//
// # A run
//
// A run is determined by its seed and its options ([config.Options]); most seeds draw their own.
// [cluster.World] holds true time, an event queue with a total order, and everything that exists. The
// same seed gives the same run: the trace hash over all events says so. Every random choice is
// a choice point with a stable ID (package choice).
//
// A run has two parts: the faulty one, and the liveness phase. In that all faults have ended, and
// the cluster must commit something new and come to one state.
//
// # The packages
//
//	trace      the events that a run reports
//	choice     every random choice, and how long things take
//	config     options, the classes of faults, and what a seed draws of them
//	simnet     links, connections and partitions
//	workload   what clients ask for
//	oracle     what the disks of all nodes say together; checks that never look into a node
//	rules      what one process may do
//	cluster    nodes and clients
//	fault      what strikes them for a while
//	watchers   clients that follow a prefix
//	mvccclients  clients of the MVCC store
//	sim        checks that look into a node, and [Run], which puts all of these together
//	replay     a run in a file; the smallest run that fails in the same way
//	timeline   what a person wants to see of a run
//	page       the same as a web page
//	scenario   situations told step by step
//	spectrace  runs as steps of the TLA+ specs
//	simtest    a host of its own: an application's tests against a simulated cluster
//	cli        the command arakoon-sim
//
// Each imports only those above it. All except sim, spectrace, simtest and cli are in sim/internal.
// The simulated disk is core/disk/simdisk.
//
// # A trace
//
//	0.691804 n2 recv <- n1 Accept b=1.3 first=1 commit=6 from=7 values=2
//	|        |  |          message, with its fields
//	|        |  what happens: send, lose, cut, recv; a spec action; a job; …
//	|        the node ("--": the world)
//	true time in seconds
//
// # The checks
//
// registry.go lists them, with the file of each (arakoon-sim checks). Tests show of each that it
// fires on a hand-made flaw, and stays silent without it (cases_*_test.go).
// cluster.Observer is what a world tells them, checks.go what they do with it.
//
// A [Stage] is a cluster without chance, to which a test or a scenario brings the faults.
package sim
