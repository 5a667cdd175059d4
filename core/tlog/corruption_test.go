package tlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// idleLog returns the disk of a synced, idle log with three segments, and its fixedRun.
func idleLog(t testing.TB) (*simdisk.Mem, *fixedRun) {
	t.Helper()
	d := simdisk.NewMem(0)
	h := new(fixedRun)
	require.NoError(t, h.run(d))
	require.Equal(t, len(h.appends), h.acked)
	require.NoError(t, d.SyncDir("log")) // removed segments are really gone
	d.PowerLoss(simdisk.LoseAll)
	return d, h
}

// serves checks that a damaged log returns no wrong or replaced entry, has forgotten no promise,
// and has no commit index beyond its entries. It returns the number of readable instances.
func (h *fixedRun) serves(l *Log, opened *Opened) (int, error) {
	state, best, _, _ := h.after(len(h.appends))
	r := opened.Restored
	if r.Promised.Less(state.Promised) && len(r.Unknown) == 0 {
		return 0, fmt.Errorf("forgot the promise %v: %v", state.Promised, r.Promised)
	}
	if r.Commit > state.Commit {
		return 0, fmt.Errorf("commit index %d, was %d", r.Commit, state.Commit)
	}
	served := 0
	for i := core.Instance(1); int(i) <= len(best); i++ {
		j := l.NextRead(i, i, 0)
		j.Run()
		got, err := l.FinishRead(j)
		switch {
		case err != nil && !errors.Is(err, ErrDamaged) && !errors.Is(err, ErrNotHeld):
			return 0, err
		case err != nil && i <= r.Commit:
			return 0, fmt.Errorf("instance %d is below the commit index %d and can't be read: %w", i, r.Commit, err)
		case err != nil:
			if len(r.Unknown) == 0 {
				return 0, fmt.Errorf("instance %d is gone and not reported: %w", i, err)
			}
			continue
		case got[0].Ballot != best[i].Ballot || string(got[0].Value) != string(best[i].Value):
			return 0, fmt.Errorf("instance %d is %.40v, was %.40v", i, got[0], best[i])
		}
		served++
	}
	for k, e := range r.Entries {
		want := best[r.Commit+1+core.Instance(k)]
		if e.Instance != want.Instance || e.Ballot != want.Ballot || string(e.Value) != string(want.Value) {
			return 0, fmt.Errorf("entry above the commit index %.40v, was %.40v", e, want)
		}
	}
	return served, nil
}

// checkCorruption opens a damaged log twice, and returns an error if the log serves incorrect data.
func (h *fixedRun) checkCorruption(d *simdisk.Mem) (refused bool, served int, err error) {
	l, opened, err := Open(d, fixedRunOptions())
	if err != nil {
		return true, 0, nil
	}
	if !strings.Contains(strings.Join(opened.Report, "\n"), "damaged") &&
		!strings.Contains(strings.Join(opened.Report, "\n"), "discarded") {
		return false, 0, fmt.Errorf("not reported: %v", opened.Report)
	}
	if served, err = h.serves(l, opened); err != nil {
		return false, 0, err
	}
	unknown := fmt.Sprint(opened.Restored.Unknown)
	commit := opened.Restored.Commit
	if err := l.Close(); err != nil {
		return false, 0, err
	}
	l, opened, err = Open(d, fixedRunOptions())
	if err != nil {
		return false, 0, fmt.Errorf("the second open: %w", err)
	}
	if got := fmt.Sprint(opened.Restored.Unknown); got != unknown || opened.Restored.Commit != commit {
		return false, 0, fmt.Errorf("first open: unknown %s, commit index %d; second open: %s, %d",
			unknown, commit, got, opened.Restored.Commit)
	}
	if again, err := h.serves(l, opened); err != nil || again != served {
		return false, 0, fmt.Errorf("first open serves %d instances, second open %d: %w", served, again, err)
	}
	return false, served, l.Close()
}

// files returns the names and sizes of the log's files.
func files(t testing.TB, d disk.Disk) map[string]int64 {
	t.Helper()
	names, err := d.List("log")
	require.NoError(t, err)
	sizes := map[string]int64{}
	for _, name := range names {
		f, err := d.Open("log/" + name)
		require.NoError(t, err)
		sizes[name], err = f.Size()
		require.NoError(t, err)
		require.NoError(t, f.Close())
	}
	return sizes
}

// A checkpoint may include entries that the log has lost to one damaged byte. It was still made
// from this log.
func TestADamagedLogIsNotMistakenForAnotherLog(t *testing.T) {
	d, h := idleLog(t)
	_, best, _, _ := h.after(len(h.appends))
	o := fixedRunOptions()
	o.Checkpoint = core.Instance(len(best))
	for name, size := range files(t, d) {
		for off := int64(0); off < size; off += 61 {
			c := d.Clone()
			require.NoError(t, c.Flip("log/"+name, off, 1<<(off%8)))
			l, opened, err := Open(c, o)
			require.NoError(t, err, "%s, byte %d", name, off)
			require.False(t, opened.CheckpointAhead, "%s, byte %d: %v", name, off, opened.Report)
			require.GreaterOrEqual(t, opened.Restored.Commit, o.Checkpoint)
			require.NoError(t, l.Close())
		}
	}
}

// TestSingleFlipsAreDamageAndNeverServed flips bits all over a log with a sync marker, one
// at a time.
func TestSingleFlipsAreDamageAndNeverServed(t *testing.T) {
	d, h := idleLog(t)
	_, best, _, _ := h.after(len(h.appends))
	flips, refused, harmless := 0, 0, 0
	for name, size := range files(t, d) {
		for off := int64(0); off < size; off += step(off) {
			c := d.Clone()
			require.NoError(t, c.Flip("log/"+name, off, 1<<(off%8)))
			no, served, err := h.checkCorruption(c)
			require.NoError(t, err, "%s, byte %d, bit %d", name, off, off%8)
			require.NoError(t, Dump(io.Discard, c, "log", nil))
			flips++
			if no {
				refused++
			}
			if served == len(best) {
				harmless++
			}
		}
	}
	require.Zero(t, refused, "one flip never stops a node")
	t.Logf("flips=%d refused=%d all_served=%d of %d instances", flips, refused, harmless, len(best))
}

// This test flips bits while the log is open and before any verification. A read returns either the
// latest entry or an error.
func TestFlipsUnderARunningLogAreNeverServed(t *testing.T) {
	d, h := idleLog(t)
	_, best, _, _ := h.after(len(h.appends))
	open := d.Clone()
	_, _ = mustOpen(t, open, fixedRunOptions())
	refused := 0
	for name, size := range files(t, open) {
		for off := int64(0); off < size; off += step(off) {
			c := d.Clone()
			l, _ := mustOpen(t, c, fixedRunOptions())
			require.NoError(t, c.Flip("log/"+name, off, 1<<(off%8)))
			for i := core.Instance(1); int(i) <= len(best); i++ {
				got, err := read(t, l, i, core.Instance(len(best)), 1<<20)
				if err != nil {
					require.ErrorIs(t, err, ErrDamaged, "%s, byte %d", name, off)
					refused++
				}
				for _, e := range got {
					require.Equal(t, best[e.Instance], e, "%s, byte %d", name, off)
				}
			}
			require.NoError(t, l.Close())
		}
	}
	require.NotZero(t, refused)
}

// step returns the distance to the next byte to corrupt, which is small in headers and tables and
// larger in padding. It is odd, so that the offsets select every bit of a byte in turn.
func step(off int64) int64 {
	inHeaders, inPadding := int64(7), int64(331)
	if testing.Short() {
		inHeaders, inPadding = 47, 1201
	}
	if off%pageBytes < 600 {
		return inHeaders
	}
	return inPadding
}

// After the loss of both headers, the node must not vote.
func TestLossOfTwoAdjacentHeaders(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
	appendSync(t, l, 1, promised(1, 0), genesis, accepted(1, 1, "a"))
	appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "b"))
	appendSync(t, l, 3, promised(2, 1), accepted(2, 2, "B"), accepted(3, 2, "c"))
	appendSync(t, l, 4, promised(2, 1), accepted(4, 2, "d"))
	appendSync(t, l, 5, promised(3, 4), accepted(5, 3, "e"))
	require.NoError(t, l.Close())
	first := int64(2 * pageBytes)
	require.NoError(t, d.Flip("log/001.tlog", first+2*pageBytes+9, 1))
	require.NoError(t, d.Flip("log/001.tlog", first+3*pageBytes+9, 1))
	for range 3 {
		l, opened := mustOpen(t, d, options())
		r := opened.Restored
		require.Equal(t, promised(3, 1), r.HardState, "the promise is in the next header; the commit index is that before")
		require.Contains(t, r.Unknown, core.Unknown{Instance: 2, Ballot: core.MaxBallot})
		require.Contains(t, r.Unknown, core.Unknown{Instance: 4, Ballot: core.Ballot{Round: 2, Member: 1}})
		require.Empty(t, r.Entries)
		for i, want := range map[core.Instance]error{1: nil, 2: ErrDamaged, 3: ErrDamaged, 4: ErrDamaged, 5: nil} {
			_, err := read(t, l, i, i, 0)
			require.ErrorIs(t, err, want, "instance %d", i)
		}
		require.NoError(t, l.Close())
	}
}

// appendSync appends records and syncs them.
func appendSync(t testing.TB, l *Log, pos core.Position, state core.HardState, recs ...core.Record) {
	t.Helper()
	l.Append(recs, state, pos)
	require.Equal(t, pos, syncAll(t, l))
}

// An entry that a peer supplies again repairs the damage.
func TestDamageHealsByANewerEntry(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "a"))
	appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "b"))
	appendSync(t, l, 3, promised(1, 2), accepted(3, 1, "c"))
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/001.tlog", 3*pageBytes+9, 1))

	l, opened := mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 2, Ballot: core.Ballot{Round: 1, Member: 1}}}, opened.Restored.Unknown)
	require.Equal(t, core.Instance(0), opened.Restored.Commit, "as in the last batch before the damage")
	require.Equal(t, []core.Entry{entry(1, 1, "a")}, opened.Restored.Entries)
	_, err := read(t, l, 2, 2, 0)
	require.ErrorIs(t, err, ErrDamaged)
	appendSync(t, l, 1, promised(1, 2), accepted(2, 1, "b"))
	got, err := read(t, l, 1, 9, 1<<20)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(1, 1, "a"), entry(2, 1, "b"), entry(3, 1, "c")}, got)
	require.NoError(t, l.Close())

	_, opened = mustOpen(t, d, options())
	require.Empty(t, opened.Restored.Unknown)
	require.Equal(t, core.Instance(2), opened.Restored.Commit)
	require.Equal(t, []core.Entry{entry(3, 1, "c")}, opened.Restored.Entries)
}

// Serving a replaced entry would be the most harmful response to damage.
func TestAnOlderBallotIsNotServedForADamagedNewerOne(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "old"))
	appendSync(t, l, 2, promised(2, 0), accepted(1, 2, "new"))
	appendSync(t, l, 3, promised(2, 0), accepted(2, 2, "x"))
	require.NoError(t, l.Close())
	body := int64(2*pageBytes + pageBytes + batchFixed + 2*tableEntryLen)
	require.NoError(t, d.Flip("log/001.tlog", body, 1))
	l, opened := mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 1, Ballot: core.Ballot{Round: 2, Member: 1}}}, opened.Restored.Unknown)
	require.Empty(t, opened.Restored.Entries)
	_, err := read(t, l, 1, 1, 0)
	require.ErrorIs(t, err, ErrDamaged)
	got, err := read(t, l, 2, 2, 0)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(2, 2, "x")}, got)
}

// A segment header lists the records of the last batch before it, even if Open rewrote that segment
// in many batches. If it listed other records, corruption in that batch would go unnoticed and a
// vote would be forgotten.
func TestASegmentHeaderListsTheLastBatchThatOpenRewrote(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	o.TLogMaxSize = 1 << 16
	l, _ := mustOpen(t, d, o)
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "old"))
	appendSync(t, l, 2, promised(2, 0), accepted(1, 2, string(make([]byte, 41_000)))) // fills the segment up
	var recs []core.Record
	for i := 2; i <= 2*maxRecords+2; i++ {
		recs = append(recs, accepted(i, 2, "v"))
	}
	appendSync(t, l, 3, promised(2, 0), recs...)
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, d, o)
	require.NoError(t, l.Close())
	report, err := Verify(io.Discard, d, "log")
	require.NoError(t, err)
	require.Empty(t, report.Damage)
	require.NoError(t, d.Flip("log/001.tlog", 3*pageBytes+9, 1))
	_, opened := mustOpen(t, d, o)
	require.Equal(t, []core.Unknown{{Instance: 1, Ballot: core.Ballot{Round: 2, Member: 1}}}, opened.Restored.Unknown)
	require.Empty(t, opened.Restored.Entries)
}

// Reads repeat the checks of recovery.
func TestCorruptionUnderARunningNodeIsAnError(t *testing.T) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "a"), accepted(2, 1, "b"))
	require.NoError(t, d.Flip("log/001.tlog", int64(2*pageBytes+batchFixed+2*tableEntryLen+1), 1))
	got, err := read(t, l, 1, 2, 1<<20)
	require.NoError(t, err)
	require.Equal(t, []core.Entry{entry(1, 1, "a")}, got, "what is intact is served")
	_, err = read(t, l, 2, 2, 1<<20)
	require.ErrorIs(t, err, ErrDamaged)
}

// Corruption in the batches that Open rewrote is damage, even if nothing was written after them.
func TestCorruptionInBatchesThatOpenRewroteIsDamage(t *testing.T) {
	d := simdisk.NewMem(0)
	genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(4, 0), genesis, accepted(1, 4, "a"))
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, d, options())
	require.NoError(t, l.Close())
	for _, batch := range []int64{2, 3} { // the entry, and the sync marker
		require.NoError(t, d.Flip("log/002.tlog", batch*pageBytes+9, 1))
	}
	_, opened := mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 1, Ballot: core.MaxBallot}}, opened.Restored.Unknown)
	require.Equal(t, promised(4, 0), opened.Restored.HardState)
}

// Corruption in the batches that Open rewrote must not leave a commit index above the remaining
// entries.
func TestCommitIndexOfRewrittenBatchesNeverExceedsTheRemainingEntries(t *testing.T) {
	d := simdisk.NewMem(0)
	genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
	value := string(make([]byte, carryBytes*2/3))
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), genesis)
	for i := 1; i <= 4; i++ {
		appendSync(t, l, core.Position(i+1), promised(1, i), accepted(i, 1, value))
	}
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, d, options())
	require.NoError(t, l.Close())
	batch := padded(int64(batchFixed+2*tableEntryLen) + int64(len(value)))
	for _, n := range []int64{1, 2} {
		require.NoError(t, d.Flip("log/002.tlog", 2*pageBytes+n*batch+9, 1))
	}
	_, opened := mustOpen(t, d, options())
	require.Equal(t, core.Instance(1), opened.Restored.Commit)
	require.Contains(t, opened.Restored.Unknown, core.Unknown{Instance: 2, Ballot: core.MaxBallot})
}

// An older image of one page passes its own checksums, but does not match the checksum in the next
// header.
func TestChecksumChainDetectsAStaleButWellFormedBatch(t *testing.T) {
	build := func(value string) *simdisk.Mem {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options()) // the same salts each time
		appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "a"))
		appendSync(t, l, 2, promised(1, 0), accepted(2, 1, value))
		appendSync(t, l, 3, promised(1, 0), accepted(3, 1, "c"))
		require.NoError(t, l.Close())
		return d
	}
	d := build("x")
	b := bytesOf(t, d, "log/001.tlog")
	copy(b[3*pageBytes:4*pageBytes], bytesOf(t, build("y"), "log/001.tlog")[3*pageBytes:])
	write(t, d, "log/001.tlog", b)
	_, opened := mustOpen(t, d, options())
	require.Equal(t, []core.Unknown{{Instance: 2, Ballot: core.Ballot{Round: 1, Member: 1}}}, opened.Restored.Unknown)
	require.Equal(t, []core.Entry{entry(1, 1, "a")}, opened.Restored.Entries)
}

// For every file, the error names the file, the offset and the next step. A read error is never
// treated as a torn tail.
func TestAnUnreadableDriveIsRefusedWithAnError(t *testing.T) {
	for path, off := range map[string]int64{"log/ID": 0, "log/001.tlog": 3 * pageBytes} { // the cases are independent
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "a"))
		appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "b"))
		require.NoError(t, d.Unreadable(path, off))
		if path == "log/001.tlog" {
			_, err := read(t, l, 2, 2, 0)
			require.ErrorIs(t, err, ErrDamaged)
		}
		require.NoError(t, l.Close())
		_, _, err := Open(d, options())
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, fmt.Sprintf("%s at offset %d", path, off))
		require.ErrorContains(t, err, "the drive may be failing")
	}
}

// Data that is stored twice survives the loss of one copy, and BASE adds nothing to the header of a
// later segment.
func TestAnUnreadableCopyIsNoReasonToRefuse(t *testing.T) {
	whole := simdisk.NewMem(0)
	o := plain()
	o.Compress = true
	l := filled(t, whole, o, 14)
	require.Equal(t, []string{"remove 1", "compress 2"}, runMaintenance(t, l, 7, Retention{Segments: 4}))
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, whole, o)
	require.NoError(t, l.Close())
	for _, c := range []struct {
		name  string
		pages []int64
	}{
		{"002.tlx", []int64{0}}, {"002.tlx", []int64{1}}, {"003.tlog", []int64{0}}, {"003.tlog", []int64{1}},
		{"006.tlog", []int64{0}}, {"006.tlog", []int64{1}}, {"BASE", []int64{2}}, {"BASE", []int64{0, 1, 2, 3}},
	} {
		d := whole.Clone()
		for _, page := range c.pages {
			require.NoError(t, d.Unreadable("log/"+c.name, page*pageBytes))
		}
		_, err := Verify(io.Discard, d, "log")
		require.NoError(t, err)
		l, _ := mustOpen(t, d, o)
		got, err := read(t, l, 4, 14, 1<<20)
		require.NoError(t, err)
		require.Len(t, got, 11)
		_, err = readManifest(d, "log", l.incarnation)
		require.NoError(t, err, "what it said could be read again later, and count")
		require.Contains(t, runMaintenance(t, l, 10, Retention{}), "remove 3")
		require.NoError(t, l.Close())
		_, opened := mustOpen(t, d, o)
		require.Equal(t, core.Instance(10), opened.First)
	}
}

// A batch whose header has become unreadable is not skipped, because it may have replaced earlier
// entries that were not chosen.
func TestHeaderCorruptionUnderARunningNode(t *testing.T) {
	for _, followed := range []bool{true, false} { // whether the next batch header lists the lost records
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 1), accepted(1, 1, "chosen"), accepted(2, 1, "old"))
		appendSync(t, l, 2, promised(2, 1), accepted(2, 2, "new"))
		if followed {
			appendSync(t, l, 3, promised(2, 2), accepted(3, 2, "x"))
		}
		require.NoError(t, d.Flip("log/001.tlog", 3*pageBytes+9, 1))
		got, err := read(t, l, 1, 2, 1<<20)
		require.NoError(t, err)
		require.Equal(t, []core.Entry{entry(1, 1, "chosen")}, got)
		_, err = read(t, l, 2, 3, 1<<20)
		require.ErrorIs(t, err, ErrDamaged)
		if followed {
			got, err = read(t, l, 3, 3, 1<<20)
			require.NoError(t, err)
			require.Equal(t, []core.Entry{entry(3, 2, "x")}, got)
		}

		l.Append([]core.Record{accepted(2, 3, "newer")}, promised(3, 2), 4) // waits for its sync
		got, err = read(t, l, 2, 2, 1<<20)
		require.NoError(t, err)
		require.Equal(t, []core.Entry{entry(2, 3, "newer")}, got)
	}
}

// A batch above the checkpoint is lost, and its contents are unknown. Later headers must keep the
// original summary of its segment. Otherwise the second start would treat the segment as empty and
// forget a vote.
func TestDamageInAnOlderSegmentIsKnownToEveryStart(t *testing.T) {
	d := simdisk.NewMem(0)
	o := options()
	o.TLogMaxSize = 4*pageBytes + maxBatchHeader // two batches
	l, _ := mustOpen(t, d, o)
	genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
	appendSync(t, l, 1, promised(1, 0), genesis, accepted(1, 1, "a"))
	appendSync(t, l, 2, promised(2, 0))
	appendSync(t, l, 3, promised(3, 0)) // in the next segment
	require.NoError(t, l.Close())
	for _, batch := range []int64{2, 3} {
		require.NoError(t, d.Flip("log/001.tlog", batch*pageBytes+9, 1))
	}
	for range 3 {
		l, opened := mustOpen(t, d, o)
		require.Equal(t, []core.Unknown{{Instance: 1, Ballot: core.MaxBallot}}, opened.Restored.Unknown)
		require.NoError(t, l.Close())
	}
}

// Every start reports the damage until the node records that it has the lost entries again. After
// that, no start reports it, whichever segment holds the notices.
func TestAHealedLogHasNoDamage(t *testing.T) {
	for _, roll := range []bool{false, true} {
		d, o := simdisk.NewMem(0), options()
		l, _ := mustOpen(t, d, o)
		l.Append([]core.Record{genesisRecord()}, promised(1, 0), 1)
		syncAll(t, l)
		for i := 1; i <= 5; i++ {
			appendSync(t, l, core.Position(1+i), promised(1, i-1), accepted(i, 1, "old"))
		}
		require.NoError(t, l.Close())
		for _, batch := range []int64{3, 4} { // of the instances 2 and 3
			require.NoError(t, d.Flip("log/001.tlog", (2+batch)*pageBytes+9, 1))
		}
		if roll { // the notices stay in an older segment
			o.TLogMaxEntries = 1
		}
		var opened *Opened
		for range 3 {
			l, opened = mustOpen(t, d, o)
			require.NotEmpty(t, opened.Restored.Unknown)
			require.Equal(t, core.Instance(5), opened.Restored.Reach)
			require.Regexp(t, "this node will recover the lost values", strings.Join(opened.Report, "\n"))
			require.NotEmpty(t, l.Stats().Damage)
			require.NoError(t, l.Close())
		}
		l, _ = mustOpen(t, d, o)
		above := opened.Restored.Commit
		for i := int(above) + 1; i <= 9; i++ {
			appendSync(t, l, core.Position(i), promised(2, i-1), accepted(i, 2, "new"))
		}
		appendSync(t, l, 10, promised(2, 9), core.Record{Kind: core.RecordHealed, Instance: above})
		require.Empty(t, l.Stats().Damage)
		for start := range 3 {
			got, err := read(t, l, above+1, 9, 1<<20)
			require.NoError(t, err, "start %d", start)
			require.Len(t, got, 9-int(above))
			require.Equal(t, entry(9, 2, "new"), got[len(got)-1])
			require.NoError(t, l.Close())
			l, opened = mustOpen(t, d, o)
			require.Empty(t, opened.Restored.Unknown, "start %d", start)
			require.Equal(t, core.Instance(9), opened.Restored.Commit)
			require.Empty(t, l.Stats().Damage)
		}
		require.NoError(t, l.Close())
	}
}

// A healed record applies only to the damage that was known when it was written.
func TestCorruptionAfterHealingIsDamageAgain(t *testing.T) {
	d, o := simdisk.NewMem(0), options()
	l, _ := mustOpen(t, d, o)
	l.Append([]core.Record{genesisRecord()}, promised(1, 0), 1)
	syncAll(t, l)
	for i := 1; i <= 4; i++ {
		appendSync(t, l, core.Position(1+i), promised(1, i-1), accepted(i, 1, "first "+fmt.Sprint(i)))
	}
	require.NoError(t, l.Close())
	checkCorruption := func(value string) {
		require.NoError(t, d.SyncDir("log"))
		d.PowerLoss(simdisk.LoseAll)
		for _, f := range d.DurableFiles("log") {
			b, err := d.DurableBytes(f.Path, 0, int(f.Size))
			require.NoError(t, err)
			if at := bytes.Index(b, []byte(value)); at >= 0 {
				require.NoError(t, d.Flip(f.Path, int64(at), 1))
			}
		}
	}
	checkCorruption("first 2")
	for _, c := range []struct{ corrupted, again string }{{"second 3", "third "}, {"third 4", "fourth "}} {
		l, opened := mustOpen(t, d, o)
		require.NotEmpty(t, opened.Restored.Unknown)
		again := map[string]string{"third ": "second ", "fourth ": "third "}[c.again]
		above := int(opened.Restored.Commit)
		for i := above + 1; i <= 5; i++ {
			appendSync(t, l, core.Position(i), promised(2, i-1), accepted(i, 2, again+fmt.Sprint(i)))
		}
		appendSync(t, l, 9, promised(2, 5), core.Record{Kind: core.RecordHealed, Instance: core.Instance(above)})
		require.NoError(t, l.Close())
		l, opened = mustOpen(t, d, o)
		require.Empty(t, opened.Restored.Unknown)
		require.NoError(t, l.Close())
		checkCorruption(c.corrupted)
		for range 2 {
			l, opened = mustOpen(t, d, o)
			require.NotEmpty(t, opened.Restored.Unknown, "%s is gone", c.corrupted)
			require.NoError(t, l.Close())
		}
	}
}

// A repair leaves the intact entries of a damaged batch in place, so it does not cover their later loss.
func TestFurtherDamageToAHealedBatchIsDamageAgain(t *testing.T) {
	for _, further := range []string{"first 1", "BTCH"} { // another record, or the header
		d, o := simdisk.NewMem(0), options()
		o.TLogMaxEntries = 3 // Open then leaves the damaged batch in its segment
		l, _ := mustOpen(t, d, o)
		l.Append([]core.Record{genesisRecord()}, promised(1, 0), 1)
		syncAll(t, l)
		appendSync(t, l, 2, promised(1, 0), accepted(1, 1, "first 1"), accepted(2, 1, "first 2"))
		for i := 3; i <= 5; i++ {
			appendSync(t, l, core.Position(i), promised(1, 0), accepted(i, 1, "later"))
		}
		require.NoError(t, l.Close())
		segment, err := d.DurableBytes("log/001.tlog", 0, 1<<20)
		require.NoError(t, err)
		damagedAt := bytes.Index(segment, []byte("first 2"))
		require.NoError(t, d.Flip("log/001.tlog", int64(damagedAt), 1))

		l, _ = mustOpen(t, d, o)
		appendSync(t, l, 1, promised(1, 0), accepted(2, 1, "again"), core.Record{Kind: core.RecordHealed})
		require.NoError(t, l.Close())
		l, opened := mustOpen(t, d, o)
		require.Empty(t, opened.Restored.Unknown)
		require.NoError(t, l.Close())

		require.NoError(t, d.Flip("log/001.tlog", int64(bytes.LastIndex(segment[:damagedAt], []byte(further))), 1))
		l, opened = mustOpen(t, d, o)
		require.NotEmpty(t, opened.Restored.Unknown, further)
		require.Equal(t, core.Instance(1), opened.Restored.Unknown[0].Instance)
		require.NoError(t, l.Close())
	}
}

// A drive has corrupted a byte of a synced batch, and power fails while the next batch is written.
// Only the second batch is torn.
func TestDataAfterABatchShowsThatItWasSynced(t *testing.T) {
	for _, size := range []int64{2, batchFixed, pageBytes} { // of the last batch, from its beginning
		d, o := simdisk.NewMem(0), options()
		o.Preallocate = 16 * pageBytes
		l, _ := mustOpen(t, d, o)
		for i := 1; i <= 3; i++ {
			appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, "value"))
		}
		at := l.w.end
		require.NoError(t, l.Close())
		require.NoError(t, d.Flip("log/001.tlog", at-2*pageBytes+batchFixed+2*tableEntryLen, 1))
		for off := int64(8); off < size+8; off += 2 {
			require.NoError(t, d.Flip("log/001.tlog", at-pageBytes+min(off, pageBytes-1), 1))
		}
		report, err := Verify(io.Discard, d, "log")
		require.NoError(t, err)
		require.Len(t, report.Damage, 1, "%d bytes", size)
		require.Regexp(t, "batch 3 .* is torn", strings.Join(report.Notes, "\n"))
		for range 2 {
			l, opened := mustOpen(t, d, o)
			require.Equal(t, []core.Unknown{{Instance: 2, Ballot: core.Ballot{Round: 1, Member: 1}}}, opened.Restored.Unknown)
			require.NoError(t, l.Close())
		}
	}
}

// A write fails on a full disk, and power fails during a shorter retry. The remains of the first
// write must not count as proof that the batch was synced.
func TestAWriteOnAFullDiskLeavesNoGarbage(t *testing.T) {
	d, o := simdisk.NewMem(0), options()
	l, _ := mustOpen(t, d, o)
	appendSync(t, l, 1, promised(1, 0), accepted(1, 1, "value"))
	d.SetCapacity(d.Used() + 2*pageBytes)
	l.Append([]core.Record{accepted(2, 1, strings.Repeat("long", pageBytes))}, promised(1, 0), 2)
	job := l.NextSync()
	job.Run()
	_, err := l.FinishSync(job)
	require.ErrorIs(t, err, ErrNoSpace)
	d.SetCapacity(0)
	require.NoError(t, l.w.zeroFailedWrite())
	f, err := d.Open("log/001.tlog")
	require.NoError(t, err)
	size, err := f.Size()
	require.NoError(t, err)
	rest := make([]byte, size-l.w.end)
	_, err = f.ReadAt(rest, l.w.end)
	require.NoError(t, err)
	require.True(t, allZero(rest), "%d bytes after the last batch", len(rest))
}

// A node whose damage is all below its checkpoint votes, so it must know every entry that it has
// accepted.
func TestDamageBelowTheCheckpointHidesNoEntry(t *testing.T) {
	const last = 3 * maxDamagedEntries
	d, o := simdisk.NewMem(0), options()
	l := filled(t, d, o, 1)
	for i := 2; i <= last; i++ {
		l.Append([]core.Record{accepted(i, 1, "v")}, promised(1, i-1), core.Position(i))
	}
	syncAll(t, l)
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/001.tlog", 2*pageBytes+9, 1))
	o.Checkpoint = 1
	_, opened := mustOpen(t, d, o)
	require.Empty(t, opened.Restored.Unknown)
	require.Equal(t, last, int(opened.Restored.Commit)+len(opened.Restored.Entries))
}
