package oracle

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// ParseWrite reads what one write put into a segment: a batch, a header, or zeros.
func ParseWrite(p []byte) (*Batch, error) {
	switch {
	case len(p) >= 8 && string(p[:8]) == "ARKTLOG\n":
		return readSegmentHeader(p)
	case len(p) >= 4 && string(p[:4]) == "BTCH":
		return readBatch(p)
	case len(p) == 0 || p[0] == 0:
		return nil, nil
	default:
		return nil, fmt.Errorf("%d bytes that are neither a batch nor a header", len(p))
	}
}

var LittleEndian = binary.LittleEndian

// ReadBallot reads a ballot as logs have it.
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
		return nil, fmt.Errorf("a segment header of %d bytes", len(p))
	}
	b := &Batch{Hard: readHard(p[101:]), Header: true}
	copy(b.Incarnation[:], p[37:])
	b.Carried = LittleEndian.Uint64(p[85:])
	b.adopted = core.SeatSet(LittleEndian.Uint64(p[129:]))
	if n := int(LittleEndian.Uint32(p[141:])); n > 0 {
		if fixed+n > len(p) {
			return nil, fmt.Errorf("a genesis of %d bytes in a header of %d", n, len(p))
		}
		b.Records = []core.Record{{Kind: core.RecordGenesis, Bytes: p[fixed : fixed+n]}}
	}
	setting, ok := headerSetting(p[fixed+int(LittleEndian.Uint32(p[141:])):])
	if !ok {
		return nil, fmt.Errorf("a segment header that ends too early, after %d bytes", len(p))
	}
	if len(setting) > 0 {
		b.Records = append(b.Records, core.Record{Kind: core.RecordSetting, Bytes: setting})
	}
	return b, nil
}

// headerSetting returns the locality setting from what follows the genesis in a header.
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
	for range 2 { // the names of cluster and node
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
		return nil, fmt.Errorf("a batch of %d bytes", len(p))
	}
	b := &Batch{Hard: readHard(p[40:]), Number: LittleEndian.Uint64(p[28:])}
	n := int(p[76])
	body := int64(LittleEndian.Uint32(p[8:]))
	if fixed+n*entry > len(p) {
		return nil, fmt.Errorf("a table of %d records in %d bytes", n, len(p))
	}
	for i := range n {
		e := p[fixed+i*entry:]
		size := int64(LittleEndian.Uint32(e[21:]))
		if body+size > int64(len(p)) {
			return nil, fmt.Errorf("record %d ends at %d of %d bytes", i, body+size, len(p))
		}
		// The log writes from a buffer that it uses again: what is kept is copied.
		bytes := append([]byte(nil), p[body:body+size]...)
		b.Records = append(b.Records, core.Record{Kind: core.RecordKind(e[0]), Instance: core.Instance(LittleEndian.Uint64(e[1:])),
			Ballot: ReadBallot(e[9:]), Bytes: bytes})
		body += size
	}
	return b, nil
}

// HeaderFirst puts the header of a segment before its batches: an open writes it last,
// and it says which of them the open found.
func HeaderFirst(written []Batch) []Batch {
	if last := len(written) - 1; last > 0 && written[last].Header {
		return slices.Concat(written[last:], written[:last])
	}
	return written
}
