package choice

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// DecisionKind identifies the subject of a decision. Each kind has its own random stream.
type DecisionKind uint8

// The kinds of decisions. Choice 0 is always the default: no fault, the shortest delay, or no data
// loss.
//
// The other fields of [Identity] select the subject of a decision. A is usually a node or a client,
// and N is the sequence number of its job, crash, operation or similar event. For a job, B is the
// job kind. For a message, A is the sender, B is the receiver, and N counts the messages of kind
// Msg. For a scheduled fault, A is the fault class and N is the time slot. M distinguishes the
// parts of one subject, such as the keys of an operation or the unsynced writes in a power loss.
const (
	DecideLose               DecisionKind = 1 + iota // whether a message is dropped
	DecideDuplicate                                  // whether a message is delivered twice
	DecideDelay                                      // the network delay of a message
	DecideCopyDelay                                  // the network delay of a duplicated message
	DecideLoopDelay                                  // the delay before an event loop iteration
	DecideJobTime                                    // the duration of a background job
	DecideStall                                      // how long a background job stalls
	DecideJobCrash                                   // the disk operation at which a node crashes during a job
	DecideOpenCrash                                  // the disk operation at which a node crashes during startup
	DecideCrashPower                                 // whether a crash is a power loss
	DecideCrashOps                                   // how many more disk operations complete before a crash
	DecideImage                                      // whether a power loss discards an unsynced operation
	DecideTorn                                       // where a power loss tears an unsynced write
	DecideDown                                       // the downtime of a node after a crash
	DecideFault                                      // whether a class of fault is injected in a time slot
	DecideFaultAt                                    // when a fault starts within its time slot
	DecideFaultTarget                                // which node a fault affects
	DecideFaultDuration                              // how long a fault lasts
	DecideClockRate                                  // the next rate of a node's clock
	DecideClockRateDuration                          // how long a node's clock keeps its rate
	DecideLoopPause                                  // how long a node pauses after an event loop iteration
	DecideReadPause                                  // how long a node pauses before the lease check of a read
	DecideLeaveOut                                   // which node stays faulty while the others recover, and how
	DecideClientOp                                   // the type of a client operation
	DecideClientKey                                  // a key of a client operation
	DecideClientArg                                  // an argument of a client operation, other than a key
	DecideClientNode                                 // which node a client contacts if the master is unknown
	DecideClientDelay                                // the delay of a client request or its response
	DecideClientLose                                 // whether a client request or its response is lost
	DecideClientThink                                // a client's think time before its next operation
	DecideSyncFault                                  // the failure mode of a node's fsync calls
	DecideSyncLost                                   // whether a failed fsync loses a particular write
	DecideWritebackError                             // whether writeback fails after a crash, and for which writes
	DecideEvict                                      // which pages are evicted after a failed writeback, and when
	DecideBulk                                       // an argument of an update in the background workload
	DecideAdminRequest                               // which admin request is sent in a time slot
	DecideAdminTarget                                // which node an admin request targets
	DecideFull                                       // how many bytes remain free when a disk fills up
	DecideLoseKind                                   // whether a message is dropped because of its kind
	DecideBurst                                      // the length of a burst of message loss
	DecideBurstLose                                  // whether a message is dropped during a loss burst
	DecideFrameDamage                                // how and where a network frame is corrupted
	DecideReset                                      // whether a connection resets, and which end detects it
	DecideResetLoss                                  // how much in-flight data a connection reset discards
	DecideRedial                                     // the time to reconnect after a connection reset
	DecideReplay                                     // whether and when a message is replayed
	DecideLeftOutMode                                // the type and flapping interval of a permanent fault
	DecideLeftOutPeer                                // which healthy node stays linked to a permanently faulty one
	DecideLeftOutLoss                                // whether a permanently lossy link drops a message
	DecideReadHold                                   // how long a slow read holds its view of the store
	DecideWeakRead                                   // the consistency level of a client's read
	DecideRetry                                      // whether a client retries an update with an unknown outcome
	DecideCorrupt                                    // whether a scheduled disk corruption is injected
	DecideCorruptFile                                // which file is corrupted
	DecideCorruptOffset                              // the offset of the corruption, in 65536ths of the file size
	DecideCorruptBit                                 // which bit the corruption flips
	DecideAfterCorruption                            // whether the node restarts or loses power after a corruption
	DecideImages                                     // the disk image that a power loss leaves behind
	DecideTimersFirst                                // whether a resumed node handles timers before its inputs
	DecideLeaseReplay                                // whether and when a copy of a lease message is replayed
	DecideCorruptBatchHeader                         // which byte of a batch header is corrupted, if any
	DecideReadAlone                                  // whether a pause during a read affects only the reader
	DecideStaleResponse                              // whether and when an old response is replayed for a new request
	DecideInheritedResponse                          // whether and when a response to an earlier process is replayed
	DecideSlowJob                                    // the extra delay of an apply or read job
	DecideSyncTarget                                 // which fsync call an injected failure affects
	DecideRequestBatch                               // how many pipelined requests a client sends at once
	DecideLateRequests                               // how many requests just miss an event loop iteration
	DecideLockOp                                     // whether a client operation is a lock or unlock
	DecideResultDelay                                // the delay before a job's result reaches the event loop
	DecideMixed                                      // whether a client operation is a sequence of random updates
	DecideRenameCrash                                // whether a node crashes right after renaming a file
	DecidePartialWrite                               // how many bytes of a write complete before a crash
	DecideMisread                                    // whether and how a read in a job or at startup is corrupted
	DecideMisreadAt                                  // which read returns corrupt data
	DecideMisreadAgain                               // whether corrupt data is returned when a read is retried
	DecideLoseSite                                   // which datacentre fails permanently, if any
	DecideDiverge                                    // which node's state machine diverges in a time slot, if any
	DecideCorruptFileHeader                          // which byte of a log file's header is corrupted, if any
	DecideOldVersion                                 // whether a node starts with the previous binary
	DecideInject                                     // whether a fault from Options.Rates affects a message
	DecideAimed                                      // which fault is aimed at a moment of kind B on a node, if any
	DecideUsers                                      // whether a client operation manages users
	DecideLeasePeriod                                // whether a node restarts with the other lease period
	DecideDisaster                                   // which disaster begins in a time slot, if any
	DecideDisasterPart                               // one detail of a disaster
	DecideClockJump                                  // the error to which a wall clock jumps in a time slot, if any
	DecideAllClocksJump                              // whether all wall clocks jump in a time slot
	DecideOutage                                     // how long an outage of the backup destination lasts, if one begins in a time slot
	DecideOutageTarget                               // which node the outage affects, unless it affects all
	DecideDestinationDelay                           // the extra delay of a job that accesses the backup destination
	DecideDestinationFault                           // whether and how a request to the backup destination fails
	DecideBackupRequest                              // whether an operator asks for a full backup in a time slot
	DecideCancel                                     // whether and when a client cancels a forwarded update
	DecideBackupHold                                 // how long an operator waits before reading a backup
	DecideHostile                                    // which forged messages a removed member sends, if any
	DecideIOError                                    // which disk operation of a job fails, if any
	DecideDestinationDamage                          // which object of the archive is damaged in a time slot, if any
	DecideMistake                                    // whether an operator restores a lost datacentre by mistake
	DecideCallNode                                   // which node receives a membership call
	DecideMachine                                    // whether a node that is added gets a new address or a new disk
	DecideMachineFault                               // whether and how a member moves or a wrong machine starts in a time slot
	DecideMachineTarget                              // which node that fault affects
	DecideMachineDuration                            // how long that fault lasts
	DecisionEnd
)

var decisionNames = [...]string{"", "lose", "duplicate", "delay", "copy-delay", "turn", "job-time", "stall",
	"job-crash", "open-crash", "crash-power", "crash-ops", "image", "torn", "down", "fault", "fault-at", "fault-who",
	"fault-for", "rate", "rate-for", "turn-pause", "read-pause", "leave-out", "client-op", "client-key", "client-arg", "client-node",
	"client-delay", "client-lose", "client-think", "sync-fault", "sync-lost", "eaten", "evict", "bulk", "order", "order-who", "full",
	"lose-kind", "burst", "burst-lose", "damage", "reset", "suffix", "redial", "replay", "left-how", "left-who", "left-lose",
	"read-hold", "weak", "repeat",
	"rot-if", "rot-file", "rot-at", "rot-bit", "rot-then", "images", "timers-first", "echo", "rot-aim", "read-alone", "haunt", "inherit",
	"crawl", "sync-aim", "together", "call-late", "alike", "result", "mixed", "unnamed", "cut-write", "misread", "misread-at", "misread-again", "lose-site", "astray",
	"rot-head", "build", "inject", "mid-change", "users", "lease-period", "disaster", "disaster-part", "clock-jump",
	"all-clocks-jump", "outage", "outage-who", "dest-delay", "dest-fault", "backup-now",
	"cancel", "backup-hold", "hostile", "io-error", "dest-damage", "mistake",
	"call-node", "machine", "machine-fault", "machine-who", "machine-for"}

func (k DecisionKind) String() string { return decisionNames[k] }

// Identity identifies one decision of a run by its subject rather than by its position in a
// sequence. Deleting a decision from a schedule therefore does not change the identity of any other
// decision.
type Identity struct {
	Kind DecisionKind
	A, B uint8            // node, client or job kind, depending on Kind
	Msg  core.MessageKind // zero unless the decision is about a message
	N    uint32           // sequence number, starting at 1
	M    uint32           // index within the subject, such as one key of an operation
}

// String formats the identity as it is stored in a schedule.
func (id Identity) String() string {
	return fmt.Sprintf("%s %d %d %d %d %d", id.Kind, id.A, id.B, id.Msg, id.N, id.M)
}

// Decision records a choice that was made. The default choice 0 is never recorded.
type Decision struct {
	Identity
	Choice uint32
	// Time is the simulated time of the decision in nanoseconds. It is informational and does not
	// affect replay.
	Time int64
}

// String formats the decision as one line of a schedule: "kind a b msg n m = choice".
func (d Decision) String() string { return fmt.Sprintf("%s = %d", d.Identity, d.Choice) }

// ParseDecision parses a line in the format of [Decision.String].
func ParseDecision(line string) (Decision, error) {
	var d Decision
	var kind string
	if _, err := fmt.Sscanf(line, "%s %d %d %d %d %d = %d", &kind, &d.A, &d.B, &d.Msg, &d.N, &d.M, &d.Choice); err != nil {
		return Decision{}, fmt.Errorf("sim: decision %q: %w", line, err)
	}
	for k := DecisionKind(1); k < DecisionEnd; k++ {
		if decisionNames[k] == kind {
			d.Kind = k
			return d, nil
		}
	}
	return Decision{}, fmt.Errorf("sim: decision %q: unknown kind", line)
}
