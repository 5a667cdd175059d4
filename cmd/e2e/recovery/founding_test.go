//go:build e2e && linux

package recovery

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// notWaiting is the reason for which a node refuses "arakoon node serve-alone".
const notWaiting = "not waiting for voters"

// requireWaiting checks that a recovered node accepts no update because it needs more voters, and that
// "arakoon status" prints the override. The node must pass its liveness probe, or Kubernetes would restart it.
func (c *cluster) requireWaiting(survivor string, needed int) {
	c.t.Helper()
	c.requireNoMaster(survivor)
	c.WaitForAdvice(fmt.Sprintf(`%s was recovered or restored.*joined by %d of the voters.*arakoon node serve-alone %[1]s`, survivor, needed))
	c.AdminPage(survivor, "/livez")
}

// loseAllBut destroys the disks of the other nodes, and recovers the cluster on the survivor. It returns the
// output of the command.
func (c *cluster) loseAllBut(survivor string, flags ...string) string {
	c.t.Helper()
	c.MoveMaster(survivor)
	c.set("last", "1")
	c.loseDisks(c.namesExcept(survivor)...)
	return c.recoverOn(survivor, flags...)
}

func TestRecoveredClusterWaitsForAMajorityOfItsVoters(t *testing.T) {
	t.Parallel()
	// Each of the joining voters is needed for the majority.
	join := func(c *cluster, joining ...string) {
		require.Contains(c.t, c.loseAllBut(node0), "arakoon node serve-alone "+node0)
		for i, node := range joining {
			c.requireWaiting(node0, len(joining)-i)
			c.StartNodes(node)
		}
		c.requireData()
	}
	subtest(t, "one voter", func(t *testing.T) {
		c := startCluster(t, 1)
		require.NotContains(t, c.recoverOn(node0), "serve-alone")
		c.requireData()
		require.Contains(t, c.MustFail("node", "serve-alone", node0), notWaiting)
	})
	longSubtest(t, "two voters", func(t *testing.T) { join(startCluster(t, 2), node1) })
	longSubtest(t, "five voters", func(t *testing.T) { join(startCluster(t, 5), node1, node2) })
	longSubtest(t, "witness", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		etcdPort := fmt.Sprintf("etcd_port = %d\n", c.Config().Node(node2).EtcdPort) // A witness must not have one.
		require.NoError(t, c.Edit(func(text string) string { return strings.Replace(text, etcdPort, "witness = true\n", 1) }))
		c.bootstrap()
		join(c, node2)
	})
}

func TestOperatorLetsARecoveredNodeServeAlone(t *testing.T) {
	t.Parallel()
	subtest(t, "waiting node with users", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{TLS: true})
		c.bootstrap()
		c.addUsers()
		require.Contains(t, c.MustFail("node", "serve-alone", node0), notWaiting)
		c.loseAllBut(node0)
		alice := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt")
		require.Contains(t, c.MustFail("node", "serve-alone", node0, "--tls-cert", alice), "lacks the role admin")
		c.requireWaiting(node0, 1)
		c.MustRun("node", "serve-alone", node0)
		c.requireData()

		// The wait does not return after a restart, and the other voters can still join.
		c.KillNodes(node0)
		c.StartNodes(node0)
		c.requireData()
		c.StartNodes(node1, node2)
		c.requireHealed()
	})
	longSubtest(t, "flag", func(t *testing.T) {
		c := startCluster(t, 3)
		require.NotContains(t, c.loseAllBut(node0, "--alone"), "serve-alone")
		c.requireData()
		require.Contains(t, c.MustFail("node", "serve-alone", node0), notWaiting)
	})
	longSubtest(t, "one surviving datacentre", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{
			Nodes:       4,
			Datacentres: []string{"east", "east", "west", "west"},
			Settings:    []localcluster.Setting{setting("quorum_rule", "locality")},
		})
		c.bootstrap()
		c.loseAllBut(node0)
		c.StartNodes(node1)
		c.requireWaiting(node0, 1)
		c.MustRun("node", "serve-alone", node0)
		c.WaitHealthy(node0, node1)
		c.requireData()
	})
	// The survivor was no voter, and the other learner does not count as one.
	longSubtest(t, "standby site", func(t *testing.T) {
		c := startCluster(t, 3)
		for _, node := range []string{node3, node4} {
			require.NoError(t, c.Add(node, ""))
			c.setForNode(node, "learner", true)
			ports, err := localcluster.FreePorts(1)
			require.NoError(t, err)
			c.setForNode(node, "etcd_port", ports[0])
			c.StartNodes(node)
			c.BriefStatus(node)
		}
		c.MustRun("member", "add", "--learner", node3, node4)
		c.waitEqual()
		c.KillNodes(node0, node1, node2)
		c.recoverOn(node3)
		c.requireWaiting(node3, 2)
		c.MustRun("node", "serve-alone", node3)
		c.WaitForAdvice(`arakoon member promote NODE for ` + node4)
		c.MustRun("member", "promote", node4)
		c.WaitHealthy(node3, node4)
		c.requireData()
	})
}

// The procedure of etcd restores the snapshot on every member. Here, that creates three clusters.
func TestRestoreOnEveryMemberAcceptsNoUpdateUntilOneIsChosen(t *testing.T) {
	t.Parallel()
	subtest(t, "backup", func(t *testing.T) {
		c := startCluster(t, 3)
		file := filepath.Join(harness.Dir(t), "full.backup")
		c.MustRun("backup", "create", file)
		c.loseDisks(c.Names()...)
		c.restoreEverywhere(file, "--replace")
		c.chooseOneRestore()
	})
	longSubtest(t, "etcd snapshot", func(t *testing.T) {
		etcdctl := func(endpoint string, args ...string) error {
			_, err := harness.Output("", etcdcluster.Etcdctl(t), append(args, "--endpoints", endpoint)...)
			return err
		}
		source := etcdcluster.Start(t, etcdcluster.Options{Members: 1})
		file := filepath.Join(harness.Dir(t), "etcd.db")
		require.NoError(t, etcdctl(source.Endpoints()[0], "put", "key", "value"))
		require.NoError(t, etcdctl(source.Endpoints()[0], "snapshot", "save", file))
		source.Close()

		c := newCluster(t, localcluster.Options{})
		c.want.etcd["key"] = "value"
		c.restoreEverywhere(file, "--no-users")
		endpoints := strings.Join(c.EtcdURLs(), ",")
		health := etcdctl(endpoints, "endpoint", "health")
		for _, url := range c.EtcdURLs() {
			require.ErrorContains(t, health, url+" is unhealthy")
		}
		c.chooseOneRestore()
		require.NoError(t, etcdctl(endpoints, "endpoint", "health"))
	})
}

// restoreEverywhere restores a file on every node, and checks that none of them accepts an update.
func (c *cluster) restoreEverywhere(file string, flags ...string) {
	c.t.Helper()
	for _, node := range c.Names() {
		// The command would refuse if it could see the restored directory of another node.
		machine := c.otherMachines()
		machine.MustRun(append([]string{"restore", file, "--node", node}, flags...)...)
		c.insertDisk(node, machine.removeDisk(node))
	}
	c.StartNodes(c.Names()...)
	for _, node := range c.Names() {
		c.BriefStatus(node)
	}
	c.requireNoMaster()
	c.requireFilesInPlace(c.Names()...)
}

// chooseOneRestore empties the nodes that "arakoon status" names, and checks that one cluster remains.
func (c *cluster) chooseOneRestore() {
	c.t.Helper()
	advice := regexp.MustCompile(`To keep the data of (\S+) instead, stop (\S+) and (\S+), move their directories`)
	match := advice.FindStringSubmatch(c.WaitForAdvice(advice.String()))
	kept := c.BriefStatus(match[1]).Cluster
	c.startEmpty(match[2:]...)
	c.requireHealed()
	for _, node := range c.Names() {
		require.Equal(c.t, kept, c.BriefStatus(node).Cluster)
	}
}

// The third voter can join only one of the two clusters.
func TestOnlyOneOfTwoRecoveriesServes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.killWithEqualLogs() // a graceful stop would elect a new master, and the recovery that has kept less would yield
	recovered := []string{node0, node1}
	for _, node := range recovered {
		c.MustRun("cluster", "recover", node, "--yes")
	}
	c.StartNodes(recovered...)
	c.startEmpty(node2)

	winner := c.WaitForStatus(node2, "to follow a master", func(p admin.StatusPage) bool { return p.Master != "" }).Master
	loser := without(recovered, winner)[0]
	c.requireNoMaster(loser)
	c.waitStopped(loser)
	require.Contains(t, c.MustFail("node", "serve-alone", loser), notWaiting)
	c.requireData()

	c.WaitForAdvice(`stop ` + loser + `, move its directories`)
	c.startEmpty(loser)
	c.requireHealed()
}

// Both clusters have acknowledged updates. The node of the history that the operator gives up must not stop the
// cluster that is recovered from the other history.
func TestTwoRecoveriesThatServedAloneStopWhenTheyMeet(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, returnsLater bool) {
		const otherKey = "in-second-cluster"
		c := startCluster(t, 3)
		c.waitEqual()
		c.StopNodes(c.Names()...)
		c.recoverOn(node1, "--alone")
		c.set(otherKey, marker(otherKey))
		delete(c.want.plain, otherKey)
		c.StopNodes(node1)
		c.recoverOn(node0, "--alone")
		c.set("in-first-cluster", "1")

		c.StartNodes(node1)
		c.waitStopped(node0, node1)
		kept := c.waitForHistories([]string{node0}, []string{node1})[0]
		if returnsLater {
			c.StopNodes(node1)
		}
		c.keepHistory(kept)
		c.startEmpty(node2)
		c.requireData()
		if returnsLater {
			c.StartNodes(node1)
		}
		c.waitStopped(node1)
		c.requireNoMaster(node1)
		c.requireData()
		require.True(t, c.hasValue(node1, otherKey), "%s must keep its history", node1)

		c.WaitForAdvice(`stop ` + node1 + `, move its directories`)
		c.startEmpty(node1)
		c.requireHealed()
	}
	subtest(t, "other node keeps running", func(t *testing.T) { test(t, false) })
	longSubtest(t, "other node returns later", func(t *testing.T) { test(t, true) })
}
