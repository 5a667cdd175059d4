//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	manyLeasesTTL    = 10 * time.Second
	manyLeasesPrefix = "app/leased/"
	// peerRoundTrip would allow only 50 keep-alives per second if a stream confirmed them one at a time.
	peerRoundTrip = 20 * time.Millisecond
)

// memberRole selects the member to which a client connects.
type memberRole string

const (
	atMaster   memberRole = "master"
	atFollower memberRole = "follower"
)

// The method in returns a member that has the role.
func (r memberRole) in(t *testing.T, c cluster) int {
	t.Helper()
	if r == atMaster {
		return leaderOf(t, c)
	}
	return (leaderOf(t, c) + 1) % clusterSize
}

// TestManyLeasesOfOneClientSurvive uses etcd's Go client, which renews all its leases on one stream, and
// repeats each keep-alive that has had no response for 500 ms. Without -short, it also measures etcd.
func TestManyLeasesOfOneClientSurvive(t *testing.T) {
	password := security{tls: true, user: "app", prefix: "app/"}
	for _, variant := range []struct {
		name     string
		role     memberRole
		security security
		short    bool // whether the variant runs with -short
	}{
		{"master", atMaster, security{}, true},
		{"follower", atFollower, security{}, false},
		{"master with password", atMaster, password, false},
		{"follower with password", atFollower, password, true},
	} {
		if testing.Short() && !variant.short {
			continue
		}
		t.Run(arakoon.name+"/"+variant.name, func(t *testing.T) {
			c := variant.security.configureArakoon(t)
			harness.StartWithRelays(t, c.Cluster, harness.Delay(t, peerRoundTrip/2))
			l := variant.security.addUsers(t, c)
			require.NoError(t, keepManyLeases(t, arakoonCluster{c.Cluster}, l, variant.role))
		})
	}
	if testing.Short() {
		return
	}
	t.Run(realEtcd.name+"/master", func(t *testing.T) {
		c := etcdCluster{etcdcluster.Start(t, etcdcluster.Options{Relay: harness.Delay(t, peerRoundTrip/2)})}
		if err := keepManyLeases(t, c, plainLogin(c.Endpoints()), atMaster); err != nil {
			t.Logf("etcd, which runs only for comparison, lost leases: %v", err)
		}
	})
}

// keepManyLeases keeps leases alive through one client, and kills the master after half of the time. It
// returns an error if the cluster or the client has given up a lease.
func keepManyLeases(t *testing.T, c cluster, l login, role memberRole) error {
	const concurrentGrants = 200
	leases := harness.Size(5000, 1000)
	// Each half is longer than the TTL, so a lease that is not renewed expires in it.
	half := harness.Duration(time.Minute, 26*time.Second) / 2
	ctx, cancel := context.WithTimeout(t.Context(), 2*half+2*harness.Timeout)
	defer cancel()

	client := l.only(role.in(t, c)).dial(t)
	var abandoned atomic.Int64
	require.NoError(t, runAll(leases, concurrentGrants, func(i int) error {
		renewals, err := putWithLease(ctx, client, fmt.Sprint(manyLeasesPrefix, i), manyLeasesTTL)
		if err != nil {
			return err
		}
		go func() {
			for range renewals {
			}
			abandoned.Add(1)
		}()
		return nil
	}))
	check := func(when string) error {
		keys, err := client.Get(ctx, manyLeasesPrefix, clientv3.WithPrefix(), clientv3.WithCountOnly())
		if err != nil {
			return fmt.Errorf("counting the keys %s: %w", when, err)
		}
		if keys.Count != int64(leases) || abandoned.Load() != 0 {
			return fmt.Errorf("%s, %d of %d keys are left, and the client has given up %d leases",
				when, keys.Count, leases, abandoned.Load())
		}
		return nil
	}

	time.Sleep(half)
	if err := check("before the failover"); err != nil {
		return err
	}
	if role == atMaster {
		// The open stream stays on the master until that is killed.
		client.SetEndpoints(l.urls...)
	}
	require.NoError(t, c.Kill(leaderOf(t, c)))
	time.Sleep(half)
	return check("after the failover")
}

// putWithLease puts a key on a new lease, which the client keeps alive until ctx ends. The returned
// channel receives the renewals, and is closed when the client gives the lease up.
func putWithLease(
	ctx context.Context, client *clientv3.Client, key string, ttl time.Duration,
) (<-chan *clientv3.LeaseKeepAliveResponse, error) {
	lease, err := client.Grant(ctx, int64(ttl.Seconds()))
	if err != nil {
		return nil, err
	}
	if _, err := client.Put(ctx, key, "", clientv3.WithLease(lease.ID)); err != nil {
		return nil, err
	}
	return client.KeepAlive(ctx, lease.ID)
}
