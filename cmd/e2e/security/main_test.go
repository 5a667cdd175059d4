//go:build e2e

// Package security tests that a cluster withstands hostile clients and peers, and that mistakes in
// the configuration of TLS are rejected with a useful message.
//
// TestClusterWithstandsAttack runs each attack against a new cluster of three processes with
// limited memory, while well-behaved clients write and read. The same checks apply to all attacks:
//
//   - No well-behaved client waits for longer than one lease period.
//   - No node exits, or exceeds its limits for memory, disk space and log output.
//   - After all nodes have been killed and restarted, the cluster serves within seconds, the nodes
//     have equal digests, and every acknowledged update is present.
//
// In a cluster with TLS, the attacker has the valid certificate of a user unless the description
// of the attack states otherwise. To run a single attack:
//
//	make e2e SUITE=security RUN=Withstands/tls/idle-clients
//
// With -short, each attack runs in only one of the modes plaintext and tls.
//
// The attacks need Linux, about 15,000 file descriptors, and an otherwise idle machine, because
// they measure how long clients wait. If the attack named baseline fails, the machine is too busy
// for the other results to be meaningful.
//
// TestClusterWithUsersWithstandsAttack runs attacks by users with few roles or none, and loads that
// are heavy but legitimate. Its cluster and its stricter checks are described in users_test.go.
// The lease period is 4 s. To use the server's default instead:
//
//	make e2e SUITE=security RUN=WithUsers ARGS=-lease-period=0
//
// To run only its floods without credentials, which are described in roleless_test.go:
//
//	make e2e SUITE=security RUN=WithUsers/flood-of
//
// TestCostlyLoadsSpareOtherUsers runs the largest allowed updates beside another user's leases of 2 s.
//
// TestUsersGetFairShares lets users on the two client ports compete for the same cluster.
//
// The tests in files_test.go cover directories and keys that other users of a machine can access.
//
// TestTLSMisconfigurationIsRejectedAndExplained tries each configuration mistake on each port.
//
// Start reading with attacks_test.go (the list of attacks), checks_test.go, attacker_test.go and
// workload_test.go. The TLS test is in tlscases_test.go and tlsmatrix_test.go.
package security

import (
	"log"
	"os"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if os.Getenv(floodVariable) == "" {
		harness.Main(m)
	} else if err := floodMain(); err != nil {
		log.Fatal(err)
	}
}
