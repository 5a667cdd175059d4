//go:build e2e

package etcd

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	// snapshotMemory is the most resident memory that saving or restoring a snapshot may add.
	snapshotMemory = 256 << 20
	// snapshotTimeout limits one step with a large snapshot. It only decides how soon a broken test fails.
	snapshotTimeout = 10 * time.Minute
	soleNode        = "arakoon_0"
)

var singleNodeOptions = harness.EtcdOptions{Plaintext: true, Names: []string{soleNode}}

func dialEndpoint(t *testing.T, endpoint string) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, MaxCallRecvMsgSize: math.MaxInt32, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// runSnapshotTool runs a program, and returns its combined output.
func runSnapshotTool(t *testing.T, program string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), snapshotTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	output, err := cmd.CombinedOutput()
	require.NotNil(t, cmd.ProcessState, "starting %s: %v", program, err)
	require.NoError(t, ctx.Err(), "%s %v: %s", program, args, output)
	return string(output), err
}

func trySave(t *testing.T, c *harness.Operator, node string) (path, out string, err error) {
	t.Helper()
	path = filepath.Join(harness.Dir(t), "snapshot.db")
	out, err = runSnapshotTool(t, etcdcluster.Etcdctl(t), "--endpoints", c.EtcdAddress(node), "snapshot", "save", path)
	return path, out, err
}

func mustSave(t *testing.T, c *harness.Operator, node string) (path string) {
	t.Helper()
	path, out, err := trySave(t, c, node)
	require.NoError(t, err, out)
	return path
}

// snapshotStatus is the output of "etcdutl snapshot status", which also checks the database.
type snapshotStatus struct{ Revision, TotalKey int64 }

func statusOfSnapshot(t *testing.T, path string) (status snapshotStatus) {
	t.Helper()
	out, err := runSnapshotTool(t, etcdcluster.Etcdutl(t), "snapshot", "status", path, "-w", "json")
	require.NoError(t, err, out)
	require.NoError(t, json.Unmarshal([]byte(out), &status), out)
	return status
}

// keySpace summarizes everything that a snapshot preserves.
type keySpace struct {
	snapshotStatus
	digest string          // of the keys with their values, revisions, versions and leases
	leases map[int64]int64 // granted TTL by ID
}

func readKeySpace(t *testing.T, client *clientv3.Client, pageKeys int64) keySpace {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), snapshotTimeout)
	defer cancel()
	space := keySpace{leases: map[int64]int64{}}
	digest := sha256.New()
	for from, more := "\x00", true; more; {
		page, err := client.Get(ctx, from, clientv3.WithFromKey(), clientv3.WithLimit(pageKeys))
		require.NoError(t, err)
		for _, kv := range page.Kvs {
			fmt.Fprintln(digest, string(kv.Key), kv.CreateRevision, kv.ModRevision, kv.Version, kv.Lease, len(kv.Value))
			digest.Write(kv.Value)
			from = string(kv.Key) + "\x00"
		}
		space.TotalKey += int64(len(page.Kvs))
		space.Revision = page.Header.Revision
		more = page.More
	}
	space.digest = fmt.Sprintf("%x", digest.Sum(nil))
	leases, err := client.Leases(ctx)
	require.NoError(t, err)
	for _, l := range leases.Leases {
		lease, err := client.TimeToLive(ctx, l.ID)
		require.NoError(t, err)
		space.leases[int64(l.ID)] = lease.GrantedTTL
	}
	return space
}

// fillScattered writes keys whose order differs from the order of their revisions.
func fillScattered(t *testing.T, client *clientv3.Client, keys, valueBytes int) {
	t.Helper()
	perTxn := min(max(megabyte/valueBytes, 1), 100)
	value := string(randomValue(valueBytes))
	require.NoError(t, runAll(keys/perTxn, 16, func(txn int) error {
		var puts []clientv3.Op
		for i := txn * perTxn; i < (txn+1)*perTxn; i++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/%02d/%08d", i%64, i), value))
		}
		_, err := client.Txn(t.Context()).Then(puts...).Commit()
		return err
	}))
}

// restoreArakoon restores a snapshot to a new node and starts it. It also returns
// the peak resident memory of the command.
func restoreArakoon(t *testing.T, path string) (c *harness.Operator, peak int64) {
	t.Helper()
	c = harness.NewEtcdCluster(t, singleNodeOptions)
	out, peak := peakMemoryOf(t, c, "restore", path, "--node", soleNode)
	require.Contains(t, out, "NO USERS")
	c.StartNodes(soleNode)
	c.WaitHealthy()
	return c, peak
}

func restoreEtcd(t *testing.T, path string, flags ...string) *clientv3.Client {
	t.Helper()
	command := append([]string{etcdcluster.Etcdutl(t), "snapshot", "restore", path}, flags...)
	return dialEndpoint(t, etcdcluster.Start(t, etcdcluster.Options{Members: 1, Restore: command}).Endpoints()[0])
}

func TestSnapshotIsServedByEtcdAndByArakoon(t *testing.T) {
	ctx := t.Context()
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Plaintext: true})
	client := dialEndpoint(t, c.EtcdAddress(c.Master()))
	fillScattered(t, client, 2000, 5000)
	fillScattered(t, client, 500, 10) // second versions
	lease, err := client.Grant(ctx, 600)
	require.NoError(t, err)
	_, err = client.Grant(ctx, 900) // has no keys
	require.NoError(t, err)
	_, err = client.Put(ctx, "leased", "", clientv3.WithLease(lease.ID))
	require.NoError(t, err)
	deletion, err := client.Delete(ctx, "/07/", clientv3.WithPrefix())
	require.NoError(t, err)
	want := readKeySpace(t, client, 1000)
	var path string
	for _, node := range c.Names() {
		path = mustSave(t, c, node)
		require.Equal(t, want.snapshotStatus, statusOfSnapshot(t, path), "the snapshot of %s", node)
	}

	etcd := restoreEtcd(t, path)
	require.Equal(t, want, readKeySpace(t, etcd, 1000))
	watchCtx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	events := <-etcd.Watch(watchCtx, "", clientv3.WithPrefix(), clientv3.WithRev(want.Revision))
	require.Len(t, events.Events, int(deletion.Deleted), "a watch that resumes at the last revision")
	earlier := <-etcd.Watch(watchCtx, "", clientv3.WithPrefix(), clientv3.WithRev(want.Revision-1))
	require.Equal(t, want.Revision, earlier.CompactRevision, "a watch that needs the history")
	_, err = etcd.Revoke(ctx, lease.ID)
	require.NoError(t, err)
	require.Equal(t, snapshotStatus{want.Revision + 1, want.TotalKey - 1}, readKeySpace(t, etcd, 1000).snapshotStatus, "after the lease has ended")

	restored, _ := restoreArakoon(t, path)
	got := readKeySpace(t, dialEndpoint(t, restored.EtcdAddress(soleNode)), 1000)
	require.Greater(t, got.Revision, want.Revision)
	want.Revision = got.Revision
	require.Equal(t, want, got)

	// No key has the revision that the restore has skipped to.
	path = mustSave(t, restored, soleNode)
	require.Equal(t, want, readKeySpace(t, restoreEtcd(t, path), 1000))
	bumped := readKeySpace(t, restoreEtcd(t, path, "--bump-revision=1000", "--mark-compacted"), 1000)
	want.Revision += 1000
	require.Equal(t, want, bumped)
}

func TestLargeSnapshotNeedsLittleMemory(t *testing.T) {
	requireLinux(t)
	total := harness.Size(1000*megabyte, 40*megabyte)
	for name, valueBytes := range map[string]int{"large values": megabyte, "small keys": 250} {
		t.Run(name, func(t *testing.T) {
			c := harness.InitEtcdCluster(t, singleNodeOptions)
			c.Timeout = snapshotTimeout
			client := dialEndpoint(t, c.EtcdAddress(soleNode))
			fillScattered(t, client, total/valueBytes, valueBytes)
			pageKeys := int64(4 * megabyte / valueBytes)
			want := readKeySpace(t, client, pageKeys)
			// A new process has an empty page cache and no unused memory that the snapshot could take.
			c.StopNodes(soleNode)
			c.StartNodes(soleNode)
			c.WaitHealthy()
			before, _, err := harness.Memory(c.PID(soleNode))
			require.NoError(t, err)
			began := time.Now()
			path := mustSave(t, c, soleNode)
			took := time.Since(began)
			_, peak, err := harness.Memory(c.PID(soleNode))
			require.NoError(t, err)
			info, err := os.Stat(path)
			require.NoError(t, err)
			t.Logf("saved %d keys as %d MB in %v with %d MiB of additional memory", want.TotalKey, info.Size()/megabyte, took, (peak-before)>>20)
			assert.Less(t, peak-before, int64(snapshotMemory), "additional memory of the node")
			assert.Less(t, info.Size(), int64(total)*3/2, "size of the snapshot")
			require.Equal(t, want.snapshotStatus, statusOfSnapshot(t, path))
			c.StopNodes(soleNode)

			began = time.Now()
			restored, peak := restoreArakoon(t, path)
			t.Logf("restored it in %v with %d MiB of memory", time.Since(began), peak>>20)
			assert.Less(t, peak, int64(snapshotMemory), "memory of arakoon restore")
			require.Equal(t, want.digest, readKeySpace(t, dialEndpoint(t, restored.EtcdAddress(soleNode)), pageKeys).digest)
			requireFlippedByteIsRefused(t, path, info.Size()/2)
		})
	}
}

func requireFlippedByteIsRefused(t *testing.T, path string, offset int64) {
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	var b [1]byte
	_, err = file.ReadAt(b[:], offset)
	require.NoError(t, err)
	_, err = file.WriteAt([]byte{^b[0]}, offset)
	require.NoError(t, err)
	require.NoError(t, file.Close())

	c := harness.NewEtcdCluster(t, singleNodeOptions)
	home := c.Config().Node(soleNode).Home
	before, _ := os.ReadDir(home) // the directory need not exist
	require.Contains(t, c.MustFail("restore", path, "--node", soleNode), "damaged")
	after, _ := os.ReadDir(home)
	require.Len(t, after, len(before))
	out, err := runSnapshotTool(t, etcdcluster.Etcdutl(t), "snapshot", "restore", path, "--data-dir", filepath.Join(harness.Dir(t), "data"))
	require.Error(t, err)
	require.Contains(t, out, "expected sha256")
}

func TestSnapshotIsNeverStale(t *testing.T) {
	c := harness.InitEtcdCluster(t, harness.EtcdOptions{Plaintext: true})
	c.MoveMaster("arakoon_0")
	client := dialEndpoint(t, c.EtcdAddress("arakoon_0"))
	c.SignalNodes(syscall.SIGSTOP, "arakoon_2")
	fillScattered(t, client, 20, megabyte)
	last, err := client.Put(t.Context(), "last", "")
	require.NoError(t, err)
	c.KillNodes("arakoon_0", "arakoon_1")
	c.SignalNodes(syscall.SIGCONT, "arakoon_2")
	path, out, err := trySave(t, c, "arakoon_2")
	require.Error(t, err, "a lagging node without a master")
	require.Contains(t, out, "cannot confirm that it has every acknowledged write")
	require.NoFileExists(t, path)

	c.StartNodes("arakoon_0")
	waitFor(t, func() (err error) {
		path, _, err = trySave(t, c, "arakoon_2")
		return err
	})
	require.Equal(t, last.Header.Revision, statusOfSnapshot(t, path).Revision)
}

func TestSnapshotLeavesTheDiskAsItWas(t *testing.T) {
	const diskBytes, dataBytes = 1 << 30, 60 * megabyte
	c := harness.NewEtcdCluster(t, singleNodeOptions)
	home := c.Config().Node(soleNode).Home
	require.NoError(t, os.MkdirAll(home, 0o755))
	// The mount would hide the file that permits the bootstrap.
	initial := filepath.Join(harness.Dir(t), "home")
	require.NoError(t, os.CopyFS(initial, os.DirFS(home)))
	harness.MountHome(t, c.Cluster, soleNode, "-t", "tmpfs", "-o", fmt.Sprint("mode=700,size=", diskBytes), "tmpfs")
	require.NoError(t, os.CopyFS(home, os.DirFS(initial)))
	free := func() int64 {
		var fs syscall.Statfs_t
		require.NoError(t, syscall.Statfs(home, &fs))
		return int64(fs.Bavail) * int64(fs.Bsize)
	}
	c.StartNodes(soleNode)
	c.WaitHealthy()
	client := dialEndpoint(t, c.EtcdAddress(soleNode))
	fillScattered(t, client, dataBytes/megabyte, megabyte)
	mustSave(t, c, soleNode) // writes the checkpoint
	temporaryFiles := func() []string {
		names, err := filepath.Glob(filepath.Join(home, "*.backup-*"))
		require.NoError(t, err)
		return names
	}
	beginDownload := func() pb.Maintenance_SnapshotClient {
		stream, err := pb.NewMaintenanceClient(client.ActiveConnection()).Snapshot(t.Context(), &pb.SnapshotRequest{})
		require.NoError(t, err)
		_, err = stream.Recv()
		require.NoError(t, err)
		return stream
	}
	ballast := filepath.Join(home, "ballast")
	leaveFree := func(bytes int64) {
		require.NoError(t, os.WriteFile(ballast, nil, 0o600))
		_, err := harness.Output("", "fallocate", "-l", fmt.Sprint(free()-bytes), ballast)
		require.NoError(t, err)
	}

	t.Log("the values need no space")
	leaveFree(3 * dataBytes)
	mustSave(t, c, soleNode)
	require.NoError(t, os.Remove(ballast))
	// The node measures its disk once a second, and the next updates need more than it may have found last.
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error {
		if measured := c.Metric(soleNode, "arakoon_disk_free_bytes"); measured < diskBytes/2 {
			return fmt.Errorf("the node reports %.0f free bytes", measured)
		}
		return nil
	}))

	t.Log("the disk fills up during the download of a snapshot whose index needs a file")
	require.NoError(t, runAll(30, 4, func(txn int) error {
		var puts []clientv3.Op
		for i := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%04000d", 100*txn+i), ""))
		}
		_, err := client.Txn(t.Context()).Then(puts...).Commit()
		return err
	}))
	stream := beginDownload()
	require.Len(t, temporaryFiles(), 1)
	leaveFree(3 * dataBytes)
	var err error
	for err == nil {
		_, err = stream.Recv()
	}
	require.ErrorContains(t, err, "not enough disk space")
	require.ErrorContains(t, err, "Next: make space")
	require.Empty(t, temporaryFiles())
	_, err = client.Put(t.Context(), "still", "writable")
	require.NoError(t, err)
	require.NoError(t, os.Remove(ballast))

	t.Log("the node is killed during the download")
	beginDownload()
	c.KillNodes(soleNode)
	c.StartNodes(soleNode)
	c.WaitHealthy()
	require.Empty(t, temporaryFiles())
	log, err := os.ReadFile(c.LogPath(soleNode))
	require.NoError(t, err)
	require.Equal(t, 1, strings.Count(string(log), `"outcome":"failed"`), "lines in the audit log")
}
