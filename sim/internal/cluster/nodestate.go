package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// processState is the part of Node that describes its latest process.
type processState struct {
	Replica          *replica.Replica // nil unless the process is running and has opened its files
	Machine          *machine         // the store, or nil if it is not open
	Archiver         core.Archiver    // nil if the run has no backup destination
	OpenedCheckpoint core.Instance    // instance of the checkpoint found at startup

	Inbox              []Input // inputs for the next event loop iteration
	Deferred           []Input // inputs set aside while expired timers are handled first
	awaitsFlush        bool    // the replica has received inputs since its last flush
	spareInbox         []Input // buffer to reuse for the next inbox
	IterationScheduled bool    // the event queue holds the next iteration
	timer              uint32  // timer generation, used to ignore stale wake-ups
	timerAt            int64   // simulated time of the next wake-up, or Never

	// messageBranch and snapshotBranch are the branches of the message that is being handled and of the
	// snapshot that is being received. They are nil unless the node may move to that branch.
	messageBranch, snapshotBranch *Truth

	Jobs           []*RunningJob // jobs that were issued and have not completed
	LastJob        *RunningJob   // job that is executing, or was executed most recently
	PendingResults int           // completed jobs whose results are delayed

	Waiting     []*Request // requests that the process has not responded to yet
	conns       []*Conn    // pipelined connections that the process has accepted
	ConnUpdates []*Request // pipelined updates to submit in the next event loop iteration

	IsMaster      bool // the process considers itself master
	Storeless     bool // the process has deleted its store and has not installed a snapshot yet
	replaced      bool // the process has been informed that its cluster was replaced
	Closing       bool // graceful shutdown is waiting only for running jobs
	closingFiles  bool // the replica's Close is running
	recentReopens int  // passed to the next process if it continues a reopen
}

// nodeCounters is the part of Node that counts events over all of its processes. Most of the
// counters are part of the IDs of random choices.
type nodeCounters struct {
	Deaths              uint32                   // processes that have ended
	Reopens, SetAsides  int                      // reopens, and how many of them have set the files aside
	JobN                [replica.JobKinds]uint32 // jobs issued, by kind
	Reads               uint32                   // linearizable reads received
	iterations          uint32                   // event loop iterations
	rates               uint32                   // sequence number of the next clock rate change
	renames             uint32                   // file renames
	injectedCrashes     uint32                   // crashes injected into disk operations
	destinationRequests uint32                   // requests to the backup destination
}

// timingState is the part of Node that tracks pauses, clock suspensions and slowdowns. All times
// are in simulated time.
type timingState struct {
	PausedUntil    int64   // the process does not run before this time
	held           []Event // events deferred during the pause
	ResumedAt      int64   // time at which the latest pause ended
	SlowDiskUntil  int64   // syncs stall until this time
	SlowLoopUntil  int64   // event loop iterations are delayed until this time
	ApplyDelay     int64   // extra duration of every apply job, which a scenario may set
	resumes        uint32  // number of times that the process has resumed
	ClockStopped   bool    // the machine is suspended together with its clock
	ClockStoppedAt int64   // time at which the clock was stopped
	RateHeld       bool    // a handwritten step has set the rate of the clock, so random changes are ignored
	ppmAfterResume int64   // drift of the clock once it runs again
}

// diskFaultState is the part of Node that tracks the injected disk faults and the data loss that
// they caused.
type diskFaultState struct {
	MayStop         bool        // a disk fault allows the process to exit with an error
	badSyncs        uint32      // sync faults injected so far
	storeFault      storeFault  // pending sync fault for the store file
	armedSync       *armedSync  // fault that the next sync runs into, or nil
	skippedMeta     []byte      // meta page of a checkpoint that recovery skipped
	strandedMeta    []byte      // meta page of an older checkpoint whose log was deleted
	FullUntil       int64       // the disk is full until this simulated time
	Fills           uint32      // number of times that the disk was filled
	corruptionDraws uint32      // random draws so far for corrupting the disk
	losses          logLosses   // entries that corruption has destroyed in the log
	Damaged         bool        // the disk is corrupt and has not been repaired yet
	filesCutIn      uint32      // latest process during or after which a file or a write was lost
	Corrupted       bool        // the disk was ever corrupted
	storeCorrupted  bool        // the store file on this disk was ever corrupted or deleted
	lostWrite       *Corruption // location of a write that a sync silently lost, or nil
	Exemption       exemption   // reason why the node need not converge
	LateSyncError   bool        // a sync may have falsely succeeded since the log was opened

	ioErrorIn    int             // position of the operation that will fail among the upcoming ones, or 0
	ioErrorCause choice.Identity // decision that has set ioErrorIn
}

// divergenceState is the part of Node that tracks injected state divergence (see divergence.go).
type divergenceState struct {
	Diverged    bool  // the store has applied an update incorrectly
	hasDiverged bool  // a store of this machine has diverged, even if it was replaced since
	RepairedAt  int64 // simulated time at which a snapshot last repaired the store
	WillDiverge bool  // the store will misapply the next suitable update
}
