// Package mvcc is the key space that etcd's clients see: keys with versions, one revision per
// change, old states, events and leases. It keeps all of that as ordinary entries of an ordered
// map ([Space]) and knows nothing else of the store.
//
// # Picture
//
//	Request -> Check -+- ReadOnly -> Query(Reader) ------------------> Result
//	                  +- else -----> Encode -> log -> Execute(Space) -> Result
//
//	Reader -> Index.Advance -> wake -> Index.Poll -> Watcher.Next(Reader) -> Batch
//
// [Execute] is deterministic and total: any bytes give a result, and an update that fails
// changes nothing. DESIGN.md has the layout, the bounds and the differences from etcd.
//
// # Reading order
//
//   - The vocabulary: request.go, result.go, limits.go, check.go, footprint.go, codec.go.
//   - The map: space.go, layout.go, written.go.
//   - Reading: state.go, past.go (old states), range.go, query.go.
//   - Writing: execute.go, txn.go, commit.go, lease.go, runs.go (history and compaction).
//   - Watching: watcher.go, index.go.
//   - Into another cluster: restore.go.
package mvcc
