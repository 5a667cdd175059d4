package replay

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
)

// A phrase is a sentence template for one kind of decision. The placeholder {C} expands to the chosen
// value, which may have several words. Every other placeholder expands to one word, which is a field of the
// decision's identity. A phrase applies only to identities whose remaining fields equal those in fixed. A
// phrase without {C} applies only to choice 1.
//
// [Placeholders] lists the placeholders, and identityFields maps them to the fields of the identity.
type phrase struct {
	kind   choice.DecisionKind
	text   string
	fixed  choice.Identity
	choice table
}

// Placeholders explains the placeholders of the sentence templates to users.
const Placeholders = `{A} {B}           a node, such as n0
{client}          a client, such as c1
{N} {M}           an ordinal, such as 3rd. {N} counts from the start of the run, across restarts.
{n}               the number of a time slot. Slot n begins after n half lease periods.
{fault} {class}   a fault class, such as kill-master
{msg} {response}  a type of message, such as Accept
{job}             a type of background job, such as log-sync
{C}               the chosen value: a node, a number, a text, or a duration from a fixed table.
                  If several choices have the same name, the later ones end in "(variant 2)" and so on.`

// These parts are common to several phrases.
const (
	theMessage       = "the {N} {msg} message from node {A} to node {B}"
	theJob           = "the {N} {job} job of node {A}"
	goesDown         = "the {N} time that node {A} goes down"
	isDown           = "while node {A} is down for the {N} time"
	theOperation     = "the {N} operation of client {client}"
	theRequest       = "the {N} request of client {client}"
	theCorruption    = "the {N} attempt to corrupt the disk of node {A}"
	withOtherDamage  = "together with log damage on another node"
	theRecoveryTest  = "the {N} recovery test on a copy of the disk of node {A}"
	theBackupRequest = "the {N} request from node {A} to the backup destination"
	theDisaster      = "the disaster in time slot {n}"
)

// phrases lists all sentence templates in the order in which they are tried. A decision that
// matches none of them is written with Decision.String. The texts and the names of the choices are part of
// the schedule file format, so changing one breaks saved schedules.
//
// A sentence must be understandable without the other lines of its file. It must not begin with the name
// of a header, or with "at" or "when", which begin steps.
var phrases = []phrase{
	// Messages between nodes.
	{kind: choice.DecideLose, text: "drop " + theMessage},
	{kind: choice.DecideLoseKind,
		text: "drop " + theMessage + ", because messages of its type are unreliable in this run"},
	{kind: choice.DecideLeftOutLoss,
		text: "drop " + theMessage + ", because one of the two nodes has permanently lossy links"},
	{kind: choice.DecideBurst, text: "a burst of loss starts at " + theMessage + " and spans {C} messages",
		choice: from1(numbers(simnet.BurstLengths[:]))},
	{kind: choice.DecideBurstLose, text: "drop " + theMessage + " during a burst of loss"},
	{kind: choice.DecideDelay, text: theMessage + " takes {C} to arrive", choice: delayTimes},
	{kind: choice.DecideDuplicate, text: "deliver " + theMessage + " twice"},
	{kind: choice.DecideCopyDelay, text: "the duplicate of " + theMessage + " takes {C} to arrive", choice: delayTimes},
	{kind: choice.DecideInject, fixed: choice.Identity{M: uint32(config.FaultCoalesce)},
		text: "hold back " + theMessage + " until the next message arrives"},
	{kind: choice.DecideInject, text: `the fault "{class}" affects ` + theMessage},
	{kind: choice.DecideFrameDamage, text: "corrupt the bytes of " + theMessage + " with random pattern {C}"},
	{kind: choice.DecideReplay, text: "deliver " + theMessage + " again after {C}",
		choice: from1(leaseTimes(choice.ReplayDelays))},
	{kind: choice.DecideLeaseReplay, text: "deliver the {M} extra copy of " + theMessage + " after {C}",
		choice: from1(leaseTimes(choice.ReplayDelays))},
	{kind: choice.DecideStaleResponse,
		text:   theMessage + " is followed after {C} by a replay of an old {response} message to its sender",
		choice: from1(leaseTimes(choice.StaleResponseDelays))},
	{kind: choice.DecideInheritedResponse,
		text: theMessage + " is followed after {C} by a replay of a {response} message " +
			"to an earlier process of its sender", choice: from1(leaseTimes(choice.StaleResponseDelays))},
	{kind: choice.DecideReset, text: "reset the connection after " + theMessage + ", which {C}",
		choice: words("", "both nodes detect", "only the sender detects", "only the receiver detects",
			"neither node detects")},
	{kind: choice.DecideResetLoss,
		text: "the {N} reset of the connection from node {A} to node {B} loses {C}/8 of the data in flight"},
	{kind: choice.DecideRedial,
		text:   "after the {N} reset of the connection from node {A} to node {B}, reconnecting takes {C}",
		choice: leaseTimes(choice.RedialDelays)},
	{kind: choice.DecideHostile,
		text: "before the {N} event loop iteration of node {A}, a removed member sends it forged " +
			"messages with random seed {C}"},

	// Event loops and background jobs.
	{kind: choice.DecideLoopDelay, text: "the {N} event loop iteration of node {A} starts after a delay of {C}",
		choice: loopDelays},
	{kind: choice.DecideLoopPause, text: "node {A} pauses for {C} after its {N} event loop iteration",
		choice: faultTimes},
	{kind: choice.DecideLateRequests,
		text: "up to {C} of the pipelined client updates just miss the {N} event loop iteration of node {A}"},
	{kind: choice.DecideReadPause,
		text:   "node {A} pauses for {C} while it serves its {N} read, just before it checks its lease",
		choice: faultTimes},
	{kind: choice.DecideReadAlone,
		text: "the pause in the {N} read that node {A} serves stops only that read, not the whole process"},
	{kind: choice.DecideTimersFirst,
		text: "after its {N} pause, node {A} handles expired timers before queued messages"},
	{kind: choice.DecideJobTime, text: theJob + " takes {C}", choice: jobTimes},
	{kind: choice.DecideSlowJob, text: theJob + " is slowed down by an extra {C}",
		choice: from1(leaseTimes(choice.SlowJobDelays))},
	{kind: choice.DecideStall, text: theJob + " is blocked by a stalled disk for {C}",
		choice: leaseTimes(choice.StallTimes)},
	{kind: choice.DecideResultDelay, text: "the result of " + theJob + " reaches the event loop {C} late",
		choice: from1(syncTimes)},

	// Crashes and restarts.
	{kind: choice.DecideJobCrash,
		text: "node {A} crashes in its {N} {job} job, before disk operation number {C} of that job"},
	{kind: choice.DecideOpenCrash,
		text: "node {A} crashes during its {N} startup, before disk operation number {C} of that startup"},
	{kind: choice.DecideRenameCrash, text: "node {A} crashes right after it renames a file for the {N} time"},
	{kind: choice.DecidePartialWrite,
		text:   "the {N} crash that is injected into disk I/O on node {A} interrupts a write after {C} bytes",
		choice: numbers(cluster.CutWrites[:])},
	{kind: choice.DecideCrashPower, text: goesDown + ", the cause is a power loss"},
	{kind: choice.DecideCrashOps, text: goesDown + ", its running jobs first complete {C} of their disk operations",
		choice: numbers(cluster.CrashOps[:])},
	{kind: choice.DecideDown, text: goesDown + ", it restarts after {C}", choice: leaseTimes(choice.Downtimes)},
	{kind: choice.DecideLeasePeriod,
		text: "on its {N} startup, node {A} switches between the normal and the long master lease period"},
	{kind: choice.DecideOldVersion,
		text: "on its {N} startup, node {A} runs a release with the previous protocol version"},

	// Power losses. B is 1 if the process was already down.
	{kind: choice.DecideImage, text: goesDown + ", the power loss discards the {M} unsynced disk operation"},
	{kind: choice.DecideTorn,
		text: goesDown + ", the power loss tears the {M} unsynced disk operation at byte {C} of a sector"},
	{kind: choice.DecideImages,
		text: goesDown + ", the power loss discards unsynced disk operations according to pattern {C}"},
	{kind: choice.DecideImages, fixed: choice.Identity{M: 1},
		text: goesDown + ", the pattern of the power loss starts at the unsynced disk operation with index {C}"},
	{kind: choice.DecideImage, fixed: choice.Identity{B: 1},
		text: isDown + ", a power loss discards the {M} unsynced disk operation"},
	{kind: choice.DecideTorn, fixed: choice.Identity{B: 1},
		text: isDown + ", a power loss tears the {M} unsynced disk operation at byte {C} of a sector"},
	{kind: choice.DecideImages, fixed: choice.Identity{B: 1},
		text: isDown + ", a power loss discards unsynced disk operations according to pattern {C}"},
	{kind: choice.DecideImages, fixed: choice.Identity{B: 1, M: 1},
		text: isDown + ", the pattern of a power loss starts at the unsynced disk operation with index {C}"},

	// Faults in time slots.
	{kind: choice.DecideFault, text: `in time slot {n}, inject the fault "{fault}"`},
	{kind: choice.DecideFaultAt, text: `the fault "{fault}" in time slot {n} starts {C} after the slot begins`,
		choice: slotTimes},
	{kind: choice.DecideFaultTarget, text: `the fault "{fault}" in time slot {n} targets node {C}`,
		choice: orderedNodes},
	{kind: choice.DecideFaultDuration, text: `the fault "{fault}" in time slot {n} lasts {C}`, choice: faultTimes},
	{kind: choice.DecideDiverge,
		text:   "in time slot {n}, make node {C} apply a later update incorrectly, so that its state diverges",
		choice: from1(nodeNames)},
	{kind: choice.DecideAimed,
		text:   `the fault "{C}" occurs the {N} time that node {A} takes a step in a membership change`,
		choice: cluster.AimedWords},
	{kind: choice.DecideAimed, fixed: choice.Identity{B: uint8(cluster.BecomesUnusual)},
		text:   `the fault "{C}" occurs the {N} time that node {A} enters an unusual condition`,
		choice: cluster.AimedWords},
	{kind: choice.DecideAimed, fixed: choice.Identity{B: uint8(cluster.BreaksRule)},
		text:   `the fault "{C}" occurs the {N} time that node {A} is a target because it has violated an internal check`,
		choice: cluster.AimedWords},

	{kind: choice.DecideMachineFault, fixed: choice.Identity{M: uint32(config.FaultMove)},
		text: "in time slot {n}, an operator moves a member {C}", choice: words(cluster.MoveWords...)},
	{kind: choice.DecideMachineFault, fixed: choice.Identity{M: uint32(config.FaultRemovedDisk)},
		text: "in time slot {n}, a careless operator starts {C}", choice: words(cluster.RemovedDiskWords...)},
	{kind: choice.DecideMachineFault, fixed: choice.Identity{M: uint32(config.FaultStranger)},
		text: "in time slot {n}, a stranger appears, which is {C}", choice: words(cluster.StrangerWords...)},
	{kind: choice.DecideMachineFault, fixed: choice.Identity{M: uint32(config.FaultRefusal)},
		text:   "in time slot {n}, a member is isolated until a call is refused, and then returns {C}",
		choice: words(cluster.RefusalWords...)},
	{kind: choice.DecideMachineTarget,
		text: `the machine fault "{class}" in time slot {n} targets the first suitable node from {C}`, choice: orderedNodes},
	{kind: choice.DecideMachineDuration, text: `the machine fault "{class}" in time slot {n} has the duration {C}`,
		choice: faultTimes},

	// Admin requests.
	{kind: choice.DecideCallNode, text: "membership call number {n} goes to the suitable node with index {C}"},
	{kind: choice.DecideMachine,
		text: "the {N} time that an operator prepares a machine for node {A}, it gets a new address or a new disk"},
	{kind: choice.DecideAdminRequest, text: "in time slot {n}, an operator {C}", choice: adminRequests},
	{kind: choice.DecideAdminTarget, text: "the operator's admin request in time slot {n} targets node {C}",
		choice: orderedNodes},
	{kind: choice.DecideBackupHold, text: "the backup that an operator opens in time slot {n} is read only after {C}",
		choice: scaledFaultTimes(1, 4)},
	{kind: choice.DecideBackupRequest, text: "in time slot {n}, an operator asks the master for a full backup"},

	// Clocks.
	{kind: choice.DecideClockRate, text: "during its {N} period of constant drift, the clock of node {A} runs {C}",
		choice: clockRates},
	{kind: choice.DecideClockRateDuration,
		text:   "the clock of node {A} ends its {N} period of constant drift after {C}",
		choice: leaseTimes(choice.ClockRateDurations)},
	{kind: choice.DecideClockJump, text: "in time slot {n}, the wall clock of one node is set {C}",
		choice: words(cluster.ClockJumpWords...)},
	{kind: choice.DecideAllClocksJump, text: "in time slot {n}, the wall clocks of all nodes are set one year ahead"},

	// Faults that remain while the cluster must recover.
	{kind: choice.DecideLeaveOut, text: "after fault injection ends, the {N} permanently faulty node is {C}",
		choice: leftOut},
	{kind: choice.DecideLeftOutMode, text: "the {N} permanently faulty node {C}", choice: leftOutModes},
	{kind: choice.DecideLeftOutMode, fixed: choice.Identity{M: 1},
		text:   "if the links of the {N} permanently faulty node flap, they are down for {C} at a time",
		choice: flapTimes},
	{kind: choice.DecideLeftOutPeer,
		text: "if the {N} permanently faulty node treats one healthy peer differently, it is the peer with index {C}"},
	{kind: choice.DecideMistake, text: "after loss number {n} of a datacentre, the operator restores it by mistake"},
	{kind: choice.DecideLoseSite,
		text: "datacentre {C} is cut off permanently when fault injection ends for the {N} time", choice: siteNames},

	// Clients. An operation takes several requests if the client has to retry it.
	{kind: choice.DecideClientThink, text: "client {client} waits {C} before it starts its {N} operation",
		choice: thinkTimes},
	{kind: choice.DecideClientThink, fixed: choice.Identity{M: 1},
		text: "client {client} waits {C} after the response to its {N} request", choice: thinkTimes},
	{kind: choice.DecideClientOp, text: theOperation + " has the type {C}", choice: operationNames},
	{kind: choice.DecideLockOp, text: theOperation + " acquires or releases a lock"},
	{kind: choice.DecideUsers, text: theOperation + " changes or lists user accounts"},
	{kind: choice.DecideMixed, text: theOperation + " is a transaction of several random updates"},
	{kind: choice.DecideWeakRead, text: theOperation + " is a read that {C}",
		choice: words("", "may return arbitrarily stale data",
			"may return stale data, but none older than the client has seen")},
	{kind: choice.DecideClientKey, text: "the {M} random draw of a key for " + theOperation + " yields the key {C}",
		choice: keyNames},
	{kind: choice.DecideClientArg, text: theOperation + " uses the random number {C} for its {M} argument"},
	{kind: choice.DecideClientNode, text: "after its {N} request is rejected, client {client} tries node {C}",
		choice: askedNodes},
	{kind: choice.DecideClientNode, fixed: choice.Identity{M: 1},
		text:   "client {client} sends its {N} request, which need not go to the master, to node {C}",
		choice: askedNodes},
	{kind: choice.DecideClientDelay, text: theRequest + " takes {C} to reach the server", choice: delayTimes},
	{kind: choice.DecideClientDelay, fixed: choice.Identity{M: 1},
		text: "the response to " + theRequest + " takes {C} to arrive", choice: delayTimes},
	{kind: choice.DecideClientLose, text: "drop " + theRequest},
	{kind: choice.DecideClientLose, fixed: choice.Identity{M: 1}, text: "drop the response to " + theRequest},
	{kind: choice.DecideRequestBatch, text: "client {client} sends its {N} request in one batch with up to {C} more"},
	{kind: choice.DecideReadHold, text: theRequest + " is a slow read that holds its snapshot of the store for {C}",
		choice: faultTimes},
	{kind: choice.DecideCancel,
		text:   "client {client} cancels its {N} request {C} after a node starts to forward it to the master",
		choice: scaledFaultTimes(1, 4)},
	{kind: choice.DecideRetry,
		text: "client {client} resends the update of its {N} request, because the outcome is unknown"},
	{kind: choice.DecideBulk,
		text: "the {N} update of the background workload uses the random number {C} for its {M} parameter"},

	// Failing disk operations.
	{kind: choice.DecideSyncFault, text: "every failing fsync on node {A} {C}", choice: syncFailures},
	{kind: choice.DecideSyncTarget, text: "the {N} failing fsync on node {A} is {C}",
		choice: words("", "an fsync of the store file", "the fsync that commits a checkpoint",
			"the fsync after the one that commits a checkpoint")},
	{kind: choice.DecideSyncLost, text: "the {N} failing fsync on node {A} loses the {M} unsynced write"},
	{kind: choice.DecideWritebackError, text: goesDown + ", the kernel fails to write its unsynced data to the disk"},
	{kind: choice.DecideWritebackError,
		text: goesDown + ", the kernel's failed writeback loses the {M} unsynced write"},
	{kind: choice.DecideEvict,
		text: "the page cache of node {A} evicts data that never reached the disk {C} after the {N} " +
			"failed fsync or crash", choice: faultTimes},
	{kind: choice.DecideEvict,
		text: "the page cache of node {A} evicts the {M} write that never reached the disk after the " +
			"{N} failed fsync or crash"},
	{kind: choice.DecideFull, text: "the {N} time that the disk of node {A} fills up, {C} bytes remain free",
		choice: numbers(cluster.FreeBytesWhenFull[:])},
	{kind: choice.DecideMisread, text: "one disk read in " + theJob + " wrongly returns {C}",
		choice: cluster.MisreadWords},
	{kind: choice.DecideIOError, text: "disk operation number {C} in " + theJob + " fails"},
	{kind: choice.DecideMisreadAt, text: "the disk read that returns wrong data in " + theJob + " is read number {C}",
		choice: numbers(cluster.MisreadAt[:])},
	{kind: choice.DecideMisreadAgain,
		text: "the disk read that returns wrong data in " + theJob + " is the first repeated read"},

	// Corruption of durable data. B is 3 if another node has just lost log records.
	{kind: choice.DecideCorrupt, text: "carry out " + theCorruption},
	{kind: choice.DecideCorrupt, fixed: choice.Identity{M: 1},
		text: theCorruption + " may destroy more data than the cluster can repair"},
	{kind: choice.DecideCorruptFile, text: theCorruption + " targets the file with index {C}"},
	{kind: choice.DecideCorruptOffset, text: theCorruption + " targets the offset at {C}/65536 of the file size"},
	{kind: choice.DecideCorruptBatchHeader,
		text: theCorruption + " targets a log batch header, at random position {C}"},
	{kind: choice.DecideCorruptFileHeader, text: theCorruption + " targets byte {C} of the headers of a log file"},
	{kind: choice.DecideCorruptBit, text: theCorruption + " flips bit {C} of the targeted byte"},
	{kind: choice.DecideAfterCorruption, text: "after the {N} attempt to corrupt its disk, node {A} {C}",
		choice: restartKinds},
	{kind: choice.DecideCorrupt, fixed: choice.Identity{B: 3, M: 1},
		text: withOtherDamage + ", " + theCorruption + " may destroy more data than the cluster can repair"},
	{kind: choice.DecideCorruptBatchHeader, fixed: choice.Identity{B: 3},
		text: withOtherDamage + ", " + theCorruption + " targets a log batch header, at random position {C}"},
	{kind: choice.DecideCorruptBit, fixed: choice.Identity{B: 3},
		text: withOtherDamage + ", " + theCorruption + " flips bit {C} of the targeted byte"},
	{kind: choice.DecideAfterCorruption, fixed: choice.Identity{B: 3},
		text: withOtherDamage + ", node {A} {C} after the {N} attempt to corrupt its disk", choice: restartKinds},

	// The exact-recovery check, which corrupts a copy of a disk and recovers from it.
	{kind: choice.DecideCorrupt, fixed: choice.Identity{B: 1},
		text: "run the {N} recovery test on a corrupted copy of the disk of node {A}"},
	{kind: choice.DecideCorrupt, fixed: choice.Identity{B: 1, M: 1},
		text: theRecoveryTest + ` injects the fault "{C}"`, choice: whatIfNames},
	{kind: choice.DecideCorruptFile, fixed: choice.Identity{B: 1},
		text: theRecoveryTest + " corrupts the file with index {C}"},
	{kind: choice.DecideCorruptOffset, fixed: choice.Identity{B: 1},
		text: theRecoveryTest + " corrupts the offset at {C}/65536 of the file size"},
	{kind: choice.DecideCorruptBatchHeader, fixed: choice.Identity{B: 1},
		text: theRecoveryTest + " corrupts a log batch header, at random position {C}"},
	{kind: choice.DecideCorruptFileHeader, fixed: choice.Identity{B: 1},
		text: theRecoveryTest + " corrupts byte {C} of the headers of a log file"},
	{kind: choice.DecideCorruptBit, fixed: choice.Identity{B: 1},
		text: theRecoveryTest + " flips bit {C} of the corrupted byte"},
	{kind: choice.DecideCorrupt, fixed: choice.Identity{B: 1, M: 2},
		text: "in " + theRecoveryTest + ", one disk read wrongly returns {C}", choice: cluster.MisreadWords},
	{kind: choice.DecideCorruptOffset, fixed: choice.Identity{B: 1, M: 2},
		text: "in " + theRecoveryTest + ", the read that returns wrong data comes after {C}/65536 of all reads"},

	// The backup destination.
	{kind: choice.DecideOutage, fixed: choice.Identity{M: uint32(config.FaultDestinationDown)},
		text: "in time slot {n}, the backup destination becomes unreachable for {C}", choice: scaledFaultTimes(2, 1)},
	{kind: choice.DecideOutage, fixed: choice.Identity{M: uint32(config.FaultDestinationFull)},
		text: "in time slot {n}, the backup destination runs out of space for {C}", choice: scaledFaultTimes(2, 1)},
	{kind: choice.DecideOutage, fixed: choice.Identity{M: uint32(config.FaultDestinationHang)},
		text: "in time slot {n}, the backup destination stops responding for {C}", choice: scaledFaultTimes(2, 1)},
	{kind: choice.DecideDestinationDamage, text: "in time slot {n}, damage the archive, with the random number {C}"},
	{kind: choice.DecideOutageTarget,
		text:   `the outage "{class}" of the backup destination in time slot {n} affects only node {C}`,
		choice: from1(nodeNames)},
	{kind: choice.DecideDestinationDelay, text: theJob + " waits an extra {C} for the backup destination",
		choice: faultTimes},
	{kind: choice.DecideDestinationFault, fixed: choice.Identity{M: uint32(config.FaultDestinationFail)},
		text: theBackupRequest + " fails without an effect"},
	{kind: choice.DecideDestinationFault, fixed: choice.Identity{M: uint32(config.FaultDestinationLate)},
		text: theBackupRequest + " fails, but takes effect {C} later", choice: faultTimes},
	{kind: choice.DecideDestinationFault, fixed: choice.Identity{M: uint32(config.FaultDestinationLose)},
		text:   theBackupRequest + " is executed, but its response is {C}",
		choice: words("", "lost", "lost, and the request is executed again")},

	// Disasters.
	{kind: choice.DecideDisaster, fixed: choice.Identity{M: uint32(config.FaultRollbackMost)},
		text: "in time slot {n}, start a disaster that rolls the disks of a majority back to older images"},
	{kind: choice.DecideDisaster, fixed: choice.Identity{M: uint32(config.FaultLoseMost)},
		text: "in time slot {n}, start a disaster that loses a majority, so that an operator must recover the cluster"},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartFirst)},
		text: theDisaster + " affects a majority of consecutive nodes that starts with node {C}", choice: nodeNames},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartExtra)},
		text: theDisaster + " affects {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartLag)},
		text:   theDisaster + " first partitions the minority for {C}, so that it falls behind",
		choice: disasterTimes(1)},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartSkew)},
		text: theDisaster + " rolls the nodes back to disk images that were taken {C} apart", choice: disasterTimes(4)},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartDelay)},
		text:   theDisaster + " waits {C} before a rollback of the disks, or half as long before a recovery",
		choice: disasterTimes(1)},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartOthers)},
		text: "after " + theDisaster + ", the nodes that were not rolled back are {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartAway)},
		text:   "after " + theDisaster + ", the unreachable nodes stay unreachable for an extra {C}",
		choice: disasterTimes(1)},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartReplaced)},
		text:   "after " + theDisaster + ", the machines of the lost majority start again {C}",
		choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartStagger)},
		text: "after " + theDisaster + ", the machines of the lost majority start {C} apart", choice: disasterTimes(1)},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartReturn)},
		text: "after " + theDisaster + ", the lost majority {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartCopies)},
		text: "the recovery from " + theDisaster + " reads the survivor's disk and {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartSkip)},
		text: "the recovery from " + theDisaster + " skips {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartCrash)},
		text: "a power loss interrupts the recovery from " + theDisaster + " before disk operation number {C}"},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartWait)},
		text: "after the recovery from " + theDisaster + ", the survivor {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartSoleImage)},
		text: "for its rollback, " + theDisaster + " {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartConvert)},
		text: "the cluster that is recovered from " + theDisaster + " {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartFounder)},
		text: "while it waits for its voters, the survivor of " + theDisaster + " {C}", choice: cluster.DisasterWords},
	{kind: choice.DecideDisasterPart, fixed: choice.Identity{A: uint8(cluster.PartFounderAt)},
		text: "the survivor of " + theDisaster + " first waits undisturbed for {C} eighths of a lease period"},
}
