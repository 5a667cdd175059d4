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
		Period: "A run with the option drift and with lease reads or old binaries. No seed selects such a run.",
		Reason: "Lease reads rely on the bound on clock drift.",
	})
	ClockDrift = define(Exception{
		Name:   "clock-drift",
		Checks: []string{"client-leases", "log-time", "mvcc-responses"},
		Rule:   "Client leases last for their TTL, timestamps are accurate, and history is kept for its age.",
		Period: "A run with the option drift.",
		Reason: "The master measures these durations with its own clock.",
	})
	WrongClocks = define(Exception{
		Name:   "wrong-clocks",
		Checks: []string{"log-time"},
		Rule:   "A timestamp is near the true time. It must still lie within the errors that the clocks have had.",
		Period: "The rest of the run, once all clocks are wrong or a node has had no way to detect the wrong one. " +
			"That includes a single voter whose monotonic clock has stood still.",
		Reason: "A single voter has no other clock to compare with, and two clocks without a log have no majority.",
	})
)

// Exceptions for a disk that has lost durable data. A disk is corrupt from the injection of the fault until
// it passes all checks for an intact disk again (see sim/internal/check/repaired.go).
var (
	LostRecords = define(Exception{
		Name:   "lost-records",
		Checks: []string{"exact-recovery", "chosen-entry-kept", "durable-before-send"},
		Rule:   "A log keeps every record that it has synced. It must still report each entry that it has lost.",
		Period: "While the disk is corrupt. Its log may keep the notices of the corruption afterwards.",
		Reason: "The fault has destroyed the records.",
	})
	RewrittenLog = define(Exception{
		Name:   "rewritten-log",
		Checks: []string{"durable-before-send"},
		Rule:   "An acknowledged instance above the commit index of the message is durable in the log.",
		Period: "Instances that both checkpoints covered when a corrupt log started a new segment.",
		Reason: "The rewrite of the log omits these entries even if they were still queued. They are durable in the store.",
	})
	LostVotes = define(Exception{
		Name:   "lost-votes",
		Checks: []string{"proposal-from-quorum"},
		Rule:   "A master knows the votes of a majority. It must still know those of a set that meets every majority.",
		Period: "Proposals whose quorum of promises includes a disk that has been corrupt.",
		Reason: "Such a voter can report only that it has lost its vote (see tla/TLogRepair.tla).",
	})
	LossyRestart = define(Exception{
		Name:   "lossy-restart",
		Checks: []string{"spec-step"},
		Rule: "Restart recovers at least the state that was synced, and a later restart may regain the commit index " +
			"that was lost. For an entry that it has to commit again, the node may follow a ballot as if it were still " +
			"in the epoch of that entry. Its recorded commit index needs no RecordCommit, and its peers may take chosen " +
			"entries with a ballot in which no node has sent them. All other guards apply.",
		Period: "While the disk is corrupt. For Follow, until the node has regained its commit index. For Take, the rest " +
			"of the run.",
		Reason: "The specification covers only the loss of single entries above the checkpoint.",
	})
	ForgetfulVoter = define(Exception{
		Name:   "forgetful-voter",
		Checks: []string{"spec-step"},
		Rule:   "A voter's state never shrinks, and the invariants about its entries and its synced promise hold.",
		Period: "The rest of the run, once a corrupt or rolled-back disk that has lost state votes again.",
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
		Checks: []string{"same-state", "linearizable"},
		Rule:   "The store can be read. A read that succeeds must still be correct.",
		Period: "While the disk is corrupt, unless an intact copy on the same disk covers the loss.",
		Reason: "A corrupt page causes an error. For that reason, the MVCC clients avoid such a node.",
	})
	NeedsRepair = define(Exception{
		Name:   "needs-repair",
		Checks: []string{"liveness"},
		Rule:   "Every node catches up, and then starts no elections. A node that lags must still report why.",
		Period: "A node that has lost more than log records, unless it is running and scrubs its disk.",
		Reason: "The node may refuse to start, or stop again at each start, until an operator repairs it.",
	})
	OverBudget = define(Exception{
		Name:   "over-budget",
		Checks: []string{"liveness"},
		Rule:   "The cluster recovers. All safety checks still apply.",
		Period: "The rest of a run with the campaign \"refusal\", once a fault has exceeded the fault budget.",
		Reason: "Too few intact copies may be left, so the cluster must stop instead of guessing.",
	})
	ArchiveGap = define(Exception{
		Name:   "archive-gap",
		Checks: []string{"archive-continues"},
		Rule:   "A voter keeps the entries that the archive still needs.",
		Period: "A voter whose disk has been corrupt, replaced or full.",
		Reason: "The entries were lost, or the node has removed them to free space.",
	})
)

// Exceptions for disk errors.
var (
	DiskError = define(Exception{
		Name:   "disk-error",
		Checks: []string{"liveness"},
		Rule:   "A process does not exit by itself, and closes its files without an error.",
		Period: "A process that is affected by a failed sync or a wrong read, or that starts or stops on a full disk.",
		Reason: "After a failed sync, only a restart can establish which data is durable.",
	})
	EarlyRemoval = define(Exception{
		Name:   "early-removal",
		Checks: []string{"bounded-resources"},
		Rule:   "A node keeps the log segment from which a peer is catching up.",
		Period: "While the disk is full or corrupt, and for the segments that the rewrite of a corrupt log has replaced.",
		Reason: "Freeing space and replacing a corrupt segment take priority, and the peer can use a snapshot.",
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
			"recovery reports that a half-removed segment has a corrupt magic number.",
		Reason: "The node may need the segments for the repair. It keeps a corrupt store as evidence, without a limit.",
	})
)

// Exceptions for a store that has applied an update incorrectly. It counts as diverged until it is replaced.
var (
	DivergedState = define(Exception{
		Name:   "diverged-state",
		Checks: []string{"same-state", "commit-is-chosen", "linearizable"},
		Rule:   "A node's state, digests and responses follow from the chosen values.",
		Period: "While the store has diverged, and for the requests that were sent before it was replaced.",
		Reason: "The fault has changed the state. Clients ignore its responses, and watchers avoid the node.",
	})
	DivergedMajority = define(Exception{
		Name:   "diverged-majority",
		Checks: []string{"same-state", "liveness"},
		Rule:   "The cluster repairs a diverged store. The run ends instead.",
		Period: "At the deadline for recovery, if the correct stores form no quorum without unverified copies. Earlier " +
			"only if every voter has the diverged state, or if a run with older binaries has not marked its copy.",
		Reason: "A store and its copy are no evidence against a third store, so the nodes stop and wait for an operator.",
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
		Checks: []string{"agreement", "spec-step"},
		Rule:   "One value is chosen per instance, a voter's state never shrinks, and the invariants of the proof hold.",
		Period: "Instances in which one of the two values predates the rollback. For spec-step, the rest of the run.",
		Reason: "The majority has forgotten its votes. A second value starts a branch, which is checked separately.",
	})
	ReusedBallot = define(Exception{
		Name:   "reused-ballot",
		Checks: []string{"one-value-per-ballot", "one-configuration", "spec-step"},
		Rule:   "A ballot is elected once, belongs to one epoch, and proposes one value per instance.",
		Period: "Ballots that were in use before the rollback.",
		Reason: "The owner has forgotten the ballot, while other nodes still have its entries.",
	})
)

// Exceptions for delays and limits.
var (
	FaultyPeer = define(Exception{
		Name:   "faulty-peer",
		Checks: []string{"liveness", "bounded-resources"},
		Rule:   "The other nodes recover in the usual time, hold few elections, and finish their background work.",
		Period: "While a node that stays faulty is master, campaigns or sends a snapshot, or a store has diverged.",
		Reason: "A master that reaches a quorum cannot be replaced, even if it cannot reach every node.",
	})
	RepairTransfer = define(Exception{
		Name:   "repair-transfer",
		Checks: []string{"liveness"},
		Rule:   "A node waits for a snapshot only if its log does not suffice, and avoids a source that has just failed.",
		Period: "While the disk is corrupt, the store has diverged, or the node reports a repair.",
		Reason: "A repair needs a snapshot whatever the log holds, and asks the peers in its own order.",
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
)
