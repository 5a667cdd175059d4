//go:build e2e && linux

package recovery

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// survivorRole is the state of the surviving node at the time when the other disks are lost.
type survivorRole string

const (
	wasMaster   survivorRole = "master"
	wasFollower survivorRole = "follower"
	// wasBehind means that the node crashed earlier, and has missed acknowledged updates.
	wasBehind survivorRole = "node that is behind"
)

// diskLoss describes a round in which all disks but one are lost.
type diskLoss struct {
	survivor survivorRole
	// replacedFirst starts the nodes with empty disks before the recovery instead of after it.
	replacedFirst bool
}

func TestRecoverUnderLoadKeepsEveryUpdateInTheSurvivorsLog(t *testing.T) {
	t.Parallel()
	rounds := []diskLoss{
		{wasMaster, true},
		{wasBehind, false},
		{wasFollower, true},
		{wasMaster, false},
		{wasBehind, true},
		{wasFollower, false},
	}
	c := startCluster(t, 3)
	for i, loss := range rounds[:harness.Size(6, 2)] {
		loss.run(c, fmt.Sprint("round", i+1), c.Names()[i%3])
		c.requireHealed()
	}
	c.RequireIntactFiles()
}

func TestRecoverUnderLoadKeepsEveryUpdateOfTwoVoters(t *testing.T) {
	t.Parallel()
	rounds := []diskLoss{
		{wasFollower, true},
		{wasMaster, false},
		{wasMaster, true},
		{wasFollower, false},
	}
	c := startCluster(t, 2)
	for i, loss := range rounds[:harness.Size(4, 2)] {
		loss.run(c, fmt.Sprint("round", i+1), c.Names()[i%2])
		c.requireHealed()
	}
	c.RequireIntactFiles()
}

// This test logs a duration, so it runs alone unless -short is set.
func TestRecoverUnderLoadKeepsALargeStore(t *testing.T) {
	if testing.Short() {
		t.Parallel()
	}
	const keysPerMegabyte = 1000
	megabytes := harness.Size(1000, 5)
	c := startCluster(t, 3, setting("tlog_max_size", harness.Size(64<<20, 4<<20)), setting("log_retention", 128<<20))
	c.Timeout = harness.Size(10*time.Minute, harness.Timeout)
	keys := rawload.Keys{Count: keysPerMegabyte * megabytes, Value: 1000}
	for first := 0; first < keys.Count; first += keysPerMegabyte {
		batch := client.NewSequence()
		for i := first; i < first+keysPerMegabyte; i++ {
			batch.Set(keys.Name(i), keys.AppendValue(nil, uint64(i)))
		}
		c.Call("a batch of updates", func(ctx context.Context, cl *client.Client) error { return cl.Apply(ctx, batch) })
	}
	c.waitEqual() // a checkpoint covers only the updates that its node has applied
	for _, node := range c.Names() {
		c.MustRun("node", "checkpoint", node)
	}
	size := c.WaitForStatus(node0, "to report a store file with all keys", func(p admin.StatusPage) bool {
		return p.Store.FileBytes >= int64(megabytes)*1_000_000
	}).Store.FileBytes

	outage := diskLoss{wasFollower, true}.run(c, "round", node0)
	harness.LogAtMost(t, fmt.Sprintf("time from recover to serving with a store of %d MB", size/1_000_000), outage, 30*time.Second)

	c.waitEqual()
	cl := c.NewClient()
	defer cl.Close()
	for i := 0; i < keys.Count; i += 997 {
		c.WaitFor("a read of a large value", func(ctx context.Context) error {
			value, err := cl.Get(ctx, keys.Name(i))
			if err == nil {
				require.Equal(t, keys.AppendValue(nil, uint64(i)), value)
			}
			return err
		})
	}
	page, err := c.Status(t.Context(), node0)
	require.NoError(t, err)
	require.EqualValues(t, keys.Count+len(c.want.plain), page.KeyCount)
	c.RequireIntactFiles()
}

// run takes away all disks but that of the survivor under load, recovers the cluster, and then
// starts the old disks on other machines. It checks the updates of this round, whose keys begin
// with name, and adds them to the expected data. It returns the time from the start of
// "arakoon cluster recover" to the first acknowledged update.
func (l diskLoss) run(c *cluster, name, survivor string) (outage time.Duration) {
	t := c.t
	lost := c.namesExcept(survivor)
	if l.survivor == wasMaster {
		c.MoveMaster(survivor)
	} else {
		c.MoveMaster(lost[0])
	}
	revision := c.put("/registry/"+name, "before").Revision
	c.waitEqual()
	prefix := name + "/"
	writes, stopWriters := c.startWriters(prefix)
	defer stopWriters()
	c.waitForAcks(writes)

	if l.survivor == wasBehind {
		c.KillNodes(survivor)
		c.waitForAcks(writes)
	}
	disks := c.loseDisks(lost...)
	// From now on, the old cluster can no longer acknowledge a new update.
	lossTime := time.Now()
	if l.replacedFirst {
		c.StartNodes(lost...)
		for _, node := range lost {
			c.BriefStatus(node)
		}
	}
	c.StopNodes(survivor)
	logged := c.loggedKeys(survivor, prefix)

	start := time.Now()
	c.recoverOn(survivor)
	if !l.replacedFirst {
		c.StartNodes(lost...)
	}
	c.set("writable", name)
	outage = time.Since(start)
	c.WaitHealthy()
	require.Greater(t, c.put("/registry/"+name, "after").Revision, revision)

	old := c.otherMachines(lost...)
	for node, disk := range disks {
		old.insertDisk(node, disk)
	}
	old.StartNodes(lost...)
	old.requireNoMaster(lost...)
	old.StopNodes(lost...)
	c.waitForAcks(writes)
	stopWriters()

	present := c.ReadPlain(prefix)
	result := writes.Compare(present)
	for _, w := range result.Lost {
		require.False(t, w.Sent.After(lossTime), "%s was acknowledged by the recovered cluster, but is missing", w.Key)
		require.False(t, logged[w.Key], "%s was acknowledged and is in the survivor's log, but is missing", w.Key)
		require.Greater(t, len(c.Names()), 2, "%s was acknowledged by both voters, but is missing", w.Key)
	}
	reached := 0
	for _, w := range result.Found {
		if w.Sent.Before(lossTime) && logged[w.Key] {
			reached++
		}
	}
	require.Positive(t, reached, "the survivor's log must contain updates of this round")
	if l.survivor == wasBehind {
		require.NotEmpty(t, result.Lost, "the survivor must have missed updates")
	}
	require.Empty(t, result.Unexpected, "the cluster has entries that were never written")
	maps.Copy(c.want.plain, present)
	t.Logf("%s, survivor is a %s: %d updates acknowledged, %d of them in the survivor's log, %d never reached it, serving after %s",
		name, l.survivor, writes.Acks.Total(), reached, len(result.Lost), harness.Format(outage))
	return outage
}

// loggedKeys returns the keys with a prefix whose markers are in the log of a stopped node. It
// searches the raw files, so that the result does not depend on the code under test.
func (c *cluster) loggedKeys(node, prefix string) map[string]bool {
	keys := map[string]bool{}
	opening := bytes.TrimSuffix([]byte(marker(prefix)), []byte(">"))
	for _, path := range c.LogSegments(node) {
		for _, rest := range bytes.Split(readFile(c.t, path), opening)[1:] {
			suffix, _, _ := bytes.Cut(rest, []byte(">"))
			keys[prefix+string(suffix)] = true
		}
	}
	return keys
}

// startWriters starts clients that set new keys below prefix to their markers. The function stop
// waits for them to end, and may be called repeatedly.
func (c *cluster) startWriters(prefix string) (writes *consistency.Writes, stop func()) {
	const (
		count = 8
		pause = 20 * time.Millisecond
	)
	writes = &consistency.Writes{}
	store := consistency.Native{Client: c.NewClient()}
	running, stopRunning := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	for id := range count {
		wg.Go(func() {
			for i := 0; harness.Sleep(running, pause) == nil; i++ {
				key := fmt.Sprintf("%s%d/%d", prefix, id, i)
				// A write that stop interrupted could be applied after the test has read the keys.
				ctx, cancel := context.WithTimeout(context.Background(), harness.RequestTimeout)
				_ = writes.Set(ctx, store, key, marker(key)) // Writes fail during the outage.
				cancel()
			}
		})
	}
	return writes, sync.OnceFunc(func() {
		stopRunning()
		wg.Wait()
		_ = store.Close()
	})
}

// waitForAcks waits until 100 more updates have been acknowledged.
func (c *cluster) waitForAcks(writes *consistency.Writes) {
	c.t.Helper()
	target := writes.Acks.Total() + 100
	c.WaitFor("updates to be acknowledged", func(context.Context) error { return writes.Acks.CheckTotal(target) })
}
