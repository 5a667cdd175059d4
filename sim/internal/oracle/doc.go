// Package oracle checks the behaviour of simulated nodes against a global view of the cluster.
//
// A [Ledger] tracks the durable contents of one node's log by parsing the written bytes with an
// independent parser. [ChosenLog] combines the ledgers to determine which values are chosen. The checks
// in this package cover consensus and the replicated state. Each takes a message, an entry or a
// state, and returns a [Violation] or nil. They do not inspect the internal state of a node, so a
// buggy node cannot mislead them. Package check calls them, and has the checks that do inspect a node.
//
// The checks are tested with hand-written histories (see [Case]). A check must fail for a history
// with a flaw and pass for the same history without it.
//
// # Reading order
//
//	violation.go, identity.go                 the description of a failed check, and the ID of the simulated cluster
//	logbytes.go                               parser for log writes
//	ledger.go, ledger_query.go                durable contents of one log
//	extents.go                                locations of batches in log segments
//	chosen.go                                 vote counting and chosen values
//	members.go, setting.go                    voters and waivers at each instance
//	memberships.go                            the history of the members, their disks and their addresses
//	branch.go                                 a second branch after a rollback of a majority
//	recovered.go                              the branch of a recovered cluster
//
// The checks of the protocol:
//
//	check_agreement.go                        one chosen value per instance
//	check_promise.go                          promises only grow
//	check_durable.go, check_rollback.go       records are durable before they are acknowledged
//	check_commit.go, check_commit_durable.go  committed entries are chosen and durable
//	check_snapshot.go                         a new log segment after the installation of a snapshot
//	check_lease.go, check_serving.go          one lease holder, and no stale reads
//	check_role.go, check_handover.go          eligible masters, and leadership transfers
//	check_preferred.go, check_stepdown.go     the backoff of preferred masters, and after stepping down
//	check_members.go, check_removed.go        consistent memberships, and removed nodes
//	check_locality.go                         datacentre-aware quorums
//	check_branch.go, check_recovery.go        conflicting branches, and recovered clusters
//	check_founding.go, check_yield.go         the voters of a recovered cluster, and branches without updates
//	check_logtime.go                          the time in the log
//	check_spec.go                             the refinement of the proved specification
//
// The checks of the state and of clients:
//
//	check_apply.go, check_digest.go           the applied values, and identical states on all nodes
//	check_recovered.go                        the expected state after any instance
//	check_restart_reads.go                    reads after a restart
//	submissions.go, check_order.go            exactly-once execution, in the order of each connection
//	check_watch.go                            watches of the native key space
//	check_mvcc.go                             the MVCC store
//	check_size.go                             the size of the live data
//	check_client_lease.go, check_lock.go      the leases of clients, and the Lock service
//
// Helpers:
//
//	describe.go, describe_value.go            messages and values as text
//	digest_cache.go                           a cache of the digests of entries
//	case.go                                   helpers for testing the checks
package oracle
