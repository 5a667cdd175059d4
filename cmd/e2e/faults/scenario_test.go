//go:build e2e

package faults

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	leasePeriod = 2 * time.Second
	// roundLimit is the longest time that a round may take, including the cluster's recovery.
	roundLimit = time.Minute
	// stallTimeout is the time without a response after which a client with a failoverConfig
	// looks for the master again.
	stallTimeout = 300 * time.Millisecond
)

// scenario is a cluster under a workload. Its methods that take a *testing.T must be called from
// the goroutine of that test.
type scenario struct {
	cluster *localcluster.Cluster
	// binary is built from the working tree. It runs the operator's commands, whichever builds
	// the nodes run.
	binary string
	// client makes the test's own requests, which are not part of the workload.
	client *client.Client
	load   *workload
	rng    *rand.Rand
}

// newScenario returns a scenario whose nodes have not been started.
func newScenario(t *testing.T, opts localcluster.Options) *scenario {
	t.Helper()
	opts.Lease = leasePeriod
	return &scenario{
		cluster: harness.NewCluster(t, opts),
		binary:  harness.Binary(t),
		rng:     rand.New(rand.NewPCG(harness.Seed(t), 0)),
	}
}

// startScenario returns a scenario with a healthy cluster and no workload yet.
func startScenario(t *testing.T, opts localcluster.Options) *scenario {
	t.Helper()
	s := newScenario(t, opts)
	require.NoError(t, harness.StartAll(s.cluster))
	s.connect(t, s.failoverConfig())
	require.NoError(t, harness.WaitHealthy(t.Context(), s.cluster))
	return s
}

// failoverConfig configures a client that quickly abandons an unresponsive node.
func (s *scenario) failoverConfig() client.Config {
	cfg := s.cluster.ClientConfig()
	cfg.StallTimeout = stallTimeout
	cfg.DialTimeout = stallTimeout
	cfg.Connections = 1
	return cfg
}

// connect sets s.client, and waits until the cluster serves it.
func (s *scenario) connect(t *testing.T, cfg client.Config) {
	t.Helper()
	c, err := client.New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	require.NoError(t, c.Nop(waitContext(t)), "the cluster does not serve clients")
	s.client = c
}

// startLoad starts the workload. It runs until finish is called or the test ends.
func (s *scenario) startLoad(t *testing.T, opts workloadOptions) {
	t.Helper()
	s.load = &workload{Workload: consistency.NewWorkload("", opts.clients), workloadOptions: opts, seed: s.rng.Uint64()}
	s.load.start(t)
}

// round calls inject under load, waits for the cluster to recover, and looks for lost updates.
func (s *scenario) round(t *testing.T, description string, inject func()) {
	t.Helper()
	start := time.Now()
	t.Logf("round %d: %s", s.load.NextRound(), description)
	// Let the clients write to the keys of this round before the fault.
	time.Sleep(100*time.Millisecond + time.Duration(s.rng.Int64N(int64(300*time.Millisecond))))
	inject()
	require.NoError(t, harness.WaitHealthy(t.Context(), s.cluster))
	s.auditCounters(t)
	require.LessOrEqual(t, time.Since(start), roundLimit, "the round took too long")
}

// auditCounters reads all counters and records the acknowledged increments that are missing.
func (s *scenario) auditCounters(t *testing.T) {
	t.Helper()
	require.NoError(t, s.load.Counters.Audit(waitContext(t), consistency.Native{Client: s.client}))
}

// finish stops the workload. It requires that all nodes end up with the same data, that no update
// was lost, that no read was stale, and that all histories are linearizable.
func (s *scenario) finish(t *testing.T) {
	t.Helper()
	s.load.stop()
	_, err := s.cluster.WaitEqual(waitContext(t))
	require.NoError(t, err)
	s.auditCounters(t)
	require.NoError(t, s.load.Counters.Check())

	operations := 0
	ctx := waitContext(t)
	rounds := s.load.Retire(0)
	for _, r := range rounds {
		require.NoError(t, r.ReadAll(ctx, consistency.Native{Client: s.client}))
	}
	for _, r := range rounds {
		checked, err := r.Check(s.cluster.Dir())
		require.NoError(t, err)
		operations += checked
	}
	t.Logf("%d updates acknowledged, %d with unknown outcome, %d operations refused, %d checked for linearizability",
		s.load.Acks.Total(), s.load.unknown.Load(), s.load.refused.Load(), operations)
}

// master waits for a master and returns its name.
func (s *scenario) master(t *testing.T) string {
	t.Helper()
	master, err := harness.WaitMaster(t.Context(), s.cluster)
	require.NoError(t, err)
	return master
}

// namesExcept returns the names of all nodes but one.
func (s *scenario) namesExcept(name string) []string {
	return slices.DeleteFunc(s.cluster.Names(), func(n string) bool { return n == name })
}

// waitFor polls until check returns nil. It fails at once if a node exits unexpectedly.
func (s *scenario) waitFor(t *testing.T, what string, check func() error) {
	t.Helper()
	err := harness.Poll(t.Context(), harness.Timeout, func() error {
		require.NoError(t, s.cluster.Failed(), "waiting for %s", what)
		return check()
	})
	require.NoError(t, err, "waiting for %s", what)
}

// waitAck returns the time that arrives on a channel from consistency.Acks.Next.
func waitAck(t *testing.T, ack <-chan time.Time) time.Time {
	t.Helper()
	select {
	case at := <-ack:
		return at
	case <-time.After(roundLimit):
		t.Fatalf("no update was acknowledged within %v", roundLimit)
		return time.Time{}
	}
}

// waitContext returns a context that expires after harness.Timeout.
func waitContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// logTimes logs the median and the maximum of times.
func logTimes(t *testing.T, what string, times []time.Duration) {
	t.Helper()
	if len(times) > 0 {
		median := harness.Median(times).Round(time.Millisecond)
		t.Logf("%s: median %v, maximum %v", what, median, slices.Max(times).Round(time.Millisecond))
	}
}
