//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

const tokenTTL = 3 * time.Second

func deployWithShortTokens(t *testing.T) (*harness.Operator, login) {
	c := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	require.NoError(t, c.Set(localcluster.Setting{Key: "etcd_auth_token_ttl", Value: fmt.Sprint(tokenTTL.Seconds())}))
	c.StartNodes(c.Names()...)
	c.WaitHealthy()
	l := patroniSecurity.login(c)
	patroniSecurity.addArakoonUser(c, l)
	return c, l
}

func TestTokenExpiryKeepsWatchesAndLocks(t *testing.T) {
	c, l := deployWithShortTokens(t)
	ctx, cancel := context.WithTimeout(t.Context(), harness.Timeout)
	defer cancel()
	key := patroniSecurity.prefix + "key"
	client := l.dial(t)
	session, err := concurrency.NewSession(client, concurrency.WithTTL(int(tokenTTL.Seconds())))
	require.NoError(t, err)
	lock := concurrency.NewMutex(session, patroniSecurity.prefix+"lock")
	require.NoError(t, lock.Lock(ctx))
	first, err := client.Authenticate(ctx, l.user, l.password)
	require.NoError(t, err)
	useFirstToken := func(node string) error {
		conn, err := harness.DialEtcd(c.Cluster, node)
		require.NoError(t, err)
		defer func() { _ = conn.Close() }()
		withToken := metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, first.Token)
		_, err = pb.NewKVClient(conn).Range(withToken, &pb.RangeRequest{Key: []byte(key)})
		return err
	}
	require.NoError(t, useFirstToken(c.Names()[0]))

	var watches []clientv3.WatchChan
	for round, node := range c.Names() {
		watches = append(watches, client.Watch(ctx, key)) // all share the stream of the first one
		time.Sleep(tokenTTL)
		require.ErrorIs(t, useFirstToken(node), rpctypes.ErrGRPCInvalidAuthToken)
		response, err := client.Txn(ctx).If(lock.IsOwner()).Then(clientv3.OpPut(key, node)).Commit()
		require.NoError(t, err)
		require.True(t, response.Succeeded, "the lock was lost in round %d", round)
		for _, watch := range watches {
			require.Len(t, (<-watch).Events, 1, "round %d", round)
		}
	}
	require.NoError(t, lock.Unlock(ctx))
}

// The token expires between any two loops of Patroni.
func TestTokenExpiryDoesNotDisturbPatroni(t *testing.T) {
	programs := installPatroni(t)
	_, l := deployWithShortTokens(t)
	db := programs.bootstrap(t, l)
	before := db.primary.tenure()
	time.Sleep(4 * patroniLoop) // longer than the TTL of the leader lock
	require.Equal(t, before, db.primary.tenure())
	db.checkReplication()
	db.checkFailover(t)
}
