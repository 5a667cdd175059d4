package mvcc

import (
	"bytes"

	"github.com/openvstorage/arakoon-go/core/rare"
)

// Reader provides read access to an ordered key-value map. The map must not change while this
// package reads it. This package never calls a Reader method from within an Ascend callback, and
// never modifies a returned value.
type Reader interface {
	// Get returns the value of key. The value must remain valid until the next call to any method.
	Get(key string) (value []byte, found bool)
	// Ascend calls visit for each key in [from, to) in ascending order, until visit returns false.
	// The upper bound is never empty. The value needs to remain valid only during the call to
	// visit, but the key may be retained.
	Ascend(from, to string, visit func(key string, value []byte) bool)
	// Count returns the number of keys in [from, to).
	Count(from, to string) int
	// Err returns the first read error. After an error, the results of the other methods are
	// undefined.
	Err() error
}

// Record is a value of the map that may not have been loaded completely.
type Record struct {
	// Bytes is the whole value if Handle is nil. Otherwise it is a prefix that covers at least the head
	// of a version (see version.go).
	Bytes []byte
	Len   int // length of the whole value
	// Handle identifies the value in a call to HeadReader.Load.
	Handle any
}

// HeadReader is a Reader that can read the metadata of a version without its value. This package uses
// these methods if its Reader has them. A Record remains valid for as long as the map does not change.
type HeadReader interface {
	Reader
	// Find is like Get.
	Find(key string) (r Record, found bool)
	// Scan is like Ascend.
	Scan(from, to string, visit func(key string, r Record) bool)
	// Load returns the whole values for the given handles, and may read them in parallel. The store
	// must not retain the results. Load may be called from within a Scan callback.
	Load(handles []any) [][]byte
}

// limit returns usual, unless a simulation has lowered the limit of the site. The Reader carries the hook,
// because it is the only argument that all functions of this package have.
func (s *state) limit(site rare.Site, usual int) int {
	if r, ok := s.reader.(interface{ Rare() rare.Hook }); ok {
		return rare.Limit(r.Rare(), site, usual)
	}
	return usual
}

// wholeRecords implements HeadReader for a Reader that always loads whole values.
type wholeRecords struct{ Reader }

func wholeRecord(value []byte) Record { return Record{Bytes: bytes.Clone(value), Len: len(value)} }

// Find implements HeadReader.
func (r wholeRecords) Find(key string) (Record, bool) {
	value, found := r.Get(key)
	return wholeRecord(value), found
}

// Scan implements HeadReader.
func (r wholeRecords) Scan(from, to string, visit func(string, Record) bool) {
	r.Ascend(from, to, func(key string, value []byte) bool { return visit(key, wholeRecord(value)) })
}

// Load implements HeadReader. It is never needed, because no Record has a handle.
func (wholeRecords) Load([]any) [][]byte { return nil }

// Source describes the existing entry that Space.Copy refers to.
type Source struct {
	Key   string
	Len   int  // length of the value
	Split bool // whether the value is a split record, which the store can move without rewriting it
}

// Space is a writable Reader. An empty Space represents a new key space at revision 1. An implementation
// must copy all arguments of type []byte.
type Space interface {
	Reader
	// Set stores value under key. The implementation may retain key.
	Set(key string, value []byte)
	// SetKnown is like Set for a caller that knows whether key exists, which saves a lookup.
	SetKnown(key string, value []byte, exists bool)
	// Insert is like Set for a key that does not exist.
	Insert(key, value []byte)
	// Copy stores the present value of from.Key under key, which must not exist. It should not load
	// the value. The caller overwrites or deletes from.Key afterwards.
	Copy(key []byte, from Source)
	Delete(key string)
	// DeleteKnown is like Delete for a caller that knows that key exists, which saves a lookup.
	DeleteKnown(key []byte)
	DeletePrefix(prefix string)
}
