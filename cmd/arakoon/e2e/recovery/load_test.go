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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
	"github.com/openvstorage/arakoon-go/realnet/client"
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
	keys := load.Keys{Count: keysPerMegabyte * megabytes, Value: 1000}
	for first := 0; first < keys.Count; first += keysPerMegabyte {
		batch := client.NewSequence()
		for i := first; i < first+keysPerMegabyte; i++ {
			batch.Set(keys.Name(i), keys.AppendValue(nil, uint64(i)))
		}
		c.Call("a batch of updates", func(ctx context.Context, cl *client.Client) error { return cl.Apply(ctx, batch) })
	}
	for _, node := range c.Names() {
		c.MustRun("node", "checkpoint", node)
	}
	size := c.BriefStatus(node0).Store.FileBytes
	require.GreaterOrEqual(t, size, int64(megabytes)*1_000_000)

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
	w := c.startWriters(name + "/")
	defer w.stop()
	w.waitForAcks()

	if l.survivor == wasBehind {
		c.KillNodes(survivor)
		w.waitForAcks()
	}
	disks := c.loseDisks(lost...)
	w.noteLoss()
	if l.replacedFirst {
		c.StartNodes(lost...)
		for _, node := range lost {
			c.BriefStatus(node)
		}
	}
	c.StopNodes(survivor)
	logged := c.loggedKeys(survivor, w.prefix)

	start := time.Now()
	c.recoverOn(survivor)
	c.set("writable", name)
	outage = time.Since(start)
	if !l.replacedFirst {
		c.StartNodes(lost...)
	}
	c.WaitHealthy()
	require.Greater(t, c.put("/registry/"+name, "after").Revision, revision)

	old := c.otherMachines(lost...)
	for node, disk := range disks {
		old.insertDisk(node, disk)
	}
	old.StartNodes(lost...)
	old.requireNoMaster(lost...)
	old.StopNodes(lost...)
	w.waitForAcks()
	w.stop()

	present := c.ReadPlain(w.prefix)
	var reached, missed int
	for key, beforeLoss := range w.acked {
		_, ok := present[key]
		if beforeLoss && logged[key] {
			reached++
		}
		if !ok {
			require.True(t, beforeLoss, "%s was acknowledged by the recovered cluster, but is missing", key)
			require.False(t, logged[key], "%s was acknowledged and is in the survivor's log, but is missing", key)
			require.Greater(t, len(c.Names()), 2, "%s was acknowledged by both voters, but is missing", key)
			missed++
		}
	}
	require.Positive(t, reached, "the survivor's log must contain updates of this round")
	if l.survivor == wasBehind {
		require.Positive(t, missed, "the survivor must have missed updates")
	}
	for key, value := range present {
		require.Equal(t, marker(key), value)
	}
	maps.Copy(c.want.plain, present)
	t.Logf("%s, survivor is a %s: %d updates acknowledged, %d of them in the survivor's log, %d never reached it, serving after %s",
		name, l.survivor, len(w.acked), reached, missed, harness.Format(outage))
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

// writers set new keys to their markers, and record which updates were acknowledged.
type writers struct {
	cluster *cluster
	prefix  string
	stop    func() // waits for the writers to end, and may be called repeatedly

	mu   sync.Mutex
	lost bool
	// acked maps each acknowledged key to whether its update began before the loss of the disks.
	acked map[string]bool
}

func (c *cluster) startWriters(prefix string) *writers {
	const (
		count = 8
		pause = 20 * time.Millisecond
	)
	w := &writers{cluster: c, prefix: prefix, acked: map[string]bool{}}
	cl := c.NewClient()
	ctx, cancel := context.WithCancel(c.t.Context())
	var wg sync.WaitGroup
	for id := range count {
		wg.Go(func() {
			for i := 0; harness.Sleep(ctx, pause) == nil; i++ {
				w.write(ctx, cl, fmt.Sprintf("%s%d/%d", prefix, id, i))
			}
		})
	}
	w.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		_ = cl.Close()
	})
	return w
}

func (w *writers) write(ctx context.Context, cl *client.Client, key string) {
	w.mu.Lock()
	beforeLoss := !w.lost
	w.mu.Unlock()
	// A write that stop interrupted could be applied after the test has read the keys.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), harness.RequestTimeout)
	defer cancel()
	if cl.Set(ctx, key, []byte(marker(key))) != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.acked[key] = beforeLoss
}

// noteLoss records that the old cluster can no longer acknowledge a new update.
func (w *writers) noteLoss() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.lost = true
}

// waitForAcks waits until 100 more updates have been acknowledged.
func (w *writers) waitForAcks() {
	w.cluster.t.Helper()
	count := func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.acked)
	}
	target := count() + 100
	w.cluster.WaitFor("updates to be acknowledged", func(context.Context) error {
		if missing := target - count(); missing > 0 {
			return fmt.Errorf("%d are missing", missing)
		}
		return nil
	})
}
