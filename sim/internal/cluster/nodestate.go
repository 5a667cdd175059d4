package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// pace is how a machine keeps step with the world: it may be stopped, with its clock or without, or be slow.
type timingState struct {
	PausedUntil    int64   // stopped until this true time
	held           []Event // what happened to the process while it was stopped
	ResumedAt      int64
	SlowDiskUntil  int64  // syncs stall until this true time
	SlowLoopUntil  int64  // its turns take long until this true time
	resumes        uint32 // how often it went on
	ClockStopped   bool   // with its machine; then it errs by ppmAfterResume
	ClockStoppedAt int64  // since when it does
	ppmAfterResume int64
}

// losses is what has gone wrong with a disk, and what that excuses.
type diskFaultState struct {
	MayStop         bool   // its disk failed it, so that the process may stop by itself
	badSyncs        uint32 // syncs that were made to go wrong
	storeFault      storeFault
	FullUntil       int64       // its disk is full until this true time
	fills           uint32      // how often it was
	corruptionDraws uint32      // losses of durable bytes that were drawn
	Damaged         bool        // there was one, or the disk is an older image
	Corrupted       bool        // there was one
	lostWrite       *Corruption // where a sync lied; nil: none did
	Exemption       exemption   // why it need not converge
	LateSyncError   bool        // one of them may have lied: its log must be opened anew
}

// strayed is about a store that has executed an update wrongly (astray.go).
type divergenceState struct {
	Diverged      bool          // its store has executed an update wrongly (see astray.go)
	RepairedAt    int64         // when it last got a right one
	DivergedBelow core.Instance // below it, what this process still exports is of the wrong one
	WillDiverge   bool          // and will, the next one
}

// Check exact-recovery, and no-log-gap where nothing pending is kept, by sample: after every so many syncs of a node, a copy of its
// disk loses power with nothing pending kept, and the real store and log are opened
// on it. Every page of the store must be in order, its content what the chosen
// values make, and the log must give back exactly what the ledger says is durable
// above it, so ledger and log also check each other.
// A look costs what the disk holds, so at a long log a node is looked at when about
// half as much was written again.
const (
	RecoveryEvery = 40
	SyncedBytes   = 8 << 10 // by a sync and what goes with it, about
)

// VerifiedStore is what a store file said that was found in order. It says so again as
// long as its bytes are the same: what is chosen through an instance never changes.
type VerifiedStore struct {
	Known      bool
	Version    simdisk.Version
	Diverged   bool // only its pages were judged
	Checkpoint core.Instance
	Store      core.StateMachine // on an image of the disk
}

// looked is what the checks that open copies of a disk remember of a node: when each looks again.
type imageCheckState struct {
	StoreTruncated    bool             // its store was cut shorter since no-log-gap looked
	SkippedGapChecks  int              // removals since no-log-gap looked at one
	KeepSizes         bool             // no-log-gap looked last at what is left if the sizes of files become durable, too
	SkippedDirSyncs   int              // syncs of directories since exact-recovery looked before one
	DirSyncChecks     int              // how often it did
	WhatIfChecks      uint32           // how often it asked what damage would do
	Images            int              // of its disk whose log was opened
	GapCheckCounters  simdisk.Counters // of its disk when no-log-gap last looked, by job
	Verified          VerifiedStore    // the last store that it was found to have
	NextRecoveryCheck uint32           // by how many syncs of its log what it would recover is looked at
}

// judged is what checks remember of a process. It decides nothing about a run.
type processCheckState struct {
	Fetches            [config.MaxNodes]peerFetch // peers
	prevFetches        [config.MaxNodes]peerFetch // before what each asked for last
	storeResultAt      int64                      // when a job of its store last came back to it as a master
	retentionChangedAt int64                      // when what there is to remove last changed
	dirtySince         int64                      // since when it has changes that no freeze point has; 0: none were seen
	removed            int                        // files, by then
	transfer           rules.Transfer             // how it gets one
	Chunk              rules.PendingChunk
	Source             rules.Source
	StoreMaintenance   rules.StoreMaintenance // of its store
	LogMaintenanceJobs int                    // pieces of work on its log since something was written
	logFiles           int                    // files that it had then
	LastLocal          core.Instance          // what weak reads of this process have shown
	spins              int                    // turns in a row that asked for the next one at once
}
