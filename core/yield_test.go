package core

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func (c *cluster) isolate(isolated ...*host) {
	c.cut = func(from, to Seat, _ Message) bool {
		sides := 0
		for _, h := range isolated {
			if c.hosts[from] == h || c.hosts[to] == h {
				sides++
			}
		}
		return sides == 1
	}
}

func (c *cluster) yielded() (names []string) {
	for _, h := range c.hosts {
		if !h.down && h.node.Yielded() {
			names = append(names, h.name())
		}
	}
	return names
}

// survivesRestarts verifies that no stopped node uses an election to stop the running ones.
func (c *cluster) survivesRestarts() {
	c.t.Helper()
	chosen := maps.Clone(c.chosen)
	for k, h := range c.hosts {
		h.cfg.ProcessID++
		c.chosen = map[Instance]string{}
		c.restart(k)
	}
	c.chosen = chosen
	c.run(5 * testLease)
	c.update()
}

// grownAndRolledBack returns a cluster that has grown from the single voter a to three voters. Node a has then
// returned to a disk from the time when it was alone, and has elected itself while it is cut off.
func grownAndRolledBack(t *testing.T, updates int) *cluster {
	c := bootstrapped(t, "a")
	c.update()
	c.run(testLease)
	c.restart(0)
	c.elect()
	c.run(testLease)
	rollBack := c.saveDisk(0)
	c.boot("b", "a b")
	c.must(MemberOpAdd, "b", "")
	c.boot("c", "a b c")
	c.must(MemberOpAdd, "c", "")
	c.write(c.elect(), "kept", updates)
	c.hosts[0].down = true
	c.elect()
	c.run(testLease)
	c.isolate(c.hosts[0])
	c.chosen = map[Instance]string{}
	rollBack()
	c.run(5 * testLease)
	return c
}

func TestYield_AnOldDiskWithoutUpdatesStopsOnlyItself(t *testing.T) {
	for _, updates := range []int{0, 3} {
		c := grownAndRolledBack(t, updates)
		c.connectAll()
		c.run(2 * testLease)
		require.Equal(t, []string{"a"}, c.yielded())
		c.cut = func(from, _ Seat, m Message) bool {
			require.NotZero(t, from, "a node that has yielded has sent %v", m.Kind())
			return false
		}
		c.chosen = map[Instance]string{}
		c.survivesRestarts()
		require.Equal(t, []string{"a"}, c.yielded())
	}
}

func TestYield_AnOldDiskWithAnUpdateStillStopsEveryNode(t *testing.T) {
	c := grownAndRolledBack(t, 3)
	c.write(c.hosts[0], "new", 1)
	c.connectAll()
	c.run(2 * testLease)
	require.Equal(t, []string{"a", "b", "c"}, c.stopped())
}

func TestYield_AMajorityWithoutUpdatesYieldsToTheNodeThatHasThem(t *testing.T) {
	c := rolledBack(t, 1)
	c.run(5 * time.Second)
	c.connectAll()
	c.run(3 * testLease)
	require.Equal(t, []string{"n0", "n1"}, c.yielded())
	require.False(t, c.hosts[2].node.Obsolete())
}

// The master has acknowledged an update and failed, so the update's only other copy is not known to be chosen.
func TestYield_AnAcceptedUpdateCounts(t *testing.T) {
	c := rolledBack(t, 1)
	c.run(5 * time.Second)
	m := c.elect()
	chosen := m.node.nextInstance()
	c.propose(m, "acknowledged")
	c.until("the update", testLease, func() bool { return m.node.Commit() >= chosen })
	m.down = true
	c.wires = nil
	c.connectAll()
	c.run(3 * testLease)
	require.Empty(t, c.yielded())
	require.Len(t, c.stopped(), 2)
}

func TestYield_ARemovedNodeStopsEvenIfItHasTheBetterClaim(t *testing.T) {
	own := Restored{HardState: HardState{Promised: b1, Commit: 1}, Setting: EncodeSetting(nil, Setting{}.withBarrier(1, 7, 0))}
	for quiet, mark := range map[Instance]MemberID{0: conflictID, 1: yieldedID} {
		own.Quiet = quiet
		s := newSolo(t, own)
		env := s.withBranch(1, branchOf([]uint32{8, 0}), &Removal{Commit: 2})
		env.QuietFrom = 1
		s.step(Deliver{env})
		require.Equal(t, mark, s.n.acceptor.voidID)
	}
}

func TestBranch_ThePartingIsKnownOnlyAfterACommonBarrier(t *testing.T) {
	a, b := branchOf([]uint32{1, 2, 3, 4}), branchOf([]uint32{1, 2, 8, 9})
	for kept, known := range map[int]bool{4: true, 3: true, 2: false, 1: false} {
		short := Branch{Commit: b.Commit, Lineage: b.Lineage.newest(kept)}
		_, got := a.partedAt(short)
		require.Equal(t, known, got, "%d barriers", kept)
	}
}

func TestYield_AMistakenRecoveryStopsOnlyItself(t *testing.T) {
	for _, alone := range []bool{false, true} {
		c := bootstrapped(t, "a b c")
		mistaken := c.elect()
		c.isolate(mistaken)
		c.recoverOn(mistaken, Recovery{Alone: alone})
		c.run(3 * testLease)
		c.connectAll()
		c.run(2 * testLease)
		require.Equal(t, []string{mistaken.name()}, c.yielded())
		c.survivesRestarts()
	}
}

func TestYield_AMemberThatAMistakenRecoveryHasFencedStopsNoOther(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	f := c.followers()
	c.isolate(f[0], f[1])
	c.recoverOn(f[0], Recovery{})
	c.run(3 * testLease)
	require.True(t, f[1].node.Obsolete())
	c.connectAll()
	c.run(2 * testLease)
	require.Equal(t, []string{f[0].name()}, c.yielded())
	c.survivesRestarts()
}

func TestYield_AFenceSpreadsOnceTheSuccessorHasAnUpdate(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	f := c.followers()
	c.isolate(f[0], f[1])
	c.recoverOn(f[0], Recovery{Alone: true})
	c.run(3 * testLease)
	c.write(f[0], "new", 1)
	c.run(testLease)
	c.isolate(f[0])
	c.run(2 * testLease)
	require.True(t, f[2].node.Obsolete())
}

func TestYield_AMasterThatHasLostItsVotersDoesNotStopTheRecovery(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old, f := c.elect(), c.followers()
	f[1].down = true
	c.run(10 * c.latency)
	c.recoverOn(f[0], Recovery{})
	c.run(3 * testLease)
	require.Empty(t, c.yielded())
	require.True(t, old.node.Obsolete())
}

func TestYield_UpdatesThatARecoveryHasKeptFenceAMajorityThatHasLostThem(t *testing.T) {
	for _, written := range []int{0, 20} {
		c := rolledBack(t, 5)
		c.recoverOn(c.hosts[2], Recovery{})
		c.run(5 * time.Second)
		c.write(c.elect(), "new", written)
		c.connectAll()
		c.run(2 * testLease)
		require.Empty(t, c.yielded())
		require.True(t, c.hosts[0].node.Obsolete() && c.hosts[1].node.Obsolete())
	}
}

func TestYield_ARecoveryFencesTheMasterOfAFormingCluster(t *testing.T) {
	c := forming(t, "a b c")
	c.run(testLease)
	founder := c.hosts[0]
	require.Equal(t, RoleMaster, founder.node.Role())
	c.recoverOn(c.hosts[1], Recovery{})
	c.run(3 * testLease)
	require.True(t, founder.node.Obsolete())
	require.Empty(t, c.yielded())
}

func TestYield_AProbeThatRepeatsAnAbridgedEnvelopeStopsNoNode(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 1}, Setting: EncodeSetting(nil, Setting{}.withBarrier(1, 7, 0))})
	env := s.withBranch(1, branchOf([]uint32{8, 0}), &Probe{})
	env.Version = Version
	env.QuietFrom = 0
	s.step(Deliver{env})
	require.False(t, s.n.Obsolete())
}
