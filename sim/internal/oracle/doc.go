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
//	logbytes.go                  parser for log writes
//	ledger.go, ledger_query.go   durable contents of one log
//	extents.go                   locations of batches in log segments
//	chosen.go                    vote counting and chosen values
//	members.go, setting.go       voters and waivers at each instance
//	branch.go                    a second branch after a rollback of a majority
//	recovered.go                 the branch of a recovered cluster
//	check_*.go                   one check per file
//	case.go                      helpers for testing the checks
package oracle
