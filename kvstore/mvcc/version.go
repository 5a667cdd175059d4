package mvcc

import (
	"bytes"
	"slices"
)

// A version of a key is stored in one of two encodings:
//
//	plain:  head, value
//	split:  0x00, length of the head, head, value
//	head:   create revision, mod revision, version, lease, length of the value
//
// The store keeps the head of a split record next to its key, so reading the head costs no further
// I/O. A plain record never starts with a zero byte, because a create revision is at least 1. From protocol
// version 8 on, the length of the head also carries fastHashFlag.

// MaxPlainBytes is the size of the largest plain record that is written. The old layout has larger
// ones (see DESIGN.md).
const MaxPlainBytes = 1280

// splitMark is the first byte of a split record.
const splitMark = 0x00

// fastHashFlag lets the store hash a split record with its faster function. It equals tree.FastHashFlag.
const fastHashFlag = 0x80

// maxHeadBytes is an upper bound on the bytes that precede the value in a record.
const maxHeadBytes = 64

// loadBatchBytes is the size at which a batch of values is loaded.
const loadBatchBytes = 1 << 20

// encodeVersion returns the record for e, which is valid until the next call of s.buffer.
func (s *state) encodeVersion(e Entry) []byte {
	c := codec{data: s.buffer(maxHeadBytes + len(e.Value))[:2]}
	c.version(&e)
	plain := c.data[2:]
	if len(plain) <= MaxPlainBytes {
		return plain
	}
	c.data[0] = splitMark
	c.data[1] = byte(len(plain) - len(e.Value))
	if s.fastHash {
		c.data[1] |= fastHashFlag
	}
	return c.data
}

func isSplit(head []byte) bool { return len(head) >= 2 && head[0] == splitMark }

// version is an Entry whose value may still be in the store file. Its Value must not be used before
// state.fetch has been called for it.
type version struct {
	Entry
	handle    any // see Record.Handle
	valueLen  int
	recordLen int // size of the stored record, or 0 for an uncommitted change
	split     bool
	fetched   bool
	owned     bool // whether Value shares no memory with the store or the request
}

func versionOf(e Entry) version { return version{Entry: e, valueLen: len(e.Value)} }

func (v *version) bytes() int64 { return int64(len(v.Key) + v.valueLen) }

// size returns the number of bytes that v counts towards the result size limit.
func (v *version) size() int64 { return v.bytes() + entryOverhead }

// forgetValue releases the memory of the value, which can then no longer be fetched.
func (v *version) forgetValue() {
	v.Value = nil
	v.handle = nil
	v.fetched = true
}

// entry returns v as an Entry that shares no memory with the store. v must have been fetched.
func (v *version) entry() Entry {
	e := v.Entry
	if !v.owned {
		e.Value = bytes.Clone(e.Value)
	}
	return e
}

// parseRecord decodes the head of a stored version of key.
func (s *state) parseRecord(key string, r Record) version {
	v := version{Entry: Entry{Key: key}, handle: r.Handle, recordLen: r.Len, split: isSplit(r.Bytes)}
	c := codec{data: r.Bytes, reading: true}
	if v.split {
		c.data = c.data[2:]
	}
	var valueLen int64
	c.numbers(&v.CreateRevision, &v.ModRevision, &v.Version, &v.Lease, &valueLen)
	valueStart := len(r.Bytes) - len(c.data)
	if c.failed || v.Version <= 0 || valueLen != int64(r.Len-valueStart) ||
		v.split && int(r.Bytes[1]&^fastHashFlag) != valueStart-2 {
		s.refuse(ErrInconsistent)
		return versionOf(Entry{Key: key})
	}
	v.valueLen = int(valueLen)
	if valueLen == 0 {
		v.handle = nil
	} else if v.handle == nil {
		v.Value = slices.Clip(c.data)
	}
	return v
}

// parse decodes a complete record. The value of the returned entry aliases stored.
func (s *state) parse(key string, stored []byte) Entry {
	return s.parseRecord(key, Record{Bytes: stored, Len: len(stored)}).Entry
}

// headCost returns the bytes that reading the head of r counts against the read limit. It must not
// depend on r.Handle, because nodes keep the same record in different places and would otherwise
// reject different updates.
func (s *state) headCost(r Record) int {
	if isSplit(r.Bytes) {
		return maxHeadBytes
	}
	return min(r.Len, MaxPlainBytes)
}

// load reads the head of the version of key that is stored under mapKey. If there is none, the result
// has Version 0.
func (s *state) load(key, mapKey string) version {
	if s.refusal == 0 {
		if r, found := s.heads.Find(mapKey); s.charge(len(mapKey)+s.headCost(r)) && found {
			return s.parseRecord(key, r)
		}
	}
	return versionOf(Entry{Key: key})
}

// ascendHeads is like ascend, but does not load large values.
func (s *state) ascendHeads(from, to string, visit func(mapKey string, r Record) bool) {
	if from < to && s.charge(len(from)) {
		s.heads.Scan(from, to, func(mapKey string, r Record) bool {
			return s.charge(len(mapKey)+s.headCost(r)) && visit(mapKey, r)
		})
	}
}

// fetch loads the values of n versions, in batches. If it fails, some values remain unset.
func (s *state) fetch(n int, at func(i int) *version) {
	var batch []*version
	batchBytes := 0
	for i := 0; i < n && s.refusal == 0; i++ {
		v := at(i)
		if v.fetched {
			continue
		}
		v.fetched = true
		if v.recordLen > MaxPlainBytes { // headCost has covered all other values
			s.charge(v.valueLen)
		}
		if v.handle != nil {
			batch = append(batch, v)
			batchBytes += v.recordLen
		}
		if batchBytes >= loadBatchBytes {
			s.loadBatch(batch)
			batch = batch[:0]
			batchBytes = 0
		}
	}
	s.loadBatch(batch)
}

func (s *state) loadBatch(batch []*version) {
	if len(batch) == 0 || s.refusal != 0 || s.estimating {
		return
	}
	handles := make([]any, len(batch))
	for i, v := range batch {
		handles[i] = v.handle
	}
	records := s.heads.Load(handles)
	if s.reader.Err() != nil {
		s.refuse(ErrUnreadable)
		return
	}
	for i, v := range batch {
		v.Value = slices.Clip(records[i][v.recordLen-v.valueLen:])
		v.handle = nil
		v.owned = true
	}
}

// withValue returns v with its value loaded.
func (s *state) withValue(v version) version {
	s.fetch(1, func(int) *version { return &v })
	return v
}

func (s *state) fetchAll(versions []version) {
	s.fetch(len(versions), func(i int) *version { return &versions[i] })
}

// entries loads the values of versions and returns them as entries for a result.
func (s *state) entries(versions []version) []Entry {
	s.fetchAll(versions)
	// A read that its meter has stopped has no turn. If it still copied its values, thousands of such reads could
	// occupy all processors.
	if len(versions) == 0 || s.refusal != 0 {
		return nil
	}
	entries := make([]Entry, len(versions))
	for i := range versions {
		entries[i] = versions[i].entry()
	}
	return entries
}
