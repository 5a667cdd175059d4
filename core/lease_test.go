package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// mayAsk returns the reason why n0 would now refuse a promise to n2, if there is one.
func (s *solo) mayAsk() Refusal {
	s.hear(2, &PreVote{B: Ballot{Round: 1000, Member: 3}, From: s.n.Commit() + 1})
	if sent[*PreVoteGranted](s.eff.Send) != nil {
		return 0
	}
	return sent[*Nack](s.eff.SendAfterSync).Reason
}

// Both ends are checked to the microsecond, which is the duration of a step in these tests.
func TestGrantAndQuarantine_LastForThePeriodAndTwiceTheDrift(t *testing.T) {
	whole := testLease + 2*Drift(testLease)
	for _, c := range []struct {
		name   string
		start  Restored
		begin  func(*solo)
		reason Refusal
	}{
		{"a grant", Restored{}, func(s *solo) {
			s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1})
		}, RefusedGrant},
		{"a shorter grant in the same ballot changes nothing", Restored{}, func(s *solo) {
			s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1})
			s.now -= 1000 // both at once
			s.hear(1, &Heartbeat{B: b1, Round: 2, Period: testLease / 2, First: 1})
			require.Equal(t, testLease, s.eff.State.LongestLease)
		}, RefusedGrant},
		{"a grant replaces a longer one in the same owner's lower ballot", Restored{}, func(s *solo) {
			s.hear(1, &Heartbeat{B: b1, Round: 1, Period: 5 * testLease, First: 1})
			s.hear(1, &Heartbeat{B: b3, Round: 1, Period: testLease, First: 1})
		}, RefusedGrant},
		{"a grant replaces a longer quarantine", Restored{HardState: HardState{Promised: b1, LongestLease: 5 * testLease}}, func(s *solo) {
			s.hear(1, &Heartbeat{B: b3, Round: 1, Period: testLease, First: 1})
		}, RefusedGrant},
		{"a restart", Restored{HardState: HardState{Promised: b1, LongestLease: testLease}}, func(*solo) {}, RefusedQuarantine},
	} {
		s := newSolo(t, c.start)
		c.begin(s)
		s.now = s.now.Add(whole - 2*time.Microsecond)
		require.Equal(t, c.reason, s.mayAsk(), c.name)
		require.Zero(t, s.mayAsk(), c.name)
	}
}

func TestQuarantine_NoneForANodeThatNeverGranted(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1}})
	require.Zero(t, s.mayAsk())
}

func TestStoredPeriod_FollowsTheFirstGrantOfEachBallot(t *testing.T) {
	const long = 5 * testLease
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: long}})
	s.hear(1, &Heartbeat{B: b1, Round: 1, Period: long, First: 1})
	require.False(t, s.eff.Save, "the master still uses the long period")

	s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease, First: 1})
	require.True(t, s.eff.Save)
	require.Equal(t, HardState{Promised: b2, LongestLease: testLease}, s.eff.State)

	// The long period is still on disk, but the pending write is about to replace it.
	s.hear(1, &Heartbeat{B: b3, Round: 1, Period: long, First: 1})
	require.Equal(t, HardState{Promised: b3, LongestLease: long}, s.eff.State)
	require.Nil(t, sent[*HeartbeatReply](s.eff.Send))
	s.synced()

	s.hear(2, &Heartbeat{B: b2, Round: 2, Period: testLease, First: 1})
	require.Equal(t, long, s.eff.State.LongestLease, "a delayed heartbeat of a lower ballot")
}

func TestStoredPeriod_IsLoweredInABallotThatWasAlreadyPromised(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: 5 * testLease}})
	s.hear(1, &Prepare{B: b3, From: 1})
	require.Equal(t, HardState{Promised: b3, LongestLease: 5 * testLease}, s.eff.State)
	s.synced()
	s.hear(1, &Heartbeat{B: b3, Round: 1, Period: testLease, First: 1})
	require.True(t, s.eff.Save)
	require.Equal(t, testLease, s.eff.State.LongestLease)
	require.NotNil(t, sent[*HeartbeatReply](s.eff.Send), "the longer period on disk covers the grant")
}

func TestStoredPeriod_IsLoweredByANewMaster(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{LongestLease: 2 * testLease}})
	s.now = s.now.Add(2 * testLease)
	s.lead()
	require.Equal(t, testLease, s.eff.State.LongestLease)
}

// A grant relies on the promise that is durable, and not on a promise in a batch that is not synced
// yet.
func TestGrant_IsSentAtOnceOnlyInADurableBallot(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{LongestLease: time.Minute}})
	s.wait(2 * time.Minute)
	s.hear(1, &Prepare{B: b1, From: 1})
	s.hear(2, &Prepare{B: b2, From: 1})
	s.step(Durable{Through: s.n.log.lastPosition - 1})
	s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease, First: 1})
	require.Nil(t, sent[*HeartbeatReply](s.eff.Send))
	require.NotNil(t, sent[*HeartbeatReply](s.eff.SendAfterSync))
	s.synced()
	s.hear(2, &Heartbeat{B: b2, Round: 2, Period: testLease, First: 1})
	require.NotNil(t, sent[*HeartbeatReply](s.eff.Send))
}

func TestMaster_WithoutALeaseStepsDownWhenItsPeriodIsOver(t *testing.T) {
	for _, granted := range []bool{false, true} {
		s := newSolo(t, Restored{HardState: HardState{LongestLease: testLease}}).lead()
		b, end := s.n.Ballot(), s.now.Add(testLease)
		s.hear(1, &Accepted{B: b, Through: 1})
		s.synced()
		s.step(Applied{Through: 1})
		if granted {
			s.wait(testLease / 5)
			end = s.now.Add(testLease)
			s.hear(1, &HeartbeatReply{B: b, Round: 2, Granted: true, Promised: b})
			require.Equal(t, end, s.n.LeaseEnd())
		}
		s.now = end - 2000
		s.step(Tick{})
		require.Equal(t, RoleMaster, s.n.Role(), "granted %v", granted)
		s.step(Tick{})
		require.Equal(t, RoleFollower, s.n.Role(), "granted %v", granted)
		require.Zero(t, s.n.LeaseEnd())
	}
}
