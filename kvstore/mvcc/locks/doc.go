// Package locks implements the rules of etcd's Lock and Election services. It has no replicated
// state of its own, and performs no I/O: its state machines return ordinary requests of package
// mvcc, which the etcd port and the simulator execute.
//
// A lock or an election is a queue of keys. The key of a contender is the name, a slash and its
// lease ID in hexadecimal, and is attached to that lease. The key with the lowest create revision
// holds the lock. etcd's concurrency package uses the same keys, so its clients and the callers of
// the services exclude each other.
//
// # Reading order
//
//	queue.go     the keys, and the calls that need only one request
//	waiter.go    Lock and Campaign
//	observer.go  Observe
package locks
