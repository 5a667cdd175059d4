package replica

import (
	"testing"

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
