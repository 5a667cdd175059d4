package choice

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// DecisionKind identifies the subject of a decision. Each kind has its own random stream.
type DecisionKind uint8

// The kinds of decisions. Choice 0 is always the default: no fault, the shortest delay, or no data
// loss. A, B, Msg, N and M refer to the fields of [Identity]. A decision about a message applies to
// the N-th message of kind Msg from node A to node B.
const (
	DecideLose               DecisionKind = 1 + iota // whether the message is dropped
	DecideDuplicate                                  // whether the message is delivered twice
	DecideDelay                                      // the network delay of the message
	DecideCopyDelay                                  // the network delay of the duplicate message
	DecideLoopDelay                                  // the delay before node A's N-th event loop iteration
	DecideJobTime                                    // the duration of node A's N-th job of kind B
	DecideStall                                      // how long node A's N-th job of kind B stalls
	DecideJobCrash                                   // the disk operation at which node A crashes during a job
	DecideOpenCrash                                  // the disk operation at which node A crashes during startup
	DecideCrashPower                                 // whether node A's N-th crash is a power loss
	DecideCrashOps                                   // how many more disk operations complete before a crash
	DecideImage                                      // whether a power loss discards the M-th unsynced operation
	DecideTorn                                       // where a power loss tears the M-th unsynced operation
	DecideDown                                       // the downtime of node A after its N-th crash
	DecideFault                                      // whether a fault of class A is injected in time slot N
	DecideFaultAt                                    // when the fault starts within its time slot
	DecideFaultTarget                                // which node the fault affects
	DecideFaultDuration                              // how long the fault lasts
	DecideClockRate                                  // the rate of node A's clock during its N-th interval
	DecideClockRateDuration                          // how long node A's clock keeps its N-th rate
	DecideLoopPause                                  // how long node A pauses after its N-th event loop iteration
	DecideReadPause                                  // how long node A pauses before the lease check of a read
	DecideLeaveOut                                   // which node is excluded permanently, and how
	DecideClientOp                                   // the type of client A's N-th operation
	DecideClientKey                                  // the M-th key of client A's N-th operation
	DecideClientArg                                  // the M-th non-key argument of client A's N-th operation
	DecideClientNode                                 // which node a client contacts if the master is unknown
	DecideClientDelay                                // the delay of a request (M=0) or its response (M=1)
	DecideClientLose                                 // whether a request (M=0) or its response (M=1) is lost
	DecideClientThink                                // client A's think time before its next operation
	DecideSyncFault                                  // the failure mode of node A's fsync calls
	DecideSyncLost                                   // whether node A's N-th failed fsync loses its M-th write
	DecideWritebackError                             // whether writeback fails after a crash, and for which writes
	DecideEvict                                      // when pages that failed writeback are evicted, and which
	DecideBulk                                       // the M-th argument of the N-th update of the bulk load
	DecideAdminRequest                               // which admin request is sent in time slot N
	DecideAdminTarget                                // which node the admin request targets
	DecideFull                                       // the bytes left when node A's disk fills for the N-th time
	DecideLoseKind                                   // whether the message is dropped because of its kind
	DecideBurst                                      // the length of a loss burst that starts at the message
	DecideBurstLose                                  // whether the current loss burst drops the message
	DecideFrameDamage                                // how and where the message's frame is corrupted
	DecideReset                                      // whether the connection resets, and which end detects it
	DecideResetLoss                                  // how much in-flight data a connection reset discards
	DecideRedial                                     // the time to reconnect after a connection reset
	DecideReplay                                     // whether and when the message is replayed
	DecideLeftOutMode                                // an excluded node's fault (M=0) and flap interval (M=1)
	DecideLeftOutPeer                                // which healthy node remains linked to an excluded node
	DecideLeftOutLoss                                // whether a permanently lossy link drops the message
	DecideReadHold                                   // how long client A's N-th request holds its read view
	DecideWeakRead                                   // the consistency level of client A's N-th operation
	DecideRetry                                      // whether a client retries an update with an unknown outcome
	DecideCorrupt                                    // whether the N-th corruption of node A's disk is injected
	DecideCorruptFile                                // which file is corrupted
	DecideCorruptOffset                              // the offset of the corruption, in 65536ths of the file size
	DecideCorruptBit                                 // which bit the corruption flips
	DecideAfterCorruption                            // whether the node restarts or loses power after a corruption
	DecideImages                                     // the disk image that a power loss leaves behind
	DecideTimersFirst                                // whether a resumed node handles timers before its inputs
	DecideLeaseReplay                                // whether and when a lease message is replayed the M-th time
	DecideCorruptBatchHeader                         // which byte of a batch header is corrupted, if any
	DecideReadAlone                                  // whether a pause during a read affects only the reader
	DecideStaleResponse                              // whether and when an old response is replayed in a new ballot
	DecideSlowJob                                    // the extra delay of an apply or read job
	DecideSyncTarget                                 // which fsync node A's N-th fsync failure affects
	DecideRequestBatch                               // how many pipelined requests client A sends at once
	DecideLateRequests                               // how many requests miss node A's N-th event loop iteration
	DecideLockOp                                     // whether client A's N-th operation is a lock or unlock
	DecideResultDelay                                // the delay of the result of node A's N-th job of kind B
	DecideMixed                                      // whether client A's N-th operation is a random sequence
	DecideRenameCrash                                // whether node A crashes right after its N-th file rename
	DecidePartialWrite                               // how many bytes of a write complete before a crash
	DecideMisread                                    // whether and how a read in a job or at startup is corrupted
	DecideMisreadAt                                  // which read returns corrupt data
	DecideMisreadAgain                               // whether the corrupted read is the first repeated read
	DecideLoseSite                                   // which datacentre fails permanently, if any
	DecideDiverge                                    // which node's state machine diverges in time slot N, if any
	DecideCorruptFileHeader                          // which byte of a log file's header is corrupted, if any
	DecideOldVersion                                 // whether node A's N-th process runs the previous version
	DecideInject                                     // whether a fault of class M is injected on the message
	DecideMidChange                                  // the fault at node A's N-th step of a membership change
	DecideUsers                                      // whether client A's N-th operation manages users
	DecisionEnd
)

var decisionNames = [...]string{"", "lose", "duplicate", "delay", "copy-delay", "turn", "job-time", "stall",
	"job-crash", "open-crash", "crash-power", "crash-ops", "image", "torn", "down", "fault", "fault-at", "fault-who",
	"fault-for", "rate", "rate-for", "turn-pause", "read-pause", "leave-out", "client-op", "client-key", "client-arg", "client-node",
	"client-delay", "client-lose", "client-think", "sync-fault", "sync-lost", "eaten", "evict", "bulk", "order", "order-who", "full",
	"lose-kind", "burst", "burst-lose", "damage", "reset", "suffix", "redial", "replay", "left-how", "left-who", "left-lose",
	"read-hold", "weak", "repeat",
	"rot-if", "rot-file", "rot-at", "rot-bit", "rot-then", "images", "timers-first", "echo", "rot-aim", "read-alone", "haunt", "crawl", "sync-aim", "together", "call-late", "alike", "result", "mixed", "unnamed", "cut-write", "misread", "misread-at", "misread-again", "lose-site", "astray",
	"rot-head", "build", "inject", "mid-change", "users"}

func (k DecisionKind) String() string { return decisionNames[k] }

// Identity identifies one decision of a run by its subject rather than by its position in a
// sequence. Deleting a decision from a schedule therefore does not change the identity of any other
// decision.
type Identity struct {
	Kind DecisionKind
	A, B uint8            // node, client or job kind, depending on Kind
	Msg  core.MessageKind // zero unless the decision is about a message
	N    uint32           // sequence number, starting at 1
	M    uint32           // index of a part of a compound decision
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
