//go:build e2e

package scale

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// nodeMemory is the memory limit of each node of a kubeCluster, in bytes.
	nodeMemory = 1 << 30
	// keepDataEnv is the environment variable that keeps the stores and transaction logs of a
	// kubeCluster after a failure, if its value is 1.
	keepDataEnv = "ARAKOON_E2E_KEEP_DATA"
	// progressPeriod is the time between two lines of progress.
	progressPeriod = 15 * time.Second
)

// kubeCluster is a cluster with default settings and limited memory, which holds data like that of
// Kubernetes.
type kubeCluster struct {
	*harness.Operator
	pods  *kubeload.Data
	conns kubeload.Conns // in the order of Names

	// largestFile is the largest size of a store file that has been seen, in bytes.
	largestFile atomic.Int64
	// peakMemory is the highest resident memory that recordMemory has seen, in bytes.
	peakMemory int64
	// capacity is the number of updates per second at full speed, or 0 until halfCapacity has measured it.
	capacity float64
}

// startKubeCluster starts an empty cluster that can be filled with values of the given total size.
func startKubeCluster(t *testing.T, nodes int, binary string, size int64) *kubeCluster {
	t.Helper()
	if runtime.GOOS != "linux" {
		harness.Skip(t, "this test needs Linux to measure memory")
	}
	// The second term covers the log and the history.
	harness.RequireSpace(t, int64(nodes)*(size*13/10+min(4e9, 1e9+2*size)))
	opts := localcluster.Options{Nodes: nodes, Binary: binary, Etcd: true, StopGrace: 3 * time.Minute,
		Settings: []localcluster.Setting{{Key: "enable_etcd", Value: "true"}}}
	k := &kubeCluster{Operator: harness.NewOperator(t, opts), pods: kubeload.New("/registry/pods/", kubeload.KeysFor(size))}
	t.Cleanup(func() { k.removeLargeFiles(t) })
	harness.SetLeasePeriod(t, k.Cluster, 0)
	harness.LimitMemory(t, k.Cluster, binary, nodeMemory)
	t.Cleanup(func() { assert.NoError(t, k.Failed()) })
	k.StartNodes(k.Names()...)
	k.WaitHealthy()
	for _, node := range k.Names() {
		k.conns = append(k.conns, kubeload.Dial(t, k.EtcdAddress(node))...)
	}
	k.WaitFor("the etcd key space", func(ctx context.Context) error {
		return kubeload.New("/none/", 0).DeleteAll(ctx, k.conns[0])
	})
	t.Logf("the cluster is in %s; %s", k.Dir(), k.memoryPlan(t))
	return k
}

var memoryPlanLine = regexp.MustCompile(`"uses_mib":[^}]*`)

// memoryPlan returns how the first node has divided its memory, which must be less than its limit.
func (k *kubeCluster) memoryPlan(t *testing.T) (plan string) {
	t.Helper()
	var uses int64
	k.WaitFor("the memory plan in the log", func(context.Context) error {
		log, err := os.ReadFile(k.LogPath(k.Names()[0]))
		if err != nil {
			return err
		}
		plan = string(memoryPlanLine.Find(log))
		_, err = fmt.Sscanf(plan, `"uses_mib":%d`, &uses)
		return err
	})
	require.Less(t, uses<<20, int64(nodeMemory), "the node has not adapted to its memory limit: %s", plan)
	return plan
}

// removeLargeFiles keeps a failed test from leaving gigabytes behind. The nodes' own logs are kept.
func (k *kubeCluster) removeLargeFiles(t *testing.T) {
	if !t.Failed() || os.Getenv(keepDataEnv) == "1" {
		return
	}
	t.Logf("removing the stores and transaction logs; %s=1 keeps them", keepDataEnv)
	assert.NoError(t, filepath.Walk(k.Dir(), func(path string, info os.FileInfo, err error) error {
		if err != nil || info.IsDir() || info.Size() < 1<<20 || strings.Contains(info.Name(), ".log") {
			return err
		}
		return os.Remove(path)
	}))
}

// step runs a subtest that prints its progress and checks the memory of the nodes afterwards. After a
// failure, later steps still run if all nodes do.
func (k *kubeCluster) step(t *testing.T, name string, run func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		harness.Profile(t, k.Cluster)
		background(t, func(ctx context.Context) error { return k.printProgress(ctx, t) })
		run(t)
		k.recordMemory(t)
		t.Logf("peak resident memory of a node so far: %d MiB", k.peakMemory>>20)
	})
	for _, node := range k.Names() {
		require.NotZero(t, k.PID(node), "%s is not running: %v", node, k.Failed())
	}
}

// recordMemory updates peakMemory. It must be called before a node is stopped.
func (k *kubeCluster) recordMemory(t *testing.T) {
	t.Helper()
	require.NoError(t, k.Failed())
	for _, node := range k.Names() {
		_, peak, err := harness.Memory(k.PID(node))
		require.NoError(t, err)
		assert.LessOrEqual(t, peak, int64(nodeMemory), "peak resident memory of %s", node)
		k.peakMemory = max(k.peakMemory, peak)
	}
}

// printProgress logs the state of the nodes periodically, and keeps largestFile up to date.
func (k *kubeCluster) printProgress(ctx context.Context, t *testing.T) error {
	start := time.Now()
	printed := start
	written := k.pods.WrittenBytes()
	for harness.Sleep(ctx, time.Second) == nil {
		k.largestFile.Store(max(k.largestFile.Load(), k.fileBytes()))
		if time.Since(printed) < progressPeriod {
			continue
		}
		before := written
		written = k.pods.WrittenBytes()
		line := fmt.Sprintf("%4.0f s: writing %.1f MB/s, live %s, history %s", time.Since(start).Seconds(),
			float64(written-before)/1e6/time.Since(printed).Seconds(), gigabytes(k.pods.LiveBytes()), gigabytes(min(k.pods.HistoryBytes(), maxHistory)))
		printed = time.Now()
		for _, node := range k.Names() {
			resident, _, _ := harness.Memory(k.PID(node)) // A stopped node uses no memory.
			page, _ := k.Brief(ctx, node)                 // Nor has it a status.
			line += fmt.Sprintf(" | %s: %d MiB, file %s, log %s", page.Role, resident>>20, gigabytes(k.fileBytes(node)), gigabytes(page.Log.SizeBytes))
			for _, job := range page.Jobs {
				line += ", " + job.Job
				if job.Percent > 0 { // the total of a snapshot transfer is unknown
					line += fmt.Sprintf(" %.0f%%", job.Percent)
				}
			}
			for _, member := range page.Membership.Members {
				if page.Role == "master" && member.Note != "" {
					line += fmt.Sprintf(", %s: %s", member.Name, member.Note)
				}
			}
		}
		t.Log(line)
	}
	return nil
}

func gigabytes(size int64) string { return fmt.Sprintf("%.2f GB", float64(size)/1e9) }

// fileBytes returns the most disk space that the store file of one of the nodes occupies. Without
// arguments, it considers all nodes.
func (k *kubeCluster) fileBytes(nodes ...string) (largest int64) {
	const blockBytes = 512
	if len(nodes) == 0 {
		nodes = k.Names()
	}
	for _, node := range nodes {
		var stat unix.Stat_t
		if unix.Stat(filepath.Join(k.Config().Node(node).Home, node+".db"), &stat) == nil {
			largest = max(largest, stat.Blocks*blockBytes)
		}
	}
	return largest
}

// fill creates pods until their values have the given total size.
func (k *kubeCluster) fill(t *testing.T, size int64) {
	t.Helper()
	before := k.pods.WrittenBytes()
	window, err := k.pods.Fill(t.Context(), k.conns, kubeload.KeysFor(size))
	require.NoError(t, err)
	checkWindow(t, fmt.Sprintf("transactions of %d puts", kubeload.BatchKeys), &window)
	t.Logf("loaded at %.1f MB/s to %d keys and %s; the store file has %s",
		float64(k.pods.WrittenBytes()-before)/1e6/window.Took.Seconds(), k.pods.Keys(), gigabytes(k.pods.LiveBytes()), gigabytes(k.fileBytes()))
}

// checkWindow logs the results of a load, in which no request may have failed.
func checkWindow(t *testing.T, name string, window *load.Window) {
	t.Helper()
	harness.LogWindow(t, name, window)
	assert.Zero(t, window.Failed, "%s: failed requests, starting with: %v", name, window.Why)
}

// finish stops a load, and checks and returns its results.
func finish(t *testing.T, name string, run *load.Run) *load.Window {
	t.Helper()
	err := run.Stop()
	window := run.Take()
	checkWindow(t, name, &window)
	require.NoError(t, err, name)
	return &window
}

// connsTo returns the connections to the given nodes.
func (k *kubeCluster) connsTo(nodes ...string) (conns kubeload.Conns) {
	for _, node := range nodes {
		for i, name := range k.Names() {
			if name == node {
				conns = append(conns, k.conns[i])
			}
		}
	}
	return conns
}

// verify lists the given number of namespaces through a node, and returns the results of the pages.
func (k *kubeCluster) verify(t *testing.T, node string, namespaces int) *load.Window {
	t.Helper()
	keys, pages, err := k.pods.List(t.Context(), k.connsTo(node)[0], 0, namespaces)
	require.NoError(t, err, "listing the keys of %s", node)
	harness.LogWindow(t, fmt.Sprintf("pages of a list of %d keys from %s", keys, node), &pages)
	return &pages
}

// requireEqual waits until all nodes are in the same state. No load may be running.
func requireEqual(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*harness.Timeout)
	defer cancel()
	_, err := c.WaitEqual(ctx)
	require.NoError(t, err)
}

// await polls until check returns nil. It fails the test after the timeout, or as soon as a node exits.
func (k *kubeCluster) await(t *testing.T, timeout time.Duration, check func() error) {
	t.Helper()
	var fatal error
	require.NoError(t, harness.Poll(t.Context(), timeout, func() error {
		err := check()
		fatal = k.Failed()
		if errors.Is(err, load.ErrWrong) {
			fatal = err
		}
		if fatal != nil {
			return nil
		}
		return err
	}))
	require.NoError(t, fatal)
}

// crash kills the master while the updates run, restarts it, and stops the updates. It returns the
// time from the kill until that node has served a linearizable read and an update.
func (k *kubeCluster) crash(t *testing.T, updates *load.Run) time.Duration {
	t.Helper()
	node := waitHealthy(t, k.Cluster)
	k.recordMemory(t)
	start := time.Now()
	require.NoError(t, k.Kill(node))
	require.NoError(t, k.Start(node))
	kv := k.connsTo(node)[0]
	k.await(t, longTimeout, func() error { return errors.Join(k.pods.Get(t.Context(), kv), k.pods.Update(t.Context(), kv)) })
	elapsed := time.Since(start)
	// Updates may have failed, because some clients are connected to the killed node.
	require.NoError(t, updates.Stop())
	return elapsed
}

// restart restarts one node at a time, with a new configuration file.
func (k *kubeCluster) restart(t *testing.T, config string) {
	t.Helper()
	k.recordMemory(t)
	require.NoError(t, k.Edit(func(string) string { return config }))
	for _, node := range k.Names() {
		require.NoError(t, k.Stop(node))
		require.NoError(t, k.Start(node))
		waitHealthy(t, k.Cluster)
		k.await(t, harness.Timeout, func() error { return k.pods.Update(t.Context(), k.connsTo(node)[0]) })
	}
}

// wipe kills a node and deletes all of its files.
func wipe(t *testing.T, c *localcluster.Cluster, node string) {
	t.Helper()
	home := c.Config().Node(node).Home
	require.NoError(t, c.Kill(node))
	require.NoError(t, os.RemoveAll(home))
	require.NoError(t, os.Mkdir(home, 0o755))
	unix.Sync() // The file system may still be freeing the files.
}
