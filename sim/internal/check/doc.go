// Package check runs the checks of the simulator. [Install] attaches a [Checker] to a cluster.World,
// which reports its events through cluster.Observer. [All] lists the checks.
//
// The checks are in two packages. Package oracle has those that need only the bytes on the disks, the
// messages and the chosen values, and that therefore cannot be misled by a node. This package feeds
// them, and has every check that looks at a node, a copy of its disk, the backup destination or the
// clients' history.
//
// A check does not change the course of a run, apart from ending it. There are two qualifications.
// The liveness check directs the run once faults have stopped (see cluster.Liveness). The checks also
// update the cluster.Truth, from which faults learn which node holds the lease and what is chosen.
//
// # Adding a check
//
//  1. Write a function that returns an *oracle.Violation, in the file of its subject. If it needs
//     state, define a type beside it, and add a field of that type to node or Checker in checker.go.
//  2. Call it from the method in events.go for the event that it observes. If there is no such event,
//     add one to cluster.Observer.
//  3. If it reports a new check ID, describe that ID in registry.go.
//  4. Add a case to cases_*_test.go: a handwritten run that fails the check with a flaw and passes
//     without it.
//
// If a fault makes a correct node violate the check, see package exception.
//
// # Reading order
//
//	registry.go                     the list of all checks
//	ignore.go                       the checks that the options no-spec and observable turn off
//	checker.go                      the state of the checks
//	events.go                       which checks run at which event
//	protocol.go, lease.go           messages, protocol actions and the master lease
//	state.go, reads.go              applied state and successful responses
//	backup.go                       the backups that operators read from a node
//	linearizable.go                 the clients' history
//	recovery.go                     restarts from copies of a disk
//	sampler.go                      the occasions on which a disk is copied
//	recovery_damaged.go             such restarts from disks that have lost durable data
//	recovery_midjob.go              such restarts in the middle of a job or of startup
//	recovery_whatif.go              such restarts with hypothetical damage
//	recovery_misread.go             such restarts with hypothetical read errors
//	repaired.go                     the end of the exceptions for a corrupt disk
//	gap.go, durable.go              entries that must stay in the log
//	discard.go                      the deletion of a store for lack of space
//	disaster.go                     a majority that is rolled back or lost
//	branches.go                     the votes of nodes on conflicting branches
//	yield.go                        the nodes that stop when two branches meet
//	hostile.go                      forged messages from removed members
//	joining.go                      wrong machines, and nodes that exit as removed
//	requests.go                     the effects of membership requests
//	logtime.go                      the time in proposals
//	archive.go                      continuous backup
//	archive_objects.go              every change to the backup destination
//	archive_restore.go              the points that are advertised as restorable
//	response.go, forward.go         deadlines for responses, and valid reasons for errors
//	overload.go                     fairness, early rejection and flow control
//	sizelimit.go                    the limit on the size of the live data
//	failstop.go                     valid reasons for a process to exit
//	nowork.go                       work that an event loop iteration has left undone
//	bounds.go                       limits on queues, jobs and files
//	jobs.go                         jobs that must not run together
//	retention.go                    limits on the log that a node keeps
//	maintenance.go                  limits on background work
//	reminder.go                     the detection of a rolled-back disk
//	liveness.go                     the final phase, in which the cluster must recover
//	liveness_idle.go                its check for election and message storms
//	liveness_members.go             its check of the membership
//	liveness_repair.go              its check of the scrub
//	liveness_archive.go             its check of continuous backup
//	liveness_shutdown.go            its check of graceful shutdown
//	determinism.go                  the comparison of two runs
package check
