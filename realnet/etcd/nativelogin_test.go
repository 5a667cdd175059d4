package etcd

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// logInNatively returns a client of the native protocol that has a password instead of a certificate.
func (c *cluster) logInNatively(user, password string) *client.Client {
	tls := c.tlsOf("root")
	tls.Certificates = nil
	login, err := client.LogIn(c.ctx, client.LoginConfig{User: user, Password: password, Endpoints: []string{c.address(0)}, TLS: tls})
	require.NoError(c.t, err)
	c.t.Cleanup(login.Close)
	node := c.nodes[0]
	native, err := client.New(client.Config{Endpoints: node.Addresses(node.ClientPort), TLS: tls, Login: login,
		DialTimeout: nettest.Timeout, StallTimeout: nettest.Timeout})
	require.NoError(c.t, err)
	c.t.Cleanup(func() { require.NoError(c.t, native.Close()) })
	return native
}

func TestABusyNativeClientIsNotDeniedWhenItsTokenBecomesInvalid(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, guard.Limits{})
	alice := c.logInNatively("alice", "secret")
	require.NoError(t, alice.Set(c.ctx, "b/1", nil), "access control is off")
	c.addAlice()
	require.NoError(t, alice.Set(c.ctx, "a/1", nil))

	busy, stop := context.WithCancel(c.ctx)
	var readers errgroup.Group
	for range 4 {
		readers.Go(func() error {
			for {
				if _, err := alice.Get(busy, "a/1"); err != nil {
					return err
				}
			}
		})
	}
	for range 2 {
		require.NoError(t, c.root.Admin().SetPassword(c.ctx, "alice", "secret"))
		require.NoError(t, alice.Set(c.ctx, "a/2", nil))
	}
	stop()
	require.ErrorIs(t, readers.Wait(), context.Canceled)

	require.ErrorIs(t, alice.Set(c.ctx, "b/1", nil), client.ErrDenied, "alice lacks this role")
	require.NoError(t, c.root.Admin().SetPassword(c.ctx, "alice", "another"))
	require.ErrorIs(t, alice.Set(c.ctx, "a/3", nil), client.ErrDenied)
}
