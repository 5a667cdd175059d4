package core

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// inBallot returns all messages that could make a node adopt ballot b of n1.
func inBallot(b Ballot) []Message {
	return []Message{
		&PreVote{B: b, From: 1},
		&Prepare{B: b, From: 1},
		&Accept{B: b, First: 1, From: 1, Values: []Value{val("x")}},
		&Heartbeat{B: b, Round: 1, Period: testLease},
		&Release{B: b},
		&TimeoutNow{B: b},
		&Nack{Reason: RefusedPromised, Promised: b},
		&Entries{Commit: 1, Entries: []Entry{{1, b, val("x")}}},
	}
}

// A single message with a ballot near the maximum would otherwise leave no ballots for later
// elections.
//
// Limit: Ballot increase over a node's promised ballot
func TestLeap_ABallotFarAboveTheOwnIsRefused(t *testing.T) {
	for _, round := range []uint64{b2.Round + MaxLeap + 1, 1 << 63, math.MaxUint64} {
		for _, m := range inBallot(Ballot{round, 2}) {
			s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
			s.unmoved("a ballot too far above this node's own", s.from(1, m))
			from, b := s.n.RejectedBallot()
			require.Equal(t, Seat(1), from)
			require.Equal(t, Ballot{round, 2}, b)
			require.Less(t, s.n.nextBallot().Round, uint64(b2.Round+MaxLeap))
			require.Zero(t, s.n.lease.released)
		}
	}
	for _, m := range inBallot(Ballot{b2.Round + MaxLeap, 2}) {
		s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
		s.hear(1, m)
		require.Empty(t, s.n.refusals["a ballot too far above this node's own"], "%T", m)
	}
}

// An acknowledgement that a peer has recorded can void this node's vote, but not if its ballot is
// implausible.
func TestLeap_AnImplausibleAcknowledgedBallotTakesNoVote(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
	s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, Acked: Acknowledged{B: Ballot{math.MaxUint64, 1}}})
	require.True(t, s.n.votes())
}

// The other nodes may have reached that ballot while this node was down, so it eventually follows
// them.
func TestLeap_AClusterThatIsFarAheadIsFollowedAfterAWhile(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b2}})
	ahead := &Heartbeat{B: Ballot{1 << 40, 2}, Round: 1, Period: testLease}
	began := s.now
	for s.n.Promised() != ahead.B {
		require.Less(t, s.now.Sub(began), 12*testLease, "it never follows")
		s.hear(1, ahead)
		s.wait(testLease / 5)
	}
	require.Greater(t, s.now.Sub(began), 7*testLease)

	last := &Heartbeat{B: Ballot{math.MaxUint64, 2}, Round: 1, Period: testLease}
	for range 500 {
		s.hear(1, last)
		s.wait(testLease / 5)
	}
	require.Less(t, s.n.Promised().Round, uint64(1<<63), "however long somebody insists")
}

// When the ballots are exhausted, the node reports this and does not campaign in a ballot that was
// already used.
func TestLeap_AfterTheLastRoundNobodyCampaigns(t *testing.T) {
	for member := MemberID(1); member <= 2; member++ {
		s := newSolo(t, Restored{HardState: HardState{Promised: Ballot{math.MaxUint64, member}}})
		require.True(t, s.n.Exhausted(), "promised to member %d", member)
		s.wait(time.Minute)
		require.Equal(t, RoleFollower, s.n.Role())
	}
	require.False(t, newSolo(t, Restored{HardState: HardState{Promised: Ballot{math.MaxUint64 - 1, 3}}}).n.Exhausted())
}

// A grant cannot be revoked, so a grant for an hour could leave the cluster without a master for an
// hour.
//
// Limit: Lease period requested by a master
func TestHeartbeat_APeriodFarAboveTheOwnIsNotGranted(t *testing.T) {
	s := newSolo(t, Restored{})
	s.unmoved("lease period out of range", s.from(1, &Heartbeat{B: b1, Round: 1, Period: MaxPeriods*testLease + 1}))
	s.hear(1, &Heartbeat{B: b1, Round: 1, Period: MaxPeriods * testLease})
	require.Equal(t, b1, s.n.lease.grant)
}

// An election selects the entry with the highest ballot, so an entry with an impossible ballot must
// not count.
func TestLeap_APromiseOfAnEntryInAnImpossibleBallotDoesNotElect(t *testing.T) {
	s := newSolo(t, Restored{})
	s.wait(time.Minute)
	ask := sent[*PreVote](s.eff.Send)
	s.hear(1, &PreVoteGranted{B: ask.B})
	s.synced()
	s.unmoved("a ballot too far above this node's own", s.from(1, &Promise{B: ask.B, From: 1, Entries: []Entry{{1, Ballot{1 << 60, 2}, val("x")}}}))
	require.Equal(t, RoleCandidate, s.n.Role())
}
