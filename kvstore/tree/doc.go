// Package tree implements the store file: a copy-on-write B+tree on a [disk.Disk] that is modified
// only by atomic checkpoints.
//
// # Overview
//
//	meta 0, meta 1 ──> root ──> branches ──> leaves ──> packs and blobs (large values, long keys)
//	       ├─────────> root of the optional second tree
//	       ├─────────> free list (free pages, subtrees to be freed)
//	       └─────────> optional blob for state that does not fit in the meta page
//
//	Changes + old tree ──> merge ──> treeBuilder ──> writer (allocator) ──> file
//	file ──> pageReader (Cache) ──> Root, Cursor
//
// A checkpoint never overwrites a page that is in use. It writes and syncs new pages, and then
// writes and syncs one of the two meta pages. The file keeps its previous contents until the new
// meta page is complete. A reader can therefore retain a [Root] indefinitely, and a power loss at
// any point leaves one of the last two checkpoints intact. A checkpoint is written in slices:
// bounded units of work that each sync the pages that they have written.
//
// Every pointer contains the page number, checkpoint number and checksum of its target. A pointer
// to a leaf or branch also contains the key count and content digest of the subtree. A page that
// does not match its pointer is treated as corrupt, and none of its data is returned. The checksum
// is stored in the pointer because a checksum inside the page could not detect a lost write that
// left an older, valid page in place.
//
// # Reading order
//
//   - API: tree.go, changes.go, errors.go, digest.go, second.go.
//   - File format: page.go, cell.go, blob.go, pack.go, split.go, meta.go, extra.go.
//   - Reads: root.go, value.go, cursor.go, pagereader.go, cache.go, readahead.go.
//   - Checkpoints: checkpoint.go (phases and slices), merge.go (applying changes to the old tree),
//     window.go (batches of edits, relocation), move.go (Edit.Source), builder.go (building
//     new pages bottom-up), writer.go.
//   - Free space: allocator.go (in memory), freelist.go (on disk), vacuum.go (shrinking the file).
//   - Whole-file operations: bulkload.go (loading a snapshot), check.go, dump.go, salvage.go,
//     scrub.go.
//
// Package treetest simulates a power loss at every disk operation. DESIGN.md explains the design
// decisions.
package tree
