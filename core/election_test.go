package core

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Three of five voters must grant the pre-vote, and then promise.
func TestCandidate_FiveVotersNeedTwoOthers(t *testing.T) {
	cfg, g := soloConfig(), soloGenesis()
	for k := 3; k < 5; k++ {
		name := fmt.Sprint("n", k)
		cfg.Seats = append(cfg.Seats, SeatConfig{Name: name})
		g.Voters = append(g.Voters, Voter{Name: name, Seat: Seat(k), Member: MemberID(k + 1), Incarnation: Incarnation{byte(k + 1)}})
	}
	n, err := New(cfg, Restored{Genesis: g, Adopted: 0b11111}, 1000)
	require.NoError(t, err)
	s := &solo{t: t, n: n, now: 1000, g: g}
	s.wait(testLease)
	b := sent[*PreVote](s.eff.Send).B
	for _, from := range []Seat{3, 3, 4} {
		require.Equal(t, RolePreCandidate, n.Role())
		s.hear(from, &PreVoteGranted{B: b})
	}
	s.synced()
	for _, from := range []Seat{1, 1, 2} {
		require.Equal(t, RoleCandidate, n.Role())
		s.hear(from, &Promise{B: b, From: 1})
	}
	require.Equal(t, RoleMaster, n.Role())
}

// A grant applies to one pre-vote only, because an earlier pre-vote may have been for a ballot
// below one that this node has seen since.
func TestPreVote_AGrantOfAnEarlierOneDoesNotCount(t *testing.T) {
	s := newSolo(t, Restored{})
	s.wait(testLease)
	old := sent[*PreVote](s.eff.Send).B
	s.hear(2, &Nack{B: old, Reason: RefusedPromised, Promised: b2})
	s.hear(1, &Nack{B: old, Reason: RefusedPromised, Promised: Ballot{1, 2}})
	for from := s.now; s.n.election.preVoteBallot == old || s.n.Role() != RolePreCandidate; s.wait(testLease / 10) {
		require.Less(t, s.now.Sub(from), 9*testLease, "it asks about a higher ballot")
	}
	s.hear(1, &PreVoteGranted{B: old})
	require.Equal(t, RolePreCandidate, s.n.Role())
	require.True(t, s.n.Promised().IsZero())
	s.hear(1, &PreVoteGranted{B: s.n.election.preVoteBallot})
	require.Equal(t, RoleCandidate, s.n.Role())
	require.Equal(t, Ballot{b2.Round + 1, 1}, s.n.Promised(), "above all that it heard of")
}

func TestPreVote_ABallotThatWasUsedBeforeARollbackIsSkipped(t *testing.T) {
	s := newSolo(t, Restored{})
	s.wait(testLease)
	used := sent[*PreVote](s.eff.Send).B
	s.hear(2, &Nack{B: used, Reason: RefusedPromised, Promised: used})
	s.hear(1, &PreVoteGranted{B: used})
	require.True(t, s.n.Promised().IsZero())

	s.wait(testLease)
	require.True(t, used.Less(sent[*PreVote](s.eff.Send).B))
}

// Requests are repeated, and eventually abandoned.
func TestElection_RetriesPreVoteAndPrepareThenGivesUp(t *testing.T) {
	for _, role := range []Role{RolePreCandidate, RoleCandidate} {
		s := newSolo(t, Restored{})
		s.wait(testLease)
		if role == RoleCandidate {
			s.hear(1, &PreVoteGranted{B: sent[*PreVote](s.eff.Send).B})
		}
		s.synced()
		again, from := 0, s.now
		for s.n.Role() == role {
			require.Less(t, s.now.Sub(from), testLease, "it doesn't wait for ever")
			s.wait(testLease / 10)
			if sent[*PreVote](s.eff.Send) != nil || sent[*Prepare](s.eff.SendAfterSync) != nil {
				again++
			}
		}
		require.Equal(t, RoleFollower, s.n.Role())
		require.GreaterOrEqual(t, again, 2, "%v", role)
		s.wait(testLease)
		require.Equal(t, RolePreCandidate, s.n.Role(), "and it tries again")
	}
}

// A host that ticks only at the requested wake-up times triggers every timer.
func TestWake_IsNeverLaterThanTheNextDeadline(t *testing.T) {
	s := newSolo(t, Restored{})
	asked := 0
	for end := s.now.Add(time.Minute); s.now < end; {
		s.now = max(s.now, s.n.nextWake()-1000)
		s.step(Tick{})
		require.Greater(t, s.eff.Wake, s.now)
		if sent[*PreVote](s.eff.Send) != nil {
			asked++
		}
	}
	require.Greater(t, asked, 60)
	s.step(Tick{})
	require.Less(t, s.eff.Wake, s.now.Add(testLease))
}

func TestMaster_StaysIfNoPeerHasAHigherCommitIndex(t *testing.T) {
	for _, m := range []func(b Ballot) Message{
		func(b Ballot) Message { return &Chosen{B: b, Commit: 5} },
		func(b Ballot) Message { return &Accepted{B: b, Commit: 5, Through: 5} },
		func(b Ballot) Message { return &Nack{B: b, Commit: 5, Reason: RefusedGrant} },
		func(b Ballot) Message { return &HeartbeatReply{B: b, Round: 1, Commit: 5} },
	} {
		s := newSolo(t, Restored{HardState: HardState{Commit: 4}}).lead()
		b := s.n.Ballot()
		s.hear(1, &Accepted{B: b, Through: 5, Commit: 4})
		s.synced()
		s.hear(2, m(b))
		require.Equal(t, RoleMaster, s.n.Role(), "%T", m(b))
	}
}

// A rejection ends a campaign that cannot succeed, hastens a campaign that may soon succeed, and
// reports the commit index to catch up to.
func TestNack_EndsOnlyACampaignInItsOwnBallot(t *testing.T) {
	for _, c := range []struct {
		what  string
		m     Nack
		stays bool
	}{
		{"promised higher", Nack{Reason: RefusedPromised, Promised: b3}, false},
		{"promised lower", Nack{Reason: RefusedPromised, Promised: Ballot{}}, true},
		{"in an earlier ballot", Nack{B: Ballot{1, 1}, Reason: RefusedPromised, Promised: b3}, true},
		{"granted in an earlier ballot", Nack{B: Ballot{1, 1}, Reason: RefusedGrant}, true},
		{"granted", Nack{Reason: RefusedGrant, Promised: b3}, true},
	} {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1}})
		b := s.campaign()
		s.synced()
		m := c.m
		if m.B.IsZero() {
			m.B = b
		}
		s.hear(2, &m)
		require.Equal(t, c.stays, s.n.Role() == RoleCandidate, c.what)
		s.wait(testLease / 100) // a Release may be in flight
		require.Equal(t, c.what == "granted", sent[*Prepare](s.eff.SendAfterSync) != nil, c.what)
	}
	s := newSolo(t, Restored{})
	s.hear(2, &Nack{B: s.campaign(), Reason: RefusedGrant, Commit: 4})
	require.Equal(t, &Fetch{From: 1, Through: 4}, sent[*Fetch](s.eff.Send))
}

func TestNack_BumpsAMastersBallotOnlyOverAPromise(t *testing.T) {
	high := Ballot{50, 3}
	for _, c := range []struct {
		what  string
		m     Nack
		lifts bool
	}{
		{"a promise", Nack{Reason: RefusedPromised, Promised: high}, true},
		{"a grant", Nack{Reason: RefusedGrant, Promised: high}, false},
		{"a lower promise", Nack{Reason: RefusedPromised}, false},
		{"an earlier ballot's", Nack{B: Ballot{1, 1}, Reason: RefusedPromised, Promised: high}, false},
	} {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1}}).reign()
		m := c.m
		if m.B.IsZero() {
			m.B = s.n.Ballot()
		}
		s.hear(2, &m)
		s.wait(testLease * 2 / 5)
		require.Equal(t, c.lifts, s.n.Role() == RolePreCandidate, c.what)
		require.Equal(t, !c.lifts, s.n.Role() == RoleMaster, c.what)
	}
}

// A peer that is ahead ends a campaign, unless this node has reached the reported commit index in
// the meantime.
func TestBehind_EndsTheCampaignOfANodeThatLacksEntries(t *testing.T) {
	for _, c := range []struct {
		m     Behind
		stays bool
	}{{Behind{Commit: 4}, true}, {Behind{Commit: 5}, false}, {Behind{B: Ballot{1, 1}, Commit: 5}, true}} {
		s := newSolo(t, Restored{HardState: HardState{Promised: b1, Commit: 4}})
		b := s.campaign()
		if c.m.B.IsZero() {
			c.m.B = b
		}
		s.hear(2, &c.m)
		require.Equal(t, c.stays, s.n.Role() == RoleCandidate, "%+v", c.m)
	}
}

// A node is not woken while it has nothing to do.
func TestWake_NoneWhileNothingIsDue(t *testing.T) {
	for what, begin := range map[string]func() *solo{ // the cases are independent
		"in quarantine": func() *solo {
			return newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: 2 * testLease}})
		},
		"under a grant": func() *solo {
			s := newSolo(t, Restored{})
			s.hear(1, &Heartbeat{B: b1, Round: 1, Period: 2 * testLease, First: 1})
			return s
		},
		"after it gave up": func() *solo {
			s := newSolo(t, Restored{}).reign()
			s.step(DropMaster{})
			return s
		},
	} {
		s := begin()
		s.step(Tick{})
		end, ticks := s.now.Add(2*testLease-testLease/10), 0
		for s.eff.Wake < end {
			s.now = s.eff.Wake - 1000
			s.step(Tick{})
			require.Empty(t, s.eff.Send, what)
			ticks++
		}
		require.LessOrEqual(t, ticks, 1, what)
	}
}

// A master that has stepped down waits for two lease periods only if other nodes may lead.
func TestStepDown_TheOnlyElectableNodeCampaignsAgainAtOnce(t *testing.T) {
	for _, masters := range []SeatSet{0b001, 0b011} {
		cfg := soloConfig()
		cfg.Masters = masters
		n, err := New(cfg, Restored{Genesis: soloGenesis(), Adopted: 0b111}, 1000)
		require.NoError(t, err)
		n.identity.probeReplies = 0b111 // all peers have responded to the startup probe
		s := (&solo{t: t, n: n, now: 1000, g: soloGenesis()}).reign()
		s.step(DropMaster{})
		require.Equal(t, masters == 0b001, s.eff.Wake < s.now.Add(testLease/2))
		s.wait(testLease / 2)
		require.Equal(t, masters == 0b001, n.Role() == RolePreCandidate)
	}
}

func TestCampaign_IsAboveTheFenceOfASnapshotOrCheckpoint(t *testing.T) {
	fence := Ballot{Round: 40, Member: 3}
	restarted := newSolo(t, Restored{Fence: fence})
	require.True(t, fence.Less(restarted.n.nextBallot()))

	installed := newSolo(t, Restored{})
	installed.n.Step(installed.n.now, Installed{Through: 9, Fence: fence})
	require.True(t, fence.Less(installed.n.nextBallot()))
}

func TestCampaign_WithASlowDiskHoldsNoRequestsAndKeepsItsRetryDelayBounded(t *testing.T) {
	n := newSolo(t, Restored{}).n
	n.cfg.DiskTimeout = 8 * testLease
	n.campaignNow()
	n.members.resumedBallot = n.Ballot()
	require.True(t, n.AcceptsRequests())
	for range 100 {
		n.Step(n.now.Add(n.election.retryInterval), Tick{})
	}
	require.Equal(t, RoleCandidate, n.Role())
	require.False(t, n.AcceptsRequests())
	require.Equal(t, n.election.retryInterval, n.election.retryBackoff)
}
