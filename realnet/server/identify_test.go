package server

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

func TestIdentify_AnUnauthenticatedClientLearnsTheIDOnlyIfItHasAccess(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	ctx := testContext(t)
	discover := func(user, token string) (string, error) {
		endpoints := l.nodes[0].Addresses(l.nodes[0].ClientPort)
		c, err := client.New(client.Config{Endpoints: endpoints, TLS: l.tlsOf(user), Token: token,
			DialTimeout: nettest.Timeout, StallTimeout: nettest.Timeout, ResponseTimeout: nettest.Timeout})
		require.NoError(t, err)
		defer c.Close()
		id, _, err := c.Admin().Discover(ctx)
		return id, err
	}
	learns := func(user, token string) {
		t.Helper()
		id, err := discover(user, token)
		require.NoError(t, err)
		require.Equal(t, "ricky", id)
	}
	learns("", "")

	root := l.withAdminUser()
	token, err := root.Admin().NewToken(ctx, "root")
	require.NoError(t, err)
	l.everywhere("the token is in effect", func(s *Server) bool { _, err := discover("", token); return err == nil && !s.Policy().Open() })
	learns("root", "")
	for _, token := range []string{"", "guess"} {
		_, err = discover("", token)
		require.ErrorIs(t, err, client.ErrDenied)
		require.NotContains(t, err.Error(), "ricky")
	}

	require.NoError(t, root.Admin().AddUser(ctx, command.Anonymous))
	require.NoError(t, root.Admin().GrantRole(ctx, command.Anonymous, clusterinfo.Grant{Role: command.RoleRead, Prefix: "public/"}))
	l.everywhere("the role is in effect", func(s *Server) bool { return s.Policy().HasRole(command.Anonymous) })
	learns("", "")
}
