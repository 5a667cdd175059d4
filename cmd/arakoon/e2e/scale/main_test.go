//go:build e2e

// Package scale tests clusters of real processes with large stores, long loads and many failovers:
//
//   - bigstore_test.go: restarts, memory, checkpoints, ranges and throughput with ten million keys.
//   - catchup_test.go: a follower catches up after an outage, or after the loss of its disk.
//   - handover_test.go: the gap between two writes when the master steps down.
//   - steady_test.go: ten minutes of full load during constant maintenance of the log and the store.
//   - sites_test.go: after the loss of a datacentre, the other one has all acknowledged updates.
//   - backup_test.go: backup and restore of a store of 2 GB, and the cost of continuous backup.
//   - import_test.go: the import of a million entries from a log of the OCaml Arakoon.
//
// The tests fail if a scenario does not complete or data is wrong. Performance depends on the
// machine, so results are only logged, together with their targets. Run the tests with -v and
// without -short on an idle machine to get meaningful results.
//
// The largest tests need about 16 GB in the temporary directory, and are skipped if that much is
// not free. The tests in bigstore_test.go need Linux.
package scale

import (
	"log"
	"os"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	if path := os.Getenv(bboltFileEnv); path != "" {
		if err := serveBBolt(path); err != nil {
			log.Fatal(err)
		}
		return
	}
	harness.Main(m)
}
