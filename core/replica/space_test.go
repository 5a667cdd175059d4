package replica

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/tlog"
)

// narrow gives every node a log of small segments, and a configuration that retains all of them.
func narrow(b *bench) {
	b.configure = func(_ int, c *Config) {
		c.TLogMaxSize, c.LogCacheBytes, c.Reserve = 1<<20, 1, 2<<20
		c.Retention = tlog.Retention{Bytes: 1 << 40}
	}
}

// fillLog writes updates of 100 KB, and returns the first error.
func (b *bench) fillLog(m, megabytes int) error {
	for k := range 10 * megabytes {
		u := fmt.Sprintf("%06d%0100000d", k, 0)
		if a := b.submit(m, u); a.Err != nil {
			return fmt.Errorf("after %d KB: %w", 100*k, a.Err)
		}
		delete(b.responses, u)
		b.sms[m].Updates = nil // little data: only the log grows
	}
	return nil
}

// A disk of 30 MB with almost no data accepts 100 MB of updates, although the configuration retains
// the whole log. No regular checkpoint would be due in that time.
func TestReplica_UnneededLogIsRemovedBeforeUpdatesAreRefused(t *testing.T) {
	b := newBench(t, 1, narrow)
	m := b.elect()
	b.disks[m].SetCapacity(30 << 20)
	megabytes := 100
	if testing.Short() {
		megabytes = 40
	}
	require.NoError(t, b.fillLog(m, megabytes))
	require.False(t, b.status(m).DiskLow)
}

// A node that starts on a full disk finds the checkpoints of an earlier process, which do not allow
// it to remove any log. It writes its own.
func TestReplica_ADiskFullOfLogIsFreedAfterARestart(t *testing.T) {
	b := newBench(t, 1, narrow)
	m := b.elect()
	require.NoError(t, b.fillLog(m, 20))
	b.nodes[m].Checkpoint("written")
	b.until("a checkpoint", func() bool { return b.status(m).Checkpoint > 0 })
	b.kill(m)
	b.disks[m].SetCapacity(b.disks[m].Used() + 1<<19) // less than a segment
	b.open(m)
	b.elect()
	b.until("there is free space", func() bool { return b.status(m).DiskFree > 10<<20 && !b.status(m).DiskLow })
	require.NoError(t, b.fillLog(m, 5))
}

// An operator's stop request does not wait for checkpoints that only free space in the log.
func TestReplica_AStopDoesNotWaitForCheckpointsThatFreeSpace(t *testing.T) {
	b := newBench(t, 1, narrow)
	m := b.elect()
	require.NoError(t, b.fillLog(m, 5))
	b.disks[m].SetCapacity(b.disks[m].Used() + 1<<19)
	b.hold[m] = true
	for range 2000 {
		b.iterate()
		b.runHeld(m, JobMaintenance)
	}
	require.NotEmpty(t, b.nodes[m].admin.checkpoints, "checkpoints are requested to free space")
	b.nodes[m].Stop(b.now, "stop")
	require.Empty(t, b.nodes[m].admin.checkpoints)
}

// A second checkpoint of the same instance waits for the log, and compaction runs in the meantime. If such a job
// counted as the checkpoint, a node with a full disk would request more compaction after each job, without end.
func TestCheckpointer_CompactionDoesNotCompleteARepeatedCheckpoint(t *testing.T) {
	b := newBench(t, 1)
	m := b.elect()
	require.NoError(t, b.submit(m, "a").Err)
	r := b.nodes[m]
	r.Checkpoint("first")
	b.until("a checkpoint", func() bool { return b.status(m).Checkpoint > 0 })
	require.True(t, r.freezer.freezeLocally(b.now))
	require.Equal(t, r.checkpointer.newest, r.checkpointer.immutable)

	r.space.noteDiskFull(b.now)
	r.sm.Shrink()
	for jobs := 0; ; jobs++ {
		require.Less(t, jobs, 100)
		s := r.sm.NextSlice(false)
		if s == nil {
			require.Positive(t, jobs)
			return
		}
		s.Run()
		r.checkpointer.finishSlice(b.now, s)
	}
}
