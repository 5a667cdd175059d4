//go:build e2e && linux

// Package soak tests the features of a cluster together, for 30 minutes or, with -short, for five.
//
// One cluster with TLS and users goes through these phases under load:
//
//	release    The nodes run the previous release, and serve native, gRPC and JSON clients. Further
//	           gRPC clients use leases, a lock and password logins, and read objects of 15 kB as
//	           Kubernetes does, through a watch with progress requests.
//	upgrade    One node after the other is restarted with a build of the working tree. From then on,
//	           an admin also adds, changes and deletes users and roles with etcd's calls.
//	features   A rolling restart turns on continuous backup and a fast scrub. From then on, the nodes
//	           run harness.MachineBinary, so that the test can stop their clocks.
//	faults     Nodes are killed, frozen with and without their clocks, damaged, wiped and replaced,
//	           in an order that -seed selects. Half of the replacements use etcd's member calls.
//	steady     The last third has no faults. The goroutines, file descriptors and live heap of each
//	           node must grow by less than 20 %.
//
// Throughout, histories must be linearizable and watches complete. Leases must last for their TTL, and
// end together with their keys once they are abandoned. The holders of the lock must exclude each other
// and have rising fencing tokens. A login token must have exactly the roles of its user, and a wrong
// password must be refused. A change of a user must be in effect on every node once it is acknowledged.
// After the writers have stopped, a restore from the archive must equal the live state. That includes a
// lease and a password that the previous release has stored.
//
// # Reading order
//
//	soak_test.go      the phases and the restore
//	faults_test.go    the faults, and the evidence that each one took effect
//	workload_test.go  the clients, and the piecewise check of their histories
//	watch_test.go     the watchers and their checks
//	session_test.go   the clients that run the checks of the next five files
//	lease_test.go     the leases
//	lock_test.go      the lock
//	login_test.go     the passwords and tokens
//	object_test.go    the objects and progress requests
//	users_test.go     etcd's calls for users and roles
//	protocol_test.go  the three protocols
//	usage_test.go     the growth of the nodes
//	control_test.go   the negative controls
//
// The suite needs Linux, git, tar and a clone with the full history.
package soak

import (
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }
