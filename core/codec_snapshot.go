package core

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core/le"
)

// MaxSnapshotChunk is the maximum size of the data in a SnapshotChunk. It is large enough for the
// largest possible key-value pair.
const MaxSnapshotChunk = MaxValueBytes

// Maximum sizes, in bytes, of the manifest and the key in snapshot messages.
const (
	maxManifest    = 64 << 10
	maxSnapshotKey = MaxValueBytes
)

func appendSnapshot(dst []byte, msg Message) []byte {
	switch m := msg.(type) {
	case *SnapshotOffer:
		dst = appendUint64(appendUint64(dst, uint64(m.Instance)), uint64(m.Commit))
		return le.AppendText(dst, m.Follower)
	case *SnapshotFetch:
		dst = appendValue(le.AppendBool(appendUint64(dst, uint64(m.Instance)), m.Begin), m.After)
		return le.AppendBool(append(appendUint64(dst, m.Number), m.Ahead), m.Continues)
	case *SnapshotChunk:
		dst = le.AppendBool(le.AppendBool(le.AppendBool(appendUint64(dst, uint64(m.Instance)), m.Gone), m.Begin), m.Done)
		dst = appendValue(appendValue(binary.LittleEndian.AppendUint32(dst, m.After), m.Manifest), m.Bytes)
		return appendUint64(dst, m.Number)
	default:
		panic("core: not a snapshot message")
	}
}

func decodeSnapshot(d *decoder, kind MessageKind) Message {
	switch kind {
	case KindSnapshotOffer:
		return &SnapshotOffer{Instance: d.instance(), Commit: d.instance(), Follower: d.Text()}
	case KindSnapshotFetch:
		return &SnapshotFetch{Instance: d.instance(), Begin: d.Bool(), After: d.bounded(maxSnapshotKey),
			Number: d.U64(), Ahead: d.U8(), Continues: d.Bool()}
	default:
		return &SnapshotChunk{Instance: d.instance(), Gone: d.Bool(), Begin: d.Bool(), Done: d.Bool(),
			After: d.U32(), Manifest: d.bounded(maxManifest), Bytes: d.bounded(MaxSnapshotChunk), Number: d.U64()}
	}
}

// bounded reads a byte slice with a u32 length prefix. The decoder fails if the length exceeds
// limit.
func (d *decoder) bounded(limit int) []byte {
	n := d.U32()
	if n == 0 || int64(n) > int64(limit) {
		d.Failed = d.Failed || n != 0
		return nil
	}
	return d.Take(int(n))
}

// maxDigests is the maximum number of digests in a message.
const maxDigests = 64

func appendDigests(dst []byte, digests []Digest) []byte {
	dst = append(dst, byte(len(digests)))
	for i := range digests {
		dst = appendDigest(dst, &digests[i])
	}
	return dst
}

func appendDigest(dst []byte, m *Digest) []byte {
	dst = append(appendUint64(dst, uint64(m.Instance)), byte(m.Kind))
	return append(dst, m.Sum[:]...)
}

func appendDigestReports(dst []byte, digests []DigestReport) []byte {
	dst = append(dst, byte(len(digests)))
	for i := range digests {
		dst = binary.LittleEndian.AppendUint64(appendDigest(dst, &digests[i].Digest), uint64(digests[i].Agree))
	}
	return dst
}

func (d *decoder) digest() (m Digest) {
	m.Instance = d.instance()
	m.Kind = DigestKind(d.U8())
	copy(m.Sum[:], d.Take(len(m.Sum)))
	return m
}

func (d *decoder) digests() []Digest {
	n := int(d.U8())
	if n > maxDigests {
		d.Failed = true
		return nil
	}
	var digests []Digest
	for range n {
		digests = append(digests, d.digest())
	}
	return digests
}

func (d *decoder) digestReports() []DigestReport {
	n := int(d.U8())
	if n > maxDigests {
		d.Failed = true
		return nil
	}
	var digests []DigestReport
	for range n {
		digests = append(digests, DigestReport{Digest: d.digest(), Agree: SeatSet(d.U64())})
	}
	return digests
}
