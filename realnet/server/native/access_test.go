package native

import (
	"encoding/hex"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// catchingUp is a node that learns of the first user while it makes a backup.
type catchingUp struct {
	Backend
	replays atomic.Bool
	policy  atomic.Pointer[auth.Policy]
	users   *auth.Policy
}

func (c *catchingUp) PolicyPending() bool { return c.replays.Load() }

func (c *catchingUp) Policy() *auth.Policy { return c.policy.Load() }

func (c *catchingUp) Backup(BackupRequest, <-chan struct{}) (int64, io.ReadCloser, error) {
	c.policy.Store(c.users)
	return 6, io.NopCloser(strings.NewReader("secret")), nil
}

func TestServer_ACallerWithoutARoleLosesItsSlotUnlessThePolicyIsPending(t *testing.T) {
	node := &catchingUp{Backend: StartNode(t)}
	var v *Server
	addr := (&fakeBackend{Backend: node, t: t}).serve(func(s *Server) { v = s; s.cfg.Limits.Connections = 3 })
	anonymous := nettest.Connect(t, addr)
	anonymous.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
	anonymous.Receive(wire.OpWhoMaster)
	policy, err := node.users.Apply("root", command.AddUser{Name: "root"})
	require.NoError(t, err)
	node.policy.Store(policy)
	evicted := 0
	connectRoot := func(slots *guard.Slots, n int) {
		for range n {
			require.True(t, slots.AcquireAs(new(guard.Slot), v.slotCaller("root"), &net.TCPAddr{}, func() { evicted++ }))
		}
	}

	node.replays.Store(true)
	connectRoot(v.slots, 3)
	require.Equal(t, 1, evicted, "while the policy is pending, the user with the most connections loses one")
	node.replays.Store(false)
	connectRoot(v.slots, 1)
	require.Equal(t, 1, evicted)
	anonymous.ReadToEnd()

	connectRoot(v.operatorSlots, operatorSlots)
	refused, err := net.Dial("tcp", addr.String())
	require.NoError(t, err)
	defer refused.Close()
	nettest.Eventually(t, "the operator slots refuse the anonymous caller too", func() bool { return v.operatorSlots.Stats().Refused == 1 })
	require.Zero(t, v.operatorSlots.Stats().Displaced)
	require.EqualValues(t, 1, v.slots.Stats().Refused)
}

func TestAdminCommands_AreRejectedWhileThePolicyIsPending(t *testing.T) {
	node := &catchingUp{Backend: StartNode(t)}
	var err error
	node.users, err = node.users.Apply("root", command.AddUser{Name: "root"})
	require.NoError(t, err)
	addr := (&fakeBackend{Backend: node, t: t}).serve(nil)
	admin := func(op wire.Op) *command.Error {
		c := nettest.Connect(t, addr)
		c.Send(wire.AppendCommand(nil, op))
		return c.Receive(op).Err
	}
	node.replays.Store(true)
	require.Equal(t, &command.Error{Code: command.CodeMaxConnections, Message: MsgReplaying}, admin(wire.OpFlushStore))
	c := nettest.Connect(t, addr)
	c.Send(nettest.Dirty(command.Get{Key: "k"}))
	require.Equal(t, &command.Error{Code: command.CodeInconsistentRead, Message: MsgReplaying}, c.Receive(wire.OpGet).Err)
	node.replays.Store(false)
	require.Nil(t, admin(wire.OpFlushStore))
	require.Equal(t, &command.Error{Code: command.CodeDenied, Message: "anonymous is not a known user and lacks the role read on all keys"}, admin(wire.OpGetDB))
}

// losingAccess is a node that learns of the first user after the first piece of a backup.
type losingAccess struct{ catchingUp }

func (l *losingAccess) Backup(BackupRequest, <-chan struct{}) (int64, io.ReadCloser, error) {
	const size = 4 * writeChunk
	return size, io.NopCloser(io.LimitReader(l, size)), nil
}

func (l *losingAccess) Read(b []byte) (int, error) {
	l.policy.Store(l.users)
	return len(b), nil
}

func TestBackup_EndsWhenItsCallerLosesAccess(t *testing.T) {
	node := &losingAccess{catchingUp{Backend: StartNode(t)}}
	var err error
	node.users, err = node.users.Apply("root", command.AddUser{Name: "root"})
	require.NoError(t, err)
	addr := (&fakeBackend{Backend: node, t: t}).serve(nil)
	for _, request := range [][]byte{wire.AppendCommand(nil, wire.OpGetDB), wire.AppendCreateBackup(nil, wire.Consistency{}, 0)} {
		node.policy.Store(nil)
		c := nettest.Connect(t, addr)
		c.Send(append(request, "no command"...)) // the node closes the connection after the backup
		require.InDelta(t, writeChunk, hex.DecodedLen(len(c.ReadToEnd())), writeChunk/2)
	}
}
