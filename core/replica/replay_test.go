package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

func TestReplay_ARestartedNodeServesNothingOlderThanBefore(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	k := followers[0]
	b.submit(master, "committed")
	seen := b.await(b.forward(k, "applied, but its commit index is not on disk")).Instance
	b.kill(k)
	b.drops = func(env core.Envelope) bool { return int(env.To) == k }
	b.open(k)
	b.hold[k] = true
	require.Less(t, b.nodes[k].replay.through, seen)
	b.nodes[k].ReadLocal("read")
	b.pass(100 * time.Millisecond)
	b.hold[k] = false
	b.pass(100 * time.Millisecond)
	_, _, served := b.nodes[k].Reads().Local()
	require.False(t, served || b.responded("read"))
	b.drops = nil
	require.Equal(t, seen, b.await("read").Instance)
}

func TestReplay_ANodeWithoutAMasterServesItsCommittedState(t *testing.T) {
	b, master, followers := newForwardingBench(t, 3)
	committed := b.submit(master, "committed").Instance
	b.await(b.forward(followers[0], "last"))
	for k := range b.nodes {
		b.kill(k)
	}
	b.open(followers[0])
	b.nodes[followers[0]].ReadLocal("read")
	require.Equal(t, committed, b.await("read").Instance)
}

// restart kills and opens the given nodes, and queues a local read on each. The tag of a read is its node.
func (b *bench) restart(nodes ...int) {
	b.mail = nil
	for _, k := range nodes {
		b.kill(k)
		b.open(k)
		b.nodes[k].ReadLocal(k)
	}
}

func TestReplay_ASingleNodeServesItsLastUpdate(t *testing.T) {
	for name, slow := range map[string]JobKind{"sync": JobSync, "apply": JobApply} {
		t.Run("slow "+name, func(t *testing.T) {
			b := newBench(t, 1)
			seen := b.submit(b.elect(), "last").Instance
			b.restart(0)
			b.hold[0] = true
			b.iterateWithout(slow, 0, int(b.nodes[0].electionGrace().Milliseconds())+100)
			b.hold[0] = false
			require.GreaterOrEqual(t, b.await(0).Instance, seen)
		})
	}
}

// The new master announces the commit index from its disk until it has committed the last entry again.
func TestReplay_TheFollowersOfANewMasterServeTheLastUpdate(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	seen := b.await(b.forward(followers[0], "last")).Instance
	b.restart(0, 1, 2)
	b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindAccept }
	b.until("a master", func() bool { return b.nodes[followers[0]].node.Master() != core.NoSeat })
	b.pass(100 * time.Millisecond)
	for k, r := range b.nodes {
		require.Zero(t, r.Reads().Freshness().Until, "node %d would serve watches", k)
	}
	b.drops = nil
	for k := range b.nodes {
		require.GreaterOrEqual(t, b.await(k).Instance, seen, "node %d", k)
	}
}

func TestReplay_ANodeWaitsForEntriesThatItHadAppliedButNotWritten(t *testing.T) {
	for name, learner := range map[string]bool{"follower": false, "learner": true} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, 4, func(b *bench) {
				b.configure = func(_ int, c *Config) { c.Core.Seats[3].Learner = learner }
			})
			if b.elect() == 3 {
				t.Fatal("the test needs another master")
			}
			b.pass(5 * time.Second)
			b.hold[3] = true
			seen := b.submit(b.master(), "last").Instance
			b.iterateWithout(JobSync, 3, 1000)
			require.Equal(t, seen, b.nodes[3].Reads().Applied())
			b.hold[3] = false
			b.restart(3)
			require.Less(t, b.nodes[3].node.Last(), seen)
			require.GreaterOrEqual(t, b.await(3).Instance, seen)
		})
	}
}

func TestReplay_TheGracePeriodDoesNotEndWhileAFollowerCatchesUp(t *testing.T) {
	b, _, followers := newForwardingBench(t, 3)
	k := followers[0]
	seen := b.await(b.forward(k, "last")).Instance
	b.kill(k)
	b.open(k)
	b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindReadIndexReply }
	b.hold[k] = true
	b.iterateWithout(JobApply, k, 2*int(b.nodes[k].requestTimeout().Milliseconds()))
	b.hold[k] = false
	b.drops = nil
	b.nodes[k].ReadLocal(k)
	require.GreaterOrEqual(t, b.await(k).Instance, seen)
}

func TestReplay_AMasterThatCannotCommitDoesNotBlockLocalReadsForever(t *testing.T) {
	b, _, _ := newForwardingBench(t, 3)
	b.restart(0, 1, 2)
	b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindAccept }
	b.pass(b.nodes[0].requestTimeout() + b.nodes[0].electionGrace())
	for k, r := range b.nodes {
		require.False(t, r.Replaying(), "node %d", k)
	}
}
