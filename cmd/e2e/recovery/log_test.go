//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// No two logs are damaged at the same instance, so every record has an intact copy.
func TestClusterHealsABadRecordInEveryLog(t *testing.T) {
	forEachSize(t, []int{3, 2}, func(t *testing.T, nodes int) {
		c := startCluster(t, nodes)
		c.setEach("k", 30)
		c.killWithEqualLogs()
		for i, node := range c.Names() {
			c.corruptLog(node, numbered("k", 5+10*i))
		}

		c.StartNodes(c.Names()...)
		c.requireHealed()

		// The repair must be on the disks, and not only in memory.
		c.KillNodes(c.Names()...)
		c.StartNodes(c.Names()...)
		c.requireHealed()
	})
}

// Without an intact copy, the cluster must wait and must not treat the instance as empty. The
// operator can give up that one update and keep all later ones.
func TestRecoverSkipsARecordThatIsBadInEveryLog(t *testing.T) {
	forEachSize(t, []int{3, 1}, func(t *testing.T, nodes int) {
		const lostKey = "lost"
		c := startCluster(t, nodes)
		c.setEach("before", 5)
		c.set(lostKey, marker(lostKey))
		var instance string
		c.WaitFor("the status to include the update", func(ctx context.Context) error {
			page, err := c.Status(ctx, node0)
			instance = fmt.Sprint(page.Instance)
			if err == nil && page.KeyCount != uint64(len(c.want.plain)) {
				return fmt.Errorf("it reports %d keys", page.KeyCount)
			}
			return err
		})
		c.setEach("after", 24)
		c.killWithEqualLogs()
		for _, node := range c.Names() {
			c.corruptLog(node, lostKey)
		}

		c.StartNodes(c.Names()...)
		advice := c.WaitForAdvice(`instance ` + instance + `\b.*arakoon cluster recover`)
		if nodes == 1 {
			require.NotRegexp(t, `the others|other nodes|from a peer|from its peers`, advice)
		}
		c.requireNoMaster()

		c.StopNodes(c.Names()...)
		require.Contains(t, c.MustFail("cluster", "recover", node0, "--yes"), "--skip "+instance)
		require.Contains(t, c.recoverOn(node0, "--skip", instance), "conditional")
		c.StartNodes(c.namesExcept(node0)...)
		delete(c.want.plain, lostKey)
		c.requireHealed()
	})
}

// The updates exist only in the deleted logs and in memory. Every update that is acknowledged
// before, during or after the repair must survive a crash of all nodes.
func TestNodesRewriteLogsThatAreDeletedEverywhere(t *testing.T) {
	forEachSize(t, []int{3, 1}, func(t *testing.T, nodes int) {
		c := startCluster(t, nodes)
		c.setEach("before", 10)
		c.waitEqual()
		for _, node := range c.Names() {
			for _, path := range c.LogSegments(node) {
				require.NoError(t, os.Remove(path))
			}
			require.NotContains(t, string(readFile(t, c.StoreFile(node))), marker(numbered("before", 0)), "the store must not have the updates")
		}

		c.setEach("during", 10)
		for _, node := range c.Names() {
			c.WaitFor(node+" to write a new log", func(context.Context) error {
				if len(c.LogSegments(node)) == 0 {
					return errors.New("it has no log segment")
				}
				return nil
			})
		}
		c.requireHealed()
		c.setEach("after", 10)
		c.put("/registry/after", "1")

		c.KillNodes(c.Names()...)
		c.StartNodes(c.Names()...)
		c.requireHealed()
		c.RequireIntactFiles()
	})
}
