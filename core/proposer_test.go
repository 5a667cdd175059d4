package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// reign makes n0 a master whose barrier is chosen and applied.
func (s *solo) reign() *solo {
	s.lead()
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: s.n.Commit() + 1, Commit: s.n.Commit()})
	s.step(Applied{Through: s.n.Commit()})
	return s
}

// A master leaves its ballot when any message from any node reports a higher commit index.
func TestMaster_LeavesItsBallotIfAnyPeerReportsAHigherCommitIndex(t *testing.T) {
	for _, tell := range []func(b Ballot) Message{
		func(b Ballot) Message { return &Chosen{B: b, Commit: 9} },
		func(b Ballot) Message { return &Accepted{B: b, Commit: 9, Through: 9} },
		func(b Ballot) Message { return &Nack{B: b, Reason: RefusedGrant, Commit: 9} },
		func(b Ballot) Message { return &HeartbeatReply{B: b, Round: 1, Promised: b, Commit: 9} },
	} {
		s := newSolo(t, Restored{}).reign()
		m := tell(s.n.Ballot())
		s.hear(2, m)
		require.Equal(t, RoleFollower, s.n.Role(), "%T", m)
		require.Equal(t, &Fetch{From: 2, Through: 9}, sent[*Fetch](s.eff.Send), "%T", m)
	}
}

// Its clients wait until the barrier of the next ballot, or for at most one lease period.
func TestMaster_ThatLeavesForAHigherBallotRespondsToItsClientsInTime(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	s.step(Propose{RequestID: 7, Value: val("x")})
	require.Equal(t, []Proposed{{7, s.n.Ballot(), 2}}, s.eff.Proposed)
	s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 9})
	require.Empty(t, s.eff.Failed)
	require.True(t, s.n.AcceptsRequests(), "for a higher ballot")
	end := s.now.Add(testLease)
	for s.now < end-2000 {
		s.now = max(s.now, min(s.eff.Wake, end-1000)-1000)
		s.step(Tick{})
		require.Empty(t, s.eff.Failed)
	}
	require.LessOrEqual(t, s.eff.Wake, end)
	s.now = end - 1000
	s.step(Tick{})
	require.Equal(t, []Failure{{7, OutcomeUnknown}}, s.eff.Failed)
}

// Another client may have sent an identical update to another master.
func TestMaster_ThatCampaignsAgainRecognizesItsProposalByTheBallot(t *testing.T) {
	for _, others := range []bool{false, true} {
		s := newSolo(t, Restored{}).reign()
		first, between := s.n.Ballot(), Ballot{Round: s.n.Ballot().Round + 1, Member: 3}
		s.step(Propose{RequestID: 7, Value: val("lock")})
		s.hear(2, &Nack{B: first, Reason: RefusedPromised, Promised: between})
		s.wait(testLease * 2 / 5)
		ask := sent[*PreVote](s.eff.Send)
		s.hear(1, &PreVoteGranted{B: ask.B})
		s.synced()
		reported := Entry{2, first, val("lock")}
		if others {
			reported.Ballot = between
		}
		s.hear(1, &Promise{B: ask.B, From: 2, Commit: 1, Entries: []Entry{reported}})
		require.Equal(t, RoleMaster, s.n.Role())
		if others {
			require.Empty(t, s.eff.Proposed)
		} else {
			require.Equal(t, []Proposed{{7, ask.B, 2}}, s.eff.Proposed)
		}
		require.Empty(t, s.eff.Failed)
	}
}

// This node never applies the instances that a snapshot covers.
func TestMaster_WhoseStateBecomesASnapshotRespondsToPendingClients(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	s.step(Propose{RequestID: 7, Value: val("x")})
	s.hear(2, &Chosen{B: s.n.Ballot(), Commit: 900})
	s.step(Installing{On: true})
	require.Empty(t, s.eff.Failed)
	s.step(Installed{Through: 900})
	require.Equal(t, []Failure{{7, OutcomeUnknown}}, s.eff.Failed)
}

func TestFreeSlots_OnlyAMasterHasThemAndAtMostAWindow(t *testing.T) {
	s := newSolo(t, Restored{})
	require.Zero(t, s.n.FreeSlots())
	s.step(Propose{RequestID: 7, Value: val("x")})
	require.Equal(t, []Failure{{7, NotMaster}}, s.eff.Failed)
	s.reign()
	window := s.n.FreeSlots()
	require.Equal(t, s.n.proposer.pace.window(), window)
	for k := range window {
		require.Equal(t, window-k, s.n.FreeSlots())
		s.step(Propose{RequestID: 7, Value: val("x")})
		require.Empty(t, s.eff.Failed)
	}
	require.Zero(t, s.n.FreeSlots())

	g := soloGenesis()
	g.Alpha = 1
	n, err := New(soloConfig(), Restored{Genesis: g, Adopted: 0b111}, 1000)
	require.NoError(t, err)
	require.Equal(t, 1, (&solo{t: t, n: n, now: 1000, g: g}).reign().n.FreeSlots(), "no more than the cluster's window")
}

// The commit index is piggybacked on the next message. If there is none, it is sent separately,
// once.
func TestCommitNotice_IsSentOnceIfNoOtherMessageCarriesIt(t *testing.T) {
	for _, carried := range []bool{false, true} {
		s := newSolo(t, Restored{}).reign()
		if carried {
			s.step(Propose{RequestID: 1, Value: val("x")})
		}
		notices := 0
		for range 4 {
			s.wait(CommitNoticeDelay)
			if a := sent[*Accept](s.eff.Send); a != nil {
				require.Equal(t, &Accept{B: s.n.Ballot(), First: 1, Commit: 1, From: 2}, a)
				notices++
			}
		}
		require.Equal(t, carried, notices == 0)
		require.LessOrEqual(t, notices, 1)
	}
}

// Entries that were sent after the heartbeat are still in flight when its response arrives.
func TestHeartbeat_DoesNotResendEntriesThatWereSentAfterIt(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	b := s.n.Ballot()
	s.step(Propose{RequestID: 1, Value: val("before")})
	s.wait(testLease / 5)
	round := sent[*Heartbeat](s.eff.Send).Round
	s.step(Propose{RequestID: 2, Value: val("after")})
	s.hear(2, &HeartbeatReply{B: b, Round: round, Promised: b, Last: 1, Commit: 1})
	require.Equal(t, &Accept{B: b, First: 1, Commit: 1, From: 2, Values: []Value{val("before")}}, sent[*Accept](s.eff.Send))
}

// A candidate that learns chosen entries while it waits for promises does not propose them again.
// It proposes the remaining values in their original instances.
func TestP2c_AValueLearnedMeanwhileIsNotProposedAgain(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1}})
	b := s.campaign()
	s.synced()
	s.hear(2, &Entries{Commit: 1, Entries: []Entry{{1, b1, val("1")}}})
	require.Equal(t, RoleCandidate, s.n.Role())
	s.hear(1, &Promise{B: b, From: 1, Entries: []Entry{{1, b1, val("1")}, {2, b1, val("2")}}})
	require.Equal(t, &Accept{B: b, First: 2, Commit: 1, From: 2, Values: []Value{val("2"), s.n.barrierValue()}}, sent[*Accept](s.eff.Send))
	require.Equal(t, testLease, sent[*Heartbeat](s.eff.Send).Period, "its first round leaves at once")
}

// A malformed waiver has no effect, whether it is in flight or chosen.
func TestLocality_AMalformedWaiverCountsForNothing(t *testing.T) {
	bad := Value{KindLocality, 1}
	s := newSolo(t, Restored{}).lead(Entry{1, b1, bad})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 2})
	require.Equal(t, Instance(2), s.n.Commit())
	require.Equal(t, uint64(1), s.n.Refused()["malformed control entry"])
	require.Empty(t, s.n.Setting().Waived)
}

func TestRebuild_ACandidateGivesUp(t *testing.T) {
	s := newSolo(t, Restored{})
	b := s.campaign()
	s.step(Rebuild{})
	require.Equal(t, RoleFollower, s.n.Role())
	s.synced()
	s.hear(1, &Promise{B: b, From: 1})
	s.wait(time.Minute)
	require.Equal(t, RoleFollower, s.n.Role())
}

// A master that steps down immediately responds to every client that the outcome is unknown.
func TestMaster_ThatStepsDownFailsItsClientsOnce(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	s.step(Propose{RequestID: 7, Value: val("x")})
	s.step(Freeze{}) // no client waits for it
	s.step(DropMaster{})
	require.Equal(t, []Failure{{7, OutcomeUnknown}}, s.eff.Failed)
	require.Equal(t, NoSeat, s.n.Master())
	require.False(t, s.n.AcceptsRequests())
	require.Zero(t, s.n.InFlight())
	s.wait(2 * testLease)
	require.Empty(t, s.eff.Failed)
}

// A voter cannot hold more entries of this ballot than were proposed, so the excess of its vote is
// ignored.
func TestMaster_AVoteCountsOnlyForProposedInstances(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	s.step(Propose{RequestID: 7, Value: val("x")})
	s.synced()
	s.hear(1, &Accepted{B: s.n.Ballot(), Through: 99, Commit: 0})
	require.Equal(t, Instance(2), s.n.Commit())
	s.step(Propose{RequestID: 8, Value: val("y")})
	s.synced()
	require.Equal(t, Instance(2), s.n.Commit())
}
