package etcdsnapshot

import (
	"bytes"
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// maxRevision is the highest revision that a snapshot may have. A restore continues above it.
const maxRevision = mvcc.MaxRestoredRevision - 1

// maxMessageSize is the size of the largest mvccpb.KeyValue that can be restored.
const maxMessageSize = mvcc.MaxKeyBytes + mvcc.MaxValueBytes + 128

// The field numbers of mvccpb.KeyValue.
const (
	kvFieldKey = 1 + iota
	kvFieldCreateRevision
	kvFieldModRevision
	kvFieldVersion
	kvFieldValue
	kvFieldLease
)

// decodePosition is the inverse of position.encode.
func decodePosition(b []byte) (position, error) {
	tombstone := len(b) == positionSize+1 && b[positionSize] == tombstoneMark
	if len(b) != positionSize && !tombstone || b[8] != positionSeparator {
		return position{}, damaged("%.40q is not a revision", b)
	}
	p := position{revision: int64(binary.BigEndian.Uint64(b)), sub: int64(binary.BigEndian.Uint64(b[9:])), tombstone: tombstone}
	if p.revision < 0 || p.revision > maxRevision || p.sub < 0 {
		return position{}, damaged("it has the impossible revision %d.%d", p.revision, p.sub)
	}
	return p, nil
}

// message holds the integers and the byte strings of a protobuf message by field number. Unlike the
// generated types, it refers to the encoded bytes instead of copying them.
type message struct {
	integers [kvFieldLease + 1]int64
	strings  [kvFieldLease + 1][]byte
}

// decode reports whether b is well-formed. It ignores unknown fields.
func (m *message) decode(b []byte) bool {
	for len(b) > 0 {
		field, kind, n := protowire.ConsumeTag(b)
		if n < 0 {
			return false
		}
		b = b[n:]
		known := int(field) < len(m.integers)
		switch {
		case known && kind == protowire.VarintType:
			var v uint64
			v, n = protowire.ConsumeVarint(b)
			m.integers[field] = int64(v)
		case known && kind == protowire.BytesType:
			m.strings[field], n = protowire.ConsumeBytes(b)
		case known || kind == protowire.StartGroupType:
			return false
		default:
			n = protowire.ConsumeFieldValue(field, kind, b)
		}
		if n < 0 {
			return false
		}
		b = b[n:]
	}
	return true
}

// A change is an entry of bucketKey.
type change struct {
	position
	// key is empty for an entry that only marks its revision, as written by "etcdutl snapshot restore
	// --bump-revision".
	key, value       []byte
	created, version int64
	lease            int64
}

// readChange reads and validates the entry at p. Its key and value are valid until the next read.
func (d *database) readChange(p position, at extent) (change, error) {
	// The start of an oversized message is enough to name its key.
	b, err := d.read(extent{at.offset, min(at.size, maxMessageSize)}, 0)
	if err != nil {
		return change{}, err
	}
	var m message
	wellFormed := m.decode(b)
	c := change{position: p, key: m.strings[kvFieldKey], value: m.strings[kvFieldValue],
		created: m.integers[kvFieldCreateRevision], version: m.integers[kvFieldVersion], lease: m.integers[kvFieldLease]}
	modified := m.integers[kvFieldModRevision]
	switch {
	case at.size > maxMessageSize || len(c.key) > mvcc.MaxKeyBytes || len(c.value) > mvcc.MaxValueBytes:
		return c, overLimit("the record of key %.80q has %d bytes at revision %d, but the limits are %d bytes for a key and %d for a value",
			c.key, at.size, p.revision, mvcc.MaxKeyBytes, mvcc.MaxValueBytes)
	case !wellFormed || len(c.key) == 0 && len(b) > 0:
		return c, damaged("the entry at revision %d is malformed", p.revision)
	case p.tombstone || len(b) == 0:
		return c, nil
	case modified != p.revision || c.created < 1 || c.created > modified || c.version < 1 || c.version > modified:
		return c, damaged("key %.80q cannot have create revision %d, mod revision %d and version %d at revision %d", c.key, c.created, modified, c.version, p.revision)
	}
	return c, nil
}

// readLease reads and validates an entry of bucketLease. A negative ID is valid, because clients may
// choose one.
func (d *database) readLease(e element) (mvcc.Lease, error) {
	b, err := d.readSmall(e)
	if err != nil {
		return mvcc.Lease{}, err
	}
	var m message
	wellFormed := m.decode(b)
	l := mvcc.Lease{ID: m.integers[leaseFieldID], TTL: m.integers[leaseFieldTTL]}
	switch {
	case !wellFormed || !bytes.Equal(e.key, leaseKey(l.ID)):
		return l, damaged("the entry of lease %.16x is malformed", e.key)
	case l.ID == 0 || l.TTL < 1 || l.TTL > mvcc.MaxTTL:
		return l, damaged("it has the impossible lease %x with TTL %d", l.ID, l.TTL)
	}
	return l, nil
}

// readSmall reads a value that consists of a few numbers.
func (d *database) readSmall(e element) ([]byte, error) {
	if e.value.size > sectorSize {
		return nil, damaged("the entry %.40q has the impossible size %d", e.key, e.value.size)
	}
	return d.read(e.value, 0)
}
