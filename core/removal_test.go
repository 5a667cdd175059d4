package core

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

// requireCutOff checks that h gets none of the following updates and knows the reason.
func (c *cluster) requireCutOff(h *host) {
	c.t.Helper()
	before := h.node.Commit()
	c.propose(c.elect(), "secret")
	c.run(8 * testLease)
	require.Equal(c.t, before, h.node.Commit())
	require.True(c.t, h.node.WasRemoved())
}

func TestRemoval_EndsReplicationUntilTheNodeIsAddedAgain(t *testing.T) {
	for name, remove := range map[string]func(c *cluster, h *host){
		"running": func(c *cluster, h *host) { c.must(MemberOpRemove, h.name(), "") },
		"down": func(c *cluster, h *host) {
			h.down = true
			c.must(MemberOpRemove, h.name(), "")
			c.start(h)
		},
		"wiped": func(c *cluster, h *host) {
			c.must(MemberOpRemove, h.name(), "")
			c.newDisk(h)
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := bootstrapped(t, "a b c")
			h := c.followers()[0]
			remove(c, h)
			c.requireCutOff(h)
			require.Equal(t, []string{h.name()}, c.elect().node.RefusedNodes())
			c.must(MemberOpAdd, h.name(), "")
			c.update()
			require.False(t, h.node.WasRemoved())
			require.Empty(t, c.elect().node.RefusedNodes())
		})
	}
}

func TestRemoval_SlowsTheProbesOfAnEmptyNode(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.followers()[0]
	c.must(MemberOpRemove, h.name(), "")
	c.newDisk(h)
	c.requireCutOff(h)
	probes := 0
	c.lose(func(m Message) bool {
		if m.Kind() == KindProbe {
			probes++
		}
		return false
	})
	c.run(testLease)
	require.InDelta(t, 2*5, probes, 2, "five probes per lease period to each of two voters")
}

func TestRemoval_AppliesToLearners(t *testing.T) {
	c := bootstrapped(t, "a b c")
	h := c.boot("d", "a b c d")
	c.must(MemberOpAddLearner, "d", "")
	c.run(testLease)
	c.must(MemberOpRemove, "d", "")
	c.run(testLease)
	c.requireCutOff(h)
}

func TestRemoval_NoMessageOfARemovedNodeHasAnEffect(t *testing.T) {
	c := bootstrapped(t, "a b c d")
	gone := c.followers()[0]
	c.must(MemberOpRemove, gone.name(), "")
	c.run(testLease)
	for _, h := range c.hosts {
		if h == gone {
			continue
		}
		n := h.node
		for _, msg := range append(samples(), &Fetch{From: 1, Through: 1}) {
			seat := n.SeatOf(gone.name())
			env := Envelope{From: seat, To: n.cfg.Self, Cluster: n.Cluster(), FromInc: gone.cfg.Incarnation,
				ToInc: n.cfg.Incarnation, Epoch: n.members.Epoch + 1000, Version: Version, Msg: msg}
			eff := n.Step(n.now, Deliver{env})
			require.Empty(t, eff.Feed, "%T", msg)
			require.Empty(t, eff.Relay, "%T", msg)
			for _, sent := range eff.Send {
				compared := msg.Kind() == KindCompare && sent.Msg.Kind() == KindCompareReply
				require.True(t, sent.To != seat || sent.Msg.Kind() == KindRemoval || compared, "%T caused %T", msg, sent.Msg)
			}
		}
	}
}

// The only voter that is left to catch up from was removed in the last membership that a knows.
func TestRemoval_AnOutdatedVoterCatchesUpFromANodeThatWasAddedAgain(t *testing.T) {
	c := bootstrapped(t, "a b c d")
	c.must(MemberOpRemove, "d", "")
	c.run(testLease)
	c.crash(0)
	c.must(MemberOpAdd, "d", "")
	c.must(MemberOpRemove, "c", "")
	c.run(testLease)
	c.crash(1)
	c.crash(2)
	c.restart(0)
	c.update()
}

// Limit: Removed nodes that are remembered by name
func TestRemoval_OutlastsTheListOfRemovedNames(t *testing.T) {
	c := bootstrapped(t, "a")
	c.restartWith(c.hosts[0], "a configured")
	for k := range maxRetired + 1 {
		name := fmt.Sprint("learner", k)
		c.must(MemberOpAddLearner, name, "")
		c.must(MemberOpRemove, name, "")
	}
	n := c.elect().node
	require.True(t, n.Membership().WasRemoved("learner1"))
	require.False(t, n.Membership().WasRemoved("learner0"))
	require.True(t, n.Excludes(n.SeatOf("learner0")))
	require.False(t, n.Excludes(n.SeatOf("configured")))
}
