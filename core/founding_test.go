package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFounding_TheSurvivorCountsOnlyIfItWasAVoter(t *testing.T) {
	for _, test := range []struct {
		voters           string
		asVoter, asOther uint8
	}{{"a", 0, 1}, {"a b", 1, 2}, {"a b c", 1, 2}, {"a b c d", 2, 3}, {"a b c d e", 2, 3}} {
		r := Recovery{Genesis: soloGenesis(), Through: 1, Start: 1, Cluster: Incarnation{200}}
		for _, s := range seatsOf(test.voters) {
			r.Voters = append(r.Voters, Member{Name: s.Name})
		}
		for survivor, want := range map[string]uint8{"a": test.asVoter, "learner": test.asOther} {
			r.Survivor = Member{Name: survivor, Incarnation: Incarnation{5}}
			g, _, err := r.Found()
			require.NoError(t, err)
			require.Equal(t, want, g.Awaited, "%s of %s", survivor, test.voters)
		}
	}
}

func TestFounding_NoMasterIsElectedUntilAMajorityHasJoined(t *testing.T) {
	for _, list := range []string{"a b", "a b c", "a b c d", "a b c d e", "a@east b@west c@north"} {
		c := bootstrapped(t, list)
		survivor := c.hosts[0]
		c.stopAll()
		c.recoverOn(survivor, Recovery{})
		for k := range len(c.hosts) / 2 {
			c.run(5 * testLease)
			require.Nil(t, c.master(), list)
			absent, needed := survivor.node.AwaitedVoters()
			require.Len(t, absent, len(c.hosts)-1-k)
			require.Equal(t, len(c.hosts)/2-k, needed)
			c.newDisk(c.hosts[k+1])
		}
		c.until("a master", 2*testLease, func() bool { return survivor.node.Role() == RoleMaster })
	}
}

// forming returns a recovered cluster whose survivor leads, while all other nodes have joined and receive no data.
func forming(t *testing.T, list string) *cluster {
	c := bootstrapped(t, list)
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{})
	c.withholdData(c.hosts[1:]...)
	for _, h := range c.hosts[1:] {
		c.newDisk(h)
	}
	c.until("a master", 3*testLease, func() bool { return c.hosts[0].node.Role() == RoleMaster })
	return c
}

func (c *cluster) withholdData(from ...*host) {
	c.cut = func(_, to Seat, m Message) bool { return m.Kind() == KindEntries && slices.Contains(from, c.hosts[to]) }
}

func TestFounding_TheSurvivorServesNoClientUntilAMajorityVotes(t *testing.T) {
	c := forming(t, "a b c")
	for range 2 {
		c.run(20 * testLease)
		n := c.hosts[0].node
		require.Equal(t, RoleMaster, n.Role())
		require.Zero(t, n.LeaseEnd())
		require.Zero(t, n.FreeSlots())
		require.Zero(t, n.ProgressUntil())
		require.False(t, n.AcceptsRequests())
		absent, needed := n.MissingVotes()
		require.Equal(t, []string{"b", "c"}, absent)
		require.Equal(t, 1, needed)
		c.restart(0)
	}
	c.hosts[2].down = true
	c.connectAll()
	c.update()
	require.Equal(t, []string{"a", "b"}, namesOf(c.elect().node.Membership().Voters))
}

func TestFounding_ServiceWaitsForACopyOnlyWhileItAdvances(t *testing.T) {
	c := forming(t, "a b c")
	slow := c.hosts[2]
	c.withholdData(slow)
	report := func(imported uint64) {
		env := slow.node.Address(slow.node.SeatOf("a"), &Report{})
		env.Imported = imported
		c.send(slow, env)
		c.run(testLease)
	}
	for k := range uint64(30) {
		report(k + 1)
		require.Nil(t, c.master())
	}
	require.True(t, c.hosts[1].node.Voter())
	for k := range uint64(maxApplyLag + 1) {
		report(k + 1) // the copy has started again
	}
	require.NotNil(t, c.master())
}

func TestFounding_TheWaitNeverReturns(t *testing.T) {
	c := forming(t, "a b c")
	c.step(c.hosts[0], ServeAlone{})
	c.update()
	c.restart(0)
	c.update()
}

func TestFounding_AnUpdateNeedsAMajorityOfTheIntendedVoters(t *testing.T) {
	c := forming(t, "a b c d e")
	c.hosts[3].down = true
	c.hosts[4].down = true
	c.connectAll()
	c.until("the service", 20*testLease, func() bool { return c.master() != nil })
	c.update()

	m, third := c.elect(), c.followers()[0]
	third.down = true
	chosen := m.node.Commit()
	c.propose(m, "x")
	c.run(5 * testLease)
	require.Equal(t, chosen, m.node.Commit())

	for _, h := range []*host{third, c.hosts[3], c.hosts[4]} {
		c.start(h)
	}
	c.until("all votes", 30*testLease, func() bool { return !slices.ContainsFunc(c.hosts, func(h *host) bool { return !h.node.votes() }) })
}

func TestFounding_AVoterThatWasAddedInItsAbsenceIsStillContacted(t *testing.T) {
	c := forming(t, "a b c d")
	absent := c.hosts[3]
	absent.down = true
	c.connectAll()
	c.until("the service", 20*testLease, func() bool { return c.master() != nil })
	require.NotNil(t, c.master().node.members.Voter("d"))

	// Like the founder of an earlier cluster, the node only responds.
	c.cut = func(from, _ Seat, m Message) bool { return c.hosts[from] == absent && m.Kind() == KindProbe }
	c.newDisk(absent)
	c.until("its vote", 30*testLease, func() bool { return absent.node.votes() })
}

func TestFounding_ALostDatacentreDoesNotBlockTheService(t *testing.T) {
	c := forming(t, "a@x b@x c@x d@y e@y")
	c.hosts[3].down = true
	c.hosts[4].down = true
	c.connectAll()
	c.until("the service", 20*testLease, func() bool { return c.master() != nil })
	c.update()
}

func TestFounding_ALostSurvivorCannotServeWhenItReturns(t *testing.T) {
	c := bootstrapped(t, "a b c")
	backup := c.image(c.hosts[1])
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{})
	c.withholdData(c.hosts...)
	c.newDisk(c.hosts[2])
	c.until("a master", 3*testLease, func() bool { return c.hosts[0].node.Role() == RoleMaster })
	c.run(testLease)
	c.stopAll()
	c.connectAll()
	c.hosts[1].cfg.ClusterIncarnation = ""
	backup()
	c.recoverOn(c.hosts[1], Recovery{})
	c.hosts[2].cfg.ClusterIncarnation = ""
	c.newDisk(c.hosts[2])
	serving := c.elect()
	c.start(c.hosts[0])
	c.run(3 * testLease)
	require.Equal(t, []string{"a"}, c.yielded())
	require.Same(t, serving, c.master())
}

func TestFounding_TheOverrideLastsOnceTheNodeHasBeenMaster(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{})
	c.run(testLease)
	c.step(c.hosts[0], ServeAlone{})
	c.until("a master", testLease/2, func() bool { return c.master() != nil })
	c.run(c.sync)
	c.restart(0)
	c.update()
}

// recoveredTwice returns a cluster of three whose first two nodes were recovered with the given options, and
// have run for a while without reaching each other.
func recoveredTwice(t *testing.T, first, second Recovery) *cluster {
	c := bootstrapped(t, "a b c")
	c.stopAll()
	c.cut = func(Seat, Seat, Message) bool { return true }
	c.recoverOn(c.hosts[0], first)
	c.recoverOn(c.hosts[1], second)
	c.run(3 * testLease)
	c.connectAll()
	return c
}

func TestFounding_OfTwoSiblingsOnlyOneWithoutUpdatesYields(t *testing.T) {
	alone := Recovery{Alone: true}
	for name, test := range map[string]struct {
		a, b             Recovery
		writers          []int
		stopped, yielded []string
	}{
		"both wait":         {},
		"one serves":        {a: alone, yielded: []string{"b"}},
		"one has updates":   {a: alone, b: alone, writers: []int{1}, yielded: []string{"a"}},
		"both have some":    {a: alone, b: alone, writers: []int{0, 1}, stopped: []string{"a", "b"}},
		"one has kept more": {a: alone, b: Recovery{Alone: true, Skipped: []Instance{1}}, writers: []int{1}, stopped: []string{"a", "b"}},
	} {
		c := recoveredTwice(t, test.a, test.b)
		c.isolate(c.hosts[0])
		for _, k := range test.writers {
			c.write(c.hosts[k], "x", 1)
		}
		messages := 0
		c.cut = func(Seat, Seat, Message) bool { messages++; return false }
		c.run(3 * testLease)
		require.Equal(t, test.stopped, c.stopped(), name)
		require.Equal(t, test.yielded, c.yielded(), name)
		require.Less(t, messages, 500, "two nodes must not respond to each other's responses")
	}
}

func TestFounding_TheFirstOfTwoWaitingSiblingsToGetAMajorityStopsTheOther(t *testing.T) {
	c := recoveredTwice(t, Recovery{}, Recovery{})
	c.newDisk(c.hosts[2])
	c.run(10 * testLease)
	require.Len(t, c.yielded(), 1)
	c.update()
}

func TestFounding_TheFormerVotersCannotJoinTheSiblingThatHasKeptLess(t *testing.T) {
	for _, behind := range []int{0, 1} {
		c := bootstrapped(t, "a b c")
		c.isolate(c.hosts[behind])
		c.run(5 * testLease)
		c.update()
		c.run(testLease)
		c.stopAll()
		c.recoverOn(c.hosts[0], Recovery{})
		c.recoverOn(c.hosts[1], Recovery{})
		c.connectAll()
		c.run(testLease)
		require.Equal(t, []string{c.hosts[behind].name()}, c.yielded())

		c.newDisk(c.hosts[2])
		c.run(10 * testLease)
		require.Equal(t, c.hosts[1-behind].node.Cluster(), c.hosts[2].node.Cluster())
		c.update()
	}
}

func TestFounding_ATieWithoutUpdatesSendsNoNotice(t *testing.T) {
	c := recoveredTwice(t, Recovery{Alone: true}, Recovery{Alone: true})
	c.cut = func(from, _ Seat, m Message) bool { return from == 0 && m.Kind() == KindIdentity }
	c.run(3 * testLease)
	c.connectAll()
	c.run(3 * testLease)
	require.Equal(t, []string{"a"}, c.yielded())
	c.update()
}

// siblingsWithUpdates is like recoveredTwice for two clusters that have each acknowledged an update.
func siblingsWithUpdates(t *testing.T) *cluster {
	c := recoveredTwice(t, Recovery{Alone: true}, Recovery{Alone: true})
	c.isolate(c.hosts[0])
	c.write(c.hosts[0], "a", 1)
	c.write(c.hosts[1], "b", 1)
	c.connectAll()
	return c
}

func TestFounding_BothSiblingsStopEvenIfTheFirstResponsesAreLost(t *testing.T) {
	c := siblingsWithUpdates(t)
	c.cut = func(from, _ Seat, m Message) bool { return from == 0 && m.Kind() == KindIdentity }
	c.run(3 * testLease)
	require.Equal(t, []string{"a"}, c.stopped())
	c.connectAll()
	c.run(testLease)
	require.Equal(t, []string{"a", "b"}, c.stopped())
}

func TestFounding_AStoppedSiblingDoesNotStopTheNextRecovery(t *testing.T) {
	c := siblingsWithUpdates(t)
	c.run(3 * testLease)
	c.recoverOn(c.hosts[0], Recovery{Alone: true})
	c.run(3 * testLease)
	c.restart(1)
	c.run(3 * testLease)
	require.Equal(t, []string{"b"}, c.stopped())
	c.update()
}

func TestFounding_ASiblingStopsEvenIfTheOtherClusterHasRemovedItsNode(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{})
	c.newDisk(c.hosts[2])
	c.run(10 * testLease)
	c.must(MemberOpRemove, "b", "")
	c.recoverOn(c.hosts[1], Recovery{Alone: true})
	c.run(3 * testLease)
	require.Equal(t, []string{"b"}, c.yielded())
	c.update()
}
