package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestState_RoundTripsAndCopiesAreIndependent(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	c.propose(m, "a")
	c.propose(m, "b")
	for range 40 {
		c.run(700 * time.Microsecond)
		for _, h := range c.hosts {
			state, timers := h.node.AppendState(nil), h.node.AppendTimers(nil)
			fresh, err := New(h.cfg, Restored{}, 0)
			require.NoError(t, err)
			require.NoError(t, fresh.LoadState(state, timers))
			require.Equal(t, state, fresh.AppendState(nil))
			require.Equal(t, timers, fresh.AppendTimers(nil))

			clone := h.node.Clone()
			clone.Step(c.now.Add(time.Hour), Tick{})
			require.Equal(t, state, h.node.AppendState(nil), "stepping a copy changes the original")
			require.NotEqual(t, timers, clone.AppendTimers(nil))
		}
	}
	require.Error(t, m.node.Clone().LoadState([]byte{1, 2, 3}, nil))
}

// A node that was encoded and decoded behaves exactly as before, even during a leadership transfer.
// The encoding therefore omits no relevant field.
func TestState_ADecodedNodeBehavesLikeTheOriginal(t *testing.T) {
	c := newCluster(t, 3)
	old := c.elect()
	c.run(100 * time.Millisecond)
	c.cut = func(_, _ Seat, m Message) bool { return m.Kind() == KindPrepare } // so that leadership transfer notices are repeated
	c.propose(old, "a")
	c.step(old, HandOver{To: NoSeat, RequestID: 9})
	for range 60 {
		c.run(2 * time.Millisecond)
		for _, h := range c.hosts {
			was := h.node.Clone()
			again, err := New(h.cfg, Restored{}, 0)
			require.NoError(t, err)
			require.NoError(t, again.LoadState(h.node.AppendState(nil), h.node.AppendTimers(nil)))
			for k := range 40 {
				now := c.now.Add(time.Duration(k*k) * time.Millisecond)
				a, b := was.Step(now, Tick{}), again.Step(now, Tick{})
				require.Equal(t, a.Send, b.Send)
				require.Equal(t, a.SendAfterSync, b.SendAfterSync)
				require.Equal(t, a.Outcomes, b.Outcomes)
				require.Equal(t, a.Wake, b.Wake)
			}
		}
	}
}

// A clone and its original take the same steps, because Step is deterministic.
func TestStep_IsDeterministic(t *testing.T) {
	c := newCluster(t, 3)
	m := c.elect()
	a, b := m.node.Clone(), m.node.Clone()
	for k := range 50 {
		now := c.now.Add(time.Duration(k) * 100 * time.Millisecond)
		ea, eb := a.Step(now, Tick{}), b.Step(now, Tick{})
		require.Equal(t, ea.Send, eb.Send)
		require.Equal(t, ea.Wake, eb.Wake)
		require.Equal(t, a.AppendState(nil), b.AppendState(nil))
	}
}

// No later step reads the state that Forget discards. A node behaves the same with and without
// Forget for all timers, syncs and messages.
func TestForget_DoesNotChangeBehaviour(t *testing.T) {
	c := newCluster(t, 3)
	old := c.elect()
	c.propose(old, "a")
	for k := range 60 {
		c.run(300 * time.Microsecond)
		if k%5 == 0 {
			c.propose(old, "b")
		}
		for _, h := range c.hosts {
			whole, less := h.node.Clone(), h.node.Clone()
			whole.branch.sums = nil // they appear only in Envelope.Branch, which the explorer omits
			by := less.Forget(false)
			same := func(now Time, a, b Input) {
				x, y := whole.Step(now, a), less.Step(now, b)
				require.Equal(t, x.Send, y.Send)
				require.Equal(t, x.SendAfterSync, y.SendAfterSync)
				require.Equal(t, x.Append, y.Append)
				require.Equal(t, x.Position, y.Position+by)
				require.Equal(t, x.Wake, y.Wake)
			}
			if newest := whole.log.lastPosition; newest > whole.log.durablePosition {
				same(c.now, Durable{Through: newest}, Durable{Through: newest - by})
			}
			b := Ballot{Round: whole.acceptor.promised.Round + 1, Member: h.node.identity.member%3 + 1}
			from := Seat(b.Member - 1)
			same(c.now, Deliver{Envelope: c.hosts[from].node.envelope(h.cfg.Self, &PreVote{B: b, From: whole.learner.commit + 1})},
				Deliver{Envelope: c.hosts[from].node.envelope(h.cfg.Self, &PreVote{B: b, From: whole.learner.commit + 1})})
			for n := range 30 {
				now := c.now.Add(time.Duration(n*n) * 20 * time.Millisecond)
				same(now, Tick{}, Tick{})
			}
		}
	}
}
