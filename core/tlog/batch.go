package tlog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// A batch is what one sync covers. It begins at a multiple of 4096:
//
//	offset  size  field
//	     0     4  magic "BTCH"
//	     4     4  CRC32C of bytes 8..H-1, begun with the segment's salt
//	     8     4  H, the length of this header: 78 + 29·(n+m)
//	    12     8  number of the segment
//	    20     8  offset of this batch in the segment
//	    28     8  number of this batch; consecutive, across segments
//	    36     4  chain: the CRC of the header of the batch before
//	    40    12  promised ballot: round u64, member u32
//	    52     8  commit index, resting on entries in this batch or earlier ones
//	    60     8  longest lease ever granted, nanoseconds
//	    68     8  length of all bodies
//	    76     1  n, number of records, at most 128
//	    77     1  m, number of records of the batch before
//	    78  29·n  record table
//	     …  29·m  record table of the batch before: it names what was in a batch
//	              that can't be read any more
//	     H     …  the n bodies, one after the other
//	     …     …  zeros up to a multiple of 4096
//
// and an entry of a record table is
//
//	 0     1  kind: 1 accepted, 2 genesis, 3 adopted, 4 setting, 128 unknown,
//	          129 notice, whose ballot has the member n: kind 129+n
//	 1     8  instance
//	 9    12  ballot: round u64, member u32
//	21     4  length of the body
//	25     4  CRC32C of the body, begun with the segment's salt
//
// Kinds from 128 on have no body. They are notices of what can't be read any more, and
// an open takes them over from the segment that it replaces:
//
//	128  an entry (instance, ballot) was here
//	129  anything above instance was, and promises may be forgotten; written by older
//	     builds only, which read what follows as this
//	130  promises are forgotten (core.RecordForgotten); the round of its ballot is the
//	     highest member id that is void
//	131  everything above instance is held again (core.RecordHealed); the round of its
//	     ballot is the sum of the damage that was known then (see addDamage)
//	132  a batch was here, which may have held anything above instance
//
// A batch without records that changes nothing is a sync marker: it proves that the batch before
// it was synced.
const (
	batchMagic     = "BTCH"
	batchFixed     = 78
	tableEntryLen  = 29
	maxRecords     = 128
	maxBatchHeader = batchFixed + 2*maxRecords*tableEntryLen
)

// The kinds of records beside core's.
const (
	recordUnknown    core.RecordKind = 128
	recordLegacyLost core.RecordKind = 129
	recordLostBatch  core.RecordKind = 132
)

// isNotice reports whether a record of this kind tells of damage, or of its end.
func isNotice(kind core.RecordKind) bool { return kind >= recordUnknown }

// hasDamageNotice reports whether a notice of damage is among the records.
func hasDamageNotice(table []tableEntry) bool {
	return slices.ContainsFunc(table, func(e tableEntry) bool {
		return e.kind == recordUnknown || e.kind == recordLegacyLost || e.kind == recordLostBatch
	})
}

// storedForm returns the kind and the ballot as the file has them: all kinds from 129 on are
// stored as 129, which older builds can read.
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

// maxInstance is far above what any cluster reaches, and far from overflow.
const maxInstance = core.Instance(1) << 62

// tableEntry describes one record.
type tableEntry struct {
	kind     core.RecordKind
	instance core.Instance
	ballot   core.Ballot
	length   uint32
	crc      uint32
}

// batchHeader is the header of one batch. crc and size are known once it was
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
	length int64 // of the header
}

// size returns the bytes that the batch takes in the file.
func (h *batchHeader) size() int64 { return padded(h.length + h.bodyBytes) }

// maxSize returns how many bytes the batch takes at most, before the header is encoded.
func (h *batchHeader) maxSize() int64 {
	return padded(batchFixed + int64(len(h.table)+len(h.prevTable))*tableEntryLen + h.bodyBytes)
}

// encode appends the header; the caller appends bodies and padding.
func (h *batchHeader) encode(dst []byte, salt uint64) []byte {
	if len(h.table) > maxRecords || len(h.prevTable) > maxRecords {
		assertf("a batch of %d records behind one of %d", len(h.table), len(h.prevTable))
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
	h.crc = crcOf(salted(salt), dst[start+8:])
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

var errBatch = errors.New("no batch header")

// decodeBatchHeader reads the header at the beginning of b, which stands at
// offset of the segment. Whatever is wrong with it gives an error.
func decodeBatchHeader(b []byte, salt, segment uint64, offset int64) (*batchHeader, error) {
	f := newDecoder(b)
	magic := f.Take(4)
	crc := f.U32()
	length := int64(f.U32())
	if string(magic) != batchMagic || length < batchFixed || length > maxBatchHeader || length > int64(len(b)) {
		return nil, errBatch
	}
	if crcOf(salted(salt), b[8:length]) != crc {
		return nil, fmt.Errorf("%w: checksum", errBatch)
	}
	f.Rest = b[12:length]
	h := &batchHeader{segment: f.U64(), offset: int64(f.U64()), number: f.U64(), prevCRC: f.U32(),
		state: f.hardState(), bodyBytes: int64(f.U64()), crc: crc, length: length}
	n, m := int(f.U8()), int(f.U8())
	if n > maxRecords || m > maxRecords || length != int64(batchFixed+(n+m)*tableEntryLen) {
		return nil, fmt.Errorf("%w: %d and %d records in %d bytes", errBatch, n, m, length)
	}
	if h.segment != segment || h.offset != offset {
		return nil, fmt.Errorf("%w: it belongs at offset %d of segment %d", errBatch, h.offset, h.segment)
	}
	h.table, h.prevTable = f.table(n), f.table(m)
	return h, h.check()
}

// table reads n entries of a record table.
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

// check refuses a header that this software could not have written.
func (h *batchHeader) check() error {
	if !saneState(h.state) || h.number == 0 || h.number > maxNumber {
		return fmt.Errorf("%w: number %d, commit index %d, longest lease %d", errBatch, h.number, h.state.Commit, h.state.LongestLease)
	}
	sum := int64(0)
	for _, e := range h.table {
		sum += int64(e.length)
	}
	if sum != h.bodyBytes {
		return fmt.Errorf("%w: bodies of %d bytes, their lengths say %d", errBatch, h.bodyBytes, sum)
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
		return fmt.Errorf("%w: record of kind %d, instance %d, %d bytes", errBatch, e.kind, e.instance, e.length)
	}
	return nil
}
