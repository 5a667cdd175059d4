package core

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func digestOf(kind DigestKind, i Instance, sum byte) Digest {
	return Digest{Kind: kind, Instance: i, Sum: [16]byte{sum}}
}

// soloAt returns n0 in a cluster of three, with all instances through 99 applied.
func soloAt(t *testing.T) *solo {
	return newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 99, LongestLease: testLease}, Applied: 99})
}

// leads makes n0 a master that holds a lease and has applied its barrier.
func (s *solo) leads() *solo {
	s.lead()
	b := s.n.Ballot()
	s.synced()
	s.hear(1, &Accepted{B: b, Through: 100, Commit: 99})
	s.hear(1, &HeartbeatReply{B: b, Round: 1, Granted: true, Promised: b, Last: 100, Commit: 99})
	s.step(Applied{Through: 100})
	require.Positive(s.t, s.n.LeaseEnd())
	require.Positive(s.t, s.n.FreeSlots())
	return s
}

// replies delivers the digests of a follower to this master.
func (s *solo) replies(from Seat, digests ...Digest) *Effects {
	b := s.n.Ballot()
	return s.hear(from, &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: 100, Commit: 100, Digests: digests})
}

// beats delivers a heartbeat with digests from n1, the master of b1.
func (s *solo) beats(reports ...DigestReport) *Effects {
	return s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 90, Commit: 99, Last: 99, Digests: reports})
}

func TestDigests_AMajorityThatAgreesIsHealthy(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1), digestOf(DigestContent, 70, 2)}})
	s.replies(1, digestOf(DigestChain, 64, 1), digestOf(DigestContent, 70, 2))
	s.replies(1, digestOf(DigestChain, 64, 1), digestOf(DigestContent, 70, 2), digestOf(DigestContent, 80, 5))
	chains, contents := s.n.Compared()
	require.Equal(t, [2]uint64{1, 1}, [2]uint64{chains, contents}, "what was compared is not counted again")
	require.Equal(t, VerdictNone, s.n.Verdict())
	s.wait(testLease / 5)
	require.Equal(t, []DigestReport{{digestOf(DigestChain, 64, 1), 0b011}, {digestOf(DigestContent, 70, 2), 0b011}}, sent[*Heartbeat](s.eff.Send).Digests)
}

func TestDigests_ADivergedFollowerIsNotifiedAtOnce(t *testing.T) {
	// On the master, one follower differs and the other decides which digest is right.
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1)}})
	s.replies(1, digestOf(DigestChain, 64, 1))
	s.replies(2, digestOf(DigestChain, 64, 9))
	require.Equal(t, VerdictNone, s.n.Verdict())
	told := sent[*Heartbeat](s.eff.Send)
	require.NotNil(t, told, "it hears at once")
	require.Equal(t, []DigestReport{{digestOf(DigestChain, 64, 1), 0b011}}, told.Digests)
	s.replies(2, digestOf(DigestChain, 64, 9))
	require.Nil(t, sent[*Heartbeat](s.eff.Send), "and once")
	for k := range 3 { // the verdict remains after newer digests have arrived
		s.step(Digests{[]Digest{digestOf(DigestChain, Instance(70+k), 3)}})
	}
	s.wait(testLease / 5)
	require.Contains(t, sent[*Heartbeat](s.eff.Send).Digests, DigestReport{digestOf(DigestChain, 64, 1), 0b011})

	// The same situation on the diverged node.
	s = soloAt(t)
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 9)}})
	s.beats(DigestReport{digestOf(DigestChain, 64, 1), 0b110})
	require.Equal(t, VerdictDiverged, s.n.Verdict())
	require.Contains(t, s.n.Divergence(), "apply chain at 64: this node has 09000000, a majority has 01000000")
	s.step(Digests{[]Digest{digestOf(DigestContent, 65, 9)}})
	s.beats(DigestReport{digestOf(DigestContent, 65, 1), 0b010})
	require.Equal(t, VerdictDiverged, s.n.Verdict(), "a further mismatch changes nothing")
}

func TestDigests_ADivergedNodeVotesButNeverCampaigns(t *testing.T) {
	s := soloAt(t)
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 9)}})
	s.beats(DigestReport{digestOf(DigestChain, 64, 1), 0b110})
	reply := sent[*HeartbeatReply](append(s.eff.Send, s.eff.SendAfterSync...))
	require.True(t, reply.Granted)
	s.hear(1, &Accept{B: b1, First: 90, Commit: 99, From: 100, Values: []Value{val("x")}})
	require.NotNil(t, sent[*Accepted](s.eff.SendAfterSync), "its log is right")
	for range 20 {
		s.wait(testLease)
		require.Nil(t, sent[*PreVote](s.eff.Send))
	}
	s.hear(2, &Prepare{B: b2, From: 100})
	require.NotNil(t, sent[*Promise](s.eff.SendAfterSync))
	s.step(Rebuild{})
	require.Equal(t, VerdictNone, s.n.Verdict(), "the host is at it")
	require.NotEmpty(t, s.eff.Install)
	s.wait(20 * testLease)
	require.Nil(t, sent[*PreVote](s.eff.Send), "not before it has a state again")
	s.step(Installed{Through: 100})
	require.NotNil(t, sent[*PreVote](s.eff.Send), "then at once, with nobody leading")
}

func TestDigests_ADivergedMasterStepsDownAtOnce(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestContent, 64, 9)}})
	s.replies(1, digestOf(DigestContent, 64, 1))
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "one against one: nobody knows")
	require.Zero(t, s.n.LeaseEnd())
	s.replies(2, digestOf(DigestContent, 64, 1))
	require.Equal(t, VerdictDiverged, s.n.Verdict())
	require.Equal(t, RoleFollower, s.n.Role())
	require.Zero(t, s.n.LeaseEnd())
	require.Greater(t, s.n.election.abstainUntil, s.now, "as one who gave up")
}

// Node 1 diverges, gives a snapshot to node 2, and is repaired before node 2 has installed that snapshot.
func TestDigests_AReplacedStateAndItsCopyAreNoMajority(t *testing.T) {
	right := digestOf(DigestChain, 64, 1)
	wrong := digestOf(DigestChain, 64, 9)
	for role, run := range map[string]func(*solo){
		"follower": func(s *solo) {
			s.beats(DigestReport{wrong, 0b010})
			s.wait(2 * testLease)
			s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease, First: 100, Commit: 99, Last: 99,
				Digests: []DigestReport{{wrong, 0b100}}})
		},
		"new master": func(s *solo) {
			s.beats(DigestReport{wrong, 0b010})
			s.lead()
			s.replies(2, wrong)
		},
		"master": func(s *solo) {
			s.leads()
			s.replies(1, wrong)
			s.replies(1)
			s.replies(2, wrong)
		},
	} {
		t.Run(role, func(t *testing.T) {
			s := soloAt(t)
			s.step(Digests{[]Digest{right}})
			run(s)
			require.Equal(t, VerdictUnverified, s.n.Verdict())
		})
	}
}

// repliesAsCopy delivers the digests of a follower whose store is an unverified copy to this master.
func (s *solo) repliesAsCopy(from Seat, digests ...Digest) {
	b := s.n.Ballot()
	s.hear(from, &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: 100, Commit: 100,
		Digests: digests, UnverifiedCopy: true})
}

// copyAt returns a node like that of soloAt, whose store is an unverified copy.
func copyAt(t *testing.T) *solo {
	return newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 99, LongestLease: testLease}, Applied: 99,
		UnverifiedCopy: true})
}

func TestDigests_AnUnverifiedCopyDoesNotOutvoteANode(t *testing.T) {
	own := digestOf(DigestChain, 64, 1)
	other := digestOf(DigestChain, 64, 9)

	s := soloAt(t).leads()
	s.step(Digests{[]Digest{own}})
	s.replies(1, other)
	s.repliesAsCopy(2, other)
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	s.replies(2, other)
	require.Equal(t, VerdictDiverged, s.n.Verdict(), "the copy counts once it has been verified")

	s = soloAt(t)
	s.step(Digests{[]Digest{own}})
	s.beats(DigestReport{other, 0b100})
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "a master that omits itself is a copy")
}

func TestDigests_ACopyEndsADisputeOnlyTogetherWithTheDissenters(t *testing.T) {
	s := soloAt(t).leads()
	first := digestOf(DigestChain, 64, 9)
	second := digestOf(DigestChain, 70, 9)
	s.step(Digests{[]Digest{first, second}})
	s.repliesAsCopy(2, first)
	s.replies(1, digestOf(DigestChain, 64, 1))
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "the copy has not verified the digest")
	require.Equal(t, SeatSet(0b001), sent[*Heartbeat](s.eff.Send).Digests[0].Agree)
	s.repliesAsCopy(2, second)
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "nor does it verify a later one")

	third := digestOf(DigestChain, 80, 9)
	s.step(Digests{[]Digest{third}})
	s.repliesAsCopy(1, third)
	require.Equal(t, VerdictNone, s.n.Verdict(), "the dissenter has replaced its store")
}

func TestDigests_ACopyIsVerifiedByBothKindsFromItsInstanceOn(t *testing.T) {
	s := copyAt(t)
	older := digestOf(DigestContent, 90, 1)
	content := digestOf(DigestContent, 99, 1)
	chain := digestOf(DigestChain, 99, 1)
	s.step(Digests{[]Digest{older, content, chain}})
	s.beats(DigestReport{content, 0b010}, DigestReport{chain, 0b010})
	require.True(t, s.n.UnverifiedCopy(), "the master may be its source")
	require.True(t, sent[*HeartbeatReply](append(s.eff.Send, s.eff.SendAfterSync...)).UnverifiedCopy)
	s.beats(DigestReport{older, 0b110}, DigestReport{chain, 0b110})
	require.True(t, s.n.UnverifiedCopy(), "the data may have diverged after the older digest")
	s.beats(DigestReport{content, 0b110})
	require.False(t, s.n.UnverifiedCopy())

	s.step(Installed{Through: 105, UnverifiedCopy: true})
	s.step(Rebuild{})
	require.True(t, s.n.UnverifiedCopy(), "a repair may still use this store")
	s.step(Installed{Through: 106})
	require.False(t, s.n.UnverifiedCopy())
}

func TestDigests_ADisputeRevealsTheOlderDigestsThatCanVerifyACopy(t *testing.T) {
	for version, want := range map[byte]int{7: sentDigests, 8: 5} {
		s := soloAt(t)
		s.n.identity.genesis.Version = version
		for i := Instance(60); i <= 64; i++ {
			s.step(Digests{[]Digest{digestOf(DigestChain, i, 1)}})
		}
		require.Len(t, s.n.newestDigests(), sentDigests)
		s.beats(DigestReport{digestOf(DigestChain, 64, 9), 0b010})
		require.Len(t, s.n.newestDigests(), want)
		require.Len(t, s.n.digestReports(), want)
	}
}

func TestDigests_CopiesCountIfAllVotersAgree(t *testing.T) {
	s := copyAt(t).leads()
	digests := []Digest{digestOf(DigestChain, 99, 1), digestOf(DigestContent, 99, 1)}
	s.step(Digests{digests})
	s.replies(1, digests...)
	require.True(t, s.n.UnverifiedCopy())
	require.Empty(t, s.n.agreedDigests(), "a learner is neither verified nor outvoted")
	require.True(t, s.n.digestAgrees(digests), "but it can replace the third voter")
	s.repliesAsCopy(2, digests...)
	require.False(t, s.n.UnverifiedCopy())
	require.Equal(t, digests, s.n.agreedDigests())
}

func TestDigests_ARebuiltPeerIsCheckedByItsNewDigests(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1)}})
	s.replies(1, digestOf(DigestChain, 64, 2))
	s.replies(1, digestOf(DigestChain, 64, 1))
	own := s.n.keptDigest(DigestChain, 64)
	require.Equal(t, SeatSet(0b011), own.agree)
	require.Empty(t, own.differ)
	require.Equal(t, VerdictNone, s.n.Verdict())
	s.replies(1, digestOf(DigestChain, 64, 3))
	s.replies(1, digestOf(DigestChain, 64, 2))
	require.Equal(t, SeatSet(0b001), own.agree)
	require.Equal(t, []seatSum{{1, [16]byte{2}}}, own.differ)
}

func TestDigests_WithoutAMajorityNobodyServes(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 60, 7), digestOf(DigestChain, 64, 1)}})
	s.replies(1, digestOf(DigestChain, 64, 2))
	s.replies(2, digestOf(DigestChain, 64, 3))
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	require.Equal(t, RoleMaster, s.n.Role(), "it goes on comparing")
	require.Zero(t, s.n.LeaseEnd())
	require.Zero(t, s.n.FreeSlots())
	s.step(Propose{RequestID: 3, Value: val("x")})
	require.Equal(t, []Failure{{3, NotMaster}}, s.eff.Failed)

	// The state ends with the next digest on which a majority agrees, but not with an older digest.
	s.replies(1, digestOf(DigestChain, 60, 7))
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	s.step(Digests{[]Digest{digestOf(DigestContent, 65, 1), digestOf(DigestChain, 70, 4)}})
	s.replies(1, digestOf(DigestContent, 65, 1))
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "equal contents don't make the results equal")
	s.replies(1, digestOf(DigestChain, 70, 4))
	require.Equal(t, VerdictNone, s.n.Verdict())
	require.Positive(t, s.n.FreeSlots())
	s.replies(2, digestOf(DigestChain, 64, 2))
	require.Equal(t, VerdictNone, s.n.Verdict(), "what lies below a verified digest is ignored")
}

func TestDigests_AnUnverifiedFollowerServesNothingWhenItLeads(t *testing.T) {
	s := soloAt(t)
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1)}})
	s.beats(DigestReport{digestOf(DigestChain, 64, 2), 0b010})
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	s.beats(DigestReport{digestOf(DigestChain, 64, 1), 0b110})
	require.Equal(t, VerdictNone, s.n.Verdict(), "its master was the odd one and has been rebuilt")
	s.step(Digests{[]Digest{digestOf(DigestChain, 70, 1)}})
	s.beats(DigestReport{digestOf(DigestChain, 70, 2), 0b010})
	s.step(Installed{Through: 105})
	require.Equal(t, VerdictNone, s.n.Verdict(), "the unverified state is gone")
	require.Empty(t, s.n.newestDigests())
}

// Without updates there would be no further digest, and the mismatch would never be resolved.
func TestDigests_AnUnverifiedMasterAsksForTheNextDigest(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1)}})
	s.replies(1, digestOf(DigestChain, 64, 2))
	require.Nil(t, sent[*Accept](s.eff.Send), "the next response resolves most mismatches")
	b := s.n.Ballot()
	proposed := 0
	for range 10 {
		s.synced()
		s.hear(1, &Accepted{B: b, Through: s.n.Last(), Commit: 100})
		s.wait(testLease / 10)
		if m := sent[*Accept](s.eff.Send); m != nil && len(m.Values) > 0 {
			require.Equal(t, KindCheckpoint, m.Values[0].Kind())
			proposed++
		}
		s.replies(2)
		if s.n.InFlight() == 0 {
			require.LessOrEqual(t, s.eff.Wake, s.n.digests.freezeAt, "the next attempt does not wait for other input")
		}
	}
	require.Equal(t, 2, proposed, "two in a lease period")
	for range 9 {
		s.wait(testLease / 10)
		s.replies(2)
	}
	require.LessOrEqual(t, s.n.InFlight(), 1, "and none on top of one that isn't chosen")
}

func TestDigests_ANewMismatchIsCheckedAgainstAllKnownDigests(t *testing.T) {
	// n1 is master and reports that n2 agrees with it. This proves that n0 has diverged, although
	// n2 never sent a message to n0.
	s := soloAt(t)
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 9), digestOf(DigestChain, 70, 9)}})
	s.beats(DigestReport{digestOf(DigestChain, 64, 1), 0b010})
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	s.beats(DigestReport{digestOf(DigestChain, 64, 1), 0b110})
	require.Equal(t, VerdictDiverged, s.n.Verdict())
}

func TestDigests_KeepsSixteenOfEachAndIgnoresRepeats(t *testing.T) {
	s := soloAt(t)
	for i := Instance(1); i <= 40; i++ {
		s.step(Digests{[]Digest{digestOf(DigestChain, i, 1), digestOf(DigestChain, i, 2)}})
	}
	require.Len(t, s.n.digests.kept[0], keptDigests)
	require.Nil(t, s.n.keptDigest(DigestChain, 24))
	require.Equal(t, byte(1), s.n.keptDigest(DigestChain, 25).Sum[0])
	require.Nil(t, s.n.keptDigest(77, 25), "a kind that nobody knows")
	require.Len(t, s.n.newestDigests(), sentDigests)
}

func TestDigests_StateIsCopiedAndEncoded(t *testing.T) {
	s := soloAt(t).leads()
	s.step(Digests{[]Digest{digestOf(DigestChain, 64, 1)}})
	before := s.n.Clone()
	s.replies(1, digestOf(DigestChain, 64, 2))
	require.Equal(t, VerdictNone, before.Verdict())
	require.Empty(t, before.digests.kept[0][0].differ)
	copied := before.Clone()
	require.NoError(t, copied.LoadState(s.n.AppendState(nil), s.n.AppendTimers(nil)))
	require.Equal(t, VerdictUnverified, copied.Verdict())
	require.Equal(t, s.n.AppendState(nil), copied.AppendState(nil))
}

// astray gives every host digests at every fourth instance and at freeze points. From the given
// instance on, the hosts in odd have different checksums.
func (c *cluster) astray(from Instance, odd map[int]byte) {
	for k, h := range c.hosts {
		h.digests = func(i Instance) []Digest {
			sum := byte(i)
			if i >= from {
				sum += odd[k]
			}
			if h.values[i].Kind() == KindCheckpoint {
				return []Digest{digestOf(DigestChain, i, sum), digestOf(DigestContent, i, sum)}
			}
			if i%4 == 0 {
				return []Digest{digestOf(DigestChain, i, sum)}
			}
			return nil
		}
	}
}

func (c *cluster) verdicts() (v []Verdict) {
	for _, h := range c.hosts {
		v = append(v, h.node.Verdict())
	}
	return v
}

func TestDivergence_ExactlyTheDivergedNodeIsFound(t *testing.T) {
	for odd := range 3 {
		c := newCluster(t, 3)
		c.astray(8, map[int]byte{odd: 100})
		c.elect()
		for range 8 {
			c.until("a free slot", 20*time.Second, func() bool { return c.master() != nil && c.master().node.FreeSlots() > 0 })
			c.propose(c.master(), "x")
			c.run(10 * time.Millisecond)
		}
		want := []Verdict{VerdictNone, VerdictNone, VerdictNone}
		want[odd] = VerdictDiverged
		c.until("the odd one is found", 10*time.Second, func() bool { return c.hosts[odd].node.Verdict() == VerdictDiverged })
		m := c.elect()
		require.Equal(t, want, c.verdicts())
		require.NotEqual(t, c.hosts[odd], m)
		// After it is rebuilt from a peer, the node behaves like any other.
		c.astray(0, nil)
		h := c.hosts[odd]
		c.step(h, Rebuild{})
		h.applied = h.node.Commit()
		c.step(h, Installed{Through: h.node.Commit()})
		for range 8 {
			c.propose(m, "y")
			c.run(10 * time.Millisecond)
		}
		c.run(time.Second)
		require.Equal(t, make([]Verdict, 3), c.verdicts())
	}
}

// Followers compare digests only with the master. A master that cannot reach the third node would
// prevent all nodes from determining which state is right.
func TestDivergence_AMasterThatCannotReachAllNodesLetsOthersCompare(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	isolated, third := m.cfg.Self, (m.cfg.Self+1)%3
	c.cut = func(from, to Seat, _ Message) bool { return from == third && to == isolated }
	c.astray(4, map[int]byte{int(isolated): 100})
	for range 8 {
		c.propose(m, "x")
		c.run(10 * time.Millisecond)
	}
	c.until("nobody knows", 5*time.Second, func() bool { return m.node.Verdict() == VerdictUnverified })
	c.until("the others serve", 20*time.Second, func() bool { return c.master() != nil && c.master() != m && c.master().node.FreeSlots() > 0 })
}

func TestDivergence_TwoNodesStopAndAnOperatorChooses(t *testing.T) {
	c := newCluster(t, 2)
	c.astray(4, map[int]byte{1: 100})
	m := c.elect()
	for range 4 {
		c.propose(m, "x")
		c.run(10 * time.Millisecond)
	}
	c.until("both stop", 5*time.Second, func() bool {
		return c.hosts[0].node.Verdict() == VerdictUnverified && c.hosts[1].node.Verdict() == VerdictUnverified
	})
	c.run(20 * time.Second)
	require.Nil(t, c.master(), "also after a change of masters")
	// The operator trusts n0, so n1 gets a copy of its state.
	c.astray(4, nil)
	c.step(c.hosts[1], Rebuild{})
	c.hosts[1].applied = c.hosts[1].node.Commit()
	c.step(c.hosts[1], Installed{Through: c.hosts[1].node.Commit()})
	c.elect()
	require.Equal(t, make([]Verdict, 2), c.verdicts())
}

// The transcript shows the messages after a follower's state machine has diverged.
func TestConversation_ADivergedNode(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	odd := int(m.cfg.Self+1) % 3
	c.astray(4, map[int]byte{odd: 100})
	var out strings.Builder
	for range 4 {
		c.propose(m, "x")
		c.run(10 * time.Millisecond)
	}
	c.transcript = &out
	c.until("it is found", 2*time.Second, func() bool { return c.hosts[odd].node.Verdict() == VerdictDiverged })
	golden(t, "a-diverged-node", out.String())
}
