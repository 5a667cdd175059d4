//go:build e2e && linux

package recovery

import (
	"context"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// The marker of one of these keys shows which history the files of a node hold.
var (
	originalKey = numbered("original", 0)
	staleKey    = numbered("orders/", 0)
)

// rollback describes how two of three machines return to a snapshot and then accept new updates,
// while the third one keeps the original history.
type rollback struct {
	// The fields original and stale are the numbers of updates in the two histories after the snapshot.
	original, stale int
	// collapse removes the entries in which the histories differ from all logs.
	collapse bool
	// master leads the original history.
	master string
	// isolate and reconnect take the third node away and bring it back.
	isolate, reconnect func(c *cluster)
	// keepStale makes the operator choose the history of the machines that were rolled back.
	keepStale bool
}

func killThird(c *cluster)   { c.KillNodes(node2) }
func startThird(c *cluster)  { c.StartNodes(node2) }
func pauseThird(c *cluster)  { c.Pause(node2) }
func resumeThird(c *cluster) { c.SignalNodes(syscall.SIGCONT, node2) }

func TestRollbackOfTheMajorityStopsTheClusterUntilAnOperatorChooses(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]rollback{
		"longer history":  {original: 20, stale: 2, master: node0, isolate: killThird, reconnect: startThird, keepStale: true},
		"shorter history": {original: 2, stale: 20, master: node0, isolate: killThird, reconnect: startThird},
		"collapsed logs":  {original: 20, stale: 2, collapse: true, master: node0, isolate: killThird, reconnect: startThird},
		"paused follower": {original: 20, stale: 2, master: node0, isolate: pauseThird, reconnect: resumeThird},
		"paused master":   {original: 20, stale: 2, master: node2, isolate: pauseThird, reconnect: resumeThird},
	} {
		subtest(t, name, func(t *testing.T) { r.run(startCluster(t, 3, noRetention)) })
	}
}

func TestPartitionedMasterStopsTheClusterAfterARollbackOfTheMajority(t *testing.T) {
	t.Parallel()
	withCable(t, node2, func(c *cluster, cable cable) {
		c.bootstrap()
		rollback{
			original:  20,
			stale:     2,
			master:    node2,
			isolate:   func(*cluster) { cable.unplug() },
			reconnect: func(*cluster) { cable.plug() },
		}.run(c)
	})
}

func (r rollback) run(c *cluster) {
	original, _ := r.split(c)
	histories := c.waitForHistories([]string{node0, node1}, []string{node2})
	if r.keepStale {
		c.keepHistory(histories[0], c.namesExcept(histories[0].survivor)...)
	} else {
		c.want = original
		c.keepHistory(histories[1], node0, node1)
	}
	c.requireHealed()
}

// split creates both histories, and waits until they have stopped the cluster. It leaves the stale history in
// c.want, and returns the data of the original history and the highest revision of either.
func (r rollback) split(c *cluster) (original contents, revision int64) {
	t := c.t
	c.set("v", "0")
	c.waitEqual()
	snapshots := []string{c.copyDisk(node0), c.copyDisk(node1)}
	atSnapshot := c.want.clone()

	c.MoveMaster(r.master)
	c.setEach("original", r.original)
	c.set("v", "original")
	for range r.original {
		revision = c.put("/registry/pod", "original").Revision
	}
	c.Call("a deletion of the orders", func(ctx context.Context, cl *client.Client) error {
		_, err := cl.DeletePrefix(ctx, "orders/")
		return err
	})
	if r.collapse {
		c.collapse(node2)
	}
	c.waitEqual()
	original = c.want
	originalCommit := c.Applied(node2)

	r.isolate(c)
	c.KillNodes(node0, node1)
	c.insertDisk(node0, snapshots[0])
	c.insertDisk(node1, snapshots[1])
	c.want = atSnapshot
	c.StartNodes(node0, node1)
	c.requireData() // The original updates are gone.
	c.setEach("orders/", r.stale)
	c.set("v", "stale")
	revision = max(revision, c.put("/registry/pod", "stale").Revision)
	if r.collapse {
		c.collapse(node0, node1)
	} else {
		require.Equal(t, r.original > r.stale, originalCommit > c.Applied(c.Master()),
			"whether the original history is the longer one")
	}

	r.reconnect(c)
	c.waitStopped(c.Names()...)
	require.True(t, c.hasValue(node2, originalKey), "the third node must keep the original history")
	require.True(t, c.hasValue(node0, staleKey) && c.hasValue(node1, staleKey), "the majority must keep the stale history")
	return original, revision
}

// The stale history has issued revisions for the second time. A client that has seen either history must not
// get one of them again, and must not resume a watch as if nothing had happened.
func TestRecoveryAfterARollbackRaisesTheRevisionAndCancelsWatchers(t *testing.T) {
	t.Parallel()
	r := rollback{original: 20, stale: 2, master: node0, isolate: killThird, reconnect: startThird}
	subtest(t, "current release", func(t *testing.T) {
		c := startCluster(t, 3)
		original, revision := r.split(c)

		// The majority must stay stopped even if the node with the evidence does not return.
		c.StopNodes(c.Names()...)
		c.StartNodes(node0, node1)
		c.requireNoMaster()
		require.Contains(t, string(c.AdminPage(node0, "/metrics")), `arakoon_alarms{name="conflict"} 1`)
		c.StartNodes(node2)
		c.waitStopped(c.Names()...)

		c.want = original
		c.keepHistory(c.waitForHistories([]string{node0, node1}, []string{node2})[1], node0, node1)
		c.requireHealed()
		c.requireJumpPast(revision)
		c.requireIncidentUntilAcknowledged(node2)
	})
	longSubtest(t, "majority on the previous release", func(t *testing.T) {
		c := newCluster(t, localcluster.Options{})
		for _, node := range []string{node0, node1} {
			c.Use(node, harness.BinaryAt(t, harness.PreviousRelease))
		}
		c.bootstrap()
		original, revision := r.split(c)
		c.requireNoMaster()

		// The recovered cluster has the protocol version of its survivor, so the other nodes are upgraded.
		c.want = original
		c.keepHistory(c.waitForHistories([]string{node0, node1}, []string{node2})[1])
		c.Use(node0, c.Binary)
		c.Use(node1, c.Binary)
		c.startEmpty(node0, node1)
		c.requireHealed()
		c.requireJumpPast(revision)
	})
}

// requireJumpPast checks that new revisions are higher than the given one, and that a watcher is cancelled if it
// resumes after that revision.
func (c *cluster) requireJumpPast(revision int64) {
	const key = "/registry/pod"
	require.Greater(c.t, c.put(key, "recovered").Revision, revision)

	conn, err := harness.DialEtcd(c.Cluster, c.Master())
	require.NoError(c.t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), c.Timeout)
	defer cancel()
	stream, err := pb.NewWatchClient(conn).Watch(ctx)
	require.NoError(c.t, err)
	resume := &pb.WatchCreateRequest{Key: []byte(key), StartRevision: revision + 1}
	require.NoError(c.t, stream.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: resume}}))
	for {
		response, err := stream.Recv()
		require.NoError(c.t, err)
		require.Empty(c.t, response.Events, "the watcher has resumed")
		if response.Canceled {
			require.Greater(c.t, response.CompactRevision, revision)
			return
		}
	}
}

// requireIncidentUntilAcknowledged checks that the node's incidents outlast a restart, and end with the command.
func (c *cluster) requireIncidentUntilAcknowledged(node string) {
	c.StopNodes(node)
	c.StartNodes(node)
	c.WaitHealthy()
	c.WaitForAdvice(`arakoon node acknowledge ` + node)
	require.Positive(c.t, c.Metric(node, "arakoon_incidents"))
	c.MustRun("node", "acknowledge", node)
	c.WaitForStatus(node, "to report no incident", func(p admin.StatusPage) bool { return len(p.Incidents) == 0 })
	require.Zero(c.t, c.Metric(node, "arakoon_incidents"))
	require.NotEmpty(c.t, c.filesSetAside(node), "an acknowledgement must not delete files")
}

// replaceVoter adds a machine and lets it replace a voter, which is then switched off.
func (c *cluster) replaceVoter(old, replacement string) {
	c.t.Helper()
	require.NoError(c.t, c.Add(replacement, ""))
	c.StartNodes(replacement)
	c.BriefStatus(replacement)
	c.MustRun("member", "replace", old, replacement)
	c.StopNodes(old)
	require.NoError(c.t, harness.DropNode(c.Cluster, old))
	c.WaitHealthy()
}

// Only one machine is rolled back. It forms a stale majority with a replaced machine that has been repaired,
// while the two nodes with the acknowledged updates are down.
func TestRollbackOfOneMachineDoesNotDiscardAcknowledgedUpdates(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.MoveMaster(node0)
	c.waitEqual()
	stale := c.otherMachines()
	stale.insertDisk(node1, c.copyDisk(node1))
	c.KillNodes(node2)
	stale.insertDisk(node2, c.removeDisk(node2))
	c.replaceVoter(node2, node3)
	c.setEach("original", 20)
	c.killWithEqualLogs()

	stale.StartNodes(node1, node2)
	stale.setEach("orders/", 2)
	c.StartNodes(node0, node3)
	c.waitStopped(node0, node3)
	stale.waitStopped(node1, node2)
	c.requireNoMaster()
	require.True(t, stale.hasValue(node1, staleKey) && stale.hasValue(node2, staleKey), "the stale pair must keep its history")

	// The current configuration file does not list the replaced machine, which keeps running.
	kept := c.waitForHistories([]string{node0, node3}, []string{node1})[0]
	stale.StopNodes(node1)
	c.keepHistory(kept, without(kept.nodes, kept.survivor)...)
	c.startEmpty(node1)
	c.requireHealed()
	stale.waitStopped(node2)
}

// Two replaced machines start from snapshots. They are a majority of the voters that they know.
func TestRemovedMachinesThatReturnStopAndTheClusterKeepsServing(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.MoveMaster(node2)
	c.waitEqual()
	stale := c.otherMachines()
	stale.insertDisk(node0, c.copyDisk(node0))
	stale.insertDisk(node1, c.copyDisk(node1))
	c.replaceVoter(node0, node3)
	c.replaceVoter(node1, node4)
	c.setEach("original", 20)
	c.KillNodes(c.Names()...)

	stale.StartNodes(node0, node1)
	stale.setEach("orders/", 2)
	c.StartNodes(c.Names()...)
	c.requireHealed()
	stale.waitStopped(node0, node1)
	c.requireData()

	// The only node that the stale pair knows must not give way while it has no master.
	c.KillNodes(c.Names()...)
	c.StartNodes(node2)
	stale.requireNoMaster()
	c.StartNodes(node3, node4)
	c.requireHealed()
	c.requireFilesInPlace(c.Names()...)

	// Without its log, that node does not know at first that the pair was removed.
	c.startEmpty(node2)
	c.requireHealed()
	c.requireFilesInPlace(c.Names()...)
	stale.waitStopped(node0, node1)
	require.True(t, stale.hasValue(node0, staleKey) && stale.hasValue(node1, staleKey), "the stale pair must keep its history")
}
