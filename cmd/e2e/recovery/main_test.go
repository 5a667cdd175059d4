//go:build e2e && linux

// Package recovery tests disasters that affect more than one node, or the only node: damaged logs
// and stores, deleted files, full disks, machines that are rolled back, cloned or moved, and the loss
// of a majority.
//
// Every test first proves that its damage is real, for example with "arakoon node inspect log --verify". It then
// either issues no command at all, or the three commands of cluster.recoverOn. Finally it compares
// both key spaces with the acknowledged updates.
//
// Read the helpers first: harness.Operator and cluster_test.go (nodes and commands), data_test.go (the
// expected data) and files_test.go (damage). log_test.go contains the simplest tests. histories_test.go
// has the helpers for a cluster that has stopped with two histories.
//
// The tests with "FullDisk" in their names need root and mount. The test with "Partitioned" in its
// name needs root, network namespaces and ip.
package recovery

import (
	"flag"
	"testing"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestMain(m *testing.M) {
	// The tests mostly wait, so more of them run at once than there are CPUs. The command line is
	// parsed later and can override this.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	harness.Main(m)
}
