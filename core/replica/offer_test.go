package replica

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// withLimit returns a hook that changes one limit.
func withLimit(site rare.Site, value int64) rare.Hook {
	return rare.New(func(s rare.Site) int64 { return map[rare.Site]int64{site: value}[s] })
}

// wholeLog configures nodes that keep their log, and offer a snapshot in place of about 40 small
// entries.
func wholeLog(b *bench) {
	b.freeze = 10
	b.configure = func(_ int, c *Config) {
		c.TLogMaxEntries, c.BatchBytes, c.Retention = 20, 300, tlog.DefaultRetention
		c.Rare = withLimit(rare.SkippedBytes, 40*entryCost)
	}
}

// missing returns a cluster with a stopped node that has missed the given number of updates.
func missing(t *testing.T, updates int) (b *bench, master, away int) {
	b = newBench(t, 3, wholeLog)
	master = b.elect()
	away = (master + 1) % 3
	b.kill(away)
	b.write(master, 0, updates)
	b.until("a checkpoint", func() bool { return int(b.status(master).Checkpoint) >= updates })
	return b, master, away
}

func TestReplica_TakesASnapshotIfThatIsFaster(t *testing.T) {
	for name, c := range map[string]struct {
		missed    int
		store     int64
		snapshots uint64
	}{
		"much missed":   {100, 40_000, 1},
		"little missed": {20, 0, 0},
		"a large store": {100, 100_000, 0}, // though the log's segments, with their padding, are larger
	} {
		b, _, away := missing(t, c.missed)
		for _, sm := range b.sms {
			sm.size = c.store
		}
		b.open(away)
		b.until("caught up", func() bool { return len(b.sms[away].Updates) == c.missed })
		require.Equal(t, c.snapshots, b.status(away).Install.Done, name)
	}
}

func TestReplica_APeerThatCannotTakeTheSnapshotGetsTheLog(t *testing.T) {
	b, _, away := missing(t, 100)
	b.open(away)
	lost := 0
	b.until("caught up", func() bool {
		for _, env := range b.mail {
			if chunk, ok := env.Msg.(*core.SnapshotChunk); ok {
				chunk.Gone, lost = true, lost+1
			}
		}
		return len(b.sms[away].Updates) == 100
	})
	require.NotZero(t, lost)
	require.Zero(t, b.status(away).Install.Failures, "the node needs no snapshot any more")
}

func TestReplica_ReportsASnapshotTransferThatKeepsFailing(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	away := (m + 1) % 3
	b.kill(away)
	b.write(m, 0, 100)
	b.pass(2 * feedHold)
	b.write(m, 100, 30)
	b.until("a short log", func() bool { return b.status(m).Log.First > 60 })
	b.open(away)
	loseSnapshots := func() {
		for _, env := range b.mail {
			if chunk, ok := env.Msg.(*core.SnapshotChunk); ok {
				chunk.Gone = true
			}
		}
	}
	b.until("a failing transfer", func() bool {
		loseSnapshots()
		install := b.status(away).Install
		return install.Failing()
	})
	for range 20_000 {
		loseSnapshots()
		b.iterate()
	}
	require.Less(t, b.status(away).Install.Failures, 25, "the attempts must back off")
	b.until("caught up", func() bool { return len(b.sms[away].Updates) == 130 })
	require.Zero(t, b.status(away).Install.Failures)
}

func TestReplica_ANodeThatHasFoundItsClusterDoesNotAdviseABootstrap(t *testing.T) {
	b := newBench(t, 3)
	wiped := (b.elect() + 1) % 3
	b.kill(wiped)
	b.disks[wiped] = simdisk.NewMem(0)
	b.open(wiped)
	b.hold[wiped] = true
	b.until("the cluster is found", func() bool { return b.nodes[wiped].node.StoringGenesis() })
	require.Equal(t, WaitStoringGenesis, b.status(wiped).Wait.Reason)
}

func TestReplica_OffersOneSnapshotPerCatchUp(t *testing.T) {
	b, m, away := missing(t, 100)
	r := b.nodes[m]
	offered := func(disk byte, from, last core.Instance) bool {
		peer := core.Envelope{To: core.Seat(away), ToInc: core.Incarnation{disk}}
		r.feeder.sendFeed(core.Feed{Envelope: peer, From: from, Through: b.status(m).Commit},
			[]core.Entry{{Instance: from}, {Instance: last}})
		_, offered := r.output.Send[len(r.output.Send)-1].Msg.(*core.SnapshotOffer)
		r.output.Send = nil
		return offered
	}
	require.True(t, offered(1, 1, 2))
	require.True(t, offered(2, 1, 2), "another disk")
	snapshot := b.status(m).Checkpoint
	b.write(m, 100, 100)
	require.False(t, offered(2, snapshot+1, snapshot+5), "after the snapshot the log follows, however long it has become")
	require.False(t, offered(2, snapshot+6, snapshot+10))
	require.True(t, offered(2, snapshot+20, snapshot+21), "it has taken part since, and fallen behind again")
	end := b.status(m).Commit + 1
	require.False(t, offered(2, b.status(m).Checkpoint, end-1))
	b.write(m, 200, 100)
	require.True(t, offered(2, end, end+1), "a learner has caught up, and fallen behind again")
}

func TestReplica_ANodeInADisputeSendsItsLogRatherThanASnapshot(t *testing.T) {
	b, m, away := missing(t, 100)
	r := b.nodes[m]
	feed := core.Feed{Envelope: core.Envelope{To: core.Seat(away)}, From: 1, Through: b.status(m).Commit}
	next := []core.Entry{{Instance: 1}}
	require.True(t, r.feeder.snapshotIsFaster(feed, next))
	r.divergence.verdict = core.VerdictUnverified
	require.False(t, r.feeder.snapshotIsFaster(feed, next))
}

func TestReplica_OneLargeEntryDoesNotInflateTheReplayCost(t *testing.T) {
	b, m, _ := missing(t, 20)
	large := core.Entry{Instance: 1, Value: core.Value(strings.Repeat("x", 1<<20))}
	require.Less(t, b.nodes[m].feeder.replayCost([]core.Entry{large}, 20), int64(1<<20))
}
