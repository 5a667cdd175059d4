//go:build e2e

package etcd

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func dialForRestore(t *testing.T, endpoints ...string) *clientv3.Client {
	t.Helper()
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

// writeHistory makes random puts, deletions and transactions, and compacts half of them.
func writeHistory(ctx context.Context, t *testing.T, client *clientv3.Client) {
	random := rand.New(rand.NewPCG(harness.Seed(t), 0))
	leases := []clientv3.LeaseID{clientv3.NoLease}
	for i := range int64(3) {
		granted, err := client.Grant(ctx, 3600+i)
		require.NoError(t, err)
		leases = append(leases, granted.ID)
	}
	requests := harness.Size(2000, 200)
	for i := range requests {
		key := fmt.Sprintf("k\x00\xff%d", random.IntN(requests/4))
		value := string(make([]byte, random.IntN(1<<random.IntN(15))))
		ops := []clientv3.Op{clientv3.OpPut(key, value, clientv3.WithLease(leases[random.IntN(len(leases))]))}
		switch random.IntN(8) {
		case 0:
			ops = []clientv3.Op{clientv3.OpDelete(key)}
		case 1:
			ops = append(ops, clientv3.OpPut(key+"/second", fmt.Sprint(i)))
		}
		response, err := client.Txn(ctx).Then(ops...).Commit()
		require.NoError(t, err)
		if i == requests/2 {
			_, err = client.Compact(ctx, response.Header.Revision)
			require.NoError(t, err)
		}
	}
	_, err := client.Revoke(ctx, leases[1])
	require.NoError(t, err)
}

// requireSameState compares all keys and leases of two stores.
func requireSameState(ctx context.Context, t *testing.T, want *clientv3.GetResponse, source, restored *clientv3.Client) {
	got, err := restored.Get(ctx, "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.Len(t, got.Kvs, len(want.Kvs))
	for i, kv := range want.Kvs {
		require.True(t, proto.Equal(kv, got.Kvs[i]), "key %q differs", kv.Key)
	}
	wantLeases, err := source.Leases(ctx)
	require.NoError(t, err)
	gotLeases, err := restored.Leases(ctx)
	require.NoError(t, err)
	require.ElementsMatch(t, wantLeases.Leases, gotLeases.Leases)
	for _, l := range wantLeases.Leases {
		before, err := source.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys())
		require.NoError(t, err)
		after, err := restored.TimeToLive(ctx, l.ID, clientv3.WithAttachedKeys())
		require.NoError(t, err)
		require.Equal(t, before.GrantedTTL, after.GrantedTTL)
		require.ElementsMatch(t, before.Keys, after.Keys)
	}
}

// The snapshot is restored twice under the same cluster name. Patroni ignores every node whose term
// is lower than an earlier term with the same cluster ID.
func TestRestoreOfAnEtcdSnapshot(t *testing.T) {
	etcdctl := etcdcluster.Etcdctl(t)
	etcd := etcdcluster.Start(t, etcdcluster.Options{Members: 1})
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{Plaintext: true})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	source := dialForRestore(t, etcd.Endpoints()...)
	writeHistory(ctx, t, source)
	saved, err := source.Get(ctx, "", clientv3.WithPrefix())
	require.NoError(t, err)
	file := filepath.Join(harness.Dir(t), "etcd.db")
	_, err = harness.Output("", etcdctl, "--endpoints", etcd.Endpoints()[0], "snapshot", "save", file)
	require.NoError(t, err)
	lost, err := source.Put(ctx, "after the snapshot", "")
	require.NoError(t, err)

	seenRevision := lost.Header.Revision
	var seenTerm uint64
	for _, founder := range c.Names()[:2] {
		c.MustRun("restore", file, "--node", founder)
		c.StartNodes(c.Names()...)
		c.WaitHealthy()
		c.MoveMaster(c.Names()[2])
		restored := dialForRestore(t, c.EtcdURLs()...)
		requireSameState(ctx, t, saved, source, restored)

		for _, resumeAt := range []int64{saved.Header.Revision + 1, seenRevision + 1} {
			response := <-restored.Watch(ctx, "", clientv3.WithPrefix(), clientv3.WithRev(resumeAt))
			require.ErrorIs(t, response.Err(), rpctypes.ErrCompacted, "a watcher must learn that it has to read its keys again")
		}
		for _, url := range c.EtcdURLs() {
			put, err := dialForRestore(t, url).Put(ctx, "after the restore", "")
			require.NoError(t, err)
			require.Greater(t, put.Header.Revision, seenRevision)
			require.Less(t, put.Header.Revision, int64(1e14), "Lua's JSON would round the revision")
			require.GreaterOrEqual(t, put.Header.RaftTerm, seenTerm)
			seenRevision = put.Header.Revision
			seenTerm = put.Header.RaftTerm
		}
		// These elections raise the term, so that a term that merely started again would be lower.
		c.MoveMaster(c.Names()[0])
		c.MoveMaster(c.Names()[1])
		status, err := restored.Status(ctx, c.EtcdURLs()[1])
		require.NoError(t, err)
		seenTerm = status.RaftTerm

		c.KillNodes(c.Names()...)
		for _, node := range c.Names() {
			home := c.Config().Node(node).Home
			require.NoError(t, os.RemoveAll(home))
			require.NoError(t, os.Mkdir(home, 0o755))
		}
	}
}

func TestRestoredLeasesExpire(t *testing.T) {
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{Plaintext: true, Names: []string{"alone"}})
	file, _ := snapshotShape{valueBytes: 1, keys: 3, leases: 2, ttl: 3}.write(t, 1000)
	require.Contains(t, c.MustRun("restore", file, "--node", "alone"), "3 etcd keys, 2 leases")
	c.StartNodes("alone")
	client := dialForRestore(t, c.EtcdURLs()...)
	c.WaitFor("the keys to expire", func(ctx context.Context) error {
		response, err := client.Get(ctx, "", clientv3.WithPrefix())
		if err == nil && response.Count > 0 {
			return fmt.Errorf("%d keys are left", response.Count)
		}
		return err
	})
}

// snapshotShape describes a synthetic snapshot, which takes much less time to write than etcd would need.
type snapshotShape struct {
	valueBytes  int
	keys        int64 // number of distinct keys, or 0 if each change creates one
	leases, ttl int64
}

// write returns a snapshot whose entries have about the given size, and the number of its keys.
func (s snapshotShape) write(t *testing.T, bytes int) (path string, keys int64) {
	path = filepath.Join(harness.Dir(t), "etcd.db")
	db, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	require.NoError(t, err)
	update := func(bucket string, fill func(put func([]byte, proto.Message) int)) {
		require.NoError(t, db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists([]byte(bucket))
			require.NoError(t, err)
			b.FillPercent = 1
			fill(func(key []byte, m proto.Message) int {
				value, err := proto.Marshal(m)
				if err != nil || b.Put(key, value) != nil {
					t.Fatalf("cannot add an entry to bucket %s", bucket)
				}
				const elementHeader = 16
				return elementHeader + len(key) + len(value)
			})
			return nil
		}))
	}
	update("meta", func(func([]byte, proto.Message) int) {})
	update("lease", func(put func([]byte, proto.Message) int) {
		for id := int64(1); id <= s.leases; id++ {
			put(binary.BigEndian.AppendUint64(nil, uint64(id)), &leasepb.Lease{ID: id, TTL: s.ttl})
		}
	})
	value := make([]byte, s.valueBytes)
	var changes int64
	for bytes > 0 {
		update("key", func(put func([]byte, proto.Message) int) {
			for until := max(0, bytes-16<<20); bytes > until; changes++ {
				n := changes
				if s.keys != 0 {
					n %= s.keys
				}
				// The multiplication scatters the keys, so that their order differs from that of the revisions.
				kv := &mvccpb.KeyValue{Key: fmt.Appendf(nil, "/%016x", uint64(n)*0x9e3779b97f4a7c15), Value: value,
					CreateRevision: 2, ModRevision: changes + 2, Version: 1}
				if s.leases != 0 {
					kv.Lease = 1 + n%s.leases
				}
				position := append(binary.BigEndian.AppendUint64(nil, uint64(kv.ModRevision)), "_\x00\x00\x00\x00\x00\x00\x00\x00"...)
				bytes -= put(position, kv)
			}
		})
	}
	require.NoError(t, db.Close())

	f, err := os.OpenFile(path, os.O_RDWR, 0)
	require.NoError(t, err)
	hash := sha256.New()
	_, err = io.Copy(hash, f)
	require.NoError(t, err)
	_, err = f.Write(hash.Sum(nil))
	require.NoError(t, err)
	require.NoError(t, f.Close())
	if s.keys != 0 {
		return path, min(s.keys, changes)
	}
	return path, changes
}

// peakMemoryOf runs an arakoon command, and returns its output and its peak resident size. The resource
// usage of the finished process would not do, because it includes the peak of the test.
func peakMemoryOf(t *testing.T, c *harness.Operator, args ...string) (out string, peak int64) {
	cmd := exec.Command(c.Binary, append([]string{"--config", c.ConfigPath()}, args...)...)
	p := harness.StartProcess(t, cmd, filepath.Join(harness.Dir(t), "output"))
	for p.Running() == nil {
		if _, most, err := harness.Memory(p.PID()); err == nil {
			peak = most
		}
		time.Sleep(5 * time.Millisecond)
	}
	text, err := os.ReadFile(p.LogPath)
	require.NoError(t, err)
	require.True(t, cmd.ProcessState.Success(), "%s", text)
	require.Positive(t, peak)
	return string(text), peak
}

func TestRestoreOfALargeSnapshotNeedsLittleMemory(t *testing.T) {
	for name, shape := range map[string]snapshotShape{
		"largest_values": {valueBytes: 8 << 20},
		"1kB_values":     {valueBytes: 1000},
		"small_keys":     {valueBytes: 100},
		"long_history":   {valueBytes: 8, keys: 1000},
		"most_leases":    {valueBytes: 1000, leases: harness.Size[int64](1<<18, 1<<12), ttl: 3600},
	} {
		t.Run(name, func(t *testing.T) {
			c := harness.NewEtcdCluster(t, harness.EtcdOptions{Plaintext: true, Names: []string{"alone"}})
			file, keys := shape.write(t, harness.Size(1_000_000_000, 20_000_000))
			flipByte := func() {
				f, err := os.OpenFile(file, os.O_RDWR, 0)
				require.NoError(t, err)
				const offset = 10_000_000
				var b [1]byte
				_, err = f.ReadAt(b[:], offset)
				require.NoError(t, err)
				_, err = f.WriteAt([]byte{^b[0]}, offset)
				require.NoError(t, err)
				require.NoError(t, f.Close())
			}
			home := c.Config().Node("alone").Home
			before, err := os.ReadDir(home)
			require.NoError(t, err)
			flipByte()
			require.Contains(t, c.MustFail("restore", file, "--node", "alone"), "checksum does not match")
			after, err := os.ReadDir(home)
			require.NoError(t, err)
			require.Equal(t, before, after, "a failed restore must leave no files")

			flipByte()
			start := time.Now()
			out, peak := peakMemoryOf(t, c, "restore", file, "--node", "alone")
			t.Logf("restored %d keys in %v with a peak of %d MiB", keys, time.Since(start).Round(time.Second), peak>>20)
			require.Contains(t, out, fmt.Sprintf(" %d etcd keys, %d leases", keys, shape.leases))
			require.Less(t, peak, int64(256<<20))
		})
	}
}
