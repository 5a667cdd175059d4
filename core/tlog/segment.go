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
)

// A segment is a file NNN.tlog: its header twice, then batches. The second copy
// begins at the page behind the first, and the batches at the page behind the
// second. A copy of the header is
//
//	offset  size  field
//	     0     8  magic "ARKTLOG\n"
//	     8     4  version of the format, 1 to 3
//	    12     4  CRC32C of bytes 16..H-1
//	    16     4  H, the length of this copy
//	    20     1  which copy: 1 or 2
//	    21     8  number of the segment, as in its name
//	    29     8  salt, random: it enters the CRCs of the batches
//	    37    16  incarnation of the log directory
//	    53     8  segment that this one follows; 0: none, or what was before
//	              doesn't count any more (a snapshot took its place)
//	    61     8  number of the last batch there: it was synced before this
//	              segment began
//	    69     8  segment that this one replaces (an open, a snapshot); 0: none
//	              (a roll)
//	    77     8  a, number of the first batch here
//	    85     8  b, number of the last batch that was written here anew; they
//	              were synced before this segment counted; a-1: none
//	    93     8  base instance: entries below it are void, here and before
//	   101    12  promised ballot
//	   113     8  commit index
//	   121     8  longest lease ever granted, nanoseconds
//	   129     8  first voters known to have adopted the genesis, a set of seats
//	   137     4  chain: CRC of the header of the batch before a
//	   141     4  length of the genesis; 0: the directory is blank
//	   145     …  genesis, as core.EncodeGenesis writes it
//	     …     …  cluster id, node name: each u16 length and bytes
//	     …     1  m, number of records of the batch before a
//	     …  29·m  its record table
//	              version 2 goes on, version 1 ends here:
//	     …     8  the segment that counts as the oldest since this one began: what
//	              is older was removed, or may be
//	     …    25  what the segment that this one follows holds: its lowest and its
//	              highest instance and how many accepted entries (u64 each; zeros:
//	              none), and 1 if notices of damage are among its records
//	     …     …  newest setting: u16 length and bytes; empty: none yet
//	              version 3 goes on, and is written only where promises are forgotten:
//	     …    12  the highest member id that is void, u32, and the instance of the notice
//	     H     …  zeros up to a multiple of 4096
//
// There are two copies because nothing of a segment can be checked without its
// salt.
const (
	segmentMagic   = "ARKTLOG\n"
	segmentVersion = 3
	forgottenLen   = 12
	forgottenSince = 3       // the core.Version whose builds read version 3
	maxNumber      = 1 << 62 // of a segment or a batch: far from overflow
	segmentFixed   = 145
	maxName        = 1024 // bytes of a cluster id or a node name
	maxSegmentHead = segmentFixed + core.MaxGenesisBytes + 2*(2+maxName) + 1 + maxRecords*tableEntryLen +
		8 + summaryLen + 2 + core.MaxSettingBytes + forgottenLen
)

// segmentHeader is what both copies say.
type segmentHeader struct {
	number      uint64
	salt        uint64
	incarnation core.Incarnation
	prev        uint64 // followed segment; 0: none
	prevLast    uint64 // its last batch
	replaced    uint64 // 0: none
	firstBatch  uint64 // number of the first batch
	lastCarried uint64 // the last batch carried from the replaced segment; firstBatch-1: none
	base        core.Instance
	state       core.HardState
	adopted     core.SeatSet
	prevCRC     uint32
	genesis     []byte
	cluster     string
	node        string
	prevTable   []tableEntry

	// hasSummary says that the header has the following fields, which version 2 added.
	hasSummary  bool
	oldest      uint64
	prevSummary summary // of the segment that this one follows
	setting     []byte

	forgotten forgotten // what version 3 added
}

// forgotten sums up all notices of forgotten promises. Later segment headers repeat it.
type forgotten struct {
	present   bool
	maxVoidID core.MemberID // member ids through this one are void
	lostAbove core.Instance
}

func (f *forgotten) merge(g forgotten) {
	*f = forgotten{f.present || g.present, max(f.maxVoidID, g.maxVoidID), max(f.lostAbove, g.lostAbove)}
}

// summary says which instances a segment holds, so that a start can skip it.
type summary struct {
	min, max core.Instance // of the accepted entries, and of those that are gone; max 0: none
	entries  uint64
	notices  bool // a record tells of damage, so the segment is read whole at every start
}

const summaryLen = 25

func (c *summary) include(i core.Instance) {
	if c.max == 0 || i < c.min {
		c.min = i
	}
	c.max = max(c.max, i)
}

// addRecord counts a record that is written or was read.
func (c *summary) addRecord(e *tableEntry) {
	switch e.kind {
	case core.RecordAccepted:
		c.include(e.instance)
		c.entries++
	case recordUnknown:
		c.include(e.instance)
	default: // the headers repeat it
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

func (f *decoder) content() summary {
	return summary{min: core.Instance(f.U64()), max: core.Instance(f.U64()), entries: f.U64(), notices: f.U8() != 0}
}

// size returns the length of both copies.
func (h *segmentHeader) size() int64 {
	names := 2 + len(h.cluster) + 2 + len(h.node)
	n := segmentFixed + len(h.genesis) + names + 1 + len(h.prevTable)*tableEntryLen + 8 + summaryLen + 2 + len(h.setting)
	if h.forgotten.present {
		n += forgottenLen
	}
	return 2 * padded(int64(n))
}

// encode returns both copies, padded.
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
	b = appendStr(appendStr(b, h.cluster), h.node)
	b = append(b, byte(len(h.prevTable)))
	b = appendTable(b, h.prevTable)
	b = h.prevSummary.encode(endian.AppendUint64(b, h.oldest))
	b = appendStr(b, string(h.setting))
	if f := h.forgotten; f.present {
		b = endian.AppendUint64(endian.AppendUint32(b, uint32(f.maxVoidID)), uint64(f.lostAbove))
	}
	return segmentFormat.withSecondCopy(segmentFormat.end(b))
}

var errSegment = errors.New("no segment header")

// errNewerSegment marks a copy that says it is of a newer format.
var errNewerSegment = errors.New("segment header of a newer format")

var segmentFormat = headerFormat{magic: segmentMagic, version: segmentVersion, minLen: segmentFixed, maxLen: maxSegmentHead, errInvalid: errSegment}

// decodeSegmentHeader reads one copy; size is its padded length.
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
	h.cluster, h.node = f.Text(), f.Text()
	h.prevTable = f.table(int(f.U8()))
	if version > 1 {
		h.hasSummary, h.oldest, h.prevSummary = true, f.U64(), f.content()
		h.setting = append([]byte(nil), f.Take(int(f.U16()))...)
	}
	if version > 2 {
		h.forgotten = forgotten{true, core.MemberID(f.U32()), core.Instance(f.U64())}
	}
	size = padded(int64(length))
	if !f.Done() || int64(len(b)) < size || !allZero(b[length:size]) {
		return nil, 0, fmt.Errorf("%w: fields", errSegment)
	}
	return h, size, h.check()
}

func (h *segmentHeader) check() error {
	if h.number == 0 || h.number > maxNumber || h.firstBatch == 0 || h.lastCarried > maxNumber || h.lastCarried+1 < h.firstBatch || h.prev >= h.number || h.replaced >= h.number {
		return fmt.Errorf("%w: segment %d follows %d, replaces %d, batches %d to %d", errSegment,
			h.number, h.prev, h.replaced, h.firstBatch, h.lastCarried)
	}
	if !saneState(h.state) || len(h.prevTable) > maxRecords || h.base > maxInstance+1 ||
		len(h.setting) > core.MaxSettingBytes || h.forgotten.lostAbove > maxInstance {
		return fmt.Errorf("%w: state", errSegment)
	}
	if h.oldest > h.number || h.prevSummary.min > h.prevSummary.max || h.prevSummary.max > maxInstance {
		return fmt.Errorf("%w: oldest segment %d, instances %d to %d before", errSegment, h.oldest, h.prevSummary.min, h.prevSummary.max)
	}
	return checkTable(h.prevTable)
}

// parsedHeader is a segment's header as it was read from the file.
type parsedHeader struct {
	segmentHeader
	batchesOffset int64    // offset of the first batch
	damage        []string // what is wrong with one of the copies
}

// readSegmentHeader returns what the intact copies say. An error wraps
// errSegment when no copy is readable, errNewerSegment for a newer format, or
// is the disk's.
func readSegmentHeader(f segmentReader) (*parsedHeader, error) {
	return readSegmentHeaderInto(make([]byte, 2*pageBytes), f)
}

// readSegmentHeaderInto is readSegmentHeader with two pages of memory to read into.
func readSegmentHeaderInto(front []byte, f segmentReader) (*parsedHeader, error) {
	const window = 2 * (maxSegmentHead + pageBytes) / pageBytes * pageBytes
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	// Nearly always both copies are intact, a page each.
	if b, err := readFront(f, front[:min(2*pageBytes, size)]); err == nil {
		if found, err := findSegmentHeader(b); err == nil && len(found.damage) == 0 {
			return found, nil
		}
	}
	b, err := readFront(f, make([]byte, min(window, size)))
	if err != nil && !errors.Is(err, disk.ErrIO) {
		return nil, err
	}
	found, notFound := findSegmentHeader(b)
	if notFound != nil {
		return nil, cmp.Or(err, notFound)
	}
	return found, nil
}

// readFront fills b with the first bytes of a file, and cuts it if there are fewer. With
// disk.ErrIO it returns what the drive can read of them, a page at a time: what stands there
// twice was written and synced as one, so the copy that is left says all that the other did.
func readFront(f segmentReader, b []byte) ([]byte, error) {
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

// findSegmentHeader looks for the copies in the first bytes of a file.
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

// segmentName returns the name of a segment's file: 001.tlog.
func segmentName(number uint64) string { return fmt.Sprintf("%03d.tlog", number) }

// compressedName returns the name of a compressed segment's file: 001.tlx.
func compressedName(number uint64) string { return fmt.Sprintf("%03d.tlx", number) }

// segmentNumber returns the number in the name of a segment's file, and whether it
// is a compressed one; ok is false for other names.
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
