package etcdsnapshot

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/encoding/protowire"
)

// logDraft writes a log of member 7 in cluster 9. Package cmd/e2e/etcd compares ReadWAL with etcd's own reader.
type logDraft struct {
	dir   fstest.MapFS
	names []string
	tail  *fstest.MapFile
	crc   uint32
	last  uint64
}

func newLog() *logDraft {
	l := &logDraft{dir: fstest.MapFS{}}
	return l.startSegment(0).snapshot(0)
}

// integers encodes a message whose fields, from number 1 onwards, are the given integers.
func integers(values ...uint64) (b []byte) {
	for i, v := range values {
		b = protowire.AppendVarint(protowire.AppendTag(b, protowire.Number(i+1), protowire.VarintType), v)
	}
	return b
}

func withBytes(b []byte, field protowire.Number, data []byte) []byte {
	if len(data) == 0 {
		return b
	}
	return protowire.AppendBytes(protowire.AppendTag(b, field, protowire.BytesType), data)
}

func (l *logDraft) record(kind uint64, data []byte) *logDraft {
	l.crc = crc32.Update(l.crc, castagnoli, data)
	record := withBytes(integers(kind, uint64(l.crc)), recordFieldData, data)
	header := uint64(len(record))
	padding := -header % 8
	if padding > 0 {
		header |= (0x80 | padding) << 56
	}
	l.tail.Data = binary.LittleEndian.AppendUint64(l.tail.Data, header)
	l.tail.Data = append(append(l.tail.Data, record...), make([]byte, padding)...)
	return l
}

func (l *logDraft) startSegment(index uint64) *logDraft {
	name := fmt.Sprintf(segmentName, len(l.names), index)
	l.names = append(l.names, name)
	l.tail = &fstest.MapFile{}
	l.dir[name] = l.tail
	return l.record(checksumRecord, nil).record(metadataRecord, integers(7, 9))
}

func (l *logDraft) cut() *logDraft { return l.startSegment(l.last + 1) }

func (l *logDraft) entry(kind, index uint64, payload []byte) *logDraft {
	l.last = index
	return l.record(entryRecord, withBytes(integers(kind, 1, index), entryFieldData, payload))
}

func (l *logDraft) updates(first, last uint64) *logDraft {
	for index := first; index <= last; index++ {
		l.entry(0, index, bytes.Repeat([]byte("u"), 300))
	}
	return l
}

func (l *logDraft) noOp(index uint64) *logDraft { return l.entry(0, index, nil) }

func (l *logDraft) state(term, commit uint64) *logDraft {
	return l.record(hardStateRecord, integers(term, 7, commit))
}

func (l *logDraft) snapshot(index uint64) *logDraft {
	return l.record(snapshotRecord, integers(index, 1))
}

func (l *logDraft) preallocate() *logDraft {
	l.tail.Data = append(l.tail.Data, make([]byte, 4096)...)
	return l
}

func TestReadWAL_FindsTheEndOfTheLog(t *testing.T) {
	for name, c := range map[string]struct {
		log              *logDraft
		last, lastUpdate uint64
	}{
		"no entries":              {newLog(), 0, 0},
		"updates":                 {newLog().updates(1, 5).preallocate(), 5, 5},
		"trailing no-ops":         {newLog().updates(1, 5).noOp(6).noOp(7), 7, 5},
		"update after a no-op":    {newLog().noOp(1).updates(2, 2), 2, 2},
		"empty change of members": {newLog().updates(1, 5).entry(2, 6, nil), 6, 6},
		"overwritten by updates":  {newLog().updates(1, 5).updates(2, 3), 3, 3},
		"overwritten by a no-op":  {newLog().updates(1, 5).noOp(3), 3, 2},
		"overwritten after a cut": {newLog().updates(1, 5).cut().cut().noOp(3), 3, 2},
		"earlier snapshot":        {newLog().updates(1, 5).snapshot(3), 5, 5},
		"later snapshot":          {newLog().updates(1, 5).snapshot(50), 50, 50},
		"no-op after a snapshot":  {newLog().updates(1, 5).snapshot(50).noOp(51), 51, 50},
		"empty last segment":      {newLog().updates(1, 5).noOp(6).preallocate().cut(), 6, 5},
		"two empty segments":      {newLog().updates(1, 5).cut().cut(), 5, 5},
	} {
		c.log.dir["0.tmp"] = &fstest.MapFile{Mode: fs.ModeNamedPipe}
		c.log.dir[c.log.names[0]+".broken"] = &fstest.MapFile{}
		got, err := ReadWAL(c.log.dir)
		require.NoError(t, err, name)
		require.Equal(t, WAL{Cluster: 9, Member: 7, Last: c.last, LastUpdate: c.lastUpdate}, got, name)
	}
}

func TestReadWAL_ReturnsTheLastHardStateOfAPurgedLog(t *testing.T) {
	l := newLog().updates(1, 5).cut().state(2, 4).updates(6, 7).state(3, 6)
	delete(l.dir, l.names[0])
	got, err := ReadWAL(l.dir)
	require.NoError(t, err)
	require.Equal(t, WAL{Cluster: 9, Member: 7, Term: 3, Commit: 6, Last: 7, LastUpdate: 7}, got)
}

func TestReadWAL_IgnoresAnInterruptedWriteOnlyInTheLastSegment(t *testing.T) {
	build := func() *logDraft { return newLog().updates(1, 3).entry(0, 4, bytes.Repeat([]byte("v"), 2000)) }
	start := len(newLog().updates(1, 3).tail.Data)
	for size := start; size < len(build().tail.Data)-8; size++ {
		l := build()
		l.tail.Data = l.tail.Data[:size]
		if size%sectorSize == 0 {
			l.preallocate()
		}
		got, err := ReadWAL(l.dir)
		require.NoError(t, err, "%d bytes", size)
		require.EqualValues(t, 3, got.Last)
		_, err = ReadWAL(l.cut().dir)
		require.Error(t, err, "%d bytes", size)
	}
}

func TestReadWAL_DamageNeverShortensTheLog(t *testing.T) {
	l := newLog().updates(1, 2).cut().updates(3, 4).entry(0, 5, make([]byte, 1100)).updates(6, 7).state(1, 7).preallocate()
	stride := 1
	if testing.Short() {
		stride = 7
	}
	check := func(format string, args ...any) {
		if got, err := ReadWAL(l.dir); err == nil {
			require.GreaterOrEqualf(t, got.Last, uint64(7), format, args...)
		}
	}
	for _, name := range l.names {
		data := l.dir[name].Data
		used := len(bytes.TrimRight(data, "\x00"))
		for bit := 0; bit < 8*used; bit += stride {
			// The CRC does not cover the type of a record, so etcd too would take this entry for a hard state.
			if bit%8 == 0 && bit/8%8 == 1 && data[bit/8] == entryRecord {
				continue
			}
			data[bit/8] ^= 1 << (bit % 8)
			check("bit %d of %s is flipped", bit, name)
			data[bit/8] ^= 1 << (bit % 8)
		}
		for at := 0; at+sectorSize < used; at += sectorSize {
			intact := slices.Clone(data)
			clear(data[at:][:sectorSize])
			check("the sector at %d of %s is zeroed", at, name)
			copy(data, intact)
		}
	}
}

func TestReadWAL_RefusesALogThatEtcdCannotHaveWritten(t *testing.T) {
	for _, c := range []struct {
		want string
		edit func(*logDraft)
	}{
		{"no segments", func(l *logDraft) { clear(l.dir) }},
		{"not the successor", func(l *logDraft) { delete(l.dir, l.names[1]) }},
		{"not the name of a segment", func(l *logDraft) { l.dir["3-9.wal"] = l.tail }},
		{"no metadata", func(l *logDraft) { l.tail.Data = nil }},
		{"wrong checksum", func(l *logDraft) { l.crc++; l.cut() }},
		{"contradicts", func(l *logDraft) { l.record(metadataRecord, integers(7, 10)) }},
		{"malformed", func(l *logDraft) { l.record(6, nil) }},
		{"malformed", func(l *logDraft) { l.record(entryRecord, []byte{0xff}) }},
		{"malformed", func(l *logDraft) { l.noOp(0) }},
		{"more data follows", func(l *logDraft) { l.preallocate().updates(7, 7) }},
		{"impossible length", func(l *logDraft) { l.tail.Data = append(l.tail.Data, bytes.Repeat([]byte{0xff}, 8)...) }},
		{"not a regular file", func(l *logDraft) { l.tail.Mode = fs.ModeNamedPipe }},
		{"not a regular file", func(l *logDraft) { l.tail.Mode = fs.ModeDevice }},
	} {
		l := newLog().updates(1, 2).cut().updates(3, 4).cut().updates(5, 6)
		c.edit(l)
		_, err := ReadWAL(l.dir)
		require.ErrorContains(t, err, c.want)
	}
}

// FuzzReadWAL appends a record with a valid CRC and arbitrary bytes to a log.
func FuzzReadWAL(f *testing.F) {
	f.Add(uint64(entryRecord), integers(0, 1, 2), make([]byte, 20))
	f.Add(uint64(snapshotRecord), integers(9, 1), newLog().updates(1, 1).tail.Data)
	f.Fuzz(func(t *testing.T, kind uint64, data, rest []byte) {
		l := newLog().updates(1, 3).record(kind, data)
		l.tail.Data = append(l.tail.Data, rest...)
		got, err := ReadWAL(l.dir)
		if err != nil {
			return
		}
		require.LessOrEqual(t, got.LastUpdate, got.Last)
		require.Positive(t, got.Last)
		require.EqualValues(t, 7, got.Member)
	})
}
