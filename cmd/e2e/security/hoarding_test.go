//go:build e2e

package security

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The attacks in this file take something that all users share, or that belongs to another user.

// stolenLeases tries to use the lease of another user's lock, from before its grant until after the
// lock has been taken. The thief knows the ID in advance, because IDs can be predicted. With a key of
// its own on the lease, the thief could keep the lock alive, or keep the owner from taking it.
func stolenLeases(ctx context.Context, a *attacker) {
	nodes := a.cluster.Names()
	for round := range 20 {
		ctx, cancel := context.WithTimeout(ctx, operationTimeout)
		owner := a.withKeyOf(lockUser).newEtcdClient(ctx, nodes[round%len(nodes)])
		thief := a.withKeyOf(writerUser).newEtcdClient(ctx, nodes[round/2%len(nodes)])
		a.raceForLease(ctx, owner, thief, int64(1000+round))
		cancel()
	}
}

func (a *attacker) raceForLease(ctx context.Context, owner, thief etcdClient, id int64) {
	attach := func() {
		a.hits.Add(1)
		if _, err := thief.Put(ctx, &pb.PutRequest{Key: []byte(dataPrefix + "thief"), Lease: id}); err == nil {
			a.reportf("%w: a key was attached to it", errLeaseStolen)
		}
	}
	tryEverything := func() {
		attach()
		if thief.renewOnce(ctx, id) == nil {
			a.reportf("%w: it was kept alive", errLeaseStolen)
		}
		if _, err := thief.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id}); err == nil {
			a.reportf("%w: it was revoked", errLeaseStolen)
		}
	}
	// These puts are checked before the lease exists, and may be applied afterwards.
	var locked atomic.Bool
	wait := inBackground(func() {
		times(4, func(int) {
			for !locked.Load() {
				attach()
			}
		})
	})
	_, grantErr := owner.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: 60})
	tryEverything()
	_, putErr := owner.Put(ctx, &pb.PutRequest{Key: []byte(lockPrefix + "held"), Lease: id})
	locked.Store(true)
	wait()
	tryEverything()
	_, revokeErr := owner.LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: id})
	if err := errors.Join(grantErr, putErr, revokeErr); err != nil {
		a.reportf("%w: the owner could not use its lease: %w", errClientHarmed, err)
	}
}

// hoardedLeases grants leases that last for centuries, as a user without roles and as a user with
// one. The former must get almost none, and the latter must leave some for others.
func hoardedLeases(ctx context.Context, a *attacker) {
	const maxWithoutRole = 100
	master := a.master(ctx)
	hoard := func(user *attacker, callers int) int64 {
		cl := user.newEtcdClient(ctx, master)
		var granted atomic.Int64
		times(callers, func(int) {
			for ctx.Err() == nil {
				a.hits.Add(1)
				if _, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: mvcc.MaxTTL}); err == nil {
					granted.Add(1)
				} else {
					_ = harness.Sleep(ctx, time.Second)
				}
			}
		})
		return granted.Load()
	}
	roleless, writer := a.withKeyOf(rolelessUser), a.withKeyOf(writerUser)
	var withoutRole, withRole int64
	concurrently(func() { withoutRole = hoard(roleless, 500) }, func() { withRole = hoard(writer, 500) })
	a.t.Logf("leases granted: %d to the user without roles, %d to the user with a role", withoutRole, withRole)
	if withoutRole > maxWithoutRole {
		a.reportf("a user without roles holds %d leases (the limit is %d)", withoutRole, maxWithoutRole)
	}
}

// openStreams tries to open n watch streams on one connection, and sends nothing on them. They stay
// open until ctx ends. It gives up when the node has not allowed a further stream for a second.
func (a *attacker) openStreams(ctx context.Context, node string, n int) {
	cl := a.newEtcdClient(ctx, node)
	opened := make(chan struct{}, n)
	go func() {
		defer close(opened)
		for range n {
			if _, err := cl.Watch(ctx); err != nil {
				return
			}
			a.hits.Add(1)
			opened <- struct{}{}
		}
	}()
	for more := true; more; {
		select {
		case _, more = <-opened:
		case <-time.After(time.Second):
			return
		}
	}
}

// checkNewcomer verifies that a user who holds nothing yet can make concurrent calls and start
// watches on both ports of a node.
func (a *attacker) checkNewcomer(ctx context.Context, node string) {
	ctx, cancel := context.WithTimeout(ctx, operationTimeout)
	defer cancel()
	newcomer := a.withKeyOf(lockUser)
	cl := newcomer.newEtcdClient(ctx, node)
	a.mustAllSucceed("watches of another user", 50, func(int) error {
		_, err := cl.startWatch(ctx, &pb.WatchCreateRequest{Key: []byte(lockPrefix)})
		return err
	})
	a.mustAllSucceed("puts of another user", 50, func(int) error {
		_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte(lockPrefix + "newcomer")})
		return err
	})
	config := newcomer.clientConfig()
	config.Nodes = []client.Node{{Name: node, Addresses: []string{a.cluster.Address(node)}}}
	config.FixedNodes = true
	native := a.newClient(ctx, config)
	a.mustAllSucceed("native watches of another user", 10, func(int) error {
		for _, err := range native.Watch(ctx, lockPrefix, client.ResumeToken{}) {
			return err
		}
		return ctx.Err()
	})
}

// hoardedStreams opens as many streams as a node has, as callers without a role.
func hoardedStreams(ctx context.Context, a *attacker) {
	master := a.master(ctx)
	unknown, roleless := a.withKeyOf(unknownUser), a.withKeyOf(rolelessUser)
	forEach([]*attacker{unknown, unknown, roleless}, func(caller *attacker) { caller.openStreams(ctx, master, 8192) })
	require.NotZero(a.t, a.hits.Load(), "no stream was opened")
	a.checkNewcomer(ctx, master)
}

// hoardedWatchers takes as many watchers and streams as a node grants, on both ports, as a user who
// is allowed to watch.
func hoardedWatchers(ctx context.Context, a *attacker) {
	const quietKey = dataPrefix + "quiet"
	master := a.master(ctx)
	reader := a.withKeyOf(readerUser)
	// The native watchers are replaced when the node closes them.
	holding, stop := context.WithCancel(ctx)
	defer inBackground(func() {
		reader.hold(holding, a.cluster.Address(master), pool{size: 1000, perSecond: 250, payload: wire.AppendWatch(a.prologue(), quietKey, "")})
	})()
	defer stop()
	times(16, func(int) {
		reader.newEtcdClient(ctx, master).createWatchers(ctx, &pb.WatchCreateRequest{Key: []byte(quietKey)}, 10_000)
	})
	times(4, func(int) { reader.openStreams(ctx, master, 8192) })
	a.checkNewcomer(ctx, master)
}

var fewConnections = []localcluster.Setting{{Key: "max_connections", Value: strconv.Itoa(maxConnections)}}

// hoardedConnections opens more connections than the master has slots, each with a watch so that it
// is not idle. They come from many addresses, each with fewer connections than the workload's.
func hoardedConnections(ctx context.Context, a *attacker) {
	watch := message(field(1, field(1, []byte(dataPrefix+"quiet"))))
	connections := pool{size: 2 * maxConnections, sources: 1000, perSecond: 400, payload: openCalls(1, methodWatch, watch, nil)}
	a.withKeyOf(readerUser).hold(ctx, a.etcdAddress(a.master(ctx)), connections)
}
