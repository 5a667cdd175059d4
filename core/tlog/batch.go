package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// A batch is the unit of data written by one sync. It starts at a multiple of 4096 bytes and has
// this layout:
//
//	offset  size  field
//	     0     4  magic "BTCH"
//	     4     4  CRC32C of bytes 8..H-1, seeded with the segment's salt
//	     8     4  H, the length of this header: 78 + 29·(n+m)
//	    12     8  segment number
//	    20     8  offset of this batch in the segment
//	    28     8  batch number, consecutive across segments
//	    36     4  CRC of the previous batch's header
//	    40    12  promised ballot: round u64, member u32
//	    52     8  commit index, covering only entries in this or earlier batches
//	    60     8  longest lease that may be in use, in nanoseconds
//	    68     8  total length of the record bodies
//	    76     1  n, the number of records, at most 128
//	    77     1  m, the number of records in the previous batch
//	    78  29·n  record table
//	     …  29·m  copy of the previous batch's record table, which identifies
//	              its records if that batch becomes unreadable
//	     H     …  the n record bodies, concatenated
//	     …     …  zero padding to a multiple of 4096
//
// Each entry of a record table has this layout:
//
//	 0     1  kind: 1 accepted, 2 genesis, 3 adopted, 4 setting, 128 unknown,
//	          129 other notice (the actual kind is 129 + the ballot's member)
//	 1     8  instance
//	 9    12  ballot: round u64, member u32
//	21     4  length of the body
//	25     4  CRC32C of the body, seeded with the segment's salt
//
// Records of kind 128 and above are notices, which have no body and describe data loss. Open copies
// them from the segment that it replaces. The kinds are:
//
//	128  The entry with this instance and ballot is unreadable.
//	129  Any entry above the instance may be lost, and promises may be forgotten.
//	     This kind is no longer written on its own, but kinds 130 to 132 are stored as 129.
//	130  Promises were forgotten (core.RecordForgotten). The ballot's round is the
//	     highest member ID that the node may no longer use.
//	131  All entries above the instance were restored (core.RecordHealed). The
//	     ballot's round is the hash of the damage known at the time (see addDamage).
//	132  A batch was lost, and it may have contained any entry above the instance.
//	     If the ballot's round is not zero, it is the highest such instance.
//
// A batch that has no records and does not change the hard state is a sync marker. It proves that
// the previous batch was synced.
const (
	batchMagic     = "BTCH"
	batchFixed     = 78
	tableEntryLen  = 29
	maxRecords     = 128
	maxBatchHeader = batchFixed + 2*maxRecords*tableEntryLen
)

// These record kinds describe data loss: an unreadable entry, a lost batch as recorded by older
// versions, and a lost batch. The other kinds are defined in package core.
const (
	recordUnknown    core.RecordKind = 128
	recordLegacyLost core.RecordKind = 129
	recordLostBatch  core.RecordKind = 132
)

// isNotice reports whether records of this kind describe data loss or its repair.
func isNotice(kind core.RecordKind) bool { return kind >= recordUnknown }

// hasDamageNotice reports whether table contains a record that marks an entry as unreadable or a
// batch as lost.
func hasDamageNotice(table []tableEntry) bool {
	return slices.ContainsFunc(table, func(e tableEntry) bool {
		return e.kind == recordUnknown || e.kind == recordLegacyLost || e.kind == recordLostBatch
	})
}

// storedForm returns the on-disk encoding of the record's kind and ballot. All kinds from 129 up
// are stored as 129, and the member of the ballot holds the difference.
func (e *tableEntry) storedForm() (core.RecordKind, core.Ballot) {
	if e.kind <= recordLegacyLost {
		return e.kind, e.ballot
	}
	round := e.ballot.Round
	if e.kind == core.RecordForgotten {
		round = uint64(e.ballot.Member)
	}
	return recordLegacyLost, core.Ballot{Round: round, Member: core.MemberID(e.kind - recordLegacyLost)}
}

// fromStoredForm is the inverse of storedForm.
func (e *tableEntry) fromStoredForm() {
	if e.kind == recordLegacyLost && e.ballot.Member <= core.MemberID(recordLostBatch-recordLegacyLost) {
		e.kind = recordLegacyLost + core.RecordKind(e.ballot.Member)
		e.ballot.Member = 0
	}
	if e.kind == core.RecordForgotten {
		e.ballot = core.Ballot{Member: core.MemberID(e.ballot.Round)}
	}
}

// maxInstance is the highest instance that a record may have.
const maxInstance = core.MaxInstance

// tableEntry describes one record in a batch header.
type tableEntry struct {
	kind     core.RecordKind
	instance core.Instance
	ballot   core.Ballot
	length   uint32
	crc      uint32
}

// batchHeader is the header of one batch. The crc and length fields are set when the header is
// encoded or decoded.
type batchHeader struct {
	segment   uint64
	offset    int64
	number    uint64
	prevCRC   uint32
	state     core.HardState
	bodyBytes int64
	table     []tableEntry
	prevTable []tableEntry

	crc    uint32
	length int64 // encoded length of the header, in bytes
}

// size returns the size of the batch on disk, including padding.
func (h *batchHeader) size() int64 { return padded(h.length + h.bodyBytes) }

// maxSize returns an upper bound on the size of the batch on disk. Unlike size, it may be called
// before the header is encoded.
func (h *batchHeader) maxSize() int64 {
	return padded(batchFixed + int64(len(h.table)+len(h.prevTable))*tableEntryLen + h.bodyBytes)
}

// encode appends the encoded header to dst. The caller appends the record bodies and the padding.
func (h *batchHeader) encode(dst []byte, salt uint64) []byte {
	if len(h.table) > maxRecords || len(h.prevTable) > maxRecords {
		assertf("too many records: %d in this batch, %d in the previous batch", len(h.table), len(h.prevTable))
	}
	start := len(dst)
	h.length = int64(batchFixed + (len(h.table)+len(h.prevTable))*tableEntryLen)
	dst = append(dst, batchMagic...)
	dst = endian.AppendUint32(dst, 0)
	dst = endian.AppendUint32(dst, uint32(h.length))
	dst = endian.AppendUint64(dst, h.segment)
	dst = endian.AppendUint64(dst, uint64(h.offset))
	dst = endian.AppendUint64(dst, h.number)
	dst = endian.AppendUint32(dst, h.prevCRC)
	dst = appendHardState(dst, h.state)
	dst = endian.AppendUint64(dst, uint64(h.bodyBytes))
	dst = append(dst, byte(len(h.table)), byte(len(h.prevTable)))
	dst = appendTable(dst, h.table)
	dst = appendTable(dst, h.prevTable)
	h.crc = crcOf(saltCRC(salt), dst[start+8:])
	endian.PutUint32(dst[start+4:], h.crc)
	return dst
}

func appendTable(dst []byte, table []tableEntry) []byte {
	for i := range table {
		e := &table[i]
		kind, ballot := e.storedForm()
		dst = append(dst, byte(kind))
		dst = endian.AppendUint64(dst, uint64(e.instance))
		dst = appendBallot(dst, ballot)
		dst = endian.AppendUint32(dst, e.length)
		dst = endian.AppendUint32(dst, e.crc)
	}
	return dst
}

var errBatch = errors.New("invalid batch header")

// decodeBatchHeader decodes and validates the batch header at the start of b, which was read from
// the given segment and offset.
func decodeBatchHeader(b []byte, salt, segment uint64, offset int64) (*batchHeader, error) {
	f := newDecoder(b)
	magic := f.Take(4)
	crc := f.U32()
	length := int64(f.U32())
	if string(magic) != batchMagic || length < batchFixed || length > maxBatchHeader || length > int64(len(b)) {
		return nil, errBatch
	}
	if crcOf(saltCRC(salt), b[8:length]) != crc {
		return nil, fmt.Errorf("%w: checksum mismatch", errBatch)
	}
	f.Rest = b[12:length]
	h := &batchHeader{segment: f.U64(), offset: int64(f.U64()), number: f.U64(), prevCRC: f.U32(),
		state: f.hardState(), bodyBytes: int64(f.U64()), crc: crc, length: length}
	n, m := int(f.U8()), int(f.U8())
	if n > maxRecords || m > maxRecords || length != int64(batchFixed+(n+m)*tableEntryLen) {
		return nil, fmt.Errorf("%w: record counts %d and %d are invalid for a header of %d bytes", errBatch, n, m, length)
	}
	if h.segment != segment || h.offset != offset {
		return nil, fmt.Errorf("%w: the batch was written for offset %d of segment %d", errBatch, h.offset, h.segment)
	}
	h.table = f.table(n)
	h.prevTable = f.table(m)
	return h, h.check()
}

// table decodes n entries of a record table.
func (f *decoder) table(n int) []tableEntry {
	if n == 0 || n*tableEntryLen > len(f.Rest) {
		f.Failed = f.Failed || n != 0
		return nil
	}
	t := make([]tableEntry, n)
	for i := range t {
		t[i] = tableEntry{kind: core.RecordKind(f.U8()), instance: core.Instance(f.U64()),
			ballot: f.ballot(), length: f.U32(), crc: f.U32()}
		t[i].fromStoredForm()
	}
	return t
}

// check returns an error if the header contains values that the writer never produces.
func (h *batchHeader) check() error {
	if !validState(h.state) || h.number == 0 || h.number > maxNumber {
		return fmt.Errorf("%w: field out of range: batch number %d, commit index %d, longest lease %d", errBatch, h.number, h.state.Commit, h.state.LongestLease)
	}
	sum := int64(0)
	for _, e := range h.table {
		sum += int64(e.length)
	}
	if sum != h.bodyBytes {
		return fmt.Errorf("%w: the total body length is %d, but the record lengths add up to %d", errBatch, h.bodyBytes, sum)
	}
	if err := checkTable(h.table); err != nil {
		return err
	}
	return checkTable(h.prevTable)
}

func checkTable(table []tableEntry) error {
	for _, e := range table {
		if err := e.check(); err != nil {
			return err
		}
	}
	return nil
}

func (e *tableEntry) check() error {
	ok := true
	switch e.kind {
	case core.RecordAccepted:
		ok = e.instance > 0 && e.instance <= maxInstance && e.length <= core.MaxValueBytes
	case core.RecordGenesis:
		ok = e.length <= core.MaxGenesisBytes
	case core.RecordAdopted:
		ok = e.length == 8
	case core.RecordSetting:
		ok = e.length <= core.MaxSettingBytes
	case recordUnknown:
		ok = e.instance > 0 && e.instance <= maxInstance && e.length == 0
	case recordLegacyLost, recordLostBatch, core.RecordForgotten, core.RecordHealed:
		ok = e.instance <= maxInstance && e.length == 0
	default:
		ok = false
	}
	if !ok {
		return fmt.Errorf("%w: invalid record (kind %d, instance %d, %d bytes)", errBatch, e.kind, e.instance, e.length)
	}
	return nil
}
