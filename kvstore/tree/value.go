package tree

// Value is a value that was found. A large one lies in the file until somebody reads it:
// then its root must still be retained.
type Value struct {
	bytes  []byte // all of it, if f is nil
	f      *pageReader
	blob   blobRef
	skip   int // bytes of the key that the blob begins with
	length int
}

// ValueOf returns the value that b holds.
func ValueOf(b []byte) Value { return Value{bytes: b, length: len(b)} }

// lazyValue returns an entry's value: a copy if it is in the page, else a reference to its blob.
func (f *pageReader) lazyValue(e *entry) Value {
	if e.form == formInline {
		return ValueOf(append(make([]byte, 0, len(e.value)), e.value...))
	}
	return Value{f: f, blob: e.blob, skip: max(e.keyLen-maxInlineKey, 0), length: e.valueLen}
}

// Len is the length in bytes; it reads nothing.
func (v *Value) Len() int { return v.length }

// InFile reports whether the value must be read from the file.
func (v *Value) InFile() bool { return v.f != nil }

// Read returns the value; what lies in the file is a fresh copy. ErrDamaged if a page is.
func (v *Value) Read() ([]byte, error) {
	if v.f == nil {
		return v.bytes, nil
	}
	all, err := v.f.readBlob(v.blob, v.skip+v.length, true)
	if err != nil {
		return nil, err
	}
	return all[v.skip:], nil
}

// value returns a copy of an entry's value.
func (f *pageReader) value(e *entry) ([]byte, error) {
	v := f.lazyValue(e)
	return v.Read()
}
