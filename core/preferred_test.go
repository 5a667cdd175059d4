package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file tests on a single node which nodes may lead and which are preferred. The helpers are in
// claims_test.go.

// preferred returns n0 as a preferred master that currently follows n1.
func preferred(t *testing.T) *solo {
	s := granted(t)
	s.n.cfg.Preferred = 0b001
	return s
}

// beat delivers n1's next heartbeat after d, and reports whether the response asks for leadership.
func (s *solo) beat(d time.Duration, commit Instance) bool {
	s.t.Helper()
	s.now = s.now.Add(d)
	s.hear(1, &Heartbeat{B: b1, Round: 2, Period: testLease, First: 1, Commit: commit, Last: commit})
	reply := sent[*HeartbeatReply](s.eff.Send)
	require.NotNil(s.t, reply)
	require.True(s.t, reply.Ready || !reply.WantsToLead, "who wishes to lead must be fit")
	return reply.WantsToLead
}

func TestWantsToLead_OnlyAfterTwoPeriodsOfBeingReady(t *testing.T) {
	s := preferred(t)
	for range 9 {
		require.False(t, s.beat(testLease/5, 0))
	}
	require.True(t, s.beat(testLease/5, 0))
}

func TestWantsToLead_TheConfiguredTimeCounts(t *testing.T) {
	s := preferred(t)
	s.n.cfg.StableFor = time.Second
	require.False(t, s.beat(time.Second/3, 0))
	require.False(t, s.beat(time.Second/3, 0))
	require.True(t, s.beat(time.Second/2, 0))
}

func TestWantsToLead_EveryBreakRestartsTheWait(t *testing.T) {
	for _, c := range []struct {
		name  string
		spoil func(*solo)
	}{
		{"no master for a while", func(s *solo) { s.now = s.now.Add(testLease + margin(testLease)) }},
		{"behind", func(s *solo) {
			s.beat(0, 5*DefaultAlpha)
			s.n.learner.commit, s.n.acceptor.commit, s.n.learner.applied = 80, 80, 80
		}},
		{"slow to apply", func(s *solo) {
			s.n.learner.commit, s.n.acceptor.commit = 80, 80
			s.beat(0, 80)
			s.step(Applied{Through: 80})
		}},
		{"installing", func(s *solo) { s.step(Installing{On: true}); s.beat(0, 0); s.step(Installing{On: false}) }},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := preferred(t)
			for range 8 {
				s.beat(testLease/5, 0)
			}
			c.spoil(s)
			for range 10 {
				require.False(t, s.beat(testLease/5, s.n.Commit()))
			}
			require.True(t, s.beat(testLease/5, s.n.Commit()))
		})
	}
}

func TestWantsToLead_OnlyIfPreferred(t *testing.T) {
	s := preferred(t)
	s.n.cfg.Preferred = 0b100
	for range 20 {
		require.False(t, s.beat(testLease/5, 0))
	}
}

// wish delivers a response from n1 to the newest heartbeat of n0, which asks for leadership.
func (s *solo) wish() {
	b := s.n.Ballot()
	s.hear(1, &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: s.n.Last(),
		Commit: s.n.Commit(), Ready: true, WantsToLead: true})
}

func TestWantsToLead_IsGrantedByAMasterThatIsNotPreferredItself(t *testing.T) {
	for _, c := range []struct {
		name      string
		preferred SeatSet
		granted   bool
	}{
		{"n1 is preferred", 0b010, true},
		{"both are", 0b011, false},
		{"this configuration does not know of it", 0b100, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := newSolo(t, Restored{}).serve()
			s.n.cfg.Preferred = c.preferred
			s.wish()
			require.Equal(t, c.granted, sent[*TimeoutNow](s.eff.Send) != nil)
			require.Empty(t, s.eff.Outcomes, "nobody asked for a response")
		})
	}
}

func TestWantsToLead_AFailedRequestIsNotGrantedAgainAtOnce(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.n.cfg.Preferred = 0b010
	s.step(Propose{RequestID: 1, Value: val("x")}) // never accepted by n1 or n2
	s.wish()
	require.True(t, s.n.proposer.handOver.active)
	for range 10 {
		s.wait(testLease / 20)
	}
	require.False(t, s.n.proposer.handOver.active)
	require.Empty(t, s.eff.Outcomes)
	s.wish()
	require.False(t, s.n.proposer.handOver.active)
	s.n.now, s.now = s.now.Add(2*testLease), s.now.Add(2*testLease)
	s.n.handOverToPreferred(1)
	require.False(t, s.n.proposer.handOver.active, "nor a node that is not heard of")
}

func TestConfig_SomebodyMustBeAbleToLead(t *testing.T) {
	for _, change := range []func(*Config){
		func(c *Config) { c.Seats[0].Witness, c.Seats[1].Witness, c.Seats[2].Witness = true, true, true },
		func(c *Config) { c.Seats[2].Learner, c.Masters = true, 0b100 },
		func(c *Config) { c.Seats[1].Witness, c.Masters = true, 0b010 },
	} {
		cfg := soloConfig()
		change(&cfg)
		require.ErrorContains(t, cfg.Validate(), "no node could ever be master")
	}
}

func TestCampaign_ANodeThatIsNotPreferredLetsOthersGoFirst(t *testing.T) {
	s := granted(t)
	s.n.cfg.Preferred = 0b010
	require.Zero(t, s.n.delayForPreferred(), "the master whose lease ran out is owed nothing")
	s.n.cfg.Preferred = 0b100
	require.Equal(t, testLease/4, s.n.delayForPreferred())
	s.n.cfg.Seats[2].Witness = true
	require.Zero(t, s.n.delayForPreferred(), "it cannot campaign")
	s.n.cfg.Seats[2].Witness, s.n.cfg.Preferred = false, 0b101
	require.Zero(t, s.n.delayForPreferred(), "it is preferred itself")
}

// A preferred node whose Accepts are lost once received leadership every few lease periods,
// indefinitely.
func TestWantsToLead_WaitsLongerAfterFailedTerms(t *testing.T) {
	s := preferred(t)
	s.n.cfg.StableFor = testLease
	wait := func(vain int) time.Duration {
		s.n.election.readiness = readiness{readySince: Never, failedBallots: vain}
		s.beat(testLease/5, 0)
		from := s.now
		for !s.beat(testLease/5, 0) {
		}
		return s.now.Sub(from).Round(time.Millisecond)
	}
	for vain, periods := range []time.Duration{1, 2, 4, 8} {
		require.Equal(t, periods*testLease, wait(vain))
	}
	require.Equal(t, testLease<<maxPreferredBackoff, wait(99))
	s.lead()
	require.Equal(t, 100, s.n.election.readiness.failedBallots)
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: s.n.Last()})
	require.Equal(t, 100, s.n.election.readiness.failedBallots)
	s.step(DropMaster{})
	require.Zero(t, s.n.election.readiness.failedBallots, "a voluntary step-down is not a failure")
}

// This is a regression test. A preferred node whose link kept failing committed one entry in each of its
// ballots, so its back-off never grew. The client leases restarted with each new master and never expired.
func TestWantsToLead_OnlyALastingTermEndsTheBackOff(t *testing.T) {
	s := preferred(t)
	s.lead()
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: s.n.Last()})
	leadFor := func(periods int) {
		for range 5 * periods {
			s.hear(1, &HeartbeatReply{B: s.n.Ballot(), Round: s.n.lease.round, Granted: true, Promised: s.n.Ballot()})
			s.wait(testLease / 5)
		}
		require.Equal(t, RoleMaster, s.n.Role())
	}
	leadFor(provenAfter - 1)
	require.Equal(t, 1, s.n.election.readiness.failedBallots)
	leadFor(2)
	require.Zero(t, s.n.election.readiness.failedBallots)
}

func TestWantsToLead_LeadingRestartsTheWait(t *testing.T) {
	s := preferred(t)
	s.beat(testLease/5, 0)
	s.n.decline(false) // an operator moves leadership away
	s.lead()
	require.Equal(t, readiness{readySince: Never, failedBallots: 1}, s.n.election.readiness)
}

// dropped returns a preferred node from which an operator has taken leadership. It becomes stable
// after half a lease period.
func dropped(t *testing.T, temporary bool) *solo {
	s := preferred(t)
	s.n.cfg.StableFor = testLease / 2
	s.n.decline(temporary)
	return s
}

// beatsUntilItAsks counts heartbeats, at five per lease period, until the node asks for leadership.
// It returns 100 if the node does not ask.
func (s *solo) beatsUntilItAsks() int {
	beats := 1
	for beats < 100 && !s.beat(testLease/5, 0) {
		beats++
	}
	return beats
}

func TestWantsToLead_APeriodAfterADropButNotAfterAMove(t *testing.T) {
	require.Equal(t, 5, dropped(t, true).beatsUntilItAsks())
	s := dropped(t, false)
	s.step(Maintenance{})
	require.Equal(t, 100, s.beatsUntilItAsks())
}

func TestWantsToLead_AsSoonAsMaintenanceHasEnded(t *testing.T) {
	s := dropped(t, true)
	s.step(Maintenance{Running: true})
	s.step(Maintenance{})
	require.Equal(t, 1, s.beatsUntilItAsks())

	s = dropped(t, true)
	s.step(Maintenance{Running: true})
	require.Equal(t, 100, s.beatsUntilItAsks())
	s.step(Maintenance{})
	require.Equal(t, 1, s.beatsUntilItAsks())
}
