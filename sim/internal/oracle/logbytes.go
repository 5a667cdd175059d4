package oracle

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// ParseWrite parses the bytes of one write to a log segment, which must be a batch, a segment
// header or zero padding. It returns nil for padding.
func ParseWrite(p []byte) (*Batch, error) {
	switch {
	case len(p) >= 8 && string(p[:8]) == "ARKTLOG\n":
		return readSegmentHeader(p)
	case len(p) >= 4 && string(p[:4]) == "BTCH":
		return readBatch(p)
	case len(p) == 0 || p[0] == 0:
		return nil, nil
	default:
		return nil, fmt.Errorf("write of %d bytes is neither a batch nor a segment header", len(p))
	}
}

// LittleEndian is the byte order of the log format.
var LittleEndian = binary.LittleEndian

// ReadBallot decodes a ballot in the on-disk format of the log.
func ReadBallot(p []byte) core.Ballot {
	return core.Ballot{Round: LittleEndian.Uint64(p), Member: core.MemberID(LittleEndian.Uint32(p[8:]))}
}

func readHard(p []byte) core.HardState {
	return core.HardState{Promised: ReadBallot(p), Commit: core.Instance(LittleEndian.Uint64(p[12:])),
		LongestLease: time.Duration(LittleEndian.Uint64(p[20:]))}
}

func readSegmentHeader(p []byte) (*Batch, error) {
	const fixed = 145
	if len(p) < fixed {
		return nil, fmt.Errorf("segment header is too short: %d bytes", len(p))
	}
	b := &Batch{Hard: readHard(p[101:]), Header: true}
	copy(b.Incarnation[:], p[37:])
	b.Carried = LittleEndian.Uint64(p[85:])
	b.adopted = core.SeatSet(LittleEndian.Uint64(p[129:]))
	if n := int(LittleEndian.Uint32(p[141:])); n > 0 {
		if fixed+n > len(p) {
			return nil, fmt.Errorf("genesis of %d bytes does not fit in a segment header of %d bytes", n, len(p))
		}
		b.Records = []core.Record{{Kind: core.RecordGenesis, Bytes: p[fixed : fixed+n]}}
	}
	setting, ok := headerSetting(p[fixed+int(LittleEndian.Uint32(p[141:])):])
	if !ok {
		return nil, fmt.Errorf("segment header is truncated after %d bytes", len(p))
	}
	if len(setting) > 0 {
		b.Records = append(b.Records, core.Record{Kind: core.RecordSetting, Bytes: setting})
	}
	return b, nil
}

// headerSetting extracts the encoded setting from p, the part of a segment header after the
// genesis. ok is false if p is too short.
func headerSetting(p []byte) (setting []byte, ok bool) {
	const entry, rest = 29, 8 + 25
	skip := func(n int) {
		ok = ok && n <= len(p)
		if ok {
			p = p[n:]
		}
	}
	size := func() int {
		ok = ok && len(p) >= 2
		if !ok {
			return 0
		}
		return int(LittleEndian.Uint16(p))
	}
	ok = true
	for range 2 { // skip the cluster name and the node name
		skip(2 + size())
	}
	ok = ok && len(p) > 0
	if ok {
		skip(1 + entry*int(p[0]) + rest)
	}
	n := size()
	skip(2)
	ok = ok && n <= len(p)
	if !ok {
		return nil, false
	}
	return slices.Clone(p[:n]), true
}

func readBatch(p []byte) (*Batch, error) {
	const fixed, entry = 78, 29
	if len(p) < fixed {
		return nil, fmt.Errorf("batch is too short: %d bytes", len(p))
	}
	b := &Batch{Hard: readHard(p[40:]), Number: LittleEndian.Uint64(p[28:])}
	n := int(p[76])
	body := int64(LittleEndian.Uint32(p[8:]))
	if fixed+n*entry > len(p) {
		return nil, fmt.Errorf("table of %d records does not fit in a batch of %d bytes", n, len(p))
	}
	for i := range n {
		e := p[fixed+i*entry:]
		size := int64(LittleEndian.Uint32(e[21:]))
		if body+size > int64(len(p)) {
			return nil, fmt.Errorf("record %d ends at offset %d, beyond the batch of %d bytes", i, body+size, len(p))
		}
		// Copy the record, because the log reuses its write buffer.
		bytes := append([]byte(nil), p[body:body+size]...)
		b.Records = append(b.Records, core.Record{Kind: core.RecordKind(e[0]), Instance: core.Instance(LittleEndian.Uint64(e[1:])),
			Ballot: ReadBallot(e[9:]), Bytes: bytes})
		body += size
	}
	return b, nil
}

// HeaderFirst moves a trailing segment header in front of the batches. Recovery writes the header
// last, but the ledger needs it first, because it identifies the batches that recovery copied.
func HeaderFirst(written []Batch) []Batch {
	if last := len(written) - 1; last > 0 && written[last].Header {
		return slices.Concat(written[last:], written[:last])
	}
	return written
}

// A node records that it has stopped by voiding one of the four highest member IDs.
const (
	yieldedID  = 1<<32 - 4 // its history has given way to another one
	conflictID = 1<<32 - 1 // two histories exist. The IDs in between mean that its cluster was recovered.
)

// endsRepair reports whether r is the stored form of a core.RecordHealed.
func endsRepair(r *core.Record) bool { return r.Kind == firstNotice+1 && r.Ballot.Member == 2 }

// voidedID returns the member ID that r voids, if r is the stored form of a core.RecordForgotten.
func voidedID(r *core.Record) (id uint64, ok bool) {
	if r.Kind != firstNotice+1 || r.Ballot.Member != 1 {
		return 0, false
	}
	return r.Ballot.Round, true
}
