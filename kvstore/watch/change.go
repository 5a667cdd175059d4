package watch

import (
	"bytes"
	"encoding/binary"
	"errors"
)

// Kind says what a change did.
type Kind uint8

// The kinds of changes. Whatever an update is, these are its effects.
const (
	Set          Kind = iota + 1 // Key has Value now, which may be the one that it had
	Delete                       // Key was there, and is gone
	DeletePrefix                 // all keys that begin with Key are gone
)

// String returns the name of the command that has this effect.
func (k Kind) String() string { return [...]string{"none", "set", "delete", "delete-prefix"}[k] }

// Change is one effect of an update.
type Change struct {
	Kind  Kind
	Key   string // of DeletePrefix: the prefix, never shorter than the one that is watched
	Value []byte // of Set
}

// ErrMalformed says that bytes are not what a node sends to a watcher.
var ErrMalformed = errors.New("watch: malformed message")

// MaxChangeOverhead is how many bytes an encoded change has beside its key and value, at most.
const MaxChangeOverhead = 1 + 2*binary.MaxVarintLen32

// AppendChange appends the encoding of a change: its kind, both lengths as varints, key and value.
func AppendChange(b []byte, kind Kind, key string, value []byte) []byte {
	b = binary.AppendUvarint(append(b, byte(kind)), uint64(len(key)))
	b = binary.AppendUvarint(b, uint64(len(value)))
	return append(append(b, key...), value...)
}

// CutChange reads the change at the beginning of b without copying it. size is the length of its
// encoding, or 0 if b begins with none.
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

// decodeChanges copies keys and values, so that one that the application keeps holds on to no message.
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
