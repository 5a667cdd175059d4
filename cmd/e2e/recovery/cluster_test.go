//go:build e2e && linux

package recovery

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	node0 = "arakoon_0"
	node1 = "arakoon_1"
	node2 = "arakoon_2"
	node3 = "arakoon_3"
	node4 = "arakoon_4"

	leasePeriod = time.Second
	// quietWindow is the time for which a test watches for something that must not happen. An
	// election or a promotion takes two or three lease periods.
	quietWindow = 5 * leasePeriod
)

// cluster is a local cluster together with the data that it must contain.
type cluster struct {
	*harness.Operator
	t    *testing.T
	want contents
}

func setting(key string, value any) localcluster.Setting {
	return localcluster.Setting{Key: key, Value: fmt.Sprint(value)}
}

// newCluster configures a cluster with etcd ports, but starts no node. The nodes write checkpoints
// only on request and do not compress their logs, so that a test knows which file holds a value.
func newCluster(t *testing.T, opts localcluster.Options) *cluster {
	t.Helper()
	dir := harness.Dir(t)
	opts.Dir = filepath.Join(dir, "cluster")
	opts.Lease = leasePeriod
	opts.Etcd = true
	opts.Settings = append([]localcluster.Setting{
		setting("tlog_max_size", 1<<20),
		setting("checkpoint_period", "1h"),
		setting("log_compression", false),
		// The diagnostic logs must survive the loss of a home directory.
		setting("log_dir", dir),
	}, opts.Settings...)
	return &cluster{Operator: harness.NewOperator(t, opts), t: t, want: newContents()}
}

// startCluster configures and bootstraps a cluster.
func startCluster(t *testing.T, nodes int, settings ...localcluster.Setting) *cluster {
	t.Helper()
	c := newCluster(t, localcluster.Options{Nodes: nodes, Settings: settings})
	c.bootstrap()
	return c
}

// bootstrap starts all nodes, writes a key to each key space, and adds cluster_incarnation to the
// configuration file.
func (c *cluster) bootstrap() {
	c.t.Helper()
	c.StartNodes(c.Names()...)
	ctx, cancel := context.WithTimeout(c.t.Context(), c.Timeout)
	defer cancel()
	require.NoError(c.t, harness.EnableEtcd(ctx, c.Cluster))
	c.set("plain", "1")
	c.put("/registry/pod", "1")
	c.WaitHealthy()
	require.NoError(c.t, harness.SetGlobal(c.Cluster, setting("cluster_incarnation", c.BriefStatus(node0).Cluster)))
}

// forEachSize runs a parallel subtest for each number of nodes.
func forEachSize(t *testing.T, sizes []int, test func(t *testing.T, nodes int)) {
	t.Parallel()
	for _, nodes := range sizes {
		subtest(t, fmt.Sprint("cluster of ", nodes), func(t *testing.T) { test(t, nodes) })
	}
}

// subtest runs a parallel subtest.
func subtest(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		test(t)
	})
}

// longSubtest is like subtest, but the short form of the suite omits it.
func longSubtest(t *testing.T, name string, test func(t *testing.T)) {
	if !testing.Short() {
		subtest(t, name, test)
	}
}

// otherMachines is like [harness.Operator.OtherMachines], and also copies the expected data.
func (c *cluster) otherMachines(moved ...string) *cluster {
	c.t.Helper()
	return &cluster{Operator: c.OtherMachines(c.t, moved...), t: c.t, want: c.want.clone()}
}

func (c *cluster) namesExcept(node string) []string { return without(c.Names(), node) }

func without(nodes []string, node string) []string {
	return slices.DeleteFunc(slices.Clone(nodes), func(name string) bool { return name == node })
}

// recoverOn issues the three commands that an operator needs on the survivor: stop, recover and
// start. It returns the output of the second one, once the survivor responds. Without --alone, the
// survivor then waits for a majority of the voters.
func (c *cluster) recoverOn(survivor string, flags ...string) string {
	c.t.Helper()
	c.StopNodes(survivor)
	out := c.MustRun(append([]string{"cluster", "recover", survivor, "--yes"}, flags...)...)
	c.StartNodes(survivor)
	c.BriefStatus(survivor)
	return out
}

// startEmpty stops the nodes if they are running, moves their directories away, and starts them again.
func (c *cluster) startEmpty(nodes ...string) {
	c.t.Helper()
	c.StopNodes(nodes...)
	for _, node := range nodes {
		c.removeDisk(node)
	}
	c.StartNodes(nodes...)
}

// setForNode adds an option to the section of one node.
func (c *cluster) setForNode(node, key string, value any) {
	c.t.Helper()
	require.NoError(c.t, c.Edit(func(text string) string {
		return harness.EditSection(text, node, func(section string) string {
			return section + fmt.Sprintf("%s = %v\n", key, value)
		})
	}))
}

// requireNoMaster checks that no node accepts an update for the length of quietWindow. If nodes
// are given, it tries only those.
func (c *cluster) requireNoMaster(nodes ...string) {
	c.t.Helper()
	cl := c.NewClient(nodes...)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(c.t.Context(), quietWindow)
	defer cancel()
	for ctx.Err() == nil {
		require.Error(c.t, cl.Nop(ctx), "an update was acknowledged")
		_ = harness.Sleep(ctx, harness.PollPause)
	}
}
