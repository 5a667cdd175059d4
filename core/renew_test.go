package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// granting returns a follower whose grant to n1 in ballot b1 is durable.
func granting(t *testing.T) *solo {
	s := newSolo(t, Restored{})
	s.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1})
	s.synced()
	return s
}

func TestRenew_ExtendsADurableGrant(t *testing.T) {
	s := granting(t)
	s.wait(testLease / 2)
	s.hear(1, &Renew{B: b1, Round: 2, Period: testLease, Commit: 9})
	require.Equal(t, []Message{&Renewed{B: b1, Round: 2}}, messages(s.eff.Send), "the entries are in transit, so there is no Fetch")
	require.Zero(t, s.n.Commit())

	s.wait(testLease)
	require.Empty(t, s.eff.Send, "the campaign is postponed")
	require.Equal(t, RefusedGrant, s.mayAsk())
}

func TestRenew_IsIgnoredWithoutAMatchingDurableGrant(t *testing.T) {
	renew := Renew{B: b1, Round: 2, Period: testLease}
	after := func(event func(*solo)) *solo {
		s := granting(t)
		event(s)
		return s
	}
	unsynced := newSolo(t, Restored{})
	unsynced.hear(1, &Heartbeat{B: b1, Round: 1, Period: testLease, First: 1})
	for _, c := range []struct {
		name  string
		s     *solo
		from  Seat
		renew Renew
	}{
		{"the grant is not durable", unsynced, 1, renew},
		{"the node has restarted", newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease}}), 1, renew},
		{"the grant has expired", after(func(s *solo) { s.now = s.now.Add(testLease + 2*Drift(testLease)) }), 1, renew},
		{"the master has released the ballot", after(func(s *solo) { s.hear(1, &Release{B: b1}) }), 1, renew},
		{"a higher promise is being written", after(func(s *solo) { s.hear(1, &Prepare{B: b3, From: 1}) }), 1, renew},
		{"the promised ballot has no grant", after(func(s *solo) { s.hear(1, &Prepare{B: b3, From: 1}); s.synced() }), 1, Renew{B: b3, Round: 2, Period: testLease}},
		{"the period differs", granting(t), 1, Renew{B: b1, Round: 2, Period: testLease - time.Nanosecond}},
		{"the sender does not own the ballot", granting(t), 2, renew},
	} {
		t.Run(c.name, func(t *testing.T) {
			end := c.s.n.lease.grantEnd
			eff := c.s.hear(c.from, &c.renew)
			require.Nil(t, sent[*Renewed](eff.Send))
			require.Nil(t, sent[*Renewed](eff.SendAfterSync))
			require.Equal(t, end, c.s.n.lease.grantEnd)
		})
	}
}

func TestRenewed_CountsOnlyForItsBallotAndRound(t *testing.T) {
	s := newSolo(t, Restored{HardState: HardState{Promised: b1, LongestLease: testLease}}).lead()
	renew := sent[*Renew](s.eff.Send)
	end := s.now.Add(testLease)
	s.hear(1, &Accepted{B: renew.B, Through: 1})
	s.synced()
	s.step(Applied{Through: 1})

	s.hear(1, &Renewed{B: Ballot{Round: renew.B.Round - 1, Member: renew.B.Member}, Round: renew.Round})
	s.hear(1, &Renewed{B: renew.B, Round: renew.Round + leaseRounds})
	require.Zero(t, s.n.LeaseEnd())
	s.hear(1, &Renewed{B: renew.B, Round: renew.Round})
	require.Equal(t, end, s.n.LeaseEnd())
}

func TestRenew_KeepsTheLeaseWhileHeartbeatsAreDelayed(t *testing.T) {
	c := bootstrapped(t, "a b c")
	m := c.elect()
	ballot := m.node.Ballot()
	c.lose(func(m Message) bool { return m.Kind().Lane() != LaneUrgent })
	c.run(2 * testLease)
	require.Same(t, m, c.master())
	require.Equal(t, ballot, m.node.Ballot())
}
