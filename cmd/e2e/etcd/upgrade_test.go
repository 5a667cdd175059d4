//go:build e2e

package etcd

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
)

const (
	// longPeriod is the default lease period of a cluster without etcd ports.
	longPeriod = 10 * time.Second
	// maxGapAfterRestart is far below the restart quarantine of a node that still honours longPeriod.
	maxGapAfterRestart = 2 * time.Second
	// quorumRule is the line with which "arakoon status" reports how reads are made linearizable.
	quorumRule = "reads: confirmed by a quorum"
)

// TestUpgradeAndChangeOfLeasePeriodLoseNothing takes a cluster of the previous release with a lease
// period of 10 s to the working tree with its default period, and then back to 10 s. It restarts one
// node at a time, under load on the native port and on the etcd ports of all nodes. Linearizable reads
// must keep working, and a quorum must confirm them throughout.
func TestUpgradeAndChangeOfLeasePeriodLoseNothing(t *testing.T) {
	t.Run("both-at-once", func(t *testing.T) {
		u := startUpgrade(t)
		u.roll(t, "upgrade with the short period", defaultPeriod)
		u.finish(t)
	})
	if testing.Short() {
		return
	}
	t.Run("upgrade-first", func(t *testing.T) {
		u := startUpgrade(t)
		u.roll(t, "upgrade", longPeriod)
		u.roll(t, "short period", defaultPeriod)
		u.finish(t)
	})
}

// upgrade is a cluster with the counters of its two key spaces.
type upgrade struct {
	arakoonCluster
	etcdStores     []counterStore
	nativeStore    counterStore
	etcdCounters   *ledger
	nativeCounters *ledger
	// inspect, if not nil, runs under load whenever roll has chosen a master. Its argument is the number of nodes that
	// have been restarted.
	inspect func(restarted int)
}

func startUpgrade(t *testing.T) *upgrade {
	harness.Binary(t) // Build it before the load starts.
	previous := harness.BinaryAt(t, harness.PreviousRelease)
	c := startArakoon(t, localcluster.Options{Binary: previous, Lease: longPeriod})
	return &upgrade{
		arakoonCluster: c,
		etcdStores:     etcdStores(t, c, allMembers()...),
		nativeStore:    nativeStore(t, c),
		etcdCounters:   newLedger(),
		nativeCounters: newLedger(),
	}
}

// roll restarts every node with the working tree and the given period. Calls may fail, because
// clients are connected to the node that stops. Reads through the other nodes and reads of the native
// client must not fail.
//
// After each restart, a restarted node and a node that is yet to be restarted take turns as master.
// Updates must succeed through all nodes under each, so both kinds forward to the other kind.
func (u *upgrade) roll(t *testing.T, name string, period time.Duration) {
	t.Helper()
	etcdLoad := u.etcdCounters.start(t, u.etcdStores...)
	nativeLoad := u.nativeCounters.start(t, u.nativeStore)
	restarted := 0
	serveWithMaster := func(master int) {
		u.moveMaster(t, master)
		u.waitHealthy(t)
		etcdLoad.waitProgress(t, steadyUpdates)
		nativeLoad.waitProgress(t, steadyUpdates)
		require.Equal(t, master, leaderOf(t, u), "the master changed without a fault")
		u.requireReadRule(t)
		if u.inspect != nil {
			u.inspect(restarted)
		}
	}
	const last = clusterSize - 1
	serveWithMaster(last)
	harness.SetLeasePeriod(t, u.nodes, period)
	for i := range clusterSize {
		otherNodes := u.etcdCounters.start(t, slices.Delete(slices.Clone(u.etcdStores), i, i+1)...)
		require.NoError(t, u.nodes.Stop(u.name(i)))
		u.nodes.Use(u.name(i), harness.Binary(t))
		require.NoError(t, u.Start(t.Context(), i))
		restarted++
		if i == last {
			u.waitCurrentVersion(t)
		} else {
			serveWithMaster(last)
		}
		serveWithMaster(i)
		requireNoFailedRead(t, fmt.Sprintf("%s, etcd ports other than that of %s", name, u.name(i)), otherNodes.finish())
	}
	etcdLoad.waitProgress(t, steadyUpdates)

	result := etcdLoad.finish()
	t.Logf("%s, all etcd ports: %v", name, result)
	if err := result.failures(); err != nil {
		t.Logf("%s, all etcd ports: %v", name, err)
	}
	requireNoFailedRead(t, name+", native port", nativeLoad.finish())
	u.audit(t)
}

func requireNoFailedRead(t *testing.T, name string, result loadResult) {
	t.Helper()
	t.Logf("%s: %v", name, result)
	require.Positive(t, result.reads.Acked, "%s: successful reads", name)
	require.Zero(t, result.reads.Failed, "%s: failed reads: %v", name, result.reads.Why)
}

func (u *upgrade) waitCurrentVersion(t *testing.T) {
	t.Helper()
	for i := range clusterSize {
		waitFor(t, func() error {
			if version := u.status(t, i).Version; version != core.Version {
				return fmt.Errorf("%s reports protocol version %d instead of %d", u.name(i), version, core.Version)
			}
			return nil
		})
	}
}

// requireReadRule checks the output of the working tree's "arakoon status", and that every node serves
// linearizable reads. No node may be restarting.
func (u *upgrade) requireReadRule(t *testing.T) {
	t.Helper()
	require.Contains(t, harness.Status(t, u.nodes.ConfigPath()), quorumRule)
	ctx, cancel := context.WithTimeout(t.Context(), callTimeout)
	defer cancel()
	for i, store := range u.etcdStores {
		acknowledged := u.etcdCounters.lastAcknowledged()
		value, err := store.read(ctx, acknowledged.key)
		require.NoError(t, err, "read through %s", u.name(i))
		require.GreaterOrEqual(t, value, acknowledged.acked, "read through %s", u.name(i))
	}
}

// finish checks that the short period is in effect, and moves the cluster back to the long one.
func (u *upgrade) finish(t *testing.T) {
	t.Helper()
	for range harness.Size(clusterSize, 1) {
		u.killMasterAfterFollowerRestart(t)
	}
	u.roll(t, "back to the long period", longPeriod)
	assert.Greater(t, u.status(t, leaderOf(t, u)).LeaseLeftMS, longPeriod.Milliseconds()/2, "milliseconds left of the master's lease")
	_, err := u.nodes.WaitEqual(t.Context())
	require.NoError(t, err)
}

// killMasterAfterFollowerRestart makes an election depend on the vote of a node that has just
// restarted.
func (u *upgrade) killMasterAfterFollowerRestart(t *testing.T) {
	t.Helper()
	master := leaderOf(t, u)
	followers := membersExcept(master)
	restarted := (master + 1) % clusterSize
	require.NoError(t, u.Kill(restarted))
	require.NoError(t, u.nodes.Start(u.name(restarted)))
	w := u.etcdCounters.start(t, etcdStores(t, u, followers...)...)
	time.Sleep(time.Second)
	repair := killMaster(t, u, master)
	w.waitProgress(t, 2*steadyUpdates)
	repair()
	u.waitHealthy(t)

	result := w.finish()
	t.Logf("master killed one second after the restart of a follower: %v", result)
	assert.NoError(t, result.failures())
	assert.Less(t, result.gap(), maxGapAfterRestart, "longest time without an acknowledged update")
	u.audit(t)
}

func (u *upgrade) audit(t *testing.T) {
	t.Helper()
	for _, store := range u.etcdStores {
		require.NoError(t, u.etcdCounters.audit(t.Context(), store))
	}
	require.NoError(t, u.nativeCounters.audit(t.Context(), u.nativeStore))
}
