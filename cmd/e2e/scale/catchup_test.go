//go:build e2e

package scale

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// The performance targets while a follower is down or catches up.
const (
	// targetAchieved is the throughput relative to the offered load.
	targetAchieved = 0.95
	// targetP99 is the 99th percentile of the latency relative to that of the healthy cluster.
	targetP99 = 3.0
)

// loadedCluster is a cluster that receives updates at a fixed rate, however slowly it responds.
type loadedCluster struct {
	cluster  *localcluster.Cluster
	recorder *load.Recorder
	rate     float64       // offered updates per second
	baseP99  time.Duration // latency while all nodes are healthy
}

func TestFollowerCatchesUpUnderLoad(t *testing.T) {
	keys := rawload.Keys{Count: harness.Size(1_000_000, 20_000), Value: valueBytes}
	missedUpdates := harness.Size[int64](300_000, 4000)
	entryBytes := int64(len(keys.Name(0)) + keys.Value)
	requireSpaceFor(t, keys.Count)
	l := startLoadedCluster(t, keys)

	t.Run("from the log", func(t *testing.T) {
		follower := healthyFollower(t, l.cluster)
		missed := l.killFor(t, follower, missedUpdates)
		const headerBytes = 12 // the opcode and two lengths of a request
		l.catchUp(t, follower, missed*(headerBytes+entryBytes))
		require.Zero(t, status(t, l.cluster, follower).Snapshots.Installed,
			"the follower installed a snapshot, because the log was truncated or too long for a store of this size")
	})
	t.Run("from a snapshot", func(t *testing.T) {
		follower := healthyFollower(t, l.cluster)
		l.killFor(t, follower, missedUpdates/2)
		// The follower cannot have any instance that the master proposes from now on.
		master, err := harness.WaitMaster(t.Context(), l.cluster)
		require.NoError(t, err)
		missing := status(t, l.cluster, master).Last + 1
		for _, name := range otherNodes(l.cluster, follower) {
			collapsePast(t, l.cluster, name, missing)
		}
		l.catchUp(t, follower, int64(keys.Count)*entryBytes)
		require.Positive(t, status(t, l.cluster, follower).Snapshots.Installed, "snapshots installed")
	})
}

// startLoadedCluster fills a cluster, measures its peak throughput, and offers it a fraction of
// that throughput until the test ends.
func startLoadedCluster(t *testing.T, keys rawload.Keys) *loadedCluster {
	t.Helper()
	segmentBytes := harness.Size(16<<20, 256<<10)
	warmUp := harness.Size(5*time.Second, time.Second/2)
	length := harness.Size(15*time.Second, 2*time.Second)
	// The short measurement of the peak is imprecise, so the short form leaves more headroom.
	fraction := harness.Size(0.5, 0.25)

	c := newCluster(t, localcluster.Options{Settings: []localcluster.Setting{
		{Key: "tlog_max_size", Value: strconv.Itoa(segmentBytes)},
	}})
	startNodes(t, c)
	fill(t, c, keys)
	peak := measure(t, closedLoad(t, c, peakClients, keys.Updates()), warmUp, length)
	harness.LogWindow(t, "peak", peak)
	require.Positive(t, peak.Acked, "updates acknowledged at peak load")

	l := &loadedCluster{cluster: c, recorder: load.NewRecorder(), rate: peak.Rate() * fraction}
	workload := rawload.OpenLoop{
		Router:   masterRouter(c),
		Cluster:  c.Config().ClusterID,
		Conns:    64,
		Rate:     l.rate,
		Source:   keys.Updates(),
		Seed:     harness.Seed(t),
		Recorder: l.recorder,
	}
	background(t, workload.Run)
	sleep(t, warmUp)
	l.recorder.Take()
	sleep(t, length)
	healthy := l.recorder.Take()
	harness.LogWindow(t, fmt.Sprintf("healthy, with %.0f updates/s offered", l.rate), &healthy)
	l.baseP99 = max(healthy.At(99), time.Microsecond)
	return l
}

func healthyFollower(t *testing.T, c *localcluster.Cluster) string {
	t.Helper()
	return otherNodes(c, waitHealthy(t, c))[0]
}

// killFor kills a follower and waits until it has missed at least the given number of updates. It
// returns the actual number.
func (l *loadedCluster) killFor(t *testing.T, follower string, updates int64) int64 {
	t.Helper()
	l.recorder.Take()
	require.NoError(t, l.cluster.Kill(follower))
	before := l.recorder.Total()
	expected := time.Duration(float64(updates) / l.rate * float64(time.Second))
	waitAcks(t, l.recorder, updates, expected+10*time.Minute)
	l.logPhase(t, "follower down")
	return l.recorder.Total() - before
}

// collapsePast collapses the log of a node until it no longer contains the given instance.
func collapsePast(t *testing.T, c *localcluster.Cluster, name string, instance uint64) {
	t.Helper()
	require.NoError(t, harness.Poll(t.Context(), 5*time.Minute, func() error {
		page, err := c.Brief(t.Context(), name)
		if err != nil || page.Log.First > instance {
			return err
		}
		conn, err := rawload.Dial(t.Context(), c.Dialer(), c.Address(name), c.Config().ClusterID)
		if err != nil {
			return err
		}
		defer conn.Close()
		if _, err := conn.Collapse(1); err != nil {
			return err
		}
		return fmt.Errorf("the log of %s starts at instance %d, and still contains %d", name, page.Log.First, instance)
	}))
}

// catchUp starts a follower and waits until it has caught up. It logs the speed, assuming that the
// follower had to fetch the given number of bytes.
func (l *loadedCluster) catchUp(t *testing.T, follower string, bytes int64) {
	t.Helper()
	commit := func() (uint64, error) {
		master, err := harness.WaitMaster(t.Context(), l.cluster)
		if err != nil {
			return 0, err
		}
		page, err := l.cluster.Brief(t.Context(), master)
		return page.Commit, err
	}
	commitAtStart, err := commit()
	require.NoError(t, err)

	require.NoError(t, l.cluster.Start(follower))
	start := time.Now()
	l.recorder.Take()
	require.NoError(t, harness.Poll(t.Context(), longTimeout, func() error {
		current, err := commit()
		if err != nil {
			return err
		}
		page, err := l.cluster.Brief(t.Context(), follower)
		if err != nil {
			return err
		}
		if page.Applied < commitAtStart || page.Applied+harness.MaxLag < current {
			return fmt.Errorf("%s has applied %d of %d instances", follower, page.Applied, current)
		}
		return nil
	}))
	elapsed := time.Since(start)
	l.logPhase(t, "catching up")

	megabytes := float64(bytes) / 1e6
	t.Logf("caught up with %.1f MB in %s (%.1f MB/s); the disk copies a file of that size at %.1f MB/s",
		megabytes, harness.Format(elapsed), megabytes/elapsed.Seconds(), copySpeed(t, t.TempDir(), bytes)/1e6)
}

// logPhase logs the results of the load since the last call of Take on the recorder.
func (l *loadedCluster) logPhase(t *testing.T, phase string) {
	t.Helper()
	window := l.recorder.Take()
	harness.LogWindow(t, phase, &window)
	harness.LogAtLeast(t, phase+": throughput relative to the offered load", window.Rate()/l.rate, targetAchieved)
	harness.LogAtMost(t, phase+": p99 relative to the healthy cluster", float64(window.At(99))/float64(l.baseP99), targetP99)
}

// The other nodes keep their whole log here, so they can choose between sending the log and
// offering a snapshot.
func TestFollowerCatchesUpFromEmptyDisk(t *testing.T) {
	keys := rawload.Keys{Count: harness.Size(2_000_000, 20_000), Value: valueBytes}
	requireSpaceFor(t, keys.Count)
	c := newCluster(t, localcluster.Options{})
	startNodes(t, c)
	fill(t, c, keys)
	waitHealthy(t, c)
	// A clean stop makes every node write a checkpoint with all keys.
	stopNodes(t, c)
	startNodes(t, c)

	for range harness.Size(3, 1) {
		follower := healthyFollower(t, c)
		applied := status(t, c, follower).Applied
		wipe(t, c, follower)
		require.NoError(t, c.Start(follower))

		start := time.Now()
		require.NoError(t, harness.Poll(t.Context(), longTimeout, func() error {
			page, err := c.Brief(t.Context(), follower)
			if err == nil && page.Applied < applied {
				return fmt.Errorf("%s has applied %d of %d instances", follower, page.Applied, applied)
			}
			return err
		}))
		elapsed := time.Since(start)
		t.Logf("caught up in %s; snapshots installed: %d", harness.Format(elapsed), status(t, c, follower).Snapshots.Installed)
	}
}
