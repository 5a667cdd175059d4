//go:build e2e && linux

package recovery

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// The clone's configuration file contains no address of production, but its log contains them all.
func TestCloneAtOtherAddressesStaysApartFromProduction(t *testing.T) {
	t.Parallel()
	production := startCluster(t, 3)
	production.setEach("shared", 5)
	production.waitEqual()
	members := withoutNotes(production.BriefStatus(node1).Membership.Members)
	clone := production.otherMachines(production.Names()...)
	clone.insertDisk(node0, production.copyDisk(node0))

	clone.StartNodes(node0)
	require.Equal(t, production.BriefStatus(node0).Incarnation, clone.BriefStatus(node0).Incarnation, "the clone must have the identity of the original")
	clone.MustFail("--timeout", quietWindow.String(), "set", "from-clone", "1")
	require.Empty(t, clone.BriefStatus(node0).Connected)

	// The clone must not take the place of the original while that is down.
	production.StopNodes(node0)
	clone.requireNoMaster()
	require.Empty(t, clone.BriefStatus(node0).Connected)
	production.StartNodes(node0)
	production.requireHealed()
	require.Equal(t, members, withoutNotes(production.BriefStatus(node1).Membership.Members))

	// A clone has no ancestors, so its file needs the incarnation that the command prints.
	clone.StopNodes(node0)
	report := clone.MustRun("cluster", "recover", node0, "--clone", "--yes")
	pin := regexp.MustCompile(`cluster_incarnation = \w+`)
	require.Regexp(t, pin, report)
	require.NoError(t, clone.Edit(func(text string) string { return pin.ReplaceAllString(text, pin.FindString(report)) }))
	clone.StartNodes(node0)
	clone.requireWaiting(node0, 1) // The voters of production have the same names, but do not count.
	clone.StartNodes(node1, node2)
	clone.set("from-clone", "1")
	production.set("from-production", "1")
	clone.requireHealed()
	production.requireHealed()
	require.NotEqual(t, production.BriefStatus(node0).Cluster, clone.BriefStatus(node0).Cluster)
}

func withoutNotes(members []clusterinfo.Member) []clusterinfo.Member {
	for i := range members {
		members[i].Note = ""
	}
	return members
}

func TestClusterSurvivesAMoveOfAllMachines(t *testing.T) {
	forEachSize(t, []int{3, 1}, func(t *testing.T, nodes int) {
		old := startCluster(t, nodes)
		old.setEach("k", 5)
		incarnation := old.BriefStatus(node0).Cluster
		old.StopNodes(old.Names()...)
		c := old.otherMachines(old.Names()...)
		for _, node := range c.Names() {
			require.NotEqual(t, old.Address(node), c.Address(node))
			c.insertDisk(node, old.removeDisk(node))
		}

		c.StartNodes(c.Names()...)
		c.requireHealed()
		for _, node := range c.Names() {
			page := c.WaitForStatus(node, "to record the new addresses", func(p admin.StatusPage) bool {
				for _, member := range p.Membership.Members {
					if member.MessagingPort != c.Config().Node(member.Name).MessagingPort {
						return false
					}
				}
				return len(p.Differences) == 0
			})
			require.Equal(t, incarnation, page.Cluster)
		}

		c.KillNodes(c.Names()...)
		c.StartNodes(c.Names()...)
		c.requireHealed()
	})
}
