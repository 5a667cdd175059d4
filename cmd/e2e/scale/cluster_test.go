//go:build e2e

package scale

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	// valueBytes is the size of the values in all tests that use rawload.Keys.
	valueBytes = 100
	// peakClients is the number of clients that saturates a cluster.
	peakClients = 256
	// throttledPercent is the share of the time for which a slow follower runs.
	throttledPercent = 15
	// longTimeout limits waits whose length grows with the amount of data.
	longTimeout = 15 * time.Minute
)

// newCluster is like harness.NewCluster, but leaves a node enough time to write a large checkpoint
// when it stops. The test fails if a node exits unexpectedly.
func newCluster(t *testing.T, opts localcluster.Options) *localcluster.Cluster {
	t.Helper()
	opts.StopGrace = 3 * time.Minute
	c := harness.NewCluster(t, opts)
	t.Cleanup(func() { assert.NoError(t, c.Failed()) })
	return c
}

// startNodes starts the nodes that are not running, and returns the name of the master.
func startNodes(t *testing.T, c *localcluster.Cluster) string {
	t.Helper()
	master, err := harness.Up(t.Context(), c)
	require.NoError(t, err)
	return master
}

// stopNodes stops all nodes cleanly and concurrently.
func stopNodes(t *testing.T, c *localcluster.Cluster) {
	t.Helper()
	require.NoError(t, c.Failed())
	errs := make([]error, len(c.Names()))
	var wg sync.WaitGroup
	for i, name := range c.Names() {
		wg.Go(func() { errs[i] = c.Stop(name) })
	}
	wg.Wait()
	require.NoError(t, errors.Join(errs...))
}

// waitHealthy waits until all nodes have caught up, and returns the name of the master.
func waitHealthy(t *testing.T, c *localcluster.Cluster) string {
	t.Helper()
	require.NoError(t, harness.WaitHealthy(t.Context(), c))
	master, err := harness.WaitMaster(t.Context(), c)
	require.NoError(t, err)
	return master
}

func otherNodes(c *localcluster.Cluster, name string) []string {
	return slices.DeleteFunc(c.Names(), func(n string) bool { return n == name })
}

func status(t *testing.T, c *localcluster.Cluster, name string) admin.StatusPage {
	t.Helper()
	page, err := c.Brief(t.Context(), name)
	require.NoError(t, err)
	return page
}

func newClient(t *testing.T, c *localcluster.Cluster) *client.Client {
	t.Helper()
	cl, err := client.New(c.ClientConfig())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, cl.Close()) })
	return cl
}

// masterRouter returns a router that directs load to the current master.
func masterRouter(c *localcluster.Cluster) *rawload.Router {
	router := rawload.NewRouter(func(ctx context.Context) (string, error) {
		master, err := harness.WaitMaster(ctx, c)
		if err != nil {
			return "", err
		}
		return c.Address(master), nil
	})
	router.Dialer = c.Dialer()
	return router
}

// closedLoad returns a load of clients that each wait for a response before the next request.
func closedLoad(t *testing.T, c *localcluster.Cluster, clients int, source rawload.Source) *rawload.ClosedLoop {
	t.Helper()
	return &rawload.ClosedLoop{
		Router:   masterRouter(c),
		Cluster:  c.Config().ClusterID,
		Clients:  clients,
		Source:   source,
		Seed:     harness.Seed(t),
		Recorder: load.NewRecorder(),
	}
}

// measure runs a load for the warm-up time and then for d, and returns the results of the latter.
func measure(t *testing.T, workload *rawload.ClosedLoop, warmUp, d time.Duration) *load.Window {
	t.Helper()
	window, err := workload.Measure(t.Context(), warmUp, d, nil)
	require.NoError(t, err)
	return &window
}

// background calls run in a new goroutine. Calling stop, or the end of the test, cancels the
// context of run and waits for it to return. The test fails if run returns an error.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() { result <- run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		assert.NoError(t, <-result, "background workload")
	})
	t.Cleanup(stop)
	return stop
}

// throttle lets a node run for only the given percentage of every 100 ms, until release is called.
func throttle(t *testing.T, c *localcluster.Cluster, node string, percent int) (release func()) {
	return background(t, func(ctx context.Context) error {
		for harness.Sleep(ctx, time.Duration(percent)*time.Millisecond) == nil {
			if err := c.Signal(node, syscall.SIGSTOP); err != nil {
				return err
			}
			time.Sleep(time.Duration(100-percent) * time.Millisecond)
			if err := c.Signal(node, syscall.SIGCONT); err != nil {
				return err
			}
		}
		return nil
	})
}

// waitAcks waits until the recorder has counted n more acknowledgements.
func waitAcks(t *testing.T, recorder *load.Recorder, n int64, timeout time.Duration) {
	t.Helper()
	before := recorder.Total()
	require.NoError(t, harness.Poll(t.Context(), timeout, func() error {
		if acked := recorder.Total() - before; acked < n {
			return fmt.Errorf("only %d of %d updates were acknowledged", acked, n)
		}
		return nil
	}))
}

// fill writes every key once, and returns the number of keys written per second.
func fill(t *testing.T, c *localcluster.Cluster, keys rawload.Keys) float64 {
	t.Helper()
	t.Logf("writing %v", keys)
	batches := rawload.Batches{Router: masterRouter(c), Cluster: c.Config().ClusterID, Keys: keys, Conns: 4, Steps: 200, Window: 4}
	start := time.Now()
	require.NoError(t, batches.Run(t.Context()))
	return float64(keys.Count) / time.Since(start).Seconds()
}

func sleep(t *testing.T, d time.Duration) {
	t.Helper()
	require.NoError(t, harness.Sleep(t.Context(), d))
}
