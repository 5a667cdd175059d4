//go:build e2e

package scale

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/kubeload"
)

// sizeEnv is the environment variable that sets the size of the data in each test of this file.
const sizeEnv = "ARAKOON_E2E_GB"

// The performance targets with Kubernetes data.
const (
	targetPage  = 100 * time.Millisecond
	targetPause = 500 * time.Millisecond
	// targetFileRatio is the size of the store file relative to the live data and the history.
	targetFileRatio = 1.25
	// targetReturned is the fraction of the store file that is freed after 90 % of the keys are deleted.
	targetReturned = 0.7
	// targetTransfer and targetSlowTransfer are the MB of keys and values per second that a wiped node receives.
	targetTransfer     = 120.0
	targetSlowTransfer = 50.0
)

const (
	kubeClients = 64
	// maxHistory is the default of history_bytes, above which the master compacts by itself.
	maxHistory = 1 << 30
	// lightRate is the number of updates per second while files shrink.
	lightRate = 200
	// pageRate limits the pages per second beside the updates, so that lists do not take all of the CPU time.
	pageRate = 10
	// slowReadPatches adds 0.5 ms to every read of a file. Concurrent reads are delayed concurrently.
	slowReadPatches = "cmd/e2e/scale/testdata/slowreads"
)

// TestKubernetesDataOnOneNode also measures the node at several sizes while it is being filled.
func TestKubernetesDataOnOneNode(t *testing.T) {
	size := harness.Gigabytes(t, sizeEnv, 4, 0.06)
	k := startKubeCluster(t, 1, harness.Binary(t), size)
	var curve growth
	for _, stage := range stagesUpTo(size) {
		name := fmt.Sprintf("%g GB", float64(stage)/1e9)
		k.load(t, "load "+name, stage)
		k.step(t, "measure "+name, func(t *testing.T) { curve.add(t, k.measure(t, stage)) })
	}
	k.step(t, "sustained load", k.testSustainedLoad)
	k.step(t, "crash", k.testCrash)
	k.step(t, "list all keys", k.testListAll)
}

func TestKubernetesDataOnThreeNodes(t *testing.T) {
	size := harness.Gigabytes(t, sizeEnv, 2, 0.06)
	k := startKubeCluster(t, 3, harness.Binary(t), size)
	k.load(t, "load", size)
	k.step(t, "sustained load", k.testSustainedLoad)
	k.step(t, "crash", k.testCrash)
	k.step(t, "list all keys", k.testListAll)
	k.step(t, "wiped node", func(t *testing.T) { k.testWipedNode(t, targetTransfer) })
	k.step(t, "short log", func(t *testing.T) { k.testShortLog(t, targetTransfer) })
	k.step(t, "mass deletion", k.testMassDeletion)
	k.step(t, "prefix deletion", k.testPrefixDeletion)
}

func TestKubernetesDataWithSlowReads(t *testing.T) {
	size := harness.Gigabytes(t, sizeEnv, 2, 0.03)
	k := startKubeCluster(t, 3, harness.Build(t, harness.Program{Patches: slowReadPatches}), size)
	k.load(t, "load", size)
	k.step(t, "updates", func(t *testing.T) {
		updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, 0)
		updates.Wait(t.Context(), harness.Size(30*time.Second, 2*time.Second))
		finish(t, "updates", updates)
	})
	k.step(t, "wiped node", func(t *testing.T) { k.testWipedNode(t, targetSlowTransfer) })
	k.step(t, "short log", func(t *testing.T) { k.testShortLog(t, targetSlowTransfer) })
}

var systemRead = regexp.MustCompile(`\.f\.Read|\.Pread|\.Readv?\(|\.Mmap|Readahead|WILLNEED`)

// A read that bypassed the delay would make TestKubernetesDataWithSlowReads report the speed of a fast disk.
func TestSlowReadPatchesDelayEveryRead(t *testing.T) {
	root := harness.Root(t)
	_, err := harness.Output(root, "go", "run", "./cmd/tools/mutate", "--patches", slowReadPatches, "--out", filepath.Join(t.TempDir(), "patched"), "overlay")
	require.NoError(t, err, "to repair the patches, start with: go run ./cmd/tools/mutate --patches %s overlay", slowReadPatches)

	files, err := filepath.Glob(filepath.Join(root, "realnet", "osdisk", "*.go"))
	require.NoError(t, err)
	var reads []string
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if !strings.HasSuffix(file, "_test.go") {
			reads = append(reads, systemRead.FindAllString(string(text), -1)...)
		}
	}
	require.Len(t, reads, 1, "osdisk reads files in more than one place. Next: add the delay to each in %s", slowReadPatches)
}

// load is a step that fills the cluster. The data is loaded even if -run or -skip excludes the step.
func (k *kubeCluster) load(t *testing.T, name string, size int64) {
	ran := false
	k.step(t, name, func(t *testing.T) {
		ran = true
		k.fill(t, size)
	})
	if !ran {
		stop := background(t, func(ctx context.Context) error { return k.printProgress(ctx, t) })
		k.fill(t, size)
		stop()
	}
	require.EqualValues(t, kubeload.KeysFor(size), k.pods.Keys(), "keys loaded")
}

// testSustainedLoad runs conditional updates at full speed, with compactions and paged lists.
func (k *kubeCluster) testSustainedLoad(t *testing.T) {
	const compactions = 10
	length := harness.Duration(3*time.Minute, 5*time.Second)
	ballot := status(t, k.Cluster, waitHealthy(t, k.Cluster)).Ballot
	require.NoError(t, k.pods.Compact(t.Context(), k.conns[0]))
	updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, 0)
	lists := k.pods.StartLists(t.Context(), k.conns, pageRate)
	stopCompacting := background(t, func(ctx context.Context) error { return k.pods.CompactEvery(ctx, k.conns[0], length/compactions) })
	for end := time.Now().Add(length); time.Now().Before(end) && k.Failed() == nil; {
		if !updates.Wait(t.Context(), time.Second/2) || !lists.Wait(t.Context(), time.Second/2) {
			break
		}
	}
	stopCompacting()
	pages := finish(t, "pages", lists)
	window := finish(t, "updates", updates)

	harness.LogAtMost(t, "median page", pages.At(50), targetPage)
	harness.LogAtMost(t, "slowest page", pages.Max(), targetPage)
	harness.LogAtMost(t, "longest pause of the updates", window.Stall, targetPause)
	file := max(k.largestFile.Load(), k.fileBytes())
	live := k.pods.LiveBytes()
	history := min(k.pods.PeakHistoryBytes(), maxHistory)
	t.Logf("live data %s; largest history %s; largest store file %s", gigabytes(live), gigabytes(history), gigabytes(file))
	harness.LogAtMost(t, "store file relative to live data and history", float64(file)/float64(live+history), targetFileRatio)
	if now := status(t, k.Cluster, waitHealthy(t, k.Cluster)).Ballot; now != ballot {
		t.Logf("there was an election: the ballot changed from %s to %s", ballot, now)
	}
	requireEqual(t, k.Cluster)
}

// halfCapacity returns half of the updates per second that the cluster can serve, which it measures once. Nodes catch
// up at that rate. A saturating load would leave them no CPU time, because all nodes share the same processors.
func (k *kubeCluster) halfCapacity(t *testing.T) float64 {
	if k.capacity == 0 {
		updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, 0)
		updates.Wait(t.Context(), harness.Size(40*time.Second, time.Second))
		k.capacity = finish(t, "updates at full speed", updates).Rate()
	}
	return k.capacity / 2
}

func (k *kubeCluster) testCrash(t *testing.T) {
	for range harness.Size(3, 1) {
		updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, k.halfCapacity(t))
		updates.Wait(t.Context(), harness.Size(10*time.Second, time.Second))
		harness.LogAtMost(t, "time from kill -9 until the node serves", k.crash(t, updates), targetCrashRestart)
	}
	requireEqual(t, k.Cluster)
}

// testListAll verifies that no acknowledged update has been lost.
func (k *kubeCluster) testListAll(t *testing.T) {
	pages := k.verify(t, k.Names()[0], kubeload.Namespaces)
	harness.LogAtMost(t, "slowest page", pages.Max(), targetPage)
}

// testWipedNode deletes the files of a follower, and waits under load until that node votes again.
// It returns the number of snapshots that the node has installed, and the bytes that clients wrote
// during the transfer.
func (k *kubeCluster) testWipedNode(t *testing.T, target float64) (snapshots uint64, written int64) {
	rate := k.halfCapacity(t)
	node := healthyFollower(t, k.Cluster)
	others := otherNodes(k.Cluster, node)
	require.NoError(t, k.pods.Compact(t.Context(), k.connsTo(others...)[0]))
	k.recordMemory(t)
	wipe(t, k.Cluster, node)

	size := k.pods.LiveBytes()
	commit := status(t, k.Cluster, others[0]).Commit
	before := k.pods.WrittenBytes()
	updates := k.pods.StartUpdates(t.Context(), k.connsTo(others...), kubeClients, rate)
	start := time.Now()
	require.NoError(t, k.Start(node))
	var transfer time.Duration
	// The timeout allows for a tenth of the targeted speed.
	k.await(t, longTimeout+time.Duration(float64(size)/(target*1e5))*time.Second, func() error {
		time.Sleep(harness.PollPause)
		other, otherErr := k.Brief(t.Context(), others[0])
		page, err := k.Brief(t.Context(), node)
		if err != nil || otherErr != nil {
			return fmt.Errorf("no status: %w", errors.Join(err, otherErr))
		}
		snapshots = page.Snapshots.Installed
		if transfer == 0 && (snapshots > 0 || page.Applied >= commit) {
			transfer = time.Since(start)
			written = k.pods.WrittenBytes() - before
		}
		if transfer == 0 || page.Vote != "votes" || page.Applied+harness.MaxLag < other.Commit {
			return fmt.Errorf("%s has applied %d of %d instances and installed %d snapshots: %s", node, page.Applied, other.Commit, snapshots, page.Vote)
		}
		return nil
	})
	elapsed := time.Since(start)
	window := finish(t, "updates", updates)

	t.Logf("%s received %s in %s, and had caught up and voted after %s; its store file has %s",
		node, gigabytes(size), harness.Format(transfer), harness.Format(elapsed), gigabytes(k.fileBytes(node)))
	if snapshots == 0 {
		t.Log("the node caught up from the log, so the following speed is not that of a snapshot")
	}
	harness.LogAtLeast(t, "MB of keys and values per second during the transfer", float64(size)/1e6/transfer.Seconds(), target)
	harness.LogAtMost(t, "snapshots installed", snapshots, 1)
	harness.LogAtLeast(t, "throughput relative to the offered load", window.Rate()/rate, targetAchieved)
	harness.LogAtMost(t, "longest pause of the updates", window.Stall, targetPause)
	requireEqual(t, k.Cluster)
	k.verify(t, node, kubeload.Namespaces/20)
	return snapshots, written
}

// testShortLog is testWipedNode with nodes that keep very little of their log.
func (k *kubeCluster) testShortLog(t *testing.T, target float64) {
	const retention = 1 << 20
	original, err := os.ReadFile(k.ConfigPath())
	require.NoError(t, err)
	// The log is truncated in whole segments, and only up to a checkpoint.
	settings := fmt.Sprintf("[global]\nlog_retention = %d\ntlog_max_size = %d\ncheckpoint_period = 1s\n", retention, 4*retention)
	k.restart(t, strings.Replace(string(original), "[global]\n", settings, 1))
	loaded := status(t, k.Cluster, k.Names()[0]).Commit
	updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, lightRate)
	for _, node := range k.Names() {
		k.await(t, longTimeout, func() error {
			time.Sleep(harness.PollPause)
			page, err := k.Brief(t.Context(), node)
			if err == nil && page.Log.First <= loaded {
				return fmt.Errorf("the log of %s starts at instance %d, and still contains %d", node, page.Log.First, loaded)
			}
			return err
		})
	}
	finish(t, "updates until the logs were truncated", updates)

	snapshots, written := k.testWipedNode(t, target)
	assert.Positive(t, snapshots, "snapshots installed")
	t.Logf("clients wrote %.1f times the log retention during the transfer", float64(written)/retention)
	k.restart(t, string(original))
}

// testMassDeletion deletes 90 % of the keys and compacts, and then watches the store files under a
// light load. One follower is throttled during the deletions, so the clients repeat requests that were refused as
// not executed. Any other error fails the test.
func (k *kubeCluster) testMassDeletion(t *testing.T) {
	// gracePeriod is how long the files may stay at one size before the test stops waiting. It allows
	// for several checkpoints, and for moving the remaining data before a file is truncated.
	gracePeriod := 2*time.Minute + time.Duration(k.pods.LiveBytes()/50e6)*time.Second
	// period is the time between two compactions, and the grace period once the target has been met.
	period := harness.Size(40*time.Second, 5*time.Second)
	before := map[string]int64{}
	for _, node := range k.Names() {
		before[node] = k.fileBytes(node)
	}
	slow := healthyFollower(t, k.Cluster)
	release := throttle(t, k.Cluster, slow, throttledPercent)
	var refusals atomic.Int64
	conns := k.conns.RepeatingRefused(&refusals)
	k.pods.MarkForDeletion()
	updates := k.pods.StartUpdates(t.Context(), conns, kubeClients, lightRate)
	deletions, err := k.pods.DeleteMarked(t.Context(), conns)
	require.NoError(t, err)
	checkWindow(t, "transactions of deletions", &deletions)
	release()
	require.NoError(t, k.pods.Compact(t.Context(), conns[0]))
	stopCompacting := background(t, func(ctx context.Context) error { return k.pods.CompactEvery(ctx, conns[0], period) })

	start := time.Now()
	shrunk := start
	smallest := int64(math.MaxInt64)
	var returned float64 // the lowest fraction among the nodes
	for time.Since(shrunk) < gracePeriod && updates.Wait(t.Context(), time.Second) {
		var total int64
		returned = 1
		for node, size := range before {
			total += k.fileBytes(node)
			returned = min(returned, 1-float64(k.fileBytes(node))/float64(size))
		}
		if total < smallest-smallest/1000 {
			smallest = total
			shrunk = time.Now()
		}
		if returned >= targetReturned && time.Since(shrunk) > period {
			break
		}
	}
	stopCompacting()
	for _, node := range k.Names() {
		t.Logf("the store file of %s went from %s to %s", node, gigabytes(before[node]), gigabytes(k.fileBytes(node)))
	}
	t.Logf("the files last shrank %s after the compaction; the live data has %s", harness.Format(shrunk.Sub(start)), gigabytes(k.pods.LiveBytes()))
	harness.LogAtLeast(t, "fraction of the store file returned to the file system", returned, targetReturned)
	harness.LogAtMost(t, "longest pause of the updates", finish(t, "updates", updates).Stall, targetPause)
	t.Logf("requests were refused and repeated %d times because %s was throttled", refusals.Load(), slow)
	requireEqual(t, k.Cluster)
	k.await(t, harness.Timeout, func() error { return harness.Ready(t.Context(), k.Cluster, slow) })
	k.verify(t, slow, kubeload.Namespaces)
}

func (k *kubeCluster) testPrefixDeletion(t *testing.T) {
	// The values of 30,000 keys exceed the 64 MiB that one update may write.
	keys := harness.Size(100_000, 30_000)
	events := kubeload.New("/registry/events/", keys)
	window, err := events.Fill(t.Context(), k.conns, keys)
	require.NoError(t, err)
	checkWindow(t, "loading the prefix", &window)

	updates := k.pods.StartUpdates(t.Context(), k.conns, kubeClients, lightRate)
	start := time.Now()
	require.NoError(t, events.DeleteAll(t.Context(), k.conns[0]))
	t.Logf("deleted %d keys with %s in %s", keys, gigabytes(events.LiveBytes()), harness.Format(time.Since(start)))
	// The next checkpoint writes the deletions, which takes at most the default period.
	updates.Wait(t.Context(), harness.Size(40*time.Second, time.Second))
	harness.LogAtMost(t, "longest pause of the updates", finish(t, "updates", updates).Stall, targetPause)
	requireEqual(t, k.Cluster)
}
