package wholeserver

import (
	"bufio"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc/metadata"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

var guestRole = clusterinfo.Grant{Role: clusterinfo.RoleRead, Prefix: dataPrefix}

// startRoles starts an admin who grants and revokes the roles of the guest on both ports, and guests who read.
// Package history verifies that the guest had the role in the state that each read has returned.
// The guests also send requests that none of their roles ever allows, and random updates.
func (w *world) startRoles() {
	a := w.newActor("admin")
	root := a.native(admin)
	roles := newRoleAdmin(a)
	changeNatively := func(ctx context.Context) error {
		return pick(a, root.Admin().GrantRole, root.Admin().GrantRole, root.Admin().RevokeRole)(ctx, guest, guestRole)
	}
	a.repeat(leasePeriod/2, func() {
		_ = a.call(pick(a, changeNatively, changeNatively, roles.change, roles.change, roles.change, roles.inspect))
	})

	native := w.newActor("native guest").raw(guest)
	nativeClient := native.native(guest)
	native.repeat(leasePeriod/2, func() {
		_ = native.call(func(ctx context.Context) error {
			if native.chance(3) {
				return native.trespass(ctx, nativeClient)
			}
			return pick(native.actor, native.nativeRead, native.nativeRead, native.nativeCall)(ctx, nativeClient)
		})
	})

	etcd := w.newActor("etcd guest")
	cli := etcd.etcd(guest)
	k := newEtcdWorker(etcd, cli)
	k.repeat(leasePeriod/4, func() {
		_ = k.call(func(ctx context.Context) error {
			if k.chance(3) {
				return k.trespass(ctx, cli)
			}
			return pick(k.actor, k.read, k.read, k.step)(ctx)
		})
	})
}

// forbid makes one of the calls, which must fail.
func (a *actor) forbid(calls ...func() error) error {
	i := a.IntN(len(calls))
	err := calls[i]()
	if err == nil {
		a.w.t.Errorf("roles: the forbidden request number %d of %s has succeeded", i, a.name)
	}
	return err
}

func errorOf[T any](_ T, err error) error { return err }

// firstError returns the error of the first response of a stream.
func firstError[T any, S interface{ Recv() (T, error) }](stream S, err error) error {
	if err != nil {
		return err
	}
	return errorOf(stream.Recv())
}

// trespass sends a native request that the role of the guest does not allow.
func (c *rawClient) trespass(ctx context.Context, cli *client.Client) error {
	key := c.key()
	n := pick(c.actor, c.w.nodes...)
	other := bulkPrefix + "1"
	put := mvcc.Encode(mvcc.Txn{Then: []mvcc.Request{mvcc.Put{Key: key}}})
	admin := cli.Admin()
	send := func(request []byte, op wire.Op) func() error {
		return func() error {
			conn, err := c.send(ctx, n, request)
			if err != nil {
				return err
			}
			reply, err := wire.ReadReply(bufio.NewReader(conn), op)
			if err == nil && reply.Err != nil {
				return fmt.Errorf("%w: %v", client.ErrDenied, reply.Err)
			}
			return err
		}
	}
	return c.forbid(
		func() error { return cli.Set(ctx, key, []byte(c.value())) },
		func() error { return cli.Apply(ctx, client.NewSequence().Then(client.NewSequence().DeletePrefix(key))) },
		func() error { return errorOf(cli.MultiGetOption(ctx, []string{key, other}, client.Local())) },
		func() error {
			return errorOf(cli.RevRangeEntries(ctx, client.Including(key), client.Including(other), -1))
		},
		func() error { return errorOf(cli.KeyCount(ctx)) },
		func() error {
			return errorOf(admin.UpdateMVCC(ctx, put))
		},
		func() error {
			return errorOf(admin.QueryMVCC(ctx, mvcc.Encode(mvcc.Range{Span: prefixSpan(appPrefix)})))
		},
		func() error {
			return admin.GrantRole(ctx, guest, clusterinfo.Grant{Role: clusterinfo.RoleWrite, Prefix: dataPrefix})
		},
		func() error { return admin.RemovePassword(ctx, app) },
		send(wire.AppendWatch(nil, appPrefix, ""), wire.OpWatch),
		send(wire.AppendCommand(nil, wire.OpDropMaster), wire.OpDropMaster),
		send(wire.AppendCommand(nil, wire.OpGetDB), wire.OpGetDB),
		send(wire.AppendCollapse(nil, 1), wire.OpCollapseTLogs),
		send(wire.AppendCreateBackup(nil, wire.Consistency{}, leasePeriod), wire.OpCreateBackup),
	)
}

// trespass sends an etcd request that the role of the guest does not allow.
func (k *etcdWorker) trespass(ctx context.Context, cli *clientv3.Client) error {
	conn := cli.ActiveConnection()
	maintenance := pb.NewMaintenanceClient(conn)
	elections := electionpb.NewElectionClient(conn)
	name := &electionpb.LeaderRequest{Name: []byte(lockName)}
	key := k.key()
	beyond := k.rangeOf(pick(k.actor, prefixSpan(appPrefix), mvcc.Span{Key: key, End: mvcc.NoEnd},
		mvcc.Span{Key: bulkPrefix + "1"}))
	// The forbidden operation is in a branch that is not executed, or in a nested transaction.
	hidden := pick(k.actor, clientv3.OpPut(key, k.value()), clientv3.OpDelete(key),
		clientv3.OpGet(appPrefix, clientv3.WithPrefix()))
	hidden = pick(k.actor, hidden, clientv3.OpTxn(nil, []clientv3.Op{hidden}, nil))
	return k.forbid(
		func() error { return errorOf(k.kv.Put(ctx, k.put(key))) },
		func() error { return errorOf(k.kv.DeleteRange(ctx, k.delete(mvcc.Span{Key: key}))) },
		func() error { return errorOf(k.kv.Range(ctx, beyond)) },
		func() error { return firstError(k.kv.RangeStream(ctx, beyond)) },
		func() error { return errorOf(cli.Txn(ctx).Else(hidden).Commit()) },
		func() error {
			return errorOf(cli.Txn(ctx).If(clientv3.Compare(clientv3.Version(bulkPrefix), "=", 0)).Commit())
		},
		func() error { return errorOf(cli.Compact(ctx, k.w.revision.Load())) },
		func() error { return errorOf(cli.Revoke(ctx, clientv3.LeaseID(k.w.lease.Load()))) },
		func() error {
			return errorOf(lockpb.NewLockClient(conn).Unlock(ctx, &lockpb.UnlockRequest{Key: []byte(lockKey(1))}))
		},
		func() error { return errorOf(elections.Leader(ctx, name)) },
		func() error { return firstError(elections.Observe(ctx, name)) },
		func() error { return firstError(maintenance.Snapshot(ctx, &pb.SnapshotRequest{})) },
		func() error { return errorOf(maintenance.Hash(ctx, &pb.HashRequest{})) },
		func() error { return errorOf(maintenance.HashKV(ctx, &pb.HashKVRequest{})) },
		func() error { return errorOf(maintenance.Defragment(ctx, &pb.DefragmentRequest{})) },
		func() error { return errorOf(maintenance.MoveLeader(ctx, &pb.MoveLeaderRequest{})) },
	)
}

// passwords holds the passwords that the user app has in turn.
var passwords = []string{"correct horse", "battery staple"}

// startLogin starts a client without a certificate that logs in with a password, and an admin who sets that
// password. Each change ends the earlier logins, even if the password stays the same.
func (w *world) startLogin() {
	root := w.newActor("password admin").raw(admin)
	w.c.Setup(func() {
		ctx, cancel := context.WithTimeout(w.working, 4*leasePeriod+root.upTo(leasePeriod)) // try may give up at once
		defer cancel()
		require.NoError(w.t, root.setPassword(ctx))
	})
	root.repeat(2*leasePeriod, func() { _ = root.call(root.setPassword) })

	a := w.newActor("password user")
	// By default, etcd's client sends a call with an invalid token 100 times, although it cannot renew this token.
	// A large call would then miss its deadline, because a node limits the input rate of a caller without a role.
	cli := a.etcd(loggedIn, func(cfg *clientv3.Config) { cfg.MaxUnaryRetries = 3 })
	k := newEtcdWorker(a, cli)
	service := pb.NewAuthClient(cli.ActiveConnection())
	k.repeat(leasePeriod/2, func() {
		_ = k.call(func(ctx context.Context) error {
			err := k.step(w.withToken(ctx))
			if rpctypes.Error(err) != rpctypes.ErrInvalidAuthToken && !k.chance(8) {
				return err
			}
			login, err := service.Authenticate(ctx, &pb.AuthenticateRequest{Name: app, Password: pick(a, passwords...)})
			if err == nil {
				w.token.Store(&login.Token)
			}
			return err
		})
	})
}

// setPassword uses the cheapest hash that a node accepts, which the Go client does not offer.
func (c *rawClient) setPassword(ctx context.Context) error {
	password := pick(c.actor, passwords...)
	var salt [command.SaltBytes]byte
	copy(salt[:], fmt.Sprint(c.Uint32()))
	hash := command.HashPassword(password, salt, command.MinPasswordIterations)
	c.w.passwords.Store(hash, password)
	return errorOf(c.pipeline(ctx, c.w.master(), client.Call{Update: command.SetPassword{User: app, Hash: hash[:]}}))
}

// hasPassword reports whether a login has the password of its user in s.
func (w *world) hasPassword(s state, request *pb.AuthenticateRequest) bool {
	password, _ := w.passwords.Load(s.Policy().PasswordHash(request.Name))
	return password == request.Password
}

// withToken adds the token of the latest login to ctx. Before the first login, the token is invalid.
func (w *world) withToken(ctx context.Context) context.Context {
	token := "none"
	if latest := w.token.Load(); latest != nil {
		token = *latest
	}
	return metadata.AppendToOutgoingContext(ctx, rpctypes.TokenFieldNameGRPC, token)
}

// startIntruder starts an actor that connects to all ports and sends data that violates their
// protocols.
func (w *world) startIntruder() {
	a := w.newActor("intruder")
	a.mayFail = true
	machine := w.host.AddClient()
	identities := []*tls.Config{nil, a.tls(guest), a.tls(guest)}
	a.repeat(2*leasePeriod, func() {
		_ = a.try(func(ctx context.Context) error {
			n := pick(a, w.nodes...)
			address := n.Addresses(pick(a, n.ClientPort, n.MessagingPort, n.EtcdPort))[0]
			conn, err := certs.Dialer{TLS: pick(a, identities...), Connect: machine.Dial}.Dial(ctx, n.Name, address)
			if err != nil {
				return err
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(a.upTo(leasePeriod)))
			if _, err = conn.Write(a.nonsense(machine.NativeConfig().Cluster)); err == nil {
				_, err = io.Copy(io.Discard, conn)
			}
			return err
		})
	})
}

// nonsense returns the start of some protocol, followed by random bytes.
func (a *actor) nonsense(cluster string) []byte {
	text := pick(a, nil, []byte("GET / HTTP/1.1\r\n"), []byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), wire.AppendPrologue(nil, cluster),
		wire.AppendPrologue(nil, "another cluster"), wire.AppendPrologueWithToken(nil, cluster, "wrong token"), wire.AppendIdentify(nil, ""))
	for range a.IntN(40) {
		text = append(text, byte(a.Uint32()))
	}
	return text
}
