package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// readRange reads the entries in [from, through] on node k, with as many calls as it takes.
func (b *bench) readRange(k int, from, through core.Instance) (all []core.Entry, err error) {
	for from <= through && err == nil {
		done := false
		b.nodes[k].chosenReads.read(b.now, from, through, 64, func(_ core.Time, entries []core.Entry, failure error) {
			require.False(b.t, done, "two results")
			done = true
			err = failure
			all = append(all, entries...)
			from += core.Instance(len(entries))
		})
		require.False(b.t, done, "a result before read has returned")
		b.until("the end of a read", func() bool { return done })
	}
	return all, err
}

// withOneLongLog returns a cluster in which only one follower has kept the start of the log.
func withOneLongLog(t *testing.T) (b *bench, master, keeper int) {
	b = newBench(t, 3, small(10))
	master = b.elect()
	keeper = (master + 1) % 3
	b.nodes[keeper].hold.keepWholeLog()
	b.write(master, 0, 100)
	b.until("short logs", func() bool { return b.status(master).Log.Base > 50 && b.status((master+2)%3).Log.Base > 50 })
	return b, master, keeper
}

func TestReadChosen_FetchesMissingEntriesFromAPeer(t *testing.T) {
	b, master, keeper := withOneLongLog(t)
	want, err := b.readRange(keeper, 1, 100)
	require.NoError(t, err)
	require.Len(t, want, 100)
	got, err := b.readRange(master, 1, 100)
	require.NoError(t, err)
	require.Equal(t, want, got)

	_, err = b.readRange((master+2)%3, 1, 100)
	require.ErrorIs(t, err, ErrNotMaster)
}

func TestReadChosen_WaitsForASilentPeerButNotForever(t *testing.T) {
	b, master, keeper := withOneLongLog(t)
	timeout := b.nodes[master].node.DiskTimeout()
	silentUntil := b.now.Add(3 * timeout)
	b.drops = func(env core.Envelope) bool { return b.now < silentUntil && env.Msg.Kind() == core.KindLogRead }
	_, err := b.readRange(master, 1, 10)
	require.NoError(t, err)

	b.kill(keeper)
	began := b.now
	_, err = b.readRange(master, 1, 10)
	require.ErrorIs(t, err, ErrLogsTooShort)
	require.GreaterOrEqual(t, b.now.Sub(began), maxReadRounds*timeout)
}

func TestReadChosen_FailsAtOnceIfEveryLogIsTooShort(t *testing.T) {
	for _, size := range []int{1, 2, 3} {
		b := newBench(t, size, small(10))
		master := b.elect()
		b.write(master, 0, 100)
		b.pass(3 * time.Second)
		began := b.now
		_, err := b.readRange(master, 1, 10)
		require.ErrorIs(t, err, ErrLogsTooShort)
		require.Less(t, b.now.Sub(began), 10*time.Millisecond)
	}
}

func TestHold_EveryNodeKeepsUnarchivedEntries(t *testing.T) {
	b := newBench(t, 3, small(10))
	for _, r := range b.nodes {
		r.hold.keepWholeLog()
	}
	master := b.elect()
	b.write(master, 0, 100)
	for _, from := range []core.Instance{1, 30, 60} {
		b.pass(3 * time.Second)
		for k := range b.nodes {
			require.InDelta(t, int(from)-3, int(b.status(k).Log.Base), 3, "n%d with a hold from %d", k, from)
		}
		b.nodes[master].hold.keepFrom(b.now, max(30, 2*from))
	}
}

func TestHold_ExpiresOnlyOnANodeThatDoesNotArchive(t *testing.T) {
	b := newBench(t, 3, small(10))
	master := b.elect()
	archives := (master + 1) % 3
	other := (master + 2) % 3
	b.nodes[archives].hold.keepWholeLog()
	b.nodes[master].hold.keepFrom(b.now, 1)
	b.write(master, 0, 100)
	b.pass(3 * time.Second)
	require.Equal(t, core.Instance(1), b.status(other).Log.Base)
	b.kill(master)
	b.pass(announcedHoldLasts + 3*time.Second)
	require.Equal(t, core.Instance(1), b.status(archives).Log.Base)
	require.Greater(t, b.status(other).Log.Base, core.Instance(50))
}

func TestHold_YieldsBeforeUpdatesAreRejected(t *testing.T) {
	b := newBench(t, 1, small(10))
	r := b.nodes[0]
	r.hold.keepWholeLog()
	b.elect()
	b.write(0, 0, 50)
	require.Equal(t, core.Instance(1), r.maintenance.logNeededFrom(b.now))
	r.space.logFree = uint64(2 * r.cfg.TLogMaxSize)
	r.space.evaluate(b.now)
	require.False(t, r.space.low)
	require.Equal(t, r.maintenance.restartNeedsFrom(), r.maintenance.logNeededFrom(b.now))
}

func TestCollapse_WaitsForTheArchiveAndReportsWhatItKeeps(t *testing.T) {
	b := newBench(t, 1, small(1000))
	r := b.nodes[0]
	b.elect()
	r.hold.keepFrom(b.now, 20)
	b.write(0, 0, 50)
	r.Collapse(1, "behind")
	b.until("a response", func() bool { return b.responses["behind"].Tag != nil })
	require.ErrorIs(t, b.responses["behind"].Err, ErrNotArchived)
	require.InDelta(t, 17, int(b.status(0).Log.Base), 3)

	r.Collapse(1, "catching up")
	b.pass(collapseArchiveWait / 2)
	require.NotContains(t, b.responses, "catching up")
	r.hold.keepFrom(b.now, r.node.Commit()+1)
	b.until("a response", func() bool { return b.responses["catching up"].Tag != nil })
	require.NoError(t, b.responses["catching up"].Err)
	require.Greater(t, b.status(0).Log.Base, core.Instance(45))
}

func TestArchiveID_SurvivesRestartsAndTheRemovalOfItsEntry(t *testing.T) {
	b := newBench(t, 3, small(10))
	master := b.elect()
	id := core.Incarnation{7}
	b.nodes[(master+1)%3].archiving.ProposeMarker(b.now, core.Incarnation{8})
	b.nodes[master].archiving.ProposeMarker(b.now, id)
	b.write(master, 0, 60)
	b.pass(3 * time.Second)
	for k := range b.nodes {
		require.Greater(t, b.status(k).Log.Base, core.Instance(20))
		b.kill(k)
		b.open(k)
		require.Equal(t, id, b.nodes[k].node.Setting().Archive)
	}
}
