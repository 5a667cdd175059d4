//go:build e2e && linux

package recovery

import (
	"context"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// lossWarning matches the report that a node has set aside a conflicting branch.
const lossWarning = `may have been lost`

// rollback describes how two of three machines return to a snapshot and then accept new updates,
// while the third one keeps the abandoned branch.
type rollback struct {
	// abandoned and current are the numbers of updates in the two branches after the snapshot.
	abandoned, current int
	// collapse removes the entries in which the branches differ from all logs.
	collapse bool
	// master leads the abandoned branch.
	master string
	// isolate and reconnect take the third node away and bring it back.
	isolate, reconnect func(c *cluster)
}

func killThird(c *cluster)   { c.KillNodes(node2) }
func startThird(c *cluster)  { c.StartNodes(node2) }
func pauseThird(c *cluster)  { c.Pause(node2) }
func resumeThird(c *cluster) { c.SignalNodes(syscall.SIGCONT, node2) }

func TestAbandonedBranchIsSetAsideAfterARollbackOfTheMajority(t *testing.T) {
	t.Parallel()
	for name, r := range map[string]rollback{
		"longer history":  {abandoned: 20, current: 2, master: node0, isolate: killThird, reconnect: startThird},
		"shorter history": {abandoned: 2, current: 20, master: node0, isolate: killThird, reconnect: startThird},
		"collapsed logs":  {abandoned: 20, current: 2, collapse: true, master: node0, isolate: killThird, reconnect: startThird},
		"paused follower": {abandoned: 20, current: 2, master: node0, isolate: pauseThird, reconnect: resumeThird},
		"paused master":   {abandoned: 20, current: 2, master: node2, isolate: pauseThird, reconnect: resumeThird},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r.run(startCluster(t, 3, noRetention))
		})
	}
}

func TestPartitionedMasterSetsItsFilesAsideAfterARollbackOfTheMajority(t *testing.T) {
	t.Parallel()
	withCable(t, node2, func(c *cluster, cable cable) {
		c.bootstrap()
		rollback{
			abandoned: 20,
			current:   2,
			master:    node2,
			isolate:   func(*cluster) { cable.unplug() },
			reconnect: func(*cluster) { cable.plug() },
		}.run(c)
	})
}

func (r rollback) run(c *cluster) {
	t := c.t
	c.set("v", "0")
	c.waitEqual()
	snapshots := []string{c.copyDisk(node0), c.copyDisk(node1)}
	atSnapshot := c.want.clone()

	c.MoveMaster(r.master)
	c.setEach("abandoned", r.abandoned)
	c.set("v", "abandoned")
	c.put("/registry/pod", "abandoned")
	c.Call("a deletion of the orders", func(ctx context.Context, cl *client.Client) error {
		_, err := cl.DeletePrefix(ctx, "orders/")
		return err
	})
	if r.collapse {
		c.collapse(node2)
	}
	c.waitEqual()
	abandonedCommit := c.BriefStatus(node2).Commit

	r.isolate(c)
	c.KillNodes(node0, node1)
	c.insertDisk(node0, snapshots[0])
	c.insertDisk(node1, snapshots[1])
	c.want = atSnapshot
	c.StartNodes(node0, node1)
	c.requireData() // The abandoned updates are gone.
	c.setEach("orders/", r.current)
	c.set("v", "current")
	c.put("/registry/pod", "current")
	if r.collapse {
		c.collapse(node0, node1)
	} else {
		require.Equal(t, r.abandoned > r.current, abandonedCommit > c.BriefStatus(c.Master()).Commit, "whether the abandoned history is the longer one")
	}
	require.True(t, c.hasValue(node2, numbered("abandoned", 0)), "the third node must have the abandoned history")

	r.reconnect(c)
	c.WaitForAdvice(lossWarning)
	c.requireHealed()
	require.True(t, c.hasValue(node2, numbered("abandoned", 0)), "the files of the abandoned history must be kept")

	// The warning outlasts a restart, and ends only with the operator's command.
	c.StopNodes(node2)
	c.StartNodes(node2)
	c.WaitHealthy()
	c.WaitForAdvice(lossWarning)
	require.Positive(t, c.Metric(node2, "arakoon_incidents"))
	c.MustRun("node", "acknowledge", node2)
	out, _ := c.Run("status")
	require.False(t, strings.Contains(out, lossWarning), out)
	require.Zero(t, c.Metric(node2, "arakoon_incidents"))
	require.True(t, c.hasValue(node2, numbered("abandoned", 0)), "an acknowledgement must not delete files")
}
