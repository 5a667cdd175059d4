package config

import "strings"

// Fault is a class of faults. A run draws from the classes that its options
// allow; the counts of what was injected are part of its result.
type Fault uint8

// The classes that fill fault slots (package fault). Their numbers are part of
// identities: a new class goes to the end.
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
	SlotFaults // number of classes that fill slots
)

// The classes that are decided message by message, job by job.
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
	faultEnd
)

// FaultClass describes a class of faults.
type FaultClass struct {
	Name        string
	Family      string
	Description string // happens
	Purpose     string // what no other class brings about so surely: why it stays
	// PPM is what a seed draws Options.Rates of the class from, in injections per million chances;
	// nil for a class that has options of its own. simnet's Link.injects does the rest.
	PPM []int
}

// The families: a bug that needs a process to end doesn't care which class ends it.
const (
	familyCrash       = "ends"     // a process or its machine ends
	familyPartition   = "cuts"     // nodes don't reach each other
	familyMessageKind = "kinds"    // some kinds of messages pass, others don't
	familyMessage     = "messages" // single messages go wrong
	familyTiming      = "time"     // something stops, or takes long
	familyDisk        = "disks"    // a disk fails in what it was just asked
	familyDataLoss    = "damage"   // a disk loses what was durable
	familyOperator    = "people"   // operators and clients do what they may
	familyEffect      = "effect"   // what other classes lead to
)

var classes = [faultEnd]FaultClass{
	FaultCrash:            {Name: "crash", Family: familyCrash, Description: "a process dies; what it wrote stays visible", Purpose: "memory is gone and page cache stays: a start reads what was never synced"},
	FaultPower:            {Name: "power", Family: familyCrash, Description: "a node loses power; pending operations are up to the decider", Purpose: "what was never synced is gone, some of it, in any order"},
	FaultCrashAll:         {Name: "crash-all", Family: familyCrash, Description: "all processes die at once", Purpose: "nobody remembers a grant, a ballot or a commit index"},
	FaultPowerAll:         {Name: "power-all", Family: familyCrash, Description: "all nodes lose power at once", Purpose: "nobody has more than was durable"},
	FaultPowerMost:        {Name: "power-most", Family: familyCrash, Description: "all but one lose power at once", Purpose: "one node remembers everything, the others what was durable"},
	FaultKillMaster:       {Name: "kill-master", Family: familyCrash, Description: "the process that serves dies", Purpose: "what only the master knew is in doubt"},
	FaultRestart:          {Name: "restart", Family: familyCrash, Description: "a process dies and is back at once", Purpose: "a process is back before anybody misses it"},
	FaultIsolate:          {Name: "isolate", Family: familyPartition, Description: "one node loses all links", Purpose: "a node falls behind, and asks to stand again and again"},
	FaultIsolateMaster:    {Name: "isolate-master", Family: familyPartition, Description: "the node that serves loses all links", Purpose: "two nodes believe that they lead"},
	FaultIsolateInbound:   {Name: "deaf", Family: familyPartition, Description: "one node hears nobody", Purpose: "a node asks, and never hears an answer"},
	FaultIsolateOutbound:  {Name: "mute", Family: familyPartition, Description: "nobody hears one node", Purpose: "a node follows, and nobody knows how far"},
	FaultHalves:           {Name: "halves", Family: familyPartition, Description: "nodes are in two groups that don't reach each other", Purpose: "a minority of several nodes goes on talking"},
	FaultLink:             {Name: "link", Family: familyPartition, Description: "one direction of one link is cut", Purpose: "one receives what the other sends, and not the other way round"},
	FaultMasterLink:       {Name: "master-link", Family: familyPartition, Description: "the node that serves and one other don't reach each other", Purpose: "one voter misses a master that all others have"},
	FaultRestartGrantors:  {Name: "forget", Family: familyCrash, Description: "the node that serves and one other don't reach each other, and meanwhile the others restart again and again", Purpose: "voters restart while their grants to a master out of reach still count"},
	FaultAccepts:          {Name: "accepts", Family: familyMessageKind, Description: "no Accept passes for a while: every master is left with what only it holds", Purpose: "every master is left with what only it holds"},
	FaultPause:            {Name: "pause", Family: familyTiming, Description: "a process stops and goes on later", Purpose: "timers and messages come due together"},
	FaultPauseMaster:      {Name: "pause-master", Family: familyTiming, Description: "the process that serves stops and goes on later", Purpose: "a master wakes up, and others have led since"},
	FaultSlowDisk:         {Name: "slow-disk", Family: familyTiming, Description: "every sync of a node takes long", Purpose: "heartbeats go on while nothing becomes durable"},
	FaultSyncError:        {Name: "sync-error", Family: familyDisk, Description: "the next sync of a node's disk goes wrong, in that node's way", Purpose: "nobody knows what is durable"},
	FaultFullDisk:         {Name: "full-disk", Family: familyDisk, Description: "a node's disk has no room for a while", Purpose: "there is no room, and later there is again"},
	FaultWipe:             {Name: "wipe", Family: familyDataLoss, Description: "a node loses its disk, where a majority is left", Purpose: "a voter is back without its promises"},
	FaultDropMaster:       {Name: "drop-master", Family: familyOperator, Description: "an operator tells the master to step down", Purpose: "a lease is given up while it is in use"},
	FaultClog:             {Name: "clog", Family: familyMessage, Description: "nothing reaches a node for a while, then all at once", Purpose: "a long backlog arrives at once"},
	FaultBridge:           {Name: "bridge", Family: familyPartition, Description: "nodes are in two groups that only one node connects", Purpose: "two groups have one voter in common"},
	FaultRing:             {Name: "ring", Family: familyPartition, Description: "every node has another majority in reach", Purpose: "everybody reaches a majority, no two the same one"},
	FaultChain:            {Name: "chain", Family: familyPartition, Description: "nodes are in a row, each in reach of its neighbours only", Purpose: "news take several steps"},
	FaultMasterChain:      {Name: "master-chain", Family: familyPartition, Description: "nodes in a row, the node that serves at one end: chained leaders", Purpose: "the far end of a chain wants a master of its own"},
	FaultStar:             {Name: "star", Family: familyPartition, Description: "all but one, and the node that serves isn't it, lose all links but those to it: quorum loss", Purpose: "the only node with a majority in reach is not the master"},
	FaultConstrained:      {Name: "constrained", Family: familyPartition, Description: "quorum loss as with star, and the node in the middle has missed what was chosen: constrained election", Purpose: "the only node that can win lacks what is chosen"},
	FaultFlap:             {Name: "flap", Family: familyPartition, Description: "one node loses all links and gets them back, about once an election time-out", Purpose: "a node comes and goes faster than an election"},
	FaultFlapMaster:       {Name: "flap-master", Family: familyPartition, Description: "the link between the node that serves and one other comes and goes, about once an election time-out", Purpose: "a voter loses and finds its master faster than an election"},
	FaultHeartbeats:       {Name: "heartbeats", Family: familyMessageKind, Description: "no heartbeat passes for a while", Purpose: "leases end while everything else goes on"},
	FaultVotes:            {Name: "votes", Family: familyMessageKind, Description: "no vote passes for a while", Purpose: "much is accepted everywhere and nothing chosen"},
	FaultClientPartition:  {Name: "unseen", Family: familyPartition, Description: "clients reach only some nodes", Purpose: "clients reach nodes that can only send them on"},
	FaultSite:             {Name: "site", Family: familyPartition, Description: "a whole site loses its links to the others", Purpose: "a whole datacentre is on its own"},
	FaultKillSource:       {Name: "kill-source", Family: familyCrash, Description: "the node that sends the next chunk of a snapshot dies, with more to come", Purpose: "a snapshot stops half way"},
	FaultGrayMaster:       {Name: "gray-master", Family: familyMessageKind, Description: "the node that serves goes on with heartbeats, but its Accepts don't pass", Purpose: "a master that everybody hears gets nothing done"},
	FaultGrayVoter:        {Name: "gray-voter", Family: familyMessageKind, Description: "a node goes on granting leases, but its votes don't pass", Purpose: "a voter that grants leases holds up every choice"},
	FaultSmallMTU:         {Name: "short", Family: familyMessageKind, Description: "only short frames leave a node for a while", Purpose: "talk passes and work doesn't, as with a wrong frame size"},
	FaultFlip:             {Name: "flip", Family: familyDataLoss, Description: "one bit of a durable file flips", Purpose: "damage that only a checksum shows"},
	FaultZeroed:           {Name: "zeroed", Family: familyDataLoss, Description: "a durable sector becomes zeros", Purpose: "damage that looks like room not used yet"},
	FaultUnreadable:       {Name: "unreadable", Family: familyDataLoss, Description: "a sector can't be read until it is rewritten", Purpose: "an error instead of bytes"},
	FaultTruncateFile:     {Name: "cut-short", Family: familyDataLoss, Description: "a file loses its end", Purpose: "damage that looks like a write that didn't end"},
	FaultFileLost:         {Name: "file-lost", Family: familyDataLoss, Description: "a file is gone", Purpose: "damage that looks like a file not made yet"},
	FaultLostWrite:        {Name: "phantom", Family: familyDataLoss, Description: "a sync lies: what it wrote never lands", Purpose: "intact old bytes in the place of newer ones"},
	FaultMisdirected:      {Name: "misdirected", Family: familyDataLoss, Description: "a sync lies: what it wrote lands over another place", Purpose: "an intact record in a wrong place"},
	FaultSwap:             {Name: "swap", Family: familyDataLoss, Description: "the disks of two nodes change places for a while", Purpose: "a whole disk in order, but another node's"},
	FaultSuspend:          {Name: "suspend", Family: familyTiming, Description: "a machine stops together with its clock", Purpose: "a clock stood still: a lease looks young"},
	FaultSlowNode:         {Name: "slow-node", Family: familyTiming, Description: "each turn of a process takes long", Purpose: "a process is always late, and never gone"},
	FaultRestartLoop:      {Name: "restart-loop", Family: familyCrash, Description: "a process is restarted again and again, faster than it recovers", Purpose: "a start must get further than the one before, or none ever ends"},
	FaultWaive:            {Name: "waive", Family: familyPartition, Description: "a datacentre loses its links, and an operator waives it", Purpose: "updates wait for a datacentre until an operator gives it up"},
	FaultForceSnapshot:    {Name: "outrun", Family: familyPartition, Description: "a node is isolated until all peers have truncated the log that it needs: it must take a snapshot", Purpose: "a node needs a snapshot though its disk is whole"},
	FaultRollback:         {Name: "rollback", Family: familyDataLoss, Description: "a voter gets an older image of its disk", Purpose: "a whole disk in order, but an older one"},
	FaultLogLost:          {Name: "log-lost", Family: familyDataLoss, Description: "a node loses its log, and keeps its store", Purpose: "a node has a state, and neither a genesis nor promises"},
	FaultUnmounted:        {Name: "unmounted", Family: familyDataLoss, Description: "a node runs on an empty disk for a while, then on its own again", Purpose: "a disk is back that was taken for lost, and may have been replaced"},
	FaultAdd:              {Name: "add", Family: familyOperator, Description: "an operator adds a voter", Purpose: "a majority needs a node that has never voted"},
	FaultRemove:           {Name: "remove", Family: familyOperator, Description: "an operator removes a member, or cancels that one is added", Purpose: "fewer nodes are a majority, and a master may have no place among them"},
	FaultReplace:          {Name: "replace", Family: familyOperator, Description: "an operator replaces a voter by another node", Purpose: "the majorities before and behind a boundary have no node in common"},
	FaultPromote:          {Name: "promote", Family: familyOperator, Description: "an operator adds a learner, or gives a learner or a replaced disk a vote", Purpose: "the members change and the voters don't; a disk votes under a second id"},
	FaultSwitchOff:        {Name: "switch-off", Family: familyEffect, Description: "a machine is switched off at the word that it is no member any more"},
	FaultReadmitted:       {Name: "readmitted", Family: familyEffect, Description: "a voter whose disk has forgotten its promises gets a new member id"},
	FaultLose:             {Name: "lose", Family: familyMessage, Description: "a message gets lost", Purpose: "one message is missing, those around it aren't"},
	FaultDuplicate:        {Name: "duplicate", Family: familyMessage, Description: "a message arrives twice", Purpose: "one answer could count twice"},
	FaultReorder:          {Name: "reorder", Family: familyMessage, Description: "a message overtakes an earlier one on its link", Purpose: "the later word comes first"},
	FaultLate:             {Name: "late", Family: familyEffect, Description: "a message of an earlier process of its sender or addressee arrives"},
	FaultJobCrash:         {Name: "job-crash", Family: familyCrash, Description: "a node dies inside a job, after a disk operation", Purpose: "a job is done in part"},
	FaultOpenCrash:        {Name: "open-crash", Family: familyCrash, Description: "a node dies inside its start", Purpose: "a recovery needs to be recovered from"},
	FaultTorn:             {Name: "torn", Family: familyDisk, Description: "a sector is torn in a power loss", Purpose: "a sector is neither old nor new"},
	FaultStall:            {Name: "stall", Family: familyTiming, Description: "one sync stalls", Purpose: "one sync outlasts a lease"},
	FaultClockRate:        {Name: "rate", Family: familyTiming, Description: "a clock changes its rate", Purpose: "two clocks disagree on how long a lease was"},
	FaultLoopPause:        {Name: "turn-pause", Family: familyTiming, Description: "a node stops right after a turn, its messages just out", Purpose: "messages are under way, and their sender knows nothing of what followed"},
	FaultLeaveOut:         {Name: "leave-out", Family: familyPartition, Description: "a node never comes back, while the others must recover", Purpose: "a minority never comes back: nobody may wait for it"},
	FaultReadPause:        {Name: "read-pause", Family: familyTiming, Description: "a node stops between the pair and the clock of a read", Purpose: "a lease ends between a value and its answer"},
	FaultSyncFails:        {Name: "sync-fails", Family: familyEffect, Description: "a sync fails: all stays pending"},
	FaultSyncKeeps:        {Name: "sync-keeps", Family: familyEffect, Description: "a sync fails: memory keeps what the platter never gets"},
	FaultSyncReverts:      {Name: "sync-reverts", Family: familyEffect, Description: "a sync fails: the old bytes are back"},
	FaultSyncLate:         {Name: "sync-late", Family: familyEffect, Description: "a sync fails, and the error comes with the next one"},
	FaultSyncFalseAlarm:   {Name: "sync-alarm", Family: familyEffect, Description: "a sync reports an error, and all is durable nevertheless"},
	FaultWritebackError:   {Name: "eaten", Family: familyDisk, Description: "writing back what a crashed process left fails, unheard", Purpose: "a failed write is told to nobody"},
	FaultEvict:            {Name: "evict", Family: familyDisk, Description: "memory drops what the platter never got", Purpose: "what was read a moment ago is older now"},
	FaultFilled:           {Name: "filled", Family: familyEffect, Description: "a write finds no room"},
	FaultStop:             {Name: "stop", Family: familyEffect, Description: "an operator stops a process cleanly"},
	FaultAdminRequest:     {Name: "order", Family: familyOperator, Description: "an operator gives another order", Purpose: "maintenance goes on beside everything else"},
	FaultCheckpoint:       {Name: "checkpoint-crash", Family: familyCrash, Description: "a node dies inside a slice of a checkpoint", Purpose: "a checkpoint has some of its pages"},
	FaultMaintenanceCrash: {Name: "upkeep-crash", Family: familyCrash, Description: "a node dies while it compresses, removes or prepares log", Purpose: "log is compressed or removed in part"},
	FaultInstall:          {Name: "install-crash", Family: familyCrash, Description: "a node dies inside the installing of a snapshot", Purpose: "a snapshot has taken half of its place"},
	FaultBurst:            {Name: "burst", Family: familyMessage, Description: "a message gets lost in a bad patch of its link", Purpose: "a request is lost with its repetitions"},
	FaultLoseKind:         {Name: "lose-kind", Family: familyMessageKind, Description: "a message gets lost because of its kind", Purpose: "one kind of message is rare for a whole run"},
	FaultQueue:            {Name: "queue", Family: familyMessage, Description: "a message is dropped: too much waits for its link", Purpose: "a slow link drops what comes last"},
	FaultReset:            {Name: "reset", Family: familyMessage, Description: "a connection breaks", Purpose: "the end of what was sent is gone, and nobody knows how much"},
	FaultUnconnected:      {Name: "unconnected", Family: familyEffect, Description: "a message is dropped for want of a connection"},
	FaultCorrupt:          {Name: "corrupt", Family: familyMessage, Description: "bytes of a frame are wrong", Purpose: "bytes arrive that nobody sent"},
	FaultTruncate:         {Name: "truncate", Family: familyMessage, Description: "bytes of a frame are missing", Purpose: "a frame ends in the middle of a message"},
	FaultReject:           {Name: "reject", Family: familyEffect, Description: "a frame is rejected, and its connection ended"},
	FaultReplay:           {Name: "replay", Family: familyMessage, Description: "a message comes out of the archive", Purpose: "messages of an earlier process arrive"},
	FaultLeftOutPartly:    {Name: "left-partly", Family: familyEffect, Description: "a node that is left out stays in reach of some, some of the time, or in one direction"},
	FaultLeftOutLoss:      {Name: "left-lose", Family: familyEffect, Description: "a message gets lost on a link that stays lossy for good"},
	FaultTooLong:          {Name: "too-long", Family: familyEffect, Description: "a frame is lost where only short ones pass"},
	FaultWeakRead:         {Name: "weak-read", Family: familyOperator, Description: "a client reads from any node what it has", Purpose: "clients see what followers hold"},
	FaultRetry:            {Name: "repeat", Family: familyOperator, Description: "a client repeats an update whose outcome it doesn't know", Purpose: "an update that may have happened is asked for again"},
	FaultOverBudget:       {Name: "overdrawn", Family: familyDataLoss, Description: "more durable data was lost than the cluster can stand", Purpose: "more is lost than can be healed: to refuse loudly is all that is left"},
	FaultRefused:          {Name: "refused", Family: familyEffect, Description: "a process refused, loudly, to go on with a damaged disk"},
	FaultImage:            {Name: "image", Family: familyDisk, Description: "a power loss left one of all its legal images, by one decision", Purpose: "the unlikely images of a power loss, too"},
	FaultTimersFirst:      {Name: "timers-first", Family: familyEffect, Description: "a process that goes on looks at its clock before what has arrived"},
	FaultStaleResponse:    {Name: "haunt", Family: familyMessage, Description: "an old answer comes again right behind the beginning of a ballot", Purpose: "an old answer meets the round that it seems to belong to"},
	FaultSlowJob:          {Name: "crawl", Family: familyTiming, Description: "a job that applies or reads takes long", Purpose: "what is applied lags far behind what is chosen"},
	FaultPartialWrite:     {Name: "cut-write", Family: familyDisk, Description: "a process ends with the beginning of a write done", Purpose: "memory has a part of a write whose process is gone"},
	FaultMisread:          {Name: "misread", Family: familyDisk, Description: "a read gives other bytes, once", Purpose: "what is read now is wrong, and right the next time"},
	FaultLoseSite:         {Name: "lose-site", Family: familyPartition, Description: "a datacentre never comes back, and an operator waives it", Purpose: "a datacentre never comes back, and all nodes that know the operator's order are restarted"},
	FaultDiverge:          {Name: "astray", Family: familyDataLoss, Description: "a store executes an update otherwise than all others", Purpose: "a store is wrong, and its log and its disk are right"},
	FaultOldVersion:       {Name: "older", Family: familyOperator, Description: "a process is of the build before", Purpose: "nodes of two builds work together, and some go back again"},
	FaultMidChange: {Name: "mid-change", Family: familyCrash, Description: "a fault strikes a node as it proposes a change of members, learns of it, or crosses its boundary",
		Purpose: "a change is left half done, and nodes are on both sides of a boundary", PPM: []int{0, 50_000, 200_000}},
	FaultCoalesce: {Name: "pairs", Family: familyMessage, Description: "a frame waits until the next one of its link leaves, and both arrive at once",
		Purpose: "an answer and the next question come in one turn", PPM: []int{0, 0, 0, 100_000, 500_000}},
}

func (f Fault) String() string { return classes[f].Name }

// Class describes the class.
func (f Fault) Class() FaultClass { return classes[f] }

// Faults lists all classes.
func Faults() []Fault {
	all := make([]Fault, 0, faultEnd)
	for f := range faultEnd {
		all = append(all, f)
	}
	return all
}

// FaultSet is a set of classes.
type FaultSet uint64

// Has reports whether f is in the set.
func (s FaultSet) Has(f Fault) bool { return s&(1<<f) != 0 }

// With returns the set with f in it.
func (s FaultSet) With(f Fault) FaultSet { return s | 1<<f }

// String prints the names, joined by "+"; "none" for the empty set.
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

// FaultCounts says how often each class was injected.
type FaultCounts [faultEnd]uint64

// Add adds another run's counts.
func (c *FaultCounts) Add(o FaultCounts) {
	for i := range c {
		c[i] += o[i]
	}
}
