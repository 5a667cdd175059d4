package core

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// call repeats a request on one node until it ends or time is up.
func (c *cluster) call(h *host, o MemberRequest) (last Outcome) {
	c.seq++
	o.Call = uint64(c.seq)
	for end := c.now.Add(10 * testLease); c.now < end; c.run(c.latency / 2) {
		c.step(h, ChangeMembers{Request: o})
		if last = h.ended[len(h.ended)-1]; last.Reason != ReasonPending {
			break
		}
	}
	return last
}

func (c *cluster) callSucceeds(h *host, o MemberRequest) {
	c.t.Helper()
	out := c.call(h, o)
	require.Equal(c.t, ReasonNone, out.Reason, out.Text)
}

func (c *cluster) callIsRefused(h *host, o MemberRequest, cause ObstacleKind) {
	c.t.Helper()
	out := c.call(h, o)
	require.Equal(c.t, ReasonRefused, out.Reason, out.Text)
	require.Equal(c.t, cause, out.Obstacle.Kind)
}

func reservationOf(id uint64, name string, voter bool) MemberRequest {
	return MemberRequest{Op: MemberOpReserve, Node: Member{EtcdID: id, Address: "at " + name, WantsVote: voter}}
}

func (c *cluster) listedID(name string) uint64 { return c.elect().node.Membership().ListedIDOf(name) }

func moveRequest(id uint64, to string) MemberRequest {
	return MemberRequest{Op: MemberOpMove, Node: Member{EtcdID: id, Address: to}}
}

func listedRequest(op MemberOp, id uint64) MemberRequest {
	return MemberRequest{Op: op, Node: Member{EtcdID: id}}
}

func TestReservation_SurvivesItsMasterAndBecomesAVoterWithTheSameID(t *testing.T) {
	c := bootstrapped(t, "a b c")
	follower := c.followers()[0]
	c.callSucceeds(follower, reservationOf(7, "d", true))
	require.Len(t, follower.node.Membership().Reservations, 1, "the caller's node has the change")
	old := c.elect()
	old.down = true
	c.update() // two of three voters are still a quorum

	d := c.boot("d", "a b c d")
	c.votesAs(d, 4)
	m := c.elect().node.Membership()
	require.Empty(t, m.Reservations)
	require.Equal(t, Member{Name: "d", ID: 4, Incarnation: d.cfg.Incarnation, Address: "at d", EtcdID: 7}, *m.Voter("d"))

	c.start(old)
	c.newDisk(d)
	c.votesAs(d, 5)
	require.EqualValues(t, 7, c.elect().node.Membership().ListedIDOf("d"))
}

func TestReservation_ALearnerIsPromotedOnlyOnRequestAndWhenItHasCaughtUp(t *testing.T) {
	c := bootstrapped(t, "a")
	a := c.elect()
	c.callSucceeds(a, reservationOf(7, "b", false))
	c.callIsRefused(a, listedRequest(MemberOpPromote, 7), ObstacleCatchingUp)
	b := c.boot("b", "a b")
	c.run(5 * testLease)
	require.Equal(t, []string{"b"}, namesOf(a.node.Membership().Learners))
	b.down = true
	c.run(2 * testLease)
	c.callIsRefused(a, listedRequest(MemberOpPromote, 7), ObstacleCatchingUp)
	c.start(b)
	c.run(5 * testLease)
	require.False(t, b.node.Voter(), "a refused promotion has no later effect")
	c.callSucceeds(b, listedRequest(MemberOpPromote, 7))
	require.True(t, b.node.Voter())
}

func TestReservation_IsRefusedIfItConflicts(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	c.callSucceeds(h, reservationOf(7, "d", false))
	c.callIsRefused(h, reservationOf(8, "d", true), ObstacleSameAddress)
	c.callIsRefused(h, reservationOf(8, "a", true), ObstacleSameAddress)
	second := reservationOf(8, "e", false)
	second.MaxLearners = 1
	c.callIsRefused(h, second, ObstacleTooManyLearners)
	c.callIsRefused(h, listedRequest(MemberOpPromote, 8), ObstacleUnknownID)
	for k := range MaxVoters - 3 {
		c.callSucceeds(h, reservationOf(uint64(10+k), string(rune('k'+k)), true))
	}
	c.callIsRefused(h, reservationOf(8, "e", true), ObstacleTooManyVoters)
}

func TestReservation_IsMovedAndRemoved(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	c.callSucceeds(h, reservationOf(0x1f, "d", true))
	c.callIsRefused(h, moveRequest(0x1f, "at a"), ObstacleSameAddress)
	c.callIsRefused(h, moveRequest(c.listedID("a"), "at d"), ObstacleSameAddress)
	c.callSucceeds(h, moveRequest(0x1f, "at e"))
	require.Equal(t, []Member{{EtcdID: 0x1f, Address: "at e", WantsVote: true}}, h.node.Membership().Reservations)
	c.must(MemberOpRemove, "1f", "")
	require.Empty(t, c.elect().node.Membership().Reservations)
}

func TestReservation_IsNotTakenByAnotherAddressOrByTheNameOfAMember(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.callSucceeds(c.elect(), reservationOf(7, "d", true))
	c.boot("e", "a b c e")
	twin := c.boot(c.followers()[0].name(), "a b c")
	twin.cfg.Seats[twin.cfg.Self].Address = "at d"
	c.start(twin)
	c.run(5 * testLease)
	m := c.elect()
	require.Len(t, m.node.Membership().Reservations, 1)
	for i := m.node.Membership().Instance + 1; i <= m.node.Commit(); i++ {
		require.NotEqual(t, KindMembers, m.values[i].Kind(), "an invalid membership was proposed")
	}
}

func TestReservation_ARemovedNodeReturnsOnlyWithAnEmptyDisk(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	h.down = true // it will start as a voter, which probes its peers as an empty node does
	c.callSucceeds(c.elect(), listedRequest(MemberOpRemove, c.listedID(h.name())))
	c.callSucceeds(c.elect(), reservationOf(7, h.name(), true))
	h.cfg.ProcessID++
	c.start(h)
	c.run(5 * testLease)
	require.True(t, h.node.NotifiedOfRemoval())
	require.Len(t, c.elect().node.Membership().Reservations, 1)

	c.newDisk(h)
	c.votesAs(h, 4)
	require.False(t, h.node.NotifiedOfRemoval())
	require.EqualValues(t, 7, c.elect().node.Membership().ListedIDOf(h.name()))
}

func TestReservation_GoesToANewDiskThatHasCopiedALogFromBeforeVersion9(t *testing.T) {
	c := bootstrappedBeforePlaces(t, "a b c d e")
	outdated, h := c.followers()[0], c.followers()[1]
	c.isolate(outdated)
	for k := range c.hosts {
		c.restartWithVersion(k, placesSince)
	}
	outdated.down = true
	c.connectAll()
	c.must(MemberOpRemove, outdated.name(), "") // it would otherwise hold the version back
	c.until("version 9", 20*testLease, func() bool { return c.elect().node.guardsPlaces() })
	c.must(MemberOpRemove, h.name(), "")
	c.callSucceeds(c.elect(), reservationOf(7, h.name(), true))

	c.isolate(outdated, h)
	c.start(outdated)
	c.newDisk(h)
	c.until("the old log", 10*testLease, func() bool { return h.node.Commit() > 0 })
	require.False(t, h.node.guardsPlaces())
	c.isolate(outdated)
	c.until("the admission", 10*testLease, func() bool { return c.elect().node.Membership().ListedIDOf(h.name()) == 7 })
}

func TestMemberCall_ANodeRemovesItselfAndIsThenNotNeeded(t *testing.T) {
	for _, list := range []string{"a b", "a b c"} {
		for k := range 2 {
			c := bootstrapped(t, list)
			h := c.hosts[k]
			c.callSucceeds(h, MemberRequest{Op: MemberOpRemove, Node: Member{Name: h.name(), EtcdID: c.listedID(h.name())}})
			h.down = true
			c.wires = nil
			c.update()
		}
	}
}

func TestMemberCall_ANodeThatRemovesItselfWaitsUntilTheNewVotersHaveChosenAnEntry(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	removal := MemberRequest{Op: MemberOpRemove, Node: Member{Name: h.name(), EtcdID: c.listedID(h.name())}}
	c.cut = func(_, to Seat, m Message) bool {
		_, replicates := m.(*Accept)
		return m.Kind() == KindPrepare || replicates && c.hosts[to] == h
	}
	require.Equal(t, ReasonPending, c.call(h, removal).Reason)
	require.False(t, h.node.RemovedForGood())
	c.connectAll()
	c.callSucceeds(h, removal)
}

func TestMemberCall_TheLastVoterIsRemovedOnlyAfterItsSuccessorHasArrived(t *testing.T) {
	c := bootstrapped(t, "a")
	a := c.elect()
	removal := MemberRequest{Op: MemberOpRemove, Node: Member{Name: "a", EtcdID: c.listedID("a")}}
	c.callSucceeds(a, reservationOf(7, "b", true))
	c.callIsRefused(a, removal, ObstacleLastVoter)
	b := c.boot("b", "a b")
	c.until("the arrival", testLease, func() bool { return len(a.node.arrivedVoters()) > 0 })
	c.callSucceeds(a, removal)
	require.Equal(t, b, c.elect())
}

func TestMemberCall_ADelayedRequestDoesNotUndoALaterChange(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	c.delays = func(env *Envelope) []time.Duration {
		if env.Msg.Kind() == KindMemberCall {
			return []time.Duration{c.latency, 10 * testLease}
		}
		return []time.Duration{c.latency}
	}
	c.callSucceeds(h, reservationOf(7, "d", true))
	c.delays = nil
	c.callSucceeds(h, listedRequest(MemberOpRemove, 7))
	for _, other := range c.hosts { // the nodes forget their responses
		c.start(other)
	}
	c.run(12 * testLease)
	require.Empty(t, c.elect().node.Membership().Reservations)
}

func TestMemberCall_IsRefusedUntilEveryNodeHasVersion8(t *testing.T) {
	c := newClusterOf(t, RuleMajority, nil)
	for _, name := range []string{"a", "b"} {
		h := c.boot(name, "a b")
		if name == "b" {
			h.cfg.MaxVersion = reservationsSince - 1
			c.start(h)
		}
	}
	c.update()
	c.callIsRefused(c.hosts[0], reservationOf(7, "d", true), ObstacleOldVersion)
	c.hosts[1].cfg.MaxVersion = 0
	c.restart(1)
	c.run(5 * testLease)
	c.callSucceeds(c.hosts[0], reservationOf(7, "d", true))
}

func TestRecovery_KeepsListedIDsAndDropsReservations(t *testing.T) {
	old := soloGenesis().Membership()
	old.Instance = 1
	old.Voters = old.Voters[:1]
	old.Voters[0].EtcdID = 5
	old.Learners = []Member{{Name: "learner", EtcdID: 6, WantsVote: true}}
	old.Reservations = []Member{{EtcdID: 7, Address: "at d"}}
	_, decoded, err := MembersValue(0, old).Members()
	require.NoError(t, err)
	require.Equal(t, old, decoded)

	survivor := Member{Name: old.Voters[0].Name, Incarnation: Incarnation{5}}
	r := Recovery{Genesis: soloGenesis(), Through: 1, Start: 1, Cluster: Incarnation{200}, Survivor: survivor,
		Setting: EncodeSetting(nil, Setting{Instance: 1, Members: old})}
	ids := func() (all []uint64) {
		_, encoded, err := r.Found()
		require.NoError(t, err)
		s, err := DecodeSetting(encoded)
		require.NoError(t, err)
		for _, m := range s.Members.withReservations() {
			all = append(all, m.ListedID())
		}
		return slices.Sorted(slices.Values(all))
	}
	require.Equal(t, []uint64{5, 6}, ids())
	r.Voters = []Member{{Name: survivor.Name, EtcdID: 8}, {Name: "other", EtcdID: 9}}
	require.Equal(t, []uint64{8, 9}, ids())
}
