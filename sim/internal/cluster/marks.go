package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// Mark is a coverage mark: a rare situation in which a particular kind of bug would show up. A seed
// sweep counts the seeds that hit each mark, and fails if a mark has become much rarer than its
// baseline, because the simulator has then lost coverage. Marks do not affect a run.
type Mark uint8

// The coverage marks. markTable describes each of them.
const (
	MarkAdoptsUnseen Mark = iota
	MarkAdoptsOverOwn
	MarkRevivesUnchosen
	MarkChosenAgain
	MarkVoteReplaced
	MarkThreeBallots
	MarkThreeValues
	MarkStrayValue
	MarkLift
	MarkRaise
	MarkTwoMasters
	MarkOldMaster
	MarkDuel
	MarkRivalValues
	MarkBehind
	MarkGrantHonoured
	MarkQuarantine
	MarkQuarantineOver
	MarkHandOver
	MarkHandOverQuick
	MarkStepDown
	MarkReadRefused
	MarkCloseCall
	MarkMasterResumedLate
	MarkLatePromise
	MarkLateAccepted
	MarkUnknownApplied
	MarkUnknownLost
	MarkTornTail
	MarkPowerTwice
	MarkPowerInStart
	MarkAllDown
	MarkHalfGenesis
	MarkStopsItself
	MarkDiskRelieved
	MarkCaughtUp
	MarkSnapshot
	MarkSnapshotResumed
	MarkSnapshotFaster
	MarkInstallWriting
	MarkInstallRenamed
	MarkInstallLog
	MarkCheckpointCut
	MarkWipedLearns
	MarkWitnessDecides
	MarkWaived
	MarkSiteLost
	MarkDivergenceRepaired
	MarkVacuum
	MarkBusy
	MarkBusyMemory
	MarkRefusedBehind
	MarkTogether
	MarkQuietPeriod
	MarkMixed
	MarkVersion
	MarkUsersChanged
	MarkRoleRevoked
	MarkUpdateDenied
	MarkReadDenied
	MarkTooEarly
	MarkForwarded
	MarkForwardPolled
	MarkForwardRepeated
	MarkForwardResent
	MarkForwardTimeout
	MarkFenced
	MarkFollowerRead
	MarkKeepAliveForwarded
	MarkLeaseExpired
	MarkForked
	MarkChangedBranch
	MarkRelearned
	MarkStopped
	MarkRecovered
	MarkRecoveryCut
	MarkObsolete
	MarkYielded
	MarkFounderLost
	MarkBackupVerified
	MarkArchiveExpired
	MarkNewArchiveTimeline
	MarkArchivedFromPeer
	MarkRestored
	MarkErrNotMaster
	MarkErrNoMaster
	MarkErrBusy
	MarkErrRemoved
	MarkErrDiskFull
	MarkErrNoView
	MarkErrReadOnly
	MarkErrBehind
	MarkErrCancelled
	MarkErrRejected
	MarkErrSizeLimit
	MarkSizeCleared
	MarkSizeOverwrite
	MarkSizeDiscarded
	MarkSizeSteps
	MarkCallAtFollower
	MarkCallAbandoned
	MarkCallRefused
	MarkStartWaits
	MarkStartRefused
	MarkExitsRemoved
	MarkNameReused
	MarkRemovedLongAgo
	MarkStrangerRefused
	MarkLoneRejoins
	MarkLoneStopped
	// Each site of package rare has a mark too, and so has each action of the proved specification.
	firstRareMark
	firstActionMark = firstRareMark + Mark(rare.FirstOfPorts)
	markEnd         = firstActionMark + Mark(len(proved.ActionNames))
)

// markInfo describes a coverage mark. Its usual field is the measured number of runs that hit the
// mark, out of 1,000 runs with the ci profile. The field is 0 if the mark is too rare to be
// required.
type markInfo struct {
	name, meaning string
	usual         uint64
}

var markTable = [markEnd]markInfo{
	MarkAdoptsUnseen:       {"adopts-unseen", "a new master proposed a value that its own disk did not hold", 670},
	MarkAdoptsOverOwn:      {"adopts-over-own", "a new master replaced the value on its own disk with a value from a higher ballot", 75},
	MarkRevivesUnchosen:    {"revives-unchosen", "a new master re-proposed a value that was not chosen yet", 739},
	MarkChosenAgain:        {"chosen-again", "a new master re-proposed a value that was chosen in an older ballot", 811},
	MarkVoteReplaced:       {"vote-replaced", "an acceptor's vote was replaced by a different value in a higher ballot", 450},
	MarkThreeBallots:       {"three-ballots", "an instance received votes in three ballots", 661},
	MarkThreeValues:        {"three-values", "an instance received votes for three values", 0},
	MarkStrayValue:         {"stray-value", "a durably accepted value differed from the value that was chosen", 471},
	MarkLift:               {"lift", "a master learned of a higher commit index than its own and abandoned its ballot", 97},
	MarkRaise:              {"raise", "a master was re-elected with a higher ballot", 649},
	MarkTwoMasters:         {"two-masters", "a node became master while another node still acted as master", 316},
	MarkOldMaster:          {"old-master", "a master proposed in a ballot that had been superseded", 20},
	MarkDuel:               {"duel", "two nodes campaigned at the same time", 491},
	MarkRivalValues:        {"rival-values", "a master proposed for an instance with two values from one earlier round", 0},
	MarkBehind:             {"behind", "a candidate was notified that it lacks chosen entries", 763},
	MarkGrantHonoured:      {"grant-honoured", "an acceptor rejected a request because of an unexpired lease grant", 709},
	MarkQuarantine:         {"quarantine", "an acceptor rejected a request during its restart quarantine", 649},
	MarkQuarantineOver:     {"quarantine-over", "an acceptor made a promise after rejecting a request during its quarantine", 593},
	MarkHandOver:           {"hand-over", "a master transferred leadership to another node", 426},
	MarkHandOverQuick:      {"hand-over-quick", "a leadership transfer completed within half a lease period", 396},
	MarkStepDown:           {"step-down", "a running master reported an unknown outcome to a client", 834},
	MarkReadRefused:        {"read-refused", "a master without a valid lease sent a read through the slow path", 446},
	MarkCloseCall:          {"close-call", "the lease moved to another node within an eighth of a lease period, without a leadership transfer", 64},
	MarkMasterResumedLate:  {"overslept", "a paused master resumed after another node had acquired the lease", 146},
	MarkLatePromise:        {"late-promise", "a promise arrived at a node that was no longer a candidate in that ballot", 443},
	MarkLateAccepted:       {"late-accepted", "a vote arrived at a node that was no longer master in that ballot", 720},
	MarkUnknownApplied:     {"unknown-applied", "an update of unknown outcome was chosen", 540},
	MarkUnknownLost:        {"unknown-lost", "an update of unknown outcome was never chosen", 436},
	MarkTornTail:           {"torn-tail", "recovery discarded a torn batch at the end of the log", 52},
	MarkPowerTwice:         {"power-twice", "a node lost power twice without a log sync in between", 379},
	MarkPowerInStart:       {"power-in-start", "a node lost power during startup", 213},
	MarkAllDown:            {"dark", "the last running node lost power", 378},
	MarkHalfGenesis:        {"half-genesis", "a node crashed before adopting a genesis that another node held", 0},
	MarkStopsItself:        {"stops-itself", "a node exited because of a disk failure", 294},
	MarkDiskRelieved:       {"disk-relieved", "a node whose disk had been full synced again", 154},
	MarkCaughtUp:           {"caught-up", "a node caught up from a peer's log", 840},
	MarkSnapshot:           {"snapshot", "a node that was far behind installed a snapshot", 404},
	MarkSnapshotResumed:    {"snapshot-resumed", "a snapshot transfer resumed from another source", 0},
	MarkSnapshotFaster:     {"snapshot-faster", "a node offered a snapshot although its log held the requested entries", 140},
	MarkInstallWriting:     {"install-writing", "a node crashed while writing a snapshot to disk", 84},
	MarkInstallRenamed:     {"install-renamed", "a node crashed after renaming a snapshot into place, before the rename was durable", 0},
	MarkInstallLog:         {"install-log", "a node crashed after installing a snapshot, before its log restarted after the snapshot", 0},
	MarkCheckpointCut:      {"checkpoint-cut", "a node lost power while writing a checkpoint", 248},
	MarkWipedLearns:        {"wiped-learns", "a node that had lost its disk caught up", 56},
	MarkWitnessDecides:     {"witness-decides", "a witness's vote was needed to choose a value", 44},
	MarkWaived:             {"waived", "a locality setting changed", 46},
	MarkVacuum:             {"vacuum", "a store file was shrunk", 803},
	MarkBusy:               {"busy", "a request was rejected because too many requests were waiting", 273},
	MarkBusyMemory:         {"busy-memory", "updates were rejected because memory had been full for a lease period", 226},
	MarkRefusedBehind:      {"refused-behind", "a rejected request closed a connection with further requests in flight", 440},
	MarkTogether:           {"together", "an instance contained several updates from one connection", 331},
	MarkSiteLost:           {"site-lost", "a lost datacentre was waived and all remaining nodes were restarted", 33},
	MarkDivergenceRepaired: {"mended", "a diverged store was detected and replaced by a snapshot", 170},
	MarkMixed:              {"mixed", "nodes with different protocol versions exchanged messages", 0},
	MarkVersion:            {"version", "a cluster moved to a higher protocol version", 0},
	MarkUsersChanged:       {"users-changed", "a change of users, roles or tokens succeeded", 132},
	MarkRoleRevoked:        {"role-revoked", "a user lost a role", 42},
	MarkUpdateDenied:       {"update-denied", "an update was denied", 128},
	MarkReadDenied:         {"read-denied", "a query was denied", 90},
	MarkTooEarly:           {"too-early", "an update was rejected because not all nodes support the protocol version that it requires", 0},
	MarkForwarded:          {"forwarded", "a follower acknowledged a forwarded update", 642},
	MarkForwardPolled:      {"forward-polled", "a node asked the master for the status of its forwarded updates", 561},
	MarkForwardRepeated:    {"forward-repeated", "a node forwarded an update again in the same ballot", 330},
	MarkForwardResent:      {"forward-resent", "a node forwarded an update again in a later ballot", 347},
	MarkForwardTimeout:     {"forward-timeout", "a request that any node may serve timed out or lost its result", 459},
	MarkFenced:             {"fenced", "a batch of forwarded updates was chosen after the barrier of a later ballot", 28},
	MarkFollowerRead:       {"follower-read", "a follower served a linearizable read", 195},
	MarkKeepAliveForwarded: {"follower-keep-alive", "a follower acknowledged the keep-alive of a client lease", 283},
	MarkLeaseExpired:       {"lease-expired", "a client lease expired", 430},
	MarkForked:             {"forked", "a rolled-back majority chose a second value for an instance", 0},
	MarkChangedBranch:      {"changed-history", "a running node that fitted two histories committed a value of the other one", 0},
	MarkRelearned:          {"relearned", "a cluster survived a rollback of its majority without a second history", 0},
	MarkStopped:            {"stopped", "a node stopped because two histories exist", 0},
	MarkRecovered:          {"recovered", "an operator recovered the cluster from one survivor", 0},
	MarkRecoveryCut:        {"recovery-cut", "a power loss interrupted a recovery", 0},
	MarkObsolete:           {"obsolete", "a member of a replaced cluster was fenced", 0},
	MarkYielded:            {"yielded", "a node stopped alone, because its history had no updates of its own", 0},
	MarkFounderLost:        {"founder-lost", "the founder of a recovered cluster was lost before that cluster served", 0},
	MarkBackupVerified:     {"backup-verified", "a master wrote a full backup and verified it", 0},
	MarkArchiveExpired:     {"archive-expired", "the retention deleted an object from the archive", 0},
	MarkNewArchiveTimeline: {"archive-history", "a master started another history in the archive", 0},
	MarkArchivedFromPeer:   {"archived-from-peer", "a peer sent entries that the master's log lacked for the archive", 0},
	MarkRestored:           {"restored", "an advertised point was restored from the archive", 0},
	MarkErrNotMaster:       {"err-not-master", "an update was refused because its node is not the master", 800},
	MarkErrNoMaster:        {"err-no-master", "an update was refused because no master was elected in time", 440},
	MarkErrBusy:            {"err-busy", "an update was refused because too many requests were waiting", 450},
	MarkErrRemoved:         {"err-removed", "an update was refused because its node was removed", 54},
	MarkErrDiskFull:        {"err-disk-full", "an update was refused because a disk is nearly full", 85},
	MarkErrNoView:          {"err-no-view", "an update was refused because its node has no valid state", 235},
	MarkErrReadOnly:        {"err-read-only", "an update was refused because its node is read-only", 0},
	MarkErrBehind:          {"err-behind", "an update was refused because its node is far behind", 350},
	MarkErrCancelled:       {"err-cancelled", "an update was refused because its client has cancelled it", 165},
	MarkErrRejected:        {"err-rejected", "an update was refused because only the master found it invalid", 0},
	MarkErrSizeLimit:       {"err-size-limit", "an update was refused because the data exceeds its size limit", 0},
	MarkSizeCleared:        {"size-cleared", "a node measured that its data no longer exceeds the size limit", 0},
	MarkSizeOverwrite:      {"size-overwrite", "a node accepted an overwrite while its data exceeded the size limit", 0},
	MarkSizeDiscarded:      {"size-discarded", "a node discarded the measured size of a store that it had replaced", 0},
	MarkSizeSteps:          {"size-steps", "the measurement of one key space took several steps", 0},
	MarkCallAtFollower:     {"call-at-follower", "an operator sent a membership call to a node that was not the master", 0},
	MarkCallAbandoned:      {"call-abandoned", "an operator gave up a membership call without an outcome", 0},
	MarkCallRefused:        {"call-refused", "a membership call was refused", 0},
	MarkStartWaits:         {"start-waits", "an empty node waited for a response from its cluster before it started", 0},
	MarkStartRefused:       {"start-refused", "an empty node refused to start because of the responses of its peers", 0},
	MarkExitsRemoved:       {"exits-removed", "a node exited because it was removed", 0},
	MarkNameReused:         {"name-reused", "a removed disk returned after another machine had got its name", 0},
	MarkRemovedLongAgo:     {"removed-long-ago", "a removed disk returned after more than eight further removals", 0},
	MarkStrangerRefused:    {"stranger-refused", "a member refused a running process that does not belong to the cluster", 0},
	MarkLoneRejoins:        {"lone-rejoins", "an empty member that lists only itself rejoined its cluster", 0},
	MarkLoneStopped:        {"lone-stopped", "an empty member founded a second cluster, and stopped when its own called it", 0},
	MarkQuietPeriod:        {"truce", "a cluster recovered in a quiet period and fault injection resumed", 741},
}

// rareUsual is the value of the field usual for all rare sites and actions. It requires that a sweep of 400 seeds
// reaches each of them in at least one run.
const rareUsual = 35

// seldomActions lists the actions that a sweep need not reach. The check sets the clocks without Tick, and tests of
// package scenario lead to the others.
var seldomActions = []string{"Tick", "HearLoss", "Mend"}

func init() {
	for site, d := range rare.Sites[:rare.FirstOfPorts] {
		markTable[firstRareMark+Mark(site)] = markInfo{"rare-" + d.Name, "a node reached this rare site while it was enabled", rareUsual}
	}
	for k, action := range proved.ActionNames {
		info := markInfo{"spec-" + action, "the check spec-step executed this action of the specification", rareUsual}
		if slices.Contains(seldomActions, action) {
			info.usual = 0
		}
		markTable[firstActionMark+Mark(k)] = info
	}
}

// String returns the name of the mark.
func (m Mark) String() string { return markTable[m].name }

// Meaning returns a one-sentence description of the situation that the mark represents.
func (m Mark) Meaning() string { return markTable[m].meaning }

// Marks returns all coverage marks.
func Marks() []Mark {
	all := make([]Mark, 0, markEnd)
	for m := range markEnd {
		all = append(all, m)
	}
	return all
}

// chanceMargin is subtracted from the expected number of hits to allow for random variation. A mark
// with fewer expected hits is not required at all.
const chanceMargin = 10

// Required returns the minimum number of seeds that must hit the mark in a sweep of the given size.
// It is a quarter of the expected number, after a margin for random variation is subtracted.
func (m Mark) Required(seeds uint64) uint64 {
	expected := markTable[m].usual * seeds / 1000
	return (expected - min(expected, chanceMargin)) / 4
}

// MarkCounts holds one counter per mark. For a single run it counts hits, and for a seed sweep it
// counts the seeds with at least one hit.
type MarkCounts [markEnd]uint64

// AddSeed adds one run to the totals in c. It increments the counter of every mark that has a
// nonzero count in o.
func (c *MarkCounts) AddSeed(o MarkCounts) {
	for m := range c {
		if o[m] > 0 {
			c[m]++
		}
	}
}

// AddFocused is like AddSeed for a focused run. It counts only the rare sites and the actions, some of which need a
// particular preset.
func (c *MarkCounts) AddFocused(o MarkCounts) {
	clear(o[:firstRareMark])
	c.AddSeed(o)
}
