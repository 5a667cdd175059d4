package server

import (
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// startRoles starts an admin who grants and revokes the role of the guest, and guests who read. Package
// history verifies that the guest had the role in the state that each read has returned. The guests also
// try what no role of theirs ever allows.
func (w *world) startRoles() {
	a := w.newActor("admin")
	root := a.native(admin)
	role := client.Grant{Role: client.RoleRead, Prefix: dataPrefix}
	a.repeat(leasePeriod, func() {
		change := pick(a, root.GrantRole, root.RevokeRole)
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
