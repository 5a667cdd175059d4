package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The master receives no messages from a follower, so it keeps sending its commit index without
// noticing that the follower lacks the entries. The other nodes hold the entries, but have not
// reported this.
func TestFetch_AnUnreachablePeerIsNotAskedForever(t *testing.T) {
	c := newCluster(t, 5)
	m := c.elect()
	behind := c.hosts[(int(m.cfg.Self)+1)%5]
	c.cut = func(from, to Seat, msg Message) bool {
		accept, ok := msg.(*Accept)
		return from == behind.cfg.Self && to == m.cfg.Self ||
			ok && to == behind.cfg.Self && len(accept.Values) > 0
	}
	for range 5 {
		c.propose(m, "x")
		c.run(10 * time.Millisecond)
	}
	want := m.node.Commit()
	c.until("what was missed came from another peer", 5*minFetchTimeout, func() bool { return behind.node.Commit() >= want })
	require.Equal(t, RoleMaster, m.node.Role())
}

// A node that may campaign discovers chosen entries through its pre-votes. A witness that no master
// contacts must request them instead.
func TestFetch_AWitnessThatNoMasterContactsAsksEachPeer(t *testing.T) {
	c := newClusterOf(t, RuleMajority, []SeatConfig{{Name: "n0"}, {Name: "n1"}, {Name: "n2", Witness: true}})
	m, witness := c.elect(), c.hosts[2]
	c.cut = func(from, to Seat, _ Message) bool { return from == m.cfg.Self && to == 2 }
	for range 5 {
		c.propose(m, "x")
		c.run(10 * time.Millisecond)
	}
	want := m.node.Commit()
	require.Less(t, witness.node.Commit(), want)
	c.until("the witness holds it", 2*testLease, func() bool { return witness.node.Commit() >= want })
	require.Equal(t, RoleMaster, m.node.Role())
}

// A node reports a higher commit index than the others but cannot deliver the entries, because its
// large messages are dropped. It must not prevent the others from leading, because together they
// have accepted every chosen value.
func TestBehind_APeerThatWithholdsEntriesHoldsNobodyUp(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	c.run(100 * time.Millisecond)
	c.cut = func(from, _ Seat, msg Message) bool {
		accept, ok := msg.(*Accept)
		return from == m.cfg.Self && ok && len(accept.Values) == 0 // no follower learns the commit index
	}
	for range 3 {
		c.propose(m, "x")
	}
	c.run(20 * time.Millisecond)
	c.cut = func(from, _ Seat, msg Message) bool {
		if from != m.cfg.Self {
			return false
		}
		switch msg.(type) {
		case *Behind, *Nack, *Chosen, *PreVoteGranted, *Promise, *HeartbeatReply:
			return false
		default:
			return true
		}
	}
	held := m.node.Commit()
	for _, h := range c.hosts {
		require.True(t, h == m || h.node.Commit() < held)
	}
	c.until("another one leads and has all that was chosen", 5*testLease, func() bool {
		next := c.master()
		return next != nil && next != m && next.node.LeaseEnd() > c.now && next.node.Commit() > held
	})
}
