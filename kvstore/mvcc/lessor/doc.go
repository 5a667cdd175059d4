// Package lessor is what the master does for the revised key space by its own clock: it answers
// keep-alives, ends leases, and compacts history. It is pure logic, which the Replica drives as
// [core.LeaderTasks], so both hosts run it.
//
// # Picture
//
//	apply job:  Store.Apply -> NoteLease, NoteState
//	                              | Observe
//	                              v
//	owner:      leases by deadline, ages of revisions -> Due, Updates -> log
//	                              ^
//	            Replica.Consult(KeepAlive or TimeToLive) -> Answer -> LeaseStatus
//
// Every node follows the leases; only a master under its read lease answers and proposes.
//
// # No lease ends early
//
// A lease lasts at least its length after its grant was sent, and after each keep-alive that was
// answered, if clocks run at the same rate within 2 %. Nobody compares the readings of two clocks.
//
//   - A new master gives each lease that was ever renewed its whole length again. So the first
//     keep-alive of a lease waits until Renewed is applied; later ones don't touch the log.
//   - Once a lease is in an Expire, its keep-alives wait until it is gone, or the ballot has changed.
//   - An Expire may be chosen long after its master has gone, behind keep-alives that another one
//     has answered. So the master's updates carry its ballot, and the barrier of a higher one voids them.
//
// # Every lease ends
//
// A lease that was never renewed is not extended by a new master. While there are such leases, the
// master adds a second to the state's clock each second, and its successor counts on from there. They
// end late by the time without a master, and by about a second for each change. A Grant carries no time.
//
// One batch of the master's is under way at a time, with one Expire of bounded size. Clients' updates
// pass between two, so many leases that end at once go at the cluster's own pace.
//
// # Reading order
//
// keeper.go (what the store and the Replica call), leases.go, compaction.go.
package lessor
