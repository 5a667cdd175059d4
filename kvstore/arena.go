package kvstore

import "strings"

// arena holds the keys and values of one memtable in large blocks, so that the garbage collector
// need not visit millions of allocations. Overwritten values stay until the whole memtable is
// dropped; freeze points bound that waste, since they count writes.
type arena struct {
	keys      slab
	values    valueBlocks
	used      int // bytes used in the current block
	block     int // index in values of the current block
	blockSize int // size of the current block; 0: there is none yet
}

// store copies a value and returns the entry that points at it.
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

// slab copies keys and values into shared blocks, for the answer of one walk or for a memtable.
// One live copy keeps its whole block alive.
type slab struct {
	keys      strings.Builder
	values    []byte
	blockSize int // size of the newest block
}

// Blocks double in size from minBlockBytes to maxBlockBytes. A key or value of more than
// maxPackedBytes gets an allocation of its own.
const (
	minBlockBytes  = 256
	maxBlockBytes  = 32 << 10
	maxPackedBytes = 4 << 10
)

// nextBlockSize returns the size of the next block.
func (s *slab) nextBlockSize() int {
	s.blockSize = min(max(2*s.blockSize, minBlockBytes), maxBlockBytes)
	return s.blockSize
}

// copyKey returns a copy of a key.
func (s *slab) copyKey(key []byte) string {
	if len(key) > maxPackedBytes {
		return string(key)
	}
	offset := s.reserve(len(key))
	s.keys.Write(key)
	return s.keys.String()[offset:]
}

// copyString returns a copy of a key that is a string.
func (s *slab) copyString(key string) string {
	if len(key) > maxPackedBytes {
		return strings.Clone(key)
	}
	offset := s.reserve(len(key))
	s.keys.WriteString(key)
	return s.keys.String()[offset:]
}

// reserve makes sure that n more bytes fit the current block of keys, and returns their offset.
func (s *slab) reserve(n int) int {
	if s.keys.Cap()-s.keys.Len() < n {
		s.keys = strings.Builder{}
		s.keys.Grow(max(n, s.nextBlockSize()))
	}
	return s.keys.Len()
}

// copyValue returns a copy of a value; it is not nil.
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
