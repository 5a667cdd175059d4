package tlog

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// scrubSteps runs at most the given number of steps from a position, and returns the next position.
func scrubSteps(t *testing.T, l *Log, from []byte, steps int) []byte {
	for j := l.NextScrub(from, 1); j != nil && steps > 0; j = l.NextScrub(from, 1) {
		j.Run()
		next, bytes, err := l.FinishScrub(j)
		require.NoError(t, err)
		require.GreaterOrEqual(t, bytes, int64(0))
		from = next
		steps--
	}
	return from
}

func TestScrub_APositionInAnotherLogIsNotMistakenForDamage(t *testing.T) {
	withBatches := func(seed byte, count, size int) *Log {
		o := options()
		random := o.Rand
		o.Rand = func(b []byte) {
			random(b)
			b[0] ^= seed
		}
		l, _ := mustOpen(t, simdisk.NewMem(0), o)
		for i := 1; i <= count; i++ {
			l.Append([]core.Record{accepted(i, 1, string(make([]byte, size)))}, promised(1, 0), core.Position(i))
			syncAll(t, l)
		}
		return l
	}
	position := scrubSteps(t, withBatches(0, 8, 10), nil, 4)
	scrubSteps(t, withBatches(1, 0, 0), position, 100)
	scrubSteps(t, withBatches(2, 8, 5000), position, 100)
}

func TestScrub_FindsATruncationThatLeavesEveryBatch(t *testing.T) {
	o := options()
	o.Preallocate = 16 * pageBytes
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, o)
	l.w.id.minVersion = marginSince
	l.Append([]core.Record{accepted(1, 1, "value")}, promised(1, 0), 1)
	syncAll(t, l)
	scrubSteps(t, l, nil, 100)

	f, err := d.Open(join(o.Dir, segmentName(l.newest().number)))
	require.NoError(t, err)
	require.NoError(t, f.Truncate(l.newest().end+marginBytes-1))
	j := l.NextScrub(nil, 1)
	j.Run()
	_, _, err = l.FinishScrub(j)
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorIs(t, err, errTruncated)
}
