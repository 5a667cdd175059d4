//go:build e2e && linux

package watch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// costCluster is a cluster whose watchers all connect to the master.
type costCluster struct {
	cluster   *localcluster.Cluster
	master    string
	idleCount int
}

// The test fails if a watcher is not served or an update fails. The costs are only logged.
//
// The order of the subtests matters for the results. Memory is measured before updates have grown
// the heap, and the slow consumer before the master is busy with closing thousands of watches.
func TestMasterServesUpdatesBesideWatchers(t *testing.T) {
	c := &costCluster{idleCount: harness.Size(10_000, 500)}
	requireOpenFiles(t, c.idleCount+1000)
	c.cluster, c.master = harness.StartCluster(t, localcluster.Options{Lease: core.DefaultLease, StopGrace: harness.Timeout})

	t.Run("memory and CPU of idle watchers", c.measureIdleWatchers)
	t.Run("updates with a slow consumer", func(t *testing.T) { c.compareThroughput(t, c.startSlowConsumer) })
	t.Run("updates with idle watchers", func(t *testing.T) { c.compareThroughput(t, c.startIdleWatchers) })
}

func requireOpenFiles(t *testing.T, n int) {
	t.Helper()
	var limit syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	if limit.Max < uint64(n) {
		harness.Skip(t, "this test needs %d open files per process, but the limit is %d (ulimit -Hn)", n, limit.Max)
	}
}

func (c *costCluster) measureIdleWatchers(t *testing.T) {
	// An idle watcher receives one batch per lease period.
	period := harness.Size(core.DefaultLease, time.Second)
	pid := c.cluster.PID(c.master)
	usage := func() (memory int64, cpu time.Duration) {
		before := harness.CPUTime(pid)
		time.Sleep(period)
		memory, _, err := harness.Memory(pid)
		require.NoError(t, err)
		return memory, harness.CPUTime(pid) - before
	}

	memoryBefore, cpuBefore := usage()
	start := time.Now()
	c.startIdleWatchers(t)
	t.Logf("%d watchers were served after %v", c.idleCount, time.Since(start).Round(time.Millisecond))
	memory, cpu := usage()
	t.Logf("each watcher takes %d bytes of memory and %.1f µs of CPU time per second",
		(memory-memoryBefore)/int64(c.idleCount), float64((cpu-cpuBefore).Microseconds())/period.Seconds()/float64(c.idleCount))
}

// startIdleWatchers starts watchers of distinct prefixes that never change, and waits until all of
// them are served. They run until stop is called or the test ends.
func (c *costCluster) startIdleWatchers(t *testing.T) (stop func()) {
	cfg := c.cluster.ClientConfig()
	cfg.FixedNodes = true
	cfg.Nodes = slices.DeleteFunc(cfg.Nodes, func(n client.Node) bool { return n.Name != c.master })
	cl, err := client.New(cfg)
	require.NoError(t, err)
	var wg sync.WaitGroup
	stop = sync.OnceFunc(func() {
		assert.NoError(t, cl.Close())
		wg.Wait()
	})
	t.Cleanup(stop)

	var served atomic.Int64
	for i := range c.idleCount {
		wg.Go(func() {
			for batch := range cl.Watch(t.Context(), fmt.Sprintf("idle/%d/", i), client.ResumeToken{}) {
				if batch.Reset {
					served.Add(1)
				}
			}
		})
	}
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
		if n := served.Load(); n < int64(c.idleCount) {
			return fmt.Errorf("only %d of %d watchers are served", n, c.idleCount)
		}
		return nil
	}))
	return stop
}

// startSlowConsumer starts a watcher of all keys that never reads from its connection.
func (c *costCluster) startSlowConsumer(t *testing.T) (stop func()) {
	conn, err := rawload.Dial(t.Context(), c.cluster.Dialer(), c.cluster.Address(c.master), c.cluster.Config().ClusterID)
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	require.NoError(t, conn.Send(wire.AppendWatch(nil, "", "")))
	return conn.Close
}

// compareThroughput logs the throughput with watchers relative to that without. It alternates the
// order of the two measurements, so that other work on the machine affects both alike.
func (c *costCluster) compareThroughput(t *testing.T, startWatchers func(*testing.T) (stop func())) {
	withWatchers := func() float64 {
		stop := startWatchers(t)
		defer stop()
		return c.throughput(t)
	}
	var baselines, ratios []float64
	for round := range harness.Size(11, 1) {
		var with, without float64
		if round%2 == 0 {
			without = c.throughput(t)
			with = withWatchers()
		} else {
			with = withWatchers()
			without = c.throughput(t)
		}
		baselines = append(baselines, without)
		ratios = append(ratios, with/without)
	}
	t.Logf("median throughput: %.0f updates/s without watchers, and %.2f times that with them",
		harness.Median(baselines), harness.Median(ratios))
}

// throughput returns the updates per second of 64 clients. No update may fail.
func (c *costCluster) throughput(t *testing.T) float64 {
	router := rawload.NewRouter(func(context.Context) (string, error) { return c.cluster.Address(c.master), nil })
	router.Dialer = c.cluster.Dialer()
	workload := rawload.ClosedLoop{
		Router:  router,
		Cluster: c.cluster.Config().ClusterID,
		Clients: 64,
		Source:  rawload.Keys{Count: 100_000, Value: 100}.Updates(),
	}
	window, err := workload.Measure(t.Context(), time.Second/2, harness.Size(2*time.Second, time.Second), nil)
	require.NoError(t, err)
	require.NoError(t, window.Why, "%d updates failed", window.Failed)
	return window.Rate()
}
