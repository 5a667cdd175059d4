// Package kvstore is the state machine: it executes chosen updates in order, writes
// checkpoints of what they made to a file, and publishes immutable views for
// readers.
//
// # Picture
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
// A [Store] is deterministic (the same values give the same results, chain,
// contents and freeze points on every node) and total: whatever bytes an instance
// holds, Apply gives one result per update and goes on. What fails changes
// nothing: a sequence, however deep its failing step, and a user function. Only at a call of a
// function that this build lacks it stops, since other nodes have executed that.
//
// # Memtables
//
// A memtable holds entries (a value or a tombstone per key) and prefix tombstones, over the
// older state "below" it. A prefix tombstone knows how many keys it hides, so deleting a
// prefix doesn't visit the keys in the tree. An entry records whether it shadows a key below,
// or leaves that unresolved until keys are counted, so a set reads nothing. The entries lie in a
// copy-on-write B+tree (package memtree).
//
// A freeze makes the mutable memtable immutable and begins a new one. When the checkpoint of
// the immutable memtable is done, the new tree replaces it and the old tree. The visible
// content stays the same, so this may happen in the middle of an Apply.
//
// # Checkpoints
//
// A freeze point is an instance at which every node freezes, because the counters of writes
// have reached their limit or the master has proposed a checkpoint. The store's owner, the
// node's loop, gets the checkpoint's work in slices (NextSlice), runs each on any goroutine,
// and hands it back (FinishSlice).
// Between checkpoints the slices free pages and shrink the file.
// After a restart the store is at its newest checkpoint, and the log brings the
// rest.
//
// A checkpoint is also what another node can install: an Export gives its entries
// in chunks, an Import builds a file of them beside the present one.
//
// # Cost
//
// The cost of an update depends on its own size, not on what is stored. A stored value is read
// only to compare it with one of the same length. Results are built only if a client waits for
// them, and a large one is read when it is sent ([Pending]). Updates walk through a stretch of
// deleted keys only once (emptyRanges), and count the keys under a prefix by blocks (rangeSums).
//
// # Views
//
// A [View] never changes and may be read from many goroutines. It is reference-counted: as
// long as it is retained, the pages of its tree are not used again. Taking one
// copies nothing, but makes the next updates copy the nodes that they touch.
//
// # Watchers
//
// Each write to the mutable memtable that has an effect is noted in the store's history (package changefeed),
// so a refused update leaves no note. A restart, a snapshot and a reset begin the history anew.
//
// # Users
//
// The users and their roles (package auth) are part of the state. An update is checked when it
// is applied, a query against the policy of its view. Checkpoints and snapshots hold the policy,
// backups don't.
//
// # The revised key space
//
// Once the feature "revisions" is enabled there is a second map, made like the first, whose tree is the
// file's second. Package mvcc keeps all that etcd's clients see in it. Freezes, checkpoints, snapshots
// and content digests cover both maps. A command.MVCCUpdate is executed on it, [View.MVCC] reads it, and
// package lessor ends its leases and compacts it. While the feature is off, no byte differs from those of a
// build without it.
//
// # Digests
//
// The apply chain hashes (previous chain, instance, updates, results) per
// instance: two nodes with the same chain executed the same history with the
// same outcome. The content digest is a sum over the entries, so it does not
// depend on the history: two nodes with the same content have the same digest. The
// tree computes it, per subtree, when it writes a checkpoint. Nodes exchange and
// compare both. They guard against faults and bugs, not against crafted collisions.
//
// # Reading order
//
//   - The store: store.go, bind.go (which log it belongs to).
//   - A write: admit.go, apply.go, txn.go (all or nothing), execute.go (each kind of update),
//     call.go (user functions), pending.go (results).
//   - Memtables: entry.go, arena.go, memtable.go, mutable.go, base.go (the immutable memtable
//     over the tree), rangesums.go.
//   - A read: view.go, query.go, cursor.go (the merging iterator), emptyranges.go.
//   - Both: users.go (what the caller may do).
//   - The revised key space: revisions.go (the gate, updates, roles), revisedmap.go (the second map), restore.go.
//   - Durability: checkpoint.go, meta.go, digest.go.
//   - Snapshots: export.go, import.go, copy.go (backups and head.db).
//   - Figures and the need for disk space: stats.go.
package kvstore
