package server

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// leaseHolder is an actor that holds one lease at a time.
type leaseHolder struct {
	*actor
	cli   *clientv3.Client
	lease clientv3.LeaseID // 0 while it has none
	// promises holds each TTL that the cluster has granted or renewed.
	promises []promise
}

// A promise means that a lease does not expire until ttl after the start of a call.
type promise struct {
	lease clientv3.LeaseID
	at    int64
	ttl   time.Duration
}

func (w *world) startLeases() {
	for i := range 2 {
		h := w.newLeaseHolder(fmt.Sprint("lease holder ", i))
		h.repeat(leasePeriod/2, func() { _ = h.call(h.step) })
	}
	for i := range 2 {
		h := w.newLeaseHolder(fmt.Sprint("contender ", i))
		h.repeat(leasePeriod, h.contend)
	}
}

func (w *world) newLeaseHolder(name string) *leaseHolder {
	h := &leaseHolder{actor: w.newActor(name)}
	h.cli = h.etcd(app)
	w.checks = append(w.checks, h.check)
	return h
}

func (h *leaseHolder) grant(ctx context.Context) error {
	began := h.w.host.Now()
	granted, err := h.cli.Grant(ctx, pick[int64](h.actor, 1, 2, 4))
	if err == nil {
		h.lease = granted.ID
		h.promises = append(h.promises, promise{h.lease, began, time.Duration(granted.TTL) * time.Second})
	}
	return err
}

func (h *leaseHolder) step(ctx context.Context) (err error) {
	if h.lease == 0 {
		return h.grant(ctx)
	}
	switch h.IntN(16) {
	case 0:
		h.lease = 0 // the lease must expire
	case 1:
		_, err = h.cli.Revoke(ctx, h.lease)
		h.lease = 0
	case 2, 3:
		_, err = h.cli.Put(ctx, h.key(), h.value(), clientv3.WithLease(h.lease))
	case 4:
		_, err = h.cli.TimeToLive(ctx, h.lease, clientv3.WithAttachedKeys())
	default:
		err = h.keepAlive(ctx)
	}
	return err
}

func (h *leaseHolder) keepAlive(ctx context.Context) error {
	began := h.w.host.Now()
	renewed, err := h.cli.KeepAliveOnce(ctx, h.lease)
	if err == nil {
		h.promises = append(h.promises, promise{h.lease, began, time.Duration(renewed.TTL) * time.Second})
	} else if isAnswer(err) {
		h.lease = 0
	}
	return err
}

// check requires that no lease has expired before the end of a promise.
func (h *leaseHolder) check(log *history.Log) {
	expiredAt := map[clientv3.LeaseID]int64{}
	for _, s := range log.Steps() {
		if _, isExpiry := s.Etcd.(mvcc.Expire); isExpiry {
			for _, lease := range s.EtcdResult.Leases {
				expiredAt[clientv3.LeaseID(lease.ID)] = s.At
			}
		}
	}
	for _, p := range h.promises {
		if at, expired := expiredAt[p.lease]; expired && at < p.at+int64(p.ttl) {
			h.w.t.Errorf("early expiry: lease %x expired at %s, although a call of %s at %s had received a TTL of %v", p.lease, history.FormatTime(at), h.name, history.FormatTime(p.at), p.ttl)
			return
		}
	}
}

// remainingLeases describes the leases that exist.
func (w *world) remainingLeases() (text string) {
	w.host.Locked(func(r *host.Record) {
		_ = mvcc.EachLease(r.Log.View(r.Log.Last()).MVCC(), func(l mvcc.Lease) bool {
			text += fmt.Sprintf("%x ", l.ID)
			return true
		})
	})
	return text
}

const lockName = appPrefix + "lock"

// contend takes a lock or wins an election through the services of the etcd port, and gives it up again.
// Both services queue their keys under the same name.
func (h *leaseHolder) contend() {
	if h.call(h.grant) != nil {
		return
	}
	// Waiting for the other contender is not a failure.
	if h.IntN(2) == 0 {
		_ = h.try(h.lock)
	} else {
		_ = h.try(h.lead)
	}
	_ = h.call(func(ctx context.Context) error {
		_, err := h.cli.Revoke(ctx, h.lease)
		return err
	})
}

func (h *leaseHolder) lock(ctx context.Context) error {
	service := v3lockpb.NewLockClient(h.cli.ActiveConnection())
	held, err := service.Lock(ctx, &v3lockpb.LockRequest{Name: []byte(lockName), Lease: int64(h.lease)})
	if err != nil {
		return err
	}
	h.checkFirst(ctx, string(held.Key))
	_, err = service.Unlock(ctx, &v3lockpb.UnlockRequest{Key: held.Key})
	return err
}

func (h *leaseHolder) lead(ctx context.Context) error {
	service := v3electionpb.NewElectionClient(h.cli.ActiveConnection())
	name := &v3electionpb.LeaderRequest{Name: []byte(lockName)}
	observed, err := service.Observe(ctx, name)
	if err != nil {
		return err
	}
	won, err := service.Campaign(ctx, &v3electionpb.CampaignRequest{Name: name.Name, Lease: int64(h.lease), Value: []byte(h.name)})
	if err != nil {
		return err
	}
	h.checkFirst(ctx, string(won.Leader.Key))
	_, _ = service.Proclaim(ctx, &v3electionpb.ProclaimRequest{Leader: won.Leader, Value: []byte(h.value())})
	_, _ = observed.Recv()
	_, _ = service.Leader(ctx, name)
	_, err = service.Resign(ctx, &v3electionpb.ResignRequest{Leader: won.Leader})
	return err
}

// checkFirst requires that key is the oldest in the queue of the lock, unless its lease has expired. It
// then holds the lock for a while.
func (h *leaseHolder) checkFirst(ctx context.Context, key string) {
	queue, err := h.cli.Get(ctx, lockName+"/", clientv3.WithPrefix(), clientv3.WithSort(clientv3.SortByCreateRevision, clientv3.SortAscend))
	if err != nil {
		return
	}
	for position, kv := range queue.Kvs {
		if string(kv.Key) == key && position > 0 {
			h.w.t.Errorf("mutual exclusion: %s holds the lock with the key %q, although %q is older", h.name, key, queue.Kvs[0].Key)
		}
	}
	sleep(ctx, h.upTo(leasePeriod/2))
}
