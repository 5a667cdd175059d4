package tlog

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

// installAndOpen installs a snapshot in the log, and opens the log again.
func installAndOpen(t *testing.T, d disk.Disk, l *Log, s core.Instance) (*Log, *Opened) {
	t.Helper()
	j := l.NextInstall(s, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	require.NoError(t, l.Close())
	return mustOpen(t, d, options())
}

// An entry above the snapshot that has become unreadable was a vote. It must be recorded as unknown
// instead of absent.
func TestInstallRecordsEntriesCorruptedSinceOpen(t *testing.T) {
	for _, corrupt := range [][]int{{3}, {4}, {3, 4}} {
		d := simdisk.NewMem(0)
		l := filled(t, d, options(), 4)
		var unknown []core.Unknown
		for _, i := range corrupt {
			at := bytes.Index(bytesOf(t, d, "log/001.tlog"), fmt.Append(nil, "value ", i))
			require.NoError(t, d.Flip("log/001.tlog", int64(at), 1))
			unknown = append(unknown, core.Unknown{Instance: core.Instance(i), Ballot: core.Ballot{Round: 1, Member: 1}})
		}
		l, opened := installAndOpen(t, d, l, 2)
		require.Equal(t, unknown, opened.Restored.Unknown)
		for _, i := range corrupt {
			_, err := read(t, l, core.Instance(i), core.Instance(i), 9)
			require.Error(t, err)
		}
	}
}

func TestInstall_AnUnreadableSectorLeavesTheLogReadyForARewrite(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, options(), 4)
	at := bytes.Index(bytesOf(t, d, "log/001.tlog"), []byte("value 3"))
	require.NoError(t, d.Unreadable("log/001.tlog", int64(at)))
	j := l.NextInstall(2, nil)
	j.Run()
	err := l.FinishInstall(j)
	require.ErrorIs(t, err, ErrDamaged)
	require.ErrorContains(t, err, "the drive may be failing")
	require.False(t, l.Failed())

	held := []core.Entry{entry(3, 1, "value 3"), entry(4, 1, "value 4")}
	rewrite := l.NextRewrite(2, nil, held)
	rewrite.Run()
	_, err = l.FinishRewrite(rewrite)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, d, options())
	got, err := read(t, l, 3, 4, 99)
	require.NoError(t, err)
	require.Equal(t, held, got)
}

// An installation and a rewrite copy chosen entries into a new segment. Their loss must not go unnoticed.
func TestCommitIndexOfCopiedEntriesFallsBackIfTheyAreLost(t *testing.T) {
	for _, rewrite := range []bool{false, true} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
		appendSync(t, l, 1, promised(1, 0), genesis, accepted(1, 1, "a"), accepted(2, 1, "b"), accepted(3, 1, "c"))
		appendSync(t, l, 2, promised(1, 3), accepted(4, 1, "d"))
		if rewrite {
			j := l.NextRewrite(1, nil, nil)
			j.Run()
			_, err := l.FinishRewrite(j)
			require.NoError(t, err)
		} else {
			j := l.NextInstall(1, nil)
			j.Run()
			require.NoError(t, l.FinishInstall(j))
		}
		path := "log/" + segmentName(l.newest().number)
		require.NoError(t, l.Close())
		for _, page := range []int64{2, 3} { // the headers of the copies and of the batch that lists them
			require.NoError(t, d.Flip(path, page*pageBytes+9, 1))
		}
		_, opened := mustOpen(t, d, options())
		require.Equal(t, core.Instance(1), opened.Restored.Commit)
		require.Contains(t, opened.Restored.Unknown, core.Unknown{Instance: 2, Ballot: core.MaxBallot})
	}
}

// A checkpoint covers a lost entry at the end of the log, and an older store later replaces that checkpoint.
// The node then needs the entry. It repairs a damaged log, but exits if a chosen entry is merely absent.
func TestLossOfTheLastChosenEntryIsReportedAsDamage(t *testing.T) {
	losses := map[string][]int64{"identified by the next header": {3}, "in a lost batch": {3, 4}}
	for name, pages := range losses {
		t.Run(name, func(t *testing.T) {
			d := simdisk.NewMem(0)
			l, _ := mustOpen(t, d, options())
			genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
			appendSync(t, l, 1, promised(1, 1), genesis, accepted(1, 1, "a"))
			appendSync(t, l, 2, promised(1, 1), accepted(2, 1, "b"))
			appendSync(t, l, 3, promised(2, 2))
			appendSync(t, l, 4, promised(3, 2))
			appendSync(t, l, 5, promised(4, 2))
			path := "log/" + segmentName(l.newest().number)
			require.NoError(t, l.Close())
			for _, page := range pages {
				require.NoError(t, d.Flip(path, page*pageBytes+9, 1))
			}
			o := options()
			o.Checkpoint = 2
			l, _ = mustOpen(t, d, o)
			appendSync(t, l, 1, promised(4, 2), core.Record{Kind: core.RecordHealed, Instance: 2})
			_, err := read(t, l, 2, 2, noByteLimit)
			require.ErrorIs(t, err, ErrDamaged)

			rewrite := l.NextRewrite(1, nil, nil)
			rewrite.Run()
			_, err = l.FinishRewrite(rewrite)
			require.ErrorAs(t, err, new(*UnavailableError))

			install := l.NextInstall(1, nil)
			install.Run()
			require.NoError(t, l.FinishInstall(install))
			_, err = read(t, l, 2, 2, noByteLimit)
			require.ErrorIs(t, err, ErrDamaged)
			_, err = read(t, l, 3, 3, noByteLimit)
			require.ErrorIs(t, err, ErrNotHeld)
		})
	}
}

// Both records become unknown, whether an installation or Open rewrites the batch. The intact
// records between them are copied.
func TestTwoCorruptRecordsInABatch(t *testing.T) {
	for _, install := range []bool{false, true} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		genesis := core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}
		appendSync(t, l, 1, promised(1, 0), genesis, accepted(1, 1, "value 1"), accepted(2, 1, "value 2"), accepted(3, 1, "value 3"), accepted(4, 1, "value 4"))
		appendSync(t, l, 2, promised(1, 0), accepted(5, 1, "so that the first batch is no torn end"))
		for _, i := range []int{2, 4} {
			at := bytes.Index(bytesOf(t, d, "log/001.tlog"), fmt.Append(nil, "value ", i))
			require.NoError(t, d.Flip("log/001.tlog", int64(at), 1))
		}
		if install {
			l, _ = installAndOpen(t, d, l, 1)
		}
		require.NoError(t, l.Close())
		l, opened := mustOpen(t, d, options())
		b := core.Ballot{Round: 1, Member: 1}
		require.Equal(t, []core.Unknown{{Instance: 2, Ballot: b}, {Instance: 4, Ballot: b}}, opened.Restored.Unknown)
		got, err := read(t, l, 3, 3, 9)
		require.NoError(t, err)
		require.Equal(t, []core.Entry{entry(3, 1, "value 3")}, got)
	}
}

// This test loses a whole batch, with and without a following header that lists its records.
func TestInstallRecordsHeadersCorruptedSinceOpen(t *testing.T) {
	anything := core.Unknown{Instance: 3, Ballot: core.MaxBallot}
	for batch, unknown := range map[int]core.Unknown{3: {Instance: 3, Ballot: core.Ballot{Round: 1, Member: 1}}, 4: anything} { // the cases are independent
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		appendSync(t, l, 1, promised(1, 0), core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}, accepted(1, 1, "a"))
		for i := 2; i <= 4; i++ {
			appendSync(t, l, core.Position(i), promised(1, i-1), accepted(i, 1, "b"))
		}
		require.NoError(t, d.Flip("log/001.tlog", int64((1+batch)*pageBytes+9), 1))
		_, opened := installAndOpen(t, d, l, 2)
		require.Equal(t, []core.Unknown{unknown}, opened.Restored.Unknown)
	}
}

// The sync marker identifies the copied records if they are damaged, even if nothing else is
// written after them.
func TestInstallEndsWithASyncMarker(t *testing.T) {
	d := simdisk.NewMem(0)
	l := filled(t, d, options(), 4)
	j := l.NextInstall(2, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	require.NoError(t, l.Close())
	at := bytes.Index(bytesOf(t, d, "log/002.tlog"), []byte("value 3"))
	require.NoError(t, d.Flip("log/002.tlog", int64(at)/pageBytes*pageBytes+9, 1))
	_, opened := mustOpen(t, d, options())
	b := core.Ballot{Round: 1, Member: 1}
	require.Equal(t, []core.Unknown{{Instance: 3, Ballot: b}, {Instance: 4, Ballot: b}}, opened.Restored.Unknown)
}

// The state of an append that is written after the snapshot's segment must also be written later,
// because power may fail before the append is durable. Otherwise the commit index would cover a
// missing entry.
func TestInstallWritesNoStateOfQueuedAppends(t *testing.T) {
	l := filled(t, simdisk.NewMem(0), options(), 4)
	before, after := l.state, promised(2, 5)
	after.LongestLease = 9
	l.Append([]core.Record{accepted(5, 2, "waits")}, after, 5)
	_, opened := installAndOpen(t, l.d, l, 2)
	require.Equal(t, core.Instance(4), opened.Last)
	require.Equal(t, before, opened.Restored.HardState)
}

// One batch has limits on the number of entries and on their size.
func TestInstallCarriesAnyNumberOfEntries(t *testing.T) {
	for _, c := range []struct{ n, bytes int }{{2*maxRecords + 1, 1}, {5, carryBytes * 2 / 5}} {
		d := simdisk.NewMem(0)
		l, _ := mustOpen(t, d, options())
		var want []core.Entry
		for i := 1; i <= c.n; i++ {
			value := fmt.Sprintf("%0*d", c.bytes, i)
			appendSync(t, l, core.Position(i), promised(1, 0), accepted(i, 1, value))
			want = append(want, entry(i, 1, value))
		}
		_, opened := installAndOpen(t, d, l, 1)
		require.Equal(t, want[1:], opened.Restored.Entries)
	}
}

// Open does not read the segments below its checkpoint. If an older snapshot replaces that
// checkpoint, damage in those segments becomes relevant.
func TestInstallWritesNoticesForDamageThatItFinds(t *testing.T) {
	d, o := simdisk.NewMem(0), plain()
	l := filled(t, d, o, 14) // segments of 1-3, 4-6, 7-9, 10-12, 13-14
	require.NoError(t, l.Close())
	require.NoError(t, d.Flip("log/002.tlog", 4*pageBytes+9, 1)) // instance 6, at the end of its segment
	o.Checkpoint = 14
	l, opened := mustOpen(t, d, o)
	require.Empty(t, opened.Restored.Unknown)
	j := l.NextInstall(4, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
	_, err := read(t, l, 6, 6, 1<<20)
	require.ErrorIs(t, err, ErrDamaged)
	require.NoError(t, l.Close())
	o.Checkpoint, o.Installed = 4, true
	_, opened = mustOpen(t, d, o)
	require.Equal(t, []core.Unknown{{Instance: 6, Ballot: core.Ballot{Round: 1, Member: 1}}}, opened.Restored.Unknown)
}

// withLostBatch returns a log of four undecided entries. The batch of the last one is corrupted while the log is open.
func withLostBatch(t *testing.T) (*simdisk.Mem, *Log) {
	d := simdisk.NewMem(0)
	l, _ := mustOpen(t, d, options())
	appendSync(t, l, 1, promised(1, 0), core.Record{Kind: core.RecordGenesis, Bytes: core.EncodeGenesis(nil, testGenesis())}, accepted(1, 1, "a"))
	for i := 2; i <= 4; i++ {
		appendSync(t, l, core.Position(i), promised(1, 0), accepted(i, 1, "b"))
	}
	require.NoError(t, d.Flip("log/001.tlog", 5*pageBytes+9, 1))
	return d, l
}

func mustInstall(t *testing.T, l *Log, s core.Instance) {
	j := l.NextInstall(s, nil)
	j.Run()
	require.NoError(t, l.FinishInstall(j))
}

func TestDamageThatAnInstallFindsIsRepairedFromMemory(t *testing.T) {
	d, l := withLostBatch(t)
	mustInstall(t, l, 2)
	require.ErrorIs(t, l.ReadDamage(), ErrDamaged)

	undecided := []core.Entry{entry(3, 1, "b"), entry(4, 1, "b")}
	j := l.NextRewrite(2, nil, undecided)
	j.Run()
	_, err := l.FinishRewrite(j)
	require.NoError(t, err)
	require.NoError(t, l.Close())
	_, opened := mustOpen(t, d, options())
	require.Empty(t, opened.Restored.Unknown)
	require.Equal(t, undecided, opened.Restored.Entries)
}

// The node writes that record for the damage that Open has reported, and knows nothing of any other.
func TestAHealedRecordDoesNotEraseDamageThatAnInstallHasFound(t *testing.T) {
	d, l := withLostBatch(t)
	mustInstall(t, l, 2)
	appendSync(t, l, 5, promised(1, 2), core.Record{Kind: core.RecordHealed, Instance: 2})
	require.NoError(t, l.Close())
	_, opened := mustOpen(t, d, options())
	require.NotEmpty(t, opened.Restored.Unknown)
}

func TestNeitherAnInstallNorARewriteEndsTheReportOfALostBatch(t *testing.T) {
	d, l := withLostBatch(t)
	mustInstall(t, l, 2)
	for snapshot := core.Instance(3); snapshot <= 5; snapshot++ {
		require.NoError(t, l.Close())
		var opened *Opened
		l, opened = mustOpen(t, d, options())
		require.NotEmpty(t, opened.Restored.Unknown)
		mustInstall(t, l, snapshot)
		j := l.NextRewrite(snapshot, nil, nil)
		j.Run()
		_, err := l.FinishRewrite(j)
		require.ErrorIs(t, err, ErrDamaged)
	}
}
