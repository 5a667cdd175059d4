package tlog

import (
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

func marginOptions() Options {
	o := options()
	o.Preallocate = 32 * pageBytes
	return o
}

func TestMargin_EveryCutThatLosesDataIsDetected(t *testing.T) {
	for _, restarts := range []int{0, 1} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, marginOptions())
		appendSync(t, l, 1, promised(1, 0), genesisAtVersion(marginSince))
		appendSync(t, l, 2, promised(1, 0), accepted(1, 1, strings.Repeat("\x00", 4*pageBytes)))
		// Two full record tables make a batch header that is longer than one page.
		var recs []core.Record
		for i := range 2 * maxRecords {
			recs = append(recs, accepted(2+i, 1, "a"))
		}
		appendSync(t, l, 3, promised(1, 1), recs...)
		appendSync(t, l, 4, promised(2, 1))
		for range restarts {
			require.NoError(t, l.Close())
			l, _ = mustOpen(t, d, marginOptions())
		}
		name := segmentName(l.w.head.number)
		from := l.w.batchesOffset
		end := l.w.end
		require.NoError(t, l.Close())

		for size := from; size < end; size += pageBytes / 4 {
			cut := d.Clone()
			require.NoError(t, cut.CutShort("log/"+name, size))
			before := cut.Counters().Mutations

			report, err := Verify(io.Discard, cut, "log")
			require.NoError(t, err)
			require.Contains(t, strings.Join(report.Damage, "\n"), "truncated", "size %d", size)
			require.Empty(t, report.Notes)

			salvaged, err := Salvage(cut, "log", 0)
			require.NoError(t, err)
			require.Contains(t, salvaged.Gaps, name+" was truncated")
			salvaged.Close()
			require.Equal(t, before, cut.Counters().Mutations)

			_, _, err = Open(cut, options())
			require.ErrorIs(t, err, ErrDamaged, "size %d", size)
			require.ErrorContains(t, err, name)
			require.Len(t, bytesOf(t, cut, "log/"+name), int(size))
		}

		if int64(len(bytesOf(t, d, "log/"+name))) > end+marginBytes {
			require.NoError(t, d.CutShort("log/"+name, end+marginBytes))
		}
		_, opened := mustOpen(t, d, marginOptions())
		require.Equal(t, promised(2, 1), opened.Restored.HardState)
	}
}

func TestMargin_SalvageKeepsTheEntriesBeforeTheCut(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, marginOptions())
	appendSync(t, l, 1, promised(1, 0), genesisAtVersion(marginSince), accepted(1, 1, "a"))
	size := l.w.end
	appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "b"))
	require.NoError(t, l.Close())
	require.NoError(t, d.CutShort("log/001.tlog", size))

	s, err := Salvage(d, "log", 0)
	require.NoError(t, err)
	defer s.Close()
	value, err := s.Value(1)
	require.NoError(t, err)
	require.EqualValues(t, "a", value)
}

func TestMargin_ChangesOfPreallocationRaiseNoAlarm(t *testing.T) {
	d := simdisk.NewMem(0)
	next := 1
	for _, preallocate := range []int64{0, pageBytes, 0, pageBytes, pageBytes, 0} {
		o := options()
		o.Preallocate = preallocate
		l, _ := mustOpen(t, d, o)
		appendSync(t, l, 1, promised(1, 0), genesisAtVersion(marginSince), accepted(next, 1, "a"))
		next++
		require.NoError(t, l.Close())
		id, _, err := readID(d, "log")
		require.NoError(t, err)
		require.Equal(t, preallocate > 0, id.margin, "start %d", next)
	}
}

func TestMargin_AFullDiskRaisesNoAlarm(t *testing.T) {
	for pages := range int64(40) {
		d := simdisk.NewMem(0)
		o := marginOptions()
		o.Preallocate = 8 * pageBytes
		l, _ := mustOpen(t, d, o)
		appendSync(t, l, 1, promised(1, 0), genesisAtVersion(marginSince))
		d.SetCapacity((20 + pages) * pageBytes)
		acknowledged := 0
		for {
			l.Append([]core.Record{accepted(acknowledged+1, 1, "a")}, promised(1, 0), core.Position(acknowledged+2))
			j := l.NextSync()
			j.Run()
			if _, err := l.FinishSync(j); err != nil {
				require.ErrorIs(t, err, ErrNoSpace)
				break
			}
			acknowledged++
		}
		d.Crash()
		d.SetCapacity(0)
		_, opened := mustOpen(t, d, o)
		require.Len(t, opened.Restored.Entries, acknowledged)
	}
}
