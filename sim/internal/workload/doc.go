// Package workload generates the operations of simulated clients from the random choices of a run.
//
// # Reading order
//
//	workload.go     basic operations on keys and ranges
//	wide.go         large values and less common operations
//	mixed.go        sequences of random updates
//	users.go        client identities and user management
//	roles.go        calls of etcd's Auth service
//	consistency.go  consistency levels of queries
package workload
