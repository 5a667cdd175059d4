package frame

import (
	"encoding/binary"
	"fmt"

	"github.com/openvstorage/arakoon-go/core"
)

// The messages of a frame that is larger than FragmentSize are sent
// in fragments, between which the sender can put the frames and fragments of other lanes. A
// fragment has the header of an ordinary frame, and this body:
//
//	+-------------------+---------+-----------+------------+------+
//	| version + 0x80 u8 | lane u8 | total u32 | offset u32 | data |
//	+-------------------+---------+-----------+------------+------+
//
// total is the size of the frame's length-prefixed messages, and offset is the position of the data
// within them. Each fragment except the last has exactly FragmentSize bytes.
const (
	// FragmentSize is the size of a full fragment in bytes, including its header. Its transmission
	// takes 5 ms at 100 Mbit/s.
	FragmentSize = 64 << 10

	fragmentFlag   = 0x80
	fragmentFields = 1 + 1 + 4 + 4 // bytes of the body that precede the data
	fragmentData   = FragmentSize - HeaderSize - fragmentFields
)

type fragment struct {
	lane          core.Lane
	total, offset int
	data          []byte
}

// appendFragment appends the fragment of msgs that starts at offset. It also returns the offset of
// the next fragment.
func appendFragment(dst []byte, version byte, lane core.Lane, msgs []byte, offset int) (_ []byte, next int) {
	next = min(offset+fragmentData, len(msgs))
	start := len(dst)
	dst = append(Begin(dst, version|fragmentFlag), byte(lane))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(msgs)))
	dst = binary.LittleEndian.AppendUint32(dst, uint32(offset))
	dst = append(dst, msgs[offset:next]...)
	End(dst, start)
	return dst, next
}

// decodeFragment decodes the bytes that follow a fragment's version. limit is the maximum size of
// the body of the complete frame.
func decodeFragment(b []byte, limit int) (fragment, error) {
	if len(b) < fragmentFields {
		return fragment{}, fmt.Errorf("%w: a fragment of %d bytes contains no data", ErrMessage, len(b))
	}
	lane := core.Lane(b[0])
	total := int64(binary.LittleEndian.Uint32(b[1:]))
	offset := int64(binary.LittleEndian.Uint32(b[5:]))
	data := b[fragmentFields-1:]
	if total >= int64(limit) {
		return fragment{}, fmt.Errorf("%w: a fragmented frame of %d bytes exceeds the limit of %d", ErrLength, total+1, limit)
	}
	if lane >= core.Lanes || int64(len(data)) != min(total-offset, fragmentData) {
		return fragment{}, fmt.Errorf("%w: invalid fragment in lane %d, with %d bytes at offset %d of %d", ErrMessage, lane, len(data), offset, total)
	}
	return fragment{lane, int(total), int(offset), data}, nil
}

// startsFrame reports whether the fragment with the given body has offset 0.
func startsFrame(body []byte) bool { return binary.LittleEndian.Uint32(body[fragmentFields-4:]) == 0 }

// assembly holds the incomplete frame of each lane.
type assembly [core.Lanes]struct {
	total int // size of the frame's messages, or 0 if the lane has no incomplete frame
	msgs  []byte
}

// add adds a fragment to the frame of its lane, and returns the frame's messages if they are now
// complete. It ignores the fragments of a frame whose start was discarded.
func (a *assembly) add(f fragment, limit int) ([]byte, error) {
	partial := &a[f.lane]
	if partial.total == 0 && f.offset == 0 {
		partial.total = f.total
		a.shrinkTo(limit)
	}
	if partial.total == 0 {
		return nil, nil
	}
	if f.total != partial.total || f.offset != len(partial.msgs) {
		return nil, fmt.Errorf("%w: fragment at offset %d of %d, expected offset %d of %d", ErrMessage, f.offset, f.total, len(partial.msgs), partial.total)
	}
	if f.offset == 0 {
		partial.msgs = make([]byte, 0, min(f.total, firstAllocation))
	} else if len(f.data) > cap(partial.msgs)-f.offset {
		// Grow only once. Doubling would copy up to half of the frame while urgent messages wait.
		partial.msgs = append(make([]byte, 0, f.total), partial.msgs...)
	}
	partial.msgs = append(partial.msgs, f.data...)
	if len(partial.msgs) < f.total {
		return nil, nil
	}
	msgs := partial.msgs
	a.discard(f.lane)
	return msgs, nil
}

// shrinkTo discards incomplete frames, lowest priority first, until the rest would need at most
// limit bytes when complete. All lanes together therefore hold no more memory than a single frame
// can. The protocol recovers from the loss, which requires a frame of at least half the limit.
func (a *assembly) shrinkTo(limit int) {
	for lane := range core.Lanes {
		if a[lane].total > limit {
			a.discard(lane)
		}
		limit -= a[lane].total
	}
}

func (a *assembly) discard(lane core.Lane) {
	a[lane].total = 0
	a[lane].msgs = nil
}
