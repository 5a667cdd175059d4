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
// The API:
//
//	tree.go, errors.go            opening and creating a store file, and the errors
//	changes.go                    the changes that a checkpoint applies
//	digest.go                     checksums of sets of entries
//	second.go                     the second tree of a file
//
// The file format:
//
//	page.go, cell.go              pages and their cells
//	blob.go, pack.go, split.go    values in blobs, values in packs, and split values
//	meta.go, extra.go             the metadata of a checkpoint
//
// Reads:
//
//	root.go, value.go, cursor.go  a view of one checkpoint, its values, and iteration
//	pagereader.go, cache.go       reading and caching pages
//	readahead.go                  reading several parts of the file in parallel
//
// Checkpoints and free space:
//
//	checkpoint.go                 phases and slices
//	merge.go                      applying changes to the old tree
//	window.go                     batches of edits, and relocation
//	move.go                       Edit.Source
//	builder.go, writer.go         building new pages bottom-up, and writing them
//	allocator.go, freelist.go     the free pages, in memory and on disk
//	vacuum.go                     shrinking the file
//
// Operations on a whole file:
//
//	bulkload.go                   loading a snapshot
//	check.go, scrub.go            verifying a file, at once or in steps
//	dump.go, salvage.go           describing a file, and reading one that may be damaged
//
// Package treetest simulates a power loss at every disk operation. DESIGN.md explains the design
// decisions.
package tree
