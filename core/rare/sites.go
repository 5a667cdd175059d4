package rare

import "time"

// Site identifies a limit or a path. To add one, append it to its group and describe it in Sites.
type Site uint8

// Sites describes each of these.
const (
	// The replica and its log.

	ApplyYield Site = iota
	BatchUpdates
	UpdateWindow
	UnwrittenBytes
	ViewJobs
	ForwardedUpdates
	ForwardedBytes
	ForwardReturn
	SessionsFull
	Queries
	QueuedFeeds
	SkippedBytes
	Exports
	ExportExpiry
	HoldBytes
	SizeRefresh
	LogReadEntries

	// The state machine and the archive.

	ChainDigests
	SpaceChecks
	ReplayWork
	ReadAhead
	CopiedValue
	RepairChunk
	VacuumPages
	ArchiveObjects

	// The etcd key space.

	HistoryRun
	RewrittenBytes
	PastRecords
	WatchEvents
	WatchShortcuts
	IndexEvents
	LeaseBatch
	TrimBytes
	TrimDelay

	// The client ports, which only the simulation of the whole server runs.

	ScanWork
	PageKeys
	FragmentBytes
	WatchRound
	WatchMemory
	PortBatch

	// SiteEnd is the number of sites.
	SiteEnd
)

// FirstOfPorts is the first site of the client ports.
const FirstOfPorts = ScanWork

// Description describes a site.
type Description struct {
	Name string
	// Values lists the tiny values of a limit, of which a run uses one. It is empty for a path.
	Values  []int64
	Meaning string
}

// IsPath reports whether the site is a path, and not a limit.
func (d Description) IsPath() bool { return d.Values == nil }

// Replicated lists the limits that change the stored state. Every store that executes a cluster's log must
// use the same values, including the stores that the simulator's checks create. Each of them therefore has
// only one tiny value.
var Replicated = []Site{HistoryRun, RewrittenBytes}

// Throttles lists the limits that slow a recovery down in proportion to its size. The code must tolerate a change of
// these at any time, because a simulation lifts them while it measures a recovery.
var Throttles = []Site{LogReadEntries}

// Sites describes all sites. It must not be modified.
var Sites = [SiteEnd]Description{
	ApplyYield: {"apply-yield", nil,
		"An apply job ends before its last entry."},
	BatchUpdates: {"batch-updates", []int64{1, 2, 3},
		"The number of updates in one batch."},
	UpdateWindow: {"update-window", []int64{2_000},
		"The cost of the updates that a master admits at a time."},
	UnwrittenBytes: {"unwritten-bytes", []int64{30_000},
		"The bytes that may wait for a write to the log."},
	ViewJobs: {"view-jobs", []int64{1, 2},
		"The number of apply jobs that create a view after the last read."},
	ForwardedUpdates: {"forwarded-updates", []int64{2, 4, 8},
		"The number of updates that a node may have forwarded at a time."},
	ForwardedBytes: {"forwarded-bytes", []int64{64, 2_000},
		"The cost of those updates, and the size of a message that carries them."},
	ForwardReturn: {"forward-return", nil,
		"A master returns a waiting update to the node that has forwarded it."},
	SessionsFull: {"sessions-full", nil,
		"A master has no capacity for another forwarding process, and steps down."},
	Queries: {"queries", []int64{1, 2},
		"The number of queries, such as keep-alives, that a node sends to the master at a time."},
	QueuedFeeds: {"queued-feeds", []int64{1},
		"The number of requests for log entries that may wait."},
	SkippedBytes: {"skipped-bytes", []int64{1},
		"The bytes of log that a snapshot must save before it is offered in place of the log."},
	Exports: {"exports", []int64{1},
		"The number of snapshots that are open for peers."},
	ExportExpiry: {"export-expiry", nil,
		"A snapshot expires although a peer is still fetching it."},
	HoldBytes: {"hold-bytes", []int64{1, 50_000},
		"The size by which the log may exceed its retention for the archive or for a stalled peer."},
	SizeRefresh: {"size-refresh", []int64{int64(200 * time.Millisecond)},
		"The time after which the size of the live data is measured again."},
	LogReadEntries: {"log-read-entries", []int64{1, 3, 8},
		"The number of entries in one read of the log."},
	ChainDigests: {"chain-digests", []int64{8, 32},
		"The number of instances between two digests that the nodes compare."},
	SpaceChecks: {"space-checks", []int64{4, 32},
		"The number of writes between two checks of the free space, each of which may start a checkpoint."},
	ReplayWork: {"replay-work", []int64{1, 20_000},
		"The work of updates after which a node starts a checkpoint of its own."},
	ReadAhead: {"read-ahead", []int64{1, 3},
		"The number of keys that are loaded before their updates are applied."},
	CopiedValue: {"copied-value", []int64{1, 8},
		"The size of the largest value that is copied into the result of an update."},
	RepairChunk: {"repair-chunk", []int64{300, 4_000},
		"The bytes that one step copies when a node writes its store file again."},
	VacuumPages: {"vacuum-pages", []int64{2, 8},
		"The number of pages that one checkpoint moves or searches to shrink the store file."},
	ArchiveObjects: {"archive-objects", []int64{1, 2},
		"The number of objects of the archive that one job verifies or deletes."},
	HistoryRun: {"history-run", []int64{400},
		"The size of a segment of the history."},
	RewrittenBytes: {"rewritten-bytes", []int64{1},
		"The size of the old versions that an update writes into the history instead of moving them."},
	PastRecords: {"past-records", []int64{1, 2},
		"The number of records that a read of a past revision takes from one segment at a time."},
	WatchEvents: {"watch-events", []int64{1, 2, 5},
		"The number of events that a watcher reads ahead, and that it scans for one batch."},
	WatchShortcuts: {"watch-shortcuts", []int64{1, 2},
		"The number of events after which a watcher looks up its keys, or a revision is sorted."},
	IndexEvents: {"index-events", []int64{1, 4},
		"The number of events that the index of the watchers reads before it wakes all of them."},
	LeaseBatch: {"lease-batch", []int64{1, 2},
		"The number of leases that the master examines, renews or expires in one step."},
	TrimBytes: {"trim-bytes", []int64{1},
		"The size of the compacted versions that are deleted before the next compaction."},
	TrimDelay: {"trim-delay", []int64{1, int64(100 * time.Millisecond)},
		"The time that watchers have to read those versions."},
	ScanWork: {"scan-work", []int64{16, 256},
		"The work after which a read becomes a scan. A scan yields and becomes long after multiples of it."},
	PageKeys: {"page-keys", []int64{1, 2, 5},
		"The number of keys that a paginated read takes from one view."},
	FragmentBytes: {"fragment-bytes", []int64{1, 100},
		"The size at which a response of the etcd API is split."},
	WatchRound: {"watch-round", []int64{1, 1 << 10, 4 << 10},
		"The memory and the work of one round of a watch stream."},
	WatchMemory: {"watch-memory", nil,
		"A watcher gets no further memory, and sends a shorter message or waits."},
	PortBatch: {"port-batch", []int64{1, 2},
		"The number of keep-alives, or of native reads, that a connection serves together."},
}
