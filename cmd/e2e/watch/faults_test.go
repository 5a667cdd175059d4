//go:build e2e && linux

package watch

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

const (
	watcherCount = 200
	writerCount  = 16
	lease        = 2 * time.Second
	// maxDelay is the longest allowed time from the acknowledgement of an update to the delivery
	// of its changes.
	maxDelay = 3 * lease
	// partitionSignal makes a watchnode start or stop dropping the packets of its peers.
	partitionSignal = syscall.SIGUSR2
)

var watchnode = harness.Program{Package: "./cmd/e2e/internal/watchnode"}

// killInterval returns the time between two kills of the master.
func killInterval() time.Duration { return harness.Size(20*time.Second, 8*time.Second) }

func TestWatchersReceiveEveryChangeDespiteFaults(t *testing.T) {
	opts := localcluster.Options{Binary: harness.Build(t, watchnode)}
	watchers := runScenario(t, opts, harness.Duration(2*time.Minute, killInterval()))
	for i, w := range watchers {
		name := fmt.Sprintf("watcher %d of %s", i, w.prefix)
		missed := w.missedChanges()
		require.Zero(t, len(missed), "%s missed changes, first %+v", name, missed[:min(len(missed), 5)])
		require.Zero(t, w.duplicates, "%s received changes twice", name)
		require.Zero(t, w.outOfOrder, "%s received changes out of order", name)
		require.Zero(t, w.unknown, "%s received changes that no writer made", name)
		require.Equal(t, w.stored, w.copy.Entries, "the copy of %s differs from the store", name)
		require.LessOrEqual(t, w.longestDelay, maxDelay, "%s received a change too late", name)
	}
}

// The injected bug omits the writes of user functions from the change feed.
func TestControlWatchersMissUnreportedFunctionWrites(t *testing.T) {
	binary, env := harness.Mutant(t, watchnode, "functions-untold")
	watchers := runScenario(t, localcluster.Options{Binary: binary, Env: env}, killInterval())
	var missed []changeID
	for _, w := range watchers {
		missed = append(missed, w.missedChanges()...)
	}
	require.NotEmpty(t, missed, "the watchers did not detect the injected bug")
	for _, id := range missed {
		require.Contains(t, []int{stepFunctionSet, stepFunctionDelete}, id.number%changesPerRound,
			"missed change %+v was not made by the user function", id)
	}
}

// runScenario runs writers and watchers under faults for at least the given time. It returns the
// stopped watchers for the caller to check.
func runScenario(t *testing.T, opts localcluster.Options, length time.Duration) []*watcher {
	opts.Lease = lease
	cluster, _ := harness.StartCluster(t, opts)
	ctx, cancel := context.WithTimeout(t.Context(), length+5*harness.Timeout)
	defer cancel()
	require.NoError(t, harness.WaitHealthy(ctx, cluster))
	c, err := client.New(cluster.ClientConfig())
	require.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, c.Close()) })

	writers := make([]*writer, writerCount)
	for id := range writers {
		writers[id] = newWriter(c, id)
		require.NoError(t, writers[id].writeFirstChange(ctx))
	}

	// If the test fails early, these cleanups wait for the goroutines and report their errors.
	var watching, writing errgroup.Group
	t.Cleanup(func() { assert.NoError(t, watching.Wait()) })
	t.Cleanup(func() { assert.NoError(t, writing.Wait()) })

	watchCtx, stopWatchers := context.WithCancel(ctx)
	defer stopWatchers()
	watchers := newWatchers(writers)
	for _, w := range watchers {
		watching.Go(func() error { return w.run(watchCtx, c) })
	}
	waitForWatchers(ctx, t, cluster, c, watchers)

	stopWriters := make(chan struct{})
	for _, w := range writers {
		writing.Go(func() error { return w.run(ctx, stopWriters) })
	}
	injectFaults(t, cluster, length)
	close(stopWriters)
	require.NoError(t, writing.Wait())
	require.NoError(t, cluster.Failed())

	waitForWatchers(ctx, t, cluster, c, watchers)
	stopWatchers()
	require.NoError(t, watching.Wait())

	keys := client.Prefix(rootPrefix)
	stored, err := c.RangeEntries(ctx, keys.First, keys.Last, -1)
	require.NoError(t, err)
	var changes, resets int
	var longestDelay time.Duration
	for _, w := range watchers {
		w.finish(stored)
		changes += w.changes
		resets += w.resets
		longestDelay = max(longestDelay, w.longestDelay)
	}
	t.Logf("%d watchers received %d changes and %d resets; the longest delay was %v",
		len(watchers), changes, resets, longestDelay.Round(time.Millisecond))
	return watchers
}

// newWatchers creates the watchers. A quarter of them follow all writers, and the others follow one
// writer each. A third of them reconnect periodically, so that restarted nodes get watchers again.
func newWatchers(writers []*writer) []*watcher {
	watchers := make([]*watcher, watcherCount)
	for i := range watchers {
		prefix := rootPrefix
		if i%4 != 0 {
			prefix = writers[i/4%len(writers)].prefix
		}
		reconnectEvery := 24 * time.Hour
		if i%3 == 0 {
			reconnectEvery = killInterval()/3 + time.Duration(i)*time.Millisecond
		}
		watchers[i] = newWatcher(prefix, writers, reconnectEvery)
	}
	return watchers
}

// waitForWatchers waits until every watcher has passed all updates acknowledged so far.
func waitForWatchers(ctx context.Context, t *testing.T, cluster *localcluster.Cluster, c *client.Client, watchers []*watcher) {
	t.Helper()
	instance, err := c.GetTxID(ctx, waitMaster(t, cluster))
	require.NoError(t, err)
	require.NoError(t, harness.Poll(ctx, harness.Timeout, func() error {
		for i, w := range watchers {
			if reached := w.reached.Load(); reached < uint64(instance) {
				return fmt.Errorf("watcher %d has reached instance %d of %d", i, reached, instance)
			}
		}
		return nil
	}))
}

// injectFaults kills the master in the middle of every killInterval. After the second kill, or
// after the only one, it also partitions a follower.
func injectFaults(t *testing.T, cluster *localcluster.Cluster, length time.Duration) {
	interval := killInterval()
	kills := max(int(length/interval), 1)
	start := time.Now()
	for i := range kills {
		time.Sleep(time.Until(start.Add(time.Duration(i)*interval + interval/2)))
		killMaster(t, cluster)
		if i == min(1, kills-1) {
			partitionFollower(t, cluster)
		}
	}
	time.Sleep(time.Until(start.Add(length)))
}

func killMaster(t *testing.T, cluster *localcluster.Cluster) {
	master := waitMaster(t, cluster)
	t.Logf("killing master %s; watchers per node: %v", master, watchersPerNode(t, cluster))
	require.NoError(t, cluster.Kill(master))
	waitMaster(t, cluster)
	require.NoError(t, cluster.Start(master))
	require.NoError(t, harness.WaitHealthy(t.Context(), cluster))
}

// partitionFollower partitions the follower with the most watchers for longer than maxDelay. Its
// watchers can only receive their changes in time by moving to another node.
func partitionFollower(t *testing.T, cluster *localcluster.Cluster) {
	master := waitMaster(t, cluster)
	watchers := watchersPerNode(t, cluster)
	followers := slices.DeleteFunc(cluster.Names(), func(name string) bool { return name == master })
	follower := slices.MaxFunc(followers, func(a, b string) int { return watchers[a] - watchers[b] })
	t.Logf("partitioning follower %s; watchers per node: %v", follower, watchers)
	require.NoError(t, cluster.Signal(follower, partitionSignal))
	time.Sleep(maxDelay + lease)

	page, err := cluster.Brief(t.Context(), follower)
	require.NoError(t, err)
	require.Empty(t, page.Master, "%s still follows a master, so the partition had no effect", follower)
	t.Logf("healing the partition; watchers per node: %v", watchersPerNode(t, cluster))
	require.NoError(t, cluster.Signal(follower, partitionSignal))
	require.NoError(t, harness.WaitHealthy(t.Context(), cluster))
}

func waitMaster(t *testing.T, cluster *localcluster.Cluster) string {
	t.Helper()
	master, err := harness.WaitMaster(t.Context(), cluster)
	require.NoError(t, err)
	return master
}

// watchersPerNode returns the number of watchers of each node that responds.
func watchersPerNode(t *testing.T, cluster *localcluster.Cluster) map[string]int {
	counts := map[string]int{}
	for _, name := range cluster.Names() {
		if page, err := cluster.Brief(t.Context(), name); err == nil {
			counts[name] = page.Watch.Watchers
		}
	}
	return counts
}
