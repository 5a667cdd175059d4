package replica

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// countUpdates submits updates one after the other for the given time, while node stuck applies nothing. It
// returns their number.
func (b *bench) countUpdates(master, stuck int, demand core.Demand, d time.Duration) (count int) {
	b.hold[stuck] = true
	for end := b.now.Add(d); b.now < end; count++ {
		tag := route(b.nodes[master].Submit).many(fmt.Sprint(b.now), 1, demand)
		for !b.responded(tag) {
			b.iterateWithout(JobApply, stuck, 1)
		}
	}
	return count
}

// Limit: Lag of a follower
func TestLag_ASlowFollowerSlowsBulkUpdatesAndThenRefusesRequests(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	slow := followers[0]
	const period = 400 * time.Millisecond
	full := b.countUpdates(m, slow, put("a"), period)
	b.countUpdates(m, slow, put("a"), time.Second)
	require.False(t, b.status(slow).Behind)
	b.nodes[slow].Forward(Request{Update: []byte("sent"), Tag: "sent", Demand: core.Demand{Remaining: time.Minute}})
	require.InDelta(t, 0.65, float64(b.countUpdates(m, slow, put("a"), period))/float64(full), 0.15)
	require.InDelta(t, full, b.countUpdates(m, slow, core.Demand{}, period), 2, "small updates are not slowed")

	b.forward(slow, "refused")
	b.nodes[slow].ReadAnywhere("read")
	b.iterate()
	require.ErrorIs(t, b.responses["refused"].Err, ErrBehind)
	require.ErrorIs(t, b.responses["read"].Err, ErrBehind)
	st := b.status(slow)
	require.True(t, st.Behind)
	require.Equal(t, WaitBehind, st.Wait.Reason)
	require.InDelta(t, 2.1, st.Lag.Seconds(), 0.2)

	b.iterateWithout(JobApply, slow, 12_000)
	require.InDelta(t, full, b.countUpdates(m, slow, put("a"), period), 2, "the master has stopped waiting")
	require.Less(t, len(b.nodes[slow].lag.unreached), 100)

	b.hold[slow] = false
	b.until("caught up", func() bool { return !b.status(slow).Behind })
	require.NoError(t, b.await(b.forward(slow, "accepted")).Err)
	require.NoError(t, b.responses["sent"].Err, "an update with a long deadline waits for its result")
	require.NotContains(t, b.sms[m].Updates, "refused")
}

func TestLag_ANewMasterIsSlowedByTheBacklogOfTheOldOne(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	slow := followers[0]
	b.countUpdates(m, slow, put("a"), time.Second)
	before := b.status(slow).Lag
	successor := b.nodes[followers[1]]
	b.nodes[m].HandOver(b.now, successor.cfg.nodeName(), "move")
	b.iterateWithout(JobApply, slow, 50)
	require.True(t, successor.Leads())
	require.Greater(t, b.status(slow).Lag, before)
	require.Greater(t, successor.lag.slowFollowerUntil, b.now)
}

func TestLag_ARestartedNodeIsBehindButDoesNotSlowTheMaster(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	away := followers[0]
	b.kill(away)
	b.write(m, 0, 10)
	b.open(away)
	full := b.countUpdates(m, away, put("a"), 400*time.Millisecond)
	require.True(t, b.status(away).Behind)
	require.InDelta(t, 5*full, b.countUpdates(m, away, put("a"), 2*time.Second), 10)
}

func TestLag_AnUpdateThatDelaysAllNodesCausesNoRefusal(t *testing.T) {
	b, m, followers := newForwardingBench(t, 3)
	b.hold[m] = true
	b.hold[followers[0]] = true
	b.forward(m, "costly")
	for range 4000 {
		b.iterateWithout(JobApply, m, 1)
		b.runHeld(followers[0], JobSync)
	}
	require.False(t, b.status(m).Behind || b.status(followers[0]).Behind)
	b.forward(followers[0], "u")
	b.iterate()
	clear(b.hold)
	b.requireRanOnce("u")
}
