//go:build e2e && linux

package scale

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// The performance targets for backups.
const (
	targetBackupMBPerSecond = 100
	targetBackupMemoryMiB   = 512
	// targetArchivingThroughput is the write throughput relative to that without continuous backup.
	targetArchivingThroughput = 0.9
)

// entryOverheadBytes is the approximate size of a key and its metadata in a store file.
const entryOverheadBytes = 25

// timeCommand runs arakoon for a cluster, and returns its duration and its peak memory in bytes.
func timeCommand(t *testing.T, c *localcluster.Cluster, args ...string) (elapsed time.Duration, memory int64) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), harness.Binary(t), append(args, "--config", c.ConfigPath())...)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return time.Since(start), cmd.ProcessState.SysUsage().(*syscall.Rusage).Maxrss << 10
}

// The values are random, so compression saves no I/O.
func TestBackupAndRestoreOfALargeStore(t *testing.T) {
	for _, valueSize := range []int{100, 1000} {
		t.Run(fmt.Sprintf("values of %d bytes", valueSize), func(t *testing.T) {
			count := harness.Size(2_000_000_000, 20_000_000) / (valueSize + entryOverheadBytes) / 2 * 2
			testBackupAndRestore(t, rawload.Keys{Count: count, Value: valueSize})
		})
	}
}

func testBackupAndRestore(t *testing.T, keys rawload.Keys) {
	requireSpaceFor(t, harness.Size(6_000_000, 60_000))
	c := newCluster(t, localcluster.Options{Nodes: 1, Settings: bigSettings()})
	node := startNodes(t, c)
	fill(t, c, keys)
	stopNodes(t, c) // so that the node's peak memory excludes the writes
	// Speeds refer to the live data. After scattered writes, most of the file can be free pages.
	size := int64(keys.Count * (keys.Value + entryOverheadBytes))
	dir := harness.Dir(t)
	copyRate := copySpeed(t, dir, size) / 1e6
	target := min(targetBackupMBPerSecond, copyRate/2)
	t.Logf("the store holds %d MB in a file of %d MB, and the disk copies and syncs %.0f MB/s", size/1e6, diskUse(t, c.Dir(), "*.db")/1e6, copyRate)

	startNodes(t, c)
	before, _, err := harness.Memory(c.PID(node))
	require.NoError(t, err)
	file := filepath.Join(dir, "backup")
	elapsed, memory := timeCommand(t, c, "backup", "create", file)
	_, peak, err := harness.Memory(c.PID(node))
	require.NoError(t, err)
	harness.LogAtLeast(t, "backup in MB/s", float64(size)/1e6/elapsed.Seconds(), target)
	harness.LogAtMost(t, "additional memory of the node and the command in MiB", (peak-before+memory)>>20, targetBackupMemoryMiB)
	require.NoError(t, c.Close())
	require.NoError(t, os.RemoveAll(c.Config().Node(node).Home))

	restored := newCluster(t, localcluster.Options{Nodes: 1})
	evictFromCache(file)
	elapsed, memory = timeCommand(t, restored, "restore", file)
	harness.LogAtLeast(t, "restore in MB/s", float64(size)/1e6/elapsed.Seconds(), target)
	harness.LogAtMost(t, "memory of the restore in MiB", memory>>20, targetBackupMemoryMiB)
	startNodes(t, restored)
	count, err := newClient(t, restored).KeyCount(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, keys.Count, count)
}

// The two clusters take turns, so that a change in the speed of the machine affects both.
func TestWritesContinueDuringContinuousBackup(t *testing.T) {
	keys := rawload.Keys{Count: 10_000, Value: valueBytes}
	requireSpaceFor(t, harness.Size(4_000_000, 400_000))
	plain := newCluster(t, localcluster.Options{})
	archiving := newCluster(t, localcluster.Options{Settings: []localcluster.Setting{{Key: "backup_destination", Value: harness.Dir(t)}}})
	throughput := func(c *localcluster.Cluster) float64 {
		master := startNodes(t, c)
		defer stopNodes(t, c)
		if c == archiving { // under load, the first backup can take longer than a short measurement
			nettest.Eventually(t, "the first backup", func() bool { return len(status(t, c, master).Backup.Restorable) > 0 })
		}
		window := measure(t, closedLoad(t, c, peakClients, keys.Updates()), time.Second, harness.Duration(6*time.Second, time.Second))
		if c == archiving {
			backup := status(t, c, master).Backup
			require.Empty(t, backup.Problem)
			require.Len(t, backup.Restorable, 1)
			t.Logf("the archive is %.1f s behind", backup.LagSeconds)
		}
		return window.Rate()
	}
	var ratios []float64
	for range harness.Size(5, 1) {
		without := throughput(plain)
		with := throughput(archiving)
		t.Logf("%.0f updates/s without continuous backup, and %.0f with it", without, with)
		ratios = append(ratios, with/without)
	}
	harness.LogAtLeast(t, "throughput relative to a cluster without continuous backup", harness.Median(ratios), targetArchivingThroughput)
}
