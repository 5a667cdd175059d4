//go:build e2e && linux

package scale

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// The performance targets for a store of ten million keys.
const (
	targetCleanRestart = 2 * time.Second
	targetCrashRestart = 10 * time.Second
	targetMemoryMiB    = 1280
	targetDeletePrefix = 100 * time.Millisecond
	// targetPages is the number of pages that a checkpoint of a single update writes.
	targetPages = 20
)

func bigKeys() rawload.Keys {
	return rawload.Keys{Count: harness.Size(10_000_000, 100_000), Value: valueBytes}
}

// bigSettings returns a page cache that holds less than half of bigKeys.
func bigSettings() []localcluster.Setting {
	return []localcluster.Setting{{Key: "store_cache", Value: harness.Size("512 MiB", "4 MiB")}}
}

// bigStore is a cluster of one node that holds bigKeys.
type bigStore struct {
	cluster *localcluster.Cluster
	node    string
	keys    rawload.Keys
}

// The subtests share one node, because filling it takes minutes. Each of them leaves the node
// running, and only the last one deletes keys.
func TestBigStoreIsServedByOneNode(t *testing.T) {
	s := &bigStore{keys: bigKeys()}
	requireSpaceFor(t, s.keys.Count)
	s.cluster = newCluster(t, localcluster.Options{Nodes: 1, Settings: bigSettings()})
	s.node = startNodes(t, s.cluster)
	rate := fill(t, s.cluster, s.keys)

	t.Run("fill", func(t *testing.T) {
		_, peak, err := harness.Memory(s.cluster.PID(s.node))
		require.NoError(t, err)
		t.Logf("wrote %.0f keys/s", rate)
		harness.LogAtMost(t, "peak memory in MiB", peak>>20, targetMemoryMiB)
	})
	t.Run("clean restart", func(t *testing.T) { s.testCleanRestart(t, warmCache) })
	t.Run("clean restart with cold cache", func(t *testing.T) { s.testCleanRestart(t, coldCache) })
	t.Run("crash restart", func(t *testing.T) { s.testCrashRestart(t, warmCache) })
	t.Run("crash restart with cold cache", func(t *testing.T) { s.testCrashRestart(t, coldCache) })
	t.Run("memory", s.testMemory)
	t.Run("checkpoint of one update", s.testCheckpointOfOneUpdate)
	t.Run("ranges", s.testRanges)
	t.Run("delete prefix", s.testDeletePrefix)
}

// cacheState is the state of the kernel's page cache when a node starts.
type cacheState int

const (
	warmCache cacheState = iota
	coldCache            // as after a reboot
)

func (s *bigStore) testCleanRestart(t *testing.T, cache cacheState) {
	// A node that has been running for a long time does not have most of its keys in memory only.
	start := time.Now()
	s.waitIdle(t, newClient(t, s.cluster))
	t.Logf("the store was idle after %s", harness.Format(time.Since(start)))

	start = time.Now()
	require.NoError(t, s.cluster.Stop(s.node))
	t.Logf("stopping took %s, and the store has %d MiB", harness.Format(time.Since(start)), s.fileSize(t)>>20)
	harness.LogAtMost(t, "time to first read", s.restart(t, cache), targetCleanRestart)
}

func (s *bigStore) testCrashRestart(t *testing.T, cache cacheState) {
	// The checkpoint keeps the updates of earlier subtests out of the replay.
	s.checkpoint(t, newClient(t, s.cluster), 0)
	// The full number is just below the default of checkpoint_entries.
	updates := harness.Size[int64](950_000, 5000)
	workload := closedLoad(t, s.cluster, 64, s.keys.Updates())
	stop := background(t, workload.Run)
	waitAcks(t, workload.Recorder, updates, 10*time.Minute)
	require.NoError(t, s.cluster.Kill(s.node))
	stop()

	harness.LogAtMost(t, "time to first read", s.restart(t, cache), targetCrashRestart)
	page := status(t, s.cluster, s.node)
	t.Logf("replayed instances %d to %d after %d updates", page.ReplayedFrom, page.ReplayedThrough, updates)
}

// restart starts the stopped node, and returns the time until its first successful read.
func (s *bigStore) restart(t *testing.T, cache cacheState) time.Duration {
	t.Helper()
	if cache == coldCache {
		evictDirFromCache(t, s.cluster.Dir())
	}
	request, shape := s.keys.Reads()(nil, rand.New(rand.NewPCG(harness.Seed(t), 0)))
	start := time.Now()
	require.NoError(t, s.cluster.Start(s.node))
	require.NoError(t, harness.Poll(t.Context(), 10*time.Minute, func() error {
		require.NoError(t, s.cluster.Failed())
		conn, err := rawload.Dial(t.Context(), s.cluster.Dialer(), s.cluster.Address(s.node), s.cluster.Config().ClusterID)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.Send(request); err != nil {
			return err
		}
		return conn.Receive(shape)
	}))
	return time.Since(start)
}

func (s *bigStore) testMemory(t *testing.T) {
	stop := sampleMemory(t, s.cluster.PID(s.node))
	workload := closedLoad(t, s.cluster, 64, s.keys.Mixed(50))
	window := measure(t, workload, time.Second, harness.Duration(time.Minute, time.Second))
	harness.LogWindow(t, "reads and updates", window)
	harness.LogAtMost(t, "peak memory in MiB", stop()>>20, targetMemoryMiB)
}

// sampleMemory samples the resident memory of a process until stop is called. The function stop
// returns the largest sample in bytes.
func sampleMemory(t *testing.T, pid int) (stop func() int64) {
	var peak int64
	stopSampling := background(t, func(ctx context.Context) error {
		for {
			resident, _, err := harness.Memory(pid)
			if err != nil {
				return err
			}
			peak = max(peak, resident)
			if ctx.Err() != nil {
				return nil
			}
			_ = harness.Sleep(ctx, 50*time.Millisecond) // One more sample follows the cancellation.
		}
	})
	return func() int64 {
		stopSampling()
		return peak
	}
}

func (s *bigStore) testCheckpointOfOneUpdate(t *testing.T) {
	cl := newClient(t, s.cluster)
	before := s.waitIdle(t, cl).PagesWritten
	key := s.keys.Name(s.keys.Scattered(s.keys.Count / 3))
	require.NoError(t, cl.Set(t.Context(), key, s.keys.AppendValue(nil, harness.Seed(t))))
	after := s.checkpoint(t, cl, before+1).PagesWritten
	harness.LogAtMost(t, "pages written", after-before, targetPages)
	t.Logf("pages written including maintenance: %d", s.waitIdle(t, cl).PagesWritten-before)
}

// checkpoint makes the node write all updates to its store. Because the status page lags, it also
// waits until that page reports at least minPages written pages.
func (s *bigStore) checkpoint(t *testing.T, cl *client.Client, minPages int) admin.StorePage {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	var store admin.StorePage
	require.NoError(t, harness.Poll(ctx, 10*time.Minute, func() error {
		if err := cl.Admin().FlushStore(ctx, s.node); err != nil {
			return err
		}
		page, err := s.cluster.Brief(ctx, s.node)
		if err != nil {
			return err
		}
		store = page.Store
		if store.Writing != 0 || store.Checkpoint != page.Applied || store.PagesWritten < minPages {
			return fmt.Errorf("no complete checkpoint of instance %d: %+v", page.Applied, store)
		}
		return nil
	}))
	return store
}

// waitIdle makes the node write a checkpoint, and waits until it has no maintenance left and has
// written no page for a second. After a long checkpoint, maintenance can be delayed by a minute.
func (s *bigStore) waitIdle(t *testing.T, cl *client.Client) admin.StorePage {
	t.Helper()
	store := s.checkpoint(t, cl, 0)
	require.NoError(t, harness.Poll(t.Context(), 10*time.Minute, func() error {
		before := store.PagesWritten
		sleep(t, time.Second)
		store = s.checkpoint(t, cl, 0)
		if store.Maintenance || store.PagesWritten != before {
			return errors.New("the store is still writing pages")
		}
		return nil
	}))
	return store
}

func (s *bigStore) testRanges(t *testing.T) {
	const entriesPerRange, clients = 1000, 8
	length := harness.Size(10*time.Second, time.Second)
	workload := closedLoad(t, s.cluster, clients, s.keys.Ranges(entriesPerRange))
	ours := measure(t, workload, time.Second, length)
	harness.LogWindow(t, "arakoon", ours)

	address := startBBolt(t, s.keys)
	workload.Router = rawload.NewRouter(func(context.Context) (string, error) { return address, nil })
	workload.Cluster = bboltCluster
	baseline := measure(t, workload, time.Second, length)
	harness.LogWindow(t, "bbolt", baseline)
	t.Logf("throughput relative to bbolt: %.2f", ours.Rate()/baseline.Rate())
}

func (s *bigStore) testDeletePrefix(t *testing.T) {
	cl := newClient(t, s.cluster)
	sizeBefore := s.fileSize(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	start := time.Now()
	deleted, err := cl.DeletePrefix(ctx, rawload.LowHalf)
	elapsed := time.Since(start)
	require.NoError(t, err)
	require.Equal(t, s.keys.Count/2, deleted, "number of deleted keys")
	harness.LogAtMost(t, "deleting half of the keys", elapsed, targetDeletePrefix)

	// The file shrinks in steps, each after a checkpoint. The full value of stableFor exceeds the
	// minute by which a long checkpoint delays the next step.
	stableFor := harness.Size(75*time.Second, 2*time.Second)
	size := sizeBefore
	start = time.Now()
	changedAt := start
	for time.Since(changedAt) < stableFor && time.Since(start) < 5*time.Minute {
		sleep(t, time.Second)
		require.NoError(t, cl.Admin().FlushStore(t.Context(), s.node))
		if current := s.fileSize(t); current != size {
			size = current
			changedAt = time.Now()
		}
	}
	t.Logf("the store went from %d MiB to %d MiB in %s", sizeBefore>>20, size>>20, harness.Format(changedAt.Sub(start)))
}

func (s *bigStore) fileSize(t *testing.T) int64 {
	t.Helper()
	return diskUse(t, s.cluster.Config().Node(s.node).Home, "*.db")
}

// The small store is measured before and after the big one, so that a change in the speed of the
// machine is visible and cancels out.
func TestBigStoreIsUpdatedByThreeNodes(t *testing.T) {
	big := bigKeys()
	small := rawload.Keys{Count: 10_000, Value: valueBytes}
	requireSpaceFor(t, big.Count)
	prepare := func(keys rawload.Keys) *localcluster.Cluster {
		c := newCluster(t, localcluster.Options{Settings: bigSettings()})
		startNodes(t, c)
		t.Logf("wrote %.0f keys/s", fill(t, c, keys))
		stopNodes(t, c)
		return c
	}
	throughput := func(c *localcluster.Cluster, keys rawload.Keys, length time.Duration) float64 {
		startNodes(t, c)
		workload := closedLoad(t, c, peakClients, keys.Updates())
		window := measure(t, workload, harness.Size(5*time.Second, time.Second/2), length)
		harness.LogWindow(t, fmt.Sprintf("updates of %d keys", keys.Count), window)
		stopNodes(t, c)
		return window.Rate()
	}
	bigCluster := prepare(big)
	smallCluster := prepare(small)

	length := harness.Duration(time.Minute, 2*time.Second)
	smallBefore := throughput(smallCluster, small, length/2)
	bigRate := throughput(bigCluster, big, length)
	smallAfter := throughput(smallCluster, small, length/2)
	t.Logf("throughput relative to the small store: %.2f", 2*bigRate/(smallBefore+smallAfter))
}

func TestMemoryOfAProcessIsReported(t *testing.T) {
	resident, peak, err := harness.Memory(os.Getpid())
	require.NoError(t, err)
	require.Positive(t, resident)
	require.GreaterOrEqual(t, peak, resident)
	stop := sampleMemory(t, os.Getpid())
	require.Positive(t, stop())
}
