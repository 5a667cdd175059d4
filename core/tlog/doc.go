// Package tlog implements a node's write-ahead log on a disk.Disk. The log stores the entries that
// the node accepted and its hard state (promised ballot, commit index and longest lease).
//
// # Overview
//
//	Append ──> queue ──NextSync──> SyncJob.Run ──FinishSync──> durable through P
//	   │        (one batch = one sync)   │
//	   └─> cache ──Cached──> peers       └─> 003.tlog  header | batch | batch | …
//	                 NextRead/ReadJob <────────┤
//	                                     001.tlx 002.tlog <── NextMaintenance/MaintenanceJob
//
// The goroutine that owns a Log appends records in memory and requests jobs, which perform the I/O
// on any goroutine. At most one sync is in flight, so a crash can tear only the last batch. At most
// one maintenance job runs concurrently with the sync. Maintenance compresses and removes old
// segments and preallocates files. NextInstall restarts the log after a snapshot.
//
// Unlike a Raft log, this log is never truncated at its end. For each instance (log index), the
// entry with the highest ballot is the valid one, regardless of the order in the files. A higher
// ballot replaces a single instance and does not affect later instances. Entries below the base
// instance are obsolete, because they were removed (collapsed) or replaced by a snapshot.
//
// # Files
//
// A log directory contains the ID file, which stores the node's identity and the number of the
// newest segment, and the segments NNN.tlog, each consisting of a header and batches. A roll starts
// a segment that follows the newest one. Open starts a segment that replaces the newest one, and
// copies ("carries") the valid records into the new segment. In both cases the new segment becomes
// live (part of the log) once the ID file refers to it.
//
// Older segments are compressed to NNN.tlx and removed, oldest first. The manifest file BASE
// records the oldest live segment. Two files contain only zeros: "ahead" is the preallocated next
// segment, and "reserve" is deleted to free space when the disk is full.
//
// # Recovery
//
// An invalid batch at the very end of the log is torn. It was never acknowledged and is discarded.
// An invalid batch that is followed by other data must have been synced, so it is damaged, or lost
// if even its record table is unknown. An idle log ends with an empty batch, the sync marker, so
// that corruption of the last records is not mistaken for a torn write. The newest segment
// also keeps unused space after its last batch, so that truncation is not mistaken for one either.
//
// Damage is never silently dropped. Open reports the affected instances above the state machine's
// checkpoint as unknown, reads do not return damaged entries, and a notice record stays in the log
// until the entries are replaced or obsolete.
//
// Open skips older segments that contain no notices and no entries above the checkpoint. A skipped
// segment is scanned by the first read that needs it.
//
// # Reading order
//
// The API, and writing:
//
//	log.go, errors.go, stats.go  the API
//	queue.go                     the records that are appended but not yet durable
//	sync.go                      the job that writes and syncs one batch
//	writer.go, margin.go         appending batches to the active segment, and its margin
//	batchsizes.go                tracking whether the recent batches were large
//	segmentlist.go               the in-memory metadata of the segments
//
// File formats, each documented above its codec:
//
//	batch.go, segment.go         batches and segments
//	idfile.go, manifest.go       the ID file and the BASE file
//	tlx.go                       compressed segments
//	codec.go, header.go          the encodings that these formats share
//
// Reading:
//
//	cache.go                     the most recent entries, in memory
//	index.go                     the byte ranges that may contain an instance
//	read.go, lookup.go           the job that reads entries from disk, and locating them
//
// Startup:
//
//	open.go                      Open
//	chain.go, scan.go            finding the segments, and the batches in them
//	classify.go                  deciding whether a batch is torn or damaged
//	recover.go                   rebuilding the state of the log
//	damage.go, bounds.go         the entries that are lost, and those that remain usable
//	checkpoint.go                reconciling the log with the state machine
//	carry.go                     copying the newest segment into its replacement
//	fingerprint.go               comparing the damage that two reads of that segment find
//
// Maintenance and offline tools:
//
//	maintenance.go, compress.go  retention, and the compression of segments
//	space.go                     the reserve file and the preallocated next segment
//	install.go                   continuing from an installed snapshot
//	scrub.go, rewrite.go         finding and repairing damage while the log is open
//	inspect.go                   the state that Open would recover
//	dump.go, ls.go, verify.go    listing records and segments, and verifying the whole log
//	salvage.go                   an index of everything that can still be read
//
// DESIGN.md explains the design decisions and the rejected alternatives.
package tlog
