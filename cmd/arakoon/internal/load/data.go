package load

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"sync/atomic"
)

// ErrWrong is in the error of a read that returned what a correct store can't have returned.
var ErrWrong = errors.New("a wrong answer")

const (
	// KeyBytes is the length of a key without its prefix.
	KeyBytes = 16
	// MinValueBytes is what the version takes of a value.
	MinValueBytes = 8
)

// Data is a set of keys in one store, and what may be read from each. A value is a version and bytes that
// follow from key and version. Only one client writes a key at a time, so its versions ascend: a read must
// return one between the last that was acknowledged before the read and the last that was sent.
type Data struct {
	keys       []key // ascending
	valueBytes int
}

type key struct {
	name               string
	sent, acknowledged atomic.Uint64 // versions, from 1
	// doubtful is set when an update had no answer. That one may yet replace a later version.
	doubtful atomic.Bool
}

// NewData names so many keys: the prefix, and hexadecimal digits that are spread evenly, as those of hashes are.
// Values have valueBytes, which is MinValueBytes at least.
func NewData(prefix string, keys, valueBytes int) *Data {
	d := &Data{keys: make([]key, keys), valueBytes: valueBytes}
	step := math.MaxUint64 / uint64(keys)
	for i := range d.keys {
		d.keys[i].name = fmt.Sprintf("%s%0*x", prefix, KeyBytes, uint64(i)*step)
	}
	return d
}

// appendValue appends a version of the i-th key's value. It doesn't compress.
func (d *Data) appendValue(b []byte, i int, version uint64) []byte {
	end := len(b) + d.valueBytes
	b = binary.LittleEndian.AppendUint64(b, version)
	for x := uint64(i)<<32 ^ version; len(b) < end; {
		x = (x ^ x>>29 + 1) * 0x9e3779b97f4a7c15
		b = binary.LittleEndian.AppendUint64(b, x^x>>32)
	}
	return b[:end]
}

// verify judges a value of the i-th key. oldest is the version that was acknowledged when the read began.
// scratch has room for a value, and eight bytes more.
func (d *Data) verify(i int, oldest uint64, value, scratch []byte) error {
	k := &d.keys[i]
	if len(value) != d.valueBytes {
		return fmt.Errorf("%w: key %q has a value of %d bytes, and %d were written", ErrWrong, k.name, len(value), d.valueBytes)
	}
	version := binary.LittleEndian.Uint64(value)
	if version > k.sent.Load() || !bytes.Equal(value, d.appendValue(scratch[:0], i, version)) {
		return fmt.Errorf("%w: key %q has a value that was never written to it", ErrWrong, k.name)
	}
	if version < oldest && !k.doubtful.Load() {
		return fmt.Errorf("%w: key %q has version %d, though %d was acknowledged before", ErrWrong, k.name, version, oldest)
	}
	return nil
}
