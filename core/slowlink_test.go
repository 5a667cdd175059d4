package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// link models each link between two nodes as one TCP connection with the given rate in bytes per
// second. As in package realnet/peer, messages are delivered in order, and are dropped once 64 MiB
// are queued.
func (c *cluster) link(rate int) {
	free := map[[2]Seat]Time{}
	takes := func(bytes int) time.Duration { return time.Duration(bytes) * time.Second / time.Duration(rate) }
	c.delays = func(env *Envelope) []time.Duration {
		way := [2]Seat{env.From, env.To}
		start := max(free[way], c.now)
		if start.Sub(c.now) > takes(64<<20) {
			return nil
		}
		free[way] = start.Add(takes(len(AppendEnvelope(nil, env))))
		return []time.Duration{free[way].Sub(c.now) + c.latency}
	}
}

const mbit = 1_000_000 / 8

// largeValueRate returns the link rate of the tests whose values take about a lease period to
// transfer. The short form uses a slower link, on which smaller values take the same time.
func largeValueRate() int {
	if testing.Short() {
		return 10 * mbit
	}
	return 100 * mbit
}

// A cluster that can commit values whose transfer takes three quarters of a lease period must also
// survive the failure of its master while the followers hold such a value uncommitted.
func TestSlowLink_AMasterDiesAfterALargeValue(t *testing.T) {
	for _, back := range []bool{false, true} { // whether the old master comes back
		c := newCluster(t, 3)
		c.link(largeValueRate())
		m := c.elect()
		c.run(2 * time.Second)
		value := strings.Repeat("x", (18<<20)/(100*mbit/largeValueRate()))
		at := m.applied
		for range 2 {
			c.propose(m, value)
			at++
			c.until("chosen", 2*time.Second, c.settled(at))
			require.Equal(t, m, c.master())
		}
		c.propose(m, value)
		c.until("its followers hold it", 2*time.Second, func() bool {
			return !slices.ContainsFunc(c.hosts, func(h *host) bool { return h.node.Last() <= at })
		})
		c.crash(int(m.cfg.Self))
		if back {
			c.run(2 * time.Second)
			c.restart(int(m.cfg.Self))
		}
		c.elect()
	}
}

// A node that repeats a request before the response can arrive receives several copies, which delay
// the next response. This once made 200 updates of 100 kB take minutes and most of the bandwidth.
func TestSlowLink_CatchUpIsLimitedOnlyByBandwidth(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	away := c.hosts[(m.cfg.Self+1)%3]
	c.crash(int(away.cfg.Self))
	for range 200 {
		c.propose(m, strings.Repeat("x", 100_000))
		c.run(5 * time.Millisecond)
	}
	c.link(20 * mbit)
	c.restart(int(away.cfg.Self))
	c.until("caught up", 12*time.Second, func() bool { return away.applied >= m.applied }) // the transfer takes 8 s
}

// An update whose transfer takes slightly longer than a lease period is not committed in time. The
// followers still hold it when the master steps down, so the next master must propose it again.
func TestSlowLink_AnOversizedUpdateDoesNotStopTheCluster(t *testing.T) {
	for _, percent := range []int{99, 101, 103, 106, 130} { // of a lease period
		c := newCluster(t, 3)
		m := c.elect()
		c.run(2 * time.Second)
		c.link(largeValueRate())
		c.propose(m, strings.Repeat("x", int(testLease.Seconds())*largeValueRate()/100*percent))
		c.run(2 * testLease)
		c.until("a master serves", 40*testLease, func() bool { return c.master() != nil })
		c.run(10 * testLease)
		c.elect()
	}
}

// Two nodes remain, connected by a slow link, and only one holds the old master's proposal. Nothing
// can be chosen until the other node has it, however long that takes.
func TestSlowLink_ANewMasterWaitsForTheOnlyRemainingFollower(t *testing.T) {
	for _, percent := range []int{80, 110, 200} { // of a lease period
		c := newCluster(t, 3)
		m := c.elect()
		c.run(2 * time.Second)
		near, far := c.hosts[(m.cfg.Self+1)%3], (m.cfg.Self+2)%3
		c.link(largeValueRate())
		slow := c.delays
		c.delays = func(env *Envelope) []time.Duration {
			if env.From != far && env.To != far {
				return []time.Duration{c.latency}
			}
			return slow(env)
		}
		c.cut = func(_, to Seat, msg Message) bool { return to == m.cfg.Self && msg.Kind() == KindAccepted }
		at := m.node.Commit()
		c.propose(m, strings.Repeat("x", int(testLease.Seconds())*largeValueRate()/100*percent))
		c.until("the near one holds it", time.Second, func() bool { return near.node.Last() > at })
		c.crash(int(m.cfg.Self))
		c.cut = func(Seat, Seat, Message) bool { return false }
		c.until("a master serves", 60*testLease, func() bool { return c.master() != nil })
	}
}
