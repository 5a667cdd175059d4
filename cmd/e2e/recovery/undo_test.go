//go:build e2e && linux

package recovery

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/bulk"
	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// startArchivingCluster returns a cluster with users whose first full backup is complete.
func startArchivingCluster(t *testing.T) *cluster {
	destination := filepath.Join(harness.Dir(t), "archive")
	require.NoError(t, os.Mkdir(destination, 0o700))
	// This program has the user function "finish".
	binary := harness.Build(t, harness.Program{Package: "./cmd/e2e/internal/watchnode"})
	c := newCluster(t, localcluster.Options{TLS: true, Binary: binary, Settings: []localcluster.Setting{setting("backup_destination", destination)}})
	c.bootstrap()
	c.addUsers()
	c.MustRun("role", "grant", "alice", "write", "app/")
	c.fill("app/s/", 500)
	c.WaitFor("the first full backup", func(context.Context) error {
		if out, status := c.Run("backup", "export", "plain"); status != 0 {
			return errors.New(out)
		}
		return nil
	})
	return c
}

// Each mistake is followed by a write to another prefix, which the undo must keep.
func TestMistakesAreFoundInTheArchiveAndUndoneInTheRunningCluster(t *testing.T) {
	t.Parallel()
	c := startArchivingCluster(t)
	c.set("app/after the backup", "1")
	for i := range 30 {
		c.put(numbered("app/", i), "1")
	}

	alice := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt")
	c.MustRun("delete-prefix", "app/", "--tls-cert", alice)
	c.undo(`alice +delete-prefix app/ +deleted +501 keys`, "app/", "--prefix")

	c.Call("a sequence", func(ctx context.Context, cl *client.Client) error {
		wrong := []byte("wrong")
		return cl.Apply(ctx, client.NewSequence().Set("app/s/000001", wrong).Set("app/unwanted", wrong).DeletePrefix("app/after"))
	})
	c.undo(`admin +sequence +created +app/unwanted`, "app/", "--prefix")

	c.Call("a user function", func(ctx context.Context, cl *client.Client) error {
		_, err := cl.UserFunction(ctx, "finish", client.Some([]byte("app/ 000007")))
		return err
	})
	c.undo(`admin +user-function finish +deleted +app/s/000007`, "app/", "--prefix")

	// The undo of one key must keep the later change to a longer key.
	c.MustRun("set", "app/s/00001", "unwanted")
	c.set("app/s/000010", "wanted")
	c.undo(`admin +set +created +app/s/00001`, "app/s/00001")

	c.CallEtcd("a prefix delete", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("app/"), RangeEnd: []byte("app0")})
		return err
	})
	c.undo(`admin +delete-range +deleted +30 keys`, "app/", "--prefix", "--etcd")

	c.MoveMaster(c.namesExcept(c.Master())[0])
	c.CallEtcd("a transaction and a compaction", func(ctx context.Context, cl harness.EtcdClient) error {
		put := func(key string) *pb.RequestOp {
			return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: &pb.PutRequest{Key: []byte(key), Value: []byte("wrong")}}}
		}
		remove := &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: []byte("app/000002")}}}
		// The comparison keeps a retry from repeating the mistake.
		absent := &pb.Compare{Key: []byte("app/unwanted"), Target: pb.Compare_VERSION, TargetUnion: &pb.Compare_Version{}}
		response, err := cl.Txn(ctx, &pb.TxnRequest{Compare: []*pb.Compare{absent}, Success: []*pb.RequestOp{put("app/000001"), remove, put("app/unwanted")}})
		if err == nil {
			_, err = cl.Compact(ctx, &pb.CompactionRequest{Revision: response.Header.Revision})
		}
		return err
	})
	c.undo(`admin +transaction +created +app/unwanted`, "app/", "--prefix", "--etcd")
	c.requireHealed()
}

// The test above covers the other operations that "backup changes" lists.
func TestUndoRevertsEveryOperationOnOneKey(t *testing.T) {
	t.Parallel()
	c := startArchivingCluster(t)
	wrong := []byte("wrong")
	for operation, update := range map[string]func(ctx context.Context, cl *client.Client, key string) error{
		"delete":  func(ctx context.Context, cl *client.Client, key string) error { return cl.Delete(ctx, key) },
		"confirm": func(ctx context.Context, cl *client.Client, key string) error { return cl.Confirm(ctx, key, wrong) },
		"replace": func(ctx context.Context, cl *client.Client, key string) error {
			_, err := cl.Replace(ctx, key, client.Some(wrong))
			return err
		},
		"test-and-set": func(ctx context.Context, cl *client.Client, key string) error {
			_, err := cl.TestAndSet(ctx, key, client.Some([]byte("1")), client.None)
			return err
		},
	} {
		c.set(operation, "1")
		c.Call(operation, func(ctx context.Context, cl *client.Client) error { return update(ctx, cl, operation) })
		c.undo(`admin +`+operation+` `, operation)
	}

	c.put("k", "1")
	c.CallEtcd("a put", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte("k"), Value: wrong})
		return err
	})
	c.undo(`admin +put +modified`, "k", "--etcd")
	c.CallEtcd("a deletion", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: []byte("k")})
		return err
	})
	c.undo(`admin +delete `, "k", "--etcd")

	for operation, ttl := range map[string]int64{"lease-revoke": 3600, "revoke-leases": 3600, "lease-expiry": 3} {
		var id int64
		c.CallEtcd("a put with a lease", func(ctx context.Context, cl harness.EtcdClient) error {
			lease, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: ttl})
			if err == nil {
				id = lease.ID
				_, err = cl.Put(ctx, &pb.PutRequest{Key: []byte(operation), Value: []byte("1"), Lease: id})
			}
			return err
		})
		switch operation {
		case "lease-revoke":
			c.CallEtcd("a revocation", func(ctx context.Context, cl harness.EtcdClient) error {
				_, err := cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
				return err
			})
		case "revoke-leases":
			c.MustRun("user", "leases", "admin", "--revoke")
		}
		mistake := c.findMistake(`(?:admin|\(master\)) +`+operation+` +deleted`, operation, "--etcd")
		require.Contains(t, c.MustFail("backup", "undo", mistake, "--yes"), "add --detach")
		require.Contains(t, c.MustRun("backup", "undo", mistake, "--yes", "--detach"), "Created 1,")
		require.Contains(t, c.MustRun("backup", "undo", mistake, "--yes", "--detach"), "1 had their old value")
		c.want.etcd[operation] = "1"
		c.requireData()
	}
}

// undo reverts the update that findMistake returns, and checks that the expected data is back.
func (c *cluster) undo(pattern string, selection ...string) {
	c.t.Helper()
	require.NotEmpty(c.t, harness.Differences(c.want.plain, c.ReadPlain(""))+harness.Differences(c.want.etcd, c.ReadEtcd()), "the mistake has changed nothing")
	c.set(fmt.Sprint("later/", len(c.want.plain)), "1")
	c.put(fmt.Sprint("later/", len(c.want.etcd)), "1")
	c.MustRun("backup", "undo", c.findMistake(pattern, selection...), "--yes")
	c.requireData()
}

// findMistake waits until "backup changes" lists a line that matches pattern, and returns its instance.
func (c *cluster) findMistake(pattern string, selection ...string) string {
	var match []string
	c.WaitFor("backup changes to list "+pattern, func(context.Context) error {
		out := c.MustRun(append([]string{"backup", "changes"}, selection...)...)
		match = regexp.MustCompile(`(\S+) +` + pattern).FindStringSubmatch(out)
		if match == nil {
			return errors.New(out)
		}
		return nil
	})
	return match[1]
}

func TestAKilledUndoIsRepeatedUnderARunningWriter(t *testing.T) {
	t.Parallel()
	c := startArchivingCluster(t)
	c.undoUnderWriter(false, c.want.plain)
	c.undoUnderWriter(true, c.want.etcd)
	c.requireHealed()
}

func (c *cluster) undoUnderWriter(etcd bool, want map[string]string) {
	const keys = 10_000
	t, ctx := c.t, c.t.Context()
	key := func(i int) string { return numbered("many/", i) }
	cl := c.NewClient()
	defer cl.Close()
	space := keyspace.New(cl, etcd, c.Timeout)
	w := bulk.Writer{Client: cl, Timeout: c.Timeout, Etcd: etcd}
	for i := range keys {
		want[key(i)] = fmt.Sprint("old ", i)
		require.NoError(t, w.Set(ctx, key(i), []byte(want[key(i)])))
	}
	require.NoError(t, w.Flush(ctx))
	_, _, err := space.DeletePrefix(ctx, "many/")
	require.NoError(t, err)
	mistake := c.findMistake(`admin .* deleted +10000 keys`, "many/", "--prefix", fmt.Sprint("--etcd=", etcd))

	// The writer overwrites one key in ten, all over the prefix.
	writing, stop := context.WithCancel(ctx)
	defer stop()
	done := make(chan error, 1)
	writes := 0
	go func() {
		var err error
		for ; err == nil && harness.Sleep(writing, 2*time.Millisecond) == nil; writes++ {
			k := key(writes*370%keys + 5)
			want[k] = fmt.Sprint("later ", writes)
			err = errors.Join(w.Set(ctx, k, []byte(want[k])), w.Flush(ctx))
		}
		done <- err
	}()

	undo := exec.CommandContext(ctx, c.Binary, "backup", "undo", mistake, "--yes", "--config", c.ConfigPath())
	require.NoError(t, undo.Start())
	c.WaitFor("the first restored key", func(ctx context.Context) error {
		for {
			if _, _, err := space.Get(ctx, key(0)); !errors.Is(err, client.ErrNotFound) {
				return err
			}
		}
	})
	require.NoError(t, undo.Process.Kill())
	require.ErrorContains(t, undo.Wait(), "killed")
	// A client deletes one key that is back, and one that is still absent.
	_, err = space.Delete(ctx, key(0))
	require.NoError(t, err)
	_, err = space.Delete(ctx, key(keys-1))
	require.ErrorIs(t, err, client.ErrNotFound, "the undo was killed too late")

	began := time.Now()
	out, status := c.Run("backup", "undo", mistake, "--yes")
	require.Equal(t, term.ExitAssertion, status, out)
	stop()
	require.NoError(t, <-done)
	t.Logf("etcd %v: the repeated undo took %v, and the writer made %d writes", etcd, time.Since(began), writes)
	delete(want, key(0))
	delete(want, key(keys-1))
	c.requireData()

	out = c.MustFail("backup", "undo", mistake, "--yes")
	require.Contains(t, out, fmt.Sprintf("deleted 0 of %d keys. Skipped %d,", keys, 2+min(writes, keys/10)))
	c.requireData()
}

func TestUndoRestoresKeysWithALiveLeaseOnRequest(t *testing.T) {
	t.Parallel()
	c := startArchivingCluster(t)
	leases := map[string]int64{}
	for _, key := range []string{"app/live", "app/ended"} {
		c.CallEtcd("a put with a lease", func(ctx context.Context, cl harness.EtcdClient) error {
			lease, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600})
			if err == nil {
				leases[key] = lease.ID
				_, err = cl.Put(ctx, &pb.PutRequest{Key: []byte(key), Value: []byte("1"), Lease: lease.ID})
			}
			return err
		})
	}
	revoke := func(key string) {
		c.CallEtcd("a revocation", func(ctx context.Context, cl harness.EtcdClient) error {
			_, err := cl.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: leases[key]})
			return err
		})
	}
	c.MustRun("delete-prefix", "app/", "--etcd")
	revoke("app/ended")
	mistake := c.findMistake(`admin .* deleted`, "app/live", "--etcd")
	require.Regexp(t, `app/ended: its lease has ended: add --detach.*\n.*app/live: .*--leases`, c.MustFail("backup", "undo", mistake, "--yes"))
	alice := filepath.Join(filepath.Dir(c.Config().TLS.CA), "alice.crt")
	out, status := c.Run("backup", "undo", mistake, "--yes", "--leases", "--tls-cert", alice)
	require.Equal(t, term.ExitDenied, status, "the lease is not alice's: %s", out)
	c.requireData()
	require.Contains(t, c.MustFail("backup", "undo", mistake, "--yes", "--leases"), "Created 1, overwrote 0 and deleted 0 of 2 keys")
	require.Equal(t, "1", c.ReadEtcd()["app/live"])
	revoke("app/live")
	c.requireData()
}

func TestUndoRefusesAChangeOfUsersAndTheArchiveOfAnotherCluster(t *testing.T) {
	t.Parallel()
	c := startArchivingCluster(t)
	c.MustRun("user", "add", "carol")
	instance := fmt.Sprint(c.Applied(c.Master()))
	require.Contains(t, c.MustFail("backup", "undo", instance, "--yes"), "users, roles and members cannot be undone")
	out := startCluster(t, 1).MustFail("backup", "undo", instance, "--from", c.Config().BackupDestination)
	require.Contains(t, out, "was not written by this cluster")
}
