package core

// This table lists the injected bugs. Each row gives the bug's name, the run that detects it, the
// checks that fail in that run, and a description. "make mutants" executes all of these runs. With
// --seek, it searches for new seeds and writes them to this file.
//
// The check "own-rule" requires that the run violates the guard of tla/TLogProof.tla that has the bug's name.
var (
	// Ballots and elections.
	BugPromiseNotPersisted  = bug("promise-not-persisted", "seed 1", "spec-step,durable-before-send,own-rule", "an acceptor does not write its promise to the log")
	BugVoteBeforeSync       = bug("vote-before-sync", "seed 1", "durable-before-send", "messages that must wait for the log's fsync are sent immediately")
	BugAcceptIgnoresPromise = bug("accept-ignores-promise", "schedule", "spec-step,promises-only-grow", "an acceptor accepts a ballot lower than the one it promised")
	BugBallotsNotUnique     = bug("ballots-not-unique", "seed 180000000000022", "agreement,one-value-per-ballot", "ballots are compared by round only, ignoring the proposer's ID")
	BugParkedSurvives       = bug("parked-survives", "explorer ballots=2,values=1,crashes=0,slow=0,standers=2", "own-rule", "out-of-order entries buffered in one ballot are accepted in the next ballot")
	BugHeldCutBehind        = bug("held-cut-behind", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "", "replacing an entry truncates the entries after it, as in Raft")
	BugNotHighestBallot     = bug("not-highest-ballot", "seed 180000000000002", "spec-step,proposal-from-quorum,own-rule", "a new master proposes the first reported value instead of the one with the highest ballot")
	BugHighestRoundOnly     = bug("highest-round-only", "seed 180000000000004", "spec-step", "a new master compares only the rounds of ballots when it selects the value to propose again")
	BugStalePromise         = bug("stale-promise", "explorer ballots=3,values=0,crashes=0,slow=0,catchup=0,standers=2", "own-rule", "a candidate counts a promise that was made for an earlier ballot")
	BugElectionOneShort     = bug("election-one-short", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "own-rule", "a candidate wins an election with one promise fewer than a majority")
	BugNoAskFirst           = bug("no-ask-first", "scenario quiet-return", "", "a node starts a new ballot without winning a pre-vote")
	BugNoLift               = bug("no-lift", "scenario lift", "", "a master does not move to a higher ballot when a follower has promised one")

	// Choosing and applying values.
	BugCommitOlderBallot    = bug("commit-older-ballot", "seed 41", "spec-step,commit-is-chosen,own-rule", "a follower advances its commit index over an entry from an older ballot")
	BugOldBallotCounted     = bug("old-ballot-counted", "explorer ballots=2,values=1,crashes=0,slow=0,catchup=0,standers=2", "", "an acceptor acknowledges entries that it accepted in a different ballot")
	BugQuorumOneShort       = bug("quorum-one-short", "explorer ballots=1,values=1,crashes=1", "", "an instance is chosen with one vote fewer than a majority")
	BugAcceptProvesPrevious = bug("accept-proves-previous", "explorer ballots=1,values=2,crashes=0,catchup=0,standers=1", "", "a follower treats an Accept as proof that the preceding instance is chosen")
	BugApplyLocal           = bug("apply-local", "seed 70", "same-state", "the result of an update depends on whether the node is writing a checkpoint")
	BugReplayOffByOne       = bug("replay-off-by-one", "seed 2", "no-panic", "a restarted node skips the first instance that it must apply")
	BugRestartCommits       = bug("restart-commits", "seed 2", "commit-is-chosen,own-rule", "a restarted node treats all accepted entries as chosen")
	BugTrustsCommit         = bug("trusts-commit", "explorer ballots=2,values=1,crashes=0,slow=0,standers=2", "", "a follower adopts the commit index in a catch-up response without checking its own entries")

	// Leases and leadership transfer.
	BugLeaseFromAck           = bug("lease-from-ack", "schedule", "spec-step,one-lease-holder,own-rule", "the master's lease starts when the grant arrives instead of when it was requested")
	BugQuarantineSkipped      = bug("quarantine-skipped", restartedGrantors, "spec-step,one-lease-holder,own-rule", "a restarted node does not wait for the leases that it granted to expire")
	BugQuarantineAfterDamage  = bug("no-quarantine-after-damage", "seed 10000000000016", "spec-step", "a node whose log has lost entries starts without a quarantine")
	BugLeaseMinority          = bug("lease-minority", "explorer ballots=1,values=0,crashes=0,catchup=0,rounds=1,beats=1,standers=1", "own-rule", "the master obtains a lease with a single grant instead of a quorum")
	BugGrantsIgnored          = bug("grants-ignored", "seed 7", "spec-step,own-rule", "an acceptor makes a promise while its lease grant to another node is still valid")
	BugGrantOwnPeriod         = bug("grant-own-period", "scenario uneven-leases", "own-rule", "an acceptor grants a lease for its own configured period instead of the master's")
	BugPeriodLoweredEarly     = bug("period-lowered-early", "seed 2", "promises-only-grow", "a node lowers its stored lease period to its configured one while the master still uses a longer period")
	BugReadWithoutLease       = bug("read-without-lease", "schedule", "spec-step,one-lease-holder,own-rule", "the master keeps serving consistent reads after its lease has expired")
	BugReadsBeforeBarrier     = bug("reads-before-barrier", "seed 220000000000001", "spec-step,own-rule", "a new master serves reads before its barrier is chosen")
	BugClockBeforeView        = bug("clock-before-view", "scenario stopped-reader", "", "a reader checks the lease against a clock reading taken before it was suspended")
	BugHandOverKeepsLease     = bug("handover-keeps-lease", "scenario hand-over", "", "a master keeps serving reads after it has transferred leadership")
	BugReleaseRegrants        = bug("release-regrants", "test TestRelease_IsNeverGrantedAgain", "", "a node grants a lease to a ballot that has already been released")
	BugHandOverBeforeCaughtUp = bug("handover-before-caught-up", "seed 7", "spec-step", "a master transfers leadership before its successor has all entries")
	BugPreferredThrashes      = bug("preferred-thrashes", "scenario preferred", "", "preferred masters keep taking leadership from each other without delay")
	BugWitnessStands          = bug("witness-stands", "seed 172", "eligible-master", "a witness campaigns for election")
	BugForcedIgnored          = bug("forced-ignored", "scenario forced", "", "all nodes campaign although a forced master is configured")

	// Bootstrap and untrusted peers.
	BugBlankVotes          = bug("blank-votes", "scenario wiped-voter", "", "a voter whose disk was wiped keeps voting under its old member ID")
	BugMajorityGenesis     = bug("majority-genesis", "scenario first-boot", "", "a majority of blank voters bootstraps the cluster without waiting for the rest")
	BugAmnesiaUnheard      = bug("amnesia-unheard", "schedule", "durable-before-send", "a node keeps voting after a peer reports that it has lost entries it had acknowledged")
	BugGenesisOfAnybody    = bug("genesis-of-anybody", "scenario forged-genesis", "", "a blank node adopts a genesis that is not addressed to its incarnation")
	BugBallotsUnbounded    = bug("ballots-unbounded", "scenario last-ballot", "", "a node adopts a peer's ballot no matter how implausibly high it is")
	BugEachComplaintLogged = bug("each-complaint-logged", "e2e TestControlNoiseFloodsLogWithoutRateLimit security", "", "warnings about unauthenticated connections are logged without a rate limit")

	// Membership changes.
	BugOldIDVotes          = bug("old-id-votes", "test TestRejoin_ARolledBackDiskGetsANewID", "", "a rolled-back node keeps voting under the member ID whose promises it has lost")
	BugSameIDAgain         = bug("same-id-again", "test TestRejoin_EveryVoterInTurnVotesAgainWithANewDisk", "", "a new disk is given the member ID of the disk that it replaces")
	BugLearnerCounted      = bug("learner-counted", "test TestRejoin_ANewDiskIsNotCountedBeforeItsPromotion", "", "a learner that has caught up counts towards quorums before it becomes a voter")
	BugRulesTooSoon        = bug("rules-too-soon", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a membership change takes effect after one pipeline window, although waivers can be proposed beyond it")
	BugChangeAtOnce        = bug("change-at-once", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a membership change takes effect at the next instance")
	BugBallotGoesOn        = bug("ballot-goes-on", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a master keeps its ballot across an epoch boundary")
	BugLeaseGoesOn         = bug("lease-goes-on", "test TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt", "", "a master serves reads in a new epoch with the lease granted by the previous voters")
	BugDoneTooEarly        = bug("done-too-early", "test TestMembers_TheOldMachineIsNotNeededOnceTheChangeIsDone", "", "a membership request is reported as complete before the change has taken effect")
	BugStrangersRefused    = bug("strangers-refused", "test TestOutdatedNode_AcceptsEntriesFromUnknownNodesOnlyOnRequest", "", "an outdated node rejects the chosen entries that it requested from a node it does not know as a voter")
	BugStrangersBelieved   = bug("strangers-believed", "test TestOutdatedNode_AcceptsEntriesFromUnknownNodesOnlyOnRequest", "", "a node accepts entries from an unknown node without having requested them")
	BugAckedBySeat         = bug("acked-by-seat", "test TestRejoin_ANewDiskIsNotHeldToTheAcknowledgementsOfTheOldOne", "", "a new voter is held to the acknowledgements of the voter that it replaced")
	BugLivingVoterReplaced = bug("living-voter-replaced", "test TestRejoin_AResponsiveVoterKeepsItsVote", "", "a new disk replaces a voter that is still responding")
	BugDigestUnchecked     = bug("digest-unchecked", "test TestRejoin_IsRefusedIfTheDigestDiffers", "", "a node becomes a voter without a comparison of its state digest")
	BugRollNotWritten      = bug("roll-not-written", "test TestBoundary_APendingChangeOutlastsRestartAndSnapshot", "", "the log record of the cluster setting omits the membership")
	BugRollNotInSnapshot   = bug("roll-not-in-snapshot", "test TestBoundary_APendingChangeOutlastsRestartAndSnapshot", "", "installing a snapshot drops a pending membership change")
	BugWaiverOutlivesSite  = bug("waiver-outlives-site", "test TestMembers_AWaiverEndsWithItsDatacentre", "", "a datacentre stays waived after its last voter has been removed")
	BugRemovedStillFed     = bug("removed-still-fed", "scenario removed-returns", "", "a removed node is still sent the log and snapshots")
	BugFoundsAnew          = bug("founds-anew", "test TestFirstBoot_IsRefusedIfTheStoreOrTheFileNamesACluster", "", "a node with an empty log bootstraps a new cluster although its configuration or store refers to an existing one")

	// Rolled-back majorities and recovered clusters.
	BugHistoriesNotCompared = bug("histories-not-compared", "scenario abandoned-shorter", "", "a node accepts entries without comparing the sender's history with its own")
	BugConflictForgotten    = bug("conflict-forgotten", "schedule", "one-history", "a node follows the master of another history although that master has reported the conflict")
	BugOldMemberNotFenced   = bug("old-member-not-fenced", "scenario old-majority", "", "a member of a replaced cluster ignores the news of the recovery")
	BugFencingNotDurable    = bug("fencing-not-durable", "test TestRecovery_OldMembersBecomeObsoleteDurablyAndNotifyTheirPeers", "", "a fenced node votes again after a restart")
	BugNoWaitAtStart        = bug("no-wait-at-start", "test TestRecovery_AnOldMajorityWaitsForASlowSurvivor", "", "a starting voter votes without waiting for the other voters")
	BugUnmergedSetAside     = bug("unmerged-set-aside", "test TestSuccession_ANodeJoinsOnlyIfItHasNoExtraUpdates core/replica", "", "an old member joins the recovered cluster although it holds updates beyond the recovery point")

	// Datacentre-aware quorums.
	BugLocalityIgnored  = bug("locality-ignored", "scenario locality", "", "updates are chosen by a simple majority even under the locality rule")
	BugWaiveCountsEarly = bug("waive-counts-early", "explorer waivers=1,values=0,crashes=0,slow=0,catchup=0,standers=1", "", "a waiver takes effect before a majority has accepted it")
	BugWaiveAlone       = bug("waive-alone", "schedule", "locality", "waiving one datacentre cancels the waivers of all others")
	BugSettingForgotten = bug("setting-forgotten", "scenario waive", "", "a follower ignores a chosen change of the cluster setting")

	// Liveness and performance.
	BugHeartbeatWaits = bug("heartbeat-waits", "scenario sync-stall", "", "heartbeat responses wait for the log's fsync")
	BugStopAndWait    = bug("stop-and-wait", "scenario pipeline", "", "the master keeps only one instance in flight at a time")
	BugAcceptUnsent   = bug("accept-unsent", "scenario one-trip", "", "a proposal is not sent until its first retransmission")
	BugNoStepDown     = bug("no-step-down", "scenario cut-master", "", "a master that cannot renew its lease does not step down")
	BugNoGiveUp       = bug("no-give-up", "scenario give-up", "", "a master that cannot get any value chosen does not step down")
	BugNoBackOff      = bug("no-back-off", "scenario one-stands", "", "election timeouts are not randomized")
	BugNoCatchUp      = bug("no-catch-up", "schedule", "liveness", "a follower never fetches missing entries")
	BugSealSpins      = bug("seal-spins", "schedule", "bounded-resources", "an expired timer stays armed while an fsync is in flight, so the event loop spins")

	// Logs that have lost entries.
	BugLostIsEmpty      = bug("lost-is-empty", "scenario lost-vote", "", "a promise reports an entry that was lost to corruption as empty")
	BugAnyReport        = bug("any-report", "scenario outranked", "own-rule", "a candidate trusts the only intact report for an instance, although a lost entry may outrank it")
	BugRepairedTooEarly = bug("repaired-too-early", "scenario lost-vote", "", "a node declares its log repaired before it has replaced the lost entries")
	BugLossUnbounded    = bug("loss-unbounded", "scenario every-log", "", "a lost batch is assumed to extend beyond the end of the log, whatever follows it")

	// The log and the store file.
	BugDamageIsTorn          = bug("damage-is-torn", "seed 85", "exact-recovery", "recovery truncates a corrupt batch as a torn write although intact batches follow it")
	BugSegmentUnnamed        = bug("segment-unnamed", "seed 1", "exact-recovery", "the directory is not synced after a log segment is created")
	BugOpenNotSynced         = bug("open-not-synced", "seed 1", "exact-recovery", "log data that is read back during recovery is not made durable")
	BugFullDiskStops         = bug("full-disk-stops", "scenario disk-full", "", "a node exits when the disk of its log is full")
	BugRetentionBeforeRoom   = bug("retention-before-room", "scenario small-disk", "", "the log keeps its full retention while updates are rejected for lack of disk space")
	BugHistoryBeforeRoom     = bug("history-before-room", "scenario history-fills-disk", "", "the master keeps history although it fills the disk of a follower")
	BugDiscardUnconfirmed    = bug("discard-unconfirmed", "scenario snapshot-does-not-fit", "discard-confirmed", "the master counts a node towards the intact majority that allows that node to delete its store")
	BugFullDiskDownloads     = bug("full-disk-downloads", "scenario new-disk-too-small", "", "a node downloads a snapshot again as soon as the previous one has filled its disk")
	BugApplyLagBlocksVote    = bug("apply-lag-blocks-vote", "scenario slow-applicant", "", "an applicant's state machine must keep up as closely as its log, so a busy node never votes")
	BugTrimNeverDue          = bug("trim-never-due", "scenario deleted-values-trimmed", "", "the values that were deleted at the compacted revision stay until the next compaction")
	BugCollapseTooFar        = bug("collapse-too-far", "seed 1", "no-log-gap", "log entries are removed before a durable checkpoint covers them")
	BugSnapshotMislabelled   = bug("snapshot-mislabelled", "scenario snapshot", "", "a snapshot is recorded as covering one more instance than it contains")
	BugSnapshotTailDropped   = bug("snapshot-tail-dropped", "scenario long-snapshot", "", "the log after a snapshot is removed at a fixed size, although the transfer makes progress")
	BugTransferRestarts      = bug("transfer-restarts", "scenario long-snapshot", "", "an interrupted snapshot transfer starts again as soon as another peer offers a newer snapshot")
	BugTailAbandoned         = bug("tail-abandoned", "scenario long-snapshot", "", "a node accepts another snapshot while its source still keeps the log after the previous one")
	BugMasterSendsSnapshots  = bug("master-sends-snapshots", "scenario long-snapshot", "", "a node fetches its snapshot from the master although the master has named a follower")
	BugStalledPeerPins       = bug("stalled-peer-pins", "test TestExports_RepeatedRequestsDoNotKeepOneOpen core/replica", "", "a peer that repeats one request keeps a snapshot and the log after it forever")
	BugWindowIgnoresDelay    = bug("window-ignores-delay", "test TestTransfer_ChunksDoNotQueueUpOnASlowLink core/replica", "", "snapshot chunks queue up ahead of heartbeats on a slow link")
	BugInstallForgetsPromise = bug("install-forgets-promise", "seed 10", "promises-only-grow", "the first log segment after a snapshot omits the node's promise")
	BugLostFileAcknowledged  = bug("lost-file-acknowledged", "test TestRepair_LostFilesAreWrittenAgainBeforeAnUpdateIsAcknowledged sim", "", "a node acknowledges writes while its store file is missing")
	BugRewriteDropsVotes     = bug("rewrite-drops-votes", "test TestRepair_ARewrittenLogKeepsUndecidedEntries sim", "", "a log that is written again omits the accepted entries above the commit index")
	BugUnsyncedMetaTrusted   = bug("unsynced-meta-trusted", "tree --from 1 --histories 1", "", "recovery trusts a meta page whose fsync may have failed")
	BugPacksCommittedEarly   = bug("packs-committed-early", "tree --from 5 --histories 1", "", "a checkpoint commits the states of its packs before it is durable, so a retry after a full disk starts from wrong states")
	BugTestAndSetBlind       = bug("test-and-set-blind", "seed 3", "linearizable", "test-and-set writes the new value even if the comparison fails")
	BugMarksNotCompared      = bug("marks-not-compared", "scenario divergence", "", "nodes exchange state digests but never compare them")

	// Client requests.
	BugAnswersOtherValue = bug("answers-other-value", "scenario same-lock", "", "a client receives the result of another client's update that was chosen at the same instance")
	BugTimeoutIsFailure  = bug("timeout-is-failure", "seed 1", "exactly-once", "an unknown outcome is reported to the client as a definite failure")
	BugTicketsForgotten  = bug("tickets-forgotten", "seed 28", "answer-in-time", "a master that steps down never responds to its pending requests")
	BugCarriedAnyBallot  = bug("carried-any-ballot", "test TestMaster_ThatCampaignsAgainRecognizesItsProposalByTheBallot", "", "a re-elected master matches a pending request with whichever value it recovers for that instance")
	BugReadOvertakes     = bug("read-overtakes", "seed 2", "connection-order", "a read does not wait for earlier updates on the same connection")
	BugReadOnlyIgnored   = bug("read-only-ignored", "scenario read-only", "", "a read-only node accepts updates")

	// Requests that any node serves.
	BugSessionIgnored          = bug("session-ignored", "seed 130000000000004", "exactly-once", "the master proposes a forwarded update again when it receives another copy")
	BugResendBeforeFence       = bug("resend-before-fence", "seed 130000000000007", "exactly-once", "a node forwards its updates again as soon as it learns of a new master")
	BugFenceIgnored            = bug("fence-ignored", "seed 130000000000012", "linearizable", "the state machine executes a forwarded batch from a ballot below its fence")
	BugFenceNotInSnapshot      = bug("fence-not-in-snapshot", "test TestFence_ASnapshotReplacesIt kvstore", "", "a node that installs a snapshot does not take over the fence")
	BugReadJoinsRequest        = bug("read-joins-request", "seed 130000000000001", "fresh-reads,own-rule", "a read uses the response to a read index request that was already in flight")
	BugReadUnconfirmed         = bug("read-unconfirmed", "seed 220000000000003", "fresh-reads", "the master serves a read on the strength of its lease, without the confirmation of a quorum")
	BugConfirmIgnoresPromise   = bug("confirm-ignores-promise", "seed 220000000000002", "spec-step,own-rule", "a voter confirms a ballot although it has promised a higher one")
	BugConfirmedByMinority     = bug("confirmed-by-minority", "seed 220000000000006", "own-rule", "a read is served after the confirmation of any one other voter")
	BugStaleConfirmation       = bug("stale-confirmation", "seed 220000000000003", "spec-step,fresh-reads", "the confirmation of the previous request counts for a read")
	BugConfirmedAnyOrigin      = bug("confirmed-any-origin", "test TestConfirm_CountsOnlyResponsesToThisProcessAndBallot", "", "a master counts a confirmation that was sent to its previous process")
	BugOriginConfirmsAnyBallot = bug("origin-confirms-any-ballot", "test TestConfirm_ARequestCountsOnlyWithTheMastersBallot core/replica", "", "a follower's request for a read index counts as its confirmation, whatever it has promised")
	BugRequestJoinsRound       = bug("request-joins-round", "seed 220000000000003", "own-rule", "a follower's request for a read index uses a round of confirmations that was already in flight")
	BugQueryUnconfirmed        = bug("query-unconfirmed", "test TestConfirm_APausedMasterServesNothingThatClaimsToBeCurrent core/replica", "", "the master responds to a keep-alive without the confirmation of a quorum")
	BugTimelineUnconfirmed     = bug("timeline-unconfirmed", "test TestArchiver_AMasterThatMayBeDeposedDoesNotTreatMissingEntriesAsAConflict kvstore/archive", "", "a master starts a timeline of the archive on the strength of its lease")
	BugServingUnconfirmed      = bug("serving-unconfirmed", "test TestBranch_AMasterClaimsOnlyALeaseThatItRenewedDuringTheConflict", "", "a master makes another branch yield with a lease from before the conflict")
	BugCommonJumpFollowed      = bug("common-jump-followed", "test TestClock_TheLogFollowsAJumpOfAllClocksOnlyAfterProbation core/replica", "", "the log follows a jump of all clocks at once")
	BugReadIndexAnyOrigin      = bug("read-index-any-origin", "seed 190000000000006", "spec-step", "a restarted node uses a read index that was sent to its previous process")
	BugRefusalAnyOrigin        = bug("refusal-any-origin", "seed 190000000000018", "exactly-once", "a restarted node fails an update because the master refused an update of its previous process")
	BugQueryAnyOrigin          = bug("query-any-origin", "seed 190000000000002", "client-leases", "a restarted node responds to a keep-alive with a result that was sent to its previous process")
	BugMasterReadsBehind       = bug("master-reads-behind", "seed 130000000000016", "one-lease-holder,linearizable", "the master serves reads before it has applied an update that a follower has acknowledged")
	BugReadsDuringReplay       = bug("reads-during-replay", "seed 130000000000015", "fresh-reads", "a restarted node serves reads while it replays its log")
	BugKeepAliveBeforeGrant    = bug("keep-alive-before-grant", "seed 110000000000167", "client-leases", "the master evaluates a keep-alive before it has applied the grant that a follower has acknowledged")

	// Responses to an earlier process or request.
	BugStartAnyProcess   = bug("start-any-process", "test TestStart_AVoterWaitsForEveryVoterOrOneLeasePeriod", "", "a starting voter stops waiting for a peer that has responded only to its previous process")
	BugProbeAnyProcess   = bug("probe-any-process", "test TestRollback_StartupProbesUntilPeersRespond", "", "a response to the previous process ends the probes that detect a rolled-back disk")
	BugCompareAnyProcess = bug("compare-any-process", "test TestBranch_OnlyAFreshResponseOfAServingMasterSupersedes", "", "a node sets its files aside because of a response to its previous process")
	BugPermitAnyTicket   = bug("permit-any-ticket", "test TestDiscard_APermitIsValidOnlyForItsRequest", "", "a node deletes its store with the permit for an earlier request")
	BugIntactAnyTicket   = bug("intact-any-ticket", "test TestDiscard_APermitIsValidOnlyForItsRequest", "", "the master permits a discard with the confirmations of an earlier request")

	// The Lock service.
	BugLockNotAdopted  = bug("lock-not-adopted", "seed 170000000000004", "lock-service", "a repeated call wins without adopting the key, which an earlier call then deletes")
	BugLockOfOtherCall = bug("lock-of-other-call", "seed 170000000000001", "lock-service", "a call that leaves deletes the key although a later call has adopted it")
	BugLockUnconfirmed = bug("lock-unconfirmed", "seed 170000000000001", "lock-service", "a call wins as soon as its wait ends, without a linearizable read")
	BugLockKeyStays    = bug("lock-key-stays", "seed 170000000000001", "lock-service", "a call that leaves before it has begun to wait does not delete its key")

	// Users and roles.
	BugRolesNotInCheckpoint = bug("roles-not-in-checkpoint", "seed 17", "same-state", "a checkpoint contains the keys but not the users")
	BugRolesNotInSnapshot   = bug("roles-not-in-snapshot", "seed 54", "same-state", "a snapshot contains the keys but not the users")
	BugFirstStepDecides     = bug("first-step-decides", "seed 158", "linearizable", "only the first step of a sequence is checked for permission")
	BugLowerEndDecides      = bug("lower-end-decides", "seed 207", "linearizable", "only the lowest key of a range is checked for permission")
	BugLastAdminGoes        = bug("last-admin-goes", "seed 63", "linearizable", "the last admin can be removed or lose the admin role")

	// The MVCC store and its etcd-style leases.
	BugHeaderAlways           = bug("header-always", "test TestFeatureOff_WritesThePreviousFormat kvstore", "", "a checkpoint uses the two-tree format although the MVCC store is disabled")
	BugSnapshotWithoutRevised = bug("snapshot-without-revised", "test TestSnapshot_AnImportedStoreBehavesLikeItsSource kvstore", "", "a snapshot omits the MVCC store")
	BugRenewalWithoutLease    = bug("renewal-without-lease", "test TestLease_IsNotRenewedWithoutTheReadLease kvstore", "", "a master responds to keep-alives without holding the master lease")
	BugRenewalUnlogged        = bug("renewal-unlogged", "test TestLease_NeverEndsWithinItsLengthAfterAKeepAlive kvstore", "", "lease renewals are never logged, so a new master treats the lease as never renewed")
	BugRenewalBesideExpire    = bug("renewal-beside-expire", "test TestLease_AKeepAliveWaitsForTheExpireThatIsInFlight kvstore", "", "a keep-alive succeeds while the Expire update for its lease is in flight")
	BugDeadlineInherited      = bug("deadline-inherited", "test TestLease_NeverEndsWithinItsLengthAfterAKeepAlive kvstore", "", "a new master uses the lease deadlines that it computed as a follower")
	BugLateExpireCounts       = bug("late-expire-counts", "test TestMVCC_AnEarlierMastersUpdateIsVoid kvstore", "", "an Expire update takes effect although it follows the barrier of a later master")
	BugExpireByNumber         = bug("expire-by-number", "test TestMVCC_AnExpireSparesALaterLeaseWithTheSameID kvstore", "", "an Expire update revokes a newer lease that has reused the same ID")
	BugFirstTickCounts        = bug("first-tick-counts", "test TestLease_NeverRenewedIsNotShortenedByANewMaster kvstore", "", "a Tick immediately after a grant shortens the lease by a full second")
	BugNewMasterTicks         = bug("new-master-ticks", "seed 200000000000001", "client-leases", "a new master advances the lease clock at once, so leases that are never renewed expire early")
	BugExpiryLostAtHandOver   = bug("expiry-lost-at-handover", "test TestLease_ThatIsOverdueOnTheNewMasterStillExpires kvstore", "", "a lease that is already overdue when a new master takes over never expires")
	BugChangeExtends          = bug("change-extends", "test TestLease_GetsItsFullTTLAtANewMasterOnlyIfItWasRenewed kvstore", "", "each new master resets the full TTL of a lease that was never renewed")
	BugExpireAllAtOnce        = bug("expire-all-at-once", "test TestLease_ManyEndInBoundedStepsAndOtherUpdatesPass kvstore", "", "a single Expire update deletes an unbounded number of keys")

	// User functions.
	BugCallsBeforeVersion     = bug("calls-before-version", "test TestReplica_AnUpdateWaitsForItsVersion core/replica", "", "a user function call is logged while some nodes run a version that cannot execute it")
	BugCallUnchecked          = bug("call-unchecked", "scenario function-rolled-in", "", "a user function call is logged although a connected node lacks the function")
	BugUnheardIsAbsent        = bug("unheard-is-absent", "scenario function-new-master", "", "a new master logs a call before it has learned which functions its voters have")
	BugMissingFunctionSkipped = bug("missing-function-skipped", "scenario function-missed", "", "a node that lacks the function of a chosen call returns an error instead of stopping at that call")

	// Watches on the native key space.
	BugSnapshotUntold     = bug("snapshot-untold", "seed 54", "told-once", "watchers miss the changes that arrive in a snapshot")
	BugToldTwice          = bug("told-twice", "seed 2", "told-once", "a watch that resumes on another node repeats the last instance that it delivered")
	BugRefusedTold        = bug("refused-told", "seed 18", "told-once", "a failed test-and-set is reported to watchers as a change")
	BugFunctionsUntold    = bug("functions-untold", "seed 214", "told-once", "writes by user functions are not reported to watchers")
	BugWatchWithoutMaster = bug("watch-without-master", "scenario watcher-moves", "", "a node that has lost contact with the master keeps serving its watchers")

	// MVCC revisions, historical reads, watches and locks.
	BugNoopCounts          = bug("noop-counts", "seed 110000000000001", "revised-answers", "a delete that matches no key increments the revision")
	BugBatchSharesRevision = bug("batch-shares-revision", "seed 110000000000001", "revised-answers", "every update in a batch starts from the revision that preceded the batch")
	BugRunSkipped          = bug("run-skipped", "seed 110000000000002", "revised-answers", "a historical read skips the block of history that contains its revision")
	BugOldReadSeesNew      = bug("old-read-sees-new", "seed 110000000000001", "revised-answers", "a historical read returns keys that were written at later revisions")
	BugCountFromNow        = bug("count-from-now", "seed 110000000000001", "revised-answers", "a page at a past revision reports the present number of keys")
	BugLinkToOwnWrite      = bug("link-to-own-write", "seed 110000000000016", "revised-answers", "the history takes an old value from the last checkpoint although the memtable has a newer one")
	BugMovedValueFreed     = bug("moved-value-freed", "seed 110000000000002", "exact-recovery", "a checkpoint frees a value that it has moved to the history")
	BugRelocationUnlinked  = bug("relocation-unlinked", "seed 110000000000002", "exact-recovery", "a leaf still refers to the old pack after its value has been relocated")
	BugBoundaryDropped     = bug("boundary-dropped", "seed 110000000000004", "revised-events", "a compaction drops the events of the compaction revision itself")
	BugResumeSkipsOne      = bug("resume-skips-one", "seed 110000000000004", "revised-events", "a watch starts one revision too late")
	BugRevisionSplit       = bug("revision-split", "seed 110000000000002", "revised-events", "a batch of watch events ends in the middle of a revision")
	BugPreviousFromNow     = bug("previous-from-now", "seed 110000000000002", "revised-events", "a watch event reports the key's current value as its previous value")
	BugProgressFromStore   = bug("progress-from-store", "seed 110000000000002", "revised-events", "a progress notification reports the store's revision while earlier events are still undelivered")
	BugFutureWatchEarly    = bug("future-watch-early", "seed 110000000000001", "revised-events", "a watch on a future revision starts immediately")
	BugOpenWatchSleeps     = bug("open-watch-sleeps", "seed 110000000000010", "revised-events", "the watcher index treats an unbounded key range as bounded")
	BugFenceReadsOldView   = bug("fence-reads-old-view", "seed 110000000000002", "fence-holds", "a comparison of create revisions also succeeds if it was true at an earlier revision")
	BugTokenFromVersion    = bug("token-from-version", "seed 110000000000002", "fence-holds", "a key's create revision is set to its version")
	BugReadIndexApplied    = bug("read-index-applied", "seed 110000000000004", "fresh-reads", "a read index covers only the master's applied index, although a follower may have applied more")
	BugEmptyLeaseShared    = bug("empty-lease-shared", "seed 140000000000002", "revised-answers", "any user may use another user's lease while it has no keys")
	BugOneKeySuffices      = bug("one-key-suffices", "test TestOwners_DecideWhoMayUseALease kvstore", "", "write access to one key of another user's lease suffices to use the lease")
	BugRunByCheckpoint     = bug("run-by-checkpoint", "seed 110000000000001", "same-state", "a node closes the open block of history early while it writes a checkpoint")
	BugQueuePerWatcher     = bug("queue-per-watcher", "test TestWatch_ASlowConsumerHasNoQueueAndDoesNotBlockUpdates realnet/etcd", "", "events for a slow watch stream are queued without a limit")
	BugReaderHoldsApply    = bug("reader-holds-apply", "test TestWatch_ASlowConsumerHasNoQueueAndDoesNotBlockUpdates realnet/etcd", "", "a watch stream sends while holding a lock that the node needs to publish new state")

	// Time in the log.
	BugOwnClockBelieved = bug("own-clock-believed", "scenario clock-jump", "log-time", "the master stamps entries with its own wall clock")

	// Continuous backup.
	BugAppendUnchecked      = bug("append-unchecked", "seed 160000000000001", "archive-restores", "a master appends to the archive without checking that its end is part of the master's history")
	BugNeededSegmentExpires = bug("needed-segment-expires", "seed 160000000000005", "archive-retains", "the retention deletes a segment that the oldest remaining backup needs")
	BugExpiryByWallTime     = bug("expiry-by-wall-time", "seed 160000000000032", "archive-retains", "the retention measures the age of a backup by its stamp, so a jump of the clocks expires it")
	BugOnlyMasterHoldsLog   = bug("only-master-holds-log", "seed 107", "archive-continues", "followers remove entries that are not archived yet")

	// Admission control.
	BugFIFOQueue          = bug("fifo-queue", "test TestQueue_ClientsShareTheMasterEqually core/replica", "", "waiting requests are served in order of arrival, whichever client sent them")
	BugExpensiveUnbounded = bug("expensive-unbounded", "test TestQueue_ExpensiveUpdatesDoNotHoldUpOthers core/replica", "", "the master proposes any number of potentially expensive updates at a time")
	BugWorkNotCharged     = bug("work-not-charged", "test TestQueue_WorkWithoutAPauseIsChargedToo core/replica", "", "the measured work of an update does not delay its client's next turn")
	BugLargeClaimPassed   = bug("large-claim-passed", "test TestController_SeededOverload core/admission", "", "claims that fit are granted while a larger claim waits for memory, so that claim starves")
	BugCostlyUnpriced     = bug("costly-unpriced", "seed 230000000000001", "fair-turns", "the master ignores the estimated work of an update")
	BugKeepAliveWaits     = bug("keep-alive-waits", "seed 230000000000001", "fair-turns", "a keep-alive waits until the master has applied all chosen updates")
	BugRevokeOverlooked   = bug("revoke-overlooked", "seed 230000000000006", "client-leases", "a keep-alive does not wait for a revocation that a follower has acknowledged")
	BugMasterNeverSheds   = bug("master-never-sheds", "seed 230000000000002", "early-rejection", "the master keeps updates in its queue beyond their deadlines")
	BugBurstShed          = bug("burst-shed", "seed 230000000000002", "early-rejection", "a burst is refused as early as a lasting overload")
	BugSentRefused        = bug("sent-refused", "seed 230000000000002", "exactly-once", "the origin refuses an update that it has sent, when its deadline is near")
	BugLagIgnored         = bug("lag-ignored", "seed 230000000000002", "flow-control", "the master does not slow down for a follower that lags")
	BugNoFloor            = bug("no-floor", "seed 230000000000008", "flow-control", "the master admits no bulk update while a follower lags")
	BugBehindServes       = bug("behind-serves", "seed 230000000000008", "flow-control", "a follower that is far behind holds updates instead of refusing them")
	BugLagFromCommit      = bug("lag-from-commit", "seed 230000000000008", "flow-control", "a follower measures its lag against the commit index, so a costly update makes it refuse requests")

	// The client ports, the peer transport and the event loop, which only the whole-server simulation runs.
	BugResumeAfterCatchUp        = bug("resume-after-catch-up", "server", "", "a node that has not reached the start revision of a watch catches up first, and then starts the watch at its new revision")
	BugProgressOvertakes         = bug("progress-overtakes", "server", "", "a progress request is answered immediately with the node's revision, although earlier events have not been sent")
	BugCompactedDeleteDropped    = bug("compacted-delete-dropped", "server", "", "a watch that starts at the compacted revision omits the delete events of that revision")
	BugBusyRegistryDropsSignal   = bug("busy-registry-drops-signal", "server", "", "the registry of watchers ignores an instance that is applied while it handles the previous one or pauses after it")
	BugLaterPagesUnpinned        = bug("later-pages-unpinned", "server", "", "the later pages of a RangeStream are read at the latest revision instead of that of the first page")
	BugKeepAliveWithoutMaster    = bug("keep-alive-without-master", "server", "", "a node that has lost contact with the master acknowledges keep-alives from its own state")
	BugAuthorizedBeforeReadIndex = bug("authorized-before-read-index", "server", "", "a linearizable read is authorized with the roles that the node had before it caught up with the read index")
	BugReadJoinsEarlierRead      = bug("read-joins-earlier-read", "server", "", "a linearizable read uses the read index of a read that was already in flight when it arrived")
	BugUnknownOutcomeRedirected  = bug("unknown-outcome-redirected", "server", "", "a native update with an unknown outcome is reported as not executed, so the client repeats it on the next master")
	BugFirstPollSkipsBacklog     = bug("first-poll-skips-backlog", "server", "", "a resumed native watch treats the instances before its subscription as having no changes")
	BugPeerReaderLeaks           = bug("peer-reader-leaks", "server", "", "the goroutine that reads an outgoing peer connection blocks forever if the writer detects the failure first")
	BugWritingFlagSurvives       = bug("writing-flag-survives", "server", "", "after a peer connection breaks during a write, the writer of the next connection is never woken")
	BugResponsesForOnePort       = bug("responses-for-one-port", "server", "", "the event loop drops the responses for the native port from a batch that starts with a response for another port")
	BugProcessIDFromName         = bug("process-id-from-name", "server", "", "a restarted node reuses its process ID, so the master takes its forwarded updates for duplicates")
	BugRejoinWithoutMajority     = bug("rejoin-without-majority", "server", "", "a node gives up its unreadable files once a master responds, although the lease of that master may depend on them")

	// Determinism of the simulator.
	BugMapRange = bug("map-range", "fuzz smoke:1 --seeds 20 --again 1 --out=", "deterministic", "the simulator processes a node's inputs in map iteration order")

	// Real bugs that have been fixed, reintroduced as regression tests.
	BugInstallsWhileStanding = bug("installs-while-standing", "schedule", "no-panic", "a node that starts to install a snapshot does not withdraw from its election")
	BugLearnerRests          = bug("learner-rests", "test TestSnapshot_ALearnerFetchesTheEntriesAfterIt", "", "a learner stops fetching entries after it has installed a snapshot")
	BugLengthUnchecked       = bug("length-unchecked", "schedule", "liveness", "the length in a frame header is trusted without verifying its checksum")
	BugMovedIsGone           = bug("moved-is-gone", "test TestInstall_AReadOfEntriesThatHaveMovedIsRepeated core/replica", "", "a node discards its state if it reads its log while a snapshot installation recreates the log")
	BugHeaderOverwritten     = bug("header-overwritten", "seed 233", "exact-recovery", "a segment that is rewritten during recovery gets a header that lists the wrong records for the preceding batch")
	BugFlightByCount         = bug("flight-by-count", "schedule", "bounded-resources", "undecided values are limited only by count, not by size, so promises can become too large to send")
	BugKeyByBeginning        = bug("key-by-beginning", "schedule", "same-state", "a key of exactly the maximum inline length is confused with a longer key that has it as a prefix")
	BugQueueWaitsOn          = bug("queue-waits-on", "schedule", "answer-in-time", "an update waits without a timeout for a slow pipeline")
	BugStopWaitsOn           = bug("stop-waits-on", "schedule", "no-work-left", "after a failed leadership transfer, a shutdown stalls until the next unrelated event")
	BugMetaReadOnce          = bug("meta-read-once", "test TestOpen_SurvivesOneMisdirectedRead kvstore/tree", "", "recovery picks the checkpoint from a single read of the meta pages, so a discarded checkpoint can reappear")
	BugVacuumStopsEarly      = bug("vacuum-stops-early", "schedule", "bounded-resources", "a vacuum stops before the store file can be truncated")
	BugPrepareQueued         = bug("prepare-queued", "schedule", "bounded-backlog", "a candidate with a slow disk queues another Prepare on every retry")
	BugAllAwaitSnapshots     = bug("all-await-snapshots", "scenario short-frames", "", "a node that waits for a snapshot from an unresponsive peer does not campaign, even if there is no master")
	BugMostChosenAsked       = bug("most-chosen-asked", "test TestRebuild_AsksAllInTurn", "", "a node that rebuilds its store never requests a snapshot from peers with a lower commit index than its own")
	BugNeverGivesWay         = bug("never-gives-way", "schedule", "liveness", "a master that cannot send chosen entries to its followers does not step down, although their logs contain those entries")
	BugReadersGoBack         = bug("readers-go-back", "schedule", "linearizable", "local reads return an older state after a snapshot replaces a diverged store")
)

// restartedGrantors is a run in which voters restart while their master is cut off. With random options, the
// other voters too rarely elect a new master before its lease ends.
const restartedGrantors = "run --go-on 180000000000005 --options faults=forget+isolate-master+master-link,nodes=3"
