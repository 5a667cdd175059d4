package archive

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

var (
	sampleGenesis = &core.Genesis{ClusterID: "ricky", Cluster: core.Incarnation{1}, Alpha: 4, Voters: []core.Voter{{Name: "a", Member: 1}}}
	sampleOwner   = core.Incarnation{2}
)

// timeOf returns the time of instance i in a sample archive.
func timeOf(i core.Instance) core.WallTime {
	return core.WallTimeOf(time.Unix(1_800_000_000+10*int64(i), 0))
}

// sample writes an archive from a real store, and records the apply chain of every instance.
type sample struct {
	t        *testing.T
	bucket   Memory
	store    *kvstore.Store
	timeline int
	at       Position
	chains   map[core.Instance]kvstore.Chain
}

func newSample(t *testing.T) *sample {
	store, err := kvstore.Open(kvstore.Options{Disk: simdisk.NewMem(1 << 30), Path: "store"})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, store.Close()) })
	require.NoError(t, store.Bind(sampleOwner))
	marker := Marker{ID: core.Incarnation{3}, ClusterID: "ricky", Cluster: sampleGenesis.Cluster}
	return &sample{t: t, bucket: Memory{MarkerName: marker.Encode()}, store: store, chains: map[core.Instance]kvstore.Chain{}}
}

func (s *sample) apply(count int) (values []core.Value) {
	for range count {
		i := s.store.Applied() + 1
		var u command.Update = command.Set{Key: fmt.Sprint("key", i%7), Value: bytes.Repeat([]byte{byte(i)}, 300)}
		if i == 1 {
			u = command.EnableFeature{Name: command.FeatureRevisions}
		}
		v := core.StampedBatch(timeOf(i), [][]byte{command.Encode(u)})
		_, err := core.ApplyValue(s.store, i, v, false)
		require.NoError(s.t, err)
		s.chains[i] = s.store.Chain()
		values = append(values, v)
	}
	return values
}

func (s *sample) startTimeline() {
	s.timeline++
	s.at = Position{Point: Point{Instance: s.store.Applied(), Clock: s.store.LogState().Clock}}
	start := Start{Genesis: sampleGenesis, After: s.at}
	require.NoError(s.t, Put(s.bucket, TimelineName(s.timeline), start.Encode()))
}

func (s *sample) segment(values []core.Value) {
	segment := NewSegment(s.at, values, "")
	require.NoError(s.t, Put(s.bucket, SegmentName(s.timeline, segment.First()), segment.Encode(s.timeline)))
	s.at = segment.End
}

func (s *sample) backup() {
	s.store.Freeze()
	require.NoError(s.t, s.store.FinishCheckpoint())
	snapshot := s.store.Export()
	defer snapshot.Close()
	e, err := NewEncoder(snapshot, Origin{Genesis: sampleGenesis, Node: "a"})
	require.NoError(s.t, err)
	e.ChunkBytes = 1000
	var data []byte
	for piece, err := e.Next(); err != io.EOF; piece, err = e.Next() {
		require.NoError(s.t, err)
		data = append(data, piece...)
	}
	require.NoError(s.t, Put(s.bucket, BackupName(s.timeline, e.Info.Instance), data))
	verification := Verification{Checksum: e.Checksum}
	require.NoError(s.t, Put(s.bucket, VerificationName(s.timeline, e.Info.Instance), verification.Encode()))
}

// twoTimelines returns an archive that holds the instances 2 to 14 and, after a gap, 19 to 25. The full
// backups are at 2, at 7 (within a segment), at 11 (between two segments) and at 19.
func twoTimelines(t *testing.T) *sample {
	s := newSample(t)
	s.apply(2)
	s.startTimeline()
	s.backup()
	s.segment(s.apply(3))
	values := s.apply(2)
	s.backup()
	s.segment(append(values, s.apply(1)...))
	s.segment(s.apply(3))
	s.backup()
	s.segment(s.apply(3))
	s.apply(3)
	s.startTimeline()
	values = s.apply(2)
	s.backup()
	s.segment(append(values, s.apply(2)...))
	s.segment(s.apply(2))
	s.segment(s.apply(2))
	return s
}

// restore returns the instance that a restore reaches, after checking the state at that instance.
func (s *sample) restore(b Bucket, target Target) (core.Instance, error) {
	c, err := ReadCatalog(b)
	if err != nil {
		return 0, err
	}
	route, err := c.Locate(target)
	if err != nil {
		return 0, err
	}
	// Allocating a cache of the default size would take longer than the restore.
	options := kvstore.Options{Disk: simdisk.NewMem(1 << 30), Path: "store", Cache: tree.NewCache(64 << 10)}
	store, err := route.Open(Replay{Store: options, Owner: sampleOwner})
	if err != nil {
		return 0, err
	}
	defer func() { require.NoError(s.t, store.Close()) }()
	require.Equal(s.t, s.chains[store.Applied()], store.Chain())
	return store.Applied(), nil
}

func covers(ranges []Range, i core.Instance) bool {
	return slices.ContainsFunc(ranges, func(r Range) bool { return r.From.Instance <= i && i <= r.To.Instance })
}

func TestRoute_ReachesExactlyTheAdvertisedPoints(t *testing.T) {
	s := twoTimelines(t)
	c, err := ReadCatalog(s.bucket)
	require.NoError(t, err)
	require.Empty(t, c.Damage)
	ranges := c.Ranges()
	require.Len(t, ranges, 2)
	for i := core.Instance(1); i <= 26; i++ {
		require.Equal(t, 2 <= i && i <= 14 || 19 <= i && i <= 25, covers(ranges, i), "instance %d", i)
		for _, target := range []Target{{Instance: i}, {Time: timeOf(i)}, {Time: timeOf(i).Add(time.Second)}} {
			reached, err := s.restore(s.bucket, target)
			if covers(ranges, i) && (target.Time <= timeOf(i) || covers(ranges, i+1)) {
				require.NoError(t, err, "%v", target)
				require.Equal(t, i, reached, "%v", target)
				continue
			}
			require.ErrorAs(t, err, new(*UnreachableError), "%v", target)
			require.Nil(t, asDamage(err), "%v", target)
		}
	}
	reached, err := s.restore(s.bucket, Target{})
	require.NoError(t, err)
	require.Equal(t, core.Instance(25), reached)
}

func TestRoute_ExplainsWhyAPointIsMissing(t *testing.T) {
	s := twoTimelines(t)
	for i, text := range map[core.Instance]string{
		1:  "before the oldest full backup. The earliest point that can be restored is instance 2 ",
		16: "in a gap of the archive. The latest point before it that can be restored is instance 14 ",
		26: "after the end of the archive. The latest point that can be restored is instance 25 ",
	} {
		_, err := s.restore(s.bucket, Target{Instance: i})
		require.ErrorContains(t, err, text)
	}
	_, err := s.restore(Memory{}, Target{})
	require.ErrorIs(t, err, ErrEmpty)
}

func TestDamage_IsNamedAndNeverYieldsAWrongState(t *testing.T) {
	s := twoTimelines(t)
	flip := func(at func(size int) int) func([]byte) []byte {
		return func(data []byte) []byte {
			data[at(len(data))] ^= 0x10
			return data
		}
	}
	faults := map[string]func([]byte) []byte{
		"first byte flipped":  flip(func(int) int { return 0 }),
		"middle byte flipped": flip(func(size int) int { return size * 2 / 3 }),
		"last byte flipped":   flip(func(size int) int { return size - 1 }),
		"truncated":           func(data []byte) []byte { return data[:len(data)-frameHeaderBytes-len(Checksum{})] },
		"extended":            func(data []byte) []byte { return append(data, 0) },
		"removed":             nil,
		"frame repeated":      repeatLargestFrame,
	}
	// Nothing else records that these objects have existed.
	lastSegments := []string{SegmentName(1, 12), SegmentName(2, 24)}
	for name, data := range s.bucket {
		for faultName, fault := range faults {
			if fault == nil && (!strings.HasPrefix(name, logPrefix) || slices.Contains(lastSegments, name)) {
				continue
			}
			t.Run(name+" "+faultName, func(t *testing.T) {
				broken := maps.Clone(s.bucket)
				delete(broken, name)
				if fault != nil {
					broken[name] = fault(slices.Clone(data))
				}
				own := *s
				own.t = t
				own.checkDamage(broken, name)
			})
		}
	}
}

// repeatLargestFrame damages a container in a way that the checksums of its frames do not reveal. In a
// full backup, the largest frame is a chunk.
func repeatLargestFrame(data []byte) []byte {
	var start, size int
	for at := preambleBytes; at < len(data); {
		n := frameHeaderBytes + int(binary.LittleEndian.Uint32(data[at+1:]))
		if n > size {
			start = at
			size = n
		}
		at += n
	}
	return slices.Concat(data[:start+size], data[start:])
}

// checkDamage checks that Verify and restores agree on the points that survive the damage to an object.
func (s *sample) checkDamage(broken Memory, name string) {
	t := s.t
	c, err := ReadCatalog(broken)
	require.NoError(t, err)
	report, err := c.Verify(nil)
	require.NoError(t, err)
	if _, exists := broken[name]; !exists && name == SegmentName(2, 18) {
		name = directoryName(logPrefix, 2) // retention may have removed any number of segments before it
	}
	require.Len(t, report.Damage, 1)
	require.Equal(t, name, report.Damage[0].Object)
	for i := core.Instance(2); i <= 25; i++ {
		if 14 < i && i < 19 {
			continue
		}
		if testing.Short() && i%6 != 1 && covers(report.Ranges, i-1) == covers(report.Ranges, i+1) {
			continue // the short form tries the ends of each range and a sample of the other points
		}
		targets := []Target{{Instance: i}, {Time: timeOf(i)}}
		if i == 25 {
			targets = append(targets, Target{})
		}
		for _, target := range targets {
			reached, err := s.restore(broken, target)
			if covers(report.Ranges, i) {
				require.NoError(t, err, "%v", target)
				require.Equal(t, i, reached)
				continue
			}
			refusal, ok := errors.AsType[*UnreachableError](err)
			require.True(t, ok, "%v: %v", target, err)
			require.ErrorContains(t, err, name)
			latest := i
			for latest > 0 && !covers(report.Ranges, latest) {
				latest--
			}
			if latest > 0 {
				require.NotNil(t, refusal.Before, "%v", err)
				require.Equal(t, latest, refusal.Before.Instance, "%v", err)
			}
		}
	}
}

func TestDecoder_DetectsEveryFlippedByteAndEveryTruncation(t *testing.T) {
	data := twoTimelines(t).bucket[BackupName(1, 11)]
	require.True(t, IsBackup(data))
	check := func(from io.Reader) error {
		d, err := NewDecoder("backup", from)
		for err == nil {
			err = d.CheckNext()
		}
		return err
	}
	require.Equal(t, io.EOF, check(iotest.DataErrReader(iotest.OneByteReader(bytes.NewReader(data)))))
	for k := range data {
		flipped := slices.Clone(data)
		flipped[k] ^= 1
		require.NotNil(t, asDamage(check(bytes.NewReader(flipped))), "byte %d", k)
		require.NotNil(t, asDamage(check(bytes.NewReader(data[:k]))), "length %d", k)
		// A broken connection is no evidence of damage.
		err := check(io.MultiReader(bytes.NewReader(data[:k]), iotest.ErrReader(io.ErrUnexpectedEOF)))
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		require.Nil(t, asDamage(err))
	}
}

func TestLogReader_RefusesASegmentOfAnotherTimeline(t *testing.T) {
	s := twoTimelines(t)
	original, err := ReadSegment(s.bucket, 2, 22)
	require.NoError(t, err)
	original.After.Sum++
	s.bucket[SegmentName(2, 22)] = original.Encode(2)
	_, err = s.restore(s.bucket, Target{})
	require.ErrorContains(t, err, SegmentName(2, 22)+" belongs to another history")
}

func TestCatalog_DoesNotAdvertisePointsThatFailedVerification(t *testing.T) {
	s := twoTimelines(t)
	second, err := ReadSegment(s.bucket, 1, 6)
	require.NoError(t, err)
	v, err := ReadVerification(s.bucket, 1, 11)
	require.NoError(t, err)
	v.LogProblem = SegmentName(1, 9) + " is missing"
	v.Intact = second.End.Point
	s.bucket[VerificationName(1, 11)] = v.Encode()
	s.bucket[VerificationName(2, 19)] = (&Verification{Problem: "it is truncated"}).Encode()
	c, err := ReadCatalog(s.bucket)
	require.NoError(t, err)
	for i := range core.Instance(26) {
		require.Equal(t, 2 <= i && i <= 8 || 11 <= i && i <= 14, covers(c.Ranges(), i), "instance %d", i)
	}
	_, err = c.Locate(Target{Instance: 10})
	require.ErrorContains(t, err, v.LogProblem)
	_, err = c.Locate(Target{})
	require.ErrorContains(t, err, BackupName(2, 19))
}

func TestReadCatalog_ALateBackupOfAnExpiredTimelineIsNotDamage(t *testing.T) {
	s := twoTimelines(t)
	damage := func() []*DamageError {
		c, err := ReadCatalog(s.bucket)
		require.NoError(t, err)
		return c.Damage
	}
	require.NoError(t, s.bucket.Delete(TimelineName(1)))
	require.Len(t, damage(), 1, "retention deletes verified backups before the start of their history")

	for _, i := range []core.Instance{2, 7, 11} {
		require.NoError(t, s.bucket.Delete(VerificationName(1, i)))
	}
	require.Empty(t, damage())
}

func TestRanges_DoNotBridgeTheGapAfterALateFirstSegment(t *testing.T) {
	s := twoTimelines(t)
	// Retention has trimmed the timeline to instance 11. Its first backup and segment have arrived again.
	for _, name := range []string{VerificationName(1, 2), SegmentName(1, 6), BackupName(1, 7), VerificationName(1, 7)} {
		require.NoError(t, s.bucket.Delete(name))
	}
	c, err := ReadCatalog(s.bucket)
	require.NoError(t, err)
	require.EqualValues(t, 2, c.Ranges()[0].To.Instance)
	require.EqualValues(t, 11, c.Ranges()[1].From.Instance)
}

// A frame that is exchanged for another one has valid checksums of its own, so only the hash can reveal it.
func TestContainer_EachFormatDetectsAnExchangedFrame(t *testing.T) {
	for _, format := range []byte{firstFormat, fastFormat} {
		w := newContainerWriter(typeBackup, format)
		for _, text := range [][]byte{[]byte("one"), []byte("two")} {
			// All payloads that end with their own CRC have the same CRC, so the frames have equal headers.
			w.add(binary.LittleEndian.AppendUint32(text, crc32.Checksum(text, castagnoli)))
		}
		w.end()
		readAll := func(data []byte) error {
			r, err := newContainerReader("object", bytes.NewReader(data), typeBackup)
			for err == nil {
				_, err = r.next(nil)
			}
			return err
		}
		data := w.drain()
		require.Equal(t, io.EOF, readAll(data))
		const frameBytes = frameHeaderBytes + len("one") + crc32.Size
		copy(data[preambleBytes:], data[preambleBytes+frameBytes:][:frameBytes])
		require.ErrorContains(t, readAll(data), "do not match its checksum")
	}
}

// Release 0.3.0 must be able to restore the backups of a cluster that it can still run.
func TestBackup_HasTheFastFormatFromVersion8On(t *testing.T) {
	for version, format := range map[byte]byte{7: firstFormat, 8: fastFormat} {
		s := newSample(t)
		s.apply(2)
		_, err := core.ApplyValue(s.store, 3, core.VersionValue(version), false)
		require.NoError(t, err)
		s.apply(1)
		s.startTimeline()
		s.backup()
		require.Equal(t, format, s.bucket[BackupName(1, 4)][preambleBytes-1])
		_, err = s.restore(s.bucket, Target{})
		require.NoError(t, err)
	}
}

func TestNewDecoder_ReportsAnImpossibleSizeAsDamage(t *testing.T) {
	s := twoTimelines(t)
	snapshot := s.store.Export()
	defer snapshot.Close()
	for size, possible := range map[int64]bool{0: true, 16 << 40: true, 16<<40 + 1: false, -1: false} {
		e, err := NewEncoder(snapshot, Origin{Genesis: sampleGenesis, Bytes: size})
		require.NoError(t, err)
		beginning, err := e.Next()
		require.NoError(t, err)
		_, err = NewDecoder("forged", bytes.NewReader(beginning))
		if possible {
			require.NoError(t, err, size)
		} else {
			require.NotNil(t, asDamage(err), size)
		}
	}
}
