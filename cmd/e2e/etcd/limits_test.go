//go:build e2e

package etcd

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

var raisedLimits = []localcluster.Setting{
	{Key: "etcd_max_txn_ops", Value: "1000"},
	{Key: "etcd_max_request_bytes", Value: "4 MiB"},
}

// limitsPeriod is a lease period that avoids elections on a busy machine.
const limitsPeriod = 3 * leasePeriod

// largeClient returns a client whose own limit on requests is above that of the nodes.
func largeClient(t *testing.T, endpoints ...string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, MaxCallSendMsgSize: 16 << 20, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func putInOneTxn(t *testing.T, client *clientv3.Client, prefix string, keys int) error {
	var puts []clientv3.Op
	for i := range keys {
		puts = append(puts, clientv3.OpPut(fmt.Sprint(prefix, i), "v"))
	}
	_, err := client.Txn(t.Context()).Then(puts...).Commit()
	return err
}

// commandWithWarnings is like command, but also returns the standard error.
func (c arakoonCluster) commandWithWarnings(t *testing.T, args ...string) string {
	out, err := exec.Command(harness.Binary(t), append(args, "--config", c.nodes.ConfigPath())...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func TestRaisedLimitsAdmitLargeRequestsAndAnyPrefixCanBeDeleted(t *testing.T) {
	ctx := t.Context()
	c := startArakoon(t, localcluster.Options{Lease: limitsPeriod, Settings: raisedLimits})
	client := largeClient(t, c.Endpoints()...)
	value := strings.Repeat("v", 4_000_000)
	_, err := client.Put(ctx, "large", value)
	require.NoError(t, err)
	_, err = client.Put(ctx, "large", strings.Repeat("v", 4<<20))
	require.ErrorIs(t, err, rpctypes.ErrRequestTooLarge)

	snapshot, err := client.SnapshotWithVersion(ctx)
	require.NoError(t, err)
	saved, err := io.ReadAll(snapshot.Snapshot)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "trial.db")
	require.NoError(t, os.WriteFile(path, saved, 0o600))
	require.Regexp(t, `"large".*etcd_max_request_bytes is at least 4 MiB`, c.commandWithWarnings(t, "backup", "verify", path))

	require.ErrorIs(t, putInOneTxn(t, client, "events/", 1001), rpctypes.ErrTooManyOps)
	for i := range 200 {
		require.NoError(t, putInOneTxn(t, client, fmt.Sprintf("events/%d/", i), 1000))
	}
	_, err = client.Delete(ctx, "events/", clientv3.WithPrefix())
	require.Regexp(t, "131072 keys.*arakoon delete --prefix --etcd", err)
	require.Regexp(t, `not atomic.*\n200000\b`, c.commandWithWarnings(t, "delete-prefix", "events/", "--etcd"))

	left, err := client.Get(ctx, "", clientv3.WithPrefix())
	require.NoError(t, err)
	require.EqualValues(t, 1, left.Count)
	require.True(t, string(left.Kvs[0].Value) == value, "the large value has changed")
	_, err = c.nodes.WaitEqual(ctx)
	require.NoError(t, err)
}

// The cluster stays at the protocol version of release 0.2.0 while one of its voters is down. The other two run the
// working tree and the previous release.
func TestRaisedLimitsRefuseLongTransactionsUntilTheUpgradeIsComplete(t *testing.T) {
	oldest := harness.BinaryAt(t, harness.SecondRelease)
	u := upgrade{arakoonCluster: startArakoon(t, localcluster.Options{Binary: oldest, Lease: limitsPeriod})}
	for _, setting := range raisedLimits {
		require.NoError(t, harness.SetGlobal(u.nodes, setting))
	}
	for i := range clusterSize {
		require.NoError(t, u.nodes.Stop(u.name(i)))
		u.nodes.Use(u.name(i), harness.Binary(t))
	}
	u.nodes.Use(u.name(1), harness.BinaryAt(t, harness.PreviousRelease))
	require.NoError(t, u.nodes.Start(u.name(1)))
	require.NoError(t, u.Start(t.Context(), 0))
	client := largeClient(t, u.Endpoints()[0])
	for _, master := range []int{1, 0} {
		u.moveMaster(t, master)
		require.Regexp(t, "only 128 operations.*upgrade all nodes", putInOneTxn(t, client, "k", 129))
		require.NoError(t, putInOneTxn(t, client, "k", 128))
		_, err := client.Put(t.Context(), "large", strings.Repeat("v", 4_000_000))
		require.NoError(t, err)
		_, err = client.Get(t.Context(), "large", clientv3.WithCountOnly())
		require.NoError(t, err, "a linearizable read")
	}
	require.NoError(t, u.Start(t.Context(), 2))
	u.waitHealthy(t)
	require.NoError(t, u.nodes.Stop(u.name(1)))
	u.nodes.Use(u.name(1), harness.Binary(t))
	require.NoError(t, u.Start(t.Context(), 1))
	u.waitCurrentVersion(t)
	require.NoError(t, putInOneTxn(t, client, "k", 1000))
	_, err := u.nodes.WaitEqual(t.Context())
	require.NoError(t, err)
}
