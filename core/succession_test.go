package core

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// recoverOn replaces the disk of h with that of a cluster recovered from it, and starts it. r holds the
// operator's options. These hosts have no snapshots, so the new log consists of no-ops, the old barriers and the first membership.
func (c *cluster) recoverOn(h *host, r Recovery) {
	h.cfg.Incarnation[15]++
	r.Genesis = h.durable.Genesis
	r.Setting = h.durable.Setting
	r.Through = h.node.Commit()
	r.Start = r.Through + 1
	r.Cluster = h.cfg.Incarnation
	r.Survivor = Member{Name: h.name(), Incarnation: h.cfg.Incarnation}
	r.Cluster[1] = 0xcc
	g, setting, err := r.Found()
	require.NoError(c.t, err)
	s, err := DecodeSetting(setting)
	require.NoError(c.t, err)
	h.entries = map[Instance]Entry{r.Start: {r.Start, Ballot{1, 1}, MembersValue(0, s.Members)}}
	for i := Instance(1); i < r.Start; i++ {
		h.entries[i] = Entry{i, Ballot{1, 1}, noop}
		if v := h.values[i]; v.Kind() == KindBarrier {
			h.entries[i] = Entry{i, Ballot{1, 1}, v}
		}
	}
	h.durable = Restored{HardState: HardState{Commit: r.Start, Promised: Ballot{1, 1}}, Genesis: g, Setting: setting}
	c.recovered[g.Cluster] = map[Instance]string{}
	c.start(h)
}

// stopAll stops every host. Each will wait for the other voters when it starts again.
func (c *cluster) stopAll() {
	for _, h := range c.hosts {
		h.down = true
		h.cfg.AwaitVoters = true
		h.cfg.ProcessID++
		h.cfg.ClusterIncarnation = h.node.Cluster().String()
	}
	c.wires = nil
}

func TestGenesis_OfARecoveredClusterSurvivesEncodingAndStaysSmall(t *testing.T) {
	g := soloGenesis()
	first := g.Cluster
	var setting []byte
	for k := range 2 * maxAncestors {
		through := Instance(2000 * (k + 1))
		r := Recovery{Genesis: g, Setting: setting, Through: through, Start: through, Tail: slices.Repeat([]Value{val("x")}, 1500),
			Skipped: []Instance{9, 3}, Cluster: Incarnation{200, byte(k)}, Survivor: Member{Name: "n1", Incarnation: Incarnation{5}}}
		var err error
		g, setting, err = r.Found()
		require.NoError(t, err)
		encoded := EncodeGenesis(nil, g)
		require.LessOrEqual(t, len(encoded), MaxGenesisBytes)
		decoded, err := DecodeGenesis(encoded)
		require.NoError(t, err)
		require.Equal(t, g, decoded)
		require.True(t, g.Matches(first.String()) && g.Matches(r.Genesis.Cluster.String()))
		require.Equal(t, []string{"n0", "n2"}, g.Returning, "former voters that have not returned yet are carried on")
		require.EqualValues(t, 4+k, g.Voters[0].Member)
	}
}

func TestAncestor_LacksExactlyTheUpdatesThatWereNotKept(t *testing.T) {
	a := (&Recovery{Genesis: soloGenesis(), Through: 6, Tail: []Value{val("five"), val("six")}, Skipped: []Instance{2}}).ancestor("")
	require.False(t, a.Lacks(1, val("x")))
	require.True(t, a.Lacks(2, val("x")), "skipped")
	require.False(t, a.Lacks(5, val("five")))
	require.True(t, a.Lacks(6, val("five")), "another value than the survivor's")
	require.True(t, a.Lacks(7, val("x")))
	require.False(t, a.Lacks(7, BarrierValue(b1, 0)))
	require.Equal(t, []Instance{2, 5, 6, 8}, []Instance{a.NextDoubtful(0), a.NextDoubtful(2), a.NextDoubtful(5), a.NextDoubtful(7)})
}

func TestRecovery_FormerVotersWithEmptyDisksVoteAgain(t *testing.T) {
	for _, list := range []string{"a b", "a b c d e", "a@east b@west c@north"} {
		c := bootstrapped(t, list)
		c.stopAll()
		c.recoverOn(c.hosts[0], Recovery{Alone: true})
		c.update()
		for _, h := range c.hosts[1:] {
			c.newDisk(h)
		}
		c.until("all votes", 30*testLease, func() bool { return !slices.ContainsFunc(c.hosts, func(h *host) bool { return !h.node.votes() }) })
		c.update()
		require.Len(t, c.elect().node.Membership().Voters, len(c.hosts))
		require.Empty(t, c.elect().node.Setting().Waived)
	}
}

func TestRecovery_AFormerVoterThatIsDownOrRemovedIsPassedOver(t *testing.T) {
	c := bootstrapped(t, "a b c d")
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{Alone: true})
	c.run(2 * testLease)
	for _, op := range []MemberOp{MemberOpRemove, MemberOpAddLearner} {
		c.step(c.elect(), ChangeMembers{RequestID: 1, Request: MemberRequest{Op: op, Node: Member{Name: "c"}}})
		c.run(testLease)
	}
	c.newDisk(c.hosts[2])
	c.newDisk(c.hosts[3])
	c.run(20 * testLease)
	require.Equal(t, []string{"a", "d"}, namesOf(c.elect().node.Membership().Voters))
	require.Equal(t, []string{"b", "c"}, namesOf(c.elect().node.Membership().Learners))
}

// Only b can reach the survivor. c learns of the recovery from b, even after b has restarted.
func TestRecovery_OldMembersBecomeObsoleteDurablyAndNotifyTheirPeers(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{Alone: true})
	c.update()
	c.start(c.hosts[1])
	c.until("b is fenced", testLease/10, c.hosts[1].node.Obsolete)
	c.run(testLease)
	c.hosts[0].down = true
	c.cut = func(_, _ Seat, m Message) bool {
		require.Contains(t, []MessageKind{KindProbe, KindIdentity, KindObsolete}, m.Kind())
		return false
	}
	c.restart(1)
	require.Equal(t, VoteObsolete, c.hosts[1].node.Vote())
	c.start(c.hosts[2])
	c.run(10 * testLease)
	require.True(t, c.hosts[2].node.Obsolete())
	require.Nil(t, c.master())
}

func TestRecovery_AServingOldMasterStopsAtOnceForASuccessorWithAnUpdate(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.elect()
	survivor := c.followers()[0]
	c.isolate(survivor)
	c.recoverOn(survivor, Recovery{Alone: true})
	c.run(3 * testLease)
	c.write(survivor, "new", 1)
	c.connectAll()
	c.until("the old master is fenced", testLease/5+10*c.latency, old.node.Obsolete)
	require.Zero(t, old.node.LeaseEnd())
	require.Equal(t, NoSeat, old.node.Master())
	g, a := old.node.Successor()
	require.Equal(t, survivor.node.Cluster(), g.Cluster)
	require.Equal(t, old.node.Cluster(), a.Cluster)
	c.run(testLease)
	require.Empty(t, survivor.node.UnmergedNodes())
	c.step(old, HasExtraUpdates{g.Cluster})
	c.run(testLease)
	require.Equal(t, []UnmergedNode{{Name: old.name(), Cluster: a.Cluster}}, survivor.node.UnmergedNodes())
}

func TestRecovery_JobsThatFinishOnAnObsoleteNodeNeitherAcceptNorCommitEntries(t *testing.T) {
	t.Run("snapshot", func(t *testing.T) {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1}})
		s.hear(1, &Accept{B: b1, First: 1, From: 9, Values: []Value{val("parked")}})
		s.hear(2, &Obsolete{})
		require.True(t, s.n.Obsolete())

		s.step(Installed{Through: 8})
		require.Equal(t, Instance(8), s.n.Last())
		require.Empty(t, s.eff.Append)
	})
	t.Run("read of a damaged log", func(t *testing.T) {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1}, Unknown: []Unknown{{2, b1}}, Chosen: 3, Reach: 3})
		require.Equal(t, Salvage{1, 3}, s.wait(0).Salvage)
		s.hear(2, &Obsolete{})
		require.True(t, s.n.Obsolete())

		s.step(Salvaged{1, []Entry{{1, b1, val("a")}}})
		require.Zero(t, s.n.Commit())
	})
}

func TestRecovery_AnOldMajorityWaitsForASlowSurvivor(t *testing.T) {
	c := bootstrapped(t, "a b c")
	survivor := c.followers()[0]
	c.stopAll()
	c.recoverOn(survivor, Recovery{Alone: true})
	start := c.now
	c.cut = func(from, to Seat, m Message) bool {
		require.NotContains(t, []MessageKind{KindPreVoteGranted, KindPrepare, KindPromise, KindAccepted}, m.Kind())
		return (c.hosts[from] == survivor || c.hosts[to] == survivor) && c.now < start.Add(testLease*9/10)
	}
	for _, h := range c.hosts {
		if h != survivor {
			c.start(h)
		}
	}
	c.run(3 * testLease)
	require.Same(t, survivor, c.master())
}

func TestRecovery_ACloneMakesNoNodeObsoleteAndIsNotJoined(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.stopAll()
	c.hosts[0].cfg.ClusterIncarnation = ""
	c.recoverOn(c.hosts[0], Recovery{Clone: true})
	c.newDisk(c.hosts[2])
	c.run(3 * testLease)
	require.Equal(t, RoleBlank, c.hosts[2].node.Role())
	c.hosts[2].down = true
	c.start(c.hosts[1])
	c.run(3 * testLease)
	require.Equal(t, VoteCounts, c.hosts[1].node.Vote())
}

func TestRecovery_ANoticeNeedsTheIDsOfClusterAndDiskAndASenderThatWasNotRemoved(t *testing.T) {
	c := bootstrapped(t, "a b c d")
	f := c.followers()
	c.step(c.elect(), ChangeMembers{RequestID: 1, Request: MemberRequest{Op: MemberOpRemove, Node: Member{Name: f[2].name()}}})
	c.run(testLease / 4)
	c.step(c.elect(), ChangeMembers{RequestID: 1, Request: MemberRequest{Op: MemberOpRemove, Node: Member{Name: f[2].name()}, Repeated: true}})
	c.run(2 * testLease)
	h := f[0]
	valid := Envelope{From: f[1].cfg.Self, Cluster: h.node.Cluster(), ToInc: h.cfg.Incarnation, Msg: &Obsolete{}}
	for _, forge := range []func(*Envelope){
		func(e *Envelope) { e.Cluster = Incarnation{} },
		func(e *Envelope) { e.ToInc = Incarnation{} },
		func(e *Envelope) { e.From = f[2].cfg.Self },
		func(e *Envelope) {
			e.Msg = &Identity{Genesis: &Genesis{Cluster: Incarnation{77}, Ancestors: []Ancestor{{Cluster: Incarnation{78}}}}}
		},
	} {
		env := valid
		forge(&env)
		c.deliver(h, env)
		require.False(t, h.node.Obsolete())
	}
	c.deliver(h, valid)
	require.True(t, h.node.Obsolete())
}

func TestAncestor_ConflictsOnlyWithOtherChosenBarriers(t *testing.T) {
	kept := Lineage("").with(1, 7).with(4, 8)
	a := (&Recovery{Genesis: soloGenesis(), Through: 6, Tail: []Value{noop}}).ancestor(kept.with(6, 9))
	for lineage, want := range map[Lineage]bool{kept: false, kept.with(6, 1): false, kept.with(5, 1): true, Lineage("").with(1, 7): true} {
		_, conflict := Branch{Commit: 6, Lineage: lineage}.Conflict(a.Branch)
		require.Equal(t, want, conflict)
	}
}

func TestRecovery_AnEmptyNodeJoinsASurvivorThatItsFileDoesNotListAsAVoter(t *testing.T) {
	c := bootstrapped(t, "a b")
	c.stopAll()
	c.recoverOn(c.hosts[0], Recovery{})
	c.hosts[1].cfg.Seats[0].Learner = true
	c.newDisk(c.hosts[1])
	c.votesAs(c.hosts[1], 4)
}
