package watch

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// Kind is the type of a Change.
type Kind uint8

// The effects of every update are expressed using these kinds of change.
const (
	Set          Kind = iota + 1 // Key was set to Value, which may equal its previous value
	Delete                       // Key existed and was deleted
	DeletePrefix                 // all keys that start with Key were deleted
)

// String returns the name of the kind, such as "set" or "delete-prefix".
func (k Kind) String() string { return [...]string{"none", "set", "delete", "delete-prefix"}[k] }

// Change is one effect of an update.
type Change struct {
	Kind Kind
	// Key is the affected key. For DeletePrefix it is the deleted prefix, which is never shorter
	// than the watched prefix.
	Key string
	// Value is the new value for Set, and nil otherwise.
	Value []byte
}

// ErrMalformed is returned when a watch message cannot be decoded.
var ErrMalformed = errors.New("watch: malformed message")

// MaxChangeOverhead is the maximum size, in bytes, of an encoded change excluding its key and
// value.
const MaxChangeOverhead = 1 + 2*binary.MaxVarintLen32

// AppendChange appends an encoded change to b. The encoding consists of the kind, the key and value
// lengths as varints, the key, and the value.
func AppendChange(b []byte, kind Kind, key string, value []byte) []byte {
	b = binary.AppendUvarint(append(b, byte(kind)), uint64(len(key)))
	b = binary.AppendUvarint(b, uint64(len(value)))
	return append(append(b, key...), value...)
}

// CutChange decodes the change at the start of b. The returned key and value alias b. size is the
// length of the encoded change, or 0 if b does not start with a valid change.
func CutChange(b []byte) (kind Kind, key, value []byte, size int) {
	if len(b) == 0 || Kind(b[0]) < Set || Kind(b[0]) > DeletePrefix {
		return 0, nil, nil, 0
	}
	keyBytes, n := binary.Uvarint(b[1:])
	valueBytes, m := binary.Uvarint(b[1+max(n, 0):])
	if n <= 0 || m <= 0 {
		return 0, nil, nil, 0
	}
	rest := b[1+n+m:]
	if keyBytes > uint64(len(rest)) || valueBytes > uint64(len(rest))-keyBytes {
		return 0, nil, nil, 0
	}
	return Kind(b[0]), rest[:keyBytes], rest[keyBytes:][:valueBytes], 1 + n + m + int(keyBytes+valueBytes)
}

// decodeChanges decodes all changes in b. It copies keys and values, so that an application that
// retains one does not keep the whole message in memory.
func decodeChanges(b []byte) (changes []Change, err error) {
	for len(b) > 0 {
		kind, key, value, size := CutChange(b)
		if size == 0 {
			return nil, ErrMalformed
		}
		c := Change{Kind: kind, Key: string(key)}
		if kind == Set {
			c.Value = bytes.Clone(value)
		}
		changes = append(changes, c)
		b = b[size:]
	}
	return changes, nil
}
