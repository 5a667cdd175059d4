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
		for _, h := range []Branch{branchOf(a), branchOf(a).forKind(KindAccept)} {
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

func TestBranch_TheServingMajorityWinsWhateverItsLength(t *testing.T) {
	for _, lost := range []int{1, 5, 3 * keptSums} {
		for _, written := range []int{0, 5, 3 * keptSums} {
			c := rolledBack(t, lost)
			c.run(5 * time.Second)
			c.write(c.elect(), "new", written)
			old := c.hosts[2].node
			commit := old.Commit()
			c.connectAll()
			c.until("the abandoned history is superseded", 10*time.Second, func() bool { return old.Superseded() != nil })
			require.Equal(t, &Conflict{Master: c.master().name(), From: commit - Instance(lost) + 1, Through: commit}, old.Superseded())
			require.Equal(t, commit, old.Commit())
			require.Equal(t, []string{"n2"}, c.master().node.ConflictingPeers())
			for _, h := range c.hosts[:2] {
				require.Nil(t, h.node.Superseded())
				require.Equal(t, VoteCounts, h.node.Vote(), "acknowledgements from the abandoned history do not count")
			}
			c.write(c.elect(), "later", 1)
		}
	}
}

func TestBranch_ANodeYieldsToABranchThatHasRemovedIt(t *testing.T) {
	c := rolledBack(t, 5)
	c.run(5 * time.Second)
	c.must(MemberOpRemove, "n2", "")
	old := c.hosts[2].node
	c.connectAll()
	c.until("the abandoned history is superseded", 10*time.Second, func() bool { return old.Superseded() != nil })
}

func TestBranch_ANodeLearnsFromAPeerThatIsMerelyAhead(t *testing.T) {
	c := rolledBack(t, 5)
	c.hosts[2].cfg.ProcessID++
	c.restart(2)
	c.connectAll()
	commit := c.hosts[2].node.Commit()
	require.Greater(t, commit, c.hosts[0].node.Last())
	c.until("all nodes hold the lost updates", time.Minute, c.settled(commit+1))
	for _, h := range c.hosts {
		require.Nil(t, h.node.Superseded())
		require.Empty(t, h.node.ConflictingPeers())
	}
}

func TestBranch_NoNodeYieldsWithoutAServingMaster(t *testing.T) {
	c := rolledBack(t, 5)
	c.run(5 * time.Second)
	c.write(c.elect(), "new", 1)
	c.crash(1)
	c.run(5 * time.Second)
	c.connectAll()
	c.run(time.Minute)
	require.Nil(t, c.master())
	require.Nil(t, c.hosts[0].node.Superseded())
	require.Nil(t, c.hosts[2].node.Superseded())
	require.Equal(t, []string{"n0"}, c.hosts[2].node.ConflictingPeers())
}

// withBranch returns an envelope from a peer whose chosen entries h summarizes.
func (s *solo) withBranch(from Seat, h Branch, m Message) Envelope {
	env := s.from(from, m)
	env.Branch = h
	return env
}

func TestBranch_AConflictingMessageHasNoEffect(t *testing.T) {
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
			s.unmoved(RefusedConflict, s.withBranch(1, theirs, m))
			require.Empty(t, s.eff.Append)
			require.Empty(t, s.eff.Feed)
			require.Empty(t, s.eff.Install)
			require.Empty(t, s.eff.Relay)
		}
	}
}

func TestBranch_AReportedConflictStopsMessagesThatDoNotProveIt(t *testing.T) {
	heartbeat := &Heartbeat{B: b2, Round: 1, Period: testLease, Commit: 9}
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 2}})
	ask := sent[*Compare](s.hear(2, &Compare{Conflict: true}).Send)
	s.unmoved(RefusedConflict, s.from(2, heartbeat))
	s.hear(2, &CompareReply{ProcessID: ask.ProcessID, SentAt: ask.SentAt, ConflictFrom: 2})
	s.unmoved(RefusedConflict, s.from(2, heartbeat))
	s.unmoved(RefusedConflict, s.from(2, &SnapshotOffer{Instance: 9, Commit: 9}))
	require.NotEmpty(t, s.hear(2, &Fetch{From: 1, Through: 2}).Feed, "the peer may need the entries as proof")

	s.hear(2, &CompareReply{ProcessID: ask.ProcessID, SentAt: ask.SentAt})
	s.hear(2, heartbeat)
	require.Equal(t, Seat(2), s.n.Master(), "the peer has withdrawn its report")
}

func TestBranch_ANodeGrantsNoLeaseToAPeerThatContradictsItsUncommittedEntry(t *testing.T) {
	heartbeat := &Heartbeat{B: Ballot{Round: 9, Member: 3}, Round: 1, Period: testLease, Commit: 1}
	s := newSolo(t, Restored{HardState: HardState{Promised: b2}, Entries: []Entry{{1, b2, val("own")}}})
	ask := sent[*Compare](s.hear(2, &Entries{Commit: 1, Entries: []Entry{{1, b1, val("other")}}}).Send)
	s.unmoved(RefusedConflict, s.from(2, heartbeat))
	s.hear(2, &CompareReply{ProcessID: ask.ProcessID, SentAt: ask.SentAt})
	s.unmoved(RefusedConflict, s.from(2, heartbeat))
	s.hear(1, &Accept{B: Ballot{Round: 7, Member: 2}, First: 1, From: 1, Values: []Value{val("own")}})
	s.unmoved(RefusedConflict, s.from(2, heartbeat))

	s.hear(1, &Accept{B: Ballot{Round: 8, Member: 2}, First: 1, From: 1, Values: []Value{val("other")}})
	s.hear(2, heartbeat)
	require.Equal(t, Seat(2), s.n.Master(), "the value has been replaced")
}

func TestBranch_EntriesOfAReusedBallotAreNeitherCommittedNorAcknowledged(t *testing.T) {
	held := Restored{HardState: HardState{Promised: b2}, Entries: []Entry{{1, b2, BarrierValue(b2, 7)}, {2, b2, val("old")}}}
	s := newSolo(t, held)
	s.unmoved(RefusedConflict, s.withBranch(1, branchOf([]uint32{8, 0, 0}), &Heartbeat{B: b2, Round: 1, Period: testLease, Commit: 3}))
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

func TestBranch_OnlyAFreshResponseOfAServingMasterSupersedes(t *testing.T) {
	own := Restored{HardState: HardState{Promised: b1, Commit: 1}, Setting: EncodeSetting(nil, Setting{}.withBarrier(1, 7, 0))}
	theirs := branchOf([]uint32{8})
	for name, c := range map[string]struct {
		change     func(*solo, *CompareReply)
		superseded bool
	}{
		"fresh":                   {func(*solo, *CompareReply) {}, true},
		"not serving":             {func(_ *solo, m *CompareReply) { m.Serving = false }, false},
		"earlier process":         {func(_ *solo, m *CompareReply) { m.ProcessID++ }, false},
		"within the last lease":   {func(_ *solo, m *CompareReply) { m.SentAt -= Time(testLease / 2) }, false},
		"delayed":                 {func(s *solo, _ *CompareReply) { s.wait(testLease) }, false},
		"follows its own history": {func(s *solo, _ *CompareReply) { s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease}) }, false},
	} {
		s := newSolo(t, own)
		s.step(Deliver{s.withBranch(1, theirs, &Probe{})})
		s.wait(testLease)
		ask := sent[*Compare](s.step(Deliver{s.withBranch(1, theirs, &Probe{})}).Send)
		reply := &CompareReply{ProcessID: ask.ProcessID, SentAt: ask.SentAt, Serving: true}
		c.change(s, reply)
		s.step(Deliver{s.withBranch(1, theirs, reply)})
		require.Equal(t, c.superseded, s.n.Superseded() != nil, name)
	}
}

func TestBranch_AMismatchInTheLogIsReportedToThePeer(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Commit: 9}})
	theirs := Branch{Commit: 2, Sum: 5}
	feed := s.step(Deliver{s.withBranch(1, theirs, &Fetch{From: 3, Through: 9})}).Feed[0]
	require.Equal(t, theirs.Sum, feed.Previous)
	require.NotNil(t, sent[*Compare](s.step(Mismatch{feed}).Send))
	reply := sent[*CompareReply](s.step(Deliver{s.withBranch(1, theirs, &Compare{})}).Send)
	require.Equal(t, Instance(2), reply.ConflictFrom)
	s.unmoved(RefusedConflict, s.withBranch(1, theirs, &SnapshotFetch{Begin: true}))
}

func TestBranch_AMasterDoesNotStepDownForAConflictingPeerThatIsAhead(t *testing.T) {
	s := newSolo(t, Restored{}).lead()
	s.synced()
	s.hear(2, &Entries{Commit: 9, Entries: []Entry{{1, Ballot{0, 3}, val("other branch")}}})
	require.Len(t, s.n.ConflictingPeers(), 1)
	s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 9})
	require.Equal(t, RoleMaster, s.n.Role())
}
