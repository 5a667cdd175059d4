package etcdsnapshot

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// WAL summarizes etcd's write-ahead log.
type WAL struct {
	Cluster, Member uint64 // IDs from the metadata record
	Term, Commit    uint64 // of the last hard state
	// Last is the index of the last entry, or of the last snapshot record if that is higher.
	Last uint64
	// LastUpdate is like Last, but ignores trailing normal entries without a payload, such as the one that a
	// new leader appends. If entries were overwritten, it may count such an entry that precedes them.
	LastUpdate uint64
}

// The log is a sequence of segment files. A segment is a sequence of frames, which may be followed by
// preallocated zeros. A frame consists of a header (u64, little-endian), a record and padding. The low
// 7 bytes of the header hold the length of the record. If the highest bit is set, the lowest 3 bits of the
// last byte hold the length of the padding, which aligns the next header.
const (
	segmentName     = "%016x-%016x.wal" // sequence number, and index of the next entry at the time of creation
	frameHeaderSize = 8

	// etcd starts a new segment after 64 MB, and advises against requests of more than 10 MiB.
	maxSegmentSize = 4 << 30
	maxRecordSize  = 64 << 20

	// segmentsToRead is the number of segments at the end of the log that are read. It includes the segment
	// before the last, because the last may have no entries yet.
	segmentsToRead = 2
)

// The types of a record.
const (
	metadataRecord = 1 + iota
	entryRecord
	hardStateRecord
	checksumRecord // starts a segment with the CRC of all earlier segments
	snapshotRecord
)

// The field numbers of a record, and of the messages in its data.
const (
	recordFieldType, recordFieldCRC, recordFieldData = 1, 2, 3
	metadataFieldMember, metadataFieldCluster        = 1, 2
	entryFieldType, entryFieldIndex, entryFieldData  = 1, 3, 4
	hardStateFieldTerm, hardStateFieldCommit         = 1, 3
	snapshotFieldIndex                               = 1
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// ReadWAL summarizes the log in dir, which no process may be writing. It ignores files whose names do not end
// in ".wal". It checks the names of all segments and the contents of the last two, which determine the
// result. It accepts any input, writes nothing, and uses a bounded amount of memory.
//
// An incomplete last record is ignored, because etcd cannot have acknowledged it. Any other damage is an error.
// This is stricter than etcd, whose repair also discards intact records after a sector of zeros. If those
// records were committed, a result without them would let an outdated database pass as complete.
//
// The text of an error is a complete clause that names the segment, but not dir.
func ReadWAL(dir fs.FS) (WAL, error) {
	segments, err := listSegments(dir)
	if err != nil {
		return WAL{}, err
	}
	segments = segments[max(0, len(segments)-segmentsToRead):]
	var r walReader
	r.Last = max(segments[0].index, 1) - 1
	r.LastUpdate = r.Last
	for i, s := range segments {
		if err := r.readSegment(dir, s.name, i == len(segments)-1); err != nil {
			return WAL{}, fmt.Errorf("cannot read segment %s of etcd's log: %w", s.name, err)
		}
	}
	r.Last = max(r.Last, r.snapshot)
	r.LastUpdate = max(r.LastUpdate, r.snapshot)
	return r.WAL, nil
}

type segment struct {
	name            string
	sequence, index uint64
}

// listSegments returns at least one segment, in the order of the log.
func listSegments(dir fs.FS) ([]segment, error) {
	files, err := fs.ReadDir(dir, ".")
	if err != nil {
		return nil, fmt.Errorf("cannot list etcd's log: %w", err)
	}
	var segments []segment
	for _, file := range files {
		s := segment{name: file.Name()}
		if !strings.HasSuffix(s.name, ".wal") {
			continue
		}
		_, _ = fmt.Sscanf(s.name, segmentName, &s.sequence, &s.index) // the comparison detects a failure
		if s.name != fmt.Sprintf(segmentName, s.sequence, s.index) {
			return nil, fmt.Errorf("%q is not the name of a segment of etcd's log", s.name)
		}
		if n := len(segments); n > 0 && s.sequence != segments[n-1].sequence+1 {
			return nil, fmt.Errorf("segment %s of etcd's log is not the successor of %s", s.name, segments[n-1].name)
		}
		segments = append(segments, s)
	}
	if len(segments) == 0 {
		return nil, errors.New("etcd's log has no segments")
	}
	return segments, nil
}

// walReader accumulates the records of consecutive segments.
type walReader struct {
	WAL
	snapshot    uint64 // highest index of a snapshot record
	crc         uint32 // CRC of the data of all records so far
	chained     bool   // crc is known
	hasMetadata bool   // the current segment has a metadata record
	buffer      bytes.Buffer
}

func (r *walReader) readSegment(dir fs.FS, name string, isLast bool) error {
	// Opening a FIFO would block.
	info, err := fs.Stat(dir, name)
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > maxSegmentSize {
		return fmt.Errorf("it is not a regular file of at most %d bytes", int64(maxSegmentSize))
	}
	file, err := dir.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	in := bufio.NewReaderSize(io.LimitReader(file, info.Size()), readAhead)
	r.hasMetadata = false
	end, err := r.readFrames(in, isLast)
	if err != nil {
		return err
	}
	if _, err := in.WriteTo(zeroChecker{}); err != nil {
		return fmt.Errorf("the records end at offset %d: %w", end, err)
	}
	if !r.hasMetadata {
		return errors.New("it has no metadata record")
	}
	return nil
}

// readFrames reads up to and including the first frame that is empty or torn, and returns its offset.
func (r *walReader) readFrames(in io.Reader, mayBeTorn bool) (int64, error) {
	var offset int64
	for {
		var header uint64
		err := binary.Read(in, binary.LittleEndian, &header)
		if err != nil && err != io.EOF && (err != io.ErrUnexpectedEOF || !mayBeTorn) {
			return 0, err
		}
		if header == 0 {
			return offset, nil
		}
		size := header & (1<<56 - 1)
		padding := (header >> 56 & 7) * (header >> 63)
		if size > maxRecordSize || (size+padding)%frameHeaderSize != 0 {
			return 0, fmt.Errorf("the record at offset %d has the impossible length %d+%d", offset, size, padding)
		}
		r.buffer.Reset()
		if _, err := r.buffer.ReadFrom(io.LimitReader(in, int64(size+padding))); err != nil {
			return 0, err
		}
		frame := r.buffer.Bytes()
		complete := len(frame) == int(size+padding)
		end := offset + frameHeaderSize + int64(len(frame))
		var record message
		if !complete || !record.decode(frame[:size]) || !r.extendCRC(&record) {
			if mayBeTorn && (!complete || endsWithZeroSector(frame, end)) && !startsWithRecord(frame) {
				return offset, nil
			}
			return 0, fmt.Errorf("the record at offset %d is incomplete or has a wrong checksum", offset)
		}
		if !r.apply(record.integers[recordFieldType], record.strings[recordFieldData]) {
			return 0, fmt.Errorf("the record at offset %d is malformed or contradicts an earlier one", offset)
		}
		offset = end
	}
}

// extendCRC reports whether a record continues the chain of CRCs.
func (r *walReader) extendCRC(record *message) bool {
	stored := uint32(record.integers[recordFieldCRC])
	if !r.chained && record.integers[recordFieldType] == checksumRecord {
		r.crc = stored
	}
	r.chained = true
	r.crc = crc32.Update(r.crc, castagnoli, record.strings[recordFieldData])
	return r.crc == stored
}

// apply adds a record to the summary, and reports whether it is valid.
func (r *walReader) apply(kind int64, data []byte) bool {
	var m message
	if !m.decode(data) {
		return false
	}
	switch kind {
	case metadataRecord:
		member, cluster := uint64(m.integers[metadataFieldMember]), uint64(m.integers[metadataFieldCluster])
		if member == 0 || r.Member != 0 && (r.Member != member || r.Cluster != cluster) {
			return false
		}
		r.Member = member
		r.Cluster = cluster
		r.hasMetadata = true
	case entryRecord:
		// An entry replaces all entries from its index onwards.
		r.Last = uint64(m.integers[entryFieldIndex])
		if m.integers[entryFieldType] != 0 || len(m.strings[entryFieldData]) > 0 {
			r.LastUpdate = r.Last
		} else {
			r.LastUpdate = min(r.LastUpdate, r.Last-1)
		}
		return r.Last > 0
	case hardStateRecord:
		r.Term = uint64(m.integers[hardStateFieldTerm])
		r.Commit = uint64(m.integers[hardStateFieldCommit])
	case snapshotRecord:
		r.snapshot = max(r.snapshot, uint64(m.integers[snapshotFieldIndex]))
	default:
		return kind == checksumRecord && len(data) == 0
	}
	return true
}

// endsWithZeroSector reports whether a frame that ends at the given offset has only zeros in its last sector,
// as it does after an interrupted write to preallocated space.
func endsWithZeroSector(frame []byte, end int64) bool {
	inSector := min(len(frame), int((end-1)%sectorSize)+1)
	return isZero(frame[len(frame)-inSector:])
}

// startsWithRecord reports whether all fields of a record precede the trailing zeros of a frame. Such a frame
// is not torn. Its length may be damaged, in which case it hides the frames that follow.
func startsWithRecord(frame []byte) bool {
	rest := bytes.TrimRight(frame, "\x00")
	for range recordFieldData {
		_, _, n := protowire.ConsumeField(rest)
		if n < 0 {
			return false
		}
		rest = rest[n:]
	}
	return true
}

func isZero(b []byte) bool { return bytes.Count(b, []byte{0}) == len(b) }

// zeroChecker is an io.Writer that accepts only zeros.
type zeroChecker struct{}

// Write implements io.Writer.
func (zeroChecker) Write(b []byte) (int, error) {
	if !isZero(b) {
		return 0, errors.New("more data follows")
	}
	return len(b), nil
}
