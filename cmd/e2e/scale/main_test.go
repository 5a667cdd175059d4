//go:build e2e

// Package scale tests clusters of real processes with large stores, long loads and many failovers:
//
//   - bigstore_test.go: restarts, memory, checkpoints, ranges and throughput with ten million keys.
//   - catchup_test.go: a follower catches up after an outage, or after the loss of its disk.
//   - handover_test.go: the gap between two writes when the master steps down.
//   - steady_test.go: ten minutes of full load during constant maintenance of the log and the store.
//   - overload_test.go: three times the load that a cluster can serve, and a follower that is too slow.
//   - sites_test.go: after the loss of a datacentre, the other one has all acknowledged updates.
//   - backup_test.go: backup and restore of a store of 2 GB, and the cost of continuous backup.
//   - import_test.go: the import of a million entries from a log of the OCaml Arakoon.
//   - kube_test.go: gigabytes of data like that of Kubernetes in 1 GiB of memory per node, with
//     sustained load, crashes, wiped nodes, slow reads and mass deletions.
//   - growth_test.go: the chart of latency, memory and recovery time over the size of that store.
//   - upgrade_test.go: a store of the previous release keeps its values and its history through an upgrade.
//
// The tests fail if a scenario does not complete or data is wrong. Performance depends on the
// machine, so results are only logged, together with their targets. Run the tests with -v and
// without -short on an idle machine to get meaningful results.
//
// The largest tests need about 16 GB in the temporary directory, and are skipped if that much is
// not free. The tests in bigstore_test.go and kube_test.go need Linux.
//
// The subtests in kube_test.go share one loaded cluster, and -run or -skip may omit any of them. The
// flag -duration sets the length of their sustained load. These environment variables also apply:
//
//	ARAKOON_E2E_GB          the size of the values on each node, in GB (default: 4 for one node, 2 for three)
//	ARAKOON_E2E_PROFILES    a directory for CPU and heap profiles of the nodes
//	ARAKOON_E2E_KEEP_DATA   1 keeps the stores and transaction logs after a failure
//	ARAKOON_BENCH_OUT       a directory for growth.json and growth.svg
//
// Each node needs 1.3 times that size plus 4 GB of disk space. With root and cgroup v1, the memory
// limit is enforced and includes the page cache. Otherwise the tests only check the peak resident memory.
package scale

import (
	"log"
	"os"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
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
