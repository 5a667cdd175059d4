package server

import (
	"context"
	"crypto/tls"
	"io"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/certs"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/etcdsim"
)

// startRoles starts an admin who grants and revokes the role of the guest, and guests who read.
// Package history verifies that the guest had the role in the state that each read has returned.
// The guests also send requests that none of their roles ever allows.
func (w *world) startRoles() {
	a := w.newActor("admin")
	root := a.native(admin)
	role := clusterinfo.Grant{Role: clusterinfo.RoleRead, Prefix: dataPrefix}
	a.repeat(leasePeriod, func() {
		change := pick(a, root.Admin().GrantRole, root.Admin().RevokeRole)
		_ = a.try(func(ctx context.Context) error { return change(ctx, guest, role) })
	})
	a.mustRecover = false // revoking a role that the guest lacks is an error

	native := w.newActor("native guest")
	nativeClient := native.native(guest)
	native.repeat(leasePeriod/2, func() {
		_ = native.call(func(ctx context.Context) error {
			if native.IntN(8) > 0 {
				return native.nativeRead(ctx, nativeClient)
			}
			return native.requireFailure("a native update", nativeClient.Set(ctx, native.key(), []byte(native.value())))
		})
	})

	etcd := &etcdWorker{actor: w.newActor("etcd guest")}
	etcd.cli = etcd.etcd(guest)
	etcd.repeat(leasePeriod/4, func() { _ = etcd.call(etcd.guestStep) })
}

const password = "correct horse"

// startLogin starts a client without a certificate that logs in with a password. The admin sets the same
// password once more, which ends the login, so the client must log in again.
func (w *world) startLogin() {
	k := &etcdWorker{actor: w.newActor("password user")}
	root := k.native(admin)
	anonymous, err := client.LoadTLS(w.ca.CAPath(), "", "")
	require.NoError(w.t, err)
	w.c.Setup(func() {
		require.NoError(w.t, root.Admin().SetPassword(w.t.Context(), app, password))
		k.cli = etcdsim.Client(w.c, func(cfg *clientv3.Config) {
			cfg.TLS = acceptingAnyNode(anonymous)
			cfg.Username = app
			cfg.Password = password
		})
	})
	k.clients = append(k.clients, k.cli)
	changeAt := time.Now().Add(k.upTo(faultTime))
	k.repeat(leasePeriod, func() {
		if time.Now().After(changeAt) && w.faulty.Load() {
			changeAt = changeAt.Add(faultTime)
			_ = k.try(func(ctx context.Context) error { return root.Admin().SetPassword(ctx, app, password) })
		}
		_ = k.call(k.step)
	})
}

// startIntruder starts an actor that connects to all ports and sends data that violates their
// protocols.
func (w *world) startIntruder() {
	a := w.newActor("intruder")
	machine := w.host.AddClient()
	nodes := w.host.Peers()
	identities := []*tls.Config{nil, a.tls(guest), a.tls(guest)}
	a.repeat(2*leasePeriod, func() {
		_ = a.try(func(ctx context.Context) error {
			n := pick(a, nodes...)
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
	a.mustRecover = false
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

func (a *actor) requireFailure(what string, err error) error {
	if err == nil {
		a.w.t.Errorf("roles: %s succeeded for %s", what, a.name)
	}
	return err
}

func (k *etcdWorker) guestStep(ctx context.Context) (err error) {
	switch k.IntN(16) {
	case 0:
		_, err = k.cli.Put(ctx, k.key(), k.value())
		return k.requireFailure("an etcd update", err)
	case 1:
		_, err = k.cli.Get(ctx, appPrefix, clientv3.WithPrefix())
		return k.requireFailure("a read beyond its prefix", err)
	case 2:
		r := <-k.cli.Watch(ctx, appPrefix, clientv3.WithPrefix())
		if len(r.Events) > 0 {
			return k.requireFailure("a watch beyond its prefix", nil)
		}
		return ctx.Err()
	default:
		_, err = k.cli.Do(ctx, k.read())
		return err
	}
}
