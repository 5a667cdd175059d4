package check

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// testArchive is an archive of a log in which instance i has the stamp noon plus i seconds.
type testArchive struct {
	archiveRecord
	reference *oracle.Reference
}

// newTestArchive returns an archive of instances 1 to 8, with one segment for each entry and verified
// backups of instances 2, 4 and 6. The log has one more entry.
func newTestArchive(retention time.Duration) *testArchive {
	var values []core.Value
	for i := range core.Instance(9) {
		values = append(values, core.TimestampValue(timestampOf(i+1)))
	}
	return archiveOf(values, retention)
}

// archiveOf is like newTestArchive, for a log with the nine given values.
func archiveOf(values []core.Value, retention time.Duration) *testArchive {
	a := &testArchive{reference: &oracle.Reference{Log: oracle.ChosenValues(values...)}}
	a.reference.Log.Genesis = oracle.TestGenesis()
	a.Objects = archive.Memory{}
	a.Retention = retention
	a.Now = func() core.WallTime { return timestampOf(9) }
	a.References = func() []*oracle.Reference { return []*oracle.Reference{a.reference} }
	mustHold(a.Create(archive.TimelineName(1), (&archive.Start{Genesis: oracle.TestGenesis()}).Encode()))
	for i := core.Instance(1); i <= 8; i++ {
		mustHold(a.addSegment(i, values[i-1]))
	}
	for _, i := range []core.Instance{2, 4, 6} {
		mustHold(a.Create(archive.BackupName(1, i), encodeBackup(values[:i])))
		mustHold(a.Create(archive.VerificationName(1, i), (&archive.Verification{}).Encode()))
	}
	return a
}

func timestampOf(i core.Instance) core.WallTime { return noon.Add(time.Duration(i) * time.Second) }

func mustHold(v *oracle.Violation) {
	if v != nil {
		panic(v)
	}
}

func mustSucceed(err error) {
	if err != nil {
		panic(err)
	}
}

func (a *testArchive) addSegment(i core.Instance, v core.Value) *oracle.Violation {
	after := archive.Position{Point: archive.Point{Instance: i - 1, Clock: a.reference.Clock(i - 1)}}
	if i > 1 {
		after.Sum = a.reference.Log.Value(i - 1).Sum()
	}
	return a.Create(archive.SegmentName(1, i), archive.NewSegment(after, []core.Value{v}, "").Encode(1))
}

func encodeBackup(values []core.Value) []byte {
	store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(0), Path: "store"})
	mustSucceed(err)
	mustSucceed(store.Bind(core.Incarnation{1}))
	for k, v := range values {
		_, err := core.ApplyValue(store, core.Instance(k+1), v, false)
		mustSucceed(err)
	}
	store.Freeze()
	mustSucceed(store.FinishCheckpoint())
	encoder, err := archive.NewEncoder(store.Export(), archive.Origin{Genesis: oracle.TestGenesis()})
	mustSucceed(err)
	var data bytes.Buffer
	for {
		piece, err := encoder.Next()
		if err == io.EOF {
			return data.Bytes()
		}
		mustSucceed(err)
		data.Write(piece)
	}
}

func rangeThrough(i core.Instance, at core.WallTime) []core.ArchiveRange {
	return []core.ArchiveRange{{Timeline: 1, From: core.ArchivePoint{Instance: 2, Time: timestampOf(2)}, To: core.ArchivePoint{Instance: i, Time: at}}}
}

func TestTargetAt_ExpectsTheLastArchivedEntryOfThatTime(t *testing.T) {
	for lastOfThatTime, want := range map[core.Instance]core.Instance{6: 6, 7: 7, 9: 8} {
		var values []core.Value
		for i := core.Instance(1); i <= 9; i++ {
			values = append(values, core.TimestampValue(timestampOf(oracle.Pick(i <= lastOfThatTime, min(i, 6), i))))
		}
		advertised := archive.Range{Timeline: 1, To: archive.Point{Instance: 6}}
		_, got := archiveOf(values, 0).TargetAt(advertised, 6, true)
		require.Equal(t, want, got)
	}
}

// Cases of archive-restores.
var archiveRestoreCases = []oracle.Case{
	{Flaw: "a segment has an entry of another history", Run: func(flawed bool) *oracle.Violation {
		return newTestArchive(0).addSegment(9, oracle.Pick(flawed, oracle.Set("a"), core.TimestampValue(timestampOf(9))))
	}},
	{Flaw: "a backup has the state of another history", Run: func(flawed bool) *oracle.Violation {
		first := oracle.Pick(flawed, oracle.Set("a"), core.TimestampValue(timestampOf(1)))
		return newTestArchive(0).Create(archive.BackupName(1, 1), encodeBackup([]core.Value{first}))
	}},
	{Flaw: "a status advertises an entry that is not archived", Run: func(flawed bool) *oracle.Violation {
		end := oracle.Pick[core.Instance](flawed, 9, 8)
		return newTestArchive(0).CheckStatus(0, rangeThrough(end, timestampOf(end)))
	}},
	{Flaw: "a status advertises a wrong time", Run: func(flawed bool) *oracle.Violation {
		return newTestArchive(0).CheckStatus(0, rangeThrough(8, oracle.Pick(flawed, timestampOf(9), timestampOf(8))))
	}},
	{Flaw: "the catalog advertises a range with a hole", Run: func(flawed bool) *oracle.Violation {
		a := newTestArchive(0)
		mustHold(a.Delete(archive.SegmentName(1, oracle.Pick[core.Instance](flawed, 3, 1))))
		_, found := a.CheckCatalog()
		return found
	}},
	{Flaw: "a restore yields another instance", Run: func(flawed bool) *oracle.Violation {
		a := newTestArchive(0)
		c, found := a.CheckCatalog()
		mustHold(found)
		return a.CheckRestore(c, archive.Target{Time: timestampOf(5)}, 1, oracle.Pick[core.Instance](flawed, 4, 5))
	}},
}

// Cases of archive-retains.
var archiveRetentionCases = []oracle.Case{
	{Flaw: "the second newest verified backup is deleted", Run: func(flawed bool) *oracle.Violation {
		return newTestArchive(0).Delete(archive.BackupName(1, oracle.Pick[core.Instance](flawed, 4, 2)))
	}},
	{Flaw: "a point within the retention period is lost", Run: func(flawed bool) *oracle.Violation {
		return newTestArchive(oracle.Pick(flawed, 6*time.Second, 5*time.Second)).Delete(archive.BackupName(1, 2))
	}},
	{Flaw: "a segment that the oldest backup needs is deleted", Run: func(flawed bool) *oracle.Violation {
		return newTestArchive(time.Hour).Delete(archive.SegmentName(1, oracle.Pick[core.Instance](flawed, 3, 2)))
	}},
	{Flaw: "a node without the lease deletes", Run: func(flawed bool) *oracle.Violation {
		return checkDeleter(0, archive.BackupName(1, 2), !flawed)
	}},
	{Flaw: "an object is replaced", Run: func(flawed bool) *oracle.Violation {
		return checkNotReplaced(0, archive.BackupName(1, 2), flawed)
	}},
}

// Cases of archive-continues.
var archiveGapCases = []oracle.Case{
	{Flaw: "a voter has the next entry", Run: func(flawed bool) *oracle.Violation {
		return checkArchiveGap(0, newTestArchive(0).Newest(), []logKeeper{{MayLack: true}, {Seat: 1, MayLack: !flawed}}, nil)
	}},
	{Flaw: "a silent voter is given up too soon", Run: func(flawed bool) *oracle.Violation {
		return checkArchiveGap(0, newTestArchive(0).Newest(), []logKeeper{{Seat: 1, Unanswered: oracle.Pick(flawed, 1, 6)}}, nil)
	}},
}

func TestCreate_AcceptsASegmentOfAnAbandonedBranchOnlyIfNoRestoreReadsIt(t *testing.T) {
	for _, c := range []struct {
		first            core.Instance
		chosen, accepted bool
	}{{2, true, true}, {2, false, false}, {3, true, false}} {
		a := newTestArchive(0) // the oldest backup is that of instance 2
		var values []core.Value
		for i := core.Instance(1); i < c.first; i++ {
			values = append(values, a.reference.Log.Value(i))
		}
		other := core.TimestampValue(timestampOf(20))
		if c.chosen {
			abandoned := &oracle.Reference{Log: oracle.ChosenValues(append(values, other)...)}
			a.References = func() []*oracle.Reference { return []*oracle.Reference{abandoned, a.reference} }
		}
		require.Equal(t, c.accepted, a.addSegment(c.first, other) == nil, "%+v", c)
	}
}
