package kvstore

import "strings"

// arena stores the keys and values of one memtable in large blocks, so that the garbage collector
// does not have to scan millions of small allocations. Overwritten values are not freed until the
// whole memtable is dropped. This waste is bounded, because overwrites also count towards the next
// checkpoint.
type arena struct {
	keys      slab
	values    valueBlocks
	used      int // bytes used in the current block
	block     int // index of the current block in arena.values
	blockSize int // size of the current block, or 0 if none is allocated
}

// store copies value into the arena and returns an entry that refers to the copy.
func (a *arena) store(value []byte) entry {
	if len(value) > maxPackedBytes {
		a.values = append(a.values, append(make([]byte, 0, len(value)), value...))
		return entryPresent | entryWholeBlock | entry(len(a.values)-1)<<blockShift
	}
	if a.blockSize == 0 || a.blockSize-a.used < len(value) {
		a.blockSize = max(len(value), min(max(2*a.blockSize, minBlockBytes), maxBlockBytes))
		a.values = append(a.values, make([]byte, a.blockSize))
		a.block = len(a.values) - 1
		a.used = 0
	}
	e := entryPresent | entry(len(value))<<lengthShift | entry(a.used)<<offsetShift | entry(a.block)<<blockShift
	a.used += copy(a.values[a.block][a.used:], value)
	return e
}

// slab is a bump allocator. It holds either the keys of a memtable, or the keys and values that a
// range scan copies from the tree. A block cannot be garbage collected while any slice of it is in
// use.
type slab struct {
	keys      strings.Builder
	values    []byte
	blockSize int // size of the most recently allocated block
}

// Blocks double in size from minBlockBytes up to maxBlockBytes. A key or value larger than
// maxPackedBytes is allocated separately.
const (
	minBlockBytes  = 256
	maxBlockBytes  = 32 << 10
	maxPackedBytes = 4 << 10
)

func (s *slab) nextBlockSize() int {
	s.blockSize = min(max(2*s.blockSize, minBlockBytes), maxBlockBytes)
	return s.blockSize
}

// copyKey copies key into the slab and returns the copy as a string.
func (s *slab) copyKey(key []byte) string {
	if len(key) > maxPackedBytes {
		return string(key)
	}
	offset := s.reserve(len(key))
	s.keys.Write(key)
	return s.keys.String()[offset:]
}

// copyString is like copyKey, but takes a string. It does not copy the result of the latest copyKey again.
func (s *slab) copyString(key string) string {
	if stored := s.keys.String(); strings.HasSuffix(stored, key) {
		return stored[len(stored)-len(key):]
	}
	if len(key) > maxPackedBytes {
		return strings.Clone(key)
	}
	offset := s.reserve(len(key))
	s.keys.WriteString(key)
	return s.keys.String()[offset:]
}

// reserve ensures that the current key block has space for n more bytes, and returns the offset at
// which they will be written.
func (s *slab) reserve(n int) int {
	if s.keys.Cap()-s.keys.Len() < n {
		s.keys = strings.Builder{}
		s.keys.Grow(max(n, s.nextBlockSize()))
	}
	return s.keys.Len()
}

// copyValue copies value into the slab. The result is never nil.
func (s *slab) copyValue(value []byte) []byte {
	if len(value) > maxPackedBytes {
		return append(make([]byte, 0, len(value)), value...)
	}
	if s.values == nil || cap(s.values)-len(s.values) < len(value) {
		s.values = make([]byte, 0, max(len(value), s.nextBlockSize()))
	}
	offset := len(s.values)
	s.values = append(s.values, value...)
	return s.values[offset:len(s.values):len(s.values)]
}
