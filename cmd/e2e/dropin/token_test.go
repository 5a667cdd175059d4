//go:build e2e

package dropin

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

func TestAJSONWebTokenExpiresWhileItIsInUse(t *testing.T) {
	t.Run("etcd", func(t *testing.T) { testTokenExpiry(t, etcdcluster.Binary(t)) })
	t.Run("arakoon", func(t *testing.T) { testTokenExpiry(t, harness.NamedEtcd(t, harness.Binary(t))) })
}

func testTokenExpiry(t *testing.T, binary string) {
	secretFile := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(secretFile, []byte("a secret for signing"), 0o600))
	m := newMembers(t, 1, "http", "http")[0]
	m.binary = binary
	m.set("AUTH_TOKEN=jwt,sign-method=HS256,ttl=5s,priv-key=" + secretFile)
	start(m)
	m.etcdctl("user", "add", "root:password")
	m.etcdctl("user", "grant-role", "root", "root")
	m.etcdctl("auth", "enable")

	conn, err := grpc.NewClient(strings.TrimPrefix(m.clients, "http://"), grpc.WithTransportCredentials(insecure.NewCredentials()))
	require.NoError(t, err)
	defer conn.Close()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	logIn := func() context.Context {
		login, err := pb.NewAuthClient(conn).Authenticate(ctx, &pb.AuthenticateRequest{Name: "root", Password: "password"})
		require.NoError(t, err)
		return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, login.Token)
	}
	first := logIn()
	key := []byte("key")
	watch, err := pb.NewWatchClient(conn).Watch(first)
	require.NoError(t, err)
	addWatcher := func() (cancelReason string) {
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}
		require.NoError(t, watch.Send(&pb.WatchRequest{RequestUnion: create}))
		response, err := watch.Recv()
		require.NoError(t, err)
		return response.CancelReason
	}
	keepAlives, err := pb.NewLeaseClient(conn).LeaseKeepAlive(first)
	require.NoError(t, err)
	keepAlive := func() error {
		require.NoError(t, keepAlives.Send(&pb.LeaseKeepAliveRequest{ID: 7}))
		_, err := keepAlives.Recv()
		return err
	}
	require.Empty(t, addWatcher())
	require.NoError(t, keepAlive())

	kv := pb.NewKVClient(conn)
	for err == nil {
		_, err = kv.Range(first, &pb.RangeRequest{Key: key})
	}
	require.ErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
	require.Equal(t, rpctypes.ErrGRPCInvalidAuthToken.Error(), addWatcher())
	require.ErrorIs(t, keepAlive(), rpctypes.ErrGRPCInvalidAuthToken)

	_, err = kv.Put(logIn(), &pb.PutRequest{Key: key})
	require.NoError(t, err)
	response, err := watch.Recv()
	require.NoError(t, err)
	require.Len(t, response.Events, 1, "the existing watcher continues")
}
