package replica

import (
	"path"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

func newExplicitBench(t *testing.T) *bench {
	return newBench(t, 3, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.Core.ExplicitBootstrap = true }
	})
}

// startMarked restarts a node with the marker in its log directory.
func (b *bench) startMarked(k int) {
	b.kill(k)
	f, err := b.disks[k].Create(path.Join("tlog", NewClusterMarker))
	require.NoError(b.t, err)
	require.NoError(b.t, f.Close())
	require.NoError(b.t, b.disks[k].SyncDir("tlog"))
	b.open(k)
}

func (b *bench) marked(k int) bool {
	marked, err := findMarker(b.disks[k], "tlog")
	require.NoError(b.t, err)
	return marked
}

func (b *bench) requireNoCluster() {
	b.t.Helper()
	for range 3000 {
		b.iterate()
	}
	for _, r := range b.nodes {
		require.True(b.t, r.node.Cluster().IsZero())
	}
}

func TestBootstrap_NeedsThePermissionOfEveryVoter(t *testing.T) {
	for last := range 3 {
		b := newExplicitBench(t)
		for k := range 3 {
			if k != last {
				b.startMarked(k)
			}
		}
		b.requireNoCluster()
		require.Equal(t, WaitBootstrapPermission, b.status(last).Wait.Reason)
		b.nodes[last].AllowBootstrap(b.now, "first")
		b.elect()
		require.NoError(t, b.responses["first"].Err)

		b.nodes[last].AllowBootstrap(b.now, "again")
		b.iterate()
		require.ErrorContains(t, b.responses["again"].Err, "existing cluster")
	}
}

// All nodes crash after each possible number of steps. The bootstrap must complete, and must use up
// the markers.
func TestBootstrap_ConsumesTheMarkersDespiteACrash(t *testing.T) {
	for steps := range 12 {
		b := newExplicitBench(t)
		for k := range 3 {
			b.startMarked(k)
		}
		for range steps {
			b.iterate()
		}
		b.mail = nil
		for k := range 3 {
			b.kill(k)
			b.open(k)
		}
		require.NoError(t, b.submit(b.elect(), "update").Err)
		for k := range 3 {
			b.kill(k)
		}
		require.False(t, slices.ContainsFunc([]int{0, 1, 2}, b.marked), "after a crash at step %d", steps)
	}
}

// frozenNames is a disk on which no file can be removed or renamed.
type frozenNames struct{ disk.Disk }

func (frozenNames) Remove(string) error         { return disk.ErrIO }
func (frozenNames) Rename(string, string) error { return disk.ErrIO }

func TestBootstrap_AMarkerThatCannotBeRemovedIsReported(t *testing.T) {
	b := newExplicitBench(t)
	for k := range 3 {
		b.startMarked(k)
	}
	b.nodes[0].disk = frozenNames{b.disks[0]}
	b.elect()
	b.pass(3 * time.Second)
	require.Contains(t, b.status(0).MaintenanceError, NewClusterMarker)

	b.nodes[0].disk = b.disks[0]
	b.pass(3 * time.Second)
	require.Empty(t, b.status(0).MaintenanceError)
	require.False(t, b.marked(0))
}

func TestBootstrap_EmptyNodeJoinsWithoutPermission(t *testing.T) {
	b := newExplicitBench(t)
	for k := range 3 {
		b.startMarked(k)
	}
	wiped := (b.elect() + 1) % 3
	b.kill(wiped)
	b.disks[wiped] = simdisk.NewMem(0)
	b.open(wiped)
	b.until("the node has joined", func() bool { return !b.nodes[wiped].node.Cluster().IsZero() })
}

func TestBootstrap_AnEmptyNodeReportsAnOldClusterUntilItJoinsAnother(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	wiped := (m + 1) % 3
	b.kill(wiped)
	b.disks[wiped] = simdisk.NewMem(0)
	b.open(wiped)
	old := *b.nodes[m].node.Genesis()
	old.Version = 0
	old.Cluster = core.Incarnation{0xcc}
	b.nodes[wiped].Deliver(b.now, core.Envelope{From: core.Seat(m), To: core.Seat(wiped), Cluster: old.Cluster,
		FromInc: core.Incarnation{0xdd}, ToInc: b.status(wiped).Incarnation, Version: core.Version,
		Msg: &core.Identity{Genesis: &old}})
	require.Equal(t, WaitOldCluster, b.status(wiped).Wait.Reason)

	b.until("the node has joined", func() bool { return !b.status(wiped).Cluster.IsZero() })
	require.NotEqual(t, WaitOldCluster, b.status(wiped).Wait.Reason)
}

func TestCalled_TheStopAndItsOverrideSurviveARestart(t *testing.T) {
	b := newBench(t, 1, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.Core.Seats[0].Address = "here" }
	})
	restart := func() {
		for range 1000 {
			b.iterate()
		}
		b.kill(0)
		b.open(0)
	}
	b.elect()
	b.nodes[0].Called(b.now, core.Called{Name: "b", KnowsDisk: true, Listed: "here", HasMaster: true})
	require.Empty(t, b.status(0).Incidents)

	call := core.Called{Name: "b", Listed: "here", HasMaster: true}
	b.nodes[0].Called(b.now, call)
	for range 2 {
		require.Equal(t, WaitStoppedByCall, b.status(0).Wait.Reason)
		require.Len(t, b.status(0).Incidents, 1)
		require.False(t, b.nodes[0].readable())
		restart()
	}

	b.nodes[0].ServeAlone(b.now, "override")
	restart()
	require.NoError(t, b.responses["override"].Err)
	b.nodes[0].Called(b.now, call)
	b.elect()
}
