//go:build e2e

package etcd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// These are the performance targets for a master failure under the default configuration.
const (
	targetMedianGap  = 900 * time.Millisecond
	targetLongestGap = 1500 * time.Millisecond
)

const (
	// shortTTL is the shortest lease that etcd grants with its default settings.
	shortTTL = 2 * time.Second
	// steadyUpdates is the number of acknowledgements per store after which a load counts as steady.
	steadyUpdates = 50
)

// masterFault removes a master, and returns a function that makes it a healthy member again.
type masterFault func(t *testing.T, c cluster, master int) (repair func())

func killMaster(t *testing.T, c cluster, master int) func() {
	require.NoError(t, c.Kill(master))
	return func() { require.NoError(t, c.Start(t.Context(), master)) }
}

func freezeMaster(t *testing.T, c cluster, master int) func() {
	pid := c.PIDs()[master]
	require.NotZero(t, pid, "the master has exited")
	require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
	return func() { require.NoError(t, syscall.Kill(pid, syscall.SIGCONT)) }
}

// TestMasterFailureFailsNoRequest kills and freezes the master of a cluster with the default
// configuration, while clients use both followers. Without -short, it also measures etcd.
func TestMasterFailureFailsNoRequest(t *testing.T) {
	run := func(t *testing.T, c cluster) (failures error) {
		f := newFailovers(t, c)
		kills := f.repeat(t, "kill", harness.Size(20, 2), killMaster)
		freezes := f.repeat(t, "freeze", harness.Size(10, 2), freezeMaster)
		all := slices.Concat(kills, freezes)
		logFailovers(t, "kills", kills)
		logFailovers(t, "freezes", freezes)
		logFailovers(t, "all", all)
		gaps, calls := durationsOf(all)
		harness.LogAtMost(t, "median gap", harness.Median(gaps), targetMedianGap)
		harness.LogAtMost(t, "longest gap", slices.Max(gaps), targetLongestGap)
		harness.LogAtMost(t, "longest call", slices.Max(calls), targetLongestGap)
		return f.finish(t)
	}
	t.Run("arakoon", func(t *testing.T) {
		require.NoError(t, run(t, startArakoon(t, localcluster.Options{})))
	})
	if testing.Short() {
		return
	}
	t.Run("etcd", func(t *testing.T) {
		if err := run(t, etcdCluster{etcdcluster.Start(t, etcdcluster.Options{})}); err != nil {
			t.Logf("etcd, which runs only for comparison, failed requests: %v", err)
		}
	})
}

// TestControlMasterFailureFailsRequestsInFirstRelease shows that the clients do not hide failures.
// Release 0.1.0 does not learn the outcome of an update that it has forwarded to a frozen master.
func TestControlMasterFailureFailsRequestsInFirstRelease(t *testing.T) {
	binary := harness.BinaryAt(t, harness.FirstRelease)
	c := startArakoon(t, localcluster.Options{Binary: binary, Lease: 750 * time.Millisecond})
	results := newFailovers(t, c).repeat(t, "freeze", 1, freezeMaster)
	require.Positive(t, results[0].updates.Failed)
	require.ErrorContains(t, results[0].updates.Why, "may or may not have been executed")
}

func TestHandoverFailsNoRequest(t *testing.T) {
	c := startArakoon(t, localcluster.Options{})
	stop := func(t *testing.T, _ cluster, master int) func() {
		require.NoError(t, c.nodes.Stop(c.name(master)))
		return func() { require.NoError(t, c.Start(t.Context(), master)) }
	}
	move := func(t *testing.T, _ cluster, master int) func() {
		c.moveMaster(t, (master+1)%clusterSize)
		return func() {}
	}
	f := newFailovers(t, c)
	logFailovers(t, "graceful stops", f.repeat(t, "graceful stop", harness.Size(10, 1), stop))
	logFailovers(t, "moves", f.repeat(t, "move", harness.Size(10, 1), move))
	require.NoError(t, f.finish(t))
}

// TestClientsOfFrozenMasterSeeOnlyPause also has clients on the master. When it thaws, another
// node is the master and has acknowledged further updates, which its reads must include.
func TestClientsOfFrozenMasterSeeOnlyPause(t *testing.T) {
	c := startArakoon(t, localcluster.Options{})
	stores := etcdStores(t, c, allMembers()...)
	counters := newLedger()
	for round := range harness.Size(10, 2) {
		master := leaderOf(t, c)
		w := counters.start(t, stores...)
		w.waitProgress(t, steadyUpdates)
		thaw := freezeMaster(t, c, master)
		c.waitSuccessor(t, master)
		time.Sleep(time.Second)
		thaw()
		c.waitHealthy(t)
		w.waitProgress(t, steadyUpdates)
		result := w.finish()
		t.Logf("freeze %d: %v", round+1, result)
		assert.NoError(t, result.failures())
	}
	require.NoError(t, counters.audit(t.Context(), stores[0]))
}

// failovers replaces the master of one cluster repeatedly, under load through both followers.
type failovers struct {
	cluster  cluster
	counters *ledger
	rng      *rand.Rand
	// failure describes the first round in which a call failed or a lease was lost.
	failure error
}

// failover is the result of one round.
type failover struct {
	loadResult
	// leaseErr is the reason why a lease was lost or could not be renewed, or nil.
	leaseErr error
}

func newFailovers(t *testing.T, c cluster) *failovers {
	return &failovers{cluster: c, counters: newLedger(), rng: rand.New(rand.NewPCG(harness.Seed(t), 0))}
}

func (f *failovers) repeat(t *testing.T, name string, rounds int, fault masterFault) []failover {
	t.Helper()
	var results []failover
	for round := range rounds {
		result := f.round(t, fault)
		t.Logf("%s %d: %v", name, round+1, result.loadResult)
		if err := errors.Join(result.failures(), result.leaseErr); err != nil && f.failure == nil {
			f.failure = fmt.Errorf("first in %s %d: %w", name, round+1, err)
		}
		results = append(results, result)
	}
	return results
}

func (f *failovers) round(t *testing.T, fault masterFault) failover {
	t.Helper()
	master := leaderOf(t, f.cluster)
	followers := membersExcept(master)
	endOfRound := make(chan struct{})
	var leases errgroup.Group
	for _, member := range followers {
		lease := pb.NewLeaseClient(dialMember(t, f.cluster, member))
		leases.Go(func() error { return holdLease(t.Context(), lease, endOfRound) })
	}
	w := f.counters.start(t, etcdStores(t, f.cluster, followers...)...)
	w.waitProgress(t, steadyUpdates)
	// The fault must occur at any point between two heartbeats, and between two keep-alives.
	time.Sleep(time.Duration(f.rng.Int64N(int64(shortTTL / 3))))

	repair := fault(t, f.cluster, master)
	w.waitProgress(t, steadyUpdates)
	// A lease that the new master does not renew expires during this time.
	time.Sleep(shortTTL + shortTTL/4)
	// The old master stays away, so that its return cannot complete the calls that were sent to it.
	w.waitCallsInFlight()
	repair()
	w.waitProgress(t, 2*steadyUpdates)

	close(endOfRound)
	return failover{loadResult: w.finish(), leaseErr: leases.Wait()}
}

// finish requires that no update was lost or duplicated, and that no read was stale. It returns an
// error if a call failed or a lease was lost.
func (f *failovers) finish(t *testing.T) error {
	t.Helper()
	for _, store := range etcdStores(t, f.cluster, allMembers()...) {
		require.NoError(t, f.counters.audit(t.Context(), store))
	}
	return f.failure
}

// holdLease grants a lease of shortTTL and renews it on one stream until end is closed. Like etcd's
// client, it renews the lease three times per TTL.
func holdLease(ctx context.Context, client pb.LeaseClient, end <-chan struct{}) error {
	ctx, cancel := context.WithTimeout(ctx, 3*harness.Timeout)
	defer cancel()
	seconds := int64(shortTTL / time.Second)
	lease, err := client.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: seconds})
	if err != nil {
		return fmt.Errorf("granting a lease: %w", err)
	}
	if lease.TTL != seconds {
		return fmt.Errorf("a lease of %d s was granted for %d s", seconds, lease.TTL)
	}
	stream, err := client.LeaseKeepAlive(ctx)
	if err != nil {
		return fmt.Errorf("opening a keep-alive stream: %w", err)
	}
	for ended := false; !ended; {
		select {
		case <-end:
			ended = true
		case <-time.After(shortTTL / 3):
		}
		if err := stream.Send(&pb.LeaseKeepAliveRequest{ID: lease.ID}); err != nil {
			return fmt.Errorf("sending a keep-alive: %w", err)
		}
		response, err := stream.Recv()
		if err != nil {
			return fmt.Errorf("a keep-alive failed: %w", err)
		}
		if response.TTL <= 0 {
			return errors.New("a lease expired although it was kept alive")
		}
	}
	return nil
}

// durationsOf returns the gap and the longest call of each round.
func durationsOf(results []failover) (gaps, calls []time.Duration) {
	for _, r := range results {
		gaps = append(gaps, r.gap())
		calls = append(calls, r.longestCall)
	}
	return gaps, calls
}

func logFailovers(t *testing.T, name string, results []failover) {
	t.Helper()
	var updates, failedUpdates, failedReads, leaseFailures int64
	for _, r := range results {
		updates += r.updates.Acked
		failedUpdates += r.updates.Failed
		failedReads += r.reads.Failed
		if r.leaseErr != nil {
			leaseFailures++
		}
	}
	gaps, calls := durationsOf(results)
	t.Logf("%s (%d): gap median %s, maximum %s; longest call per round median %s, maximum %s", name, len(results),
		harness.Format(harness.Median(gaps)), harness.Format(slices.Max(gaps)),
		harness.Format(harness.Median(calls)), harness.Format(slices.Max(calls)))
	t.Logf("%s (%d): %d updates acknowledged, %d updates and %d reads failed, %d rounds with a failed keep-alive",
		name, len(results), updates, failedUpdates, failedReads, leaseFailures)
}
