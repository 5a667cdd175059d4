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
//   - API: log.go, errors.go, stats.go.
//   - Writing: queue.go, sync.go, writer.go, margin.go, batchsizes.go, segmentlist.go.
//   - File formats, each documented above its codec: batch.go, segment.go, idfile.go, manifest.go,
//     tlx.go. They share codec.go and header.go.
//   - Reading: cache.go, index.go, read.go, lookup.go.
//   - Startup: open.go, chain.go (finds the segments), scan.go (finds the batches), classify.go
//     (torn or damaged), recover.go, damage.go, bounds.go, checkpoint.go (reconciles the log with the state
//     machine), carry.go, fingerprint.go.
//   - Reclaiming space: maintenance.go, compress.go, space.go, install.go.
//   - Finding and repairing damage while the log is open: scrub.go, rewrite.go.
//   - Offline tools: inspect.go, dump.go, ls.go, salvage.go, verify.go.
//
// DESIGN.md explains the design decisions and the rejected alternatives.
package tlog
