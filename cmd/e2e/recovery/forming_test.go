//go:build e2e && linux

package recovery

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// recoverWithoutCopies recovers the stopped cluster on node0. The other nodes join empty, and cannot copy the data
// until the returned function is called, because a directory is in the way of the file that they would write.
func (c *cluster) recoverWithoutCopies() (unblock func()) {
	c.t.Helper()
	c.MustRun("cluster", "recover", node0, "--yes")
	var obstacles []string
	for _, node := range c.namesExcept(node0) {
		c.startEmpty(node)
		c.BriefStatus(node)
		obstacles = append(obstacles, c.StoreFile(node)+".part")
		require.NoError(c.t, os.Mkdir(obstacles[len(obstacles)-1], 0o700))
	}
	c.StartNodes(node0)
	c.WaitForStatus(node0, "to be elected", func(p admin.StatusPage) bool { return p.Role == "master" })
	return func() {
		for _, path := range obstacles {
			require.NoError(c.t, os.RemoveAll(path))
		}
	}
}

func TestRecoveredClusterServesOnlyOnceAMajorityHasTheData(t *testing.T) {
	t.Parallel()
	subtest(t, "a lease outlasts the wait", func(t *testing.T) {
		const ttl = 8 * time.Second
		c := startCluster(t, 3)
		c.MoveMaster(node0)
		c.CallEtcd("a key with a lease", func(ctx context.Context, cl harness.EtcdClient) error {
			lease, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())})
			if err == nil {
				_, err = cl.Put(ctx, &pb.PutRequest{Key: []byte("lock"), Value: []byte("held"), Lease: lease.ID})
			}
			return err
		})
		c.killWithEqualLogs()
		unblock := c.recoverWithoutCopies()
		expired := time.After(ttl + time.Second)

		c.requireNoMaster()
		c.WaitForAdvice(`needs 1 more.*` + node1 + ` has copied 0%.*can then lose acknowledged updates: arakoon node serve-alone ` + node0)
		for _, node := range c.Names() {
			require.NotEmpty(t, c.BriefStatus(node).Membership.Health.FailedChecks, "%s must not be ready", node)
		}
		require.Empty(t, c.BriefStatus(node0).Master)
		<-expired
		unblock()
		require.Equal(t, "held", c.ReadEtcd()["lock"])
		c.WaitHealthy()
	})
	subtest(t, "a password suffices to serve alone", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{TLS: true})
		c.bootstrap()
		c.addUsers()
		c.AddPasswordUser("operator", "a long secret", "admin", "")
		c.MoveMaster(node0)
		c.killWithEqualLogs()
		c.recoverWithoutCopies()
		c.requireNoMaster(node0)
		alice := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt") // has no admin role
		c.MustRun("node", "serve-alone", node0, "--tls-cert", alice, "--user", "operator:a long secret")
		c.requireData()
	})
	// Three voters of five would acknowledge an update on two disks, so an absent one counts too.
	longSubtest(t, "two of five voters are absent", func(t *testing.T) {
		c := startCluster(t, 5)
		c.loseAllBut(node0)
		c.StartNodes(node1, node2)
		c.requireData()
		c.WaitForAdvice(`If arakoon_0, arakoon_1 or arakoon_2 fails, updates and consistent reads stop`)
		c.StartNodes(node3, node4)
		c.requireHealed()
	})
}

// The test follows "Loss of the first node" in docs/reference/recovery-details.md.
func TestAdviceLeadsToAWorkingClusterIfTheSurvivorIsLostDuringTheCopy(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.killWithEqualLogs()
	before := c.copyDisk(node1)
	c.recoverWithoutCopies()
	c.KillNodes(node0)

	out := c.WaitForAdvice(`bring back ` + node0 + `.*no running node has the data.*the files from before the recovery`)
	require.NotContains(t, out, "arakoon cluster recover")
	c.StopNodes(node1, node2)
	c.insertDisk(node1, before)
	c.recoverOn(node1)
	c.startEmpty(node2)
	c.requireData()

	c.StartNodes(node0)
	c.waitStopped(node0)
	c.requireData()
	c.WaitForAdvice(`yielded.*stop ` + node0 + `, move its directories`)
	c.startEmpty(node0)
	c.requireHealed()
}

// One copy is complete, which is too few for five voters. The survivor and that node are the only voters.
func TestAdviceNamesTheOnlyNodeWithACopyIfTheSurvivorIsLost(t *testing.T) {
	t.Parallel()
	longSubtest(t, "five voters", func(t *testing.T) {
		c := startCluster(t, 5)
		c.killWithEqualLogs()
		unblock := c.recoverWithoutCopies()
		require.NoError(t, os.Remove(c.StoreFile(node2)+".part"))
		c.WaitForStatus(node2, "to vote", func(p admin.StatusPage) bool { return p.Voter })
		c.KillNodes(node0)
		c.WaitForAdvice(`bring back ` + node0 + `.*stop ` + node2 + ` and run arakoon cluster recover`)
		unblock()
		c.recoverOn(node2)
		c.requireData()
		c.startEmpty(node0)
		c.requireHealed()
	})
}

// recoverCutOffNode recovers node2 while the other nodes do not respond. Those nodes then acknowledge another
// update.
func (c *cluster) recoverCutOffNode() {
	c.t.Helper()
	c.waitEqual()
	c.StopNodes(c.Names()...)
	c.MustRun("cluster", "recover", node2, "--yes")
	c.StartNodes(node0, node1)
	c.set("acknowledged", "1")
}

func TestMistakenRecoveryLosesNoAcknowledgedUpdate(t *testing.T) {
	t.Parallel()
	subtest(t, "the old cluster serves", func(t *testing.T) {
		c := startCluster(t, 3)
		c.recoverCutOffNode()
		c.StartNodes(node2)
		c.waitStopped(node2)
		c.requireData()

		// The others meet it again at a time when they have no master.
		c.KillNodes(node0, node1)
		c.StartNodes(node0)
		c.requireNoMaster(node0)
		c.StartNodes(node1)
		c.requireData()
		out := c.WaitForAdvice(`degraded.*yielded.*stop ` + node2 + `, move its directories.*stop all of its nodes first`)
		require.NotContains(t, out, "former cluster")
		require.NotContains(t, c.MustRun("member", "list"), "former voter")
		require.Contains(t, string(c.AdminPage(node2, "/metrics")), `arakoon_alarms{name="conflict"} 1`)

		c.StopNodes(node2)
		require.Contains(t, c.MustFail("cluster", "recover", node2, "--yes"), "stop them first")
		c.startEmpty(node2)
		c.requireHealed()
	})
	subtest(t, "the old cluster has no master", func(t *testing.T) {
		c := startCluster(t, 3)
		c.recoverCutOffNode()
		c.KillNodes(node0, node1)
		c.StartNodes(node2, node0)
		c.waitStopped(node0)
		c.WaitForAdvice(`Next: stop ` + node2 + ` and keep.*arakoon cluster recover ` + node0 + ` --yes.*serve-alone`)
		require.Contains(t, c.MustFail("node", "serve-alone", node2), "are running and have not joined this node: "+node0)
		c.StopNodes(node2)
		c.recoverOn(node0)
		c.startEmpty(node1, node2)
		c.requireHealed()
	})
}

// rollBackMajorityWithoutUpdates puts node0 and node1 back to older disks, and returns once they have yielded to node2.
func (c *cluster) rollBackMajorityWithoutUpdates() {
	c.waitEqual()
	c.KillNodes(node0, node1)
	snapshots := []string{c.copyDisk(node0), c.copyDisk(node1)}
	c.StartNodes(node0, node1)
	c.setEach("original", 3)
	c.killWithEqualLogs()
	c.insertDisk(node0, snapshots[0])
	c.insertDisk(node1, snapshots[1])
	c.StartNodes(node0, node1)
	c.Master()
	c.StartNodes(node2)
	c.waitStopped(node0, node1)
}

func TestStatusNamesAYieldedNodeIfTheOtherHistoryIsLost(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.rollBackMajorityWithoutUpdates()
	c.startEmpty(node2)

	c.WaitForAdvice(`Only if all of its disks are lost: to keep this history, stop all nodes, and run on the machine of`)
	c.StopNodes(node0, node1, node2)
	c.recoverOn(node0)
	c.startEmpty(node1, node2)
	c.Master()
	c.waitEqual()
}

func TestRolledBackMajorityWithoutUpdatesYieldsAndStatusNamesTheSurvivor(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.rollBackMajorityWithoutUpdates()

	c.WaitForAdvice(`a majority has yielded to this history, so stop ` + node2 + ` and run arakoon cluster recover`)
	c.StopNodes(node0)
	require.Contains(t, c.MustFail("cluster", "recover", node0, "--yes"), "has yielded to another history")
	c.recoverOn(node2)
	c.startEmpty(node0, node1)
	c.requireHealed()
}
