// Package mvccclients simulates clients of the MVCC store. These are the types:
//
//   - Writers submit random updates and query random nodes at current and past revisions.
//   - A filler writes and deletes many keys in one revision.
//   - Lockers compete for one lock, pause while they hold it, and write using a fencing token.
//   - Contenders call the Lock service, whose state machine runs on the simulated nodes.
//   - Observers follow the holder of the contenders' lock.
//   - Watchers watch a random node, stall occasionally, and resume on other nodes.
//   - Readers perform linearizable reads on random nodes.
//   - Pollers read events and keys like the clients of the native port, or with a small budget.
//   - Register clients read and write a few keys, whose history Porcupine checks.
//   - Holders send keep-alives for a lease to random nodes, and eventually abandon the lease.
//   - Tenants use each other's keys and leases as different users, whose roles the native clients change
//     meanwhile. One more client revokes leases as their owner. They replace the other types in a run with users.
//
// Like etcd clients, they send their updates to random nodes, which forward them to the master.
//
// Package oracle checks their results (see check_mvcc.go, check_client_lease.go and
// check_lock.go). Each client has its own random stream.
//
// # Reading order
//
//	group.go      the set of clients and their common code
//	writer.go     updates and queries
//	reader.go     linearizable reads and polls
//	register.go   the search for a linearization
//	holder.go     leases and keep-alives
//	tenant.go     the owners of leases
//	access.go     the situations of access control that tenants have reached
//	locker.go     the distributed lock
//	contender.go  the Lock service
//	observer.go   the Election service
//	watcher.go    watches
package mvccclients
