// Package lessor implements the master's time-based tasks for the MVCC store: handling lease
// keep-alives, expiring leases and compacting history. It performs no I/O and reads no clock. The
// Replica drives it through [core.LeaderTasks], so the same code runs in production and in the
// simulator.
//
// # Overview
//
//	apply job:  Store.Apply -> NoteLease, NoteState
//	                              | Observe
//	                              v
//	owner:      leases by deadline, ages of revisions -> Due, Updates -> log
//	                              ^
//	            Replica.QueryLeader on any node -> Query -> LeaseStatus
//
// Every node tracks the leases, but only the holder of the master lease handles keep-alives and
// proposes updates. A keep-alive is confirmed in the same way as a linearizable read.
//
// # Safety: leases never expire early
//
// A lease lasts at least its TTL, measured from the time at which the client sent the grant or the
// last acknowledged keep-alive. This assumes that clock rates differ by at most 2%. Timestamps from
// different clocks are never compared.
//
//   - A new master resets every lease that has ever been renewed to its full TTL. The first
//     keep-alive of a lease is therefore not acknowledged until a Renewed update has been applied.
//     Later keep-alives are not written to the log.
//   - Once the master has proposed to expire a lease, keep-alives for that lease wait until the
//     lease is deleted or the ballot changes.
//   - An Expire update can be chosen long after its proposer lost leadership, when a new master has
//     already acknowledged keep-alives. The master's updates therefore carry its ballot, and have
//     no effect once the barrier of a higher ballot has been applied.
//
// # Liveness: abandoned leases always expire
//
// A new master does not extend a lease that has never been renewed. While such leases exist, the
// master increments a replicated clock once per second, and its successor uses that clock to
// compute the remaining time. These leases expire late by the time during which there was no
// master, plus about one second per change of master. A Grant does not carry a timestamp.
//
// The master has at most one batch of its own updates in flight, with at most one Expire of bounded
// size. Client updates are processed between batches, so they are not blocked when many leases
// expire at once. The owners of overdue leases take turns, and large leases observe the same pause as the
// costly updates of clients.
//
// # Reading order
//
//	lessor.go        the methods called by the state machine and the Replica
//	query.go         queries for the state of a lease
//	leases.go        the deadlines of leases
//	compaction.go    automatic compaction
//	enable.go        enabling the MVCC store without a client's request
//	initialadmin.go  adding the first user
package lessor
