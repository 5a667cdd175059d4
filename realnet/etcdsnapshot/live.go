package etcdsnapshot

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"unsafe"
)

// defaultBatchBytes bounds the memory for the keys of one batch.
const defaultBatchBytes = 32 << 20

// A record locates one change to a key. It contains no pointer, so the garbage collector does not
// have to scan a batch.
type record struct {
	revision  int64
	lease     int64
	offset    int64  // of the message in the file
	keyAt     uint32 // offset in batch.keys, which is higher for a later change
	keySize   uint32
	size      uint32 // of the message, or 0 for a deletion
	valueSize uint32
	checksum  uint32 // of the value, the create revision and the version
}

const recordBytes = int(unsafe.Sizeof(record{}))

// A batch collects the latest change to each key in the range [from, to).
//
// A snapshot is ordered by revision, and may have more keys than fit in memory. The history is therefore
// read once for each batch. A batch starts without an upper bound, and lowers that bound whenever it
// runs out of memory. The next batch starts at the bound.
type batch struct {
	budget   int    // limit on the bytes in records and keys
	from, to []byte // to is nil if there is no upper bound
	records  []record
	keys     []byte
}

func (b *batch) key(r *record) []byte { return b.keys[r.keyAt:][:r.keySize] }

func (b *batch) add(key []byte, r record) {
	if bytes.Compare(key, b.from) < 0 || b.to != nil && bytes.Compare(key, b.to) >= 0 {
		return
	}
	r.keyAt = uint32(len(b.keys))
	r.keySize = uint32(len(key))
	b.keys = append(b.keys, key...)
	b.records = append(b.records, r)
	if len(b.keys)+len(b.records)*recordBytes > b.budget {
		b.shrink()
	}
}

// sort orders the records by key and keeps only the latest of each key.
func (b *batch) sort() {
	slices.SortFunc(b.records, func(x, y record) int {
		return cmp.Or(bytes.Compare(b.key(&x), b.key(&y)), cmp.Compare(y.keyAt, x.keyAt))
	})
	b.records = slices.CompactFunc(b.records, func(x, y record) bool { return bytes.Equal(b.key(&x), b.key(&y)) })
}

// shrink frees a third of the budget. It keeps at least one key, so that every batch makes progress.
func (b *batch) shrink() {
	b.sort()
	b.records = slices.DeleteFunc(b.records, func(r record) bool { return r.size == 0 })
	used := 0
	for i := range b.records {
		used += recordBytes + int(b.records[i].keySize)
		if i > 0 && used > b.budget/3*2 {
			b.to = bytes.Clone(b.key(&b.records[i]))
			b.records = b.records[:i]
			break
		}
	}
	// In this order, moving a key to the front never overwrites one that has not been moved yet.
	slices.SortFunc(b.records, func(x, y record) int { return cmp.Compare(x.keyAt, y.keyAt) })
	kept := b.keys[:0]
	for i := range b.records {
		key := b.key(&b.records[i])
		b.records[i].keyAt = uint32(len(kept))
		kept = append(kept, key...)
	}
	b.keys = kept
}

// historySummary describes the entries of bucketKey.
type historySummary struct {
	last       int64 // revision of the last entry
	beforeBump int64 // like last, but without the entries of "etcdutl snapshot restore --bump-revision"
	changes    int64
}

// eachLiveKey calls visit for each key that exists at the end of the history, in ascending order.
func (s *Snapshot) eachLiveKey(visit func(key []byte, r *record) error) (h historySummary, err error) {
	b := &batch{budget: s.batchBytes}
	for {
		if h, err = s.fill(b); err != nil {
			return h, err
		}
		b.sort()
		for i := range b.records {
			r := &b.records[i]
			if r.size == 0 {
				continue
			}
			if err := visit(b.key(r), r); err != nil {
				return h, err
			}
		}
		if b.to == nil {
			return h, nil
		}
		*b = batch{budget: b.budget, from: b.to, records: b.records[:0], keys: b.keys[:0]}
	}
}

// fill validates the whole history and offers each change to b.
func (s *Snapshot) fill(b *batch) (h historySummary, err error) {
	var previous position
	err = s.each(bucketKey, func(e element) error {
		p, err := decodePosition(e.key)
		if err != nil {
			return err
		}
		if p.revision == 0 || p.revision == previous.revision && p.sub == previous.sub {
			return damaged("it has an impossible or duplicated change at revision %d", p.revision)
		}
		previous = p
		if e.value.size > 0 || p.tombstone {
			h.beforeBump = p.revision
		}
		c, err := s.db.readChange(p, e.value)
		if err != nil || len(c.key) == 0 {
			return err
		}
		r := record{revision: p.revision, lease: c.lease, offset: e.value.offset, valueSize: uint32(len(c.value))}
		r.checksum = checksum(crc32.ChecksumIEEE(c.value), c.created, c.version)
		if !p.tombstone {
			r.size = uint32(e.value.size)
		}
		b.add(c.key, r)
		h.changes++
		return nil
	})
	h.last = previous.revision
	return h, err
}

// checksum continues a CRC-32 with some numbers.
func checksum(crc uint32, numbers ...int64) uint32 {
	var b [8]byte
	for _, n := range numbers {
		binary.BigEndian.PutUint64(b[:], uint64(n))
		crc = crc32.Update(crc, crc32.IEEETable, b[:])
	}
	return crc
}
