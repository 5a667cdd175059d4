package replica

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// electOften lets the running nodes choose the given number of barriers, and returns the last master.
func (b *bench) electOften(count int) int {
	m := b.elect()
	for k := range count {
		lineage := b.status(m).Protocol.Setting.Lineage
		b.nodes[m].DropMaster(b.now, fmt.Sprint("drop", b.now, k))
		b.until("another master", func() bool {
			m = b.master()
			return m >= 0 && b.status(m).Protocol.Setting.Lineage != lineage
		})
	}
	return m
}

// leaveBehind lets the first two nodes hold elections, and remove the entries that the third node has.
func (b *bench) leaveBehind(elections int) {
	m := b.electOften(elections)
	end := b.nodes[m].node.Commit()
	b.write(m, 0, 60)
	b.until("short logs", func() bool { return b.status(0).Log.First > end+1 && b.status(1).Log.First > end+1 })
}

// newAbsenceBench returns a cluster whose third node is down, and has the update "last" only in its log.
func newAbsenceBench(t *testing.T, options ...func(*bench)) *bench {
	b := newBench(t, 3, options...)
	require.NoError(t, b.submit(b.elect(), "last").Err)
	b.idleFor(1500)
	b.kill(2)
	return b
}

func (b *bench) awaitCatchUp(k int) {
	b.until("the catch-up", func() bool { return slices.Contains(b.sms[k].Updates, "u0059") })
}

func TestUncompared_ANodeKeepsTheOnlyCopyOfAnUpdateAndStopsNobody(t *testing.T) {
	b := newBench(t, 3, small(10))
	b.submitMany("shared", 2)
	b.idleFor(1500)
	images := b.cloneMajority()
	require.NoError(t, b.submit(b.elect(), "acknowledged").Err)
	b.idleFor(1500)
	b.rollBack(images)
	b.leaveBehind(core.MaxLineage + 5)

	b.open(2)
	require.NotContains(t, b.sms[2].Updates, "acknowledged", "only the log holds the update")
	b.awaitCatchUp(2)
	require.Equal(t, b.sms[0].Updates, b.sms[2].Updates)
	require.Len(t, b.sms[2].keptAside, 1)
	require.Equal(t, []string{"shared0", "shared1", "acknowledged"}, b.sms[2].keptAside[0].Updates)
	require.NoError(t, b.submit(b.elect(), "after").Err)

	b.kill(2)
	b.open(2)
	require.Len(t, b.status(2).Incidents, 1)
	require.Equal(t, IncidentUncompared, b.status(2).Incidents[0].Kind)
}

func TestUncompared_ANodeThatWasOnlyDownCompletesTheQuorum(t *testing.T) {
	b := newAbsenceBench(t, small(10))
	b.leaveBehind(core.MaxLineage + 5)
	b.idleFor(1500)
	b.kill(1)
	b.pass(10 * time.Second)
	b.open(2)
	b.awaitCatchUp(2)
	require.NoError(t, b.submit(b.elect(), "after").Err)
	require.Len(t, b.sms[2].keptAside, 1)
}

func TestUncompared_NothingIsKeptIfTheHistoriesCanBeCompared(t *testing.T) {
	retainLog := func(b *bench) {
		b.freeze = 10
		b.configure = func(_ int, c *Config) {
			c.Retention = tlog.Retention{Bytes: 1 << 40}
			c.Rare = withLimit(rare.SkippedBytes, 1)
		}
	}
	t.Run("by the lineages", func(t *testing.T) {
		b := newAbsenceBench(t, small(10))
		b.leaveBehind(10)
		b.open(2)
		b.awaitCatchUp(2)
		require.NotZero(t, b.status(2).Install.Done)
		require.Empty(t, b.sms[2].keptAside)
		require.Empty(t, b.status(2).Incidents)
	})
	t.Run("by the log", func(t *testing.T) {
		b := newAbsenceBench(t, retainLog)
		b.write(b.electOften(core.MaxLineage+5), 0, 60)
		b.open(2)
		b.awaitCatchUp(2)
		require.Empty(t, b.sms[2].keptAside)
		require.Empty(t, b.status(2).Incidents)
	})
}

func TestUncompared_AFullDiskDoesNotMakeTheNodeDeleteItsStore(t *testing.T) {
	b := newAbsenceBench(t, small(10))
	b.leaveBehind(core.MaxLineage + 5)
	b.open(2)
	b.sms[2].importsFail = true
	b.until("the advice", func() bool { return b.status(2).Wait.Reason == WaitFullUncompared })
	b.pass(30 * time.Second)
	require.Zero(t, b.status(2).Discards)
	require.Contains(t, b.sms[2].Updates, "last")

	b.sms[2].importsFail = false
	b.awaitCatchUp(2)
	require.Len(t, b.sms[2].keptAside, 1)
}

func TestUncompared_APeerWhoseLastEntryWasJustRemovedGetsASnapshot(t *testing.T) {
	b := newAbsenceBench(t, small(10))
	b.leaveBehind(core.MaxLineage + 5)
	r := b.nodes[0]
	base := r.log.Stats().Base
	r.feeder.push(core.Feed{Envelope: r.node.Address(2, nil), From: base, Through: base, Previous: 1, Distant: true})
	b.mail = nil
	b.flush(0)
	var kinds []core.MessageKind
	for _, env := range b.mail {
		kinds = append(kinds, env.Msg.Kind())
	}
	require.Contains(t, kinds, core.KindSnapshotOffer)
	require.NotContains(t, kinds, core.KindEntries)
}
