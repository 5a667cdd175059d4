package core

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// mayDiscard reports the hosts as stuck, and returns how many of them get a permit.
func (c *cluster) mayDiscard(hosts ...*host) (permits int) {
	for _, h := range hosts {
		c.step(h, Space{Stuck: true})
	}
	c.run(testLease / 2)
	for _, h := range hosts {
		if h.node.DiscardPermit(h.node.now) != nil {
			permits++
		}
	}
	return permits
}

func TestDiscard_NeedsAnIntactMajorityWithoutTheNode(t *testing.T) {
	for name, test := range map[string]struct {
		members string
		spoil   func(c *cluster, other *host)
		want    int
	}{
		"healthy":                       {"a b c", func(*cluster, *host) {}, 1},
		"two voters":                    {"a b", func(*cluster, *host) {}, 0},
		"the other is down":             {"a b c", func(_ *cluster, o *host) { o.down = true }, 0},
		"the other is impaired":         {"a b c", func(c *cluster, o *host) { c.step(o, Space{Impaired: true}) }, 0},
		"the other has no store":        {"a b c", func(_ *cluster, o *host) { o.node.learner.rebuilding = true }, 0},
		"the master is impaired":        {"a b c", func(c *cluster, _ *host) { c.step(c.master(), Space{Impaired: true}) }, 0},
		"the only copy in a datacentre": {"a@x b@y c@z", func(*cluster, *host) {}, 0},
		"the other may hold a permit": {"a b c", func(c *cluster, o *host) {
			c.mayDiscard(o)
			c.step(o, Space{})
		}, 0},
		"the other lacks entries": {"a b c", func(c *cluster, o *host) {
			c.cut = func(_, to Seat, m Message) bool {
				return to == o.cfg.Self && (m.Kind() == KindAccept || m.Kind() == KindEntries)
			}
			c.update()
			c.run(testLease / 4)
		}, 0},
	} {
		c := bootstrapped(t, test.members)
		c.run(testLease)
		f := c.followers()
		test.spoil(c, f[len(f)-1])
		require.Equal(t, test.want, c.mayDiscard(f[0]), name)
	}
}

func TestDiscard_NodesThatAskAtOnceDoNotCountEachOther(t *testing.T) {
	for _, test := range []struct {
		members      string
		asking, want int
	}{{"a b c", 2, 0}, {"a b c d e", 2, 2}, {"a b c d e", 3, 0}} {
		c := bootstrapped(t, test.members)
		c.run(testLease)
		require.Equal(t, test.want, c.mayDiscard(c.followers()[:test.asking]...), test)
	}
}

func TestDiscard_APermitIsValidOnlyForItsRequest(t *testing.T) {
	c := bootstrapped(t, "a b c")
	c.run(testLease)
	m, f := c.master(), c.followers()
	require.Equal(t, 1, c.mayDiscard(f[0]))
	old := f[0].node.space.permit
	c.run(f[0].node.DiskTimeout())
	require.Nil(t, f[0].node.DiscardPermit(f[0].node.now))

	f[1].down = true
	require.Zero(t, c.mayDiscard(f[0]))
	c.send(m, m.node.Address(f[0].cfg.Self, old))
	c.send(f[1], f[1].node.Address(m.cfg.Self, &IntactReply{Ticket: old.Ticket}))
	require.Zero(t, c.mayDiscard(f[0]))
}

func TestHistoryLimit_IsThatOfTheVoterWithTheLeastSpace(t *testing.T) {
	c := bootstrapped(t, "a b c")
	m, f := c.master(), c.followers()
	c.step(f[0], Space{HistoryLimit: 5})
	c.step(f[1], Space{HistoryLimit: 7})
	c.run(testLease / 10)
	require.EqualValues(t, 5, m.node.HistoryLimit())
	c.run(spaceReportLasts + testLease)
	require.Zero(t, m.node.HistoryLimit())
}
