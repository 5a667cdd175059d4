package core

import (
	"bytes"
	"fmt"
	"slices"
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

// requireIgnored checks that no message in the name of gone changes the state of h or obtains data.
func requireIgnored(t *testing.T, h, gone *host) {
	t.Helper()
	n := h.node
	seat := n.SeatOf(gone.name())
	high := Ballot{Round: n.acceptor.promised.Round + 1000, Member: MemberID(gone.cfg.Self) + 1}
	messages := append(samples(), &Fetch{From: 1, Through: 1}, &Release{high}, &TimeoutNow{high, 1000}, &Release{})
	state := func() []byte {
		n.learner.peers[seat].removalDueAt = 0
		return n.AppendTimers(n.AppendState(nil))
	}
	n.Step(n.now, Tick{})
	before := state()
	for _, epoch := range []Instance{n.members.Epoch + 1000, n.members.Epoch, 0} {
		for _, msg := range messages {
			env := Envelope{From: seat, To: n.cfg.Self, Cluster: n.Cluster(), FromInc: gone.cfg.Incarnation,
				ToInc: n.cfg.Incarnation, Epoch: epoch, Version: Version, Msg: msg}
			eff := n.Step(n.now, Deliver{env})
			require.Empty(t, eff.Append, "%T", msg)
			require.Empty(t, eff.Feed, "%T", msg)
			require.Empty(t, eff.Relay, "%T", msg)
			require.True(t, bytes.Equal(before, state()), "%T of epoch %d changed %v", msg, epoch, n)
			for _, sent := range slices.Concat(eff.Send, eff.SendAfterSync) {
				require.Equal(t, KindRemoval, sent.Msg.Kind(), "%T caused %T", msg, sent.Msg)
			}
		}
	}
}

func TestRemoval_NoMessageOfARemovedNodeHasAnEffect(t *testing.T) {
	for _, test := range []struct {
		name, voters string
		recipient    func(*cluster) *host
	}{
		{"master", "a b c", (*cluster).elect},
		{"follower", "a b c", func(c *cluster) *host { return c.followers()[0] }},
		{"only voter", "a b", (*cluster).elect},
		{"only voter before its election", "a b", func(c *cluster) *host {
			h := c.elect()
			c.start(h)
			return h
		}},
		{"master before its lease", "a b c", func(c *cluster) *host {
			h := c.followers()[0]
			c.step(c.elect(), HandOver{To: h.cfg.Self})
			c.until("the election", testLease, func() bool { return h.node.Role() == RoleMaster })
			return h
		}},
		{"learner", "a b c", func(c *cluster) *host {
			h := c.boot("d", "a b c d")
			c.must(MemberOpAddLearner, "d", "")
			c.run(4 * testLease)
			return h
		}},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := bootstrapped(t, test.voters)
			gone := c.followers()[0]
			c.must(MemberOpRemove, gone.name(), "")
			gone.down = true
			c.run(testLease)
			requireIgnored(t, test.recipient(c), gone)
		})
	}
}

func TestRemoval_TheOnlyVoterTakesOverFromARemovedMasterWithoutWaiting(t *testing.T) {
	c := bootstrapped(t, "a b")
	start := c.now
	c.must(MemberOpRemove, c.elect().name(), "")
	c.update()
	require.Less(t, c.now.Sub(start), testLease/2)
}

func TestRemoval_ASnapshotIsNotRequestedFromARemovedFollower(t *testing.T) {
	c := bootstrapped(t, "a b c")
	f := c.followers()
	c.must(MemberOpRemove, f[0].name(), "")
	n := f[1].node
	eff := n.Step(c.now, Deliver{c.elect().node.Address(n.cfg.Self, &SnapshotOffer{Instance: 1000, Follower: f[0].name()})})
	require.Len(t, eff.Install, 1)
	require.Nil(t, eff.Install[0].Follower)
}

func TestRemoval_AnOutdatedLearnerCatchesUpFromANodeThatWasAddedAgain(t *testing.T) {
	c := bootstrapped(t, "a b")
	h := c.boot("c", "a b c")
	c.must(MemberOpAddLearner, "c", "")
	c.must(MemberOpRemove, "b", "")
	c.run(4 * testLease)
	h.down = true
	c.must(MemberOpAdd, "b", "")
	c.must(MemberOpRemove, "a", "")
	c.crash(0)
	c.start(h)
	require.True(t, h.node.Membership().WasRemoved("b"))
	c.must(MemberOpPromote, "c", "")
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
