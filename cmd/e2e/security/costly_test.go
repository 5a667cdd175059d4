//go:build e2e

package security

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"google.golang.org/grpc"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// shortTTL is the shortest time to live that a lease can have.
	shortTTL = 2 * time.Second
	// expiringTTL is the time to live of the leases that expire together.
	expiringTTL = 8 * time.Second
	// costlyValueBytes is close to the default limit on the size of a request.
	costlyValueBytes = 1_400_000
	// rewrittenKeys and deletedKeys are close to the limits on the work of one update.
	rewrittenKeys = 22
	deletedKeys   = 130_000
)

// TestCostlyLoadsSpareOtherUsers runs loads that are allowed but costly, with the server's default lease
// period. It applies the checks of users_test.go and those of besideShortLeases.
func TestCostlyLoadsSpareOtherUsers(t *testing.T) {
	for _, at := range []attack{
		{name: "baseline", run: connectOnce},
		{name: "rewritten-values", setup: withData(rewrittenKeys, costlyValueBytes), run: rewrittenValues},
		{name: "growing-value", setup: withData(1, 0), linkDelay: 30 * time.Millisecond, run: growingValue},
		{name: "expiring-leases", setup: withExpiringLeases, run: expiringLeases},
		{name: "large-deletion", setup: withData(deletedKeys, 100), run: largeDeletion},
		{name: "unread-observers", run: unreadObservers},
	} {
		t.Run(at.name, func(t *testing.T) {
			at.users = true
			at.defaultLeasePeriod = true
			at.finite = true
			at.duration = shortTTL
			at.run = besideShortLeases(at.run)
			_, violations := runAttack(t, at, localcluster.Options{})
			require.NoError(t, violations)
		})
	}
}

// besideShortLeases returns a step during which another user holds a lease of shortTTL and sends puts,
// through the master and through a follower. No lease may be lost. The longest put is only reported.
func besideShortLeases(run step) step {
	return func(ctx context.Context, a *attacker) {
		holding, stop := context.WithCancel(ctx)
		var holders sync.WaitGroup
		defer holders.Wait()
		defer stop()
		var clients []etcdClient
		for i, node := range a.masterAndFollower(ctx) {
			cl := a.withKeyOf(workloadUser).newEtcdClient(ctx, node)
			clients = append(clients, cl)
			id := a.grantAndRenew(ctx, cl, shortTTL)
			holders.Go(func() { a.holdShortLease(holding, cl, id, []string{"the master", "a follower"}[i]) })
		}
		puts := rawload.Calls{Clients: len(clients), Rate: 40, Request: func(ctx context.Context, i int) error {
			if _, err := clients[i].Put(ctx, &pb.PutRequest{Key: []byte(workloadKey + "/timed")}); err != nil {
				a.reportf("%w: a put failed: %w", errClientHarmed, err)
			}
			return nil // The duration of a failed put counts too.
		}}.Start(ctx)

		start := time.Now()
		run(ctx, a)
		a.t.Logf("the load took %s", harness.Format(time.Since(start)))
		time.Sleep(shortTTL) // The nodes may still be applying the load.

		require.NoError(a.t, puts.Stop())
		window := puts.Take()
		harness.LogAtMost(a.t, "longest put of another user", window.Max(), targetGap)
	}
}

// grantAndRenew returns the ID of a new lease whose first keep-alive, which needs a log entry, is done.
func (a *attacker) grantAndRenew(ctx context.Context, cl etcdClient, ttl time.Duration) int64 {
	granted, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: int64(ttl.Seconds())})
	require.NoError(a.t, err)
	require.NoError(a.t, cl.renewOnce(ctx, granted.ID))
	return granted.ID
}

// holdShortLease renews a lease until ctx ends. Like etcd's client, it waits for a third of the time to
// live after each response, and considers the lease lost if the next response takes longer than the rest.
func (a *attacker) holdShortLease(ctx context.Context, cl etcdClient, id int64, through string) {
	const pause = shortTTL / 3
	var longest time.Duration
	for harness.Sleep(ctx, pause) == nil {
		start := time.Now()
		err := cl.renewOnce(ctx, id)
		longest = max(longest, time.Since(start))
		if err != nil && ctx.Err() == nil {
			a.reportf("%w: a keep-alive through %s failed: %w", errLeaseLost, through, err)
			break
		}
	}
	a.t.Logf("longest keep-alive through %s: %s", through, harness.Format(longest))
	if pause+longest > shortTTL {
		a.reportf("%w: a keep-alive through %s took %s", errLeaseLost, through, harness.Format(longest))
	}
}

// expectServed records the result of a costly request. The cluster must not protect other users by
// failing a request that it has enough time for.
func (a *attacker) expectServed(err error) {
	a.hits.Add(1)
	if err != nil {
		a.reportf("a costly request failed: %w", err)
	}
}

// rewrite returns a small transaction that writes the current values of the first n keys again.
func rewrite(n int) *pb.TxnRequest {
	txn := &pb.TxnRequest{}
	for i := range n {
		key := []byte(numberedKey(dataPrefix, i))
		txn.Success = append(txn.Success, putOp(&pb.PutRequest{Key: key, IgnoreValue: true}))
	}
	return txn
}

// rewrittenValues sends a burst of requests of 400 bytes that each write 62 MB, including the history.
func rewrittenValues(ctx context.Context, a *attacker) {
	writer := a.withKeyOf(writerUser)
	forEach(a.masterAndFollower(ctx), func(node string) {
		cl := writer.newEtcdClient(ctx, node)
		times(harness.Size(15, 8), func(int) {
			_, err := cl.Txn(ctx, rewrite(rewrittenKeys))
			a.expectServed(err)
		})
	})
}

// growingValue keeps hundreds of rewrites of an empty value in flight, and then makes that value large.
// The rewrites that arrive while this put is being replicated look cheap in the master's state.
func growingValue(ctx context.Context, a *attacker) {
	cl := a.withKeyOf(writerUser).newEtcdClient(ctx, a.master(ctx))
	put := &pb.PutRequest{Key: []byte(numberedKey(dataPrefix, 0)), Value: incompressible(costlyValueBytes)}
	lastRevisions := make([]int64, harness.Size(500, 300))
	var grown atomic.Bool
	wait := inBackground(func() {
		times(len(lastRevisions), func(i int) {
			// The callers start at different times, so that their requests do not all share one batch.
			time.Sleep(time.Duration(i) * time.Millisecond)
			for !grown.Load() {
				response, err := cl.Txn(ctx, rewrite(1))
				a.expectServed(err)
				lastRevisions[i] = response.GetHeader().GetRevision()
			}
		})
	})
	time.Sleep(time.Second)
	response, err := cl.Put(ctx, put)
	grown.Store(true)
	wait()
	require.NoError(a.t, err)
	costly := slices.DeleteFunc(lastRevisions, func(revision int64) bool { return revision < response.Header.Revision })
	a.t.Logf("%d rewrites were sent before the put was acknowledged, and executed after it", len(costly))
	assert.NotEmpty(a.t, costly, "rewrites of the large value")
}

func expiringLeaseIDs() []int64 { return harness.Size([]int64{1, 2, 3, 4, 5, 6}, []int64{1, 2, 3}) }

// withExpiringLeases grants leases with 40,000 keys each, and keeps them alive until it returns.
func withExpiringLeases(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	writer := a.withKeyOf(writerUser)
	cl := writer.newEtcdClient(ctx, a.master(ctx))
	for _, id := range expiringLeaseIDs() {
		_, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: int64(expiringTTL.Seconds())})
		require.NoError(a.t, err)
		go func() {
			for harness.Sleep(ctx, time.Second) == nil {
				_ = cl.renewOnce(ctx, id) // expiringLeases detects a lease that has expired.
			}
		}()
		writer.fillEtcd(ctx, fmt.Sprint(dataPrefix, id, "/"), 40_000, 100, id)
	}
}

// expiringLeases lets those leases expire together, just before the lock of another user. If leases
// expired in the order of their deadlines, the lock would be held until all their keys were deleted.
func expiringLeases(ctx context.Context, a *attacker) {
	writer := a.withKeyOf(writerUser).newEtcdClient(ctx, a.master(ctx))
	locker := a.withKeyOf(lockUser).newEtcdClient(ctx, a.master(ctx))
	forEach(expiringLeaseIDs(), func(id int64) { a.expectServed(writer.renewOnce(ctx, id)) })
	id := a.grantAndRenew(ctx, locker, expiringTTL)
	due := time.Now().Add(expiringTTL)
	_, err := locker.Put(ctx, &pb.PutRequest{Key: []byte(lockPrefix), Lease: id})
	require.NoError(a.t, err)

	a.waitUntilEmpty(ctx, locker, lockPrefix)
	harness.LogAtMost(a.t, "delay of the release of another user's lock", time.Since(due), targetGap)
	a.waitUntilEmpty(ctx, writer, dataPrefix)
	a.t.Logf("delay of the expiry of the last large lease: %s", harness.Format(time.Since(due)))
}

func (a *attacker) waitUntilEmpty(ctx context.Context, cl etcdClient, prefix string) {
	count := rangeOf(prefix)
	count.CountOnly = true
	count.Serializable = true
	require.NoError(a.t, harness.Poll(ctx, harness.Timeout, func() error {
		response, err := cl.Range(ctx, count)
		if response.GetCount() > 0 {
			return fmt.Errorf("%d keys remain below %s", response.Count, prefix)
		}
		return err
	}))
}

// largeDeletion sends a single update that occupies the applier for long. Keep-alives must not wait for it.
func largeDeletion(ctx context.Context, a *attacker) {
	span := rangeOf(dataPrefix)
	cl := a.withKeyOf(writerUser).newEtcdClient(ctx, a.master(ctx))
	response, err := cl.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: span.Key, RangeEnd: span.RangeEnd})
	a.expectServed(err)
	assert.EqualValues(a.t, deletedKeys, response.GetDeleted(), "deleted keys")
}

// unreadObservers opens 2,000 Observe streams that it never reads, and proclaims a large value twice a
// second. A node must not load that value for each stream before it has the memory.
func unreadObservers(ctx context.Context, a *attacker) {
	name := []byte(lockPrefix + "election")
	locker := a.withKeyOf(lockUser)
	master := a.master(ctx)
	leader := electionpb.NewElectionClient(locker.newEtcdClient(ctx, master))
	campaign, err := leader.Campaign(ctx, &electionpb.CampaignRequest{Name: name})
	require.NoError(a.t, err)
	observer := electionpb.NewElectionClient(locker.newEtcdClient(ctx, master, grpc.WithStaticStreamWindowSize(64<<10)))
	for range 2000 {
		_, err := observer.Observe(ctx, &electionpb.LeaderRequest{Name: name})
		require.NoError(a.t, err)
	}
	proclaim := &electionpb.ProclaimRequest{Leader: campaign.Leader, Value: incompressible(costlyValueBytes)}
	ctx, cancel := context.WithTimeout(ctx, harness.Size(durationWithUsers, shortDurationWithUsers))
	defer cancel()
	for harness.Sleep(ctx, time.Second/2) == nil {
		// The request may fail, because the streams hold this user's share of the memory.
		if _, err := leader.Proclaim(ctx, proclaim); err == nil {
			a.hits.Add(1)
		}
	}
	a.t.Logf("%d values were proclaimed", a.hits.Load())
}
