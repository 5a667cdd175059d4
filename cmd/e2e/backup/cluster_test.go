//go:build e2e

package backup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// founder is the node on which the tests restore.
const founder = "arakoon_1"

// destination is a backup destination that a test can make unreachable.
type destination struct {
	location              string
	disconnect, reconnect func() error
}

// forEachDestination runs a subtest for a directory and one for S3 at the same time. It does not use
// t.Parallel, which harness.StartS3 rules out.
func forEachDestination(t *testing.T, test func(*testing.T, destination)) {
	var wg sync.WaitGroup
	wg.Go(func() {
		t.Run("directory", func(t *testing.T) {
			dir := filepath.Join(harness.Dir(t), "mounted")
			require.NoError(t, os.Mkdir(dir, 0o700))
			test(t, destination{
				location:   dir,
				disconnect: func() error { return os.Rename(dir, dir+".away") },
				reconnect:  func() error { return os.Rename(dir+".away", dir) },
			})
		})
	})
	wg.Go(func() {
		t.Run("S3", func(t *testing.T) {
			server := harness.StartS3(t)
			test(t, destination{location: server.Destination("ricky"), disconnect: server.Pause, reconnect: server.Resume})
		})
	})
	wg.Wait()
}

// cluster is a local cluster with TLS, users and both key spaces.
type cluster struct {
	*harness.Operator
	t *testing.T
}

// startCluster starts a cluster in which the test is the user admin, and the user guest may only read
// keys below public/. If location is not empty, it waits for the first backup to that destination.
func startCluster(t *testing.T, location string, opts localcluster.Options) *cluster {
	t.Helper()
	opts.TLS = true
	opts.Etcd = true
	if location != "" {
		opts.Settings = append(opts.Settings, localcluster.Setting{Key: "backup_destination", Value: location})
	}
	c := &cluster{harness.NewOperator(t, opts), t}
	c.StartNodes(c.Names()...)
	ctx, cancel := context.WithTimeout(t.Context(), c.Timeout)
	defer cancel()
	require.NoError(t, harness.EnableEtcd(ctx, c.Cluster))
	c.WaitHealthy()
	c.MustRun("user", "add", "admin")
	c.MustRun("user", "add", "guest")
	c.MustRun("role", "grant", "guest", "read", "public/")
	c.MustRun("tls", "issue", "guest")
	if location != "" {
		c.waitForBackup("a verified backup", func(b *clusterinfo.BackupStatus) bool { return !b.LastVerified.VerifiedAt.IsZero() })
	}
	return c
}

// waitForBackup waits until the master's backup status satisfies ok, and returns that status.
func (c *cluster) waitForBackup(condition string, ok func(*clusterinfo.BackupStatus) bool) *clusterinfo.BackupStatus {
	c.t.Helper()
	var page admin.StatusPage
	c.WaitFor(condition, func(ctx context.Context) (err error) {
		page, err = c.Brief(ctx, c.Master())
		if err == nil && !ok(page.Backup) {
			return fmt.Errorf("%s reports %+v", page.Name, page.Backup)
		}
		return err
	})
	return page.Backup
}

func (c *cluster) waitArchived(instance uint64) *clusterinfo.BackupStatus {
	c.t.Helper()
	return c.waitForBackup(fmt.Sprint("instance ", instance, " to be restorable"), func(b *clusterinfo.BackupStatus) bool {
		return b.Problem == "" && len(b.Restorable) > 0 && b.Restorable[len(b.Restorable)-1].To.Instance >= instance
	})
}

// beside returns empty machines with other ports. Their configuration names the same destination.
func (c *cluster) beside(t *testing.T) *cluster {
	return &cluster{c.OtherMachines(t, c.Names()...), t}
}

// restore runs "arakoon restore" on the founder, starts all nodes, and waits until they are voters.
func (c *cluster) restore(args ...string) {
	c.t.Helper()
	c.MustRun(append([]string{"restore", "--node", founder}, args...)...)
	c.join()
}

// restoreAlone restores a copy that is only read, and therefore needs no node but the founder. It returns the output.
func (c *cluster) restoreAlone(args ...string) string {
	c.t.Helper()
	out := c.MustRun(append([]string{"restore", "--node", founder, "--alone"}, args...)...)
	c.StartNodes(founder)
	return out
}

// join starts the nodes that are not running, and waits until all nodes are voters.
func (c *cluster) join() {
	c.t.Helper()
	require.NoError(c.t, harness.StartAll(c.Cluster))
	c.WaitHealthy()
}

// destroyDisks kills the running nodes at the same time, and deletes the files of all nodes.
func (c *cluster) destroyDisks() {
	c.t.Helper()
	var running []string
	for _, name := range c.Names() {
		if c.PID(name) != 0 {
			running = append(running, name)
		}
	}
	c.KillNodes(running...)
	for _, node := range c.Config().Nodes {
		require.NoError(c.t, os.RemoveAll(node.Home))
		require.NoError(c.t, os.Mkdir(node.Home, 0o755))
	}
}

func (c *cluster) read() state { return state{plain: c.ReadPlain(""), etcd: c.ReadEtcd()} }

// requireState checks the contents of both key spaces, and that guest has exactly its own role.
func (c *cluster) requireState(want state) {
	c.t.Helper()
	require.Empty(c.t, want.differences(c.read()))
	certificate := filepath.Join(filepath.Dir(c.Config().TLS.CA), "guest.crt")
	require.Contains(c.t, c.MustFail("--tls-cert", certificate, "get", massPrefix+"0"), "denied")
	require.Contains(c.t, c.MustFail("--tls-cert", certificate, "set", "public/key", "value"), "denied")
	require.Contains(c.t, c.MustFail("--tls-cert", certificate, "get", "public/key"), "not found")
}

// put writes to the etcd key space, and returns the revision of that write.
func (c *cluster) put() (revision int64) {
	c.t.Helper()
	c.CallEtcd("a put", func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.Put(ctx, &pb.PutRequest{Key: []byte("probe")})
		revision = response.GetHeader().GetRevision()
		return err
	})
	return revision
}
