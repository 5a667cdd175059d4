//go:build e2e

package backup

import (
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

func TestEveryPointIsRestorableAfterKillsAndAnOutage(t *testing.T) {
	forEachDestination(t, func(t *testing.T, d destination) {
		random := rand.New(rand.NewPCG(harness.Seed(t), 0))
		length := harness.Duration(5*time.Minute, 20*time.Second)
		// Small log files and frequent checkpoints make the archiver read across files after the outage.
		c := startCluster(t, d.location, localcluster.Options{Tiny: true,
			Settings: []localcluster.Setting{{Key: "backup_interval", Value: (length / 4).String()}}})
		w := c.startWorkload()
		c.injectFaults(w, d, length)
		second, beforeDelete := w.massDelete()
		w.waitForWrites(10)
		writes := w.record()
		c.waitArchived(writes[len(writes)-1].instance)

		ballot := c.BriefStatus(c.Master()).Ballot
		undisturbedFrom := len(w.record())
		for i := range 5 {
			// Each instance comes from another fifth of the run.
			n := (i*len(writes) + random.IntN(len(writes))) / 5
			t.Run(fmt.Sprint("instance ", i+1), func(t *testing.T) {
				t.Logf("restoring instance %d", writes[n].instance)
				restored := c.beside(t)
				restored.restoreAlone("--to-instance", fmt.Sprint(writes[n].instance))
				restored.requireState(stateAfter(writes[:n+1]))
			})
		}
		t.Run("second before the mass delete", func(t *testing.T) {
			restored := c.beside(t)
			restored.restore("--to-time", second.Format(time.RFC3339))
			restored.requireState(beforeDelete)
			restored.put() // must reach neither the original nor its archive
		})
		last := w.waitForWrites(10)
		require.Equal(t, ballot, c.BriefStatus(c.Master()).Ballot, "the original held an election during the restores")
		var slowest time.Duration
		during := w.record()[undisturbedFrom:]
		for _, write := range during {
			require.Equal(t, 1, write.attempts, "a write to the original failed during the restores")
			slowest = max(slowest, write.latency)
		}
		t.Logf("%d writes before the restores, and %d during them, of which the slowest took %s", undisturbedFrom, len(during), harness.Format(slowest))

		c.requireState(stateAfter(w.finish()))
		require.Nil(t, c.waitArchived(last.instance).LastGap)
		c.requireNoGap(d, writes[0].instance, last.instance)
		require.NoError(t, c.Failed())
	})
}

// injectFaults kills the master three times within the given time. The second kill happens while the
// destination is unreachable, so that a node which has archived nothing must catch up from the logs.
func (c *cluster) injectFaults(w *workload, d destination, length time.Duration) {
	outage := harness.Size(30*time.Second, 8*time.Second)
	start := time.Now()
	sleepUntil := func(offset time.Duration) { time.Sleep(time.Until(start.Add(offset))) }
	killMaster := func() {
		c.KillNodes(c.Master())
		w.waitForWrites(10)
		c.join()
	}

	sleepUntil(length / 10)
	killMaster()

	sleepUntil(length * 4 / 10)
	require.NoError(c.t, d.disconnect())
	disconnected := time.Now()
	time.Sleep(outage / 3)
	killMaster()
	c.waitForBackup("the outage to be reported", func(b *clusterinfo.BackupStatus) bool { return b.Problem != "" })
	time.Sleep(time.Until(disconnected.Add(outage)))
	last := w.waitForWrites(1)
	require.NoError(c.t, d.reconnect())
	reconnected := time.Now()
	c.waitArchived(last.instance)
	c.t.Logf("the archive caught up %s after an outage of %s", harness.Format(time.Since(reconnected)), harness.Format(reconnected.Sub(disconnected)))

	sleepUntil(length * 8 / 10)
	killMaster()
	sleepUntil(length)
}

// requireNoGap checks that the archive is intact, and has a single timeline that covers both instances.
func (c *cluster) requireNoGap(d destination, first, last uint64) {
	c.MustRun("backup", "verify")
	catalog, err := archive.ReadCatalog(harness.OpenBucket(c.t, d.location))
	require.NoError(c.t, err)
	require.Len(c.t, catalog.Timelines, 1)
	ranges := catalog.Ranges()
	require.Len(c.t, ranges, 1)
	require.LessOrEqual(c.t, uint64(ranges[0].From.Instance), first)
	require.GreaterOrEqual(c.t, uint64(ranges[0].To.Instance), last)
	timeline := catalog.Timelines[0]
	c.t.Logf("the archive has %d full backups and %d segments, and covers %v", len(timeline.Backups), len(timeline.Segments), ranges[0])
}

func TestLosingAllDisksLosesAtMostFiveSeconds(t *testing.T) {
	const maxLoss = 5 * time.Second
	forEachDestination(t, func(t *testing.T, d destination) {
		random := rand.New(rand.NewPCG(harness.Seed(t), 0))
		c := startCluster(t, d.location, localcluster.Options{})
		w := c.startWorkload()
		// The random part varies the position of the disaster between two segments.
		time.Sleep(harness.Duration(30*time.Second, maxLoss+2*time.Second) + time.Duration(random.Int64N(int64(2*time.Second))))
		w.waitForWrites(1)
		destroyed := time.Now()
		c.destroyDisks()
		w.stop()
		writes := w.record()

		c.restore("--replace")
		got := c.read()
		kept := len(writes)
		for stateAfter(writes[:kept]).differences(got) != "" {
			kept--
			require.Positive(t, kept, "the original never had the restored state: %s", stateAfter(writes).differences(got))
		}
		c.requireState(stateAfter(writes[:kept]))
		lost := slices.DeleteFunc(slices.Clone(writes[kept:]), func(w write) bool { return w.acked.IsZero() })
		var loss time.Duration
		if len(lost) > 0 {
			loss = destroyed.Sub(lost[0].acked)
		}
		t.Logf("the last %s of writes are missing (%d of %d)", harness.Format(loss), len(lost), len(writes))
		require.LessOrEqual(t, loss, maxLoss)

		revision := c.put()
		for _, write := range writes {
			require.Greater(t, revision, write.revision, "the successor repeats a revision")
		}
		// The successor takes over the archive without any command.
		c.waitArchived(c.Applied(c.Master()))
		c.MustRun("backup", "verify")
	})
}

func TestRestoringOneBackupTwiceRepeatsNoRevision(t *testing.T) {
	c := startCluster(t, "", localcluster.Options{})
	file := filepath.Join(harness.Dir(t), "backup")
	highest := c.put()
	c.MustRun("backup", "create", file)
	writeMore := func() {
		for range 20 {
			revision := c.put()
			require.Greater(t, revision, highest)
			highest = revision
		}
	}
	writeMore()
	for _, flag := range []string{"--replace", "--replace", "--other-network", "--other-network"} {
		c.destroyDisks()
		c.restore(file, flag)
		writeMore()
	}
}
