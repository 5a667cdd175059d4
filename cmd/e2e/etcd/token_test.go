//go:build e2e

package etcd

import (
	"context"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
)

func TestTokenLastsUntilThePasswordChanges(t *testing.T) {
	c, l := security{tls: true, user: "app", prefix: "app/"}.deployArakoon(t)
	response, err := l.dial(t).Authenticate(t.Context(), l.user, l.password)
	require.NoError(t, err)

	// This client has no password, so it cannot replace a token that a node refuses.
	put := func(ctx context.Context, node string) error {
		client := login{urls: c.EtcdURLs(node), ca: l.ca}.dial(t)
		defer client.Close()
		ctx = metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, response.Token)
		_, err := pb.NewKVClient(client.ActiveConnection()).Put(ctx, &pb.PutRequest{Key: []byte("app/k")})
		return err
	}
	requireAccepted := func(nodes ...string) {
		t.Helper()
		for _, node := range nodes {
			c.WaitFor("a put on "+node, func(ctx context.Context) error {
				err := put(ctx, node)
				require.NotErrorIs(t, err, rpctypes.ErrGRPCInvalidAuthToken)
				return err
			})
		}
	}
	nodes := c.Names()
	requireAccepted(nodes...)

	c.KillNodes(nodes...)
	c.StartNodes(nodes...)
	requireAccepted(nodes...)

	c.KillNodes(nodes...)
	c.MustRun("cluster", "recover", nodes[0], "--yes")
	for _, node := range c.Config().Nodes[1:] {
		require.NoError(t, os.RemoveAll(node.Home))
		require.NoError(t, os.Mkdir(node.Home, 0o700))
	}
	c.StartNodes(nodes...)
	c.WaitHealthy()
	requireAccepted(nodes...)

	c.MustRun("user", "passwd", l.user, "--remove")
	require.ErrorIs(t, put(t.Context(), c.Master()), rpctypes.ErrGRPCInvalidAuthToken)
}

// A tool for configuration management sets the same password at every run.
func TestWatchContinuesWhenTheSamePasswordIsSetAgain(t *testing.T) {
	s := security{tls: true, user: "app", prefix: "app/"}
	c, l := s.deployArakoon(t)
	client := l.dial(t)
	watch := client.Watch(t.Context(), "app/k", clientv3.WithCreatedNotify())
	require.True(t, (<-watch).Created)

	c.SetPassword(l.user, l.password)
	_, err := client.Put(t.Context(), "app/k", "v")
	require.NoError(t, err)
	response := <-watch
	require.NoError(t, response.Err())
	require.Len(t, response.Events, 1)
}
