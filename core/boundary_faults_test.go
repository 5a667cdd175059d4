package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// lose drops all further messages for which pick returns true.
func (c *cluster) lose(pick func(Message) bool) {
	c.cut = func(_, _ Seat, m Message) bool { return pick(m) }
}

func TestBoundary_ALaterSettingCanBeRead(t *testing.T) {
	c := bootstrapped(t, "a@x b@x c@y")
	c.must(MemberOpRemove, "b", "")
	m := c.elect()
	c.step(m, Waive{Datacentre: "y", Waived: true, RequestID: 1})
	c.run(testLease)
	c.start(m)
	require.True(t, m.node.Setting().Has("y"))
}

// Only the master knows that the first no-ops are chosen. It sends the last ones in a new ballot,
// from which the others cannot learn this, and is then lost with its datacentre.
func TestBoundary_TheLastNoopsLeaveSpaceForAWaiverThatIsStillNeeded(t *testing.T) {
	c := bootstrapped(t, "a@x b@y c@z")
	c.boot("d", "a d")
	m := c.untilChosen(memberRequestOf(MemberOpAdd, "d@w", ""))
	c.lose(func(Message) bool { return m.node.pastUpdates() })
	c.until("the first no-ops", testLease, m.node.pastUpdates)
	c.run(testLease / 20)
	c.start(m)
	c.lose(func(msg Message) bool { return msg.Kind() == KindEntries || msg.Kind() == KindAccepted })
	c.until("its next ballot", testLease, func() bool { return m.node.Role() == RoleMaster })
	first := m.node.Commit() + 1
	rest := &Accept{B: m.node.Ballot(), First: first, Commit: first - 1, From: first}
	for range m.node.boundary() - first {
		rest.Values = append(rest.Values, noop)
	}
	for k, h := range c.hosts[:3] {
		c.deliver(h, m.node.envelope(Seat(k), rest))
	}
	m.down = true
	c.lose(func(Message) bool { return false })
	for range 20 {
		c.run(testLease / 4)
		for _, h := range c.hosts {
			if !h.down {
				c.step(h, Waive{Datacentre: m.cfg.Seats[m.cfg.Self].Datacentre, Waived: true, RequestID: 1})
			}
		}
	}
	c.update()
}

// The forgotten vote was received only by the new voter, which the disk image does not list.
func TestRollback_VotersOfANewEpochAreProbedToo(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	rollBack := c.image(h)
	d := c.boot("d", "a d")
	c.must(MemberOpAdd, "d", "")
	c.run(testLease)
	d.node.recordAcknowledged(d.node.SeatOf(h.name()), Ballot{Round: 50, Member: 4}, 0)
	for _, other := range c.hosts[:3] {
		other.node.learner.peers[h.cfg.Self].acked = Acknowledged{}
	}
	c.lose(func(m Message) bool { return m.Kind() == KindEntries })
	rollBack()
	c.run(testLease) // all known peers have responded
	c.lose(func(Message) bool { return false })
	c.until("the reminder", 2*testLease, h.node.forgotten)
}

func TestAddress_ANewMasterDoesNotRestoreAnOldAddress(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f, m := c.followers(), c.elect()
	moves, next := f[0], f[1]
	for _, address := range []string{"second", "third"} {
		moves.cfg.Seats[moves.cfg.Self].Address = address
		c.start(moves)
		c.run(2 * testLease)
		c.cut = func(_, to Seat, msg Message) bool { return to == next.cfg.Self && msg.Kind() == KindReport }
	}
	c.step(m, HandOver{To: next.cfg.Self})
	c.run(testLease)
	require.Same(t, next, c.master())
	require.Equal(t, "third", next.node.members.Voter(moves.name()).Address)
}

// Each new ID would be void at once, and the cluster would change its voters forever.
func TestRejoin_NeverAssignsAVoidMemberID(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	h.node.acceptor.voidID = 1000
	c.run(6 * testLease)
	require.Zero(t, c.elect().node.members.Epoch)
	require.Equal(t, ObstacleForeignLog, c.elect().node.Joining()[h.name()].Kind)
}
