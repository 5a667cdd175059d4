package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// timingState is the part of Node that tracks pauses, clock suspensions and slowdowns. All times
// are in simulated time.
type timingState struct {
	PausedUntil    int64   // the process does not run before this time
	held           []Event // events deferred during the pause
	ResumedAt      int64
	SlowDiskUntil  int64  // syncs stall until this time
	SlowLoopUntil  int64  // event loop iterations are delayed until this time
	ApplyDelay     int64  // extra duration of every apply job, which a scenario may set
	resumes        uint32 // number of times that the process has resumed
	ClockStopped   bool   // the machine is suspended together with its clock
	ClockStoppedAt int64  // time at which the clock was stopped
	ppmAfterResume int64
}

// diskFaultState is the part of Node that tracks the injected disk faults and the data loss that
// they caused.
type diskFaultState struct {
	MayStop         bool   // a disk fault allows the process to exit with an error
	badSyncs        uint32 // sync faults injected so far
	storeFault      storeFault
	FullUntil       int64       // the disk is full until this simulated time
	fills           uint32      // number of times that the disk was filled
	corruptionDraws uint32      // random draws so far for corrupting the disk
	losses          logLosses   // entries that corruption has destroyed in the log
	Damaged         bool        // the disk was corrupted or rolled back
	Corrupted       bool        // the disk was corrupted
	lostWrite       *Corruption // location of a write that a sync silently lost, or nil
	Exemption       exemption   // reason why the node need not converge
	LateSyncError   bool        // a sync may have falsely succeeded since the log was opened
}

// divergenceState is the part of Node that tracks injected state divergence (see divergence.go).
type divergenceState struct {
	Diverged      bool          // the store has applied an update incorrectly
	RepairedAt    int64         // simulated time at which a snapshot last repaired the store
	DivergedBelow core.Instance // snapshots exported before this instance contain diverged state
	WillDiverge   bool          // the store will misapply the next suitable update
}

// These constants set the sampling rate of the exact-recovery check. Every RecoveryEvery log syncs,
// the check copies the node's disk, drops all unsynced operations, and opens the real store and log
// on the copy. This also covers the no-log-gap check for that case.
//
// Every page of the store must be valid, and its contents must match the chosen values. Above the
// checkpoint, the log must return exactly the entries that the ledger lists as durable, so the
// ledger and the log also verify each other.
//
// The cost of a check grows with the size of the disk. A node with a long log is therefore checked
// only after its disk has grown by about half.
const (
	RecoveryEvery = 40
	SyncedBytes   = 8 << 10 // approximate number of bytes written per sync
)

// VerifiedStore caches the result of verifying a store file. The result remains valid as long as
// the file's bytes are unchanged, because chosen values never change.
type VerifiedStore struct {
	Known      bool
	Version    simdisk.Version
	Diverged   bool // the store had diverged, so only its page structure was verified
	Checkpoint core.Instance
	Store      core.StateMachine // the store, opened on a copy of the disk
}

// imageCheckState is the part of Node that holds the sampling state of the checks that open copies
// of its disk.
type imageCheckState struct {
	// StoreTruncated is true if the store file was truncated since the last check for a gap between
	// the checkpoint and the log.
	StoreTruncated bool
	// SkippedGapChecks is the number of consecutive times that sampling has skipped the check for a
	// gap between the checkpoint and the log.
	SkippedGapChecks int
	// KeepSizes is true if unsynced changes of file sizes survive the power loss that the next log
	// gap check simulates.
	KeepSizes bool
	// SkippedDirSyncs is the number of consecutive directory syncs at which sampling has skipped
	// the recovery check.
	SkippedDirSyncs int
	// DirSyncChecks is the number of recovery checks made just before a directory sync.
	DirSyncChecks int
	// WhatIfChecks is the number of attempts to check recovery from a deliberately corrupted copy
	// of the disk.
	WhatIfChecks uint32
	// Images is the number of disk copies on which a check has opened the log.
	Images int
	// GapCheckCounters holds the disk's operation counters as last seen by the log gap check.
	GapCheckCounters simdisk.Counters
	// Verified is the result for the most recently verified store file.
	Verified VerifiedStore
	// NextRecoveryCheck is the number of log syncs at which recovery is checked next.
	NextRecoveryCheck uint32
}

// processCheckState is the part of Node that holds the state of the per-process checks. It does not
// influence the run.
type processCheckState struct {
	Fetches            [config.MaxNodes]peerFetch // latest catch-up request of each peer
	prevFetches        [config.MaxNodes]peerFetch // previous catch-up request of each peer
	storeResultAt      int64                      // when an apply or checkpoint job last finished while master
	retentionChangedAt int64                      // when the set of removable segments last changed
	dirtySince         int64                      // when uncheckpointed changes were first seen, or 0
	removed            int                        // number of removed files when retention last changed
	transfer           rules.Transfer             // state of the current snapshot transfer
	Chunk              rules.PendingChunk
	Source             rules.Source
	StoreMaintenance   rules.StoreMaintenance
	LogMaintenanceJobs int           // maintenance jobs since the last write
	logFiles           int           // number of log files when maintenance began
	LastLocal          core.Instance // instance of the latest possibly stale read that was served
	RecoveredCommit    core.Instance // commit index that the process found on its disk
	InstalledAt        int64         // when a snapshot was last installed
	forwardedAt        int64         // when a forwarded update last arrived from a client or a peer
	spins              int           // consecutive iterations that requested an immediate wake-up
}
