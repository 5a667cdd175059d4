package core

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Value is what one instance decides: a batch of updates, opaque to core, or a
// control entry. It is encoded once; the same bytes go to wire, log and store
// and are never changed or pooled.
//
//	+------+----------------------------------------------+
//	| kind | batch:   count u32, then (length u32, bytes)* |
//	|  u8  | control: the control entry's own bytes        |
//	+------+----------------------------------------------+
type Value []byte

// The kinds of values.
const (
	KindBatch   byte = 1 // updates of clients
	KindBarrier byte = 2 // a new master's own first entry: round u64, member u32
	// KindCheckpoint is a freeze point: serial u64, only to tell two apart.
	KindCheckpoint byte = 3
	// KindLocality is a Waiver: an operator's order about a datacentre (locality.go).
	KindLocality byte = 4
	// KindVersion raises the cluster's version: u8 (version.go).
	KindVersion byte = 5
	// KindBatch2 is a batch like KindBatch, proposed while the cluster spoke version 2 to
	// 4. So an entry does the same on every node and at every replay, whatever the
	// cluster speaks by then.
	KindBatch2 byte = 6
	// KindMembers is the next Membership (membership.go).
	KindMembers byte = 7
	// KindNoop fills an instance before a boundary (boundary.go); it has no bytes.
	KindNoop byte = 8
	// KindBatch5 is a batch that was proposed while the cluster spoke version 5 or higher.
	KindBatch5 byte = 9
)

var noop = Value{KindNoop}

// Limits on one instance.
const (
	MaxBatchUpdates = 4096    // updates in one value
	MaxBatchBytes   = 4 << 20 // bytes of one value, unless it is one large update
	MaxValueBytes   = 48 << 20
	// MaxFlightBytes bounds what is undecided, unless it is one value. All of it is told
	// in one promise, and proposed again within a lease period.
	MaxFlightBytes = 9 << 20
)

// BatchBytes is the length of a value of so many updates, with so many bytes.
func BatchBytes(updates, bytes int) int { return 5 + 4*updates + bytes }

// EncodeBatch encodes updates as one value.
func EncodeBatch(updates [][]byte) Value {
	bytes := 0
	for _, u := range updates {
		bytes += len(u)
	}
	v := make([]byte, 5, BatchBytes(len(updates), bytes))
	v[0] = KindBatch
	binary.LittleEndian.PutUint32(v[1:], uint32(len(updates)))
	for _, u := range updates {
		v = binary.LittleEndian.AppendUint32(v, uint32(len(u)))
		v = append(v, u...)
	}
	return v
}

// BarrierValue encodes the control entry that a new master commits in its own
// ballot before it serves anybody.
func BarrierValue(b Ballot) Value {
	v := make([]byte, 0, 13)
	v = append(v, KindBarrier)
	v = binary.LittleEndian.AppendUint64(v, b.Round)
	return binary.LittleEndian.AppendUint32(v, uint32(b.Member))
}

// Barrier returns the ballot whose barrier this is; false: it is none.
func (v Value) Barrier() (b Ballot, ok bool) {
	if v.Kind() != KindBarrier || len(v) != 13 {
		return b, false
	}
	return Ballot{Round: binary.LittleEndian.Uint64(v[1:]), Member: MemberID(binary.LittleEndian.Uint32(v[9:]))}, true
}

// MaxSettingBytes bounds an encoded Setting, which must fit the store's meta page.
const MaxSettingBytes = 3800

// CheckpointValue encodes the control entry at which every node freezes.
func CheckpointValue(serial uint64) Value {
	return binary.LittleEndian.AppendUint64(append(make([]byte, 0, 9), KindCheckpoint), serial)
}

// Kind returns the kind of value; 0 for none.
func (v Value) Kind() byte {
	if len(v) == 0 {
		return 0
	}
	return v[0]
}

// IsBatch reports whether the value holds updates of clients.
func (v Value) IsBatch() bool {
	return v.Kind() == KindBatch || v.Kind() == KindBatch2 || v.Kind() == KindBatch5
}

// Sets reports whether the value is a control entry that a Setting keeps.
func (v Value) Sets() bool {
	return v.Kind() == KindLocality || v.Kind() == KindVersion || v.Kind() == KindMembers
}

var errValue = errors.New("core: malformed value")

// Updates returns the updates of a batch, as slices of v, and nil for a control
// entry. Foreign bytes that are no value give an error.
func (v Value) Updates() ([][]byte, error) {
	if len(v) == 0 {
		return nil, fmt.Errorf("%w: empty", errValue)
	}
	switch v[0] {
	case KindBarrier:
		if len(v) != 13 {
			return nil, fmt.Errorf("%w: barrier of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindCheckpoint:
		if len(v) != 9 {
			return nil, fmt.Errorf("%w: freeze point of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindLocality:
		if len(v) > 1+MaxSettingBytes {
			return nil, fmt.Errorf("%w: waiver of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindVersion:
		if len(v) != 2 || v[1] < 2 {
			return nil, fmt.Errorf("%w: version in %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindMembers:
		_, _, err := v.Members()
		return nil, err
	case KindNoop:
		if len(v) != 1 {
			return nil, fmt.Errorf("%w: no-op of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindBatch, KindBatch2, KindBatch5:
		return batchUpdates(v[1:])
	default:
		return nil, fmt.Errorf("%w: kind %d", errValue, v[0])
	}
}

func batchUpdates(b []byte) ([][]byte, error) {
	if len(b) < 4 {
		return nil, fmt.Errorf("%w: batch of %d bytes", errValue, len(b))
	}
	n := binary.LittleEndian.Uint32(b)
	b = b[4:]
	if uint64(n)*4 > uint64(len(b)) {
		return nil, fmt.Errorf("%w: %d updates in %d bytes", errValue, n, len(b))
	}
	updates := make([][]byte, 0, n)
	for range n {
		if len(b) < 4 {
			return nil, fmt.Errorf("%w: update cut short", errValue)
		}
		size := binary.LittleEndian.Uint32(b)
		b = b[4:]
		if uint64(size) > uint64(len(b)) {
			return nil, fmt.Errorf("%w: update of %d bytes, %d left", errValue, size, len(b))
		}
		updates = append(updates, b[:size:size])
		b = b[size:]
	}
	if len(b) != 0 {
		return nil, fmt.Errorf("%w: %d bytes behind the batch", errValue, len(b))
	}
	return updates, nil
}

// Hash is a short hash of the value for traces; it proves nothing.
func (v Value) Hash() uint64 {
	h := uint64(14695981039346656037)
	for _, c := range v[:min(len(v), 64)] {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h ^ uint64(len(v))
}
