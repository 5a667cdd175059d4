package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// wipedFirstMember returns a cluster that was grown from node a, which has just started with an empty disk and knows
// nothing of its peers.
func wipedFirstMember(t *testing.T) (c *cluster, a *host) {
	c = bootstrapped(t, "a")
	for _, name := range []string{"b", "c"} {
		c.boot(name, "a b c")
		c.must(MemberOpAdd, name, "")
	}
	a = c.hosts[0]
	a.cfg.ListenFirst = testLease
	a.cfg.NewCluster[1]++
	c.cut = func(from, to Seat, _ Message) bool {
		return to == 0 && a.node.SeatOf(c.hosts[from].name()) == NoSeat || a.node.FoundedAlone() && (from == 0 || to == 0)
	}
	c.recovered[a.cfg.NewCluster] = map[Instance]string{}
	c.newDisk(a)
	return c, a
}

var callOfB = Called{Name: "b", Address: "at b", Listed: "at a", HasMaster: true}

func TestSolitary_AWipedNodeRejoinsThroughItsCaller(t *testing.T) {
	c, a := wipedFirstMember(t)
	c.run(testLease / 2)
	for _, name := range []string{"b", "c"} {
		c.step(a, Called{Name: name, Address: "at " + name, Listed: "at a"})
	}
	require.Equal(t, "at b", a.node.Peers()[1].Address)
	c.votesAs(a, 4)
	require.Equal(t, c.hosts[1].node.Cluster(), a.node.Cluster())
}

func TestSolitary_ADoubtfulCallerDelaysTheBootstrapOnlyWhileItCalls(t *testing.T) {
	for _, call := range []Called{{Name: "b", OtherClusterID: true}, {Name: "b", Listed: "elsewhere"}} {
		c, a := wipedFirstMember(t)
		for range 10 {
			c.step(a, call)
			c.run(callMemory / 2)
		}
		require.Nil(t, a.node.Genesis())
		require.Len(t, a.node.Peers(), 1)
		c.run(callMemory)
		require.True(t, a.node.FoundedAlone())
	}
}

func TestSolitary_TheReportedCallerChangesOnlyWhenItStopsCalling(t *testing.T) {
	c, a := wipedFirstMember(t)
	callerAfter := func(names ...string) string {
		for _, name := range names {
			c.step(a, Called{Name: name, OtherClusterID: true})
			c.run(callMemory / 3)
		}
		_, caller := a.node.Listening()
		return caller
	}
	require.Equal(t, "b", callerAfter("b", "c", "b", "c", "b", "c"))
	require.Equal(t, "c", callerAfter("c", "c"))
}

func TestSolitary_ServeAloneOverridesTheRefusalForGood(t *testing.T) {
	c, a := wipedFirstMember(t)
	c.step(a, Called{Name: "b", OtherClusterID: true})
	c.step(a, ServeAlone{})
	c.run(testLease / 2)
	c.step(a, callOfB)
	require.Equal(t, RoleMaster, a.node.Role())
}

func TestSolitary_ALateCallStopsTheNodeOnlyIfThereIsNoDoubt(t *testing.T) {
	c, a := wipedFirstMember(t)
	c.run(3 * testLease)
	for _, call := range []Called{
		{Name: "b", OtherClusterID: true},
		{Name: "b", HasMaster: true},
		{Name: "b", Listed: "at a"},
		{Name: "b", Listed: "elsewhere", HasMaster: true},
		{Name: "b", Listed: "at a", HasMaster: true, KnowsDisk: true},
	} {
		c.step(a, call)
		require.Equal(t, RoleMaster, a.node.Role(), "%+v", call)
	}

	c.step(a, callOfB)
	a.durable.Solitude = a.node.Solitude()
	for range 2 {
		c.run(3 * testLease)
		require.True(t, a.node.StoppedByCall())
		require.Equal(t, RoleFollower, a.node.Role())
		c.start(a)
	}

	c.cut = func(from, to Seat, _ Message) bool { return from == 0 || to == 0 }
	c.step(a, ServeAlone{})
	c.run(3 * testLease)
	c.step(a, callOfB)
	require.Equal(t, RoleMaster, a.node.Role())
}

func TestSolitary_ACallStopsNoGrownShrunkOrRecoveredCluster(t *testing.T) {
	c := bootstrapped(t, "a")
	a := c.hosts[0]
	requireServes := func() {
		t.Helper()
		c.step(a, Called{Name: "x", Listed: "at a", HasMaster: true})
		require.False(t, a.node.StoppedByCall())
		c.update()
	}
	b := c.boot("b", "a b")
	c.must(MemberOpAddLearner, "b", "")
	requireServes()
	c.must(MemberOpPromote, "b", "")
	requireServes()
	c.must(MemberOpRemove, "b", "")
	b.down = true
	requireServes()

	c = bootstrapped(t, "a")
	a = c.hosts[0]
	c.recoverOn(a, Recovery{})
	c.update()
	requireServes()
}

func TestRelocation_ANodeWhoseNewAddressWasRecordedWhileItWasDownReachesItsCaller(t *testing.T) {
	c := bootstrapped(t, "a")
	c.boot("b", "a b")
	c.must(MemberOpAdd, "b", "")
	a := c.restartAt(c.hosts[0], "new a")
	b := a.node.SeatOf("b")
	c.step(a, Called{Name: "b", Address: "at b", Listed: "at a", KnowsDisk: true})
	require.True(t, a.node.Peers()[b].FileOnly, "the original of a copy")
	c.step(a, Called{Name: "b", Address: "at b", Listed: "new a", KnowsDisk: true})
	require.False(t, a.node.Peers()[b].FileOnly)
	require.Equal(t, "at b", a.node.Peers()[b].Address)
}
