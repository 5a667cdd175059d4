// Package tree is the store file: a copy-on-write B+tree on a Disk, which changes
// by whole checkpoints only.
//
// # Picture
//
//	meta 0, meta 1 ──> root ──> branches ──> leaves ──> blobs (large values, long keys)
//	       ├─────────> the root of a second tree, if there is one
//	       ├─────────> free list (free pages, subtrees to be freed)
//	       └─────────> state that doesn't fit the meta page, if there is any
//
//	Changes + old tree ──> merge ──> treeBuilder ──> writer (allocator) ──> file
//	file ──> pageReader (Cache) ──> Root, Cursor
//
// A checkpoint writes new pages beside the old ones, syncs, and then one of the two
// metas, and syncs. Until that meta is whole the file is what it was before. So a
// reader may keep a Root for as long as it likes, and a power loss at any moment
// leaves one of the two last checkpoints.
//
// Every pointer carries number, checkpoint and checksum of the page that it points to,
// with the number of keys and the content digest of all below it. A page that
// doesn't match its pointer is damaged, and nothing of it is served: a page's own
// checksum could not tell that an older one is there.
//
// # Reading order
//
//   - The API: tree.go, changes.go, errors.go, digest.go, second.go.
//   - Formats: page.go, cell.go, blob.go, meta.go, extra.go.
//   - Reading: root.go, value.go, cursor.go, pagereader.go, cache.go.
//   - A checkpoint: checkpoint.go (phases and slices), merge.go (the walk along the changes),
//     readahead.go, builder.go (new pages from the leaves upward), writer.go.
//   - Free pages: allocator.go (in memory), freelist.go (on disk), vacuum.go (shrinking the file).
//   - Whole files: bulkload.go (from a snapshot), check.go, dump.go.
//
// Package treetest lets the power fail at every operation. DESIGN.md has the reasons.
package tree
