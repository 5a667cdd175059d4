//go:build e2e && linux

package recovery

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// The node is down during its removal, and its disk returns while the new disk with its name is down.
func TestRemovedDiskReturnsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	// remove returns the disk of the removed node, which lacks the key "later".
	remove := func(c *cluster) (disk string) {
		c.KillNodes(node2)
		c.set("later", marker("later"))
		c.MustRun("member", "remove", node2)
		return c.removeDisk(node2)
	}
	requireRefusal := func(c *cluster, disk string) {
		c.insertDisk(node2, disk)
		c.StartNodes(node2)
		c.BriefStatus(node2)
		for end := time.Now().Add(quietWindow); time.Now().Before(end); time.Sleep(harness.PollPause) {
			require.False(c.t, c.hasValue(node2, "later"), "the removed disk has received data")
		}
		c.requireData()
	}

	subtest(t, "member promote after its name was used again", func(t *testing.T) {
		c := startCluster(t, 3)
		disk := remove(c)
		c.StartNodes(node2)
		c.BriefStatus(node2)
		c.MustRun("member", "add", node2)
		c.requireHealed()
		c.KillNodes(node2)

		requireRefusal(c, disk)
		c.MustRun("member", "promote", node2)
		c.requireHealed()
	})
	subtest(t, "member add", func(t *testing.T) {
		c := startCluster(t, 3)
		requireRefusal(c, remove(c))
		c.MustRun("member", "add", node2)
		c.requireHealed()
	})
}
