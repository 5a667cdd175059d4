package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// withEtcdRules makes all hosts admit disks by their address.
func (c *cluster) withEtcdRules() *cluster {
	for _, h := range c.hosts {
		h.cfg.JoinByAddress = true
		c.start(h)
	}
	c.update()
	return c
}

// restartAt restarts h so that it advertises the given address.
func (c *cluster) restartAt(h *host, address string) *host {
	h.cfg.Seats = slices.Clone(h.cfg.Seats)
	h.cfg.Seats[h.cfg.Self].Address = address
	h.cfg.ProcessID++
	c.start(h)
	return h
}

// retire takes a host off the network, so that messages for its name reach another one.
func (c *cluster) retire(h *host) (restart func()) {
	seats := h.cfg.Seats
	h.down = true
	h.cfg.Seats = slices.Clone(seats)
	h.cfg.Seats[h.cfg.Self].Name = "retired"
	return func() {
		h.cfg.Seats = seats
		h.cfg.ProcessID++
		c.start(h)
	}
}

func (c *cluster) addressOf(name string) string {
	return c.elect().node.Membership().Find(name).Address
}

func TestPlaces_AnEmptyDiskJoinsOnlyAtTheAddressOfItsMember(t *testing.T) {
	c := bootstrapped(t, "a b c").withEtcdRules()
	h := c.followers()[0]
	c.newDisk(h)
	c.restartAt(h, "elsewhere")
	c.run(8 * testLease)
	require.Nil(t, h.node.Genesis())
	require.True(t, h.node.Misplaced())
	require.False(t, h.node.WasRemoved())

	c.restartAt(h, "at "+h.name())
	c.votesAs(h, 4)
	require.False(t, h.node.Misplaced())
}

func TestPlaces_AConfiguredNodeThatIsNoMemberGetsNothing(t *testing.T) {
	c := bootstrapped(t, "a b c")
	for _, h := range c.hosts {
		c.restartWith(h, "a b c d")
	}
	d := c.withEtcdRules().boot("d", "a b c d")
	c.run(8 * testLease)
	require.Nil(t, d.node.Genesis())
}

func TestPlaces_ADiskThatAnOutdatedPeerHasLetInGetsNoFurther(t *testing.T) {
	c := bootstrapped(t, "a b c d e").withEtcdRules()
	master := c.elect()
	outdated := c.followers()[0]
	lost := c.followers()[1]
	c.cut = func(from, to Seat, _ Message) bool { return c.hosts[to] == outdated && c.hosts[from] != lost }
	lost.down = true
	c.callSucceeds(master, moveRequest(c.listedID(lost.name()), "elsewhere"))
	c.newDisk(lost)
	c.until("the genesis", 5*testLease, func() bool { return lost.node.Genesis() != nil })
	c.connectAll()
	c.run(8 * testLease)
	require.Less(t, lost.node.Commit(), master.node.Membership().Instance)
	require.True(t, lost.node.Misplaced())
}

func TestPlaces_ABootstrapCountsOnlyTheVoterAtTheConfiguredAddress(t *testing.T) {
	c := newClusterOf(t, RuleMajority, nil)
	a := c.boot("a", "a b")
	a.cfg.JoinByAddress = true
	c.start(a)
	b := c.restartAt(c.boot("b", "a b"), "elsewhere")
	c.run(3 * testLease)
	require.Nil(t, a.node.Genesis())
	c.restartAt(b, "at b")
	c.update()
}

func TestPlaces_ARecoveredClusterAlsoAcceptsTheConfiguredAddress(t *testing.T) {
	c := bootstrapped(t, "a b c").withEtcdRules()
	c.stopAll()
	a := c.hosts[0]
	a.cfg.Seats = slices.Clone(a.cfg.Seats)
	a.cfg.Seats[1].Address = "new b"
	c.recoverOn(a, Recovery{})
	c.newDisk(c.hosts[1])
	c.votesAs(c.restartAt(c.hosts[1], "new b"), 5)
	require.Equal(t, "new b", c.addressOf("b"))
}

func TestPlaces_ALearnerWithItsDataCanMove(t *testing.T) {
	c := bootstrapped(t, "a").withEtcdRules()
	c.callSucceeds(c.elect(), reservationOf(7, "b", false))
	b := c.boot("b", "a b")
	c.run(3 * testLease)
	c.restartAt(b, "elsewhere")
	c.run(3 * testLease)
	require.Equal(t, "elsewhere", c.addressOf("b"))
}

// replaceMember removes h, and adds its name again with a new machine, which it returns.
func (c *cluster) replaceMember(h *host, voter bool) *host {
	name := c.hosts[0].node.NameOf(Seat(slices.Index(c.hosts, h)))
	c.callSucceeds(c.elect(), listedRequest(MemberOpRemove, c.listedID(name)))
	c.callSucceeds(c.elect(), reservationOf(uint64(1000+len(c.hosts)), name, voter))
	successor := c.boot(name, "a b c")
	c.run(8 * testLease)
	return successor
}

func TestPlaces_ARemovedDiskNeverReturnsByItself(t *testing.T) {
	for _, etcdRules := range []bool{false, true} {
		t.Run(fmt.Sprint("etcd's rules ", etcdRules), func(t *testing.T) {
			c := bootstrapped(t, "a b c")
			if etcdRules {
				c.withEtcdRules()
			}
			old := c.followers()[0]
			restart := c.retire(old)
			successor := c.replaceMember(old, true)
			require.True(t, successor.node.Voter())
			for k := range maxRetired + 1 { // the cluster forgets the name and the disk
				learner := c.boot(fmt.Sprint("l", k), fmt.Sprint("a b c l", k))
				c.callSucceeds(c.elect(), reservationOf(uint64(1+k), learner.name(), false))
				c.run(testLease)
				c.must(MemberOpRemove, learner.name(), "")
				learner.down = true
			}
			require.NotContains(t, c.elect().node.Membership().Retired, old.cfg.Incarnation)

			c.retire(successor)
			restart()
			c.requireCutOff(old)
			require.True(t, old.node.RemovedForGood())

			promotion := memberRequestOf(MemberOpPromote, old.name(), "")
			if etcdRules {
				c.refuses(promotion, ObstacleAlreadyVoter)
				return
			}
			c.must(MemberOpPromote, old.name(), "")
			require.True(t, old.node.Voter())
		})
	}
}

func TestPlaces_ThePromotionOfASuccessorDoesNotBringBackTheRemovedDisk(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.followers()[0]
	restart := c.retire(old)
	successor := c.replaceMember(old, false)
	restart()
	c.run(2 * testLease)
	c.delays = func(env *Envelope) []time.Duration {
		if c.hosts[env.From] == successor && env.Msg.Kind() == KindHeartbeatReply {
			return []time.Duration{testLease / 4} // the next master serves requests before this voter responds
		}
		return []time.Duration{c.latency}
	}
	c.must(MemberOpPromote, successor.name(), "")
	require.False(t, c.elect().node.members.records(old.name(), old.cfg.Incarnation))
}

func TestPlaces_ThePromotionOfARemovedDiskCompletesAReplacement(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f := c.followers()
	old := f[0]
	restart := c.retire(old)
	successor := c.replaceMember(old, false)
	successor.down = true
	c.run(2 * testLease)
	c.requestMembers(memberRequestOf(MemberOpReplace, successor.name(), f[1].name()), nil)
	restart()
	c.run(2 * testLease)
	c.must(MemberOpPromote, old.name(), "")
	require.True(t, old.node.Voter())
	require.Nil(t, c.elect().node.Membership().Find(f[1].name()))
}

func TestPlaces_ADelayedReportOfARemovedDiskDoesNotDisplaceItsSuccessor(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.followers()[0]
	c.retire(old)
	successor := c.replaceMember(old, false)
	successor.down = true
	m := c.elect()
	c.step(m, Deliver{Envelope{From: m.node.SeatOf(successor.name()), To: m.cfg.Self, Cluster: m.node.Cluster(),
		FromInc: old.cfg.Incarnation, ToInc: m.cfg.Incarnation, Msg: &Report{}}})
	c.run(testLease)
	require.Equal(t, successor.cfg.Incarnation, m.node.Membership().Find(successor.name()).Joined)
}

func TestPlaces_ADiskThatHasSeenItsRemovalDoesNotTakeTheReservation(t *testing.T) {
	c := bootstrapped(t, "a b c").withEtcdRules()
	old := c.elect()
	c.must(MemberOpRemove, old.name(), "")
	require.True(t, old.node.Membership().WasRemoved(old.name()))
	c.callSucceeds(c.elect(), reservationOf(7, old.name(), true))
	c.requireCutOff(old)
	require.Len(t, c.elect().node.Membership().Reservations, 1)
}

func TestPlaces_AnEmptyNodeWithARemovedNameDoesNotExit(t *testing.T) {
	c := bootstrapped(t, "a b c").withEtcdRules()
	h := c.followers()[0]
	c.must(MemberOpRemove, h.name(), "")
	c.newDisk(h)
	c.requireCutOff(h)
	require.False(t, h.node.RemovedForGood())
}

func TestPlaces_AnEmptyNodeThatWasRefusedDoesNotExitOnceItHasJoinedAnOlderCluster(t *testing.T) {
	c := bootstrappedBeforePlaces(t, "a b c")
	h := c.followers()[0]
	c.must(MemberOpRemove, h.name(), "")
	c.newDisk(h)
	c.requireCutOff(h)
	c.lose(func(m Message) bool { return m.Kind() == KindEntries })
	refusal := &Removal{Commit: c.elect().node.Commit()}
	c.callSucceeds(c.elect(), reservationOf(7, h.name(), true))
	c.until("the genesis", testLease, func() bool { return !h.node.Cluster().IsZero() })
	require.False(t, h.node.RemovedForGood())

	// A delayed refusal arrives before the master's first response, and again after it.
	fromPeer := &Envelope{Cluster: h.node.Cluster()}
	h.node.onRemoval(fromPeer, refusal)
	require.True(t, h.node.NotifiedOfRemoval())
	c.run(3 * testLease)
	require.False(t, h.node.RemovedForGood())
	h.node.onRemoval(fromPeer, refusal)
	require.False(t, h.node.NotifiedOfRemoval())
}

func TestPlaces_AnEmptyNodeDoesNotExitWithTheOldLogOfAnOutdatedPeer(t *testing.T) {
	c := bootstrappedBeforePlaces(t, "a b c d e")
	outdated, h := c.followers()[0], c.followers()[1]
	outdated.down = true
	c.must(MemberOpRemove, h.name(), "")
	c.update()
	c.isolate(outdated, h)
	c.start(outdated)
	c.newDisk(h)
	c.until("the genesis", 5*testLease, func() bool { return !h.node.Cluster().IsZero() })
	c.isolate(outdated)
	c.run(10 * testLease)
	require.True(t, h.node.NotifiedOfRemoval())
	require.False(t, h.node.RemovedForGood())
}

func TestMove_IsNotUndoneByTheFormerAddress(t *testing.T) {
	for role, pick := range map[string]func(*cluster) *host{
		"master":   (*cluster).elect,
		"follower": func(c *cluster) *host { return c.followers()[0] },
	} {
		t.Run(role, func(t *testing.T) {
			c := bootstrapped(t, "a b c").withEtcdRules()
			h := pick(c)
			for _, address := range []string{"second", "third"} {
				c.callSucceeds(c.elect(), moveRequest(c.listedID(h.name()), address))
				c.run(3 * testLease)
				c.restartAt(h, "at "+h.name())
				c.run(3 * testLease)
				require.Equal(t, address, c.addressOf(h.name()))
			}
			for _, address := range []string{"third", "at " + h.name(), "fourth"} {
				c.restartAt(h, address)
				c.run(3 * testLease)
				require.Equal(t, address, c.addressOf(h.name()))
			}
		})
	}
}

func TestMove_IsNotUndoneByThePromotionOfAReplacementDisk(t *testing.T) {
	c := bootstrapped(t, "a b c").withEtcdRules()
	h := c.followers()[0]
	id := c.listedID(h.name())
	c.callSucceeds(c.elect(), moveRequest(id, "second"))
	c.wipe(slices.Index(c.hosts, h))
	c.restartAt(h, "second")
	c.until("the record of the disk", testLease, func() bool { return c.master().node.members.records(h.name(), h.cfg.Incarnation) })
	c.callSucceeds(c.elect(), moveRequest(id, "third"))
	require.False(t, h.node.Voter())
	c.votesAs(h, 4)
	require.Equal(t, "third", c.addressOf(h.name()))
}

func TestListedIDs_DifferBetweenClustersUnlessTheyAreOlder(t *testing.T) {
	g := soloGenesis()
	g.Version = placesSince
	other := *g
	other.Cluster[0]++
	name := g.Voters[0].Name
	require.NotEqual(t, g.Membership().ListedIDOf(name), other.Membership().ListedIDOf(name))
	g.Version = placesSince - 1
	require.Equal(t, NameID(name), g.Membership().ListedIDOf(name))
}

func TestMemberCall_ADelayedCopyOfARefusedCallHasNoEffectUnderTheNextMaster(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	master := c.elect()
	followers := c.followers()
	origin := followers[0]
	followers[1].down = true
	followers[2].down = true
	c.delays = func(env *Envelope) []time.Duration {
		if env.Msg.Kind() != KindMemberCall {
			return []time.Duration{c.latency}
		}
		return []time.Duration{c.latency, 10 * testLease}
	}
	c.callIsRefused(origin, listedRequest(MemberOpRemove, c.listedID(followers[3].name())), ObstacleNoQuorumAfter)
	c.delays = nil
	origin.down = true
	c.start(followers[1])
	c.start(followers[2])
	c.start(master) // it forgets its response
	c.run(12 * testLease)
	require.Len(t, c.elect().node.Membership().Voters, 5)
}

func TestMembers_ARefusalVoidsTheProposalOfAnEarlierMaster(t *testing.T) {
	c := bootstrapped(t, "a b c")
	before := c.elect().node.Membership().Instance
	request := memberRequestOf(MemberOpRemove, "unknown", "")
	c.refuses(request, ObstacleRemoveUnknown)
	require.Equal(t, before, c.elect().node.Membership().Instance, "this master has seen the first attempt")

	c.start(c.elect())
	c.update()
	request = memberRequestOf(MemberOpPromote, "unknown", "")
	request.Node.Address = ""
	request.Repeated = true
	c.refuses(request, ObstaclePromoteUnknown)
	require.Greater(t, c.elect().node.Membership().Instance, before)
}

func TestMemberCall_ARefusalVoidsTheProposalOfAnEarlierMaster(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	first := c.elect()
	before := first.node.Membership().Instance
	origins := c.followers()[:2]
	request := listedRequest(MemberOpPromote, 12345)
	for k, h := range origins {
		request.Call = uint64(1 + k)
		c.step(h, ChangeMembers{Request: request})
	}
	c.run(4 * c.latency) // the origins learn the ballot in which the master would execute their calls

	first.down = true
	c.update()
	k := slices.IndexFunc(origins, func(h *host) bool { return h != c.elect() })
	c.seq = k // the same call continues
	c.callIsRefused(origins[k], request, ObstacleUnknownID)
	require.Greater(t, c.elect().node.Membership().Instance, before)
}

// bootstrappedBeforePlaces returns a running cluster whose nodes lack protocol version 9.
func bootstrappedBeforePlaces(t *testing.T, voters string) *cluster {
	c := newClusterOf(t, RuleMajority, nil)
	for name := range strings.FieldsSeq(voters) {
		h := c.boot(name, voters)
		h.cfg.MaxVersion = placesSince - 1
		c.start(h)
	}
	c.update()
	return c
}
