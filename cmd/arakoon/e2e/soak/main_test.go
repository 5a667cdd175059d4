//go:build e2e && linux

// Package soak tests the features of a cluster together, for 30 minutes or, with -short, for five.
//
// One cluster with TLS and users goes through these phases under load:
//
//	release    The nodes run the previous release, and serve native clients.
//	upgrade    One node after the other is restarted with a build of the working tree.
//	features   A rolling restart turns on continuous backup and a fast scrub. The etcd key space is
//	           enabled, and gRPC and JSON clients join the load.
//	faults     Nodes are killed, frozen, damaged, wiped and replaced, in an order that -seed selects.
//	steady     The last third has no faults. The goroutines, file descriptors and live heap of each
//	           node must grow by less than 20 %.
//
// Throughout, histories must be linearizable and watches complete. After the writers have stopped, a
// restore from the archive must equal the live state.
//
// The files, in reading order:
//
//	soak_test.go       the phases and the restore
//	faults_test.go     the faults, and the evidence that each one took effect
//	workload_test.go   the clients, and the piecewise check of their histories
//	watch_test.go      the watchers and their checks
//	protocol_test.go   the three protocols
//	usage_test.go      the growth of the nodes
//	control_test.go    the negative controls
//
// The suite needs Linux, git, tar and a clone with the full history.
package soak

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
