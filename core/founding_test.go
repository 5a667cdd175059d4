package core

import (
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
		c.until("a master", 2*testLease, func() bool { return c.master() != nil })
	}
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

func TestFounding_ASiblingStopsANodeOnlyIfItHasHadAMaster(t *testing.T) {
	alone := Recovery{Alone: true}
	for _, test := range []struct {
		a, b    Recovery
		stopped []string
	}{{a: alone, b: alone, stopped: []string{"a", "b"}}, {a: alone, stopped: []string{"b"}}, {}} {
		c := recoveredTwice(t, test.a, test.b)
		messages := 0
		c.cut = func(Seat, Seat, Message) bool { messages++; return false }
		c.run(3 * testLease)
		require.Equal(t, test.stopped, c.stopped())
		require.Less(t, messages, 500, "two nodes must not respond to each other's responses")
	}
}

func TestFounding_TheFirstOfTwoWaitingSiblingsToGetAMajorityStopsTheOther(t *testing.T) {
	c := recoveredTwice(t, Recovery{}, Recovery{})
	c.newDisk(c.hosts[2])
	c.run(10 * testLease)
	require.Len(t, c.stopped(), 1)
	c.update()
}

func TestFounding_BothSiblingsStopEvenIfTheFirstResponsesAreLost(t *testing.T) {
	c := recoveredTwice(t, Recovery{Alone: true}, Recovery{Alone: true})
	c.cut = func(from, _ Seat, m Message) bool { return from == 0 && m.Kind() == KindIdentity }
	c.run(3 * testLease)
	require.Equal(t, []string{"a"}, c.stopped())
	c.connectAll()
	c.run(testLease)
	require.Equal(t, []string{"a", "b"}, c.stopped())
}

func TestFounding_AStoppedSiblingDoesNotStopTheNextRecovery(t *testing.T) {
	c := recoveredTwice(t, Recovery{Alone: true}, Recovery{Alone: true})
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
	require.Equal(t, []string{"b"}, c.stopped())
	c.update()
}
