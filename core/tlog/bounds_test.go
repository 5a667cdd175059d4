package tlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// singles returns a log in which the entry for instance i is alone in batch i+1 and has the ballot
// rounds[i-1]. The commit index lags behind each entry by the given number of instances.
func singles(t *testing.T, lag int, rounds ...uint64) *simdisk.Mem {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), genesisRecord())
	for k, round := range rounds {
		appendSync(t, l, core.Position(k+2), promised(round, max(0, k+1-lag)), accepted(k+1, round, "v"))
	}
	require.NoError(t, l.Close())
	return d
}

func destroyBatchOf(t *testing.T, d *simdisk.Mem, instances ...int64) {
	for _, i := range instances {
		require.NoError(t, d.Flip("log/001.tlog", (2+i)*pageBytes+9, 1))
	}
}

// atEveryOpen opens the log several times, so that later calls of check see the copied segment.
func atEveryOpen(t *testing.T, d *simdisk.Mem, o Options, check func(*Log, core.Restored)) {
	for range 3 {
		l, opened := mustOpen(t, d, o)
		check(l, opened.Restored)
		require.NoError(t, l.Close())
	}
}

func TestOpen_ReportsTheEntriesAfterTheDamage(t *testing.T) {
	d := singles(t, 4, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)
	destroyBatchOf(t, d, 2, 8)
	atEveryOpen(t, d, options(), func(l *Log, r core.Restored) {
		require.Zero(t, r.Commit)
		require.Equal(t, core.Instance(6), r.Chosen)
		require.Equal(t, []core.Entry{entry(7, 1, "v"), entry(9, 1, "v"), entry(10, 1, "v")}, r.Tail)
		got, err := read(t, l, 3, r.Chosen, 1<<20)
		require.NoError(t, err)
		require.Len(t, got, 4)
	})
}

func TestOpen_BoundsALostBatchByTheEntriesAfterIt(t *testing.T) {
	for name, c := range map[string]struct {
		rounds  []uint64
		through core.Instance
	}{
		"same ballot": {[]uint64{1, 1, 1, 1, 1, 1}, 3},
		// The new ballot may have replaced entries that the lost batch contained.
		"higher ballot": {[]uint64{1, 1, 1, 2, 2, 2}, 2 + maxRecords},
	} {
		d := singles(t, 1, c.rounds...)
		destroyBatchOf(t, d, 3, 4)
		atEveryOpen(t, d, options(), func(_ *Log, r core.Restored) {
			require.Equal(t, c.through, r.LostThrough, name)
		})
	}
}

func TestOpen_KeepsTheEntriesBetweenTwoLostBatches(t *testing.T) {
	d := singles(t, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)
	destroyBatchOf(t, d, 2, 3, 9, 10)
	atEveryOpen(t, d, options(), func(l *Log, r core.Restored) {
		got, err := read(t, l, 4, r.Chosen, 1<<20)
		require.NoError(t, err)
		require.Len(t, got, 4, "instance 8 was undecided when the second batch was lost")
	})
}

func TestOpen_DamageBelowTheCheckpointKeepsTheCommitIndex(t *testing.T) {
	d := singles(t, 1, 1, 1, 1, 1, 1, 1, 1, 1)
	destroyBatchOf(t, d, 2)
	o := options()
	o.Checkpoint = 3
	atEveryOpen(t, d, o, func(_ *Log, r core.Restored) {
		require.Empty(t, r.Unknown)
		require.Equal(t, core.Instance(7), r.Commit)
	})
}

func TestOpen_ARepairRecordInAnUnreadableBatchIsVoid(t *testing.T) {
	d := singles(t, 1, 1, 1, 1)
	destroyBatchOf(t, d, 2)
	l, opened := mustOpen(t, d, options())
	repairAt := l.w.end
	appendSync(t, l, 1, promised(1, 2), accepted(2, 1, "v"), core.Record{Kind: core.RecordHealed, Instance: opened.Restored.Commit})
	appendSync(t, l, 2, promised(1, 3), accepted(4, 1, "v"))
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/002.tlog", repairAt+9, 1))
	atEveryOpen(t, d, options(), func(_ *Log, r core.Restored) {
		require.Len(t, r.Unknown, 1)
	})
}

// The node would otherwise vote before it has regained its commit index, and could take an old barrier for a new one.
func TestAnInstallDuringARepairKeepsTheRecordedCommitIndex(t *testing.T) {
	d := singles(t, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)
	destroyBatchOf(t, d, 2, 3, 6, 7)
	l, before := mustOpen(t, d, options())
	require.Equal(t, core.Instance(11), before.Restored.Chosen)
	_, after := installAndOpen(t, d, l, 4)
	require.Equal(t, core.Instance(4), after.Restored.Commit)
	require.Equal(t, before.Restored.Chosen, after.Restored.Chosen)
}
