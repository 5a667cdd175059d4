package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// This file tests which messages count as a promise or a vote.

// campaign makes n0 a candidate whose own promise is not yet durable, and returns its ballot.
func (s *solo) campaign() Ballot {
	s.wait(testLease)
	ask := sent[*PreVote](s.eff.Send)
	require.NotNil(s.t, ask, "%v", s.n)
	s.hear(1, &PreVoteGranted{B: ask.B})
	require.Equal(s.t, RoleCandidate, s.n.Role())
	return ask.B
}

func TestCandidate_OneVoterPromisesOnce(t *testing.T) {
	s := newSolo(t, Restored{})
	b := s.campaign()
	for range 3 {
		s.hear(1, &Promise{B: b, From: 1})
		require.Equal(t, RoleCandidate, s.n.Role(), "its own promise isn't durable, and n1's is one")
	}
	s.step(Durable{Through: s.n.log.lastPosition - 1})
	require.Equal(t, RoleCandidate, s.n.Role())
	s.synced()
	require.Equal(t, RoleMaster, s.n.Role())
}

// A Release may be in flight, so the candidate soon repeats its request, but at increasing
// intervals.
func TestCandidate_RefusedForAGrantDoesNotRetryForever(t *testing.T) {
	s := newSolo(t, Restored{})
	b := s.campaign()
	s.now = s.eff.Wake - 1000
	require.Nil(t, sent[*Prepare](s.step(Tick{}).SendAfterSync), "the first waits for the disk")
	s.synced()
	asked := 0
	for s.n.Role() == RoleCandidate {
		if sent[*Prepare](s.eff.SendAfterSync) != nil {
			asked++
			s.hear(1, &Nack{B: b, Reason: RefusedGrant})
		}
		s.now = s.eff.Wake - 1000
		s.step(Tick{})
	}
	require.Greater(t, asked, 4)
	require.Less(t, asked, 15)
}

func TestCandidate_APromiseThatIsNotAboutThisCampaignDoesNotCount(t *testing.T) {
	for what, spoil := range map[string]func(*Promise){ // the cases are independent
		"an earlier ballot":  func(m *Promise) { m.B.Round-- },
		"an earlier start":   func(m *Promise) { m.From-- },
		"a later start":      func(m *Promise) { m.From++ },
		"an entry is left":   func(m *Promise) { m.Entries = []Entry{{6, b1, val("x")}} },
		"something is lost":  func(m *Promise) { m.Unknown = []Unknown{{5, b1}} },
		"a later commit":     func(m *Promise) { m.Commit = m.From },
		"nothing is spoiled": func(*Promise) {},
	} {
		s := newSolo(t, Restored{HardState: HardState{Commit: 4}})
		b := s.campaign()
		s.synced()
		m := &Promise{B: b, From: 5, Commit: 4}
		spoil(m)
		s.hear(1, m)
		require.Equal(t, what == "nothing is spoiled", s.n.Role() == RoleMaster, what)
		require.Equal(t, what == "a later commit", sent[*Fetch](s.eff.Send) != nil, what)
	}
}

func TestMaster_AVoteOfAnEarlierBallotDoesNotCount(t *testing.T) {
	s := newSolo(t, Restored{}).lead()
	s.synced()
	old, now := s.n.Ballot(), s.n.Ballot()
	old.Round--
	s.hear(1, &Accepted{B: old, Through: 1})
	require.Zero(t, s.n.Commit())
	s.hear(1, &Chosen{B: old, Commit: 9})
	s.hear(1, &HeartbeatReply{B: old, Round: 1, Granted: true, Promised: old, Commit: 9})
	require.Equal(t, RoleMaster, s.n.Role(), "what a peer told of an earlier ballot was heard then")
	require.Zero(t, s.n.lease.end)
	s.hear(1, &Accepted{B: now, Through: 1})
	require.Equal(t, Instance(1), s.n.Commit())
}

func TestMaster_ItsOwnVoteCountsOnlyForDurableEntries(t *testing.T) {
	s := newSolo(t, Restored{}).lead()
	b := s.n.Ballot()
	s.hear(1, &Accepted{B: b, Through: 1})
	s.synced()
	require.Equal(t, Instance(1), s.n.Commit())
	s.step(Propose{RequestID: 1, Value: val("a")})
	first := s.n.log.lastPosition
	s.step(Propose{RequestID: 2, Value: val("b")})
	s.hear(1, &Accepted{B: b, Through: 3, Commit: 1})
	require.Equal(t, Instance(1), s.n.Commit())
	s.step(Durable{Through: first})
	require.Equal(t, Instance(2), s.n.Commit())
	s.synced()
	require.Equal(t, Instance(3), s.n.Commit())
}

// Entries that were buffered after a gap are discarded when the ballot changes.
func TestAccept_ParkedEntriesAreDroppedWithTheirBallot(t *testing.T) {
	s := newSolo(t, Restored{})
	s.hear(1, &Accept{B: b1, First: 1, From: 2, Values: []Value{val("2 in b1")}})
	s.hear(2, &Accept{B: b2, First: 1, From: 1, Values: []Value{val("1 in b2")}})
	require.Equal(t, []Entry{{1, b2, val("1 in b2")}}, s.n.acceptor.suffix(1))
	require.Equal(t, &Accepted{B: b2, Through: 1}, sent[*Accepted](s.eff.SendAfterSync))
}

func TestHeartbeat_ReplyReportsEntriesHeldInItsBallot(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease},
		Entries: []Entry{{1, b1, val("x")}, {2, b1, val("y")}}})
	s.wait(2 * testLease)
	for held := range Instance(3) {
		s.hear(2, &Heartbeat{B: b2, Round: uint64(held) + 1, Period: testLease, First: 1})
		reply := sent[*HeartbeatReply](append(s.eff.Send, s.eff.SendAfterSync...))
		require.Equal(t, held, reply.Last, "or the master would never send the rest again")
		s.hear(2, &Accept{B: b2, First: 1, From: held + 1, Values: []Value{val("new")}})
	}
}

func TestMaster_CountsItsVoteForARecoveredValueOnlyOnceItIsDurableAgain(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1}, Entries: []Entry{{1, b1, val("x")}}}).lead()
	s.step(Durable{Through: s.n.log.lastPosition - 1})
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 1})
	require.Zero(t, s.n.Commit())
	s.synced()
	require.EqualValues(t, 1, s.n.Commit())
}
