package tlog

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// loadedLog is a log with small segments that is maintained after each batch.
type loadedLog struct {
	*Log
	t      *testing.T
	disk   *simdisk.Mem
	values []string
	random *rand.ChaCha8
}

func newLoadedLog(t *testing.T, capacity int64) *loadedLog {
	o := options()
	o.TLogMaxSize = 2 << 20
	o.Preallocate = largeBatchBytes * minLargeBatchesPerStep
	o.Compress = true
	d := simdisk.NewMem(capacity)
	l, _ := mustOpen(t, d, o)
	appendSync(t, l, 1, promised(1, 0), genesisAtVersion(marginSince))
	return &loadedLog{Log: l, t: t, disk: d, random: rand.NewChaCha8([32]byte{})}
}

// write syncs batches of one value each, in which only randomBytes are incompressible. It returns the
// bytes written to the disk for each byte of the values.
func (l *loadedLog) write(batches, bytes, randomBytes int) float64 {
	before := l.disk.Counters().BytesWritten
	for range batches {
		value := []byte(strings.Repeat("v", bytes))
		_, _ = l.random.Read(value[:randomBytes])
		l.values = append(l.values, string(value))
		i := len(l.values)
		appendSync(l.t, l.Log, core.Position(i+1), promised(1, i-1), accepted(i, 1, string(value)))
		l.maintain()
	}
	return float64(l.disk.Counters().BytesWritten-before) / float64(batches*bytes)
}

func (l *loadedLog) maintain() {
	runMaintenance(l.t, l.Log, core.Instance(len(l.values)), DefaultRetention)
}

func TestLargeBatchesAreWrittenOnce(t *testing.T) {
	l := newLoadedLog(t, 0)
	l.write(100, 30_000, 15_000)
	syncs := l.disk.Counters().Syncs
	require.Less(t, l.write(200, 30_000, 15_000), 1.15)
	require.Less(t, l.disk.Counters().Syncs-syncs, 230)
	require.Zero(t, l.Stats().Compressed)

	// An idle log preallocates again, but still leaves the segments that shrink little alone.
	j := l.NextSyncMarker()
	j.Run()
	_, err := l.FinishSync(j)
	require.NoError(t, err)
	l.maintain()
	require.Greater(t, l.Stats().Segments, 1)
	require.Zero(t, l.Stats().Compressed)
	require.Contains(t, names(l.disk), aheadName)
}

func TestCompressionIsNotPostponedIfItPays(t *testing.T) {
	shrinking := newLoadedLog(t, 0)
	shrinking.write(100, 30_000, 3_000)
	require.Equal(t, 1, shrinking.Stats().Compressed)

	smallDisk := newLoadedLog(t, maxPostponingLogBytes)
	smallDisk.write(100, 30_000, 15_000)
	require.Equal(t, 1, smallDisk.Stats().Compressed)
}

func TestSmallBatchesOverwriteZerosAfterLargeOnes(t *testing.T) {
	l := newLoadedLog(t, 0)
	l.write(150, 30_000, 0)
	require.Less(t, l.w.zeroed, l.w.end)
	l.write(80, 100, 0)
	require.Greater(t, l.w.zeroed, l.w.end)
	require.Less(t, l.write(10, pageBytes/2, 0), 2.01, "the zeros are written in large steps")

	l.disk.PowerLoss(simdisk.LoseAll)
	reopened, opened := mustOpen(t, l.disk, l.opts)
	require.Empty(t, opened.Restored.Unknown)
	for k, value := range l.values {
		entries, err := read(t, reopened, core.Instance(k+1), core.Instance(k+1), 0)
		require.NoError(t, err)
		require.True(t, value == string(entries[0].Value), "instance %d", k+1)
	}
}
