// Package sim is a deterministic simulator that runs a whole cluster in one process. Networks,
// disks, clocks, crashes and clients are simulated from a seed, and invariants are checked after
// every event. The simulator is a host of core/replica, like the production server, so it runs
// production code from the message codec down to the on-disk format of the log.
//
// # Runs
//
// A run is determined by its seed and its options ([config.Options]). By default the options are
// also derived from the seed. A [cluster.World] holds the simulated time (true time, as opposed to
// the drifting clocks of the nodes), a totally ordered event queue, and all nodes and clients. The
// same seed always produces the same run, which a hash over all events verifies. Every random
// choice has a stable ID (see package choice).
//
// A run has two phases. In the fault phase, faults are injected. In the liveness phase, all faults
// have ended, and the cluster must commit a new update and converge to one state.
//
// A disaster, such as a rollback of a majority, can start a second branch. Each branch has its own
// [cluster.Truth], and the checks run for each separately.
//
// # Packages
//
//	trace        events that a run reports
//	choice       random choices and distributions of delays
//	config       options, fault classes, and their derivation from a seed
//	exception    the table of the exceptions to the checks
//	simnet       links, connections and partitions
//	workload     operations that clients request
//	oracle       checks that use only disk contents and messages, never a node's memory
//	cluster      machines, clients, and the scheduling of faults
//	fault        injection of faults that last for a period
//	check        checks that inspect a node, and the calls of all checks
//	stage        scripted control of a cluster, for tests and scenarios
//	watchers     clients that watch a key prefix
//	mvccclients  clients of the MVCC store
//	sim          [Run], which combines the packages above
//	replay       saved schedules, and shrinking of failing runs
//	timeline     recording of a run for display
//	steps        the faults and expectations of scenario files
//	story        description of a run in plain words
//	page         rendering of a timeline or a story as a web page
//	scenario     scripted scenarios
//	spectrace    export of runs as steps of the TLA+ specifications
//	simtest      whole production nodes in virtual time, for the tests of applications and of the server
//	cli          the arakoon-sim command
//
// Each package imports only packages listed above it. All except sim, spectrace, simtest and cli
// are in sim/internal. The simulated disk is core/disk/simdisk.
//
// # Trace format
//
//	0.691804 n2 recv <- n1 Accept b=1.3 first=1 commit=6 from=7 values=2
//	|        |  |          message and its fields
//	|        |  event: send, lose, cut, recv, a spec action, a job, ...
//	|        node ("--" if the event concerns no single node)
//	true time in seconds
//
// # Checks
//
// A world reports its events through [cluster.Observer], and package check dispatches them to the
// checks. The comment of that package explains how to add one. The command "arakoon-sim checks" lists
// all checks and the file that implements each.
//
// [NewStage] returns a cluster without random faults, in which a test or a scenario injects the faults
// itself.
package sim
