package tree

// Value is a handle to the value of an entry. A large value is not loaded from the file until Read
// is called, so the Root that it came from must be retained until then.
type Value struct {
	bytes  []byte // the complete value, if it is in memory
	f      *pageReader
	blob   blobRef
	skip   int // number of key bytes that precede the value in the blob
	length int
}

// ValueOf returns an in-memory Value that refers to b.
func ValueOf(b []byte) Value { return Value{bytes: b, length: len(b)} }

// lazyValue returns a copy of the entry's value if it is stored inline, and a reference to its blob
// otherwise.
func (f *pageReader) lazyValue(e *entry) Value {
	if e.form == formInline {
		return ValueOf(append(make([]byte, 0, len(e.value)), e.value...))
	}
	return Value{f: f, blob: e.blob, skip: max(e.keyLen-maxInlineKey, 0), length: e.valueLen}
}

// Len returns the length of the value in bytes, without reading the file.
func (v *Value) Len() int { return v.length }

// InFile reports whether the value must be read from the file.
func (v *Value) InFile() bool { return v.f != nil }

// Read returns the bytes of the value. A value that is stored in the file is read into a new
// buffer. Read returns ErrDamaged if a page is corrupt.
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
