package core

// The table of planted bugs: beside each stands the run that shows it, and the checks that
// fire there. "make mutants" takes each of these runs; --seek writes new seeds here.
var (
	// Ballots and elections.
	BugPromiseNotPersisted  = bug("promise-not-persisted", "seed 1", "spec-step,durable-before-send", "no record of a promise is written")
	BugVoteBeforeSync       = bug("vote-before-sync", "seed 1", "durable-before-send", "what waits for the log's sync leaves at once")
	BugAcceptIgnoresPromise = bug("accept-ignores-promise", "schedule", "spec-step,promises-only-grow", "an acceptor follows a lower ballot than it promised")
	BugBallotsNotUnique     = bug("ballots-not-unique", "seed 552", "agreement,one-value-per-ballot,checkers-agree", "two ballots are compared by their rounds only")
	BugParkedSurvives       = bug("parked-survives", "explorer ballots=2,values=1,crashes=0,slow=0,standers=2", "", "what was parked in one ballot is accepted in the next")
	BugHeldCutBehind        = bug("held-cut-behind", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "", "a replaced entry takes those behind it along, as in Raft")
	BugNotHighestBallot     = bug("not-highest-ballot", "schedule", "spec-step,proposal-from-quorum", "any reported value is proposed again")
	BugStalePromise         = bug("stale-promise", "explorer ballots=3,values=0,crashes=0,slow=0,catchup=0,standers=2", "", "a promise of an earlier ballot counts")
	BugElectionOneShort     = bug("election-one-short", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "", "a ballot is won with one promise less than a majority")
	BugNoAskFirst           = bug("no-ask-first", "scenario quiet-return", "", "ballots are raised without asking")
	BugNoLift               = bug("no-lift", "scenario lift", "", "a master ignores that a higher ballot was promised")

	// What is chosen.
	BugCommitOlderBallot    = bug("commit-older-ballot", "schedule", "spec-step,commit-is-chosen", "a follower commits over an entry of an older ballot")
	BugOldBallotCounted     = bug("old-ballot-counted", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "", "an acceptor votes with what it holds in any ballot")
	BugQuorumOneShort       = bug("quorum-one-short", "explorer ballots=1,values=1,crashes=1", "", "an instance is chosen with one vote less than a majority")
	BugAcceptProvesPrevious = bug("accept-proves-previous", "explorer ballots=1,values=2,crashes=0,catchup=0,standers=1", "", "an Accept counts as proof that the instance before it is chosen")
	BugApplyLocal           = bug("apply-local", "seed 30", "same-state", "a result depends on whether a checkpoint is being written")
	BugReplayOffByOne       = bug("replay-off-by-one", "seed 1", "no-panic", "a restart begins to apply one instance too late")
	BugRestartCommits       = bug("restart-commits", "seed 1", "commit-is-chosen", "a restart counts what is accepted as chosen")
	BugTrustsCommit         = bug("trusts-commit", "explorer ballots=2,values=1,crashes=0,slow=0,standers=2", "", "with caught-up entries comes a commit index that is believed")

	// Leases and hand-overs.
	BugLeaseFromAck           = bug("lease-from-ack", "schedule", "spec-step,one-lease-holder", "the lease starts when the answer arrives")
	BugQuarantineSkipped      = bug("quarantine-skipped", "schedule", "spec-step,one-lease-holder", "a restarted node has forgotten its grants")
	BugLeaseMinority          = bug("lease-minority", "explorer ballots=1,values=0,crashes=0,catchup=0,rounds=1,beats=1,standers=1", "", "a lease needs one grant")
	BugGrantsIgnored          = bug("grants-ignored", "seed 2", "spec-step", "an acceptor promises although its grant to another counts")
	BugGrantOwnPeriod         = bug("grant-own-period", "scenario uneven-leases", "", "an acceptor grants for the period in its own file")
	BugReadWithoutLease       = bug("read-without-lease", "schedule", "spec-step,one-lease-holder", "the published end of the lease is ignored")
	BugReadsBeforeBarrier     = bug("reads-before-barrier", "seed 1", "spec-step", "a new master serves reads before its barrier is chosen")
	BugClockBeforeView        = bug("clock-before-view", "scenario stopped-reader", "", "one clock reading serves a whole run of reads")
	BugHandOverKeepsLease     = bug("handover-keeps-lease", "scenario hand-over", "", "a master that hands over goes on serving reads")
	BugReleaseRegrants        = bug("release-regrants", "seed 244", "spec-step,clean-handover", "a released ballot is granted again")
	BugHandOverBeforeCaughtUp = bug("handover-before-caught-up", "seed 7", "spec-step", "the successor needn't hold everything")
	BugPreferredThrashes      = bug("preferred-thrashes", "scenario preferred", "", "preferred masters take it from each other, at once")
	BugWitnessStands          = bug("witness-stands", "seed 111", "eligible-master", "a witness stands for election")
	BugForcedIgnored          = bug("forced-ignored", "scenario forced", "", "everybody stands though a master is forced")

	// First boot and strangers.
	BugBlankVotes          = bug("blank-votes", "scenario wiped-voter", "", "a wiped voter votes on under its old seat")
	BugMajorityGenesis     = bug("majority-genesis", "scenario first-boot", "", "a majority of blank voters makes a genesis")
	BugAmnesiaUnheard      = bug("amnesia-unheard", "schedule", "durable-before-send", "a node that is told that it has forgotten what it acknowledged votes on")
	BugGenesisOfAnybody    = bug("genesis-of-anybody", "scenario forged-genesis", "", "a blank node adopts a genesis that doesn't name its incarnation")
	BugBallotsUnbounded    = bug("ballots-unbounded", "scenario last-ballot", "", "a peer's ballot is taken up, however high it is")
	BugEachComplaintLogged = bug("each-complaint-logged", "e2e TestControlNoiseFloodsLogWithoutRateLimit security", "", "each connection of a stranger gives the log a line")

	// Members.
	BugOldIDVotes          = bug("old-id-votes", "test TestReadmission_ARolledBackDiskGetsANewID", "", "a disk votes on under the id whose promises it has forgotten")
	BugSameIDAgain         = bug("same-id-again", "test TestReadmission_EveryDiskInTurn", "", "a new disk gets the member id of the old one")
	BugLearnerCounted      = bug("learner-counted", "test TestReadmission_ANewDiskIsNotCountedBefore", "", "a node that has caught up counts for updates before it has a vote")
	BugRulesTooSoon        = bug("rules-too-soon", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a change is in force after one window, though waivers are proposed further")
	BugChangeAtOnce        = bug("change-at-once", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a change is in force from the next instance")
	BugBallotGoesOn        = bug("ballot-goes-on", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a master keeps its ballot beyond the boundary")
	BugLeaseGoesOn         = bug("lease-goes-on", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a master serves reads beyond the boundary on the lease of the old voters")
	BugDoneTooEarly        = bug("done-too-early", "test TestMembers_DoneMeansThatTheOldMachineMayGo", "", "an order is done as soon as its entry is chosen")
	BugStrangersRefused    = bug("strangers-refused", "test TestOutdatedNode_AcceptsEntriesFromUnknownNodesOnlyOnRequest", "", "chosen entries are taken from known voters only")
	BugStrangersBelieved   = bug("strangers-believed", "test TestOutdatedNode_AcceptsEntriesFromUnknownNodesOnlyOnRequest", "", "entries are taken from a node that was not asked")
	BugAckedBySeat         = bug("acked-by-seat", "test TestReadmission_NobodyRemindsTheNewDiskOfTheOldOne", "", "a new voter is reminded of what the one before it acknowledged")
	BugLivingVoterReplaced = bug("living-voter-replaced", "test TestReadmission_ALivingVoterKeepsItsVote", "", "a new disk gets the vote of one that still answers")
	BugDigestUnchecked     = bug("digest-unchecked", "test TestReadmission_NotWithAnotherDigest", "", "a node gets a vote whatever its store holds")
	BugRollNotWritten      = bug("roll-not-written", "test TestBoundary_APendingChangeOutlastsRestartAndSnapshot", "", "the record of the setting lacks the membership")
	BugRollNotInSnapshot   = bug("roll-not-in-snapshot", "test TestBoundary_APendingChangeOutlastsRestartAndSnapshot", "", "a change that is not in force yet is not taken from a snapshot")
	BugWaiverOutlivesSite  = bug("waiver-outlives-site", "test TestMembers_AWaiverEndsWithItsDatacentre", "", "a datacentre without a voter stays waived")
	BugFoundsAnew          = bug("founds-anew", "test TestFirstBoot_NotWithAStoreOrAFileThatKnowsOfACluster", "", "a node with an empty log founds a cluster, though its file or its store knows of one")

	// Datacentres.
	BugLocalityIgnored  = bug("locality-ignored", "scenario locality", "", "updates are counted by majority, whatever the rule")
	BugWaiveCountsEarly = bug("waive-counts-early", "explorer waivers=1,values=0,crashes=0,slow=0,catchup=0,standers=1", "", "a waiver counts before a majority holds it")
	BugWaiveAlone       = bug("waive-alone", "schedule", "locality", "a waiver ends those of other datacentres")
	BugSettingForgotten = bug("setting-forgotten", "scenario waive", "", "a follower takes no notice of a chosen setting")

	// Who leads, and that something happens.
	BugHeartbeatWaits = bug("heartbeat-waits", "scenario sync-stall", "", "heartbeat answers wait for the disk")
	BugStopAndWait    = bug("stop-and-wait", "scenario pipeline", "", "one instance is in flight at a time")
	BugAcceptUnsent   = bug("accept-unsent", "scenario one-trip", "", "a proposal waits for the round that resends it")
	BugNoStepDown     = bug("no-step-down", "scenario cut-master", "", "a master without a lease goes on")
	BugNoGiveUp       = bug("no-give-up", "scenario give-up", "", "a master that gets nothing chosen stays")
	BugNoBackOff      = bug("no-back-off", "scenario one-stands", "", "nothing is random about when nodes stand")
	BugNoCatchUp      = bug("no-catch-up", "schedule", "liveness", "a follower never fetches")
	BugSealSpins      = bug("seal-spins", "schedule", "bounded-resources", "a timer that is due stays set while a sync is out")

	// Log and store.
	BugDamageIsTorn          = bug("damage-is-torn", "seed 85", "exact-recovery", "a damaged batch with intact ones behind it is cut as torn")
	BugSegmentUnnamed        = bug("segment-unnamed", "seed 1", "exact-recovery", "a new segment's name is not synced")
	BugOpenNotSynced         = bug("open-not-synced", "seed 1", "exact-recovery", "what a start has read back is not made durable")
	BugFullDiskStops         = bug("full-disk-stops", "scenario disk-full", "", "a node whose log finds no room ends")
	BugRetentionBeforeRoom   = bug("retention-before-room", "scenario small-disk", "", "the log stays as long as its retention says though updates are refused for want of room")
	BugCollapseTooFar        = bug("collapse-too-far", "schedule", "no-log-gap", "the log is cut where no durable checkpoint is yet")
	BugSnapshotMislabelled   = bug("snapshot-mislabelled", "scenario snapshot", "", "a snapshot counts for an instance that it lacks")
	BugInstallForgetsPromise = bug("install-forgets-promise", "seed 10", "promises-only-grow", "the segment behind a snapshot has no promise")
	BugUnsyncedMetaTrusted   = bug("unsynced-meta-trusted", "tree --from 1 --histories 1", "", "a start trusts a meta page whose sync may have failed")
	BugTestAndSetBlind       = bug("test-and-set-blind", "seed 3", "linearizable", "test-and-set always sets")
	BugMarksNotCompared      = bug("marks-not-compared", "scenario divergence", "", "digests are exchanged, and nobody looks")

	// Clients.
	BugAnswersOtherValue = bug("answers-other-value", "scenario same-lock", "", "a client hears the result of another's value at its instance")
	BugTimeoutIsFailure  = bug("timeout-is-failure", "seed 1", "answer-in-time", "an unknown outcome is told as a failure")
	BugTicketsForgotten  = bug("tickets-forgotten", "seed 24", "answer-in-time", "a master that steps down tells its clients nothing")
	BugReadOvertakes     = bug("read-overtakes", "seed 2", "connection-order", "a read doesn't wait for the updates before it on its connection")
	BugReadOnlyIgnored   = bug("read-only-ignored", "scenario read-only", "", "a read-only node takes updates")

	// Users and roles.
	BugRolesNotInCheckpoint = bug("roles-not-in-checkpoint", "seed 17", "same-state", "a checkpoint has the keys and no users")
	BugRolesNotInSnapshot   = bug("roles-not-in-snapshot", "seed 54", "same-state", "a snapshot has the keys and no users")
	BugFirstStepDecides     = bug("first-step-decides", "seed 77", "linearizable", "a sequence is allowed if its first step is")
	BugLowerEndDecides      = bug("lower-end-decides", "seed 207", "linearizable", "a range is allowed if its lowest key is")
	BugLastAdminGoes        = bug("last-admin-goes", "seed 46", "linearizable", "the last admin can be removed, or lose its role")

	// The revised key space in the store, and its leases at the master.
	BugHeaderAlways           = bug("header-always", "test TestFeatureOff_WritesTheBytesOfBefore kvstore", "", "a checkpoint has two trees though the feature is off")
	BugSnapshotWithoutRevised = bug("snapshot-without-revised", "test TestSnapshot_GoesOnLikeItsSource kvstore", "", "a snapshot has the plain keys only")
	BugRenewalWithoutLease    = bug("renewal-without-lease", "test TestLease_IsNotRenewedWithoutTheReadLease kvstore", "", "a master answers keep-alives without its read lease")
	BugRenewalUnlogged        = bug("renewal-unlogged", "test TestLease_NeverEndsWithinItsLengthAfterAKeepAlive kvstore", "", "a new master doesn't learn that a lease was ever renewed")
	BugRenewalBesideExpire    = bug("renewal-beside-expire", "test TestLease_AKeepAliveWaitsForTheExpireThatIsInFlight kvstore", "", "a keep-alive is answered while the lease's Expire is under way")
	BugDeadlineInherited      = bug("deadline-inherited", "test TestLease_NeverEndsWithinItsLengthAfterAKeepAlive kvstore", "", "a new master goes by the deadlines that it had as a follower")
	BugLateExpireCounts       = bug("late-expire-counts", "test TestMVCC_AnEarlierMastersUpdateIsVoid kvstore", "", "an Expire counts behind the barrier of a later master")
	BugExpireByNumber         = bug("expire-by-number", "test TestMVCC_AnExpireSparesALaterLeaseWithTheSameID kvstore", "", "an Expire ends whichever lease has that ID now")
	BugFirstTickCounts        = bug("first-tick-counts", "test TestLease_NeverRenewedIsNotShortenedByANewMaster kvstore", "", "a Tick right after a grant takes a whole second off the lease")
	BugExpiryLostAtHandOver   = bug("expiry-lost-at-handover", "test TestLease_NeverEndsWithinItsLengthAfterAKeepAlive kvstore", "", "a lease that is overdue when a master begins never ends")
	BugChangeExtends          = bug("change-extends", "test TestLease_IsWholeAgainAtANewMasterOnlyIfItWasRenewed kvstore", "", "each new master gives a lease that was never renewed its whole length")
	BugExpireAllAtOnce        = bug("expire-all-at-once", "test TestLease_ManyEndInBoundedStepsAndOtherUpdatesPass kvstore", "", "one Expire deletes any number of keys")

	// User functions.
	BugCallsBeforeVersion     = bug("calls-before-version", "seed 34", "same-state", "a call enters a log that an older build still executes")
	BugCallUnchecked          = bug("call-unchecked", "scenario function-rolled-in", "", "a call enters the log though a node in contact lacks its function")
	BugUnheardIsAbsent        = bug("unheard-is-absent", "scenario function-new-master", "", "a new master takes a voter that has not answered yet for out of contact")
	BugMissingFunctionSkipped = bug("missing-function-skipped", "scenario function-missed", "", "a node that lacks the function of a chosen call answers that it isn't found")

	// Watches.
	BugSnapshotUntold     = bug("snapshot-untold", "seed 47", "told-once", "watchers are told nothing of the changes that a snapshot has brought")
	BugToldTwice          = bug("told-twice", "seed 2", "told-once", "a watch goes on at another node with the instance that it was told last")
	BugRefusedTold        = bug("refused-told", "seed 10", "told-once", "a test-and-set that doesn't hold is told to watchers")
	BugFunctionsUntold    = bug("functions-untold", "seed 30", "told-once", "what a user function writes is not told to watchers")
	BugWatchWithoutMaster = bug("watch-without-master", "scenario watcher-moves", "", "a node that hears no master keeps its watchers")

	// Revisions, old states, watchers and locks.
	BugNoopCounts          = bug("noop-counts", "seed 110000000000001", "revised-answers", "a delete that finds no key adds a revision")
	BugBatchSharesRevision = bug("batch-shares-revision", "seed 110000000000001", "revised-answers", "all updates of an instance count on from the revision before it")
	BugRunSkipped          = bug("run-skipped", "seed 110000000000002", "revised-answers", "an old read leaves out the run of its revision")
	BugOldReadSeesNew      = bug("old-read-sees-new", "seed 110000000000001", "revised-answers", "an old read has keys that were made later")
	BugBoundaryDropped     = bug("boundary-dropped", "seed 110000000000003", "revised-events", "a compaction drops the events of its own revision")
	BugResumeSkipsOne      = bug("resume-skips-one", "seed 110000000000002", "revised-events", "a watch begins one revision too late")
	BugRevisionSplit       = bug("revision-split", "seed 110000000000006", "revised-events", "a batch ends within a revision")
	BugPreviousFromNow     = bug("previous-from-now", "seed 110000000000002", "revised-events", "an event's previous value is the key's present one")
	BugProgressFromStore   = bug("progress-from-store", "seed 110000000000001", "revised-events", "progress is the store's revision, though events are still to come")
	BugFutureWatchEarly    = bug("future-watch-early", "seed 110000000000001", "revised-events", "a watch from a future revision begins at once")
	BugOpenWatchSleeps     = bug("open-watch-sleeps", "seed 110000000000010", "revised-events", "the index takes a span without end for one that ends early")
	BugFenceReadsOldView   = bug("fence-reads-old-view", "seed 110000000000001", "fence-holds", "a comparison of create revisions also holds if it held a while ago")
	BugTokenFromVersion    = bug("token-from-version", "seed 110000000000001", "fence-holds", "a key's create revision is its version")
	BugReadIndexApplied    = bug("read-index-applied", "seed 110000000000003", "revised-answers", "a read waits only for what the master has applied, though a follower may show more")
	BugRunByCheckpoint     = bug("run-by-checkpoint", "seed 110000000000001", "same-state", "a node closes the open run of history while it writes a checkpoint")
	BugQueuePerWatcher     = bug("queue-per-watcher", "test TestWatch_OneThatDoesNotReadHasNoQueueAndHoldsNothingUp realnet/etcd", "", "events that a stream doesn't take are queued for it")
	BugReaderHoldsApply    = bug("reader-holds-apply", "test TestWatch_OneThatDoesNotReadHasNoQueueAndHoldsNothingUp realnet/etcd", "", "a stream sends under a lock that the node's loop takes to publish")

	// The simulator.
	BugMapRange = bug("map-range", "hunt smoke:1 --seeds 20 --again 1 --out=", "deterministic", "a turn takes its inputs in the order of a map")

	// Bugs that the simulator found, as the code was then.
	BugInstallsWhileStanding = bug("installs-while-standing", "schedule", "no-panic", "who begins to install a snapshot stays in its election")
	BugLearnerRests          = bug("learner-rests", "test TestSnapshot_ALearnerAsksOnBehindIt", "", "a learner asks for nothing more behind a snapshot")
	BugLengthUnchecked       = bug("length-unchecked", "schedule", "liveness", "a frame's length is believed, whatever its checksum says")
	BugMovedIsGone           = bug("moved-is-gone", "schedule", "liveness", "who reads its log while a snapshot makes it anew throws its state away")
	BugHeaderOverwritten     = bug("header-overwritten", "schedule", "exact-recovery", "a segment that a start wrote anew names other records than the batch before it held")
	BugFlightByCount         = bug("flight-by-count", "schedule", "bounded-resources", "a master bounds what is undecided by its number only, so that promises become too long to send")
	BugKeyByBeginning        = bug("key-by-beginning", "schedule", "same-state", "a key as long as what a page holds of one is taken for a longer one that begins like it")
	BugQueueWaitsOn          = bug("queue-waits-on", "schedule", "answer-in-time", "an update waits for a slow pipeline as long as it takes")
	BugStopWaitsOn           = bug("stop-waits-on", "schedule", "no-work-left", "a stop whose hand-over came to nothing goes on only with whatever comes next")
	BugMetaReadOnce          = bug("meta-read-once", "schedule", "exact-recovery", "which checkpoint counts hangs on one read, and one that was passed over may come back")
	BugVacuumStopsEarly      = bug("vacuum-stops-early", "schedule", "bounded-resources", "a vacuum ends before the end of the file can be cut off")
	BugPrepareQueued         = bug("prepare-queued", "schedule", "bounded-backlog", "a candidate with a slow disk queues a Prepare with every try")
	BugAllAwaitSnapshots     = bug("all-await-snapshots", "scenario short-frames", "", "who waits for a snapshot of a silent peer doesn't stand, though nobody leads")
	BugMostChosenAsked       = bug("most-chosen-asked", "schedule", "liveness", "who rebuilds its store asks for a snapshot only where as much is chosen as it knows of")
	BugNeverGivesWay         = bug("never-gives-way", "schedule", "liveness", "a master that can't tell the others what is chosen leads on, though they hold all of it in their logs")
	BugReadersGoBack         = bug("readers-go-back", "schedule", "linearizable", "weak reads see an older state once a snapshot takes the place of a wrong store")
)
