// Package kvstore implements the replicated state machine. It executes chosen updates in log order,
// writes checkpoints of the resulting state to a file, and publishes immutable views for readers.
//
// # Overview
//
//	Apply(i, value) -> decode -> txn -> results -> apply chain
//	                              | write
//	                              v
//	               +-----> mutable memtable      writes since the last freeze
//	               |              | freeze
//	               |              v
//	Query -> View -+-----> immutable memtable    at most one; with the tree, the "base"
//	               |              | checkpoint
//	               |              v
//	               +-----> tree (kvstore/tree)   -> Export -> a peer's Import
//
// A [Store] is deterministic: given the same checkpoint limits and user functions, the same log
// produces the same results, digests, contents and freeze points on every node. Apply accepts any
// bytes as the value of an instance and, on request, returns one result per update. A failed update
// changes nothing. This includes user functions, and sequences that fail in a deeply nested step.
// The only input that stops the store is a call to a user function that is missing from this
// binary, because other nodes have executed that call.
//
// # Memtables
//
// A memtable is an overlay on an older, underlying state. It holds entries (a value or a tombstone
// per key) and prefix tombstones. A prefix tombstone records how many keys it hides, so deleting a
// prefix does not visit the keys in the tree. An entry records whether it shadows an underlying
// key. A set leaves this unresolved so that it needs no read, and the key is looked up only when it
// is counted or deleted. The entries are stored in a copy-on-write B+tree (package memtree).
//
// A freeze makes the mutable memtable immutable and starts a new one. When the checkpoint of the
// immutable memtable completes, the new tree replaces both that memtable and the old tree. The
// visible content stays the same, so this may happen in the middle of an Apply.
//
// # Checkpoints
//
// A freeze point is an instance at which the write counters reach their limit or the master has
// proposed a checkpoint. Every node freezes its memtable there, unless its previous checkpoint is
// still pending. A node may also freeze at other instances, for example to save memory. It spaces those
// freezes so that a heavy load makes it miss only the freeze points that the master proposes.
//
// The store's owner, which is the node's event loop, obtains the checkpoint work in bounded slices
// (NextSlice), runs each slice on any goroutine, and returns it (FinishSlice). Between checkpoints,
// slices free pages and shrink the file. After a restart the store opens at its newest usable
// checkpoint, and the later instances are replayed from the log.
//
// A checkpoint also serves as a snapshot for another node. An Export returns its entries in chunks,
// and an Import builds a new file from them next to the current store file.
//
// # Cost
//
// The cost of a built-in update of the native key space depends mainly on its own size, not on the
// size of the stored data. A comparison reads a large stored value only if the lengths match.
// Results are built only if a client is waiting for them, and a large result is read when it is
// sent ([Pending]). AssertRange and MVCC updates scan a long run of deleted keys only once
// (emptyRanges). A prefix deletion counts the keys of the immutable memtable using cached block
// sums (rangeSums). User functions and MVCC updates have explicit limits on the bytes that they
// read and write.
//
// # Views
//
// A [View] is immutable and safe for concurrent use. It is reference-counted, and the pages of its
// tree are not reused while it is retained. Creating a view copies nothing, but later updates must
// copy the memtable nodes that they modify.
//
// # Watches
//
// Each effective write to the native key space is recorded in the store's change feed (package
// changefeed), so a rejected update produces no change. A restart, a snapshot installation and a
// reset all clear the change feed. A replay can instead follow the same writes, in both key spaces and
// with their users, through [Store.Observe].
//
// # Users
//
// Users and their roles (package auth) are part of the state. An update is authorized when it is
// applied, and a query is authorized against the policy of its view. Checkpoints and snapshots
// contain the policy, and so do full backups (package archive). A backup that is a store file does not.
//
// # The MVCC store
//
// Enabling the feature "revisions" adds a second map, which has the same structure as the first and
// is stored in the second tree of the file. Package mvcc keeps the etcd key space in this map.
// Freezes, checkpoints, snapshots and content digests cover both maps. A command.MVCCUpdate writes
// to the MVCC store, [View.MVCC] reads it, and package lessor expires its leases and compacts it.
// While the feature is disabled, files, snapshots and digests contain no trace of the second map.
//
// # Digests
//
// The apply chain is a running hash of (previous hash, instance, updates, results) for each
// instance. Two nodes with the same apply chain have executed the same updates with the same
// results. The content digest is a sum over the entries, so two nodes with the same content have
// the same digest however they reached it. The tree computes the content digest per subtree
// when it writes a checkpoint. Nodes exchange and compare both digests. The digests detect faults
// and bugs, but not deliberately crafted collisions.
//
// # Reading order
//
// The store, and writes:
//
//	store.go                        Options and Store
//	bind.go                         association with a log directory
//	validate.go, demand.go          validating an update, and estimating its cost
//	apply.go, readahead.go          applying entries, and loading the data that they need in advance
//	txn.go                          atomicity
//	execute.go                      each kind of update
//	call.go                         user functions
//	pending.go                      results whose large values have not been read yet
//	observe.go                      effects during a replay
//	failure.go                      panics and failed reads during the execution of an instance
//	loads.go                        bulk loads
//
// Memtables and reads:
//
//	entry.go, arena.go              the record for one key, and the memory for keys and values
//	memtable.go, mutable.go         memtables, and the one that updates write to
//	prefixmap.go                    the prefix tombstones of a memtable
//	base.go                         the immutable memtable over the tree
//	rangesums.go                    sums over key ranges
//	view.go, query.go               immutable views, and the queries on them
//	cursor.go                       the merging iterator
//	size.go                         the size of the live data
//	emptyranges.go                  a cache of key ranges without live keys
//	users.go                        authorization of reads and writes
//
// The MVCC store:
//
//	revisions.go                    the feature gate, and updates
//	access.go, owners.go            authorization, and the owners of leases
//	mvccmap.go                      the second map
//
// Checkpoints, snapshots and recovery:
//
//	checkpoint.go                   writing a checkpoint
//	meta.go, digest.go              the state other than the entries, and content digests
//	export.go, import.go, chunk.go  sending and receiving snapshots, and their chunks
//	exportreader.go, summary.go     reading the MVCC store of an export, and summarizing a snapshot
//	copy.go, stream.go              backups and head.db
//	damage.go, replace.go           recording damage to the store file, and replacing that file
//	salvage.go                      merging damaged stores, and continuing in a new cluster
//	populate.go                     filling a new store with the keys of an etcd snapshot
//	stats.go                        statistics and disk space estimates
package kvstore
