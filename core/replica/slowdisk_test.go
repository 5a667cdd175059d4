package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// The other nodes continue without a disk that hangs, is slow or is full. The entries that they
// choose once accumulated in the memory of that node until it was exhausted.
func TestReplica_TheBacklogOfASlowDiskIsBounded(t *testing.T) {
	for _, master := range []bool{false, true} {
		b := newBench(t, 3, func(b *bench) {
			b.configure = func(_ int, c *Config) { c.Limits.Log = 100_000 }
		})
		m := b.elect()
		slow := m
		if !master {
			slow = (m + 1) % 3
		}
		b.hold[slow] = true
		update := make([]byte, 10_000)
		update[0] = 1
		for k := range 400 {
			b.nodes[m].Submit(Request{Update: update, Tag: k})
			b.iterateWithout(JobSync, slow, 5)
		}
		waiting := b.nodes[slow].log.Stats().Queued
		t.Logf("slow master %v: %d updates of 10 kB wait for the disk, %d completed", master, waiting, len(b.responses))
		require.Less(t, waiting, 20)

		b.hold[slow] = false
		for _, j := range b.jobs[slow] {
			j.Run()
			b.nodes[slow].Finish(b.now, j)
		}
		b.jobs[slow] = nil
		b.until("the slow one has everything", func() bool {
			return len(b.sms[slow].Updates) == len(b.sms[(slow+1)%3].Updates)
		})
		require.NoError(t, b.submit(b.elect(), "more").Err)
	}
}

// A node that catches up could receive millions of small updates before it reaches a limit on their
// bytes.
func TestReplica_SmallUpdatesThatWaitForASlowDiskAreBounded(t *testing.T) {
	b := newBench(t, 3, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.Limits.Log = 10_000 }
	})
	m := b.elect()
	slow := (m + 1) % 3
	b.hold[slow] = true
	for k := range 200 {
		b.nodes[m].Submit(Request{Update: []byte("v"), Tag: k})
		b.iterateWithout(JobSync, slow, 1)
	}
	require.Less(t, b.nodes[slow].log.Stats().Queued, 50)
}

// The votes for these entries wait as well, and are sent a few at a time.
func TestReplica_ASyncLeavesAloneTheMessagesThatStillWait(t *testing.T) {
	r := newBench(t, 1).nodes[0]
	r.syncer.afterSync = []deferredSend{{position: r.syncer.durable}, {position: r.syncer.durable + 1},
		{position: r.syncer.durable + 2}}
	held := r.syncer.afterSync
	r.syncer.sendSynced()
	require.Len(t, r.syncer.afterSync, 2)
	require.Same(t, &held[1], &r.syncer.afterSync[0])
}

// A master whose disk hangs must not report forever to its clients that it is busy.
func TestReplica_AMasterWhoseDiskHangsLetsAnotherLead(t *testing.T) {
	b := newBench(t, 3, func(b *bench) {
		b.configure = func(_ int, c *Config) { c.Limits.Log = 100_000 }
	})
	m := b.elect()
	b.hold[m] = true
	for k := 0; k < 10_000 && b.master() == m; k++ {
		b.nodes[m].Submit(Request{Update: make([]byte, 10_000), Tag: k})
		b.iterateWithout(JobSync, m, 1)
	}
	b.until("another master", func() bool { return b.master() >= 0 && b.master() != m })
}

// A peer repeats a request that gets no response. The same response is deferred only once per peer.
func TestReplica_ARepeatedResponseIsDeferredOnce(t *testing.T) {
	r := newBench(t, 1).nodes[0]
	say := func(to core.Seat, m core.Message) int {
		r.syncer.sendAfterSync(r.syncer.durable+1, core.Envelope{To: to, Msg: m})
		return len(r.syncer.afterSync)
	}
	require.Equal(t, 1, say(1, &core.Nack{Commit: 4}))
	require.Equal(t, 1, say(1, &core.Nack{Commit: 4}))
	require.Equal(t, 2, say(1, &core.Nack{Commit: 5}))
	require.Equal(t, 3, say(2, &core.Nack{Commit: 4}))
	require.Equal(t, 4, say(1, &core.Identity{ProcessID: 1}))
	require.Equal(t, 4, say(1, &core.Identity{ProcessID: 1}))
	require.Equal(t, 5, say(1, &core.Identity{ProcessID: 2}))
	require.Equal(t, 6, say(1, &core.Accepted{Through: 3}))
	require.Equal(t, 7, say(1, &core.Accepted{Through: 3}))
	require.Equal(t, 8, say(1, &core.Promise{From: 3, Entries: []core.Entry{{}}}))
	require.Equal(t, 8, say(1, &core.Promise{From: 3, Entries: []core.Entry{{}}}))
	require.Equal(t, 9, say(1, &core.Promise{From: 4}))
	require.Equal(t, 10, say(1, &core.Behind{Commit: 4}))
	require.Equal(t, 10, say(1, &core.Behind{Commit: 4}))
}
