package core

import (
	"encoding/binary"
	"errors"
	"fmt"
)

// Value is the payload that one instance decides. It is either a control entry or a batch of
// updates, which this package does not interpret. A Value is encoded once, and the same bytes are
// passed to the network, the log and the state machine. They must never be modified or returned to
// a buffer pool.
//
//	+------+-----------------------------------------------+
//	| kind | batch:   count u32, then (length u32, bytes)* |
//	|  u8  | control: payload that depends on the kind     |
//	+------+-----------------------------------------------+
type Value []byte

// The kinds of values. The kind is the first byte of a Value. Kinds 1 and 6 were batches before
// OldestVersion, and must not be used again.
const (
	// KindBarrier is the entry that a new master proposes before any new update. The payload is the
	// master's ballot (round u64, member u32), barrierFormat (u8) and a tag (u32). A barrier raises the
	// fence (see LogState) and enters the Lineage. A higher byte in place of barrierFormat records the
	// cluster's protocol version (see Node.barrierValue).
	KindBarrier byte = 2
	// KindCheckpoint makes every node start a checkpoint at the same instance, which is called a
	// freeze point. The payload is a u64 serial number that only serves to distinguish these
	// entries.
	KindCheckpoint byte = 3
	// KindLocality contains a Waiver, which exempts a datacentre from the locality quorum rule or
	// ends the exemption (see locality.go).
	KindLocality byte = 4
	// KindVersion raises the cluster's protocol version. The payload is the new version as a u8
	// (see version.go).
	KindVersion byte = 5
	// KindMembers contains the next Membership (see membership.go).
	KindMembers byte = 7
	// KindNoop fills an unused instance before a change of voters takes effect (see boundary.go).
	// It has no payload.
	KindNoop byte = 8
	// KindBatch is a batch of client updates from a master that does not know the time.
	KindBatch byte = 9
	// KindForwarded is a batch that contains forwarded updates. It records the ballot in which it
	// was first proposed and the origin of each such update (see forward.go).
	KindForwarded byte = 10
	// KindStampedBatch is a batch that is preceded by a stamp (see stamp.go).
	KindStampedBatch byte = 11
	// KindTimestamp contains only a stamp. It advances the time of an idle log.
	KindTimestamp byte = 12
	// KindArchive contains the 16-byte ID of the cluster's archive (see archive.go).
	KindArchive byte = 13
)

// The layout of a barrier.
const (
	barrierFormat    = 6 // byte that precedes the tag, unless the barrier records a version
	barrierTagOffset = 14
	barrierBytes     = 18
)

var noop = Value{KindNoop}

// Limits on the size of values.
const (
	MaxBatchUpdates = 4096 // maximum number of updates in a batch
	// MaxBatchBytes limits the total size of the updates in a batch that has more than one update.
	MaxBatchBytes = 4 << 20
	MaxValueBytes = 48 << 20
	// MaxFlightBytes limits the total size of the values that are proposed but not yet chosen.
	// After a failover, these values must fit in one Promise message, and the new master must be
	// able to propose them again within a lease period. The limit does not apply to a single value,
	// or while an entry that exempts a datacentre from the quorum is queued.
	MaxFlightBytes = 9 << 20
)

// BatchBytes returns the encoded size of a batch with the given number of updates and total update
// size.
func BatchBytes(updates, bytes int) int { return 5 + 4*updates + bytes }

// EncodeBatch encodes updates as a Value of kind KindBatch.
func EncodeBatch(updates [][]byte) Value {
	v := make([]byte, 0, BatchBytes(len(updates), totalBytes(updates)))
	return appendUpdates(append(v, KindBatch), updates)
}

func totalBytes(updates [][]byte) (bytes int) {
	for _, u := range updates {
		bytes += len(u)
	}
	return bytes
}

func appendUpdates(v []byte, updates [][]byte) []byte {
	v = binary.LittleEndian.AppendUint32(v, uint32(len(updates)))
	for _, u := range updates {
		v = binary.LittleEndian.AppendUint32(v, uint32(len(u)))
		v = append(v, u...)
	}
	return v
}

// BarrierValue returns the barrier for ballot b. A new master must commit this control entry before
// it serves reads or proposes new updates. The tag distinguishes it from the barriers of other
// branches (see Lineage).
func BarrierValue(b Ballot, tag uint32) Value {
	v := make([]byte, 0, barrierBytes)
	v = append(v, KindBarrier)
	v = binary.LittleEndian.AppendUint64(v, b.Round)
	v = binary.LittleEndian.AppendUint32(v, uint32(b.Member))
	return binary.LittleEndian.AppendUint32(append(v, barrierFormat), tag)
}

// Barrier returns the ballot contained in a barrier entry. ok is false if v is not a valid barrier.
func (v Value) Barrier() (b Ballot, ok bool) {
	if v.Kind() != KindBarrier || len(v) != barrierBytes || v[barrierTagOffset-1] < barrierFormat {
		return b, false
	}
	return Ballot{Round: binary.LittleEndian.Uint64(v[1:]), Member: MemberID(binary.LittleEndian.Uint32(v[9:]))}, true
}

// MaxSettingBytes is the maximum size of an encoded Setting, which must fit in the meta page of the
// store file.
const MaxSettingBytes = 3800

// CheckpointValue returns a freeze point, the control entry at which every node starts a
// checkpoint.
func CheckpointValue(serial uint64) Value {
	return binary.LittleEndian.AppendUint64(append(make([]byte, 0, 9), KindCheckpoint), serial)
}

// Kind returns the kind of the value, or 0 if the value is empty.
func (v Value) Kind() byte {
	if len(v) == 0 {
		return 0
	}
	return v[0]
}

// IsBatch reports whether v is a batch of client updates.
func (v Value) IsBatch() bool {
	switch v.Kind() {
	case KindBatch, KindStampedBatch, KindForwarded:
		return true
	default:
		return false
	}
}

// ChangesSetting reports whether v is a control entry whose effect is recorded in the Setting: a
// waiver, a version upgrade, a membership, an archive ID or a barrier.
func (v Value) ChangesSetting() bool {
	_, tagged := v.barrierTag()
	return tagged || v.Kind() == KindLocality || v.Kind() == KindVersion || v.Kind() == KindMembers || v.Kind() == KindArchive
}

var errValue = errors.New("core: malformed value")

// Updates returns the updates in a batch as subslices of v. It returns nil for a control entry, and
// an error if v is malformed.
func (v Value) Updates() ([][]byte, error) {
	if len(v) == 0 {
		return nil, fmt.Errorf("%w: empty", errValue)
	}
	switch v[0] {
	case KindBarrier:
		if _, ok := v.Barrier(); !ok {
			return nil, fmt.Errorf("%w: barrier entry has an invalid length of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindCheckpoint:
		if len(v) != 9 {
			return nil, fmt.Errorf("%w: checkpoint entry has an invalid length of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindLocality:
		if len(v) > 1+MaxSettingBytes {
			return nil, fmt.Errorf("%w: datacentre waiver entry has an invalid length of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindVersion:
		if len(v) != 2 || v[1] < OldestVersion {
			return nil, fmt.Errorf("%w: invalid version entry of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindMembers:
		_, _, err := v.Members()
		return nil, err
	case KindArchive:
		if _, ok := v.Archive(); !ok {
			return nil, fmt.Errorf("%w: invalid archive entry of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindNoop:
		if len(v) != 1 {
			return nil, fmt.Errorf("%w: no-op entry has an invalid length of %d bytes", errValue, len(v))
		}
		return nil, nil
	case KindBatch:
		return batchUpdates(v[1:])
	case KindForwarded:
		return v.forwardedUpdates()
	case KindStampedBatch, KindTimestamp:
		return v.stampedUpdates()
	default:
		return nil, fmt.Errorf("%w: unknown kind %d", errValue, v[0])
	}
}

func batchUpdates(b []byte) ([][]byte, error) {
	if len(b) < 4 {
		return nil, fmt.Errorf("%w: batch of %d bytes is too short for its header", errValue, len(b))
	}
	n := binary.LittleEndian.Uint32(b)
	b = b[4:]
	if uint64(n)*4 > uint64(len(b)) {
		return nil, fmt.Errorf("%w: %d updates cannot fit in %d bytes", errValue, n, len(b))
	}
	updates := make([][]byte, 0, n)
	for range n {
		if len(b) < 4 {
			return nil, fmt.Errorf("%w: truncated update", errValue)
		}
		size := binary.LittleEndian.Uint32(b)
		b = b[4:]
		if uint64(size) > uint64(len(b)) {
			return nil, fmt.Errorf("%w: update of %d bytes, but only %d bytes remain", errValue, size, len(b))
		}
		updates = append(updates, b[:size:size])
		b = b[size:]
	}
	if len(b) != 0 {
		return nil, fmt.Errorf("%w: %d trailing bytes after the batch", errValue, len(b))
	}
	return updates, nil
}

// Hash returns a non-cryptographic hash of the length and the first 64 bytes of v, for use in
// traces. Equal hashes do not imply equal values.
func (v Value) Hash() uint64 {
	h := uint64(14695981039346656037)
	for _, c := range v[:min(len(v), 64)] {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h ^ uint64(len(v))
}
