package cli

// compatibilityEntries classifies every name in testdata/arakoon_names.txt, by kind. Names that the
// program's own option tables reject need no entry, because the page takes the reason from those
// tables.
var compatibilityEntries = map[string][]compatibilityEntry{
	"option": {
		{"global.cluster", safer,
			"A node becomes a voter once all configuration files list it (TestManaged_NodesAreAddedThroughTheConfigurationFile). Removing a voter requires `arakoon member remove`, because " +
				"differing files could create two majorities. Bootstrap waits for all voters, so that empty disks cannot form a second cluster"},
		{"global.lease_period", same,
			"TestLeasePeriodDefaultsToFastOnlyWithAnEtcdPort. The default remains 10 s, unless a node has an `etcd_port`, which makes it 750 ms"},
		{"global.cluster_id node.ip node.client_port node.messaging_port node.home node.log_dir node.log_level " +
			"node.log_sinks", same,
			"TestLoadReadsAServersFile"},
		{"global.master", same, "TestForced_OnlyThatNodeCampaigns"},
		{"global.preferred_master global.preferred_masters", same, "TestWhoMayLead, TestPreferred_TakesMastershipWhenItHasBeenReadyForAWhile"},
		{"global.readonly", same, "TestReadOnly_RefusesUpdatesAndServesEveryRead"},
		{"global.quorum", safer, "The quorum is always a majority, because a smaller quorum would allow the log to diverge"},
		{"global.tlog_max_entries global.tlog_max_size", same, "TestRollsBySizeAndByEntries. The defaults differ"},
		{"global.__tainted_max_value_size", same, "TestManaged_ADaemonizedNodeAppliesItsValueLimitAndRefusesNurseryCommands. The limit can only be lowered"},
		{"global.tls_ca_cert global.tls_service global.tls_service_validate_peer global.tls_cert global.tls_key", same, "TestOptionsOfTLS"},
		{"global.tls_version global.tls_cipher_list", safer, "At least TLS 1.2 with secure ciphers is used, unless the configuration enables 1.0 or 1.1 for old clients"},
		{"node.tls_cert node.tls_key", safer,
			"The certificate must contain the node's name, so that one node cannot impersonate another. Create it with `arakoon tls issue`"},
		{"node.tlog_dir node.tlx_dir node.tlf_dir", same, "TestStoreAndLogOptions, TestServer_KeepsLogArchiveAndStoreApart"},
		{"node.head_dir node.learner node.witness node.head_copy_throttling", same, "TestManaged_Maintenance"},
		{"node.log_config node.crash_log_sinks node.reporting", same, "TestManaged_SignalsAndLogs"},
		{"log.client_protocol log.paxos log.tcp_messaging log.tlog_map log.server", same, "TestLog_ComponentsHaveLevelsOfTheirOwn"},
		{"node.disable_tlog_compression", same, "TestStoreAndLogOptions"},
		{"node.tlog_compression", safer, "Both `snappy` and `bz2` produce `NNN.tlx` files with a checksum for every block. There are no `.tlf` files"},
		{"node.fsync node.fsync_interval node.fsync_entries node.__tainted_fsync_tlog_dir", safer,
			"Every write is synced before it is acknowledged, because a node that forgets a vote can lose an update"},
		{"node.targets node.wrapper", same, "TestTableOfOptions. The server ignores this option in both implementations"},
	},
	"url": {
		{"file:", same, "TestLocations"},
		{"console:", same, "TestLog_ComponentsHaveLevelsOfTheirOwn"},
		{"etcd: arakoon:", refused, "A node must be able to start while other services are down. Write the configuration to a file"},
		{"redis:", refused, "Ignored with a warning. Use a log shipper that reads the log file or the console"},
	},
	"flag": {
		{"-config -help --help -start --set --set-raw --get --get-raw --delete --delete-prefix --nop --prefix -max_results " +
			"--range-entries -left -right --rev-range-entries --n-values --who-master --expect-progress-possible --node-state " +
			"--node-version --ping --version", same,
			"TestScripts"},
		{"--user-function -value", same, "TestParseArakoonGoesFromLeftToRight, TestScripts. [User functions](../guides/user-functions.md) are written in Go"},
		{"--statistics", same, "TestManaged_SignalsAndLogs. Each field is printed on its own line"},
		{"--node -autofix", same, "TestManaged_SignalsAndLogs"},
		{"-daemonize", same, "TestManaged_ADaemonizedNodeAppliesItsValueLimitAndRefusesNurseryCommands"},
		{"-catchup-only -source-node", same, "TestManaged_NodesAreAddedThroughTheConfigurationFile"},
		{"-tls-ca-cert -tls-cert -tls-key", same, "TestParseArakoonTurnsTLSOn"},
		{"-tls-version", safer, "Sets the minimum TLS version, which defaults to 1.2"},
		{"--benchmark -max_n -key_size -value_size -tx_size -n_clients -scenario --dump-store -dump-values --inspect-store " +
			"--collapse-local", same,
			"TestManaged_ToolsOnTheFilesOfAStoppedNode"},
		{"--dump-tlog", same, "TestManaged_ToolsOnTheFilesOfAStoppedNode. Entries without an update, and forwarded batches that an earlier entry of the file has fenced, are printed as `NOP`"},
		{"--collapse-remote --verify-db", same, "TestManaged_Maintenance"},
		{"--backup-db", safer,
			"The file is a store file, as before (TestManaged_Maintenance). The command fails if the node may lack acknowledged writes, unless `--allow-stale` is given. " +
				"A master accepts the request if it is the only node with data"},
		{"--optimize-db --defrag-db --copy-db-to-head", same,
			"TestManaged_Maintenance. A master accepts the request if it is the only node with data"},
		{"--drop-master", same, "TestNative_DropMasterThroughTheClient, TestReplica_DropMasterCompletesWhenTheNextMasterServes"},
		{"--truncate-tlog --mark-tlog --unsafe-close-tlog", safer,
			"Checks the file but does not modify it. A node truncates a torn write at startup and needs no close marker, and truncating more would discard votes"},
		{"--strip-tlog", safer, "Log files have no close markers, so this fails as it does in the OCaml Arakoon for a file without a marker"},
		{"--dev-set-store", safer, "Sets the key, but nodes then refuse to start from the file, because they would serve data that no other node has"},
		{"--inject-as-head", safer,
			"Output, exit codes and `head.db` match the OCaml Arakoon (TestManaged_Maintenance). However, the log is collapsed based on the node's own checkpoint. " +
				"A node never starts from a backup, because a backup lacks the users and may have been edited. A witness keeps its own `head.db`"},
		{"--force --inplace", same, "TestManaged_Maintenance"},
		{"--inspect-cluster", safer,
			"Backs up and dumps the nodes' live stores instead of replaying their logs, and prints the `diff` commands " +
				"(TestManaged_Maintenance). Under load, it warns that the stores are at different instances"},
	},
	"signal": {
		{"SIGTERM SIGUSR1 SIGUSR2", same, "TestManaged_SignalsAndLogs"},
		{"SIGINT", same, "TestStop_ReturnsWhenItsContextIsCancelled, TestScripts. During a shutdown, it skips the remaining optional work"},
		{"SIGPIPE", same, "TestANodeKeepsRunningWhenItsOutputsAreClosed"},
		{"SIGHUP", safer, "Handled like SIGUSR1, so closing the terminal does not stop a node"},
	},
	"exit": {
		{"0 2 43 44 45 46 47 50 66", same, "TestScripts"},
		{"1", same, "TestManaged_ToolsOnTheFilesOfAStoppedNode"},
		{"3 4 255", same, "TestManaged_Maintenance"},
		{"40", safer, "A log that is older than the store is replaced, and the node is readmitted as a voter. If that is not possible, the exit code is 50"},
		{"41", safer, "The node starts, and serves no requests until it has received a snapshot from a peer"},
		{"42 48", safer, "The node starts, because a torn write at the end of the log was never acknowledged"},
		{"49", safer, "Used only if a corrupt log cannot be repaired from the other nodes"},
	},
	"command": {
		{"PING WHO_MASTER EXISTS GET SET DELETE RANGE PREFIX_KEYS TEST_AND_SET RANGE_ENTRIES MULTI_GET USER_FUNCTION ASSERT " +
			"GET_KEY_COUNT CONFIRM REV_RANGE_ENTRIES DELETE_PREFIX VERSION ASSERT_EXISTS MULTI_GET_OPTION REPLACE NOP FLUSH_STORE GET_TXID " +
			"STATISTICS", same,
			"TestRecordedTraffic"},
		{"SEQUENCE SYNCED_SEQUENCE", safer,
			"Matches recorded traffic (TestRecordedTraffic), but a failed sequence has no effect, and a sequence cannot stop a node or set the master"},
		{"EXPECT_PROGRESS_POSSIBLE", same, "TestProgress_EndsWithTheSecondUnacknowledgedHeartbeat"},
		{"CURRENT_STATE", same, "TestManaged_Maintenance, TestManaged_AFirstStartWithoutAVoter"},
		{"COLLAPSE_TLOGS", safer,
			"Matches the OCaml Arakoon (TestManaged_Maintenance), but a concurrent collapse joins the running one, and `head.db` is not written if it would fill " +
				"the disk"},
		{"GET_DB", safer,
			"A node refuses the request if it cannot confirm that it has every acknowledged write (TestBackup_GetDBIsRefusedByANodeWithoutAMaster). " +
				"A master accepts the request if it is the only node with data"},
		{"OPT_DB DEFRAG_DB COPY_DB_TO_HEAD", same, "TestManaged_Maintenance. A master accepts the request if it is the only node with data"},
		{"DROP_MASTER", same,
			"TestReplica_DropMasterCompletesWhenTheNextMasterServes, TestWantsToLead_AsSoonAsMaintenanceHasEnded. A preferred master " +
				"regains leadership even if no maintenance command follows"},
		{"GET_NURSERY_CFG GET_ROUTING GET_INTERVAL", same, "TestManaged_ADaemonizedNodeAppliesItsValueLimitAndRefusesNurseryCommands. Responds like a server that is not part of a nursery"},
		{"USER_HOOK", refused, "Plugin hooks return \"not found\". Write a [user function](../guides/user-functions.md) instead"},
	},
	"statistic": {
		{"start last avg_set_size avg_get_size avg_range_size avg_range_entries_size avg_prefix_size avg_del_prefix_size set_info " +
			"get_info del_info seq_info mget_info tas_info replace_info range_info range_entries_info rev_range_entries_info prefix_info " +
			"delete_prefix_info op_info mem_allocated mem_maxrss", same,
			"TestManaged_SignalsAndLogs, TestServer_StatisticsCount"},
		{"avg_rev_range_entries_size mget_option_info", same, "TestManaged_SignalsAndLogs. This field is reset together with the others"},
		{"harvest_stats", same, "TestManaged_SignalsAndLogs. Covers the batches that this node proposed, and reports their mean as both `min` and `max`"},
		{"mem_minor_collections mem_major_collections mem_compactions", same,
			"TestManaged_SignalsAndLogs. These fields report Go's garbage collections, forced collections, and 0 respectively"},
		{"node_is", same, "TestReplica_TheMasterKnowsTheProgressOfAllNodes, TestManaged_Maintenance"},
	},
	"system": {
		{"test_start_stop_single_node_forced test_start_stop_three_nodes_forced test_start_stop_wrapper test_close_on_sigterm " +
			"test_log_rotation test_272 test_statistics test_autofix_missing_marker CmdTools.testStart CmdTools.testStop " +
			"CmdTools.testRestart CmdTools.testStartOne CmdTools.testStopOne CmdTools.testGetStatus CmdTools.testGetStatusOne " +
			"CmdTools.testRestartOne", done,
			"TestManaged_SignalsAndLogs"},
		{"test_autofix_unexpected_end", done, "TestPowerLossLosesNothing"},
		{"test_max_value_size_tinkering", done, "TestManaged_ADaemonizedNodeAppliesItsValueLimitAndRefusesNurseryCommands"},
		{"test_single_client_100_set_get_and_deletes test_range test_reverse_range_entries test_large_value test_range_entries " +
			"test_range_0 test_aSSert_scenario_1 test_aSSert_scenario_2 test_aSSert_scenario_3 test_aSSert_sequences " +
			"test_aSSert_exists_scenario_1 test_aSSert_exists_scenario_2 test_aSSert_exists_scenario_3 test_aSSert_exists_sequences " +
			"test_assert_range test_prefix test_test_and_set test_replace test_nop test_consistency test_get_version " +
			"test_delete_non_existing test_delete_non_existing_sequence test_sequence test_get_key_count test_delete_prefix " +
			"test_delete_prefix_sequence test_multi_get test_multi_get_option test_rev_range_entries_arakoon368 test_harvest_limited", done,
			"TestRecordedTraffic"},
		{"test_drop_master_singleton test_daemon_version", done, "TestScripts"},
		{"test_get_key_count_on_slave", done, "TestServer_NotTheMaster"},
		{"test_ipv6", done, "TestManaged_OverIPv6"},
		{"test_deploy_1_to_2 test_deploy_2_to_3 test_sso_deployment test_catchup_only test_catchup_only2 test_catchup_mixed_config", done,
			"TestManaged_NodesAreAddedThroughTheConfigurationFile, TestListed_ANodeVotesOnceAllFilesListIt"},
		{"test_who_master_fixed test_current_state test_get_storage_utilization test_download_db test_remote_collapse_client " +
			"test_copy_db_to_head test_learner test_db_optimize test_db_optimize_witness_node test_db_defrag test_db_defrag_witness_node " +
			"test_inject_as_head test_inject_as_head_witness_node test_inplace_inject_as_head test_inject_as_head_failure " +
			"test_inject_as_head_current_corrupt test_243 test_fsync", done,
			"TestManaged_Maintenance"},
		{"test_inspect", done,
			"TestManaged_Maintenance, TestManaged_ToolsOnTheFilesOfAStoppedNode. An edited `head.db` does not show up as a difference, because no node uses " +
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
			"TestScenarios and the simulator, which injects restarts, partitions, disk losses, collapses and leadership transfers under load"},
		{"test_expect_progress_fixed_master test_missed_accept", done,
			"TestServer_NoQuorumNoService, TestProgress_EndsWithTheSecondUnacknowledgedHeartbeat"},
		{"test_download_db_dead_master test_download_db_with_load", done, "TestBackups_ASlowClientHoldsUpNobody, TestBackup_IsACompleteStoreFile"},
		{"test_drop_master test_drop_master_witness_slave", done,
			"TestReplica_DropMasterCompletesWhenTheNextMasterServes, TestReplica_DropMasterStepsDownThoughNobodyTakesOver"},
		{"test_preferred_master test_preferred_masters", done,
			"TestWantsToLead_AsSoonAsMaintenanceHasEnded, TestPreferred_TwoPreferredNodesDoNotTakeMastershipFromEachOther"},
		{"test_read_only", done, "TestReadOnly_RefusesUpdatesAndServesEveryRead"},
		{"test_disable_tlog_compression", done, "TestStoreAndLogOptions, TestRollsBySizeAndByEntries"},
		{"test_sabotage test_missing_tlog", done, "TestRefusals. The log files are numbered differently"},
		{"ssl.test_reject_invalid_server_cert", done, "TestTLS_OnlyItsOwnCertificateAuthenticatesANode"},
		{"ssl.test_python_client", done, "TestTLS_OldClientsConnectOnlyIfConfigured"},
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
			"These tests cover only the management library or OpenSSL"},
		{"test_remote_collapse test_remote_collapse_witness_node test_local_collapse test_local_collapse_witness_node " +
			"test_copy_db_to_head2 test_catchup_while_collapsing test_is_progress_possible test_is_progress_possible_witness_node " +
			"test_catchup_exercises", notWanted,
			"The last step wipes one of two nodes, and with two voters the loss of a disk is the loss of the majority. The remaining node cannot distinguish this " +
				"from a disk that is temporarily unmounted, so it does not continue alone. With a third voter, which may be a witness, the cluster " +
				"recovers automatically (TestManaged_Maintenance)"},
		{"ssl.test_inter_node_communication ssl.test_reconnection", notWanted,
			"These tests bootstrap a cluster while one voter has never started. That requires `--bootstrap-without` " +
				"(TestManaged_AFirstStartWithoutAVoter), because empty disks could otherwise form a second cluster"},
		{"test_expand_shrink_cluster", notWanted, "The last step removes a voter by editing the configuration files, which requires `arakoon member remove` here"},
		{"test_marker_presence_required", notWanted, "A node needs no close marker and restarts after a crash without intervention"},
		{"test_issue125", notWanted,
			"A node that has lost its newest log files has forgotten votes, and must not continue as if it had never cast them. With empty directories, it " +
				"starts from `head.db`"},
		{"test_3_nodes_2_slaves_down", notWanted, "Without a majority, an update fails within three disk timeouts instead of hanging"},
		{"test_disk_full_on_slave", notWanted, "A node with a full disk keeps running and resumes when space is available"},
		{"test_concurrent_collapse_fails", notWanted, "A concurrent collapse joins the running one (TestReplica_ConcurrentCollapseRequestsRunOnce)"},
		{"test_mixed_tlog_formats", notWanted, "There is only one format for compressed log files"},
		{"test_redis_logging testEtcdUsage", notWanted, "A node does not depend on any other service"},
		{"test_client_lib", notWanted, "This test builds the OCaml client library"},
	},
}
