package exception

// Exceptions for wrong clocks.
var (
	OverlappingLeases = define(Exception{
		Name:   "overlapping-leases",
		Checks: []string{"one-lease-holder"},
		Rule:   "Only one node holds the master lease, and it has applied every acknowledged update.",
		Period: "A run with the option drift.",
		Reason: "Leases rely on the bound on clock drift. Confirmed reads do not rely on leases.",
	})
	LeaseReads = define(Exception{
		Name:   "lease-reads",
		Checks: []string{"linearizable", "fresh-reads"},
		Rule:   "Reads and backups are not stale.",
		Period: "A run with the option drift and with lease reads. No seed selects such a run.",
		Reason: "Lease reads rely on the bound on clock drift.",
	})
	WrongClocks = define(Exception{
		Name:   "wrong-clocks",
		Checks: []string{"log-time"},
		Rule: "A timestamp is near the true time. It must still lie within the errors that the clocks have had, " +
			"and must not follow a jump of all clocks before its probation ends, if the clocks have no other fault.",
		Period: "A run with the option drift. Otherwise the rest of the run, once all clocks are wrong or a node has had " +
			"no other clock to compare with, or has become master with the time of a message that was over a minute old.",
		Reason: "Only a majority of correct clocks, or the time of the log, can reveal a wrong clock.",
	})
)

// Exceptions for a disk that has lost durable data. A disk is corrupt from the injection of the fault until
// it passes all checks for an intact disk again (see sim/internal/check/repaired.go). A read that fails once is such
// a fault, because a node cannot tell it from an unreadable sector.
var (
	LostRecords = define(Exception{
		Name:   "lost-records",
		Checks: []string{"exact-recovery", "chosen-entry-kept", "durable-before-send"},
		Rule:   "A log keeps every record that it has synced. It must still report each entry that it has lost.",
		Period: "While the disk is corrupt. Its log may keep the notices of the corruption afterwards.",
		Reason: "The fault has destroyed the records.",
	})
	LostLog = define(Exception{
		Name:   "lost-log",
		Checks: []string{"no-log-gap"},
		Rule:   "The log continues from the older checkpoint. The pages of that checkpoint must still be intact.",
		Period: "From the deletion of the log until the next checkpoint replaces the older one.",
		Reason: "The new log begins at the newest checkpoint.",
	})
	RewrittenLog = define(Exception{
		Name:   "rewritten-log",
		Checks: []string{"durable-before-send"},
		Rule:   "An acknowledged instance above the commit index of the message is durable in the log.",
		Period: "Instances that both checkpoints covered when a corrupt log started a new segment.",
		Reason: "The rewrite of the log omits these entries even if they were still queued. They are durable in the store.",
	})
	SupersededVote = define(Exception{
		Name:   "superseded-vote",
		Checks: []string{"durable-before-send"},
		Rule:   "A promise reports every durable vote above its commit index, as intact or as lost.",
		Period: "A vote that corruption has destroyed, after the node has committed the barrier of a higher ballot in the same epoch.",
		Reason: "The node does not know the extent of a lost batch. The barrier shows that no vote in that batch can choose a value any more.",
	})
	LossyRestart = define(Exception{
		Name:   "lossy-restart",
		Checks: []string{"spec-step"},
		Rule: "Restart recovers the checkpoint and the epoch that were synced, and a later restart may regain the commit index " +
			"that was lost, with its epoch. For an entry that it has to commit again, the node may follow a ballot as if it were still " +
			"in the epoch of that entry. Its recorded commit index needs no RecordCommit, and its peers may take chosen " +
			"entries with a ballot in which no node has sent them. All other guards apply, including those for its promise and " +
			"its votes.",
		Period: "While the disk is corrupt. For Follow, until the node has regained its commit index. For Take, the rest " +
			"of the run.",
		Reason: "The specification covers the loss of entries, but not that of a checkpoint or of the record of an epoch.",
	})
	ForgetfulVoter = define(Exception{
		Name:   "forgetful-voter",
		Checks: []string{"spec-step"},
		Rule:   "A voter's state never shrinks, and the invariants about its entries and its synced promise and epoch hold.",
		Period: "The rest of the run, once a rolled-back disk, or one that has used lossy-restart, votes under its old ID.",
		Reason: "The proof covers neither the repair of such a disk nor the time until a rollback is detected.",
	})
	RolledBackDisk = define(Exception{
		Name:   "rolled-back-disk",
		Checks: []string{"durable-before-send"},
		Rule:   "A node holds all that it has acknowledged. It must not vote under that member ID afterwards.",
		Period: "A disk that was restored from an older image.",
		Reason: "Only its peers can reveal the rollback to a node.",
	})
	RefusedStart = define(Exception{
		Name:   "refused-start",
		Checks: []string{"exact-recovery", "no-log-gap", "liveness"},
		Rule:   "A process starts on its own disk. Its error must still name the file and the next step.",
		Period: "While the disk is corrupt, unless an intact copy on the same disk covers the loss.",
		Reason: "Starting without the lost data could break a promise.",
	})
	FailedRead = define(Exception{
		Name:   "failed-read",
		Checks: []string{"same-state", "linearizable", "mvcc-responses", "mvcc-events", "lock-service", "size-limit"},
		Rule:   "The store can be read. A read that succeeds must still be correct.",
		Period: "While the disk is corrupt, unless an intact copy on the same disk covers the loss.",
		Reason: "A corrupt page causes an error.",
	})
	NeedsRepair = define(Exception{
		Name:   "needs-repair",
		Checks: []string{"liveness", "bounded-resources"},
		Rule:   "Every node catches up, and then starts no elections. A node that lags must still report why.",
		Period: "A node that has lost more than log records, unless it is running and scrubs its disk.",
		Reason: "The node may refuse to start, or stop again at each start, until an operator repairs it.",
	})
	OverBudget = define(Exception{
		Name:   "over-budget",
		Checks: []string{"liveness"},
		Rule:   "The cluster recovers. All safety checks still apply.",
		Period: "The rest of a run with the campaign \"refusal\", once a fault has exceeded the fault budget, " +
			"and while a node reports a loss.",
		Reason: "Too few intact copies may be left, so the cluster must stop instead of guessing.",
	})
	ArchiveGap = define(Exception{
		Name:   "archive-gap",
		Checks: []string{"archive-continues"},
		Rule:   "A voter keeps the entries that the archive still needs.",
		Period: "A voter whose disk has been corrupt, replaced or full, and a run with the rare site hold-bytes.",
		Reason: "The entries were lost, or the node has removed them to free space.",
	})
)

// Exceptions for disk errors.
var (
	DamagedArchive = define(Exception{
		Name:   "damaged-archive",
		Checks: []string{"archive-restores", "archive-continues"},
		Rule: "The archive reports no damage, has no gap, and restores every advertised point. A restore that " +
			"succeeds must still be correct.",
		Period: "Once an object was damaged. For a restore, only the points before the next verified backup.",
		Reason: "Damage to an object is noticed only when that object is read.",
	})
	DiskError = define(Exception{
		Name:   "disk-error",
		Checks: []string{"liveness"},
		Rule:   "A process does not exit by itself, and closes its files without an error.",
		Period: "A process that is affected by a failed disk operation or a wrong read, or that starts or stops on a full disk.",
		Reason: "After a failed sync, only a restart can establish which data is durable.",
	})
	EarlyCompaction = define(Exception{
		Name:   "early-compaction",
		Checks: []string{"mvcc-responses"},
		Rule:   "The master compacts only history that has reached the configured age. The revision must still exist.",
		Period: "The rest of the run, once a disk has been full.",
		Reason: "The master compacts when a voter is short of space, and may learn only much later that this has ended.",
	})
	KeptFiles = define(Exception{
		Name:   "kept-files",
		Checks: []string{"bounded-resources"},
		Rule:   "An idle node has removed the log segments and store files that it does not need.",
		Period: "While its disk is corrupt, its store has diverged, or it reports a failed sync during maintenance. " +
			"For segments, also until a segment header repeats the record of lost promises, and for as long as " +
			"recovery reports that a half-removed segment has a corrupt or unreadable magic number.",
		Reason: "The node may need the segments for the repair. It keeps a corrupt store as evidence, without a limit.",
	})
)

// Exceptions for a store that has applied an update incorrectly. It counts as diverged until it is replaced.
var (
	DivergedState = define(Exception{
		Name:   "diverged-state",
		Checks: []string{"same-state", "commit-is-chosen", "linearizable", "size-limit", "told-once"},
		Rule:   "A node's state, digests and responses follow from the chosen values.",
		Period: "While the store has diverged. For responses, only requests that arrived before the node's verdict.",
		Reason: "The fault has changed the state, which a node cannot know until it has compared digests.",
	})
	DivergedMajority = define(Exception{
		Name:   "diverged-majority",
		Checks: []string{"same-state", "liveness", "size-limit"},
		Rule: "The cluster repairs a diverged store. The run ends instead. A master must have stopped serving if it " +
			"reaches a voter with another state.",
		Period: "At the deadline for recovery, if the correct stores form no quorum without unverified copies, even " +
			"if the diverged store has been lost, or was replaced on a node that stays faulty. Earlier only if every " +
			"voter has the diverged state.",
		Reason: "A store and its copy are no evidence against a third store, so the nodes stop and wait for an operator. " +
			"If all voters have the same state, nothing shows that it is wrong.",
	})
	DiscardedStore = define(Exception{
		Name:   "discarded-store",
		Checks: []string{"no-log-gap", "chosen-entry-kept"},
		Rule:   "The checkpoint covers the entries that the log no longer has.",
		Period: "While the store has diverged.",
		Reason: "The node gives up the diverged store before it has received a snapshot.",
	})
)

// Exceptions for the rollback of a majority.
var (
	RolledBackMajority = define(Exception{
		Name:   "rolled-back-majority",
		Checks: []string{"agreement", "one-configuration", "spec-step"},
		Rule:   "One value is chosen per instance, a ballot belongs to one epoch, and every step follows the specification.",
		Period: "Values and ballots that predate the rollback. For spec-step, the rest of the run.",
		Reason: "The majority has forgotten its votes. A second value starts a branch, which is checked separately.",
	})
)

// Exceptions for delays and limits.
var (
	FaultyPeer = define(Exception{
		Name:   "faulty-peer",
		Checks: []string{"liveness", "bounded-resources"},
		Rule:   "The other nodes catch up, hold few elections, and finish their background work.",
		Period: "While a node that stays faulty is master, campaigns or sends a snapshot.",
		Reason: "A master that reaches a quorum cannot be replaced, even if it cannot reach every node.",
	})
	TinyFetches = define(Exception{
		Name:   "tiny-fetches",
		Checks: []string{"liveness"},
		Rule:   "The cluster recovers within 100 lease periods. The deadline is renewed instead.",
		Period: "A run with log segments of at most 1 KiB, if the nodes have caught up by 10 entries per lease period, and still do.",
		Reason: "A fetch returns an eighth of a segment, so each entry takes a round trip, and thousands of them take minutes.",
	})
	BusyQueue = define(Exception{
		Name:   "busy-queue",
		Checks: []string{"response-in-time"},
		Rule:   "An update gets a response within three disk timeouts of its arrival.",
		Period: "While the master applies other updates, but for no more batches than there can be waiting requests.",
		Reason: "A master does not refuse updates while its queue advances. A fair queue gives each of them a turn.",
	})
	LostResult = define(Exception{
		Name:   "lost-result",
		Checks: []string{"response-in-time"},
		Rule:   "A node reports an unknown outcome for a forwarded update only after the full timeout.",
		Period: "Updates during which the node replaces, doubts or reopens its store, or has a disk fault.",
		Reason: "The node obtains the result by applying the update, which it will no longer do.",
	})
)

// Exceptions for conflicting branches.
var (
	ConflictNotEvident = define(Exception{
		Name:   "conflict-not-evident",
		Checks: []string{"one-history"},
		Rule:   "A node sends no promise, vote or lease grant to a peer whose history conflicts with its own.",
		Period: "One message whose barriers and checksum do not prove the conflict.",
		Reason: "The peer cannot be told from one that is merely ahead. The node still must not commit its values.",
	})
	AbsentDatacentre = define(Exception{
		Name:   "absent-datacentre",
		Checks: []string{"intended-majority"},
		Rule:   "A majority of the intended voters of a recovered cluster has each acknowledged update.",
		Period: "Under the locality rule, while an intended voter has not returned and its datacentre has no voter.",
		Reason: "Every update would wait for that datacentre if the absent voter counted towards the size of the cluster.",
	})
)

// Exceptions for changes of the members.
var (
	ReusedName = define(Exception{
		Name:   "reused-name",
		Checks: []string{"true-removal"},
		Rule:   "A node exits as a removed member only if it has been removed.",
		Period: "A new member with the name of a removed one, while its log precedes both its admission and protocol version 9.",
		Reason: "Such a log does not record disks. A node that has copied it from an outdated peer cannot tell itself from the removed member.",
	})
)
