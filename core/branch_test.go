package core

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// branchOf returns the Branch of a log in which instance k+1 is a barrier if tags[k] is not 0.
func branchOf(tags []uint32) Branch {
	h := Branch{Commit: Instance(len(tags))}
	for k, tag := range tags {
		if tag != 0 {
			h.Lineage = h.Lineage.with(Instance(k+1), tag)
		}
	}
	return h
}

func TestBranch_ConflictsExactlyWhenTheBarriersDiffer(t *testing.T) {
	tags := rapid.SliceOfN(rapid.Uint32Range(0, 2), 0, 12)
	rapid.Check(t, func(t *rapid.T) {
		shared := rapid.SliceOfN(rapid.Uint32Range(0, 2), 0, 3*MaxLineage).Draw(t, "shared")
		a := append(shared[:len(shared):len(shared)], tags.Draw(t, "a")...)
		b := append(shared[:len(shared):len(shared)], tags.Draw(t, "b")...)
		var want Instance
		for k := min(len(a), len(b)) - 1; k >= 0; k-- {
			if a[k] != b[k] {
				want = Instance(k + 1)
			}
		}
		from, conflict := branchOf(a).Conflict(branchOf(b))
		require.Equal(t, want, from)
		require.Equal(t, want != 0, conflict)

		prefix := branchOf(a[:rapid.IntRange(0, len(a)).Draw(t, "prefix")])
		abridged := branchOf(a)
		abridged.Lineage = abridged.Lineage.newest(briefLineage)
		for _, h := range []Branch{branchOf(a), abridged} {
			_, conflict = prefix.Conflict(h)
			require.False(t, conflict, "a prefix never conflicts")
		}
	})
}

// Limit: Elections after which a conflict of histories is still detected
func TestBranch_AConflictIsFoundUntilTheLineageOverflows(t *testing.T) {
	abandoned := branchOf([]uint32{1, 0, 0})
	surviving := []uint32{1, 0}
	for range MaxLineage {
		surviving = append(surviving, 2)
	}
	_, conflict := abandoned.Conflict(branchOf(surviving))
	require.True(t, conflict)
	_, conflict = abandoned.Conflict(branchOf(append(surviving, 2)))
	require.False(t, conflict)
}

func TestSetting_TheLineageGivesWayToALargeMembership(t *testing.T) {
	s := Setting{}
	for i := range Instance(2 * MaxLineage) {
		s = s.withBarrier(i+1, 7, 0)
	}
	for k := range 45 {
		s = s.WithWaiver(s.Instance+1, Waiver{Datacentre: fmt.Sprintf("%02d", k) + strings.Repeat("x", MaxDatacentreBytes-2), Waived: true})
	}
	encoded := EncodeSetting(nil, s)
	require.LessOrEqual(t, len(encoded), MaxSettingBytes)
	decoded, err := DecodeSetting(encoded)
	require.NoError(t, err)
	require.Less(t, decoded.Lineage.Len(), MaxLineage)
	require.Equal(t, s.Lineage.newest(decoded.Lineage.Len()), decoded.Lineage)
}

// saveDisk returns a function that replaces the disk of host k with its current contents and
// starts a new process on it.
func (c *cluster) saveDisk(k int) (rollBack func()) {
	h := c.hosts[k]
	durable := h.durable
	entries := maps.Clone(h.entries)
	return func() {
		h.durable = durable
		h.entries = entries
		h.cfg.ProcessID += 100
		c.restart(k)
	}
}

func (c *cluster) write(h *host, prefix string, count int) {
	for k := range count {
		c.propose(h, fmt.Sprint(prefix, k))
		c.run(50 * time.Millisecond)
	}
}

// rolledBack returns a cluster of three in which hosts 0 and 1 have lost the given number of
// updates and are about to start. Host 2 has the updates and is cut off.
func rolledBack(t *testing.T, lost int) *cluster {
	c := newCluster(t, 3)
	c.write(c.elect(), "shared", 2)
	c.run(time.Second)
	rollBack := []func(){c.saveDisk(0), c.saveDisk(1)}
	shared := maps.Clone(c.chosen)
	c.write(c.elect(), "lost", lost)
	c.run(time.Second)
	c.cut = func(from, to Seat, _ Message) bool { return from == 2 || to == 2 }
	c.wires = nil
	c.chosen = shared
	for _, f := range rollBack {
		f()
	}
	return c
}

func (c *cluster) connectAll() { c.cut = func(Seat, Seat, Message) bool { return false } }

func (c *cluster) stopped() (names []string) {
	for _, h := range c.hosts {
		if !h.down && h.node.StoppedByConflict() {
			names = append(names, h.name())
		}
	}
	return names
}

func TestBranch_AConflictStopsEveryNodeWhicheverBranchIsLonger(t *testing.T) {
	for _, lost := range []int{1, 5, 3 * keptSums} {
		for _, written := range []int{1, 5, 3 * keptSums} {
			c := rolledBack(t, lost)
			c.run(5 * time.Second)
			c.write(c.elect(), "new", written)
			old := c.hosts[2].node
			commit := old.Commit()
			c.cut = func(from, to Seat, _ Message) bool { return from+to == 3 } // n1 depends on the notice of n0
			c.until("all nodes stop", testLease, func() bool { return len(c.stopped()) == 3 })
			require.Equal(t, commit, old.Commit())
			require.Equal(t, []string{"n0"}, old.ConflictingPeers())
			require.Empty(t, c.hosts[1].node.ConflictingPeers())

			c.run(testLease)
			c.cut = func(from, to Seat, _ Message) bool { return from == 2 || to == 2 }
			for k := range c.hosts {
				c.chosen = map[Instance]string{}
				c.restart(k)
			}
			c.run(5 * testLease)
			require.Len(t, c.stopped(), 3, "the stop is durable")
			require.Nil(t, c.master())
		}
	}
}

// Two voters share an outdated history: one was rolled back, and the other one has been replaced.
func TestBranch_TheRollbackOfOneDiskDoesNotMakeTheCorrectBranchYield(t *testing.T) {
	c := bootstrapped(t, "a b c")
	a, replaced := c.hosts[0], c.hosts[2]
	rollBack := c.image(c.hosts[1])
	shared := maps.Clone(c.chosen)
	replaced.down = true
	d := c.boot("d", "a b d")
	c.must(MemberOpReplace, "d", "c")
	c.update()
	c.run(testLease)
	c.stopAll()
	c.chosen = shared
	rollBack()
	c.start(replaced)
	c.update()
	c.chosen = map[Instance]string{}
	c.start(a)
	c.start(d)
	c.run(3 * testLease)
	require.Equal(t, []string{"a", "b", "c", "d"}, c.stopped())
}

// twoMajorities returns a cluster in which d and e have replaced a and b. The nodes a and b have then started
// from old images, and have a master of their own. The nodes c, d and e are down.
func twoMajorities(t *testing.T) *cluster {
	c := bootstrapped(t, "a b c")
	rollBack := []func(){c.image(c.hosts[0]), c.image(c.hosts[1])}
	shared := maps.Clone(c.chosen)
	for _, change := range [][2]string{{"d", "a"}, {"e", "b"}} {
		c.boot(change[0], "c d e")
		c.must(MemberOpReplace, change[0], change[1])
	}
	c.update()
	c.run(testLease)
	c.stopAll()
	current := c.chosen
	c.chosen = shared
	for _, f := range rollBack {
		f()
	}
	c.update()
	c.run(testLease)
	c.chosen = current
	return c
}

func TestBranch_RemovedNodesStopOnlyThemselves(t *testing.T) {
	c := twoMajorities(t)
	for range 2 {
		for _, h := range c.hosts[2:] {
			c.start(h)
			c.run(2 * testLease)
		}
		require.Equal(t, []string{"a", "b"}, c.stopped())
		c.update()
	}
	// The genesis lists a and b as voters, and an empty node has nothing else.
	c.hosts[2].cfg.Seats = seatsOf("c d e")
	c.hosts[2].cfg.Self = 0
	c.newDisk(c.hosts[2])
	c.votesAs(c.hosts[2], 6)
	require.Equal(t, []string{"a", "b"}, c.stopped())
}

func TestBranch_AReplacedDiskStopsNoMember(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.hosts[0].cfg.Incarnation
	c.newDisk(c.hosts[0])
	c.votesAs(c.hosts[0], 4)
	h := c.hosts[1]
	for _, env := range []Envelope{
		{Msg: &Probe{}, Branch: branchOf([]uint32{99})},
		{Msg: &Obsolete{HasExtraUpdates: true}, Branch: h.node.Branch()},
	} {
		env.From, env.FromInc = h.node.SeatOf("a"), old
		env.To, env.ToInc = h.cfg.Self, h.cfg.Incarnation
		env.Cluster = h.node.Cluster()
		c.step(h, Deliver{env})
		require.False(t, h.node.Obsolete(), "%T", env.Msg)
	}
}

func TestBranch_ALaggingLearnerBelievesOnlyAPeerThatHasReportedTheNewestVoters(t *testing.T) {
	c := bootstrapped(t, "a b c")
	learner := c.boot("d", "a b c d")
	c.must(MemberOpAddLearner, "d", "")
	c.run(2 * testLease)
	c.isolate(learner)
	probeFrom := func(h *host) Envelope {
		env := h.node.Address(h.node.SeatOf("d"), &Probe{})
		env.From = learner.node.SeatOf(h.name())
		env.To = learner.cfg.Self
		env.ToInc = learner.cfg.Incarnation
		return env
	}
	newer := probeFrom(c.hosts[0])
	newer.Epoch = newer.Branch.Commit + 100
	c.step(learner, Deliver{newer})

	for _, h := range []*host{c.hosts[1], c.hosts[0]} {
		conflicting := probeFrom(h)
		conflicting.Branch.Sum++
		c.step(learner, Deliver{conflicting})
		require.Equal(t, h == c.hosts[0], learner.node.Obsolete(), h.name())
	}
}

func TestBranch_AMemberThatHasMissedARemovalDoesNotStopTheCluster(t *testing.T) {
	c := bootstrapped(t, "a b c d e")
	f := c.followers()
	f[0].down = true
	c.must(MemberOpRemove, f[1].name(), "")
	notify := func(from, to *host) {
		env := from.node.Address(to.cfg.Self, &Obsolete{HasExtraUpdates: true})
		env.ToInc = to.cfg.Incarnation
		c.deliver(to, env)
	}
	c.start(f[0])
	notify(f[1], f[0])
	c.run(3 * testLease)
	require.Equal(t, []string{f[0].name()}, c.stopped())
	c.update()

	c.run(testLease)
	notify(f[2], f[3])
	c.run(testLease)
	require.Nil(t, c.master(), "a member that knows of the removal is believed")
}

func TestBranch_ANodeLearnsFromAPeerThatIsMerelyAhead(t *testing.T) {
	c := rolledBack(t, 5)
	c.hosts[2].cfg.ProcessID++
	c.restart(2)
	c.connectAll()
	commit := c.hosts[2].node.Commit()
	require.Greater(t, commit, c.hosts[0].node.Last())
	c.until("all nodes hold the lost updates", time.Minute, c.settled(commit+1))
	require.Empty(t, c.stopped())
}

// withBranch returns an envelope from a peer whose chosen entries h summarizes.
func (s *solo) withBranch(from Seat, h Branch, m Message) Envelope {
	env := s.from(from, m)
	env.Branch = h
	env.QuietFrom = noInstance
	return env
}

// stoppedBy checks that the message stops the node, and has no other effect.
func (s *solo) stoppedBy(env Envelope) {
	promised, commit, last := s.n.Promised(), s.n.Commit(), s.n.Last()
	s.step(Deliver{env})
	require.True(s.t, s.n.StoppedByConflict())
	require.Equal(s.t, []Record{{Kind: RecordForgotten, Instance: last, Ballot: Ballot{Member: conflictID}}}, s.eff.Append)
	require.Equal(s.t, promised, s.n.Promised())
	require.Equal(s.t, commit, s.n.Commit())
	require.Empty(s.t, s.eff.SendAfterSync)
}

func TestBranch_AConflictingMessageOnlyStopsTheNode(t *testing.T) {
	own := Restored{HardState: HardState{Promised: b1, Commit: 2}, Setting: EncodeSetting(nil, Setting{}.withBarrier(1, 7, 0).WithVersion(2, Version)), Committed: val("x")}
	for _, theirs := range []Branch{
		branchOf([]uint32{8, 0}),
		branchOf([]uint32{7, 8, 0, 0}),
		branchOf([]uint32{0}),
		{Commit: 2, Sum: val("y").Sum(), Lineage: Lineage("").with(1, 7)},
	} {
		for _, m := range []Message{
			&Prepare{B: b2, From: 9},
			&Accept{B: b2, First: 3, Commit: 2, From: 3, Values: []Value{val("z")}},
			&Heartbeat{B: b2, Round: 1, Period: testLease, Commit: 9},
			&Entries{Commit: 3, Entries: []Entry{{3, b2, val("z")}}},
			&SnapshotOffer{Instance: 9, Commit: 9},
			&SnapshotChunk{Instance: 9},
			&Fetch{From: 1, Through: 2},
			&Identity{Genesis: soloGenesis(), Acked: Acknowledged{b2, 9}},
		} {
			s := newSolo(t, own)
			if _, differ := s.n.Branch().barrierConflict(theirs); differ && m.Kind().abridgesBranch() {
				s.step(Deliver{s.withBranch(1, theirs, m)})
				require.Empty(t, s.eff.Append)
				require.Equal(t, KindIdentity, s.eff.SendAfterSync[0].Msg.Kind(), "the sender needs the whole claim")
			} else {
				s.stoppedBy(s.withBranch(1, theirs, m))
			}
			require.Empty(t, s.eff.Feed)
			require.Empty(t, s.eff.Install)
			require.Empty(t, s.eff.Relay)
		}
	}
}

func TestBranch_AConflictingMessageForAnotherDiskStopsOnlyItsSender(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Commit: 1}, Setting: EncodeSetting(nil, Setting{}.withBarrier(1, 7, 0))})
	env := s.withBranch(1, branchOf([]uint32{8}), &Probe{})
	env.ToInc = Incarnation{}
	s.step(Deliver{env})
	require.False(t, s.n.Obsolete())
	_, conflict := s.eff.SendAfterSync[0].Branch.Conflict(env.Branch)
	require.True(t, conflict)
}

func TestBranch_TheMarkOfRelease030IsUnderstood(t *testing.T) {
	forked := newSolo(t, Restored{Forgotten: true, ForgottenID: 1<<32 - 1})
	require.True(t, forked.n.Notice().ReportsConflict())
}

func TestBranch_EntriesOfAReusedBallotAreNeitherCommittedNorAcknowledged(t *testing.T) {
	held := Restored{HardState: HardState{Promised: b2}, Entries: []Entry{{1, b2, BarrierValue(b2, 7)}, {2, b2, val("old")}}}
	s := newSolo(t, held)
	s.stoppedBy(s.withBranch(1, branchOf([]uint32{8, 0, 0}), &Heartbeat{B: b2, Round: 1, Period: testLease, Commit: 3}))
	s = newSolo(t, held)
	s.unmoved("second value in one ballot", s.from(1, &Accept{B: b2, First: 1, From: 1, Values: []Value{BarrierValue(b2, 8)}}))
}

func TestBranch_TheBarrierOfAReusedBallotDoesNotReleaseParkedEntries(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1}})
	s.hear(1, &Accept{B: b1, First: 1, From: 2, Values: []Value{val("old")}})
	require.Len(t, s.n.acceptor.parked, 1)
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{BarrierValue(b1, 8)}})
	require.Equal(t, Instance(1), s.n.acceptor.last())
}

func TestBranch_AProposalThatDiffersFromAChosenValueIsNotAcknowledged(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 2}, Setting: EncodeSetting(nil, Setting{}.WithVersion(1, Version)), Committed: val("x")})
	s.unmoved("second value for a chosen instance", s.from(1, &Accept{B: b2, First: 2, Commit: 1, From: 2, Values: []Value{val("y"), BarrierValue(b2, 8)}}))
}

func TestBranch_MastersOfTwoBranchesProposeDifferentFreezePoints(t *testing.T) {
	var proposed []Value
	for _, processID := range []uint64{1000, 2000} {
		c := newCluster(t, 1)
		c.hosts[0].cfg.ProcessID = processID
		c.restart(0)
		master := c.elect()
		c.step(master, Freeze{})
		proposed = append(proposed, master.node.acceptor.entry(master.node.acceptor.last()).value)
	}
	require.Equal(t, KindCheckpoint, proposed[0].Kind())
	require.NotEqual(t, proposed[0], proposed[1])
}

func TestBranch_AMismatchInTheLogStopsTheNode(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Commit: 9}})
	theirs := Branch{Commit: 2, Sum: 5}
	feed := s.step(Deliver{s.withBranch(1, theirs, &Fetch{From: 3, Through: 9})}).Feed[0]
	require.Equal(t, theirs.Sum, feed.Previous)
	s.step(Mismatch{feed})
	require.Equal(t, []string{"n1"}, s.n.ConflictingPeers())
	require.True(t, sent[*Obsolete](s.hear(1, &SnapshotFetch{Begin: true}).Send).ReportsConflict())
}

func TestDecodeBranch_MalformedInputConflictsWithNoBranch(t *testing.T) {
	br := branchOf([]uint32{7, 0, 8})
	encoded := EncodeBranch(br)
	require.Equal(t, br, DecodeBranch(encoded))
	for k := range encoded {
		require.Zero(t, DecodeBranch(encoded[:k]))
	}
}
