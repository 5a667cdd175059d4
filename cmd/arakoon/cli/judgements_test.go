package cli

// judgements has a verdict for every name of testdata/arakoon_names.txt, by kind. What the program's own tables
// refuse needs none: the page takes the reason from there.
var judgements = map[string][]judgement{
	"option": {
		{"global.cluster", safer,
			"a node that all files add gets a vote (TestManaged_GrowsByItsFiles); taking one away needs `arakoon member remove`, since " +
				"files that differ could make two majorities. A first start waits for all voters, so that empty disks found no second cluster"},
		{"global.cluster_id global.lease_period node.ip node.client_port node.messaging_port node.home node.log_dir node.log_level " +
			"node.log_sinks", same,
			"TestLoadReadsAServersFile"},
		{"global.master", same, "TestForced_OnlyThatNodeCampaigns"},
		{"global.preferred_master global.preferred_masters", same, "TestWhoMayLead, TestPreferred_TakesMastershipWhenItHasBeenReadyForAWhile"},
		{"global.readonly", same, "TestReadOnly_RefusesUpdatesAndAnswersEveryRead"},
		{"global.quorum", safer, "a majority rules; a smaller quorum would allow two histories"},
		{"global.tlog_max_entries global.tlog_max_size", same, "TestRollsBySizeAndByEntries; other defaults"},
		{"global.__tainted_max_value_size", same, "TestManaged_ADetachedNodeWithALowerLimitAndNoNursery; it can only be lowered"},
		{"global.tls_ca_cert global.tls_service global.tls_service_validate_peer global.tls_cert global.tls_key", same, "TestOptionsOfTLS"},
		{"global.tls_version global.tls_cipher_list", safer, "TLS 1.2 and sound ciphers, unless the file asks for 1.0 or 1.1 for old clients"},
		{"node.tls_cert node.tls_key", safer,
			"the certificate must have the node's name, or any node could speak for another; `arakoon tls issue` makes one"},
		{"node.tlog_dir node.tlx_dir node.tlf_dir", same, "TestStoreAndLogOptions, TestServer_KeepsLogArchiveAndStoreApart"},
		{"node.head_dir node.learner node.witness node.head_copy_throttling", same, "TestManaged_Maintenance"},
		{"node.log_config node.crash_log_sinks node.reporting", same, "TestManaged_SignalsAndLogs"},
		{"log.client_protocol log.paxos log.tcp_messaging log.tlog_map log.server", same, "TestLog_ComponentsHaveLevelsOfTheirOwn"},
		{"node.disable_tlog_compression", same, "TestStoreAndLogOptions"},
		{"node.tlog_compression", safer, "`snappy` and `bz2` both give `NNN.tlx`, in which every block has a checksum; there are no `.tlf` files"},
		{"node.fsync node.fsync_interval node.fsync_entries node.__tainted_fsync_tlog_dir", safer,
			"everything is synced before it is acknowledged: a node that forgets a vote can lose an update"},
		{"node.targets node.wrapper", same, "TestTableOfOptions; no server reads it"},
	},
	"url": {
		{"file:", same, "TestLocations"},
		{"console:", same, "TestLog_ComponentsHaveLevelsOfTheirOwn"},
		{"etcd: arakoon:", refused, "a node must be able to start while other services are down; write the value to a file"},
		{"redis:", refused, "skipped with a warning; let a log shipper read the file or the console"},
	},
	"verb": {
		{"-config -help --help -start --set --set-raw --get --get-raw --delete --delete-prefix --nop --prefix -max_results " +
			"--range-entries -left -right --rev-range-entries --n-values --who-master --expect-progress-possible --node-state " +
			"--node-version --ping --version", same,
			"TestScripts"},
		{"--user-function -value", same, "TestParseArakoonGoesFromLeftToRight, TestScripts; [functions are written in Go](functions.md)"},
		{"--statistics", same, "TestManaged_SignalsAndLogs; one line for each field"},
		{"--node -autofix", same, "TestManaged_SignalsAndLogs"},
		{"-daemonize", same, "TestManaged_ADetachedNodeWithALowerLimitAndNoNursery"},
		{"-catchup-only -source-node", same, "TestManaged_GrowsByItsFiles"},
		{"-tls-ca-cert -tls-cert -tls-key", same, "TestParseArakoonTurnsTLSOn"},
		{"-tls-version", safer, "the lowest version to speak, and 1.2 unless it is given"},
		{"--benchmark -max_n -key_size -value_size -tx_size -n_clients -scenario --dump-store -dump-values --inspect-store " +
			"--collapse-local", same,
			"TestManaged_ToolsOnTheFilesOfAStoppedNode"},
		{"--dump-tlog", same, "TestManaged_ToolsOnTheFilesOfAStoppedNode; entries without an update are printed as `NOP`"},
		{"--collapse-remote --verify-db", same, "TestManaged_Maintenance"},
		{"--backup-db --optimize-db --defrag-db --copy-db-to-head", same,
			"TestManaged_Maintenance; a master that is the only node with data doesn't refuse it"},
		{"--drop-master", same, "TestService_DropMasterThroughTheClient, TestReplica_DropMasterIsAnsweredWhenTheNextMasterServes"},
		{"--truncate-tlog --mark-tlog --unsafe-close-tlog", safer,
			"it checks the file and changes nothing: every start cuts a torn end and needs no marker, and to cut more would forget votes"},
		{"--strip-tlog", safer, "there are no markers, so it fails as Arakoon does without one"},
		{"--dev-set-store", safer, "it sets the key, and no node starts from that file afterwards: it would serve what no other node has"},
		{"--inject-as-head", safer,
			"outputs, codes and `head.db` are Arakoon's (TestManaged_Maintenance). But the log is shortened by the node's own checkpoint, " +
				"and no node starts from a backup: it lacks the users, and may have been edited. A witness keeps its own file"},
		{"--force --inplace", same, "TestManaged_Maintenance"},
		{"--inspect-cluster", safer,
			"it saves and dumps the stores that the nodes serve, in place of replaying their logs, and prints the `diff` commands " +
				"(TestManaged_Maintenance); under load it says that they are of different instances"},
	},
	"signal": {
		{"SIGTERM SIGUSR1 SIGUSR2", same, "TestManaged_SignalsAndLogs"},
		{"SIGINT", same, "TestStop_EndsWhenItMust, TestScripts; during a stop it cuts that short"},
		{"SIGPIPE", same, "TestANodeOutlivesItsOutputs"},
		{"SIGHUP", safer, "as SIGUSR1: a closed terminal doesn't end a node"},
	},
	"exit": {
		{"0 2 43 44 45 46 47 50 66", same, "TestScripts"},
		{"1", same, "TestManaged_ToolsOnTheFilesOfAStoppedNode"},
		{"3 4 255", same, "TestManaged_Maintenance"},
		{"40", safer, "a log that is older than its store is replaced, and the node gets its vote anew; where that can't be, the code is 50"},
		{"41", safer, "the node starts, serves nothing, and gets a snapshot from another"},
		{"42 48", safer, "the node starts: what is torn at the end of the log was never acknowledged"},
		{"49", safer, "only where a damaged log can't be repaired from the other nodes"},
	},
	"command": {
		{"PING WHO_MASTER EXISTS GET SET DELETE RANGE PREFIX_KEYS TEST_AND_SET RANGE_ENTRIES MULTI_GET USER_FUNCTION ASSERT " +
			"GET_KEY_COUNT CONFIRM REV_RANGE_ENTRIES DELETE_PREFIX VERSION ASSERT_EXISTS MULTI_GET_OPTION REPLACE NOP FLUSH_STORE GET_TXID " +
			"STATISTICS", same,
			"TestRecordedTraffic"},
		{"SEQUENCE SYNCED_SEQUENCE", safer,
			"as recorded (TestRecordedTraffic), but one that fails leaves no trace, and none can stop a node or name a master"},
		{"EXPECT_PROGRESS_POSSIBLE", same, "TestProgress_EndsWithTheSecondUnansweredHeartbeat"},
		{"CURRENT_STATE", same, "TestManaged_Maintenance, TestManaged_AFirstStartWithoutAVoter"},
		{"COLLAPSE_TLOGS", safer,
			"as Arakoon's (TestManaged_Maintenance), but a second collapse joins the first, and `head.db` is left out where it would fill " +
				"the disk"},
		{"GET_DB OPT_DB DEFRAG_DB COPY_DB_TO_HEAD", same, "TestManaged_Maintenance; a master that is the only node with data doesn't refuse it"},
		{"DROP_MASTER", same,
			"TestReplica_DropMasterIsAnsweredWhenTheNextMasterServes, TestWantsToLead_AsSoonAsMaintenanceHasEnded; a preferred node also " +
				"comes back without maintenance"},
		{"GET_NURSERY_CFG GET_ROUTING GET_INTERVAL", same, "TestManaged_ADetachedNodeWithALowerLimitAndNoNursery; as a server without a nursery"},
		{"USER_HOOK", refused, "a hook of a plug-in is \"not found\"; write a [user function](functions.md)"},
	},
	"statistic": {
		{"start last avg_set_size avg_get_size avg_range_size avg_range_entries_size avg_prefix_size avg_del_prefix_size set_info " +
			"get_info del_info seq_info mget_info tas_info replace_info range_info range_entries_info rev_range_entries_info prefix_info " +
			"delete_prefix_info op_info mem_allocated mem_maxrss", same,
			"TestManaged_SignalsAndLogs, TestService_StatisticsCount"},
		{"avg_rev_range_entries_size mget_option_info", same, "TestManaged_SignalsAndLogs; it begins anew with the others"},
		{"harvest_stats", same, "TestManaged_SignalsAndLogs; of the batches that this node proposed, with their mean as `min` and `max`"},
		{"mem_minor_collections mem_major_collections mem_compactions", same,
			"TestManaged_SignalsAndLogs; Go's collections, the forced ones, and 0"},
		{"node_is", same, "TestReplica_TheMasterKnowsHowFarAllNodesAre, TestManaged_Maintenance"},
	},
	"system": {
		{"test_start_stop_single_node_forced test_start_stop_three_nodes_forced test_start_stop_wrapper test_close_on_sigterm " +
			"test_log_rotation test_272 test_statistics test_autofix_missing_marker CmdTools.testStart CmdTools.testStop " +
			"CmdTools.testRestart CmdTools.testStartOne CmdTools.testStopOne CmdTools.testGetStatus CmdTools.testGetStatusOne " +
			"CmdTools.testRestartOne", done,
			"TestManaged_SignalsAndLogs"},
		{"test_autofix_unexpected_end", done, "TestPowerLossLosesNothing"},
		{"test_max_value_size_tinkering", done, "TestManaged_ADetachedNodeWithALowerLimitAndNoNursery"},
		{"test_single_client_100_set_get_and_deletes test_range test_reverse_range_entries test_large_value test_range_entries " +
			"test_range_0 test_aSSert_scenario_1 test_aSSert_scenario_2 test_aSSert_scenario_3 test_aSSert_sequences " +
			"test_aSSert_exists_scenario_1 test_aSSert_exists_scenario_2 test_aSSert_exists_scenario_3 test_aSSert_exists_sequences " +
			"test_assert_range test_prefix test_test_and_set test_replace test_nop test_consistency test_get_version " +
			"test_delete_non_existing test_delete_non_existing_sequence test_sequence test_get_key_count test_delete_prefix " +
			"test_delete_prefix_sequence test_multi_get test_multi_get_option test_rev_range_entries_arakoon368 test_harvest_limited", done,
			"TestRecordedTraffic"},
		{"test_drop_master_singleton test_daemon_version", done, "TestScripts"},
		{"test_get_key_count_on_slave", done, "TestService_NotTheMaster"},
		{"test_ipv6", done, "TestManaged_OverIPv6"},
		{"test_deploy_1_to_2 test_deploy_2_to_3 test_sso_deployment test_catchup_only test_catchup_only2 test_catchup_mixed_config", done,
			"TestManaged_GrowsByItsFiles, TestListed_ANodeVotesOnceAllFilesListIt"},
		{"test_who_master_fixed test_current_state test_get_storage_utilization test_download_db test_remote_collapse_client " +
			"test_copy_db_to_head test_learner test_db_optimize test_db_optimize_witness_node test_db_defrag test_db_defrag_witness_node " +
			"test_inject_as_head test_inject_as_head_witness_node test_inplace_inject_as_head test_inject_as_head_failure " +
			"test_inject_as_head_current_corrupt test_243 test_fsync", done,
			"TestManaged_Maintenance"},
		{"test_inspect", done,
			"TestManaged_Maintenance, TestManaged_ToolsOnTheFilesOfAStoppedNode. An edited `head.db` shows as no difference: no node uses " +
				"it"},
		{"test_who_master test_client_when_master_dies test_master_reelect test_3_nodes_stop_all_start_slaves " +
			"test_3_node_stop_master_slaves_restart test_restart_single_slave_short test_restart_single_slave_short_2 " +
			"test_delete_non_existing_with_catchup test_single_client_100000_sets test_20_clients_1000_sets test_tlog_rollover " +
			"test_large_tlog_collection_restart", done,
			"TestServer_ElectsWritesLosesItsMasterAndCatchesUp"},
		{"test_shaky_slave test_fat_shaky_slave test_shaky_cluster test_restart_master_long test_restart_single_slave_long " +
			"test_restart_single_slave_long_2 test_remote_collapse_under_load test_collapse_during_catchup " +
			"test_large_catchup_while_running test_catchup_rollover_on_size test_issue_93 test_block_single_slave_ports_loop " +
			"test_block_master_ports test_drop_master_with_load _test_drop_master_with_load_", done,
			"TestScenarios, and the runs of the simulator: restarts, cut links, lost disks, collapses and hand-overs under load"},
		{"test_expect_progress_fixed_master test_missed_accept", done,
			"TestServer_NoQuorumNoService, TestProgress_EndsWithTheSecondUnansweredHeartbeat"},
		{"test_download_db_dead_master test_download_db_with_load", done, "TestBackups_ASlowClientHoldsUpNobody, TestBackup_IsAStoreOfItsOwn"},
		{"test_drop_master test_drop_master_witness_slave", done,
			"TestReplica_DropMasterIsAnsweredWhenTheNextMasterServes, TestReplica_DropMasterStepsDownThoughNobodyTakesOver"},
		{"test_preferred_master test_preferred_masters", done,
			"TestWantsToLead_AsSoonAsMaintenanceHasEnded, TestPreferred_TwoOfThemDoNotTakeItFromEachOther"},
		{"test_read_only", done, "TestReadOnly_RefusesUpdatesAndAnswersEveryRead"},
		{"test_disable_tlog_compression", done, "TestStoreAndLogOptions, TestRollsBySizeAndByEntries"},
		{"test_sabotage test_missing_tlog", done, "TestRefusals; the files are numbered otherwise"},
		{"ssl.test_reject_invalid_server_cert", done, "TestTLS_OnlyItsOwnCertificateSpeaksForANode"},
		{"ssl.test_python_client", done, "TestTLS_OldClientsConnectOnlyWhereTheFileSaysSo"},
		{"test_start_arakoon383 test_tls_ca_cert test_tls_service test_tls_service_validate_peer test_tls_certificate " +
			"_test_gather_evidence ssl.test_cert CmdTools.testStartOneUnkown CmdTools.testStopOneUnknown CmdTools.testGetStatusOneUnknown " +
			"CmdTools.testRestartOneUnknown Config.testAddNode Config.testAddNodeInvalidName Config.testAddNodeInvalidLogLevel " +
			"Config.testAddNodeMultipleIps Config.testAddNodeDuplicateName Config.testRemoveNode Config.testRemoveUnknownNode " +
			"Config.testForceMaster Config.testForceUnknownMaster Config.testPreferredMaster Config.testPreferredMastersNoMaster " +
			"Config.testPreferredMastersForcedMaster Config.testPreferredMastersPreferredMaster Config.testUnsetPreferredMaster " +
			"Config.testSetQuorum Config.testReadOnly Config.testSetIllegalQuorum Config.testGetClientConfig " +
			"Config.testGetClientConfigMultipleIPs Config.testWrapper Config.testListNodes Config.testGetNodeConfig " +
			"Config.testGetNodeConfigUnknownNode Config.testCreateDirs Config.testRemoveDirs Config.testAddLocalNode " +
			"Config.testAddLocalNodeUnknownNode Config.testAddLocalNodeDuplicateNode Config.testRemoveLocalNode Config.testListLocalNodes " +
			"Config.testNameDiffersFromId", noServer,
			"they test the management library, or openssl"},
		{"test_remote_collapse test_remote_collapse_witness_node test_local_collapse test_local_collapse_witness_node " +
			"test_copy_db_to_head2 test_catchup_while_collapsing test_is_progress_possible test_is_progress_possible_witness_node " +
			"test_catchup_exercises", notWanted,
			"their last part, which wipes one of two nodes: with two voters a lost disk is a lost majority. The survivor can't tell it " +
				"from a disk that isn't mounted and comes back, so it doesn't decide alone; a third voter, which may be a witness, makes this " +
				"heal by itself (TestManaged_Maintenance does it so)"},
		{"ssl.test_inter_node_communication ssl.test_reconnection", notWanted,
			"they found a cluster while a voter has never been up; that takes `--bootstrap-without` " +
				"(TestManaged_AFirstStartWithoutAVoter), or empty disks could found a second one"},
		{"test_expand_shrink_cluster", notWanted, "its last part: files take no vote away, `arakoon member remove` does"},
		{"test_marker_presence_required", notWanted, "a node needs no close marker, and starts after a crash without help"},
		{"test_issue125", notWanted,
			"a node whose newest log files are gone has forgotten votes, and must not go on as if it had none; with empty directories it " +
				"starts from `head.db`"},
		{"test_3_nodes_2_slaves_down", notWanted, "an update without a majority gets an error within three lease periods, and no silence"},
		{"test_disk_full_on_slave", notWanted, "a node with a full disk stays up, and goes on when there is space"},
		{"test_concurrent_collapse_fails", notWanted, "a second collapse joins the first (TestReplica_CollapsesThatAreOrderedTogetherRunOnce)"},
		{"test_mixed_tlog_formats", notWanted, "there is one format of compressed files"},
		{"test_redis_logging testEtcdUsage", notWanted, "a node depends on no other service"},
		{"test_client_lib", notWanted, "it builds the OCaml client library"},
	},
}
