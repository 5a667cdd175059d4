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
//   - Requests and results: request.go, result.go, limits.go, check.go, footprint.go, codec.go.
//   - Storage: space.go, layout.go, version.go (records and their values), leasewrite.go, current.go.
//   - Reads: state.go, past.go (historical reads), count.go, range.go, query.go.
//   - Writes: execute.go, txn.go, commit.go, lease.go, owner.go (shares of leases), runs.go (history
//     and compaction).
//   - Watches: watcher.go, spanscan.go, index.go, spantree.go, eventorder.go.
//   - Saving a key space and filling a new one: restore.go. Continuing after a disaster: recover.go.
package mvcc
