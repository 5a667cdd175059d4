// Package admission decides which client a node serves next, and how much each client may hold. All
// client ports share it. The package is deterministic: it has no clock, goroutine or lock, and its
// types are not safe for concurrent use.
//
//	request --> Controller: request memory
//	              |
//	              +-- read ----> Controller: response memory, scan, processor
//	              +-- update --> Controller: response memory --> Scheduler --> log
//
// A client is a user, or a source address if the caller has no user. A Controller hands out the
// resources of one node. A Scheduler orders updates, and is owned by package replica. Both keep
// their waiting requests in a Queue, which gives an equal share to every client, divides that share
// between the client's small and large requests, and divides those among its connections.
//
// # Deadlock
//
// A request acquires resources in the order of the Resource constants, and at most one claim of
// each. It never waits for a claim to grow. If Resize fails, the request releases the claim and
// starts again with a larger one. The holder of a resource therefore waits only for later resources
// or for its client, and Controller.Stalled reports the clients that do not make progress.
//
// Small, medium and large claims draw on separate pools. A request of unknown length may therefore
// hold a claim for request memory while it waits for one in a pool for larger claims.
//
// # Reading order
//
//	queue.go                    hierarchical fair queueing
//	limits.go, pool.go          resources, the memory budget, and each client's share
//	controller.go, transfer.go  claims, and the detection of stalled transfers
//	calls.go                    the capacity that open-ended calls must leave to short ones
//	restricted.go               the common share of all callers without a role
//	login.go                    the rate of password checks
//	scheduler.go                the window of updates in flight
//	deadline.go                 the refusal of requests that cannot be served in time
package admission
