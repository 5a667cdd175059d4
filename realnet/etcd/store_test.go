package etcd

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

// observedNode records the requests of an etcd port, and can report an older protocol version to it.
type observedNode struct {
	backend.Node
	version      atomic.Uint32 // 0 selects the real version
	calls        atomic.Int64  // calls of CallReplica, each of which takes a round trip to the master
	needsVersion atomic.Uint32 // of the latest update
}

func observeNodes(cfg *server.Config) {
	start := cfg.Etcd
	cfg.Etcd = func(cfg backend.Config, node backend.Node, listeners []net.Listener) backend.Port {
		return start(cfg, &observedNode{Node: node}, listeners)
	}
}

func (n *observedNode) Status() replica.Status {
	status := n.Node.Status()
	if version := n.version.Load(); version != 0 {
		status.Protocol.Version = byte(version)
	}
	return status
}

func (n *observedNode) CallReplica(call func(*replica.Replica, core.Time, any), done func(replica.Response)) error {
	n.calls.Add(1)
	return n.Node.CallReplica(call, done)
}

func (n *observedNode) Validate(encoded []byte) error {
	update, err := command.Decode(encoded)
	n.needsVersion.Store(uint32(command.NeedsVersion(update)))
	return errors.Join(err, n.Node.Validate(encoded))
}

// pause blocks the event loop until resume is called.
func (n *observedNode) pause(t *testing.T) (resume func()) {
	paused := make(chan struct{})
	ctx, resume := context.WithCancel(t.Context())
	require.NoError(t, n.Node.CallReplica(func(*replica.Replica, core.Time, any) {
		close(paused)
		<-ctx.Done()
	}, nil))
	<-paused
	return resume
}

func TestPasswords_AnUpdateTakesOneRoundFromVersion8(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{}, observeNodes)
	c.addAlice()
	_, follower := c.roles()
	node := c.ports[follower].node.(*observedNode)
	conn := c.dialWithoutCertificate(follower)
	token, err := logIn(c.ctx, conn, "alice", "secret")
	require.NoError(t, err)
	for _, test := range []struct{ version, rounds, needsVersion uint32 }{{7, 2, 0}, {8, 1, 8}} {
		node.version.Store(test.version)
		before := node.calls.Load()
		require.NoError(t, putAs(c.withToken(token), conn, "a/1"))
		require.EqualValues(t, test.rounds, node.calls.Load()-before, "version %d", test.version)
		require.Equal(t, test.needsVersion, node.needsVersion.Load(), "version %d", test.version)
	}
}

func TestPasswords_ALaggingFollowerRefusesAnUpdateWithARevokedToken(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, guard.Limits{}, observeNodes)
	c.addAlice()
	admin := c.root.Admin()
	setPassword := func() error { return admin.SetPassword(c.ctx, "alice", "secret") }
	removePassword := func() error { return admin.RemovePassword(c.ctx, "alice") }
	addAgain := func() error {
		return errors.Join(admin.RemoveUser(c.ctx, "alice"), admin.AddUser(c.ctx, "alice"),
			admin.GrantRole(c.ctx, "alice", command.Grant{Role: command.RoleWrite, Prefix: "a/"}), setPassword())
	}
	for _, test := range []struct {
		name    string
		version uint32
		revoke  func() error
	}{
		{"the same password in version 7", 7, setPassword},
		{"the same password", 8, setPassword},
		{"the user added again", 8, addAgain},
		{"no password", 8, removePassword},
	} {
		_, follower := c.roles()
		node := c.ports[follower].node.(*observedNode)
		node.version.Store(test.version)
		conn := c.dialWithoutCertificate(follower)
		token, err := logIn(c.ctx, conn, "alice", "secret")
		require.NoError(t, err)

		resume := node.pause(t)
		require.NoError(t, test.revoke())
		before := node.calls.Load()
		result := make(chan error, 1)
		go func() { result <- putAs(c.withToken(token), conn, "a/1") }()
		nettest.Eventually(t, "the put waits for the event loop", func() bool { return node.calls.Load() > before })
		resume()
		require.ErrorIs(t, <-result, rpctypes.ErrGRPCInvalidAuthToken, test.name)

		view, err := c.ports[follower].linearizableView(c.ctx)
		require.NoError(t, err)
		written := mvcc.Query(view.MVCC(), mvcc.Range{Span: mvcc.Span{Key: "a/1"}}, maxResultBytes)
		view.Release()
		require.Empty(t, written.Entries, test.name)
	}
}
