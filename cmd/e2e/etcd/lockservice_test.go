//go:build e2e

package etcd

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	electionpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	lockpb "go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.uber.org/zap"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	sharedLock = "shared"
	// lastingTTL, in seconds, is longer than any test, so no holder loses its lock through an expiry.
	lastingTTL = 3600
)

// lockMethod is one way to wait for sharedLock.
type lockMethod func(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) error

func lockWithService(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) error {
	request := &lockpb.LockRequest{Name: []byte(sharedLock), Lease: int64(lease)}
	_, err := lockpb.NewLockClient(client.ActiveConnection()).Lock(ctx, request)
	return err
}

func campaignWithService(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) error {
	request := &electionpb.CampaignRequest{Name: []byte(sharedLock), Lease: int64(lease), Value: []byte("v")}
	_, err := electionpb.NewElectionClient(client.ActiveConnection()).Campaign(ctx, request)
	return err
}

// lockWithPackage ignores the deadline of ctx. A Mutex that times out deletes its key with an update
// whose outcome it does not check, which could remove the key of its next attempt.
func lockWithPackage(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) error {
	session, err := concurrency.NewSession(client, concurrency.WithLease(lease))
	if err != nil {
		return err
	}
	defer session.Orphan()
	return concurrency.NewMutex(session, sharedLock).Lock(context.WithoutCancel(ctx))
}

// TestLockServiceExcludesConcurrencyClients kills the master while callers of Lock and Campaign, and
// clients of etcd's concurrency package, compete for one lock. The callers have short deadlines, and
// repeat their calls with the same lease on any node.
func TestLockServiceExcludesConcurrencyClients(t *testing.T) {
	c := startArakoon(t, localcluster.Options{})
	methods := []lockMethod{lockWithService, campaignWithService, lockWithPackage}
	acquired := make([]atomic.Int64, len(methods))
	var holders atomic.Int64
	var running sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer running.Wait()
	defer stop()
	seed := harness.Seed(t)
	for i, client := range connect(t, c, 3*len(methods)) {
		rng := rand.New(rand.NewPCG(seed, uint64(i)))
		method := i % len(methods)
		running.Go(func() {
			for ctx.Err() == nil {
				lease, err := client.Grant(ctx, lastingTTL)
				if err != nil {
					continue
				}
				if repeatUntilLocked(ctx, methods[method], client, lease.ID, rng) {
					assert.EqualValues(t, 1, holders.Add(1), "number of holders")
					time.Sleep(time.Duration(rng.Int64N(int64(20 * time.Millisecond))))
					holders.Add(-1)
					acquired[method].Add(1)
				}
				assert.NoError(t, revoke(t.Context(), client, lease.ID))
			}
		})
	}
	awaitProgress := func() {
		for i := range acquired {
			target := acquired[i].Load() + 5
			waitFor(t, func() error {
				if acquired[i].Load() < target {
					return errors.New("one kind of client does not acquire the lock")
				}
				return nil
			})
		}
	}
	for range harness.Size(20, 3) {
		awaitProgress()
		restart := killMaster(t, c, leaderOf(t, c))
		awaitProgress()
		restart()
	}
	t.Logf("acquisitions: %d with Lock, %d with Campaign, %d with the package", acquired[0].Load(), acquired[1].Load(), acquired[2].Load())
}

// repeatUntilLocked reports whether one of a few attempts acquires the lock.
func repeatUntilLocked(ctx context.Context, lock lockMethod, client *clientv3.Client, lease clientv3.LeaseID, rng *rand.Rand) bool {
	for range 5 {
		attempt, cancel := context.WithTimeout(ctx, time.Millisecond<<rng.IntN(12))
		err := lock(attempt, client, lease)
		cancel()
		if err == nil {
			return true
		}
	}
	return false
}

func revoke(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) error {
	return harness.Poll(ctx, harness.Timeout, func() error {
		if _, err := client.Revoke(ctx, lease); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
			return err
		}
		return nil
	})
}

// lockQueue is a client of one node that starts and counts the waiters of sharedLock.
type lockQueue struct {
	t      *testing.T
	client *clientv3.Client
}

func newLockQueue(t *testing.T, endpoint string) lockQueue {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	require.NoError(t, err)
	t.Cleanup(func() { _ = client.Close() })
	return lockQueue{t, client}
}

func (q lockQueue) grant() clientv3.LeaseID {
	lease, err := q.client.Grant(q.t.Context(), lastingTTL)
	require.NoError(q.t, err)
	return lease.ID
}

func (q lockQueue) awaitLength(n int64) {
	q.t.Helper()
	waitFor(q.t, func() error {
		got, err := q.client.Get(q.t.Context(), sharedLock+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err == nil && got.Count != n {
			return errors.New("the queue does not have the expected length")
		}
		return err
	})
}

// TestLockServiceServesManyWaiters queues 1,000 calls on a follower. Half of them leave while the
// master is being replaced, and the others take the lock in turn.
func TestLockServiceServesManyWaiters(t *testing.T) {
	const waiters = 1000
	c := startArakoon(t, localcluster.Options{})
	master := leaderOf(t, c)
	q := newLockQueue(t, c.Endpoints()[(master+1)%clusterSize])
	holder := q.grant()
	require.NoError(t, lockWithService(t.Context(), q.client, holder))
	leaving, leave := context.WithCancel(t.Context())
	defer leave()
	var running sync.WaitGroup
	for range waiters / 2 {
		lease := q.grant()
		running.Go(func() {
			assert.NoError(t, lockWithService(t.Context(), q.client, lease))
			assert.NoError(t, revoke(t.Context(), q.client, lease))
		})
		other := q.grant()
		running.Go(func() { assert.Error(t, lockWithService(leaving, q.client, other)) })
	}
	q.awaitLength(1 + waiters)
	killMaster(t, c, master)
	leave()
	q.awaitLength(1 + waiters/2)

	began := time.Now()
	require.NoError(t, revoke(t.Context(), q.client, holder))
	running.Wait()
	t.Logf("time per handover: %v", time.Since(began)/(waiters/2))
	q.awaitLength(0)
}

// TestLockServiceWaitsThroughLossOfMajority checks that only a call that requires a leader fails, and
// that its key is deleted when the majority returns.
func TestLockServiceWaitsThroughLossOfMajority(t *testing.T) {
	c := startArakoon(t, localcluster.Options{})
	q := newLockQueue(t, c.Endpoints()[0])
	holder := q.grant()
	require.NoError(t, lockWithService(t.Context(), q.client, holder))
	results := make(chan error, 2)
	for i, ctx := range []context.Context{clientv3.WithRequireLeader(t.Context()), t.Context()} {
		lease := q.grant()
		go func() { results <- lockWithService(ctx, q.client, lease) }()
		q.awaitLength(int64(2 + i))
	}
	require.NoError(t, c.Kill(1))
	require.NoError(t, c.Kill(2))
	require.ErrorIs(t, <-results, rpctypes.ErrGRPCNoLeader)
	require.NoError(t, c.nodes.Start(c.name(1)))
	require.NoError(t, c.Start(t.Context(), 2))
	q.awaitLength(2)
	require.NoError(t, revoke(t.Context(), q.client, holder))
	require.NoError(t, <-results)
}

// TestLockServiceWorksDuringUpgrade calls an upgraded follower whose master runs the previous release.
func TestLockServiceWorksDuringUpgrade(t *testing.T) {
	c := startArakoon(t, localcluster.Options{Binary: harness.BinaryAt(t, harness.PreviousRelease), Lease: leasePeriod})
	follower := (leaderOf(t, c) + 1) % clusterSize
	require.NoError(t, c.nodes.Stop(c.name(follower)))
	c.nodes.Use(c.name(follower), harness.Binary(t))
	require.NoError(t, c.Start(t.Context(), follower))
	require.NotEqual(t, follower, leaderOf(t, c))

	q := newLockQueue(t, c.Endpoints()[follower])
	holder := q.grant()
	require.NoError(t, lockWithService(t.Context(), q.client, holder))
	leaving, leave := context.WithCancel(t.Context())
	results := make(chan error, 2)
	go func() { results <- lockWithService(leaving, q.client, 0) }()
	q.awaitLength(2)
	go func() { results <- campaignWithService(t.Context(), q.client, 0) }()
	q.awaitLength(3)
	leave()
	require.Error(t, <-results)
	q.awaitLength(2)
	require.NoError(t, revoke(t.Context(), q.client, holder))
	require.NoError(t, <-results)
}
