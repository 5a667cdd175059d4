package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// This file tests the rules of a leadership transfer on a single node. The helpers are in
// claims_test.go.

// serve makes n0 a master with a lease, whose peers n1 and n2 hold all entries.
func (s *solo) serve() *solo {
	s.lead()
	b := s.n.Ballot()
	s.hear(1, &Accepted{B: b, Through: 1})
	s.synced()
	s.renew()
	s.step(Applied{Through: 1})
	require.Positive(s.t, s.n.LeaseEnd())
	return s
}

// renew lets both peers respond to the newest heartbeat.
func (s *solo) renew() {
	for _, seat := range []Seat{1, 2} {
		s.hear(seat, &HeartbeatReply{B: s.n.Ballot(), Round: s.n.lease.round, Granted: true, Promised: s.n.Ballot(),
			Last: s.n.Commit(), Commit: s.n.Commit(), Ready: true})
	}
}

func (s *solo) outcome() string {
	require.Len(s.t, s.eff.Outcomes, 1)
	return s.eff.Outcomes[0].Text
}

func TestHandOver_WaitsForValuesInFlightThenReleasesInOneStep(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{LongestLease: testLease}}).serve()
	b := s.n.Ballot()
	s.step(Propose{RequestID: 1, Value: val("x")})
	s.step(HandOver{To: NoSeat, RequestID: 7})
	require.Zero(t, s.n.FreeSlots(), "nothing more is admitted")
	require.True(t, s.n.AcceptsRequests(), "who queued may yet be served here")
	require.Nil(t, sent[*Release](s.eff.Send))
	s.hear(2, &Accepted{B: b, Through: 2, Commit: 1})
	require.Equal(t, RoleMaster, s.n.Role(), "one vote of three")
	require.Positive(t, s.n.LeaseEnd(), "it reads as long as it leads")
	s.synced()
	require.Equal(t, Instance(2), s.n.Commit())
	require.Equal(t, RoleFollower, s.n.Role())
	require.Zero(t, s.n.LeaseEnd(), "void before the first Release leaves")
	require.Equal(t, &Release{b}, sent[*Release](s.eff.Send))
	require.Equal(t, Instance(2), sent[*Accept](s.eff.Send).Commit, "the others hear what is chosen")
	for _, env := range s.eff.Send {
		if m, ok := env.Msg.(*TimeoutNow); ok {
			require.Equal(t, Seat(2), env.To, "n1 does not hold everything")
			require.Equal(t, &TimeoutNow{b, 2}, m)
		}
	}
	require.Empty(t, s.eff.Failed, "everything was chosen")
	require.Equal(t, "", s.outcome())
	require.False(t, s.n.AcceptsRequests())
}

func TestHandOver_TheOldBallotIsNeverUsedAgain(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{LongestLease: testLease}}).serve()
	b := s.n.Ballot()
	s.wait(testLease / 5)
	round := sent[*Heartbeat](s.eff.Send).Round
	s.step(HandOver{To: 1, RequestID: 7})
	require.Equal(t, "", s.outcome())
	s.hear(1, &HeartbeatReply{B: b, Round: round, Granted: true, Promised: b})
	require.Zero(t, s.n.LeaseEnd())
	require.Nil(t, sent[*Heartbeat](s.wait(testLease/5).Send))
	s.hear(1, &PreVote{B: Ballot{b.Round + 1, 2}, From: 2})
	require.NotNil(t, sent[*PreVoteGranted](s.eff.Send), "the grant to itself is void")
}

func TestHandOver_AbstainsForAPeriodThenCampaignsIfNobodyLeads(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.step(HandOver{To: 1, RequestID: 7})
	s.wait(testLease - time.Millisecond)
	require.Equal(t, RoleFollower, s.n.Role())
	s.wait(testLease / 7)
	require.Equal(t, RolePreCandidate, s.n.Role())
}

func TestHandOver_IsRepeatedUntilSomebodyCampaigns(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	b := s.n.Ballot()
	s.step(HandOver{To: 1, RequestID: 7})
	s.wait(testLease / 20)
	require.NotNil(t, sent[*TimeoutNow](s.eff.Send))
	require.Equal(t, &Release{b}, sent[*Release](s.eff.Send))
	s.hear(1, &Prepare{B: Ballot{b.Round + 1, 2}, From: 2})
	require.NotNil(t, sent[*Promise](s.eff.SendAfterSync))
	for range 5 {
		require.Nil(t, sent[*Release](s.wait(testLease/20).Send))
	}
}

func TestHandOver_IsGivenUpAfterHalfAPeriod(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.step(Propose{RequestID: 1, Value: val("x")})
	s.step(HandOver{To: 1, RequestID: 7})
	for range 9 {
		s.wait(testLease / 20)
		s.renewAs(true)
	}
	require.Equal(t, RoleMaster, s.n.Role())
	require.Empty(t, s.eff.Outcomes)
	s.wait(testLease / 20)
	require.Contains(t, s.outcome(), "in time")
	require.Equal(t, RoleMaster, s.n.Role(), "it had released nothing")
	require.Positive(t, s.n.FreeSlots())
}

// renewAs lets n1 respond without the entry in flight.
func (s *solo) renewAs(fit bool) {
	s.hear(1, &HeartbeatReply{B: s.n.Ballot(), Round: s.n.lease.round, Granted: true, Promised: s.n.Ballot(), Last: 1, Commit: 1, Ready: fit})
}

func TestHandOver_RefusedWithTheReason(t *testing.T) {
	master := func() *solo { return newSolo(t, Restored{}).serve() }
	for _, c := range []struct {
		name   string
		s      func() *solo
		to     Seat
		reason string
	}{
		{"no master", func() *solo { return newSolo(t, Restored{}) }, 1, "this node is not the master"},
		{"itself", master, 0, "n0 is already the master"},
		{"nobody", master, 9, "there is no such node"},
		{"silent", func() *solo { s := master(); s.n.now, s.now = s.now, s.now.Add(testLease*3/4); return s }, 1, "n1 is not responding"},
		{"unfit", func() *solo { s := master(); s.renewAs(false); return s }, 1, "n1 is not ready to lead"},
		{"behind", func() *solo {
			s := master()
			s.n.learner.commit += 100
			s.n.acceptor.commit += 100
			s.n.proposer.first = 1
			return s
		}, 2,
			"n2 is behind: its log ends at instance 1, and the commit index is 101"},
		{"witness", func() *solo { s := master(); s.n.cfg.Seats[1].Witness = true; return s }, 1, "n1 is a witness"},
		{"forced", func() *solo { s := master(); s.n.cfg.Masters = 0b101; return s }, 1, "the configuration does not let n1 be master"},
		{"nobody at all", func() *solo { s := master(); s.n.cfg.Masters = 0b001; return s }, NoSeat,
			"no node can take over: the configuration does not let n1 be master; the configuration does not let n2 be master"},
		{"twice", func() *solo {
			s := master()
			s.step(Propose{RequestID: 1, Value: val("x")})
			s.step(HandOver{To: 1, RequestID: 6})
			return s
		}, 2, "a leadership transfer is already in progress"},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := c.s()
			role := s.n.Role()
			s.step(HandOver{To: c.to, RequestID: 7})
			require.Equal(t, c.reason, s.outcome())
			require.Equal(t, role, s.n.Role())
			require.Nil(t, sent[*Release](s.eff.Send))
		})
	}
}

func TestHandOver_ReportsThatItWasOvertaken(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.step(Propose{RequestID: 1, Value: val("x")})
	s.step(HandOver{To: 1, RequestID: 7})
	s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 9})
	require.Contains(t, s.outcome(), "stopped leading")
}

// refused checks that the response is a refusal with that reason.
func (s *solo) refused(reason Refusal, why string) {
	s.t.Helper()
	no := sent[*Nack](s.eff.SendAfterSync)
	require.NotNil(s.t, no, why)
	require.Equal(s.t, reason, no.Reason, why)
}

// granted returns n0 as an acceptor whose grant for b1 is durable.
func granted(t *testing.T) *solo {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease}})
	s.wait(2 * testLease)
	s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1})
	require.True(t, sent[*HeartbeatReply](s.eff.Send).Granted)
	return s
}

func TestRelease_DropsTheGrantOfExactlyItsBallot(t *testing.T) {
	s := granted(t)
	s.hear(2, &Release{b2})
	s.hear(1, &Release{Ballot{4, 2}})
	s.hear(2, &PreVote{B: b2, From: 1})
	s.refused(RefusedGrant, "a grant of another ballot stays")
	s.hear(1, &Release{b1})
	s.hear(2, &PreVote{B: b2, From: 1})
	require.NotNil(t, sent[*PreVoteGranted](s.eff.Send))
}

func TestRelease_OnlyFromTheBallotsOwner(t *testing.T) {
	s := granted(t)
	s.hear(2, &Release{b1})
	s.hear(2, &PreVote{B: b2, From: 1})
	s.refused(RefusedGrant, "")
}

func TestRelease_IsNeverGrantedAgain(t *testing.T) {
	s := granted(t)
	s.hear(1, &Release{b1})
	s.hear(1, &Heartbeat{B: b1, Round: 2, Period: testLease, First: 1})
	require.Empty(t, s.eff.Send, "it left before the Release and came late")
	again, err := New(soloConfig(), Restored{}, 0)
	require.NoError(t, err)
	require.NoError(t, again.LoadState(s.n.AppendState(nil), s.n.AppendTimers(nil)))
	s.n = again
	s.hear(1, &Heartbeat{B: b1, Round: 2, Period: testLease, First: 1})
	require.Empty(t, s.eff.Send, "also by a node that was written and read back")
	s.hear(2, &PreVote{B: b2, From: 1})
	require.NotNil(t, sent[*PreVoteGranted](s.eff.Send))
	s.hear(1, &Heartbeat{B: b3, Round: 3, Period: testLease, First: 1})
	require.True(t, sent[*HeartbeatReply](s.eff.SendAfterSync).Granted, "another ballot of the same owner may be")
}

func TestRelease_EndsTheQuarantineForItsOwner(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease}})
	s.hear(2, &Release{b2})
	s.hear(1, &Release{Ballot{4, 2}})
	s.hear(2, &PreVote{B: b2, From: 1})
	s.refused(RefusedQuarantine, "of a lower ballot, or of another owner")
	s.hear(1, &Release{b1})
	s.hear(2, &PreVote{B: b2, From: 1})
	require.NotNil(t, sent[*PreVoteGranted](s.eff.Send))
}

func TestTimeoutNow_TheSuccessorCampaignsAtOnceAndWithoutAPreVote(t *testing.T) {
	s := granted(t)
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{val("x")}})
	s.hear(1, &TimeoutNow{B: b1, Commit: 1}) // implies the Release, which is delayed
	require.Equal(t, Instance(1), s.n.Commit())
	require.Equal(t, RoleCandidate, s.n.Role())
	require.True(t, s.eff.Save)
	require.Equal(t, &Prepare{B: Ballot{6, 1}, From: 2}, sent[*Prepare](s.eff.SendAfterSync))
	require.Nil(t, sent[*PreVote](s.eff.Send))
}

func TestTimeoutNow_OfAnOlderBallotIsNoReasonToCampaign(t *testing.T) {
	s := granted(t)
	s.wait(2 * testLease)
	s.hear(2, &Prepare{B: b2, From: 1})
	s.hear(1, &TimeoutNow{B: b1, Commit: 0})
	require.Equal(t, RoleFollower, s.n.Role())
	require.Equal(t, b2, s.n.Promised())
}

// The spec action LearnCommit accepts a commit index only from the promised ballot.
func TestTimeoutNow_OfAnOlderBallotCommitsNothing(t *testing.T) {
	s := newSolo(t, Restored{})
	s.hear(1, &Accept{B: b1, First: 1, From: 1, Values: []Value{val("x")}})
	s.synced()
	s.hear(2, &Prepare{B: b2, From: 1})
	s.synced()
	s.hear(1, &TimeoutNow{B: b1, Commit: 1})
	require.Zero(t, s.n.Commit())
	require.Equal(t, b2, s.n.Promised())
}

func TestTimeoutNow_ASuccessorThatLacksEntriesCatchesUpFirst(t *testing.T) {
	s := granted(t)
	s.hear(1, &TimeoutNow{B: b1, Commit: 1})
	require.Equal(t, RoleFollower, s.n.Role())
	require.Equal(t, &Fetch{From: 1, Through: 1}, sent[*Fetch](s.eff.Send))
	s.hear(1, &Entries{Commit: 1, Entries: []Entry{{1, b1, val("x")}}})
	s.wait(testLease / 64)
	require.Equal(t, RolePreCandidate, s.n.Role())
}

func TestTimeoutNow_EndsTheAbstentionAfterAnOwnHandOver(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	b := s.n.Ballot()
	next := Ballot{b.Round + 1, 2}
	s.step(HandOver{To: 1, RequestID: 7})
	s.hear(1, &Accept{B: next, First: 2, From: 2, Values: []Value{BarrierValue(next, 0)}})
	s.hear(1, &TimeoutNow{B: next, Commit: 3}) // it lacks instance 3
	s.hear(1, &Entries{Commit: 3, Entries: []Entry{{2, next, BarrierValue(next, 0)}, {3, next, val("x")}}})
	s.wait(testLease / 64)
	require.Equal(t, RolePreCandidate, s.n.Role())
}

func TestHandOver_ChoosesAPreferredNodeAmongThoseThatAreUpToDate(t *testing.T) {
	s := newSolo(t, Restored{}).serve()
	s.n.cfg.Preferred = 0b100
	s.step(HandOver{To: NoSeat, RequestID: 7})
	for _, env := range s.eff.Send {
		if env.Msg.Kind() == KindTimeoutNow {
			require.Equal(t, Seat(2), env.To)
		}
	}
	require.Equal(t, "", s.outcome())
}

func TestTimeoutNow_AnotherOwnersGrantIsStillHonoured(t *testing.T) {
	s := granted(t)
	s.hear(2, &Heartbeat{B: b2, Round: 1, Period: testLease, First: 1})
	s.hear(1, &TimeoutNow{B: b1})
	require.Equal(t, RoleFollower, s.n.Role())
	s.hear(1, &PreVote{B: b3, From: 1})
	s.refused(RefusedGrant, "")
}
