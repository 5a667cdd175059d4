package memtree

import (
	"sync/atomic"

	"github.com/zeebo/xxh3"
)

// filter is a Bloom filter of the keys that were ever added to a Map or its clones. Most lookups in a large
// memtable are for keys that it does not have. A search takes about eight CPU cache misses to find that out, and
// the filter takes one, because all bits of a key are in the same word.
//
// Clones share the filter, so its words are atomic. A key that is only in another clone merely causes a search.
type filter [filterWords]atomic.Uint64

const (
	// filterWords gives the filter 256 KiB. It rejects 99% of the missing keys in a Map of 130,000 keys, and half
	// of them in a Map of a million.
	filterWords = 1 << 15
	// minFilteredKeys is the size at which a Map gets its filter.
	minFilteredKeys = 2048
)

// bitsOf returns the word of key, and the three bits that represent key in it.
func (f *filter) bitsOf(key string) (word *atomic.Uint64, bits uint64) {
	h := xxh3.HashString(key)
	return &f[h>>32%filterWords], 1<<(h&63) | 1<<(h>>6&63) | 1<<(h>>12&63)
}

func (f *filter) add(key string) {
	word, bits := f.bitsOf(key)
	word.Or(bits)
}

// excludes reports whether key was certainly never added. f may be nil.
func (f *filter) excludes(key string) bool {
	if f == nil {
		return false
	}
	word, bits := f.bitsOf(key)
	return word.Load()&bits != bits
}

// addToFilter records a key that was just added to m, and creates the filter once m is large enough.
func (m *Map) addToFilter(key string) {
	switch {
	case m.filter != nil:
		m.filter.add(key)
	case m.Len() >= minFilteredKeys:
		m.filter = new(filter)
		it := m.Iterator()
		for more := it.Seek(""); more; more = it.Next() {
			m.filter.add(it.Key())
		}
	}
}
