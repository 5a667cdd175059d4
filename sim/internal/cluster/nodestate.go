package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
)

// pace is how a machine keeps step with the world: it may be stopped, with its clock or without, or be slow.
type pace struct {
	Paused       int64   // stopped until this true time
	held         []Event // what happened to the process while it was stopped
	ResumedAt    int64
	Slow         int64  // syncs stall until this true time
	Sluggish     int64  // its turns take long until this true time
	resumes      uint32 // how often it went on
	ClockStopped bool   // with its machine; then it errs by ppmLater
	StoodFrom    int64  // since when it does
	ppmLater     int64
}

// losses is what has gone wrong with a disk, and what that excuses.
type losses struct {
	MayStop    bool   // its disk failed it, so that the process may stop by itself
	badSyncs   uint32 // syncs that were made to go wrong
	storeFault storeFault
	NoRoom     int64  // its disk is full until this true time
	fills      uint32 // how often it was
	wounds     uint32 // losses of durable bytes that were drawn
	Hurt       bool   // there was one, or the disk is an older image
	Rotten     bool   // there was one
	liedAt     *Wound // where a sync lied; nil: none did
	Gap        gap    // why it need not converge
	Late       bool   // one of them may have lied: its log must be opened anew
}

// strayed is about a store that has executed an update wrongly (astray.go).
type strayed struct {
	Astray     bool          // its store has executed an update wrongly (see astray.go)
	Mended     int64         // when it last got a right one
	WrongBelow core.Instance // below it, what this process still exports is of the wrong one
	Strays     bool          // and will, the next one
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

// JudgedStore is what a store file said that was found in order. It says so again as
// long as its bytes are the same: what is chosen through an instance never changes.
type JudgedStore struct {
	Known      bool
	Version    simdisk.Version
	Astray     bool // only its pages were judged
	Checkpoint core.Instance
	Store      core.StateMachine // on an image of the disk
}

// looked is what the checks that open copies of a disk remember of a node: when each looks again.
type looked struct {
	StoreCut  bool             // its store was cut shorter since no-log-gap looked
	Uncovered int              // removals since no-log-gap looked at one
	SizesToo  bool             // no-log-gap looked last at what is left if the sizes of files become durable, too
	Unlooked  int              // syncs of directories since exact-recovery looked before one
	Looks     int              // how often it did
	AskedIf   uint32           // how often it asked what damage would do
	Images    int              // of its disk whose log was opened
	Covered   simdisk.Counters // of its disk when no-log-gap last looked, by job
	Judged    JudgedStore      // the last store that it was found to have
	LookAt    uint32           // by how many syncs of its log what it would recover is looked at
}

// judged is what checks remember of a process. It decides nothing about a run.
type judged struct {
	Fed       [config.MaxNodes]fed // peers
	wasFed    [config.MaxNodes]fed // before what each asked for last
	storeSaid int64                // when a job of its store last came back to it as a master
	worked    int64                // when what there is to remove last changed
	unfrozen  int64                // since when it has changes that no freeze point has; 0: none were seen
	removed   int                  // files, by then
	transfer  rules.Transfer       // how it gets one
	Awaits    rules.Awaited
	Source    rules.Source
	Upkeep    rules.Upkeep  // of its store
	Tended    int           // pieces of work on its log since something was written
	toTend    int           // files that it had then
	LastLocal core.Instance // what weak reads of this process have shown
	spins     int           // turns in a row that asked for the next one at once
}
