package server

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server/native"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func TestProgram_NeedsTheCurrentTokenAndTheCertificateOfItsNode(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 3, func(c *Config) { c.ProgramToken = native.NewProgramToken() })
	root := l.withAdminUser()
	ctx := testContext(t)
	master := l.master()
	follower := (master + 1) % 3
	own, err := l.configs[follower].ClientConfig()
	require.NoError(t, err)
	other, err := l.configs[master].ClientConfig()
	require.NoError(t, err)

	// set sends one update to the master, without the retries of a client.
	set := func(encryption *tls.Config, token string) command.Code {
		encryption = encryption.Clone()
		encryption.ServerName = l.nodes[master].Name
		dialCtx, cancel := context.WithTimeout(ctx, nettest.Timeout)
		defer cancel()
		conn, err := (&tls.Dialer{Config: encryption}).DialContext(dialCtx, "tcp", l.servers[master].ClientAddrs()[0].String())
		require.NoError(t, err)
		defer conn.Close()
		request := wire.AppendUpdate(wire.AppendPrologueWithToken(nil, "ricky", token), command.Set{Key: "k"})
		_, err = conn.Write(request)
		require.NoError(t, err)
		reply, err := wire.ReadReply(bufio.NewReader(conn), wire.OpSet)
		require.NoError(t, err)
		if reply.Err != nil {
			return reply.Err.Code
		}
		return command.CodeOK
	}
	const refused = command.CodeMaxConnections
	require.Equal(t, command.CodeOK, set(own.TLS, own.Token))
	require.Equal(t, command.CodeOK, set(other.TLS, other.Token))
	require.Equal(t, command.CodeDenied, set(own.TLS, ""), "only the certificate")
	require.Equal(t, refused, set(own.TLS, native.NewProgramToken()), "a guessed token")
	require.Equal(t, refused, set(other.TLS, own.Token), "replayed by another node")
	require.Equal(t, refused, set(l.tlsOf(""), own.Token), "replayed without a certificate")
	require.Equal(t, command.Anonymous, command.UserNamed(command.Program), "a certificate of an outside CA")

	l.stop(follower)
	l.configs[follower].ProgramToken = native.NewProgramToken()
	l.configs[follower].AdminListener = nil
	l.start(follower)
	token := l.configs[follower].ProgramToken
	l.await("the new token", func() bool { return l.servers[master].peers.NodeOfProgram(token) != "" })
	require.Equal(t, command.CodeOK, set(own.TLS, token))
	require.Equal(t, refused, set(own.TLS, own.Token), "the token of an earlier process")

	// A user with the name of the node determines the roles, also for connections that are open.
	own.Token = token
	program, err := client.New(own)
	require.NoError(t, err)
	defer program.Close()
	require.NoError(t, program.Set(ctx, "k", nil))
	require.NoError(t, root.Admin().AddUser(ctx, l.nodes[follower].Name))
	require.ErrorIs(t, program.Set(ctx, "k", nil), client.ErrDenied)
}

// Without TLS, no revoked certificate closes the connections of a removed node.
func TestProgram_LosesItsRoleWhenItsNodeIsRemoved(t *testing.T) {
	t.Parallel()
	tr := bootstrappedTrio(t, 1, nil)
	token := native.NewProgramToken()
	added := tr.machine("a", func(c *Config) { c.ProgramToken = token }, 0)
	tr.insist(core.MemberOpAddLearner, added, "")

	// The file of the master goes on listing the node as a learner.
	tr.stop(0)
	learner := tr.nodes[added]
	learner.Learner = true
	tr.configs[0].Nodes = append(slices.Clone(tr.configs[0].Nodes), learner)
	tr.start(0)
	master := tr.servers[tr.master()]
	tr.await("the token", func() bool { return master.peers.NodeOfProgram(token) != "" })
	require.NoError(t, tr.client.Admin().AddFirstUser(testContext(t), "root", "token of root"))

	// connect returns a function that sends an update on one connection.
	connect := func() func() *command.Error {
		conn, err := net.Dial("tcp", master.ClientAddrs()[0].String())
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = conn.Write(wire.AppendPrologueWithToken(nil, "ricky", token))
		require.NoError(t, err)
		return func() *command.Error {
			_, err := conn.Write(wire.AppendUpdate(nil, command.Set{Key: "k"}))
			require.NoError(t, err)
			reply, err := wire.ReadReply(bufio.NewReader(conn), wire.OpSet)
			require.NoError(t, err)
			return reply.Err
		}
	}
	set := connect()
	require.Nil(t, set())

	tr.insist(core.MemberOpRemove, added, "")
	tr.await("the removal", func() bool { return master.protection.members.Load().WasRemoved("a") })
	require.NotNil(t, set(), "on the open connection")
	require.NotNil(t, connect()(), "on a new connection")
}
