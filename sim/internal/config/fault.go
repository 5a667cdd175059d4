package config

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// Fault is a class of faults. The options of a run determine which classes are enabled, and its
// result includes the number of injections of each class.
type Fault uint8

// These fault classes are scheduled in time slots of half a lease period and injected by package
// fault. Their numeric values identify random decisions, so new classes must be appended.
const (
	FaultCrash Fault = iota
	FaultPower
	FaultCrashAll
	FaultPowerAll
	FaultPowerMost
	FaultKillMaster
	FaultRestart
	FaultIsolate
	FaultIsolateMaster
	FaultIsolateInbound
	FaultIsolateOutbound
	FaultHalves
	FaultLink
	FaultMasterLink
	FaultRestartGrantors
	FaultAccepts
	FaultPause
	FaultPauseMaster
	FaultSlowDisk
	FaultSyncError
	FaultFullDisk
	FaultWipe
	FaultDropMaster
	FaultClog
	FaultBridge
	FaultRing
	FaultChain
	FaultMasterChain
	FaultStar
	FaultConstrained
	FaultFlap
	FaultFlapMaster
	FaultHeartbeats
	FaultVotes
	FaultClientPartition
	FaultSite
	FaultKillSource
	FaultGrayMaster
	FaultGrayVoter
	FaultSmallMTU
	FaultFlip
	FaultZeroed
	FaultUnreadable
	FaultTruncateFile
	FaultFileLost
	FaultLostWrite
	FaultMisdirected
	FaultSwap
	FaultSuspend
	FaultSlowNode
	FaultRestartLoop
	FaultWaive
	FaultForceSnapshot
	FaultRollback
	FaultLogLost
	FaultUnmounted
	FaultAdd
	FaultRemove
	FaultReplace
	FaultPromote
	FaultRevive
	FaultRivals
	FaultTransfers
	FaultLostVote
	SlotFaults // number of classes that are injected in time slots, which a FaultSet limits to 64
)

// These classes are injected per message, job or other event, or count the effects of other faults.
const (
	FaultLose Fault = SlotFaults + iota
	FaultDuplicate
	FaultReorder
	FaultLate
	FaultJobCrash
	FaultOpenCrash
	FaultTorn
	FaultStall
	FaultClockRate
	FaultLoopPause
	FaultLeaveOut
	FaultReadPause
	FaultSyncFails
	FaultSyncKeeps
	FaultSyncReverts
	FaultSyncLate
	FaultSyncFalseAlarm
	FaultWritebackError
	FaultEvict
	FaultFilled
	FaultStop
	FaultAdminRequest
	FaultCheckpoint
	FaultMaintenanceCrash
	FaultInstall
	FaultBurst
	FaultLoseKind
	FaultQueue
	FaultReset
	FaultUnconnected
	FaultCorrupt
	FaultTruncate
	FaultReject
	FaultReplay
	FaultLeftOutPartly
	FaultLeftOutLoss
	FaultTooLong
	FaultWeakRead
	FaultRetry
	FaultOverBudget
	FaultRefused
	FaultImage
	FaultTimersFirst
	FaultStaleResponse
	FaultSlowJob
	FaultPartialWrite
	FaultMisread
	FaultLoseSite
	FaultDiverge
	FaultOldVersion
	FaultCoalesce
	FaultSwitchOff
	FaultReadmitted
	FaultMidChange
	FaultLeasePeriod
	FaultRollbackMost
	FaultLoseMost
	FaultClockJump
	FaultAllClocksJump
	FaultDestinationSlow
	FaultDestinationFail
	FaultDestinationLose
	FaultDestinationLate
	FaultDestinationDown
	FaultDestinationFull
	FaultDestinationHang
	FaultBackupRequest
	FaultCancel
	FaultHostile
	FaultIOError
	FaultDestinationDamage
	FaultMove
	FaultRemovedDisk
	FaultStranger
	FaultRefusal
	faultEnd
)

// FaultClass describes a class of faults.
type FaultClass struct {
	Name        string
	Family      string
	Description string // what the fault does
	Purpose     string // the situation that this class is best at triggering
	// PPM lists the possible injection rates of the class, in parts per million. Each run picks one
	// and stores it in Options.Rates. PPM is nil if other options control the class. For message
	// faults, package simnet applies the rate in Link.injects.
	PPM []int
}

// Families group classes with similar effects. For example, a bug that requires a crash can usually
// be triggered by any class in familyCrash.
const (
	familyCrash       = "ends"     // a process or its machine crashes
	familyPartition   = "cuts"     // nodes cannot reach each other
	familyMessageKind = "kinds"    // only some kinds of messages are delivered
	familyMessage     = "messages" // individual messages are lost, delayed or corrupted
	familyTiming      = "time"     // a process pauses, or an operation is slow
	familyDisk        = "disks"    // a disk operation fails
	familyDataLoss    = "damage"   // a disk loses durable data
	familyDestination = "backups"  // the backup destination fails
	familyOperator    = "people"   // operators and clients perform valid actions
	familyMistake     = "mistakes" // an operator starts a wrong machine
	familyEffect      = "effect"   // consequences of other faults
)

var classes = [faultEnd]FaultClass{
	FaultCrash:            {Name: "crash", Family: familyCrash, Description: "a process crashes, and its unsynced writes remain in the page cache", Purpose: "recovery reads data that was never synced"},
	FaultPower:            {Name: "power", Family: familyCrash, Description: "a node loses power, and its unsynced operations may be lost", Purpose: "an arbitrary subset of unsynced writes is lost"},
	FaultCrashAll:         {Name: "crash-all", Family: familyCrash, Description: "all processes crash at once", Purpose: "all nodes lose their in-memory grants, ballots and commit indexes"},
	FaultPowerAll:         {Name: "power-all", Family: familyCrash, Description: "all nodes lose power at once", Purpose: "only durable state survives on every node"},
	FaultPowerMost:        {Name: "power-most", Family: familyCrash, Description: "all nodes except the target lose power at once", Purpose: "one node keeps its full state while the others keep only durable state"},
	FaultKillMaster:       {Name: "kill-master", Family: familyCrash, Description: "the master crashes", Purpose: "updates known only to the master have an unknown outcome"},
	FaultRestart:          {Name: "restart", Family: familyCrash, Description: "a process crashes and restarts immediately", Purpose: "a node restarts before its peers detect the failure"},
	FaultIsolate:          {Name: "isolate", Family: familyPartition, Description: "one node is partitioned from all others", Purpose: "a node falls behind and repeatedly starts pre-votes"},
	FaultIsolateMaster:    {Name: "isolate-master", Family: familyPartition, Description: "the master is partitioned from all other nodes", Purpose: "two nodes believe that they are master"},
	FaultIsolateInbound:   {Name: "deaf", Family: familyPartition, Description: "all messages to one node are dropped", Purpose: "a node sends requests but never receives responses"},
	FaultIsolateOutbound:  {Name: "mute", Family: familyPartition, Description: "all messages from one node are dropped", Purpose: "a follower makes progress that its peers cannot observe"},
	FaultHalves:           {Name: "halves", Family: familyPartition, Description: "the nodes are partitioned into two groups", Purpose: "the nodes of a minority keep communicating with each other"},
	FaultLink:             {Name: "link", Family: familyPartition, Description: "one direction of one link is cut", Purpose: "two nodes have asymmetric connectivity"},
	FaultMasterLink:       {Name: "master-link", Family: familyPartition, Description: "the master and one other node are partitioned from each other", Purpose: "one voter loses contact with a master that all others can reach"},
	FaultRestartGrantors:  {Name: "forget", Family: familyCrash, Description: "the master is partitioned from one node while the other nodes restart repeatedly", Purpose: "voters restart while their lease grants are still valid"},
	FaultAccepts:          {Name: "accepts", Family: familyMessageKind, Description: "all Accept messages are dropped for a while", Purpose: "each master has entries that no other node has accepted"},
	FaultPause:            {Name: "pause", Family: familyTiming, Description: "a process pauses and later resumes", Purpose: "expired timers and queued messages are handled together"},
	FaultPauseMaster:      {Name: "pause-master", Family: familyTiming, Description: "the master pauses and later resumes", Purpose: "a master resumes after another node has replaced it"},
	FaultSlowDisk:         {Name: "slow-disk", Family: familyTiming, Description: "every fsync on one node is slow", Purpose: "heartbeats continue while no entries become durable"},
	FaultSyncError:        {Name: "sync-error", Family: familyDisk, Description: "the next fsync on a node fails, in that node's failure mode", Purpose: "the durable state of the disk is unknown"},
	FaultFullDisk:         {Name: "full-disk", Family: familyDisk, Description: "a node's disk is full for a while", Purpose: "writes fail for lack of space and later succeed again"},
	FaultWipe:             {Name: "wipe", Family: familyDataLoss, Description: "a node loses its disk while a majority keeps its data", Purpose: "a voter restarts without its promises"},
	FaultDropMaster:       {Name: "drop-master", Family: familyOperator, Description: "an operator asks the master to step down", Purpose: "a lease is released while it is in use"},
	FaultClog:             {Name: "clog", Family: familyMessage, Description: "messages to a node are held back and then delivered at once", Purpose: "a node receives a large backlog"},
	FaultBridge:           {Name: "bridge", Family: familyPartition, Description: "two groups of nodes are connected only through one node", Purpose: "two groups share exactly one voter"},
	FaultRing:             {Name: "ring", Family: familyPartition, Description: "the nodes form a ring in which each reaches only the nearest nodes", Purpose: "every node reaches a different majority"},
	FaultChain:            {Name: "chain", Family: familyPartition, Description: "each node can reach only its neighbours in a chain", Purpose: "information must travel several hops"},
	FaultMasterChain:      {Name: "master-chain", Family: familyPartition, Description: "the nodes form a chain with the master at one end (chained scenario)", Purpose: "the far end of the chain tries to elect another master"},
	FaultStar:             {Name: "star", Family: familyPartition, Description: "all links are cut except those to one node that is not the master (quorum-loss scenario)", Purpose: "the only node that reaches a majority is not the master"},
	FaultConstrained:      {Name: "constrained", Family: familyPartition, Description: "like star, but the central node lacks chosen entries (constrained election scenario)", Purpose: "the only node that can win an election must catch up first"},
	FaultFlap:             {Name: "flap", Family: familyPartition, Description: "one node is isolated and reconnected about once per election timeout", Purpose: "connectivity changes faster than an election completes"},
	FaultFlapMaster:       {Name: "flap-master", Family: familyPartition, Description: "the link between the master and one node fails and recovers about once per election timeout", Purpose: "a voter loses and regains its master faster than an election completes"},
	FaultHeartbeats:       {Name: "heartbeats", Family: familyMessageKind, Description: "all heartbeats are dropped for a while", Purpose: "leases expire while other traffic continues"},
	FaultVotes:            {Name: "votes", Family: familyMessageKind, Description: "all votes are dropped for a while", Purpose: "many entries are accepted everywhere but none is known to be chosen"},
	FaultClientPartition:  {Name: "unseen", Family: familyPartition, Description: "clients can reach only some nodes", Purpose: "clients reach only nodes that must redirect them"},
	FaultSite:             {Name: "site", Family: familyPartition, Description: "a site is partitioned from the other sites", Purpose: "a whole datacentre is isolated"},
	FaultKillSource:       {Name: "kill-source", Family: familyCrash, Description: "the sender of a snapshot crashes before the last chunk", Purpose: "a snapshot transfer is interrupted"},
	FaultGrayMaster:       {Name: "gray-master", Family: familyMessageKind, Description: "the master's Accept messages are dropped but its heartbeats are delivered", Purpose: "a master appears healthy but makes no progress"},
	FaultGrayVoter:        {Name: "gray-voter", Family: familyMessageKind, Description: "a node's votes are dropped but its lease grants are delivered", Purpose: "a voter appears healthy but delays every commit"},
	FaultSmallMTU:         {Name: "short", Family: familyMessageKind, Description: "large frames from one node are dropped for a while", Purpose: "control messages arrive but data does not, as with an MTU mismatch"},
	FaultFlip:             {Name: "flip", Family: familyDataLoss, Description: "one bit of a durable file is flipped", Purpose: "only a checksum can detect the corruption"},
	FaultZeroed:           {Name: "zeroed", Family: familyDataLoss, Description: "a durable sector is overwritten with zeros", Purpose: "the corruption looks like unused space"},
	FaultUnreadable:       {Name: "unreadable", Family: familyDataLoss, Description: "a sector is unreadable until it is rewritten", Purpose: "a read returns an I/O error"},
	FaultTruncateFile:     {Name: "cut-short", Family: familyDataLoss, Description: "a file is truncated", Purpose: "the corruption looks like an incomplete write"},
	FaultFileLost:         {Name: "file-lost", Family: familyDataLoss, Description: "a file is deleted", Purpose: "the loss looks like a file that was never created"},
	FaultLostWrite:        {Name: "phantom", Family: familyDataLoss, Description: "an fsync succeeds but the data is never written", Purpose: "valid old data appears in place of newer data"},
	FaultMisdirected:      {Name: "misdirected", Family: familyDataLoss, Description: "an fsync succeeds but the data is written to the wrong location", Purpose: "a valid record appears at the wrong offset"},
	FaultSwap:             {Name: "swap", Family: familyDataLoss, Description: "the disks of two nodes are swapped for a while", Purpose: "a node starts with the intact disk of another node"},
	FaultSuspend:          {Name: "suspend", Family: familyTiming, Description: "a machine is suspended and its clock stops", Purpose: "an expired lease appears valid"},
	FaultSlowNode:         {Name: "slow-node", Family: familyTiming, Description: "every event loop iteration of a process is slow", Purpose: "a node always responds late but never fails"},
	FaultRestartLoop:      {Name: "restart-loop", Family: familyCrash, Description: "a process is restarted repeatedly, faster than it can recover", Purpose: "recovery only completes if each attempt makes progress"},
	FaultWaive:            {Name: "waive", Family: familyPartition, Description: "a datacentre is partitioned, and an operator lets updates commit without it", Purpose: "updates block until the datacentre is waived"},
	FaultForceSnapshot:    {Name: "outrun", Family: familyPartition, Description: "a node is isolated until all peers have truncated the entries that it needs", Purpose: "a node with an intact disk needs a snapshot"},
	FaultRollback:         {Name: "rollback", Family: familyDataLoss, Description: "a voter's disk is restored from an older image", Purpose: "a node starts with a consistent but outdated disk"},
	FaultLogLost:          {Name: "log-lost", Family: familyDataLoss, Description: "a node loses its log but keeps its store", Purpose: "a node has data but no genesis or promises"},
	FaultUnmounted:        {Name: "unmounted", Family: familyDataLoss, Description: "a node runs on an empty disk for a while, then on its original disk", Purpose: "a disk that was considered lost returns, possibly after being replaced"},
	FaultAdd:              {Name: "add", Family: familyOperator, Description: "an operator adds a voter", Purpose: "a majority depends on a node that has never voted"},
	FaultRemove:           {Name: "remove", Family: familyOperator, Description: "an operator removes a member or cancels an addition", Purpose: "the quorum shrinks, and the master itself may be removed"},
	FaultReplace:          {Name: "replace", Family: familyOperator, Description: "an operator replaces a voter with another node", Purpose: "majorities of the old and new configurations can be disjoint"},
	FaultPromote:          {Name: "promote", Family: familyOperator, Description: "an operator adds a learner, or promotes a learner or a replaced disk", Purpose: "the members change without the voters, or a disk votes under a second member ID"},
	FaultRevive:           {Name: "revive", Family: familyPartition, Description: "the master's messages are dropped until it is replaced, and then its successor is isolated", Purpose: "entries of an old ballot are chosen after the barrier of a newer ballot"},
	FaultSwitchOff:        {Name: "switch-off", Family: familyEffect, Description: "a machine is switched off as soon as its removal is reported complete"},
	FaultReadmitted:       {Name: "readmitted", Family: familyEffect, Description: "a voter that lost its promises receives a new member ID"},
	FaultLose:             {Name: "lose", Family: familyMessage, Description: "a message is dropped", Purpose: "a single message is missing from a stream"},
	FaultDuplicate:        {Name: "duplicate", Family: familyMessage, Description: "a message is delivered twice", Purpose: "a response could be counted twice"},
	FaultReorder:          {Name: "reorder", Family: familyMessage, Description: "a message overtakes an earlier message on its link", Purpose: "newer information arrives before older information"},
	FaultLate:             {Name: "late", Family: familyEffect, Description: "a message arrives after its sender or receiver has restarted"},
	FaultJobCrash:         {Name: "job-crash", Family: familyCrash, Description: "a node crashes between the disk operations of a job", Purpose: "a job is partially completed"},
	FaultOpenCrash:        {Name: "open-crash", Family: familyCrash, Description: "a node crashes during startup", Purpose: "recovery must handle an interrupted recovery"},
	FaultTorn:             {Name: "torn", Family: familyDisk, Description: "a power loss tears a sector", Purpose: "a sector contains neither its old nor its new data"},
	FaultStall:            {Name: "stall", Family: familyTiming, Description: "one fsync stalls", Purpose: "a single fsync takes longer than a lease"},
	FaultClockRate:        {Name: "rate", Family: familyTiming, Description: "a clock changes its rate", Purpose: "two nodes measure different durations for the same lease"},
	FaultLoopPause:        {Name: "turn-pause", Family: familyTiming, Description: "a node pauses right after an event loop iteration has sent its messages", Purpose: "peers act on messages while the sender is paused"},
	FaultLeaveOut:         {Name: "leave-out", Family: familyPartition, Description: "a node stays unavailable while the others must recover", Purpose: "progress must not depend on a failed minority"},
	FaultReadPause:        {Name: "read-pause", Family: familyTiming, Description: "a node pauses during a read, before it checks its lease against the clock", Purpose: "a lease expires while a read is in progress"},
	FaultSyncFails:        {Name: "sync-fails", Family: familyEffect, Description: "an fsync fails and all writes remain pending"},
	FaultSyncKeeps:        {Name: "sync-keeps", Family: familyEffect, Description: "an fsync fails and the page cache keeps data that never reaches the disk"},
	FaultSyncReverts:      {Name: "sync-reverts", Family: familyEffect, Description: "an fsync fails and the file reverts to its old contents"},
	FaultSyncLate:         {Name: "sync-late", Family: familyEffect, Description: "an fsync fails but only the next fsync reports the error"},
	FaultSyncFalseAlarm:   {Name: "sync-alarm", Family: familyEffect, Description: "an fsync reports an error although the data is durable"},
	FaultWritebackError:   {Name: "eaten", Family: familyDisk, Description: "writeback of a crashed process's data fails silently", Purpose: "a write error is never reported"},
	FaultEvict:            {Name: "evict", Family: familyDisk, Description: "the page cache evicts data that never reached the disk", Purpose: "a read returns older data than an earlier read"},
	FaultFilled:           {Name: "filled", Family: familyEffect, Description: "a write fails because the disk is full"},
	FaultStop:             {Name: "stop", Family: familyEffect, Description: "an operator stops a process cleanly"},
	FaultAdminRequest:     {Name: "order", Family: familyOperator, Description: "an operator sends another kind of admin request", Purpose: "maintenance runs concurrently with other faults"},
	FaultCheckpoint:       {Name: "checkpoint-crash", Family: familyCrash, Description: "a node crashes while it writes a checkpoint", Purpose: "only some pages of a checkpoint are written"},
	FaultMaintenanceCrash: {Name: "upkeep-crash", Family: familyCrash, Description: "a node crashes while it compresses, removes or preallocates a log segment", Purpose: "log maintenance is partially completed"},
	FaultInstall:          {Name: "install-crash", Family: familyCrash, Description: "a node crashes while it installs a snapshot", Purpose: "a snapshot is partially installed"},
	FaultBurst:            {Name: "burst", Family: familyMessage, Description: "a message is dropped in a loss burst", Purpose: "a request and its retries are all lost"},
	FaultLoseKind:         {Name: "lose-kind", Family: familyMessageKind, Description: "a message is dropped because of its kind", Purpose: "one kind of message is unreliable for a whole run"},
	FaultQueue:            {Name: "queue", Family: familyMessage, Description: "a message is dropped because the send queue is full", Purpose: "a slow link drops the newest messages"},
	FaultReset:            {Name: "reset", Family: familyMessage, Description: "a connection is reset", Purpose: "an unknown suffix of the sent data is lost"},
	FaultUnconnected:      {Name: "unconnected", Family: familyEffect, Description: "a message is dropped because there is no connection"},
	FaultCorrupt:          {Name: "corrupt", Family: familyMessage, Description: "a frame is corrupted", Purpose: "a node receives bytes that were never sent"},
	FaultTruncate:         {Name: "truncate", Family: familyMessage, Description: "a frame is truncated", Purpose: "a frame ends in the middle of a message"},
	FaultReject:           {Name: "reject", Family: familyEffect, Description: "a frame is rejected and its connection is closed"},
	FaultReplay:           {Name: "replay", Family: familyMessage, Description: "an old message is delivered again", Purpose: "messages from before a restart arrive"},
	FaultLeftOutPartly:    {Name: "left-partly", Family: familyEffect, Description: "an excluded node remains reachable from some nodes, intermittently, or in one direction"},
	FaultLeftOutLoss:      {Name: "left-lose", Family: familyEffect, Description: "a message is dropped on a permanently lossy link"},
	FaultTooLong:          {Name: "too-long", Family: familyEffect, Description: "a frame is dropped because it exceeds the MTU"},
	FaultWeakRead:         {Name: "weak-read", Family: familyOperator, Description: "a client reads possibly stale data from any node", Purpose: "clients observe the state of followers"},
	FaultRetry:            {Name: "repeat", Family: familyOperator, Description: "a client retries an update whose outcome is unknown", Purpose: "an update that may have been applied is submitted again"},
	FaultOverBudget:       {Name: "overdrawn", Family: familyDataLoss, Description: "more durable data is lost than the cluster can repair", Purpose: "nodes must stop with an error instead of recovering"},
	FaultRefused:          {Name: "refused", Family: familyEffect, Description: "a process stops with an error because its disk is corrupt"},
	FaultImage:            {Name: "image", Family: familyDisk, Description: "a single decision selects the disk image after a power loss", Purpose: "unlikely disk images are also tested"},
	FaultTimersFirst:      {Name: "timers-first", Family: familyEffect, Description: "a resumed process handles its timers before its queued inputs"},
	FaultStaleResponse:    {Name: "haunt", Family: familyMessage, Description: "an old response is replayed right after a new request", Purpose: "a new ballot or process could accept a stale response"},
	FaultSlowJob:          {Name: "crawl", Family: familyTiming, Description: "an apply or read job is slow", Purpose: "the applied index lags far behind the commit index"},
	FaultPartialWrite:     {Name: "cut-write", Family: familyDisk, Description: "a process crashes after completing part of a write", Purpose: "the page cache contains a partial write"},
	FaultMisread:          {Name: "misread", Family: familyDisk, Description: "a read returns corrupt data once", Purpose: "two reads of the same data disagree"},
	FaultLoseSite:         {Name: "lose-site", Family: familyPartition, Description: "a datacentre fails permanently and an operator waives it", Purpose: "the waiver must survive a restart of all nodes that received it"},
	FaultDiverge:          {Name: "astray", Family: familyDataLoss, Description: "one state machine applies an update differently from the others", Purpose: "a store diverges although its log and disk are intact"},
	FaultOldVersion:       {Name: "older", Family: familyOperator, Description: "a process runs the previous version", Purpose: "the cluster runs mixed versions, and some nodes are downgraded"},
	FaultMidChange: {Name: "mid-change", Family: familyCrash, Description: "a fault hits a node as it proposes a membership change, learns of it, or crosses its boundary",
		Purpose: "a change is interrupted with nodes in both configurations", PPM: []int{0, 50_000, 200_000}},
	FaultLeasePeriod: {Name: "lease-period", Family: familyOperator, Description: "a node restarts with a much longer lease period, or returns to the short one",
		Purpose: "grants and quarantines of one period overlap with elections of the other", PPM: []int{0, 0, 0, 0, 0, 0, 0, 400_000}},
	FaultRivals: {Name: "rivals", Family: familyPartition,
		Description: "two groups elect masters that cannot replicate, and then the node between them is isolated",
		Purpose:     "a new master must choose between values from two ballots of the same round"},
	FaultRollbackMost: {Name: "rollback-most", Family: familyDataLoss, Description: "the disks of a majority are restored from older images",
		Purpose: "a majority chooses new values for instances that were already decided", PPM: []int{0, 0, 0, 0, 0, 0, 0, 100_000}},
	FaultLoseMost: {Name: "lose-most", Family: familyDataLoss, Description: "a majority is lost, and an operator recovers the cluster from one survivor",
		Purpose: "the members of a replaced cluster return", PPM: []int{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 50_000}},
	FaultClockJump: {Name: "clock-jump", Family: familyTiming, Description: "the wall clock of one node jumps forwards or backwards, or is corrected",
		Purpose: "a master stamps entries while its clock is wrong", PPM: []int{0, 50_000, 300_000}},
	FaultAllClocksJump: {Name: "all-clocks-jump", Family: familyTiming, Description: "the wall clocks of all nodes jump a year ahead",
		Purpose: "the time of the log jumps, which must not expire any backup", PPM: []int{0, 0, 0, 10_000}},
	FaultDestinationSlow: {Name: "dest-slow", Family: familyDestination, Description: "a job that accesses the backup destination is slow",
		Purpose: "a master is deposed while it writes or deletes an object", PPM: []int{0, 20_000, 200_000}},
	FaultDestinationFail: {Name: "dest-fail", Family: familyDestination, Description: "a request to the backup destination fails without an effect",
		Purpose: "a sequence of requests ends at any point", PPM: []int{0, 0, 10_000, 50_000}},
	FaultDestinationLose: {Name: "dest-lose", Family: familyDestination, Description: "the response of the backup destination is lost or cut short",
		Purpose: "an object exists although its write has failed", PPM: []int{0, 20_000, 100_000}},
	FaultDestinationLate: {Name: "dest-late", Family: familyDestination, Description: "a write or a deletion takes effect long after it has failed",
		Purpose: "an object appears or disappears under a later master", PPM: []int{0, 30_000, 200_000}},
	FaultDestinationDown: {Name: "dest-down", Family: familyDestination, Description: "the backup destination is unreachable from one node or from all",
		Purpose: "archiving resumes from the logs", PPM: []int{0, 0, 30_000, 100_000}},
	FaultDestinationFull: {Name: "dest-full", Family: familyDestination, Description: "the backup destination refuses new objects for a while",
		Purpose: "reads and deletions succeed while writes fail", PPM: []int{0, 0, 50_000}},
	FaultDestinationHang: {Name: "dest-hang", Family: familyDestination, Description: "requests to the backup destination get no response for a while",
		Purpose: "an installation, a reopen or a shutdown must not wait for the destination", PPM: []int{0, 0, 50_000}},
	FaultBackupRequest: {Name: "backup-now", Family: familyOperator, Description: "an operator asks the master for a full backup",
		Purpose: "a requested backup overlaps with a scheduled one", PPM: []int{0, 100_000}},
	FaultTransfers: {Name: "transfers", Family: familyOperator,
		Description: "an operator transfers leadership four times per lease period for a while",
		Purpose:     "an error that each new master adds accumulates"},
	FaultLostVote: {Name: "lost-vote", Family: familyDataLoss,
		Description: "a voter loses the log batches with its undecided votes, while the master is isolated",
		Purpose:     "an election depends on a voter that cannot tell in which instances it has voted"},
	FaultHostile: {Name: "hostile", Family: familyMessage, Description: "a removed member sends forged messages before an event loop iteration",
		Purpose: "a node acts on a message before it has checked the sender", PPM: []int{0}}, // enabled with FaultRemove
	FaultIOError: {Name: "io-error", Family: familyDisk, Description: "one disk operation of a job or of a start fails",
		Purpose: "an operation fails that succeeds when it is repeated", PPM: []int{0, 0, 0, 0, 2_000}},
	FaultDestinationDamage: {Name: "dest-damage", Family: familyDestination,
		Description: "an object of the archive is corrupted or deleted",
		Purpose:     "the archive must become restorable again by itself", PPM: []int{0, 0, 100_000}},
	FaultMove: {Name: "move", Family: familyOperator,
		Description: "an operator gives a member another address, with or without a request to the cluster",
		Purpose:     "a member advertises an address that differs from the recorded one", PPM: []int{0}}, // see swarmJoining
	FaultRemovedDisk: {Name: "removed-disk", Family: familyMistake,
		Description: "the disk of a removed member runs for a while in place of the machine that now has its name",
		Purpose:     "a cluster recognizes a member only by its name", PPM: []int{0}}, // see swarmJoining
	FaultStranger: {Name: "stranger", Family: familyMistake,
		Description: "a process that does not belong to the cluster uses the name or the address of a member",
		Purpose:     "a wrong machine joins the cluster, or founds a second one", PPM: []int{0}}, // see swarmJoining
	FaultRefusal: {Name: "refusal", Family: familyPartition,
		Description: "a member is isolated until a membership call that needs it has been refused",
		Purpose:     "a delayed copy of the call arrives when the master would accept it", PPM: []int{0}}, // see swarmJoining
	FaultCancel: {Name: "cancel", Family: familyOperator, Description: "a client cancels an update that its node forwards",
		Purpose: "an update is cancelled between two masters", PPM: []int{0, 0, 300_000}},
	FaultCoalesce: {Name: "pairs", Family: familyMessage, Description: "a frame is delayed so that it arrives together with the next frame",
		Purpose: "a response and the next request are handled in one event loop iteration", PPM: []int{0, 0, 0, 100_000, 500_000}},
}

func (f Fault) String() string { return classes[f].Name }

// Class returns the name and description of f.
func (f Fault) Class() FaultClass { return classes[f] }

// Faults returns all fault classes.
func Faults() []Fault {
	all := make([]Fault, 0, faultEnd)
	for f := range faultEnd {
		all = append(all, f)
	}
	return all
}

// FaultSet is a set of the fault classes that are injected in time slots.
type FaultSet uint64

// Has reports whether f is in the set.
func (s FaultSet) Has(f Fault) bool { return s&(1<<f) != 0 }

// With returns a copy of the set that includes f.
func (s FaultSet) With(f Fault) FaultSet { return s | 1<<f }

// String returns the names of the classes joined by "+", or "none" if the set is empty.
func (s FaultSet) String() string {
	var names []string
	for f := range SlotFaults {
		if s.Has(f) {
			names = append(names, f.String())
		}
	}
	if names == nil {
		return "none"
	}
	return strings.Join(names, "+")
}

// FaultCounts holds the number of injections of each fault class.
type FaultCounts [faultEnd]uint64

// Add adds the counts in o to c.
func (c *FaultCounts) Add(o FaultCounts) {
	for i := range c {
		c[i] += o[i]
	}
}

// Idle reports whether the fault cannot occur in this build, so that no coverage target applies to it.
// Mixing versions needs two protocol versions.
func (f Fault) Idle() bool { return f == FaultOldVersion && core.OldestVersion == core.Version }
