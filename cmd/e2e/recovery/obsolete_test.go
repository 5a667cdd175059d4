//go:build e2e && linux

package recovery

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// waitObsolete waits until the nodes of an old cluster know of its successor.
func (c *cluster) waitObsolete(nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		c.WaitForStatus(node, "to be fenced", func(p admin.StatusPage) bool { return p.Fenced })
	}
}

// The old machines are a majority of the old cluster, and hold nothing beyond the recovery point.
func TestOldNodesWithoutNewerUpdatesJoinTheRecoveredCluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.MoveMaster(node0)
	c.set("owner", "old")
	c.killWithEqualLogs()
	c.recoverOn(node0)

	c.StartNodes(node1, node2)
	c.set("owner", "new")
	c.requireHealed()
	c.KillNodes(node0)
	c.requireData()
}

// Two new machines with other names have replaced the old ones, which then return with the old
// configuration file. The new names do not count as former voters, so the recovery needs --alone.
func TestOldMajorityThatReturnsDoesNotServeOldData(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.set("owner", "old")
	c.waitEqual()
	old := c.otherMachines()
	for node, disk := range c.loseDisks(node1, node2) {
		old.insertDisk(node, disk)
		require.NoError(t, harness.DropNode(c.Cluster, node))
	}
	replacements := []string{node3, node4}
	for _, node := range replacements {
		require.NoError(t, c.Add(node, ""))
	}
	c.recoverOn(node0, "--alone")
	c.StartNodes(replacements...)
	c.set("owner", "new")
	c.WaitHealthy()

	old.StartNodes(node1, node2)
	old.requireNoMaster(node1, node2)
	require.Equal(t, "new\n", old.MustRun("get", "owner"), "a client with the old file must find the recovered cluster")
	old.MustRun("set", "from-old-file", "1")
	c.want.plain["from-old-file"] = "1"
	c.requireData()
}

// The survivor was behind, so the old disks hold the only copies of some acknowledged updates.
func TestOldNodesWithNewerUpdatesStayObsoleteAndKeepTheirFiles(t *testing.T) {
	t.Parallel()
	const key = "only-on-old-disks"
	c := startCluster(t, 3)
	c.waitEqual()
	c.StopNodes(node0)
	c.set(key, marker(key))
	delete(c.want.plain, key)
	c.KillNodes(node1, node2)
	c.recoverOn(node0, "--alone")
	c.requireData()

	c.StartNodes(node1)
	c.waitObsolete(node1)
	c.requireData()

	// The second old node can learn of the recovery only from the first one, after a restart.
	c.StopNodes(c.Names()...)
	c.StartNodes(node1, node2)
	c.waitObsolete(node1, node2)
	c.requireNoMaster()
	for _, node := range []string{node1, node2} {
		require.True(t, c.hasValue(node, key), "%s must keep its files", node)
	}
}

// After a recovery with --alone, an old majority that reaches no new member cannot be stopped. Both
// clusters then accept updates.
func TestOldClusterStopsWhenItMeetsItsSuccessorAndNeitherIsErased(t *testing.T) {
	t.Parallel()
	const oldKey, newKey = "in-old-cluster", "in-new-cluster"
	c := startCluster(t, 3)
	c.killWithEqualLogs()
	c.recoverOn(node0, "--alone")
	c.set(newKey, marker(newKey))
	c.StopNodes(node0)

	c.StartNodes(node1, node2)
	c.set(oldKey, marker(oldKey))
	delete(c.want.plain, oldKey)
	require.Empty(t, c.ReadPlain(newKey), "the old majority must have a history of its own")

	c.StartNodes(node0)
	c.waitObsolete(node1, node2)
	c.requireNoMaster(node1, node2)
	c.requireData()
	require.True(t, c.hasValue(node1, oldKey) && c.hasValue(node2, oldKey), "the old nodes must keep their files")
	for _, node := range c.Names() {
		c.WaitForStatus(node, "to report an incident", func(p admin.StatusPage) bool { return len(p.Incidents) > 0 })
		require.Positive(t, c.Metric(node, "arakoon_incidents"))
	}
}
