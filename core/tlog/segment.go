package tlog

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/le"
)

// A segment is a file named NNN.tlog that contains two copies of its header followed by batches.
// Each copy and the first batch start on a page boundary. The header has this layout:
//
//	offset  size  field
//	     0     8  magic "ARKTLOG\n"
//	     8     4  format version, 2 or 3
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	    20     1  copy number, 1 or 2
//	    21     8  segment number, as in the file name
//	    29     8  random salt that seeds the CRCs of the batches
//	    37    16  incarnation of the log directory
//	    53     8  number of the previous segment, or 0 if there is none or a
//	              snapshot replaced all earlier segments
//	    61     8  number of the last batch in the previous segment, which was
//	              synced before this segment was created
//	    69     8  number of the segment that this one replaces (after Open or a
//	              snapshot), or 0 after a roll
//	    77     8  a, the number of the first batch
//	    85     8  b, the number of the last batch copied into this segment, or a-1
//	              if none. Batches a..b were synced before the segment became live.
//	    93     8  base instance: lower entries in this and earlier segments are obsolete
//	   101    12  promised ballot
//	   113     8  commit index
//	   121     8  longest lease that may be in use, in nanoseconds
//	   129     8  initial voters known to have adopted the genesis (core.SeatSet)
//	   137     4  CRC of the header of batch a-1
//	   141     4  length of the genesis, or 0 if there is none yet
//	   145     …  genesis, encoded by core.EncodeGenesis
//	     …     …  cluster ID and node name, each a u16 length and bytes
//	     …     1  m, the number of records in batch a-1
//	     …  29·m  record table of batch a-1
//	     …     8  oldest live segment when this segment was created. Older
//	              segments have been or may be removed.
//	     …    25  summary of the previous segment: lowest instance, highest instance
//	              and number of accepted entries (u64 each, all 0 if it has no
//	              entries), then 1 if it contains notices and 0 otherwise
//	     …     …  newest setting, a u16 length and bytes, empty if there is none
//	              Version 3, written only if promises were forgotten, adds:
//	     …    12  highest unusable member ID (u32) and the instance of the notice (u64)
//	     H     …  zero padding to a multiple of 4096
//
// The header is stored twice because no batch in the segment can be verified without the salt.
const (
	segmentMagic   = "ARKTLOG\n"
	segmentVersion = 3
	forgottenLen   = 12
	maxNumber      = 1 << 62 // highest segment or batch number, low enough to rule out overflow
	segmentFixed   = 145
	maxName        = 1024 // maximum length of a cluster ID or node name, in bytes
	maxSegmentHead = segmentFixed + core.MaxGenesisBytes + 2*(2+maxName) + 1 + maxRecords*tableEntryLen +
		8 + summaryLen + 2 + core.MaxSettingBytes + forgottenLen
)

// segmentHeader is the decoded header of a segment file.
type segmentHeader struct {
	number      uint64
	salt        uint64
	incarnation core.Incarnation
	prev        uint64 // number of the previous segment, or 0 if none
	prevLast    uint64 // number of the last batch in the previous segment
	replaced    uint64 // number of the segment that this one replaces, or 0 if none
	firstBatch  uint64 // number of the first batch
	// lastCarried is the number of the last batch copied from the replaced segment, or firstBatch-1
	// if no batches were copied.
	lastCarried uint64
	base        core.Instance
	state       core.HardState
	adopted     core.SeatSet
	prevCRC     uint32
	genesis     []byte
	cluster     string
	node        string
	prevTable   []tableEntry
	oldest      uint64
	prevSummary summary // summary of the previous segment
	setting     []byte

	forgotten forgotten // record of lost promises, added in format version 3
}

// forgotten records that the node has lost promises because its disk was rolled back. It combines
// all core.RecordForgotten records in the log. Later segment headers store a copy.
type forgotten struct {
	present   bool
	maxVoidID core.MemberID // highest member ID under which the node may no longer vote
	lostAbove core.Instance
}

func (f *forgotten) merge(g forgotten) {
	*f = forgotten{f.present || g.present, max(f.maxVoidID, g.maxVoidID), max(f.lostAbove, g.lostAbove)}
}

// summary describes the instances in a segment, so that Open can decide to skip the segment without
// reading it.
type summary struct {
	// min and max are the lowest and highest instance in the segment, including unreadable entries.
	// max is 0 if the segment has no entries.
	min, max core.Instance
	entries  uint64
	// notices is true if the segment contains a record of data loss or repair. Open never skips
	// such a segment.
	notices bool
}

const summaryLen = 25

func (c *summary) include(i core.Instance) {
	if c.max == 0 || i < c.min {
		c.min = i
	}
	c.max = max(c.max, i)
}

// addRecord updates the summary with one record of the segment.
func (c *summary) addRecord(e *tableEntry) {
	switch e.kind {
	case core.RecordAccepted:
		c.include(e.instance)
		c.entries++
	case recordUnknown:
		c.include(e.instance)
	default: // other record kinds do not affect the instance range
	}
	c.notices = c.notices || isNotice(e.kind)
}

func (c *summary) encode(dst []byte) []byte {
	dst = endian.AppendUint64(endian.AppendUint64(dst, uint64(c.min)), uint64(c.max))
	dst = endian.AppendUint64(dst, c.entries)
	if c.notices {
		return append(dst, 1)
	}
	return append(dst, 0)
}

func (f *decoder) summary() summary {
	return summary{min: core.Instance(f.U64()), max: core.Instance(f.U64()), entries: f.U64(), notices: f.U8() != 0}
}

// size returns the combined size of both copies of the header, including padding.
func (h *segmentHeader) size() int64 {
	names := 2 + len(h.cluster) + 2 + len(h.node)
	n := segmentFixed + len(h.genesis) + names + 1 + len(h.prevTable)*tableEntryLen + 8 + summaryLen + 2 + len(h.setting)
	if h.forgotten.present {
		n += forgottenLen
	}
	return 2 * padded(int64(n))
}

// encode returns both copies of the header, each padded to a page boundary.
func (h *segmentHeader) encode() []byte {
	format := segmentFormat
	if !h.forgotten.present {
		format.version = 2
	}
	b := append(format.begin(), 1)
	for _, x := range []uint64{h.number, h.salt} {
		b = endian.AppendUint64(b, x)
	}
	b = append(b, h.incarnation[:]...)
	for _, x := range []uint64{h.prev, h.prevLast, h.replaced, h.firstBatch, h.lastCarried, uint64(h.base)} {
		b = endian.AppendUint64(b, x)
	}
	b = appendHardState(b, h.state)
	b = endian.AppendUint64(b, uint64(h.adopted))
	b = endian.AppendUint32(b, h.prevCRC)
	b = append(endian.AppendUint32(b, uint32(len(h.genesis))), h.genesis...)
	b = le.AppendText(le.AppendText(b, h.cluster), h.node)
	b = append(b, byte(len(h.prevTable)))
	b = appendTable(b, h.prevTable)
	b = h.prevSummary.encode(endian.AppendUint64(b, h.oldest))
	b = le.AppendText(b, string(h.setting))
	if f := h.forgotten; f.present {
		b = endian.AppendUint64(endian.AppendUint32(b, uint32(f.maxVoidID)), uint64(f.lostAbove))
	}
	return segmentFormat.withSecondCopy(segmentFormat.end(b))
}

var errSegment = errors.New("invalid segment header")

// errNewerSegment indicates that a header has a newer format version than this binary supports.
var errNewerSegment = errors.New("the header has a newer format")

var segmentFormat = headerFormat{magic: segmentMagic, oldest: 2, version: segmentVersion,
	minLen: segmentFixed, maxLen: maxSegmentHead, errInvalid: errSegment}

// decodeSegmentHeader decodes the header at the start of b and returns it with its padded size. The
// parameter which selects the expected copy of the header, 1 or 2.
func decodeSegmentHeader(b []byte, which byte) (h *segmentHeader, size int64, err error) {
	f, length, version, err := segmentFormat.open(b)
	if err == nil {
		err = f.copyNumber(which)
	}
	if err != nil {
		return nil, 0, err
	}
	h = &segmentHeader{number: f.U64(), salt: f.U64(), incarnation: f.incarnation(), prev: f.U64(),
		prevLast: f.U64(), replaced: f.U64(), firstBatch: f.U64(), lastCarried: f.U64(), base: core.Instance(f.U64()),
		state: f.hardState(), adopted: core.SeatSet(f.U64()), prevCRC: f.U32()}
	h.genesis = append([]byte(nil), f.Take(int(f.U32()))...)
	h.cluster = f.Text()
	h.node = f.Text()
	h.prevTable = f.table(int(f.U8()))
	h.oldest = f.U64()
	h.prevSummary = f.summary()
	h.setting = append([]byte(nil), f.Take(int(f.U16()))...)
	if version > 2 {
		h.forgotten = forgotten{true, core.MemberID(f.U32()), core.Instance(f.U64())}
	}
	size = padded(int64(length))
	if !f.Done() || int64(len(b)) < size || !allZero(b[length:size]) {
		return nil, 0, fmt.Errorf("%w: malformed fields or padding", errSegment)
	}
	return h, size, h.check()
}

func (h *segmentHeader) check() error {
	if h.number == 0 || h.number > maxNumber || h.firstBatch == 0 || h.lastCarried > maxNumber || h.lastCarried+1 < h.firstBatch || h.prev >= h.number || h.replaced >= h.number {
		return fmt.Errorf("%w: inconsistent numbers: segment %d, previous segment %d, replaced segment %d, batches %d to %d", errSegment,
			h.number, h.prev, h.replaced, h.firstBatch, h.lastCarried)
	}
	if !validState(h.state) || len(h.prevTable) > maxRecords || h.base > maxInstance+1 ||
		len(h.setting) > core.MaxSettingBytes || h.forgotten.lostAbove > maxInstance {
		return fmt.Errorf("%w: a state field is out of range", errSegment)
	}
	if h.oldest > h.number || h.prevSummary.min > h.prevSummary.max || h.prevSummary.max > maxInstance {
		return fmt.Errorf("%w: field out of range: oldest segment %d, previous segment's instances %d to %d", errSegment, h.oldest, h.prevSummary.min, h.prevSummary.max)
	}
	return checkTable(h.prevTable)
}

// parsedHeader is a segment header together with information gathered while reading it from the
// file.
type parsedHeader struct {
	segmentHeader
	batchesOffset int64    // offset of the first batch
	damage        []string // describes the corrupt copy of the header, if any
	// margin makes walk check that the segment is not truncated. The caller sets it from the ID file.
	margin bool
}

// readSegmentHeader reads a segment's header from whichever copy is intact. It returns an error
// that wraps errSegment if both copies are corrupt, an error that wraps errNewerSegment if the
// format is too new, or an I/O error.
func readSegmentHeader(f segmentReader) (*parsedHeader, error) {
	return readSegmentHeaderInto(make([]byte, 2*pageBytes), f)
}

// readSegmentHeaderInto is like readSegmentHeader but uses front, which must hold two pages, as its
// read buffer.
func readSegmentHeaderInto(front []byte, f segmentReader) (*parsedHeader, error) {
	const window = 2 * (maxSegmentHead + pageBytes) / pageBytes * pageBytes
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	// Fast path: both copies are intact and each fits in one page.
	if b, err := readPrefix(f, front[:min(2*pageBytes, size)]); err == nil {
		if found, err := findSegmentHeader(b); err == nil && len(found.damage) == 0 {
			return found, nil
		}
	}
	b, err := readPrefix(f, make([]byte, min(window, size)))
	if err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	found, notFound := findSegmentHeader(b)
	if notFound != nil {
		return nil, cmp.Or(err, notFound)
	}
	return found, nil
}

// readPrefix reads the start of a file into b and returns the part of b that was filled. If the
// read fails with disk.ErrIO, it retries page by page and returns the readable pages along with the
// error. The caller can then use whichever copy of the header survived. The copies are equivalent,
// because they were written and synced together.
func readPrefix(f segmentReader, b []byte) ([]byte, error) {
	got, err := f.ReadAt(b, 0)
	if errors.Is(err, disk.ErrIO) {
		clear(b)
		for off := 0; off < len(b); off += pageBytes {
			if _, err2 := f.ReadAt(b[off:min(off+pageBytes, len(b))], int64(off)); err2 != nil && !errors.Is(err2, io.EOF) {
				err = err2
			}
		}
		return b, err
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return b[:got], err
}

// findSegmentHeader decodes the first intact copy of the header in b, which holds the start of a
// segment file.
func findSegmentHeader(b []byte) (*parsedHeader, error) {
	one, size, err1 := decodeSegmentHeader(b, 1)
	if err1 == nil {
		found := &parsedHeader{segmentHeader: *one, batchesOffset: 2 * size}
		if segmentFormat.isSecondCopy(b[:size], b[size:]) {
			return found, nil
		}
		if _, _, err2 := decodeSegmentHeader(b[size:], 2); err2 != nil {
			found.damage = append(found.damage, fmt.Sprintf("second copy of the header: %v", err2))
		}
		return found, nil
	}
	for at := int64(pageBytes); at+pageBytes <= int64(len(b)); at += pageBytes {
		if two, size, err := decodeSegmentHeader(b[at:], 2); err == nil && size == at {
			return &parsedHeader{segmentHeader: *two, batchesOffset: 2 * size,
				damage: []string{fmt.Sprintf("first copy of the header: %v", err1)}}, nil
		}
	}
	return nil, err1
}

// segmentName returns the file name of a segment, for example "001.tlog".
func segmentName(number uint64) string { return fmt.Sprintf("%03d.tlog", number) }

// compressedName returns the file name of a compressed segment, for example "001.tlx".
func compressedName(number uint64) string { return fmt.Sprintf("%03d.tlx", number) }

// segmentNumber parses a segment file name. It returns the segment number and whether the file is
// compressed. ok is false if name is not a segment file name.
func segmentNumber(name string) (number uint64, tlx, ok bool) {
	digits, tlx := strings.CutSuffix(name, ".tlx")
	if !tlx {
		digits, ok = strings.CutSuffix(name, ".tlog")
		if !ok {
			return 0, false, false
		}
	}
	number, err := strconv.ParseUint(digits, 10, 63)
	if err != nil || tlx && compressedName(number) != name || !tlx && segmentName(number) != name {
		return 0, false, false
	}
	return number, tlx, true
}
