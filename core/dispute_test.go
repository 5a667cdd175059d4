package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// restartedInDispute returns a node like that of soloAt, which has stored the given disk as its dissenter.
func restartedInDispute(t *testing.T, disk Incarnation) *solo {
	return newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 99, LongestLease: testLease}, Applied: 99,
		Dissenters: []Incarnation{disk}})
}

func diskOf(t *testing.T, seat Seat) Incarnation { return soloAt(t).n.voter(seat).Incarnation }

func bothDigests(i Instance, sum byte) []Digest {
	return []Digest{digestOf(DigestChain, i, sum), digestOf(DigestContent, i, sum)}
}

func dissentersOf(n *Node) (seats []Seat) {
	for _, v := range n.Dissenters() {
		seats = append(seats, n.SeatOf(v.Name))
	}
	return seats
}

func TestDispute_IsResumedAfterARestartUntilAMajorityAgrees(t *testing.T) {
	s := restartedInDispute(t, diskOf(t, 2))
	require.Equal(t, VerdictUnverified, s.n.Verdict())
	require.Equal(t, []Seat{2}, dissentersOf(s.n))

	old := bothDigests(90, 1)
	s.step(Digests{old})
	s.beats(DigestReport{old[0], 0b010}, DigestReport{old[1], 0b010})
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "the stores may have diverged after these digests")

	own := bothDigests(99, 1)
	s.step(Digests{own})
	s.beats(DigestReport{own[0], 0}, DigestReport{own[1], 0})
	require.Equal(t, VerdictUnverified, s.n.Verdict(), "the master is a copy")
	require.Equal(t, SeatSet(0b101), sent[*HeartbeatReply](append(s.eff.Send, s.eff.SendAfterSync...)).Dispute)

	s.beats(DigestReport{own[0], 0b010}, DigestReport{own[1], 0b010})
	require.Equal(t, VerdictNone, s.n.Verdict())
	require.Empty(t, s.n.Dissenters())
}

func TestDispute_IsNotResumedWithADiskThatNoLongerVotes(t *testing.T) {
	require.Equal(t, VerdictNone, restartedInDispute(t, Incarnation{0xee}).n.Verdict())
}

func TestDispute_OnlyAnUnverifiedCopyJoinsThatOfAPeer(t *testing.T) {
	for role, deliver := range map[string]func(s *solo){
		"follower": func(s *solo) {
			s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 90, Commit: 99, Last: 99, Dispute: 0b110})
		},
		"master": func(s *solo) {
			b := s.leads().n.Ballot()
			s.hear(1, &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: 100, Commit: 100,
				Dispute: 0b110})
		},
	} {
		t.Run(role, func(t *testing.T) {
			s := copyAt(t)
			deliver(s)
			require.Equal(t, VerdictUnverified, s.n.Verdict())
			require.Equal(t, []Seat{2}, dissentersOf(s.n))
			require.Zero(t, s.n.LeaseEnd())

			s = soloAt(t)
			deliver(s)
			require.Equal(t, VerdictNone, s.n.Verdict())
		})
	}
}

func TestDispute_ACopyDoesNotListItsSourceAsADissenter(t *testing.T) {
	s := copyAt(t).leads()
	own := digestOf(DigestContent, 100, 9)
	s.step(Digests{[]Digest{own}})
	b := s.n.Ballot()
	s.hear(2, &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: 100, Commit: 100,
		Digests: []Digest{digestOf(DigestContent, 100, 1)}, Dispute: 0b110})
	require.Equal(t, []Seat{2}, dissentersOf(s.n))
}

func TestDispute_EndsWhenTheReplacementOfTheDissenterAgrees(t *testing.T) {
	for sum, want := range map[byte]Verdict{9: VerdictNone, 1: VerdictUnverified} {
		s := soloAt(t).leads()
		first := digestOf(DigestContent, 70, 9)
		second := digestOf(DigestContent, 80, 9)
		s.step(Digests{[]Digest{first, second}})
		s.replies(2, digestOf(DigestContent, 70, 1))
		s.repliesAsCopy(1, second)
		require.Equal(t, VerdictUnverified, s.n.Verdict())

		s.n.learner.peers[2].applicant = applicant{disk: Incarnation{0xee}, seenAt: s.now,
			Report: Report{Digests: []Digest{digestOf(DigestContent, 80, sum)}}}
		s.repliesAsCopy(1, second)
		require.Equal(t, want, s.n.Verdict())
	}
}

func TestDispute_AnIdleMasterProducesDigestsForAFollowerInADispute(t *testing.T) {
	s := soloAt(t).leads()
	b := s.n.Ballot()
	reply := &HeartbeatReply{B: b, Round: s.n.lease.round, Granted: true, Promised: b, Last: 100, Commit: 100, Dispute: 0b110}
	s.hear(1, reply)
	require.Len(t, s.n.proposer.inFlight, 1)
	s.hear(1, reply)
	require.Len(t, s.n.proposer.inFlight, 1, "one checkpoint per lease period")
}

func TestEnvelope_ADisputeIsOmittedInVersion8(t *testing.T) {
	for marked, plain := range map[Message]Message{
		&Heartbeat{Dispute: 5}:      &Heartbeat{},
		&HeartbeatReply{Dispute: 5}: &HeartbeatReply{},
	} {
		for version, want := range map[byte]Message{8: plain, 9: marked} {
			got, err := DecodeEnvelope(AppendEnvelope(nil, &Envelope{Version: version, Msg: marked}))
			require.NoError(t, err)
			require.Equal(t, want, got.Msg)
		}
	}
}
