package tree

import (
	"bytes"
	"fmt"
)

// Value is a handle to the value of an entry. A large value is not loaded from the file until Read
// is called, so the Root that it came from must be retained until then.
type Value struct {
	// bytes is the complete value if f is nil. Otherwise it is the head of a split value, or nil.
	bytes  []byte
	f      *pageReader
	blob   blobRef
	slot   slot
	skip   int32 // number of key bytes that precede the value in the blob
	length int32
}

// ValueOf returns an in-memory Value that refers to b.
func ValueOf(b []byte) Value { return Value{bytes: b, length: int32(len(b))} }

// lazyValue returns a copy of the entry's value if it is stored inline, and a reference to its
// location otherwise.
func (f *pageReader) lazyValue(e *entry) Value {
	if e.form == formInline {
		return ValueOf(append(make([]byte, 0, len(e.value)), e.value...))
	}
	return Value{bytes: bytes.Clone(e.head), f: f, blob: e.blob, slot: e.slot,
		skip: int32(max(e.keyLen-maxInlineKey, 0)), length: int32(e.valueLen)}
}

// Len returns the length of the value in bytes, without reading the file.
func (v *Value) Len() int { return int(v.length) }

// InFile reports whether the value must be read from the file.
func (v *Value) InFile() bool { return v.f != nil }

// HasHead reports whether Head returns without reading the file.
func (v *Value) HasHead() bool { return v.f == nil || v.bytes != nil }

// Head returns a prefix of the value, which may be all of it. The prefix of a split value includes
// its head (see MaxHead). The prefix of any other value has at least 2+MaxHead bytes, unless the value
// is shorter. If HasHead is false, Head reads the file and may return ErrDamaged.
func (v *Value) Head() ([]byte, error) {
	if v.HasHead() {
		return v.bytes, nil
	}
	if v.slot.valid() {
		return v.Read()
	}
	prefix, err := v.f.readBlobPrefix(v.blob, int(v.skip)+min(v.Len(), headPrefix+MaxHead))
	if err != nil {
		return nil, err
	}
	return prefix[v.skip:], nil
}

// Read returns the bytes of the value. A value that is stored in the file is read into a new
// buffer. Read returns ErrDamaged if a page is corrupt.
func (v *Value) Read() ([]byte, error) {
	switch {
	case v.f == nil:
		return v.bytes, nil
	case v.slot.valid():
		buf := make([]byte, v.length)
		if err := v.f.readVerifiedAt(buf, v.slot.fileOffset(), func() error { return v.slot.verify(buf) }); err != nil {
			return nil, err
		}
		return buf, nil
	}
	all, err := v.f.readBlob(v.blob, int(v.skip+v.length), true)
	if err != nil {
		return nil, err
	}
	return all[v.skip:], nil
}

// ReadValues loads the values into memory, so that their Read and Head methods no longer read the
// file. It issues the reads in parallel, and returns the error of the first value that is unreadable.
//
// The values may share one buffer, so a caller that keeps a few of them for long should copy them.
func ReadValues(values []Value) error { return new(ValueReader).Read(values) }

// ValueReader loads values into a buffer that it reuses. The zero value is ready to use.
type ValueReader struct{ buf []byte }

// Read is like ReadValues, but the values are valid only until the next call.
func (r *ValueReader) Read(values []Value) error {
	r.loadInParallel(values)
	for i := range values {
		data, err := values[i].Read()
		if err != nil {
			return err
		}
		values[i] = ValueOf(data)
	}
	return nil
}

// maxValueGap is the largest gap, in bytes, between two values that are fetched by one read. It
// covers the unused end of a pack, and usually one value that is not wanted.
const maxValueGap = PageSize

// loadInParallel loads the values that consist of one contiguous part of the same file. It leaves a
// value unchanged if the read fails.
func (r *ValueReader) loadInParallel(values []Value) {
	var f *pageReader
	var ranges []fileRange
	for i := range values {
		v := &values[i]
		if v.f == nil || v.blob.more || f != nil && v.f != f {
			continue
		}
		f = v.f
		if v.slot.valid() {
			ranges = append(ranges, fileRange{offset: v.slot.fileOffset(), length: v.Len(), index: i})
		} else {
			ranges = append(ranges, fileRange{offset: pageOffset(v.blob.page), length: v.blob.pages * PageSize, index: i})
		}
	}
	if f == nil {
		return
	}
	r.buf = f.readRanges(ranges, maxValueGap, r.buf)
	for _, read := range ranges {
		if read.data == nil {
			continue
		}
		if data, err := values[read.index].extract(read.data); err == nil {
			values[read.index] = ValueOf(data)
		}
	}
}

// extract verifies the slot or the only run of v, and returns the value that it contains.
func (v *Value) extract(stored []byte) ([]byte, error) {
	if v.slot.valid() {
		return stored, v.slot.verify(stored)
	}
	got, err := verifyWholeRun(stored, v.blob)
	if err != nil {
		return nil, err
	}
	if size := int(v.skip + v.length); got.dataBytes != size {
		return nil, fmt.Errorf("%w: page %d (run): blob has %d bytes, expected %d", ErrDamaged, v.blob.page, got.dataBytes, size)
	}
	end := runHead + got.dataBytes
	return stored[runHead+v.skip : end : end], nil
}

// value returns a copy of an entry's value.
func (f *pageReader) value(e *entry) ([]byte, error) {
	v := f.lazyValue(e)
	return v.Read()
}

// leafValues returns handles to the values of the entries of a leaf. It loads as many of
// them as it can with one batch of reads.
func (f *pageReader) leafValues(page []byte) []Value {
	values := make([]Value, pageCount(page))
	for i := range values {
		e := leafEntry(page, i)
		values[i] = ValueOf(e.value)
		if e.form != formInline {
			values[i] = f.lazyValue(&e)
		}
	}
	new(ValueReader).loadInParallel(values)
	return values
}
