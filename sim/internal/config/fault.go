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
	FaultDeaf
	FaultMute
	FaultHalves
	FaultLink
	FaultMasterLink
	FaultForget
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
	FaultUnseen
	FaultSite
	FaultKillSource
	FaultGrayMaster
	FaultGrayVoter
	FaultShort
	FaultFlip
	FaultZeroed
	FaultUnreadable
	FaultCutShort
	FaultFileLost
	FaultPhantom
	FaultMisdirected
	FaultSwap
	FaultSuspend
	FaultSlowNode
	FaultRestartLoop
	FaultWaive
	FaultOutrun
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
	FaultRate
	FaultTurnPause
	FaultLeaveOut
	FaultReadPause
	FaultSyncFails
	FaultSyncKeeps
	FaultSyncReverts
	FaultSyncLate
	FaultSyncAlarm
	FaultEaten
	FaultEvict
	FaultFilled
	FaultStop
	FaultOrder
	FaultCheckpoint
	FaultUpkeep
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
	FaultLeftPartly
	FaultLeftLose
	FaultTooLong
	FaultWeakRead
	FaultRepeat
	FaultOverdrawn
	FaultRefused
	FaultImage
	FaultTimersFirst
	FaultHaunt
	FaultCrawl
	FaultCutWrite
	FaultMisread
	FaultLoseSite
	FaultAstray
	FaultOlder
	FaultPairs
	FaultSwitchOff
	FaultReadmitted
	FaultMidChange
	faultEnd
)

// FaultClass describes a class of faults.
type FaultClass struct {
	Name   string
	Family string
	What   string // happens
	Shows  string // what no other class brings about so surely: why it stays
	// PPM is what a seed draws Options.Rates of the class from, in injections per million chances;
	// nil for a class that has options of its own. simnet's Link.injects does the rest.
	PPM []int
}

// The families: a bug that needs a process to end doesn't care which class ends it.
const (
	ends     = "ends"     // a process or its machine ends
	cuts     = "cuts"     // nodes don't reach each other
	kinds    = "kinds"    // some kinds of messages pass, others don't
	messages = "messages" // single messages go wrong
	slowness = "time"     // something stops, or takes long
	disks    = "disks"    // a disk fails in what it was just asked
	damage   = "damage"   // a disk loses what was durable
	people   = "people"   // operators and clients do what they may
	effect   = "effect"   // what other classes lead to
)

var classes = [faultEnd]FaultClass{
	FaultCrash:         {Name: "crash", Family: ends, What: "a process dies; what it wrote stays visible", Shows: "memory is gone and page cache stays: a start reads what was never synced"},
	FaultPower:         {Name: "power", Family: ends, What: "a node loses power; pending operations are up to the decider", Shows: "what was never synced is gone, some of it, in any order"},
	FaultCrashAll:      {Name: "crash-all", Family: ends, What: "all processes die at once", Shows: "nobody remembers a grant, a ballot or a commit index"},
	FaultPowerAll:      {Name: "power-all", Family: ends, What: "all nodes lose power at once", Shows: "nobody has more than was durable"},
	FaultPowerMost:     {Name: "power-most", Family: ends, What: "all but one lose power at once", Shows: "one node remembers everything, the others what was durable"},
	FaultKillMaster:    {Name: "kill-master", Family: ends, What: "the process that serves dies", Shows: "what only the master knew is in doubt"},
	FaultRestart:       {Name: "restart", Family: ends, What: "a process dies and is back at once", Shows: "a process is back before anybody misses it"},
	FaultIsolate:       {Name: "isolate", Family: cuts, What: "one node loses all links", Shows: "a node falls behind, and asks to stand again and again"},
	FaultIsolateMaster: {Name: "isolate-master", Family: cuts, What: "the node that serves loses all links", Shows: "two nodes believe that they lead"},
	FaultDeaf:          {Name: "deaf", Family: cuts, What: "one node hears nobody", Shows: "a node asks, and never hears an answer"},
	FaultMute:          {Name: "mute", Family: cuts, What: "nobody hears one node", Shows: "a node follows, and nobody knows how far"},
	FaultHalves:        {Name: "halves", Family: cuts, What: "nodes are in two groups that don't reach each other", Shows: "a minority of several nodes goes on talking"},
	FaultLink:          {Name: "link", Family: cuts, What: "one direction of one link is cut", Shows: "one receives what the other sends, and not the other way round"},
	FaultMasterLink:    {Name: "master-link", Family: cuts, What: "the node that serves and one other don't reach each other", Shows: "one voter misses a master that all others have"},
	FaultForget:        {Name: "forget", Family: ends, What: "the node that serves and one other don't reach each other, and meanwhile the others restart again and again", Shows: "voters restart while their grants to a master out of reach still count"},
	FaultAccepts:       {Name: "accepts", Family: kinds, What: "no Accept passes for a while: every master is left with what only it holds", Shows: "every master is left with what only it holds"},
	FaultPause:         {Name: "pause", Family: slowness, What: "a process stops and goes on later", Shows: "timers and messages come due together"},
	FaultPauseMaster:   {Name: "pause-master", Family: slowness, What: "the process that serves stops and goes on later", Shows: "a master wakes up, and others have led since"},
	FaultSlowDisk:      {Name: "slow-disk", Family: slowness, What: "every sync of a node takes long", Shows: "heartbeats go on while nothing becomes durable"},
	FaultSyncError:     {Name: "sync-error", Family: disks, What: "the next sync of a node's disk goes wrong, in that node's way", Shows: "nobody knows what is durable"},
	FaultFullDisk:      {Name: "full-disk", Family: disks, What: "a node's disk has no room for a while", Shows: "there is no room, and later there is again"},
	FaultWipe:          {Name: "wipe", Family: damage, What: "a node loses its disk, where a majority is left", Shows: "a voter is back without its promises"},
	FaultDropMaster:    {Name: "drop-master", Family: people, What: "an operator tells the master to step down", Shows: "a lease is given up while it is in use"},
	FaultClog:          {Name: "clog", Family: messages, What: "nothing reaches a node for a while, then all at once", Shows: "a long backlog arrives at once"},
	FaultBridge:        {Name: "bridge", Family: cuts, What: "nodes are in two groups that only one node connects", Shows: "two groups have one voter in common"},
	FaultRing:          {Name: "ring", Family: cuts, What: "every node has another majority in reach", Shows: "everybody reaches a majority, no two the same one"},
	FaultChain:         {Name: "chain", Family: cuts, What: "nodes are in a row, each in reach of its neighbours only", Shows: "news take several steps"},
	FaultMasterChain:   {Name: "master-chain", Family: cuts, What: "nodes in a row, the node that serves at one end: chained leaders", Shows: "the far end of a chain wants a master of its own"},
	FaultStar:          {Name: "star", Family: cuts, What: "all but one, and the node that serves isn't it, lose all links but those to it: quorum loss", Shows: "the only node with a majority in reach is not the master"},
	FaultConstrained:   {Name: "constrained", Family: cuts, What: "quorum loss as with star, and the node in the middle has missed what was chosen: constrained election", Shows: "the only node that can win lacks what is chosen"},
	FaultFlap:          {Name: "flap", Family: cuts, What: "one node loses all links and gets them back, about once an election time-out", Shows: "a node comes and goes faster than an election"},
	FaultFlapMaster:    {Name: "flap-master", Family: cuts, What: "the link between the node that serves and one other comes and goes, about once an election time-out", Shows: "a voter loses and finds its master faster than an election"},
	FaultHeartbeats:    {Name: "heartbeats", Family: kinds, What: "no heartbeat passes for a while", Shows: "leases end while everything else goes on"},
	FaultVotes:         {Name: "votes", Family: kinds, What: "no vote passes for a while", Shows: "much is accepted everywhere and nothing chosen"},
	FaultUnseen:        {Name: "unseen", Family: cuts, What: "clients reach only some nodes", Shows: "clients reach nodes that can only send them on"},
	FaultSite:          {Name: "site", Family: cuts, What: "a whole site loses its links to the others", Shows: "a whole datacentre is on its own"},
	FaultKillSource:    {Name: "kill-source", Family: ends, What: "the node that sends the next chunk of a snapshot dies, with more to come", Shows: "a snapshot stops half way"},
	FaultGrayMaster:    {Name: "gray-master", Family: kinds, What: "the node that serves goes on with heartbeats, but its Accepts don't pass", Shows: "a master that everybody hears gets nothing done"},
	FaultGrayVoter:     {Name: "gray-voter", Family: kinds, What: "a node goes on granting leases, but its votes don't pass", Shows: "a voter that grants leases holds up every choice"},
	FaultShort:         {Name: "short", Family: kinds, What: "only short frames leave a node for a while", Shows: "talk passes and work doesn't, as with a wrong frame size"},
	FaultFlip:          {Name: "flip", Family: damage, What: "one bit of a durable file flips", Shows: "damage that only a checksum shows"},
	FaultZeroed:        {Name: "zeroed", Family: damage, What: "a durable sector becomes zeros", Shows: "damage that looks like room not used yet"},
	FaultUnreadable:    {Name: "unreadable", Family: damage, What: "a sector can't be read until it is rewritten", Shows: "an error instead of bytes"},
	FaultCutShort:      {Name: "cut-short", Family: damage, What: "a file loses its end", Shows: "damage that looks like a write that didn't end"},
	FaultFileLost:      {Name: "file-lost", Family: damage, What: "a file is gone", Shows: "damage that looks like a file not made yet"},
	FaultPhantom:       {Name: "phantom", Family: damage, What: "a sync lies: what it wrote never lands", Shows: "intact old bytes in the place of newer ones"},
	FaultMisdirected:   {Name: "misdirected", Family: damage, What: "a sync lies: what it wrote lands over another place", Shows: "an intact record in a wrong place"},
	FaultSwap:          {Name: "swap", Family: damage, What: "the disks of two nodes change places for a while", Shows: "a whole disk in order, but another node's"},
	FaultSuspend:       {Name: "suspend", Family: slowness, What: "a machine stops together with its clock", Shows: "a clock stood still: a lease looks young"},
	FaultSlowNode:      {Name: "slow-node", Family: slowness, What: "each turn of a process takes long", Shows: "a process is always late, and never gone"},
	FaultRestartLoop:   {Name: "restart-loop", Family: ends, What: "a process is restarted again and again, faster than it recovers", Shows: "a start must get further than the one before, or none ever ends"},
	FaultWaive:         {Name: "waive", Family: cuts, What: "a datacentre loses its links, and an operator waives it", Shows: "updates wait for a datacentre until an operator gives it up"},
	FaultOutrun:        {Name: "outrun", Family: cuts, What: "a node is isolated until all peers have truncated the log that it needs: it must take a snapshot", Shows: "a node needs a snapshot though its disk is whole"},
	FaultRollback:      {Name: "rollback", Family: damage, What: "a voter gets an older image of its disk", Shows: "a whole disk in order, but an older one"},
	FaultLogLost:       {Name: "log-lost", Family: damage, What: "a node loses its log, and keeps its store", Shows: "a node has a state, and neither a genesis nor promises"},
	FaultUnmounted:     {Name: "unmounted", Family: damage, What: "a node runs on an empty disk for a while, then on its own again", Shows: "a disk is back that was taken for lost, and may have been replaced"},
	FaultAdd:           {Name: "add", Family: people, What: "an operator adds a voter", Shows: "a majority needs a node that has never voted"},
	FaultRemove:        {Name: "remove", Family: people, What: "an operator removes a member, or cancels that one is added", Shows: "fewer nodes are a majority, and a master may have no place among them"},
	FaultReplace:       {Name: "replace", Family: people, What: "an operator replaces a voter by another node", Shows: "the majorities before and behind a boundary have no node in common"},
	FaultPromote:       {Name: "promote", Family: people, What: "an operator adds a learner, or gives a learner or a replaced disk a vote", Shows: "the members change and the voters don't; a disk votes under a second id"},
	FaultSwitchOff:     {Name: "switch-off", Family: effect, What: "a machine is switched off at the word that it is no member any more"},
	FaultReadmitted:    {Name: "readmitted", Family: effect, What: "a voter whose disk has forgotten its promises gets a new member id"},
	FaultLose:          {Name: "lose", Family: messages, What: "a message gets lost", Shows: "one message is missing, those around it aren't"},
	FaultDuplicate:     {Name: "duplicate", Family: messages, What: "a message arrives twice", Shows: "one answer could count twice"},
	FaultReorder:       {Name: "reorder", Family: messages, What: "a message overtakes an earlier one on its link", Shows: "the later word comes first"},
	FaultLate:          {Name: "late", Family: effect, What: "a message of an earlier process of its sender or addressee arrives"},
	FaultJobCrash:      {Name: "job-crash", Family: ends, What: "a node dies inside a job, after a disk operation", Shows: "a job is done in part"},
	FaultOpenCrash:     {Name: "open-crash", Family: ends, What: "a node dies inside its start", Shows: "a recovery needs to be recovered from"},
	FaultTorn:          {Name: "torn", Family: disks, What: "a sector is torn in a power loss", Shows: "a sector is neither old nor new"},
	FaultStall:         {Name: "stall", Family: slowness, What: "one sync stalls", Shows: "one sync outlasts a lease"},
	FaultRate:          {Name: "rate", Family: slowness, What: "a clock changes its rate", Shows: "two clocks disagree on how long a lease was"},
	FaultTurnPause:     {Name: "turn-pause", Family: slowness, What: "a node stops right after a turn, its messages just out", Shows: "messages are under way, and their sender knows nothing of what followed"},
	FaultLeaveOut:      {Name: "leave-out", Family: cuts, What: "a node never comes back, while the others must recover", Shows: "a minority never comes back: nobody may wait for it"},
	FaultReadPause:     {Name: "read-pause", Family: slowness, What: "a node stops between the pair and the clock of a read", Shows: "a lease ends between a value and its answer"},
	FaultSyncFails:     {Name: "sync-fails", Family: effect, What: "a sync fails: all stays pending"},
	FaultSyncKeeps:     {Name: "sync-keeps", Family: effect, What: "a sync fails: memory keeps what the platter never gets"},
	FaultSyncReverts:   {Name: "sync-reverts", Family: effect, What: "a sync fails: the old bytes are back"},
	FaultSyncLate:      {Name: "sync-late", Family: effect, What: "a sync fails, and the error comes with the next one"},
	FaultSyncAlarm:     {Name: "sync-alarm", Family: effect, What: "a sync reports an error, and all is durable nevertheless"},
	FaultEaten:         {Name: "eaten", Family: disks, What: "writing back what a crashed process left fails, unheard", Shows: "a failed write is told to nobody"},
	FaultEvict:         {Name: "evict", Family: disks, What: "memory drops what the platter never got", Shows: "what was read a moment ago is older now"},
	FaultFilled:        {Name: "filled", Family: effect, What: "a write finds no room"},
	FaultStop:          {Name: "stop", Family: effect, What: "an operator stops a process cleanly"},
	FaultOrder:         {Name: "order", Family: people, What: "an operator gives another order", Shows: "maintenance goes on beside everything else"},
	FaultCheckpoint:    {Name: "checkpoint-crash", Family: ends, What: "a node dies inside a slice of a checkpoint", Shows: "a checkpoint has some of its pages"},
	FaultUpkeep:        {Name: "upkeep-crash", Family: ends, What: "a node dies while it compresses, removes or prepares log", Shows: "log is compressed or removed in part"},
	FaultInstall:       {Name: "install-crash", Family: ends, What: "a node dies inside the installing of a snapshot", Shows: "a snapshot has taken half of its place"},
	FaultBurst:         {Name: "burst", Family: messages, What: "a message gets lost in a bad patch of its link", Shows: "a request is lost with its repetitions"},
	FaultLoseKind:      {Name: "lose-kind", Family: kinds, What: "a message gets lost because of its kind", Shows: "one kind of message is rare for a whole run"},
	FaultQueue:         {Name: "queue", Family: messages, What: "a message is dropped: too much waits for its link", Shows: "a slow link drops what comes last"},
	FaultReset:         {Name: "reset", Family: messages, What: "a connection breaks", Shows: "the end of what was sent is gone, and nobody knows how much"},
	FaultUnconnected:   {Name: "unconnected", Family: effect, What: "a message is dropped for want of a connection"},
	FaultCorrupt:       {Name: "corrupt", Family: messages, What: "bytes of a frame are wrong", Shows: "bytes arrive that nobody sent"},
	FaultTruncate:      {Name: "truncate", Family: messages, What: "bytes of a frame are missing", Shows: "a frame ends in the middle of a message"},
	FaultReject:        {Name: "reject", Family: effect, What: "a frame is rejected, and its connection ended"},
	FaultReplay:        {Name: "replay", Family: messages, What: "a message comes out of the archive", Shows: "messages of an earlier process arrive"},
	FaultLeftPartly:    {Name: "left-partly", Family: effect, What: "a node that is left out stays in reach of some, some of the time, or in one direction"},
	FaultLeftLose:      {Name: "left-lose", Family: effect, What: "a message gets lost on a link that stays lossy for good"},
	FaultTooLong:       {Name: "too-long", Family: effect, What: "a frame is lost where only short ones pass"},
	FaultWeakRead:      {Name: "weak-read", Family: people, What: "a client reads from any node what it has", Shows: "clients see what followers hold"},
	FaultRepeat:        {Name: "repeat", Family: people, What: "a client repeats an update whose outcome it doesn't know", Shows: "an update that may have happened is asked for again"},
	FaultOverdrawn:     {Name: "overdrawn", Family: damage, What: "more durable data was lost than the cluster can stand", Shows: "more is lost than can be healed: to refuse loudly is all that is left"},
	FaultRefused:       {Name: "refused", Family: effect, What: "a process refused, loudly, to go on with a damaged disk"},
	FaultImage:         {Name: "image", Family: disks, What: "a power loss left one of all its legal images, by one decision", Shows: "the unlikely images of a power loss, too"},
	FaultTimersFirst:   {Name: "timers-first", Family: effect, What: "a process that goes on looks at its clock before what has arrived"},
	FaultHaunt:         {Name: "haunt", Family: messages, What: "an old answer comes again right behind the beginning of a ballot", Shows: "an old answer meets the round that it seems to belong to"},
	FaultCrawl:         {Name: "crawl", Family: slowness, What: "a job that applies or reads takes long", Shows: "what is applied lags far behind what is chosen"},
	FaultCutWrite:      {Name: "cut-write", Family: disks, What: "a process ends with the beginning of a write done", Shows: "memory has a part of a write whose process is gone"},
	FaultMisread:       {Name: "misread", Family: disks, What: "a read gives other bytes, once", Shows: "what is read now is wrong, and right the next time"},
	FaultLoseSite:      {Name: "lose-site", Family: cuts, What: "a datacentre never comes back, and an operator waives it", Shows: "a datacentre never comes back, and all nodes that know the operator's order are restarted"},
	FaultAstray:        {Name: "astray", Family: damage, What: "a store executes an update otherwise than all others", Shows: "a store is wrong, and its log and its disk are right"},
	FaultOlder:         {Name: "older", Family: people, What: "a process is of the build before", Shows: "nodes of two builds work together, and some go back again"},
	FaultMidChange: {Name: "mid-change", Family: ends, What: "a fault strikes a node as it proposes a change of members, learns of it, or crosses its boundary",
		Shows: "a change is left half done, and nodes are on both sides of a boundary", PPM: []int{0, 50_000, 200_000}},
	FaultPairs: {Name: "pairs", Family: messages, What: "a frame waits until the next one of its link leaves, and both arrive at once",
		Shows: "an answer and the next question come in one turn", PPM: []int{0, 0, 0, 100_000, 500_000}},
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
