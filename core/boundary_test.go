package core

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// untilChosen submits a membership request, and returns the master as soon as it has chosen the change.
func (c *cluster) untilChosen(o MemberRequest) *host {
	m := c.elect()
	c.requestMembers(o, func() bool {
		return m.node.changingVoters() || m.node.members.Joining != "" || m.node.kindInFlight(KindMembers)
	})
	c.until("the change", 5*testLease, m.node.changingVoters)
	return m
}

func TestBoundary_EndsBallotAndLeaseInTheStepThatChoosesIt(t *testing.T) {
	c := bootstrapped(t, "a b c")
	m := c.untilChosen(memberRequestOf(MemberOpRemove, c.followers()[0].name(), "")).node
	last, b := m.members.Instance+m.acceptWindow(KindLocality)-1, m.Ballot()
	c.until("the last instance of the old voters", testLease, func() bool {
		if m.Commit() < last {
			require.Len(t, m.members.Voters, 3, "a master that doesn't know of the change may propose up to here")
		}
		return m.Commit() >= last
	})
	require.Len(t, m.members.Voters, 2)
	require.Zero(t, m.LeaseEnd())
	require.Equal(t, RoleCandidate, m.Role())
	require.True(t, b.Less(m.Ballot()))
	require.True(t, m.AcceptsRequests(), "clients stay")
}

// Messages and syncs take a millisecond each.
func TestBoundary_UpdatesResumeWithoutWaitingForATimer(t *testing.T) {
	for _, voters := range []string{"a", "a b c", "a@x b@x c@y"} {
		for _, op := range []MemberOp{MemberOpAdd, MemberOpReplace} {
			c := bootstrapped(t, voters)
			c.boot("d", "a d")
			c.untilChosen(memberRequestOf(op, "d@z", c.elect().name()))
			began := c.now
			c.update()
			require.Less(t, c.now.Sub(began), 40*time.Millisecond, "%s, op %d", voters, op)
		}
	}
}

func TestBoundary_APendingChangeOutlastsRestartAndSnapshot(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f := c.followers()[0]
	f.down = true
	m := c.untilChosen(memberRequestOf(MemberOpRemove, f.name(), ""))
	boundary := m.node.boundary()
	c.sync1(m)
	c.start(m)
	require.Equal(t, boundary, m.node.boundary())
	f.node.Step(c.now, Installed{Through: m.node.Commit(), Setting: m.durable.Setting})
	require.Equal(t, boundary, f.node.boundary())
	c.update()
}

func TestBoundary_ADatacentreThatFailsDuringTheChangeCanBeWaived(t *testing.T) {
	for delay := range 8 {
		c := bootstrapped(t, "a@x b@y c@z")
		f := c.followers()[0]
		c.boot("d", "a d")
		m := c.untilChosen(memberRequestOf(MemberOpAdd, "d@w", ""))
		c.run(time.Duration(delay) * time.Millisecond)
		f.down = true
		c.run(testLease / 4)
		c.step(m, Waive{Datacentre: f.cfg.Seats[f.cfg.Self].Datacentre, Waived: true, RequestID: 1})
		c.update()
	}
}

func TestOutdatedNode_AcceptsEntriesFromUnknownNodesOnlyOnRequest(t *testing.T) {
	c := bootstrapped(t, "a b c")
	a := c.hosts[0]
	a.down = true
	d, e := c.boot("d", "b d"), c.boot("e", "c e")
	c.must(MemberOpReplace, "d", "b")
	c.crash(1)
	c.must(MemberOpReplace, "e", "c")
	c.crash(2)
	e.down = true
	c.run(2 * testLease)
	c.start(a)

	before := a.node.Commit()
	unasked := d.node.envelope(d.node.SeatOf("a"), &Entries{Commit: before + 1, Entries: []Entry{d.entries[before+1]}})
	unasked.From = 3
	c.deliver(a, unasked)
	require.Equal(t, before, a.node.Commit())
	c.update()
}

func TestMembership_MadeFromAnOlderOneIsVoid(t *testing.T) {
	entry := func(base, at Instance, c Change) Value {
		m := soloGenesis().Membership()
		m.Instance, m.Change = at, c
		return MembersValue(base, m)
	}
	s, err := Setting{}.with(5, entry(0, 5, Change{}))
	require.NoError(t, err)
	s, _ = s.with(6, entry(0, 6, Change{From: 102, Removed: "n1"}))
	require.Equal(t, Instance(5), s.Members.Instance)
	s, _ = s.with(7, entry(5, 7, Change{From: 103, Removed: "n2"}))
	s, _ = s.with(8, entry(7, 8, Change{From: 104, Removed: "n0"}))
	require.Len(t, s.InForce(102).Members.Voters, 3)
	require.Equal(t, []string{"n0", "n1"}, namesOf(s.InForce(200).Members.Voters))
}

func FuzzMembership(f *testing.F) {
	m := soloGenesis().Membership()
	m.Instance, m.Change, m.Learners, m.Joining = 3, Change{From: 9, Removed: "n1", Added: Member{Name: "x", ID: 2}}, []Member{{Name: "x"}}, "x"
	f.Add(EncodeSetting(nil, Setting{Instance: 4, Waived: []string{"a"}, Provisional: []string{"a"}, Members: m}))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeSetting(b)
		if err != nil || len(b) == 0 {
			return
		}
		again, err := DecodeSetting(EncodeSetting(nil, s))
		require.NoError(t, err)
		require.Equal(t, s, again)
		if n, err := New(soloConfig(), Restored{Genesis: soloGenesis(), Setting: b}, 1); err == nil {
			n.Step(Time(time.Hour), Tick{})
			n.Step(Time(time.Hour), DropMaster{})
		}
	})
}

// Every node has a different configuration file, and therefore different seats. The simulator does
// not cover this case.
func TestMembers_RandomChangesWithDifferentFiles(t *testing.T) {
	seeds := uint64(25)
	if testing.Short() {
		seeds = 4
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { randomChanges(t, rand.New(rand.NewPCG(seed, 0))) })
	}
}

func randomChanges(t *testing.T, r *rand.Rand) {
	c := bootstrapped(t, "x y z")
	for _, file := range []string{"a x", "b y", "c x z"} {
		c.boot(file[:1], file)
	}
	anyHost := func() *host { return c.hosts[r.IntN(len(c.hosts))] }
	c.cut = func(Seat, Seat, Message) bool { return r.IntN(10) == 0 }
	c.delays = func(*Envelope) []time.Duration {
		return []time.Duration{time.Millisecond << r.IntN(6), time.Millisecond << r.IntN(12)}[:1+r.IntN(5)/4]
	}
	for range 15 {
		c.requestMembers(memberRequestOf(MemberOp(1+r.IntN(5)), anyHost().name(), anyHost().name()), func() bool {
			if h := anyHost(); r.IntN(3000) == 0 || h.node.changingVoters() && r.IntN(100) == 0 {
				c.start(h)
			}
			if m := c.master(); m != nil && m.node.FreeSlots() > 0 && r.IntN(100) == 0 {
				c.propose(m, fmt.Sprint(c.now))
			}
			return false
		})
	}
	c.cut, c.delays = func(Seat, Seat, Message) bool { return false }, nil
	c.run(10 * testLease)
	c.update()
	m := c.elect().node
	require.Empty(t, m.members.Joining, m.Joining())
	for _, h := range c.hosts {
		h.down = m.members.WasRemoved(h.name())
		// The master never contacts a learner first. A node that is added again, and knows none of the current
		// voters, therefore needs an empty disk and a current file, as "arakoon member add" demands.
		isVoter := func(s SeatConfig) bool { return m.members.Voter(s.Name) != nil }
		addedAgain := h.node.members.Change.Removed == h.name() || h.node.members.WasRemoved(h.name())
		if addedAgain && !h.down && !slices.ContainsFunc(h.node.cfg.Seats, isVoter) {
			names := slices.Sorted(slices.Values([]string{h.name(), m.members.Voters[0].Name}))
			h.cfg.Self = Seat(slices.Index(names, h.name()))
			h.cfg.Seats = seatsOf(strings.Join(names, " "))
			c.newDisk(h)
		}
	}
	c.until("all nodes that were not removed catching up", 5*testLease, c.settled(m.Commit()))
}

func TestBoundary_NoPromiseToACandidateOfAnotherEpoch(t *testing.T) {
	s := newSolo(t, Restored{})
	s.step(Deliver{Envelope{From: 1, Cluster: s.g.Cluster, FromInc: Incarnation{2}, ToInc: Incarnation{1}, Epoch: 100,
		Msg: &Prepare{B: Ballot{5, 2}, From: 100}}})
	require.Zero(t, s.n.Promised())
	require.NotNil(t, sent[*Fetch](s.eff.Send))
}

// Such a node would propose in instances of the old voters, but count the votes of the new voters.
func TestBoundary_NoCampaignWithACommitIndexBeforeTheEpoch(t *testing.T) {
	m := soloGenesis().Membership()
	m.Instance, m.Epoch = 101, 100
	s := newSolo(t, Restored{Setting: EncodeSetting(nil, Setting{Instance: 101, Members: m})})
	s.wait(testLease)
	require.Equal(t, RoleFollower, s.n.Role())
}

// Updates may have been proposed in that window before the change was chosen.
func TestBoundary_TheWindowAfterAChangeNeedsEveryDatacentre(t *testing.T) {
	c := bootstrapped(t, "a@x b@y c@z")
	f := c.followers()[0]
	m := c.untilChosen(memberRequestOf(MemberOpRemove, f.name(), "")).node
	f.down = true
	c.run(testLease / 2)
	require.Equal(t, m.members.Instance, m.Commit())
}

func TestBoundary_ADigestOfTheOldDiskDoesNotCountForTheNewDisk(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h, m := c.followers()[0], c.elect()
	c.step(m, Freeze{})
	c.run(testLease)
	agrees := func() bool { return m.node.digests.kept[DigestContent.index()][0].agree.Has(h.cfg.Self) }
	require.True(t, agrees())
	c.newDisk(h)
	c.until("the boundary", 5*testLease, func() bool { return m.node.members.Epoch != 0 })
	require.False(t, agrees())
}

func TestSetting_AProvisionalWaiverDoesNotReplaceAnOperatorsWaiver(t *testing.T) {
	for _, waived := range []bool{true, false} {
		require.Equal(t, waivedB(2), waivedB(1).WithWaiver(2, Waiver{Datacentre: "b", Waived: waived, Provisional: true}))
	}
}
