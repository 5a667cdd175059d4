// Package archivetest writes archives for tests, without running a cluster.
package archivetest

import (
	"io"
	"testing"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// Genesis describes the cluster that a Builder simulates.
var Genesis = &core.Genesis{ClusterID: "ricky", Cluster: core.Incarnation{1}, Alpha: 4, Voters: []core.Voter{{Name: "a", Member: 1}}}

// TimeOf returns the time of instance i, which is i seconds after 2026-03-01T14:00:00Z.
func TimeOf(i core.Instance) core.WallTime {
	return core.WallTimeOf(time.Date(2026, 3, 1, 14, 0, int(i), 0, time.UTC))
}

// Builder applies updates to a real store and writes the objects of an archive on request. Any error
// fails the test.
type Builder struct {
	// Skew is added to the times of new instances.
	Skew time.Duration

	t        testing.TB
	bucket   archive.Bucket
	store    *kvstore.Store
	timeline int
	end      archive.Position // of the current timeline
	pending  []core.Value     // entries after end
}

// New returns a Builder with an empty store. The first object to write is StartTimeline.
func New(t testing.TB, bucket archive.Bucket, functions command.Functions) *Builder {
	b := &Builder{t: t, bucket: bucket}
	store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(1 << 30), Path: "store", Functions: functions})
	b.check(err)
	t.Cleanup(func() { b.check(store.Close()) })
	b.check(store.Bind(core.Incarnation{2}))
	b.store = store
	marker := archive.Marker{ID: core.Incarnation{3}, ClusterID: Genesis.ClusterID, Cluster: Genesis.Cluster}
	b.check(archive.Put(bucket, archive.MarkerName, marker.Encode()))
	return b
}

func (b *Builder) check(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

// Apply executes the updates as the next instance, and returns that instance.
func (b *Builder) Apply(updates ...command.Update) core.Instance {
	var encoded [][]byte
	for _, u := range updates {
		encoded = append(encoded, command.Encode(u))
	}
	i := b.store.Applied() + 1
	v := core.StampedBatch(TimeOf(i).Add(b.Skew), encoded)
	_, err := core.ApplyValue(b.store, i, v, false)
	b.check(err)
	b.pending = append(b.pending, v)
	return i
}

// StartTimeline begins the next timeline after the last instance. Entries that are not in a segment yet
// are lost.
func (b *Builder) StartTimeline(reason string) {
	b.timeline++
	b.pending = nil
	b.end = archive.Position{Point: archive.Point{Instance: b.store.Applied(), Clock: b.store.LogState().Clock}}
	start := archive.Start{Genesis: Genesis, After: b.end, Reason: reason}
	b.check(archive.Put(b.bucket, archive.TimelineName(b.timeline), start.Encode()))
}

// Segment archives the entries since the previous segment, and returns the name of the object.
func (b *Builder) Segment() string {
	segment := archive.NewSegment(b.end, b.pending, "")
	name := archive.SegmentName(b.timeline, segment.First())
	b.check(archive.Put(b.bucket, name, segment.Encode(b.timeline)))
	b.end = segment.End
	b.pending = nil
	return name
}

// Backup writes a full backup and its verification record, and returns the name of the backup.
func (b *Builder) Backup() string {
	b.check(b.store.FinishCheckpoint())
	b.store.Freeze()
	b.check(b.store.FinishCheckpoint())
	snapshot := b.store.Export()
	defer snapshot.Close()
	taken := b.store.LogState().Clock.Time
	e, err := archive.NewEncoder(snapshot, archive.Origin{Genesis: Genesis, Node: "a", Taken: taken, Bytes: b.store.CheckpointBytes()})
	b.check(err)
	var data []byte
	for piece, err := e.Next(); err != io.EOF; piece, err = e.Next() {
		b.check(err)
		data = append(data, piece...)
	}
	name := archive.BackupName(b.timeline, e.Info.Instance)
	b.check(archive.Put(b.bucket, name, data))
	verification := archive.Verification{At: taken, Checksum: e.Checksum}
	b.check(archive.Put(b.bucket, archive.VerificationName(b.timeline, e.Info.Instance), verification.Encode()))
	return name
}
