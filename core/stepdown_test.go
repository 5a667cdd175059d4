package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// lagging responds to the next heartbeat as a voter that cannot obtain the chosen entries.
func (s *solo) lagging(from ...Seat) {
	s.wait(testLease / 5)
	for _, seat := range from {
		s.hear(seat, &HeartbeatReply{B: s.n.Ballot(), Round: s.n.lease.round, Granted: true, Promised: s.n.Ballot(), Last: 1, Lags: true})
	}
}

func TestLag_AMasterWhoseFollowersLearnNothingStepsDown(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.lagging(1)
	require.Equal(t, RoleMaster, s.n.Role(), "one of them may learn it from the other")
	s.lagging(2)
	require.Equal(t, RoleFollower, s.n.Role())
}

func TestLag_AMasterStaysUnlessTheLaggingCanElect(t *testing.T) {
	for name, spoil := range map[string]func(*solo){
		"one was heard long ago":     func(s *solo) { s.n.proposer.progress[2].grantedAt = 1 },
		"none of them may lead":      func(s *solo) { s.n.cfg.Seats[1].Witness, s.n.cfg.Seats[2].Witness = true, true },
		"it gave way not long ago":   func(s *solo) { s.n.election.lagBackoff.until = s.now.Add(testLease) },
		"the other learns something": func(s *solo) { s.n.proposer.progress[2].lags = false },
	} {
		s := newSolo(t, Restored{}).serve()
		s.lagging()
		s.n.proposer.progress[2] = progress{grantedAt: s.now, lags: true}
		unspoilt := *s
		unspoilt.n = s.n.Clone()
		unspoilt.lagging(1)
		require.Equal(t, RoleFollower, unspoilt.n.Role(), "without that")
		spoil(s)
		s.lagging(1)
		require.Equal(t, RoleMaster, s.n.Role(), name)
	}
}

func TestLag_AMasterStepsDownLaterEachTime(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.lagging(1, 2)
	first := s.n.election.lagBackoff
	require.Equal(t, first.until, s.now.Add(first.wait))
	s.n.election.lagBackoff.until = 0
	s.lead()
	s.lagging(1, 2)
	require.Equal(t, 2*first.wait, s.n.election.lagBackoff.wait)
}

// lag delivers a heartbeat with the given commit index after a fifth of a lease period, and returns
// whether the response reports a lag.
func (s *solo) lag(commit Instance) bool {
	s.beat(testLease/5, commit)
	return sent[*HeartbeatReply](s.eff.Send).Lags
}

func TestLag_IsReportedAfterTwoPeriodsWithoutProgress(t *testing.T) {
	s := granted(t)
	for range 20 {
		require.False(t, s.lag(0), "nothing is lacking")
	}
	for range 2 {
		for range lagsAfter*5 - 1 {
			require.False(t, s.lag(9))
		}
		require.True(t, s.lag(9))
		s.hear(2, &Entries{Commit: 9, Entries: []Entry{{Instance: s.n.learner.commit + 1, Ballot: b1, Value: Value{1}}}})
		require.False(t, s.lag(9), "it has learned something")
	}
	s.now = s.now.Add(5 * testLease)
	require.False(t, s.lag(9), "nobody led: there was nobody to give it")
	s.n.learner.rebuilding = true
	for range 3 * lagsAfter * 5 {
		require.False(t, s.lag(9), "it could not lead")
	}
	s.n.cfg.Seats[0].Witness = true
	require.True(t, s.lag(9), "but a witness votes")
}

func TestStepDown_WaitsLongerForAnOversizedValue(t *testing.T) {
	for size, timeouts := range map[int]time.Duration{MaxBatchBytes: 1, 16 << 20: 2, 32 << 20: 4} {
		s := newSolo(t, Restored{HardState: HardState{LongestLease: testLease}}).serve()
		s.n.Step(s.n.now, Propose{RequestID: 1, Value: EncodeBatch([][]byte{make([]byte, size)})})
		require.Equal(t, timeouts*testLease, s.n.stallWake().Sub(s.n.now))
	}
}
