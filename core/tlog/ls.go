package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
)

// SegmentInfo describes one segment file.
type SegmentInfo struct {
	Name        string
	Number      uint64
	Kind        string        // "tlog", or "tlx" if the file is compressed
	Bytes       int64         // size of the file on disk
	Length      int64         // uncompressed size, in bytes
	First, Last core.Instance // range of accepted instances, or 0 if there are none
	Entries     int
	Batches     int
	Follows     uint64 // number of the previous segment, or 0 if none
	Replaces    uint64 // number of the segment that this one replaced, or 0 if none
	KnownSynced bool   // true if later data proves that the last entries were synced
	// Live is true if the segment is known to be part of the log. It is false for all segments if
	// the ID file is unreadable. Open removes the segments that are not part of the log.
	Live bool
	// Damage contains one description for each corrupt part of the segment.
	Damage []string

	torn string // describes the incomplete last batch, if there is one
}

// Ls describes the segments in dir, oldest first. It reads only the batch headers, so use Verify to
// check the record bodies. It does not lock or modify the log, and it omits any segment that a
// running node removes concurrently.
func Ls(d disk.Disk, dir string) ([]SegmentInfo, error) {
	in, err := newInspection(d, dir)
	if err != nil {
		return nil, err
	}
	var list []SegmentInfo
	for _, number := range in.numbers {
		s, err := in.segment(number, false)
		if errors.Is(err, disk.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, err
		}
		list = append(list, *s)
	}
	return list, nil
}

// inspection holds the list of segments in a log directory, which Ls and Verify read without
// locking it.
type inspection struct {
	d       disk.Disk
	dir     string
	id      *idFile // nil if the ID file is missing or unreadable
	numbers []uint64
	chain   []uint64 // numbers of the segments known to be in the log, newest first
}

func newInspection(d disk.Disk, dir string) (*inspection, error) {
	in := &inspection{d: d, dir: dir}
	names, err := d.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if n, _, ok := segmentNumber(name); ok && !slices.Contains(in.numbers, n) {
			in.numbers = append(in.numbers, n)
		}
	}
	slices.Sort(in.numbers)
	if in.id, _, err = readID(d, dir); err != nil {
		in.id = nil // Verify reports this error separately
		return in, nil
	}
	m, err := readManifest(d, dir, in.id.incarnation)
	if err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	oldest := uint64(1)
	if m != nil {
		oldest = max(oldest, m.oldest)
	}
	for n := in.id.newest; n >= oldest; {
		in.chain = append(in.chain, n)
		head := headerOf(d, dir, n)
		if head == nil {
			break
		}
		if n == in.id.newest {
			oldest = max(oldest, head.oldest)
		}
		n = head.prev
	}
	return in, nil
}

// headerOf returns the header of a segment, or nil if it cannot be read.
func headerOf(d disk.Disk, dir string, number uint64) *segmentHeader {
	f, err := openSegmentFile(d, dir, number)
	if err != nil {
		return nil
	}
	defer closeQuietly(f)
	head, err := readSegmentHeader(f)
	if err != nil {
		return nil
	}
	return &head.segmentHeader
}

// segment describes one segment, and also verifies its record bodies if bodies is true. Corruption
// is reported in SegmentInfo.Damage. An error means that the disk failed or the file no longer
// exists.
func (in *inspection) segment(number uint64, bodies bool) (*SegmentInfo, error) {
	s := &SegmentInfo{Name: segmentName(number), Number: number, Kind: "tlog", Live: slices.Contains(in.chain, number)}
	f, err := openSegmentFile(in.d, in.dir, number)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrNewer) {
		s.Name = compressedName(number)
		s.Kind = "tlx"
		s.Damage = append(s.Damage, err.Error())
		return s, nil
	}
	if err != nil {
		return nil, err
	}
	defer closeQuietly(f)
	return s, s.describe(f, in.successor(number), in.id, bodies)
}

// describe fills in s from the contents of f. next is the header of the following segment, or nil
// if there is none. id is nil if the ID file is unreadable.
func (s *SegmentInfo) describe(f *segmentFile, next *segmentHeader, id *idFile, bodies bool) error {
	s.Name = f.name
	s.Bytes = f.bytes
	if f.tlx {
		s.Kind = "tlx"
	}
	pg, err := newPager(f, new(window))
	if err != nil {
		return err
	}
	s.Length = pg.size
	head, err := readSegmentHeader(f)
	if errors.Is(err, errSegment) || errors.Is(err, errNewerSegment) {
		s.Damage = append(s.Damage, fmt.Sprintf("both copies of the header are unreadable: %v", err))
		return nil
	}
	if err != nil {
		return err
	}
	s.Follows = head.prev
	s.Replaces = head.replaced
	s.Damage = append(s.Damage, head.damage...)
	l := &lister{info: s}
	// A running node may have compressed the segment since the ID file was read.
	head.margin = id.hasMargin(head.number) && !f.tlx
	if err := walkSegment(pg, head, next, l, bodies); errors.Is(err, errTruncated) {
		l.damage("%v", err)
		s.torn = ""
	} else if err != nil {
		return err
	}
	if next != nil && l.last == next.prevLast && !slices.Equal(l.table, next.prevTable) {
		l.damage("the record table in the header of %s does not match batch %d", segmentName(next.number), l.last)
	}
	s.KnownSynced = l.empty || next != nil || head.lastCarried >= l.last
	if c, ok := f.segmentReader.(*compressedReader); ok {
		s.Damage = append(s.Damage, c.damage...)
	}
	return nil
}

// successor returns the header of the segment that follows the given one, or nil if no such header
// is readable. If there are several candidates because one replaced another, it picks the one that
// is part of the log.
func (in *inspection) successor(number uint64) *segmentHeader {
	if k := slices.Index(in.chain, number); k > 0 {
		return headerOf(in.d, in.dir, in.chain[k-1])
	}
	return successorOf(in.d, in.dir, number)
}

// lister is a visitor that accumulates the statistics and damage of a segment in a SegmentInfo.
type lister struct {
	info  *SegmentInfo
	empty bool   // true if the last batch has no records
	last  uint64 // number of the last batch
	table []tableEntry
}

// onBatch implements visitor.
func (l *lister) onBatch(_ *scanner, f region, bad []int, padding bool) error {
	s := l.info
	s.Batches++
	for i := range f.head.table {
		if e := &f.head.table[i]; e.kind == core.RecordAccepted {
			s.Entries++
			s.Last = max(s.Last, e.instance)
			if s.First == 0 || e.instance < s.First {
				s.First = e.instance
			}
		}
	}
	for _, i := range bad {
		l.damage("batch %d at offset %d: %v", f.head.number, f.off, &f.head.table[i])
	}
	if padding {
		l.damage("batch %d at offset %d: the padding is corrupt", f.head.number, f.off)
	}
	l.empty = len(f.head.table) == 0
	l.last = f.head.number
	l.table = f.head.table
	return nil
}

func (l *lister) damage(format string, args ...any) {
	l.info.Damage = append(l.info.Damage, fmt.Sprintf(format, args...))
}

// onUnreadable implements visitor.
func (l *lister) onUnreadable(number uint64, table []tableEntry) error {
	l.damage("batch %d is unreadable, but the next header identifies its %d records", number, len(table))
	return nil
}

// onLost implements visitor.
func (l *lister) onLost(number uint64) error {
	l.damage("batch %d is unreadable and its contents are unknown", number)
	return nil
}

// onTorn implements visitor. A torn batch was never acknowledged or is still being written, so it
// is not reported as damage.
func (l *lister) onTorn(number uint64, off int64) error {
	l.info.torn = fmt.Sprintf("batch %d at offset %d", number, off)
	return nil
}
