//go:build e2e && linux

package monitoring

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// The names of the clusters that Prometheus scrapes.
const (
	healthyCluster = "healthy" // two full nodes and a witness, with continuous backup and without faults
	idleCluster    = "idle"    // one node, without faults or clients
	votesCluster   = "votes"
	adminCluster   = "commands"
	diskCluster    = "disks" // the victim has a file system of its own
	filesCluster   = "files"
	clientsCluster = "clients" // the nodes have little memory
	backupCluster  = "backups"
)

// The names of a cluster's nodes.
const (
	firstNode  = "arakoon_0"
	secondNode = "arakoon_1"
	victim     = "arakoon_2" // the follower into which faults are injected
)

// target is a cluster that Prometheus scrapes.
type target struct {
	*localcluster.Cluster
	name   string
	binary string
	// ctx lasts as long as the cluster. Unlike the context of a subtest, it is still valid in the
	// cleanups of that subtest.
	ctx context.Context
}

// startTarget starts the named cluster with TLS and, unless it is the idle one, a light load.
func startTarget(ctx context.Context, t *testing.T, name string) *target {
	opts := localcluster.Options{
		Dir: filepath.Join(harness.Dir(t), name),
		TLS: true,
		// Checkpoints are frequent because nodes compare their digests at checkpoints, and because
		// a node that cannot write them falls behind.
		Settings: []localcluster.Setting{{Key: "tlog_max_size", Value: "4194304"}, {Key: "checkpoint_entries", Value: "50"}},
	}
	if name == idleCluster {
		opts.Nodes = 1
	}
	if name == adminCluster {
		opts.Settings = append(opts.Settings, localcluster.Setting{Key: "max_data_bytes", Value: "8 MiB"})
	}
	if name == clientsCluster {
		opts.Env = []string{clientsMemory}
	}
	if name == healthyCluster || name == backupCluster {
		opts.Settings = append(opts.Settings, localcluster.Setting{Key: "backup_destination", Value: harness.Dir(t)}, localcluster.Setting{Key: "backup_interval", Value: "15s"})
	}
	c := &target{Cluster: harness.NewCluster(t, opts), name: name, binary: harness.Binary(t), ctx: ctx}
	switch name {
	case healthyCluster:
		require.NoError(t, c.Edit(func(text string) string {
			return strings.Replace(text, "["+victim+"]\n", "["+victim+"]\nwitness = true\n", 1)
		}))
	case diskCluster:
		harness.MountExt4Home(t, c.Cluster, victim, diskSize, "-m", "0")
	}
	require.NoError(t, c.arakoon("tls", "issue", "prometheus"))
	_, err := harness.Up(ctx, c.Cluster)
	require.NoError(t, err, "starting cluster %s", name)
	if name != idleCluster {
		require.NoError(t, c.arakoon("user", "add", "admin"))
		startLoad(t, c.Cluster, 40, 50)
	}
	return c
}

func (c *target) poll(check func() error) error { return harness.Poll(c.ctx, harness.Timeout, check) }

// settle returns nil if all nodes are ready and the victim is a follower. If the victim is master,
// it moves that role to another node.
func (c *target) settle() error {
	for _, name := range []string{firstNode, secondNode, victim} {
		if err := harness.Ready(c.ctx, c.Cluster, name); err != nil {
			return err
		}
	}
	master, err := harness.WaitMaster(c.ctx, c.Cluster)
	if err != nil || master != victim {
		return err
	}
	return errors.Join(fmt.Errorf("%s is master", victim), c.arakoon("master", "move", firstNode))
}

func (c *target) restart(t *testing.T, name string) {
	t.Helper()
	require.NoError(t, c.Stop(name))
	require.NoError(t, c.Start(name))
}

func (c *target) victimHome() string { return c.Config().Node(victim).Home }

// arakoon runs a command with the cluster's configuration file. An error includes its output.
func (c *target) arakoon(args ...string) error {
	ctx, cancel := context.WithTimeout(c.ctx, harness.Timeout)
	defer cancel()
	out, err := exec.CommandContext(ctx, c.binary, append(args, "--config", c.ConfigPath())...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("arakoon %v: %w: %s", args, err, out)
	}
	return nil
}

// newClient returns a client that is closed when the test ends.
func newClient(t *testing.T, cfg client.Config) *client.Client {
	c, err := client.New(cfg)
	require.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}
