//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// storedKeys is the number of keys that startWithStoredKeys writes. They fill hundreds of pages.
const storedKeys = 20_000

func storedKey(i int) string { return numbered("stored", i) }

// startWithStoredKeys starts a cluster whose keys exist only in the store files: the logs are
// collapsed, and a restart has emptied the caches.
func startWithStoredKeys(t *testing.T, nodes int, settings ...localcluster.Setting) *cluster {
	c := startCluster(t, nodes, append(settings, noRetention)...)
	c.fill("stored", storedKeys)
	c.collapse(c.Names()...)
	c.StopNodes(c.Names()...)
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	for _, node := range c.Names() {
		c.waitStoreIdle(node)
	}
	return c
}

// waitForIntactCopy waits until a check of a copy of a running node's files succeeds. Neither the
// copy nor the check makes the node read anything.
func (c *cluster) waitForIntactCopy(node string, check func(disk string) []string) {
	c.t.Helper()
	c.WaitFor(node+" to repair its files", func(context.Context) error {
		if out, status := c.Run(check(c.copyDisk(node))...); status != 0 {
			time.Sleep(leasePeriod) // A copy pauses the node, so it must be rare.
			return errors.New(out)
		}
		return nil
	})
}

func (c *cluster) waitForIntactStore(node string) {
	c.t.Helper()
	c.waitForIntactCopy(node, func(disk string) []string { return []string{"store", "check", filepath.Join(disk, node+".db")} })
}

func (c *cluster) waitForIntactLog(node string) {
	c.t.Helper()
	c.waitForIntactCopy(node, func(disk string) []string { return []string{"log", "verify", disk} })
}

func TestMasterRepairsABadPageThatAClientReads(t *testing.T) {
	forEachSize(t, []int{3, 2}, func(t *testing.T, nodes int) {
		key := storedKey(4321)
		c := startWithStoredKeys(t, nodes)
		c.MoveMaster(node0)
		c.corruptStore(node0, key)
		c.MoveMaster(node0) // The node may have lost its lease while it was paused.

		c.Call("a read of the damaged key", func(ctx context.Context, cl *client.Client) error {
			value, err := cl.Get(ctx, key)
			if err == nil {
				require.Equal(t, marker(key), string(value))
			}
			return err
		})
		c.waitForIntactStore(node0)
		c.WaitHealthy()
		c.MoveMaster(node0)
		c.requireHealed()
		c.RequireIntactFiles()
	})
}

// An update cannot be applied without the page, but the node must not exit.
func TestMasterRepairsABadPageThatAnUpdateNeeds(t *testing.T) {
	t.Parallel()
	key := storedKey(4321)
	c := startWithStoredKeys(t, 3)
	c.corruptStore(node0, key)
	c.MoveMaster(node0)

	c.Call("a conditional update of the damaged key", func(ctx context.Context, cl *client.Client) error {
		_, err := cl.TestAndSet(ctx, key, client.Some([]byte(marker(key))), client.Some([]byte("new")))
		return err
	})
	c.want.plain[key] = "new"
	c.waitForIntactStore(node0)
	c.requireHealed()
	c.RequireIntactFiles()
}

// The only node has no peer to repair from. It keeps serving its other keys, and gives up the
// unreadable ones only on request.
func TestRecoverDropsUnreadableKeysOfTheOnlyNodeOnRequest(t *testing.T) {
	t.Parallel()
	key := storedKey(4321)
	c := startWithStoredKeys(t, 1)
	c.corruptStore(node0, key)

	c.WaitHealthy()
	c.MustFail("--timeout", "2s", "get", key)
	c.WaitForAdvice(`the store is damaged.*arakoon cluster recover`)
	require.Contains(t, c.MustRun("get", storedKey(0)), marker(storedKey(0)))

	c.StopNodes(node0)
	files := c.checksums(node0)
	require.Contains(t, c.MustFail("cluster", "recover", node0, "--yes"), "--drop-unreadable")
	require.Equal(t, files, c.checksums(node0), "a refused recovery must not change any file")

	report := c.recoverOn(node0, "--drop-unreadable")
	kept := c.ReadPlain("stored")
	var dropped []int
	for i := range storedKeys {
		if _, ok := kept[storedKey(i)]; !ok {
			dropped = append(dropped, i)
			delete(c.want.plain, storedKey(i))
		}
	}
	require.Contains(t, dropped, 4321)
	require.Less(t, dropped[len(dropped)-1]-dropped[0], 500, "only the keys of one page may be dropped")
	require.Contains(t, report, storedKey(dropped[0]), "the report must list the dropped range")
	c.requireHealed()
	c.RequireIntactFiles()
}

// No node can send a snapshot, but every key is intact on two nodes.
func TestRecoverMergesStoresThatEachHaveABadPage(t *testing.T) {
	t.Parallel()
	c := startWithStoredKeys(t, 3, setting("scrub_period", "5s"))
	c.StopNodes(c.Names()...)
	for i, node := range c.Names() {
		c.corruptStore(node, storedKey(4321+6000*i))
	}

	c.StartNodes(c.Names()...)
	// A cluster that is merely starting also mentions that command, as its last resort.
	c.WaitForAdvice(`no other node has an intact store.*arakoon cluster recover`)
	c.MustFail("--timeout", "2s", "node", "spare", node1)
	require.NoError(t, c.Failed())

	c.StopNodes(c.Names()...)
	c.recoverOn(node0, "--from", c.copyDisk(node1), "--from", c.copyDisk(node2))
	c.StartNodes(node1, node2)
	c.requireData()
	c.waitForIntactStore(node1)
	c.waitForIntactStore(node2)
	c.requireHealed()
	c.RequireIntactFiles()
}

// No client reads the damaged data, and no node restarts.
func TestScrubRepairsDamageThatNoClientReads(t *testing.T) {
	t.Parallel()
	period := harness.Size(time.Minute, 5*time.Second)
	c := startWithStoredKeys(t, 3, setting("scrub_period", period))
	c.Timeout += 2 * period
	c.MoveMaster(node2)
	c.setEach("logged", 10)
	c.waitEqual()

	start := time.Now()
	c.corruptStore(node0, storedKey(4321))
	c.corruptLog(node1, numbered("logged", 5))
	c.waitForIntactStore(node0)
	c.waitForIntactLog(node1)
	harness.LogAtMost(t, "time from the damage to both repairs", time.Since(start), period+15*time.Second)

	for _, node := range []string{node0, node1} {
		require.Positive(t, c.Metric(node, "arakoon_damage_findings_total"), "findings of the scrub on %s", node)
	}
	require.Zero(t, c.Metric(node2, "arakoon_damage_findings_total"), "findings of the scrub on the intact node")
	c.requireHealed()
	c.RequireIntactFiles()
}
