package replica

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// Open may find damaged entries that the checkpoint covers. The log treats them as absent, and a
// peer that lacks them may have no other source.
func TestReplica_OffersItsCheckpointForEntriesThatItsLogLacks(t *testing.T) {
	b := newBench(t, 2, small(10))
	m := b.elect()
	b.write(m, 0, 20)
	b.until("a checkpoint", func() bool { return b.status(m).Checkpoint > 5 })
	r := b.nodes[m]
	peer := core.Envelope{To: core.Seat(1 - m)}
	for _, c := range []struct {
		from   core.Instance
		offers int
	}{{b.status(m).Checkpoint, 1}, {b.status(m).Checkpoint + 1, 0}} {
		r.output.Send = nil
		read := r.log.NextRead(b.status(m).Last+1, b.status(m).Last+1, feedBytes)
		read.Run()
		_, err := r.log.FinishRead(read)
		require.ErrorIs(t, err, tlog.ErrNotHeld)
		r.feeder.finishFeed(b.now, core.Feed{Envelope: peer, From: c.from, Through: c.from}, read)
		require.Len(t, r.output.Send, c.offers)
		for _, env := range r.output.Send {
			require.IsType(t, &core.SnapshotOffer{}, env.Msg)
		}
	}
}

// A peer repeats a request that gets no response. While the log is read slowly, the request is
// queued only once.
func TestReplica_ARepeatedFetchIsQueuedOnce(t *testing.T) {
	var f feeder
	for _, c := range []struct {
		to             core.Seat
		from, through  core.Instance
		waits, updated int
	}{{1, 5, 7, 1, 0}, {1, 5, 9, 1, 0}, {1, 8, 9, 2, 1}, {2, 5, 9, 3, 2}} {
		f.push(core.Feed{Envelope: core.Envelope{To: c.to}, From: c.from, Through: c.through})
		require.Len(t, f.queue, c.waits)
		require.Equal(t, c.through, f.queue[c.updated].Through)
	}
}

func TestReplica_LogCacheKeepsOnlyTheEntriesThatAVoterLacks(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	present := (m + 1) % 3
	absent := (m + 2) % 3
	b.kill(absent)
	first := b.submit(m, "first").Instance
	cached := func(k int) bool { return b.nodes[k].log.Cached(first, first, 1) != nil }
	for _, letter := range []string{"a", "b", "c", "d"} {
		require.NoError(t, b.submit(m, strings.Repeat(letter, recentLogBytes/3)).Err)
	}
	b.pass(time.Second)
	require.True(t, cached(m), "the master")
	require.False(t, cached(present), "the follower")

	b.open(absent)
	b.until("the catch-up", func() bool { return b.nodes[m].node.HeldByAll() == b.nodes[m].node.Commit() })
	require.NoError(t, b.submit(m, "last").Err)
	require.False(t, cached(m), "the master after the catch-up")
}
