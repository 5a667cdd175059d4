package core

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// seatsOf parses a list of names with optional datacentres, such as "a b@west".
func seatsOf(list string) (seats []SeatConfig) {
	for _, word := range strings.Fields(list) {
		name, dc, _ := strings.Cut(word, "@")
		seats = append(seats, SeatConfig{Name: name, Datacentre: dc, Address: "at " + name})
	}
	return seats
}

// bootstrapped returns a serving cluster of the newest version, under locality if nodes have datacentres.
func bootstrapped(t *testing.T, list string) *cluster {
	c := newClusterOf(t, RuleMajority, nil)
	for _, s := range seatsOf(list) {
		c.boot(s.Name, list)
	}
	c.elect()
	c.run(testLease)
	return c
}

// boot starts a machine with an empty disk and its own configuration file.
func (c *cluster) boot(name, file string) *host {
	k, seats := byte(len(c.hosts)), seatsOf(file)
	h := &host{cfg: Config{ClusterID: "test", Seats: seats, LeasePeriod: testLease, Seed: uint64(k) + 7, ProcessID: 1,
		Self: Seat(slices.IndexFunc(seats, func(s SeatConfig) bool { return s.Name == name })), Incarnation: Incarnation{k + 1}, NewCluster: Incarnation{k + 100}}}
	if seats[0].Datacentre != "" {
		h.cfg.Rule = RuleLocality
	}
	h.digests = contentDigests(h, 1)
	c.hosts = append(c.hosts, h)
	c.start(h)
	return h
}

// contentDigests returns the digests of a state machine that has the same checksum at every freeze
// point.
func contentDigests(h *host, sum byte) func(Instance) []Digest {
	return func(i Instance) []Digest {
		if h.values[i].Kind() != KindCheckpoint {
			return nil
		}
		return []Digest{{i, DigestContent, [16]byte{sum}}}
	}
}

// followers returns the running voters other than the master.
func (c *cluster) followers() []*host {
	m := c.elect()
	return slices.DeleteFunc(slices.Clone(c.hosts), func(h *host) bool { return h == m || h.down || !h.node.Voter() })
}

func (c *cluster) newDisk(h *host) {
	c.wipe(slices.Index(c.hosts, h))
	c.start(h)
}

// image returns a function that restarts the host with the current contents of its disk.
func (c *cluster) image(h *host) (restore func()) {
	durable, entries, disk := h.durable, maps.Clone(h.entries), h.cfg.Incarnation
	return func() {
		h.durable, h.entries, h.cfg.Incarnation = durable, maps.Clone(entries), disk
		h.cfg.ProcessID++
		c.start(h)
	}
}

// update proposes a value and waits until it is chosen.
func (c *cluster) update() {
	c.t.Helper()
	c.until("a free slot for an update", 10*testLease, func() bool { return c.master() != nil && c.master().node.FreeSlots() > 0 })
	m := c.master()
	i := m.node.nextInstance()
	c.propose(m, "x")
	c.until("the update", testLease, func() bool { return m.node.Commit() >= i })
}

func (c *cluster) votesAs(h *host, id MemberID) {
	c.t.Helper()
	c.until("the vote of "+h.name(), 10*testLease, func() bool { return h.node.votes() && h.node.identity.member == id })
	c.run(testLease)
	require.Equal(c.t, VoteCounts, h.node.Vote())
}

func TestRejoin_EveryVoterInTurnVotesAgainWithANewDisk(t *testing.T) {
	c := bootstrapped(t, "a b c")
	for k := range 6 {
		c.update()
		c.newDisk(c.hosts[k%3])
		c.votesAs(c.hosts[k%3], MemberID(4+k))
	}
	c.elect().down = true
	c.update()
}

func TestRejoin_AnApplicantReportsWithinTheLeasePeriodOfTheMaster(t *testing.T) {
	c := bootstrapped(t, "a b c")
	twin := c.boot(c.followers()[0].name(), "a b c")
	twin.cfg.LeasePeriod = 13 * testLease
	c.start(twin)
	c.run(20 * testLease)
	for range 20 {
		c.run(testLease / 2)
		require.Equal(t, ObstacleOldDiskAlive, c.elect().node.Joining()[twin.name()].Kind)
	}
}

func TestRejoin_ANewDiskIsNotCountedBeforeItsPromotion(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f := c.followers()
	c.newDisk(f[1])
	c.run(testLease)
	f[0].down = true
	m := c.elect()
	chosen := m.node.Commit()
	c.propose(m, "x")
	c.run(10 * testLease)
	require.Equal(t, chosen, m.node.Commit())
	require.Nil(t, c.master())
	require.Equal(t, VoteNewDisk, f[1].node.Vote())
}

func TestRejoin_IsRefusedIfTheDigestDiffers(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	h.digests = contentDigests(h, 2)
	c.newDisk(h)
	c.run(10 * testLease)
	require.False(t, h.node.Voter())
	require.Equal(t, VerdictDiverged, h.node.Verdict())
}

func TestRejoin_AResponsiveVoterKeepsItsVote(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.followers()[0]
	twin := c.boot(old.name(), "a b c")
	c.run(5 * testLease)
	old.down = true
	c.run(testLease * 3 / 2)
	c.start(old)
	c.run(5 * testLease)
	require.Zero(t, c.elect().node.members.Epoch)
	require.Equal(t, ObstacleOldDiskAlive, c.elect().node.Joining()[old.name()].Kind)

	old.down = true
	c.votesAs(twin, 4)
	c.start(old)
	twin.down = true
	c.run(10 * testLease)
	require.Equal(t, VoteRetired, old.node.Vote(), "two machines would take the vote from each other for ever")
	c.must(MemberOpPromote, old.name(), "")
	c.votesAs(old, 5)
}

// In the second rollback, the image predates the member ID that the node has used since the first.
func TestRejoin_ARolledBackDiskGetsANewID(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	rollBack := c.image(h)
	for id := MemberID(4); id <= 5; id++ {
		c.update()
		c.run(testLease)
		rollBack()
		c.run(testLease)
		require.Equal(t, VoteForgotten, h.node.Vote())
		c.votesAs(h, id)
		c.start(h)
		c.votesAs(h, id)
	}
}

func TestRejoin_ANewDiskIsNotHeldToTheAcknowledgementsOfTheOldOne(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h, m := c.followers()[0], c.elect()
	m.node.recordAcknowledged(m.node.SeatOf(h.name()), Ballot{Round: 50, Member: 1}, 1)
	c.newDisk(h)
	c.votesAs(h, 4)
}

func TestRejoin_TheOnlyDiskOfADatacentreIsWaivedMeanwhile(t *testing.T) {
	c := bootstrapped(t, "a@x b@x c@y")
	h := c.hosts[2]
	c.newDisk(h)
	c.until("the waiver", 3*testLease, func() bool { return c.hosts[0].node.Setting().Has("y") })
	c.update()
	require.False(t, h.node.Voter())
	c.until("the vote", 5*testLease, h.node.Voter)
	require.Empty(t, h.node.Setting().Waived)
	c.update()
}

func TestRejoin_ADiskThatComesBackEndsItsWaiver(t *testing.T) {
	c := bootstrapped(t, "a@x b@x c@y")
	mount := c.image(c.hosts[2])
	c.newDisk(c.hosts[2])
	c.until("the waiver", 3*testLease, func() bool { return c.hosts[0].node.Setting().Has("y") })
	mount()
	c.run(5 * testLease)
	require.Empty(t, c.hosts[0].node.Setting().Waived)
	c.votesAs(c.hosts[2], 3)
}

func TestRejoin_AnOperatorsWaiverStays(t *testing.T) {
	c := bootstrapped(t, "a@x b@x c@y")
	c.step(c.elect(), Waive{Datacentre: "y", Waived: true, RequestID: 1})
	c.run(testLease)
	c.newDisk(c.hosts[2])
	c.votesAs(c.hosts[2], 4)
	require.True(t, c.elect().node.Setting().Has("y"))
}

func TestAddress_IsTheOneThatTheNodeReports(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	h.cfg.Seats[h.cfg.Self].Address = "elsewhere"
	c.start(h)
	c.run(testLease)
	m := c.elect().node
	require.Equal(t, "elsewhere", m.Peers()[m.SeatOf(h.name())].Address)
	require.Empty(t, m.Differences(), "the master needs no restart")
	require.Zero(t, m.members.Epoch, "the voters are the same")
}

// The node's configuration file may date from the time when it was the only node.
func TestFirstBoot_IsRefusedIfTheStoreOrTheFileNamesACluster(t *testing.T) {
	h := bootstrapped(t, "a").hosts[0]
	told := h.cfg
	told.ClusterIncarnation = h.node.Cluster().String()
	kept := Restored{HardState: HardState{Commit: 2}, Applied: 2, Setting: h.durable.Setting}
	for cfg, r := range map[*Config]Restored{&told: {}, &h.cfg: kept} {
		n, err := New(*cfg, r, 1)
		require.NoError(t, err)
		require.Empty(t, n.Step(2, Tick{}).Append)
	}
}

// The image elects itself at once, so it has a branch of its own when it meets the other voters.
func TestRejoin_AnImageOfTheOnlyVoterYields(t *testing.T) {
	c := bootstrapped(t, "a")
	a := c.hosts[0]
	rollBack := c.image(a)
	shared := maps.Clone(c.chosen)
	for _, name := range []string{"b", "c"} {
		c.boot(name, "a b c")
		c.must(MemberOpAdd, name, "")
	}
	a.down = true
	c.run(3 * testLease)
	c.elect()
	c.chosen = shared
	rollBack()
	c.run(3 * testLease)
	require.Equal(t, []string{"a"}, c.yielded())
	require.Empty(t, c.stopped())
}

func TestRejoin_IsRefusedForANodeThatCouldNotVoteAtOnce(t *testing.T) {
	for cause, spoil := range map[ObstacleKind]func(*Report){ // the cases are independent
		ObstacleCatchingUp: func(r *Report) { r.Applied = 3 },
		ObstacleDamagedLog: func(r *Report) { r.Damaged = true },
	} {
		c := bootstrapped(t, "a b c")
		for range 2 * DefaultAlpha {
			c.update()
		}
		h := c.followers()[0]
		c.newDisk(h)
		c.runUntil(c.now.Add(5*testLease), func() bool {
			for _, w := range c.wires {
				if r, ok := w.env.Msg.(*Report); ok {
					spoil(r)
				}
			}
			return false
		})
		require.Equal(t, cause, c.elect().node.Joining()[h.name()].Kind)
	}
}

func TestRejoin_ASecondMachineDoesNotWaiveAResponsiveDatacentre(t *testing.T) {
	c := bootstrapped(t, "a@x b@y c@z")
	before := c.elect().node.Setting()
	c.boot(c.followers()[0].name(), "a@x b@y c@z")
	c.run(5 * testLease)
	require.Equal(t, before, c.elect().node.Setting())
}

func TestRejoin_AVoterThatRespondsWithoutGrantingIsNotLost(t *testing.T) {
	c := bootstrapped(t, "a b c")
	old := c.followers()[0]
	c.cut = func(_, to Seat, m Message) bool { return c.hosts[to] == old && m.Kind() == KindHeartbeat }
	c.boot(old.name(), "a b c")
	c.run(5 * testLease)
	require.Zero(t, c.elect().node.members.Epoch)
}

func TestAddress_IsWrittenOnceHoweverLongThatTakes(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h, m := c.followers()[0], c.elect()
	c.cut = func(_, _ Seat, m Message) bool { return m.Kind() == KindAccepted }
	h.cfg.Seats[h.cfg.Self].Address = "elsewhere"
	c.start(h)
	c.run(testLease * 4 / 5)
	require.Equal(t, 1, m.node.InFlight())
}

// restartWith restarts a host with another configuration file.
func (c *cluster) restartWith(h *host, file string) {
	name := h.name()
	h.cfg.Seats = seatsOf(file)
	h.cfg.Self = Seat(slices.IndexFunc(h.cfg.Seats, func(s SeatConfig) bool { return s.Name == name }))
	h.cfg.ProcessID++
	c.start(h)
}

func TestListed_ANodeVotesOnceAllFilesListIt(t *testing.T) {
	c := bootstrapped(t, "a b c")
	d := c.boot("d", "a b c d")
	last := c.followers()[0]
	for _, h := range c.hosts[:3] {
		if h != last {
			c.restartWith(h, "a b c d")
		}
	}
	last.node.cfg.CatchUpOnly = true // keeps it from becoming master, because it does not know d
	c.run(8 * testLease)
	require.Nil(t, c.elect().node.Membership().Find("d"), "one file doesn't list it")
	c.restartWith(last, "a b c d")
	c.votesAs(d, 4)
	c.must(MemberOpAdd, "d", "") // from an operator who is unaware of the change
}

func TestListed_ARemovedNodeIsNotAddedAgain(t *testing.T) {
	c := bootstrapped(t, "a")
	c.restartWith(c.hosts[0], "a b")
	b := c.boot("b", "a b")
	c.votesAs(b, 2)
	c.must(MemberOpRemove, "b", "")
	c.newDisk(b)
	c.run(8 * testLease)
	require.Nil(t, c.elect().node.Membership().Find("b"))
	c.must(MemberOpAdd, "b", "")
}

func TestProgress_EndsWithTheSecondUnacknowledgedHeartbeat(t *testing.T) {
	for _, masterStays := range []bool{true, false} {
		c := bootstrapped(t, "a b")
		stays, goes := c.elect(), c.followers()[0]
		if !masterStays {
			stays, goes = goes, stays
		}
		for range 50 {
			c.run(testLease / 37)
			require.Less(t, c.now, stays.node.ProgressUntil())
		}
		goes.down = true
		c.run(2*testLease/5 + margin(testLease) + testLease/100)
		require.GreaterOrEqual(t, c.now, stays.node.ProgressUntil())
		require.NotEqual(t, NoSeat, stays.node.Master(), "the lease is still running")
	}
}

func TestRejoin_ALaggingNodeCatchesUpWhileUpdatesContinue(t *testing.T) {
	const perReport = 1000 // instances that are chosen between two reports
	// Lags are measured in reports, of which there are five per lease period.
	for _, c := range []struct {
		logLag, applyLag Instance
		want             bool
	}{
		{logLag: 1, applyLag: 1, want: true},
		{logLag: 3, applyLag: 3, want: true},
		{logLag: 4, applyLag: 4, want: false},
		{logLag: 3, applyLag: 5 * maxApplyLag, want: true},
		{logLag: 1, applyLag: 5*maxApplyLag + 1, want: false},
	} {
		s := newSolo(t, Restored{})
		caughtUp := false
		for k := range Instance(100) {
			s.now = s.now.Add(s.n.cfg.LeasePeriod / 5)
			s.n.now = s.now
			commit := (100 + k) * perReport
			s.n.learner.commit = commit
			env := &Envelope{From: 1, FromInc: Incarnation{99}, Epoch: s.n.members.Epoch, Branch: Branch{Commit: commit - c.logLag*perReport}}
			s.n.onReport(env, &Report{Applied: commit - c.applyLag*perReport})
			caughtUp = caughtUp || s.n.learner.peers[1].applicant.caughtUp
		}
		require.Equal(t, c.want, caughtUp, "%+v", c)
	}
}
