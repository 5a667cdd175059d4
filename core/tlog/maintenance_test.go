package tlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// filled returns a log with n instances of one entry each, in segments of three.
func filled(t testing.TB, d disk.Disk, o Options, n int) *Log {
	t.Helper()
	l, _ := mustOpen(t, d, o)
	for i := 1; i <= n; i++ {
		appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, fmt.Sprint("value ", i)))
	}
	return l
}

// runMaintenance runs all due maintenance jobs, and returns their descriptions.
func runMaintenance(t testing.TB, l *Log, keep core.Instance, retain Retention) (did []string) {
	t.Helper()
	for j := l.NextMaintenance(keep, retain); j != nil; j = l.NextMaintenance(keep, retain) {
		require.Nil(t, l.NextMaintenance(keep, retain), "one at a time")
		j.Run()
		require.NoError(t, l.FinishMaintenance(j))
		segment := j.number
		if j.kind == MaintenanceCompress {
			segment = j.compress.number
		}
		// A segment whose compression is postponed after a sample has not been compressed.
		if j.done && (j.kind != MaintenanceCompress || !j.compress.shrinksLittle) {
			did = append(did, fmt.Sprintf("%v %d", j.kind, segment))
		}
	}
	return did
}

func plain() Options {
	o := options()
	o.TLogMaxEntries = 3
	return o
}

func TestMaintenanceRemovesUnneededSegments(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, plain(), 14) // segments of 1-3, 4-6, 7-9, 10-12, 13-14
	require.Empty(t, runMaintenance(t, l, 3, Retention{}), "3 is needed")
	require.Equal(t, []string{"remove 1"}, runMaintenance(t, l, 4, Retention{}))
	require.Empty(t, runMaintenance(t, l, 13, Retention{Entries: 9}))
	require.Equal(t, 3, l.Collapsible(13, 1))
	require.Equal(t, 2, l.Collapsible(13, 2))
	require.Equal(t, 1, l.Collapsible(9, 1))
	require.Equal(t, []string{"remove 2"}, runMaintenance(t, l, 13, Retention{Entries: 6}))
	require.Equal(t, []string{"remove 3"}, runMaintenance(t, l, 13, Retention{Segments: 2}))
	require.Empty(t, runMaintenance(t, l, 13, Retention{Bytes: 1 << 30}))
	require.Equal(t, []string{"remove 4"}, runMaintenance(t, l, 99, Retention{}), "the newest stays")
	require.Equal(t, []string{"005.tlog", "BASE"}, names(d))
	require.Equal(t, core.Instance(13), l.first)
	_, err := read(t, l, 12, 14, 100)
	require.ErrorIs(t, err, ErrCollapsed)
	require.Nil(t, l.Cached(12, 14, 100))
	require.NoError(t, l.Close())

	l, opened := mustOpen(t, d, plain())
	require.Equal(t, core.Instance(13), opened.First)
	require.Equal(t, core.Instance(13), opened.Base)
	require.Equal(t, promised(1, 13), opened.Restored.HardState)
	require.False(t, opened.CheckpointAhead)
	require.Empty(t, opened.Report)
	_, err = read(t, l, 12, 14, 100)
	require.ErrorIs(t, err, ErrCollapsed)
	require.NoError(t, l.Close())
}

// This also holds after a collapse.
func TestAMissingSegmentThatNobodyRemovedIsRefused(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, plain(), 14)
	require.Equal(t, []string{"remove 1"}, runMaintenance(t, l, 4, Retention{}))
	require.NoError(t, l.Close())
	require.NoError(t, d.Remove("log/002.tlog"))
	_, _, err := Open(d, plain())
	require.ErrorIs(t, err, ErrMissing)
}

// This is not a maintenance failure, and the partly compressed file is removed as well.
func TestASegmentIsRemovedDuringItsCompression(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	o.TLogMaxSize, o.Compress = 16*pageBytes, true
	l, _ := mustOpen(t, d, o)
	for i := 1; i <= 12; i++ {
		appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, strings.Repeat("v", 2*pageBytes)))
	}
	j := l.NextMaintenance(9, Retention{Bytes: 1 << 30})
	j.Run()
	require.NoError(t, l.FinishMaintenance(j))
	require.Equal(t, MaintenanceCompress, j.kind)
	require.False(t, j.done)
	require.Equal(t, []string{"remove 1", "clear 0", "compress 2"}, runMaintenance(t, l, 9, Retention{Segments: 2}))
	require.Equal(t, []string{"002.tlx", "003.tlog", "BASE"}, names(d))
}

// When a compression is abandoned, the other temporary files are created again too.
func TestTemporaryFilesAreRemovedTogether(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	o.TLogMaxSize, o.Compress = 16*pageBytes, true
	o.Preallocate = largeBatchBytes * minLargeBatchesPerStep // the batches below count as small
	l, _ := mustOpen(t, d, o)
	next := 1
	add := func(segment uint64) {
		for ; l.segments[len(l.segments)-1].number < segment; next++ {
			appendSync(t, l, core.Position(next), promised(1, next-1), accepted(next, 1, strings.Repeat("v", 2*pageBytes)))
		}
	}
	slice := func(kind MaintenanceKind) {
		j := l.NextMaintenance(core.Instance(next), Retention{Bytes: 1 << 30})
		j.Run()
		require.NoError(t, l.FinishMaintenance(j))
		require.Equal(t, kind, j.kind)
		require.False(t, j.done)
	}
	add(3)
	runMaintenance(t, l, 0, Retention{Bytes: 1 << 30})
	slice(MaintenanceCompress)
	add(4)
	slice(MaintenancePreallocate)
	require.Equal(t, []string{"remove 1", "clear 0"}, runMaintenance(t, l, core.Instance(next), Retention{Segments: 3})[:2])
	require.Contains(t, names(d), aheadName)
}

// A read fails if its segment is removed, but continues if the segment is compressed.
func TestAReadOfARemovedSegment(t *testing.T) {
	d := simdisk.NewMem(0)
	o := plain()
	o.Compress = true
	l := filled(t, d, o, 14)
	low, high, both := l.NextRead(1, 3, 100), l.NextRead(4, 6, 100), l.NextRead(1, 6, 100)
	require.Equal(t, []string{"remove 1", "compress 2", "compress 3", "compress 4"}, runMaintenance(t, l, 13, Retention{Entries: 9}))
	for _, j := range []*ReadJob{low, high, both} {
		j.Run()
	}
	for _, j := range []*ReadJob{low, both} {
		_, err := l.FinishRead(j)
		require.ErrorIs(t, err, ErrCollapsed)
	}
	got, err := l.FinishRead(high)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(4, 1, "value 4"), entry(5, 1, "value 5"), entry(6, 1, "value 6")}, got)

	j := l.NextRead(7, 9, 100)
	require.NoError(t, d.Remove("log/003.tlx"))
	j.Run()
	_, err = l.FinishRead(j)
	require.ErrorIs(t, err, ErrMissing, "nobody of ours removed it")
}

// The log still lists the segment, but its file is already removed.
func TestAReadDuringTheRemovalOfItsSegment(t *testing.T) {
	l := filled(t, simdisk.NewMem(0), plain(), 14)
	low := l.NextRead(1, 3, 100)
	l.NextMaintenance(4, Retention{}).Run()
	low.Run()
	_, err := l.FinishRead(low)
	require.ErrorIs(t, err, ErrCollapsed)
	require.ErrorContains(t, err, "the log starts at 4")
}

// The test reads small and large segments, before and after restarts that do and do not scan them.
func TestCompressedSegmentsAreReadLikeOthers(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	scale := 100
	if testing.Short() {
		scale = 25
	}
	o.TLogMaxSize = int64(scale) * (5 << 20) / 100
	o.Compress = true
	l, _ := mustOpen(t, d, o)
	want := []core.Entry{}
	for i := 1; i <= 60; i++ {
		value := strings.Repeat(fmt.Sprint(i, " "), i*i*scale)
		appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, value))
		want = append(want, entry(i, 1, value))
	}
	segments := len(l.segments)
	require.Greater(t, segments, 4)
	before := l.Stats()
	require.NotEmpty(t, runMaintenance(t, l, 61, Retention{Segments: 99}))
	after := l.Stats()
	require.Equal(t, segments-1, after.Compressed)
	require.Less(t, after.Bytes, before.Bytes/2)
	compare := func() {
		for next := core.Instance(1); next <= 60; {
			got, err := read(t, l, next, 60, 1<<20)
			require.NoError(t, err)
			for _, e := range got {
				require.Equal(t, want[next-1], e)
				next++
			}
		}
	}
	compare()
	for _, checkpoint := range []core.Instance{0, 30, 60} {
		require.NoError(t, l.Close())
		o.Checkpoint = checkpoint
		var opened *Opened
		l, opened = mustOpen(t, d, o)
		require.Empty(t, opened.Report)
		require.Equal(t, max(checkpoint, 59), opened.Restored.Commit)
		require.Equal(t, core.Instance(1), opened.First)
		compare()
	}
	require.NoError(t, l.Close())
}

// A byte that was misread once would be compressed with valid checksums, and would then replace the
// only correct copy.
func TestCompressingAWrongByteReplacesNothing(t *testing.T) {
	o := plain()
	o.Compress = true
	origin := simdisk.NewMem(0)
	l := filled(t, origin, o, 14)
	require.NoError(t, l.Close())
	path := join(o.Dir, segmentName(1))
	size, _ := origin.DurableSize(path)
	for off := int64(0); off < size; off += 89 {
		d := origin.Clone()
		l, _ := mustOpen(t, d, o)
		require.NoError(t, d.Flip(path, off, 1))
		var err error
		for done := false; !done && err == nil; {
			j := l.NextMaintenance(14, Retention{Segments: 99})
			require.Equal(t, MaintenanceCompress, j.kind)
			j.Run()
			done = j.done
			err = l.FinishMaintenance(j)
		}
		if err != nil {
			require.ErrorIs(t, err, ErrDamaged)
			require.NoError(t, d.Flip(path, off, 1))
		}
		report, err := Verify(io.Discard, d, o.Dir)
		require.NoError(t, err)
		require.Empty(t, report.Damage, "byte %d", off)
		require.NoError(t, l.Close())
	}
}

// A block that was misread once is not reported as damaged.
func TestACompressedBlockIsReadTwice(t *testing.T) {
	d, o := simdisk.NewMem(0), plain()
	o.Compress = true
	l := filled(t, d, o, 14)
	require.NotEmpty(t, runMaintenance(t, l, 14, Retention{Segments: 99}))
	require.NotZero(t, l.Stats().Compressed)
	for _, shift := range []int64{disk.SectorSize, -disk.SectorSize, 3} {
		for n := 1; n <= 12; n++ {
			d.Misread(n, shift)
			got, err := read(t, l, 2, 5, 1<<20)
			require.NoError(t, err, "read %d, %d bytes beside", n, shift)
			require.Len(t, got, 4, "read %d, %d bytes beside", n, shift)
		}
	}
}

// meter counts the bytes that are read.
type meter struct {
	disk.Disk
	bytes int
}

type meteredFile struct {
	disk.File
	m *meter
}

func (m *meter) Open(p string) (disk.File, error) {
	f, err := m.Disk.Open(p)
	return meteredFile{f, m}, err
}

func (f meteredFile) ReadAt(p []byte, off int64) (int, error) {
	n, err := f.File.ReadAt(p, off)
	f.m.bytes += n
	return n, err
}

// Open skips the segments below the checkpoint. The first read of such a segment scans it once.
func TestAStartReadsOnlyTheLogAboveTheCheckpoint(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	o.TLogMaxSize = 2 << 20
	l, _ := mustOpen(t, d, o)
	for i := 1; i <= 100; i++ {
		appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, strings.Repeat("x", 200<<10)))
	}
	require.Len(t, l.segments, 12)
	require.NoError(t, l.Close())
	cost := func(checkpoint core.Instance) (*Log, *meter) {
		m := &meter{Disk: d}
		o.Checkpoint = checkpoint
		l, opened := mustOpen(t, m, o)
		require.Equal(t, core.Instance(1), opened.First)
		require.Equal(t, core.Instance(100), opened.Last)
		return l, m
	}
	l, m := cost(0)
	require.Greater(t, m.bytes, 20<<20)
	require.NoError(t, l.Close())
	l, m = cost(98)
	require.Less(t, m.bytes, 8<<20)
	m.bytes = 0
	for i := core.Instance(1); i <= 9; i++ {
		got, err := read(t, l, i, i, 1<<20)
		require.NoError(t, err)
		require.Equal(t, i, got[0].Instance)
	}
	require.Less(t, m.bytes, 9<<20)
	require.NoError(t, l.Close())
}

// A read returns neither the lost entry nor an older entry that it replaced.
func TestDamageBelowTheCheckpointIsFoundWhenRead(t *testing.T) {
	for name, where := range map[string]struct {
		batch, off int64
		flips      int64 // neighbouring headers
	}{"body": {2, batchFixed + 2*tableEntryLen + 2, 1}, "header": {2, 9, 1}, "two headers": {2, 9, 2}, "last of the segment": {3, 9, 1}} {
		t.Run(name, func(t *testing.T) {
			d := simdisk.NewMem(0)
			o := options()
			o.TLogMaxEntries = 4
			l, _ := mustOpen(t, d, o)
			appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "a"))
			appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "old"))
			appendSync(t, l, 3, promised(2, 1), accepted(2, 2, "new"))
			appendSync(t, l, 4, promised(2, 2), accepted(3, 2, "c"))
			appendSync(t, l, 5, promised(2, 3), accepted(4, 2, "d"))
			appendSync(t, l, 6, promised(2, 4), accepted(5, 2, "e"))
			require.NoError(t, l.Close())
			for k := range where.flips {
				require.NoError(t, d.Flip("log/001.tlog", (2+where.batch+k)*pageBytes+where.off, 1))
			}
			o.Checkpoint = 5
			l, opened := mustOpen(t, d, o)
			require.Empty(t, opened.Restored.Unknown, "the checkpoint has it")
			require.Equal(t, core.Instance(5), opened.Restored.Commit)
			for range 2 {
				served := 0
				for i := core.Instance(1); i <= 5; i++ {
					got, err := read(t, l, i, i, 100)
					if err != nil {
						require.ErrorIs(t, err, ErrDamaged)
						continue
					}
					require.Equal(t, map[core.Instance]string{1: "a", 2: "new", 3: "c", 4: "d", 5: "e"}[i], string(got[0].Value))
					served++
				}
				require.Equal(t, 5-int(where.flips), served)
			}
			if where.off == 9 {
				require.NotEmpty(t, l.Stats().Damage)
			}
			require.NoError(t, l.Close())
		})
	}
}

// A promise that is newer than the queued entries is written with them, and not earlier. Otherwise
// the disk would hold an entry below a promise that was durable when the entry was accepted.
func TestInstallKeepsTheOrderOfPromises(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, plain(), 9)
	before := l.w.state.Promised
	l.Append([]core.Record{accepted(12, 2, "waits")}, promised(2, 9), 10)
	l.Append(nil, promised(3, 9), 11)
	j := l.NextInstall(10, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	require.Equal(t, before, l.w.state.Promised)
	require.Equal(t, core.Position(11), syncAll(t, l))
	require.Equal(t, promised(3, 10).Promised, l.w.state.Promised)
	require.NoError(t, l.Close())
}

// Entries at or below a snapshot become obsolete, later entries are kept, and all older segments
// are removed.
func TestInstall(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, plain(), 9)
	appendSync(t, l, 10, promised(2, 9), setting("s"), accepted(9, 2, "value 9"), accepted(10, 2, "ten"), accepted(11, 2, "eleven"))
	l.Append([]core.Record{accepted(12, 2, "waits")}, promised(3, 9), 11)
	old, late := l.NextRead(9, 12, 100), l.NextRead(11, 12, 100)
	j := l.NextInstall(10, nil)
	require.Nil(t, l.NextSync())
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	old.Run()
	_, err := l.FinishRead(old)
	require.ErrorIs(t, err, ErrCollapsed)
	require.Equal(t, core.Position(11), syncAll(t, l))
	compare := func() {
		require.Equal(t, core.Instance(11), l.first)
		require.Equal(t, core.Instance(12), l.last)
		require.Nil(t, l.Cached(10, 12, 100))
		_, err := read(t, l, 10, 12, 100)
		require.ErrorIs(t, err, ErrCollapsed)
		got, err := read(t, l, 11, 12, 100)
		require.NoError(t, err)
		require.Equal(t, []core.Entry{entry(11, 2, "eleven"), entry(12, 2, "waits")}, got)
	}
	compare()
	require.Equal(t, []string{"remove 1", "remove 2", "remove 3", "remove 4"}, runMaintenance(t, l, 1, DefaultRetention))
	late.Run()
	_, err = l.FinishRead(late)
	require.ErrorIs(t, err, ErrMoved, "it is in the new segment")
	compare()
	for range 2 {
		require.NoError(t, l.Close())
		var opened *Opened
		l, opened = mustOpen(t, d, plain()) // the log records the snapshot even without the checkpoint
		require.Equal(t, promised(3, 10), opened.Restored.HardState)
		require.Equal(t, setting("s").Bytes, opened.Restored.Setting)
		require.Equal(t, core.Instance(11), opened.Base)
		require.Len(t, opened.Restored.Entries, 2)
		compare()
	}
}

// Unless a snapshot explains the difference, the store was made from another log.
func TestAStoreThatIsAheadOfItsLog(t *testing.T) {
	d := simdisk.NewMem(0)
	o := plain()
	l := filled(t, d, o, 9)
	require.NoError(t, l.Close())
	o.Checkpoint, o.Installed = 20, true
	l, opened := mustOpen(t, d.Clone(), o)
	require.False(t, opened.CheckpointAhead)
	require.Equal(t, promised(1, 20), opened.Restored.HardState)
	require.Zero(t, opened.First)
	_, err := read(t, l, 9, 9, 10)
	require.ErrorIs(t, err, ErrCollapsed, "what it holds there may not be what was chosen")
	appendSync(t, l, 1, promised(1, 20), accepted(21, 1, "x"))
	require.Equal(t, core.Instance(21), l.first)

	o.Installed = false
	for range 2 {
		l, opened = mustOpen(t, d, o)
		require.True(t, opened.CheckpointAhead, "at every start")
		require.Equal(t, core.Instance(8), opened.Restored.Commit, "not what another log's checkpoint says")
		require.NoError(t, l.Close())
	}
	o.Checkpoint = 9
	l, opened = mustOpen(t, d, o)
	require.False(t, opened.CheckpointAhead)
	require.Equal(t, core.Instance(9), opened.Restored.Commit, "the store proves that it was chosen")
	got, err := read(t, l, 9, 9, 10)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(9, 1, "value 9")}, got)
}

// A snapshot makes damage below it irrelevant, but not damage above it.
func TestInstallKeepsTheRecordOfDamage(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), genesisRecord(), accepted(1, 1, "a"))
	appendSync(t, l, 2, promised(1, 0), accepted(2, 1, "b"))
	appendSync(t, l, 3, promised(1, 0), accepted(3, 1, "c"))
	appendSync(t, l, 4, promised(1, 0), accepted(4, 1, "d"))
	require.NoError(t, l.Close())
	for _, batch := range []int64{1, 2} {
		require.NoError(t, d.Flip("log/001.tlog", (2+batch)*pageBytes+9, 1)) // one batch is lost, and the next header identifies the other
	}
	l, opened := mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 1, Ballot: core.MaxBallot}, {Instance: 3, Ballot: core.Ballot{Round: 1, Member: 1}}},
		opened.Restored.Unknown)
	appendSync(t, l, 5, promised(2, 0))
	j := l.NextInstall(2, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	require.Len(t, runMaintenance(t, l, 99, Retention{}), 1)
	for range 3 {
		_, err := read(t, l, 3, 3, 9)
		require.ErrorIs(t, err, ErrDamaged)
		require.NoError(t, l.Close())
		l, opened = mustOpen(t, d, options())
		require.Equal(t, []core.Unknown{{Instance: 3, Ballot: core.Ballot{Round: 1, Member: 1}}, {Instance: 3, Ballot: core.MaxBallot}},
			opened.Restored.Unknown)
		require.Equal(t, promised(2, 2), opened.Restored.HardState)
	}
	j = l.NextInstall(4, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	require.NoError(t, l.Close())
	_, opened = mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 5, Ballot: core.MaxBallot}}, opened.Restored.Unknown, "nobody knows what the lost batch held")
}

// TestMaintenanceAgainstAModel appends, syncs, compresses, collapses, installs and
// restarts at random.
func TestMaintenanceAgainstAModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		o := maintenanceOptions()
		o.TLogMaxEntries = rapid.IntRange(1, 5).Draw(t, "max entries")
		o.CacheBytes = int64(rapid.IntRange(0, 5).Draw(t, "cache") * slotBytes)
		w := newWorld(simdisk.NewMem(0), o)
		require.NoError(t, w.open())
		next := core.Instance(1)
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			switch rapid.IntRange(0, 9).Draw(t, "step") {
			case 0:
				require.NoError(t, w.sync())
				require.NoError(t, w.reopen())
			case 1:
				require.NoError(t, w.syncMarker())
			case 2, 3:
				retain := Retention{Segments: rapid.IntRange(0, 5).Draw(t, "segments")}
				require.NoError(t, w.maintenance(rapid.IntRange(1, 9).Draw(t, "pieces"), retain))
			case 4:
				require.NoError(t, w.sync())
				if c := core.Instance(rapid.Uint64Range(uint64(w.checkpoint), uint64(w.state.Commit)).Draw(t, "checkpoint")); c > w.checkpoint {
					w.checkpoint, w.installed = c, false
				}
			case 5:
				s := w.state.Commit + core.Instance(rapid.IntRange(1, 4).Draw(t, "snapshot"))
				require.NoError(t, w.install(s))
				next = max(next, s+1)
			default:
				next = w.addRandom(t, next)
				if rapid.Bool().Draw(t, "sync") {
					require.NoError(t, w.sync())
				}
			}
			require.NoError(t, w.reads(w.l, w.acked))
		}
		require.NoError(t, w.sync())
		require.NoError(t, w.reads(w.l, len(w.appends)))
		require.NoError(t, w.check(w.d.Clone()))
	})
}

// addRandom appends a run of instances that begins somewhere above the commit index.
func (w *world) addRandom(t *rapid.T, next core.Instance) core.Instance {
	round := w.state.Promised.Round + rapid.Uint64Range(0, 1).Draw(t, "raise")
	from := core.Instance(rapid.Uint64Range(uint64(w.state.Commit)+1, uint64(next)).Draw(t, "from"))
	recs := []core.Record{}
	if rapid.IntRange(0, 9).Draw(t, "setting") == 0 {
		recs = append(recs, setting(fmt.Sprint("s", round)))
	}
	i := from
	for ; i < from+core.Instance(rapid.IntRange(0, 6).Draw(t, "records")); i++ {
		recs = append(recs, accepted(int(i), round, string(make([]byte, rapid.IntRange(0, 2000).Draw(t, "bytes")))))
	}
	next = max(next, i)
	state := promised(round, 0)
	state.Commit = core.Instance(rapid.Uint64Range(uint64(w.state.Commit), uint64(next-1)).Draw(t, "commit"))
	w.add(state, recs...)
	return next
}

// guarded lets several goroutines use a memory disk.
type guarded struct {
	disk.Disk
	mu sync.Mutex
}

type guardedFile struct {
	disk.File
	g *guarded
}

func (g *guarded) do(f func() error) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return f()
}

func (g *guarded) Open(p string) (f disk.File, err error) {
	err = g.do(func() error { f, err = g.Disk.Open(p); return err })
	return guardedFile{f, g}, err
}

func (g *guarded) Create(p string) (f disk.File, err error) {
	err = g.do(func() error { f, err = g.Disk.Create(p); return err })
	return guardedFile{f, g}, err
}

func (g *guarded) Rename(p, q string) error { return g.do(func() error { return g.Disk.Rename(p, q) }) }
func (g *guarded) Remove(p string) error    { return g.do(func() error { return g.Disk.Remove(p) }) }
func (g *guarded) SyncDir(p string) error   { return g.do(func() error { return g.Disk.SyncDir(p) }) }

func (g *guarded) List(p string) (names []string, err error) {
	err = g.do(func() error { names, err = g.Disk.List(p); return err })
	return names, err
}

func (g *guarded) Free() (free uint64, err error) {
	err = g.do(func() error { free, err = g.Disk.Free(); return err })
	return free, err
}

func (f guardedFile) ReadAt(p []byte, off int64) (n int, err error) {
	err = f.g.do(func() error { n, err = f.File.ReadAt(p, off); return err })
	return n, err
}

func (f guardedFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.g.do(func() error { n, err = f.File.WriteAt(p, off); return err })
	return n, err
}

func (f guardedFile) Detached() (detached bool) {
	_ = f.g.do(func() error { detached = f.File.Detached(); return nil })
	return detached
}

func (f guardedFile) Size() (n int64, err error) {
	err = f.g.do(func() error { n, err = f.File.Size(); return err })
	return n, err
}

func (f guardedFile) Truncate(size int64) error {
	return f.g.do(func() error { return f.File.Truncate(size) })
}

func (f guardedFile) Sync() error  { return f.g.do(f.File.Sync) }
func (f guardedFile) Close() error { return f.g.do(f.File.Close) }

// TestJobsBesideEachOther runs syncs, reads and maintenance on separate goroutines.
func TestJobsBesideEachOther(t *testing.T) {
	o := maintenanceOptions()
	o.CacheBytes = slotBytes
	l, _ := mustOpen(t, &guarded{Disk: simdisk.NewMem(0)}, o)
	value := func(i core.Instance) []byte { return bytes.Repeat([]byte{byte(i)}, 300) }
	done := make(chan func(), 8)
	out := 0
	run := func(f, finish func()) {
		out++
		go func() { f(); done <- func() { out--; finish() } }()
	}
	var syncing, keeping bool
	next, durable, served, collapsed, pieces := core.Instance(1), core.Instance(0), 0, 0, 0
	for durable < 300 {
		if next <= 300 {
			l.Append([]core.Record{accepted(int(next), 1, string(value(next)))}, promised(1, int(next)-1), core.Position(next))
			next++
		}
		if j := l.NextSync(); j != nil && !syncing {
			syncing = true
			run(j.Run, func() {
				p, err := l.FinishSync(j)
				require.NoError(t, err)
				syncing, durable = false, core.Instance(p)
			})
		}
		if j := l.NextMaintenance(max(durable, 20)-19, Retention{Segments: 4}); j != nil && !keeping {
			keeping = true
			run(j.Run, func() {
				err := l.FinishMaintenance(j)
				require.NoError(t, err)
				keeping = false
				pieces++
			})
		}
		if i := l.first; out < 6 && i != 0 && i <= durable {
			j := l.NextRead(i, i+5, 2000)
			run(j.Run, func() {
				got, err := l.FinishRead(j)
				if errors.Is(err, ErrCollapsed) {
					collapsed++
					return
				}
				require.NoError(t, err)
				for _, e := range got {
					require.Equal(t, core.Value(value(e.Instance)), e.Value)
					served++
				}
			})
		}
		(<-done)()
	}
	for out > 0 {
		(<-done)()
	}
	t.Logf("maintenance jobs=%d entries served=%d reads that met a removal=%d", pieces, served, collapsed)
	require.NotZero(t, served)
	require.NotZero(t, pieces)
}

// Entries that are appended after the notice are valid, and the notice survives restarts and the
// removal of old segments.
func TestTheNoticeOfLostPromisesIsDurable(t *testing.T) {
	d, o := simdisk.NewMem(0), plain()
	l := filled(t, d, o, 4)
	l.Append([]core.Record{genesisRecord()}, promised(1, 4), 10)
	l.Append([]core.Record{{Kind: core.RecordForgotten, Instance: 4}, accepted(5, 2, "v")}, promised(2, 4), 11)
	syncAll(t, l)
	for i := 6; i < 20; i++ {
		appendSync(t, l, core.Position(6+i), promised(2, i-1), accepted(i, 2, "v"))
	}
	got, err := read(t, l, 5, 5, 1<<20)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(5, 2, "v")}, got)
	for start := range 3 {
		runMaintenance(t, l, 20, Retention{})
		require.NoError(t, l.Close())
		o.Checkpoint = 19
		var opened *Opened
		l, opened = mustOpen(t, d, o)
		require.True(t, opened.Restored.Forgotten, "start %d", start)
		require.Empty(t, opened.Restored.Unknown, "start %d", start)
	}
}

// A single misread during Open or a maintenance job must not cause data to be truncated, reported
// as damaged or written incorrectly.
func TestATransientMisreadIsHarmless(t *testing.T) {
	o := plain()
	o.Compress = true
	origin := simdisk.NewMem(0)
	l := filled(t, origin, o, 14)
	long := strings.Repeat("long", windowBytes/2) // its batch takes several reads
	l.Append([]core.Record{genesisRecord(), accepted(15, 1, long)}, promised(1, 14), 15)
	syncAll(t, l)
	require.NoError(t, l.Close())
	_, want := mustOpen(t, origin.Clone(), o)
	stride := 1
	if testing.Short() {
		stride = 5 // each read is still misread, but with only one of the shifts
	}
	for k, shift := range []int64{disk.SectorSize, -disk.SectorSize, pageBytes, -pageBytes, 16 * pageBytes} {
		for n := 1 + k%stride; n <= 40; n += stride {
			d := origin.Clone()
			d.Misread(n, shift)
			l, got, err := Open(d, o)
			if err != nil {
				require.ErrorIs(t, err, ErrDamaged, "read %d, %d bytes beside", n, shift)
				continue // Open has reported the error, and the next start reads correctly
			}
			require.Equal(t, want.Restored, got.Restored, "read %d, %d bytes beside", n, shift)
			require.NotRegexp(t, "damaged: batch|discarded batch|left", strings.Join(got.Report, ";"), "read %d, %d bytes beside", n, shift)
			d.Misread(n%4+1, shift)
			entries, err := read(t, l, 14, 15, 1<<30)
			require.NoError(t, err, "read %d, %d bytes beside", n, shift)
			require.Equal(t, []core.Entry{entry(14, 1, "value 14"), entry(15, 1, long)}, entries, "read %d, %d bytes beside", n, shift)
			d.Misread(n%8+1, shift)
			for j := l.NextMaintenance(15, Retention{Bytes: 1 << 30}); j != nil; j = l.NextMaintenance(15, Retention{Bytes: 1 << 30}) {
				j.Run()
				_ = l.FinishMaintenance(j) // it may leave a segment unchanged
			}
			report, err := Verify(io.Discard, d, "log")
			require.NoError(t, err)
			require.Empty(t, report.Damage, "read %d, %d bytes beside", n, shift)
			require.NoError(t, l.Close())
		}
	}
}

// After Open has misread the manifest, the log removes no segment that a later start needs.
func TestAManifestThatIsReadWrongly(t *testing.T) {
	origin := simdisk.NewMem(0)
	l := filled(t, origin, plain(), 14)
	runMaintenance(t, l, 8, Retention{}) // writes a second slot, so that an older one exists
	require.NoError(t, l.Close())
	for _, shift := range []int64{disk.SectorSize, pageBytes, -pageBytes} {
		for n := 1; n <= 40; n++ {
			d := origin.Clone()
			d.Misread(n, shift)
			l, _, err := Open(d, plain())
			d.Misread(0, 1)
			if err != nil {
				continue // Open has reported the error, and the next start reads correctly
			}
			runMaintenance(t, l, 11, Retention{})
			require.NoError(t, l.Close())
			l, _ = mustOpen(t, d, plain())
			require.NoError(t, l.Close())
		}
	}
}

// A misread of the data after a damaged batch must not make that batch appear torn, because its
// loss would then be forgotten.
func TestDamageThatIsReadWronglyOnce(t *testing.T) {
	for batch := 1; batch <= 4; batch++ {
		origin := simdisk.NewMem(0)
		l := filled(t, origin, options(), 5)
		require.NoError(t, l.Close())
		require.NoError(t, origin.Flip("log/001.tlog", int64(batch+1)*pageBytes+9, 1))
		_, want, err := Open(origin.Clone(), options())
		require.NoError(t, err)
		require.NotEmpty(t, want.Restored.Unknown, "batch %d", batch)
		for _, shift := range []int64{disk.SectorSize, pageBytes, -pageBytes, 16 * pageBytes} {
			for n := 1; n <= 40; n++ {
				d := origin.Clone()
				d.Misread(n, shift)
				if l, got, err := Open(d, options()); err == nil { // otherwise the next start reads correctly
					require.Equal(t, want.Restored, got.Restored, "batch %d, read %d, %d bytes beside", batch, n, shift)
					require.NoError(t, l.Close())
				}
			}
		}
	}
}

// The records of a batch are kept if its padding is permanently corrupt and its second read returns
// wrong data.
func TestCorruptPaddingDoesNotConsumeTheReread(t *testing.T) {
	origin := simdisk.NewMem(0)
	l := filled(t, origin, options(), 5)
	require.NoError(t, l.Close())
	require.NoError(t, origin.Flip("log/001.tlog", 4*pageBytes-9, 1))
	for _, shift := range []int64{disk.SectorSize, -disk.SectorSize, pageBytes} {
		for n := 1; n <= 40; n++ {
			d := origin.Clone()
			d.Misread(n, shift)
			l, _, err := Open(d, options())
			if err != nil {
				continue // Open has reported the error, and the next start reads correctly
			}
			d.Misread(0, 1)
			entries, err := read(t, l, 1, 5, 1<<20)
			require.NoError(t, err, "read %d, %d bytes beside", n, shift)
			require.Len(t, entries, 5, "read %d, %d bytes beside", n, shift)
			require.NoError(t, l.Close())
		}
	}
}

// corruptingDisk is a disk on which a bit flips right before a read of a segment.
type corruptingDisk struct {
	*simdisk.Mem
	reads int // reads before the bit flips
	off   int64
}

type corruptingFile struct {
	disk.File
	d    *corruptingDisk
	path string
}

func (d *corruptingDisk) Open(path string) (disk.File, error) {
	f, err := d.Mem.Open(path)
	return &corruptingFile{f, d, path}, err
}

func (f *corruptingFile) ReadAt(p []byte, off int64) (int, error) {
	if f.d.reads--; f.d.reads == 0 && strings.HasSuffix(f.path, "001.tlog") {
		_ = f.d.Flip(f.path, f.d.off, 1)
	}
	return f.File.ReadAt(p, off)
}

// After Open, each entry is either present or known to be lost.
func TestCorruptionDuringOpen(t *testing.T) {
	origin, o := simdisk.NewMem(0), options()
	o.TLogMaxSize = 8 * windowBytes
	l := filled(t, origin, o, 5)
	for i := 6; i < 10; i++ { // enough data that the beginning is read again
		appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, strings.Repeat("x", windowBytes/2)))
	}
	require.NoError(t, l.Close())
	ended := 0
	for _, off := range []int64{4*pageBytes + 9, 4*pageBytes + 150} { // in a header, in a body
		for n := 1; n <= 40; n++ {
			d := &corruptingDisk{Mem: origin.Clone(), reads: n, off: off}
			l, got, err := Open(d, o)
			if err != nil {
				require.ErrorContains(t, err, "001.tlog")
				ended++
				continue
			}
			d.reads = 0
			entries, err := read(t, l, 1, 5, 1<<20)
			require.True(t, err == nil && len(entries) == 5 || len(got.Restored.Unknown) > 0, "read %d, %v: %v", n, err, got.Report)
			require.NoError(t, l.Close())
		}
	}
	require.NotZero(t, ended)
}

// failingRemoval is a disk on which the removal of a compressed segment fails.
type failingRemoval struct{ disk.Disk }

func (d failingRemoval) Remove(path string) error {
	if strings.HasSuffix(path, ".tlx") {
		return disk.ErrIO
	}
	return d.Disk.Remove(path)
}

func TestASegmentWhoseRemovalFailsHalfwayIsNotMissing(t *testing.T) {
	l := filled(t, simdisk.NewMem(0), plain(), 14)
	j := l.NextMaintenance(4, Retention{})
	j.d = failingRemoval{j.d}
	j.Run()
	require.ErrorIs(t, l.FinishMaintenance(j), disk.ErrIO)
	presence := l.NextPresence()
	presence.Run()
	require.NoError(t, l.FinishPresence(presence))
}
