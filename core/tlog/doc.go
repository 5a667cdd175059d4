// Package tlog is a node's write-ahead log on a Disk: the entries that the node accepted, and
// its hard state (promise, commit index, longest lease).
//
// # Picture
//
//	Append ──> queue ──NextSync──> SyncJob.Run ──FinishSync──> durable through P
//	   │        (one batch = one sync)   │
//	   └─> cache ──Cached──> peers       └─> 003.tlog  header | batch | batch | …
//	                 NextRead/ReadJob <────────┤
//	                                     001.tlx 002.tlog <── NextMaintenance/MaintenanceJob
//
// The owner appends in memory and asks for jobs; a job does the I/O on any goroutine. At most
// one sync is in flight, so a crash can tear only the last batch. At most one upkeep job runs
// beside it: it compresses and removes old segments, and preallocates files. NextInstall
// continues the log above a snapshot.
//
// Unlike Raft's log, this one is never truncated at its end. Per instance (log index) the entry
// of the highest ballot counts, whatever the order in the files: a higher ballot replaces one
// instance and leaves later ones alone. Entries below the base instance are void: they were
// removed (collapsed), or a snapshot replaced them.
//
// # Files
//
// A log directory holds ID (the node's identity, and the number of the newest segment) and
// segments NNN.tlog, each a header and batches. A roll begins a segment that *follows* the
// newest. An open begins one that *replaces* the newest, and *carries* (copies) the valid
// records into it. Either counts, as a part of the log, once ID names it. Older segments are
// compressed to NNN.tlx and removed from the oldest on; the manifest BASE says how far. Two
// files hold zeros: ahead becomes the next segment, and reserve is removed when the disk is
// full.
//
// # Recovery
//
// A bad batch at the very end is *torn*: it was never acknowledged, and is cut off. A bad batch
// with something behind it was synced, so it is *damaged*, or *lost* if not even its record
// table is known. An idle log ends with an empty batch, the *sync marker*, so that its last
// records have something behind them. Damage is never dropped: Open reports the affected
// instances as unknown, reads don't serve them, and a *notice* stays in the log until newer
// entries replace them.
//
// A start skips the segments that hold nothing above the state machine's checkpoint. The first
// read that needs one scans it.
//
// # Where to read on
//
//   - The interface: log.go, errors.go, stats.go.
//   - Writing: queue.go, sync.go, writer.go, segmentlist.go.
//   - The formats, each drawn above its codec: batch.go, segment.go, idfile.go, manifest.go,
//     tlx.go. They share codec.go and header.go.
//   - Reading: cache.go, index.go, read.go, lookup.go.
//   - A start: open.go, chain.go (finds the segments), scan.go (finds the batches), classify.go
//     (torn or damaged), recover.go, damage.go, checkpoint.go (log and store together),
//     carry.go, fingerprint.go.
//   - Keeping the log small: upkeep.go, compress.go, space.go, install.go.
//   - Offline tools: inspect.go, dump.go, ls.go, verify.go.
//
// DESIGN.md has the decisions, and what was rejected.
package tlog
