// Package mvcc implements the multi-version key space that is served to etcd clients: versioned
// keys, revisions, historical reads, watch events and leases. All data is stored as ordinary
// entries in an ordered map ([Space]), so the package does not depend on the rest of the state
// machine.
//
// # Overview
//
//	Request -> Check -+- ReadOnly -> Query(Reader) ------------------> Result
//	                  +- else -----> Encode -> log -> Execute(Space) -> Result
//
//	Reader -> Index.Advance -> wake -> Index.Poll -> Watcher.Next(Reader) -> Batch
//
// [Execute] is deterministic and returns a result for any input. A failed update changes nothing.
// DESIGN.md describes the storage layout, the limits and the differences from etcd.
//
// # Reading order
//
// Requests and results:
//
//	request.go, result.go      requests and their results
//	limits.go, check.go        limits, and validating a request without reading any state
//	footprint.go, estimate.go  the permissions that a request requires, and its cost
//	codec.go                   the encoding of requests
//
// Storage:
//
//	space.go, layout.go        the underlying ordered map, and the layout of its keys
//	version.go                 the records of versions, and their values
//	leasewrite.go, current.go  recognizing leases and current versions in that map
//
// Reads:
//
//	state.go                   the view of the key space for one request
//	past.go, count.go          historical reads and counts
//	range.go, query.go         ranges, and the execution of read-only requests
//
// Writes:
//
//	execute.go, txn.go         executing updates and transactions
//	commit.go                  writing the buffered changes
//	lease.go, owner.go         leases, and each user's share of them
//	runs.go                    history and compaction
//
// Watches:
//
//	watcher.go, spanscan.go    reading the events in a span
//	index.go, spantree.go      waking the watchers whose spans contain a key
//	eventorder.go              the events of a large revision, sorted by key
//
// Whole key spaces:
//
//	export.go                  reading the keys, and the values of scattered keys in parallel
//	restore.go                 saving a key space and filling a new one
//	recover.go                 continuing after a disaster
package mvcc
