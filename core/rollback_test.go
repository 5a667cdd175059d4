package core

import (
	"maps"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// A starting node repeats its request for recorded acknowledgements until all peers have responded.
func TestRollback_StartupProbesUntilPeersRespond(t *testing.T) {
	n, err := New(soloConfig(), Restored{Genesis: soloGenesis(), Adopted: 0b111}, 1000)
	require.NoError(t, err)
	s := &solo{t: t, n: n, now: 1000, g: soloGenesis()}
	asked := func() (seats SeatSet) {
		s.now = max(s.now, n.identity.probeAt)
		for _, env := range s.step(Tick{}).Send {
			if m, ok := env.Msg.(*Probe); ok {
				require.Equal(t, n.cfg.ProcessID, m.ProcessID)
				seats = seats.With(env.To)
			}
		}
		return seats
	}
	require.Equal(t, SeatSet(0b110), asked())
	s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, ProcessID: n.cfg.ProcessID + 1})
	require.Equal(t, SeatSet(0b110), asked(), "a response to an earlier process is none")
	s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, ProcessID: n.cfg.ProcessID})
	require.Equal(t, SeatSet(0b100), asked())
	s.hear(2, &Identity{Genesis: s.g, Adopted: 0b111, ProcessID: n.cfg.ProcessID})
	require.Zero(t, asked())
	require.Equal(t, Never, n.identity.probeAt)
}

// A node that holds less than it has acknowledged no longer votes, even after a restart. A node
// that holds at least as much continues.
func TestRollback_ARolledBackNodeVotesForNothing(t *testing.T) {
	held := Restored{HardState: HardState{Promised: b2, Commit: 1}, Entries: []Entry{{2, b2, val("x")}}}
	for _, c := range []struct {
		acked  Acknowledged
		forgot bool
	}{
		{Acknowledged{}, false},
		{Acknowledged{b1, 1}, false},
		{Acknowledged{b2, 2}, false},
		{Acknowledged{b1, 3}, true},
		{Acknowledged{Ballot{b2.Round, b2.Member + 1}, 2}, true},
	} {
		s := newSolo(t, held)
		s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, ProcessID: s.n.cfg.ProcessID, Acked: c.acked})
		require.Equal(t, c.forgot, len(s.eff.Append) > 0, "%+v", c.acked)
		if c.forgot {
			require.Equal(t, []Record{{Kind: RecordForgotten, Instance: 2, Ballot: Ballot{Member: 1}}}, s.eff.Append)
		}
		high := Ballot{b2.Round + 1, 3}
		s.hear(2, &Prepare{B: high, From: 2})
		require.Equal(t, c.forgot, sent[*Promise](s.eff.SendAfterSync) == nil, "%+v", c.acked)
		s.hear(2, &Accept{B: high, First: 3, From: 3, Values: []Value{val("y")}})
		require.Equal(t, c.forgot, sent[*Accepted](s.eff.SendAfterSync) == nil, "%+v", c.acked)
	}
}

// A master or candidate steps down when it learns that it was rolled back.
func TestRollback_AMasterStepsDown(t *testing.T) {
	s := newSolo(t, Restored{}).reign()
	s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, Acked: Acknowledged{Through: 9}})
	require.Equal(t, RoleFollower, s.n.Role())
	s.wait(10 * testLease)
	require.Equal(t, RoleFollower, s.n.Role())
}

// A candidate records promises and a master records votes. Both keep these records after their role
// changes.
func TestRollback_PeersRecordAcknowledgements(t *testing.T) {
	s := newSolo(t, Restored{}).lead(Entry{1, b1, val("x")})
	b := s.n.Ballot()
	told := func() Acknowledged {
		s.step(Deliver{Envelope{From: 1, To: 0, FromInc: s.g.Voters[1].Incarnation, Msg: &Probe{ProcessID: 7}}})
		m := sent[*Identity](s.eff.SendAfterSync)
		require.Equal(t, uint64(7), m.ProcessID)
		return m.Acked
	}
	require.Equal(t, Acknowledged{b, 1}, told())
	s.hear(1, &Accepted{B: b, Through: 2})
	s.step(DropMaster{})
	require.Equal(t, Acknowledged{b, 2}, told())
}

// A follower is rolled back to a time before its votes. It learns this at startup and records it
// permanently, even if the peers later forget it.
func TestRollback_ADiskThatIsRolledBack(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	h := c.hosts[(m.cfg.Self+1)%3]
	entries, durable := maps.Clone(h.entries), h.durable
	for range 3 {
		c.propose(m, "x")
		c.run(100 * time.Millisecond)
	}
	c.crash(int(h.cfg.Self))
	h.entries, h.durable = entries, durable
	c.restart(int(h.cfg.Self))
	c.run(100 * time.Millisecond)
	require.Equal(t, VoteForgotten, h.node.Vote())
	for k := range c.hosts {
		c.crash(k)
		c.restart(k)
	}
	c.elect()
	require.Equal(t, VoteForgotten, h.node.Vote())
}

// No voter has a member ID that marks a node as obsolete, so only a forged response can name one.
func TestRollback_NeverMakesANodeObsolete(t *testing.T) {
	for _, id := range []MemberID{replacedID, conflictID} {
		s := newSolo(t, Restored{})
		s.hear(1, &Identity{Genesis: s.g, Adopted: 0b111, Acked: Acknowledged{Through: 9}, AckedBy: id})
		require.Equal(t, VoteCounts, s.n.Vote())
		require.Empty(t, s.eff.Append)
	}
}
