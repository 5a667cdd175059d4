package kvstore

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/internal/sorted"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// emptyRanges caches key ranges that contain no live key but may contain many tombstones. The first
// scan through such a range records it, and later scans jump over it.
type emptyRanges struct {
	// ends maps the first key of each range to its exclusive upper bound. The ranges do not
	// overlap. It is nil until the first range is added.
	ends sorted.Map[string, tree.Bound]
	// usedAfter is the number of deleted entries that a scan skips before it uses this cache.
	usedAfter int
}

// end returns the upper bound of the cached range that contains key, if there is one.
func (s *emptyRanges) end(key string) (end tree.Bound, inside bool) {
	if s.ends == nil || s.ends.Len() == 0 {
		return end, false
	}
	s.ends.Descend(key, func(_ string, e tree.Bound) bool {
		end = e
		inside = !e.Some || key < e.Key
		return false
	})
	return end, inside
}

// add records that the range [from, to) contains no live key, merging it with cached ranges that it
// overlaps or touches.
func (s *emptyRanges) add(from string, to tree.Bound) {
	if s.ends == nil {
		s.ends = new(btree.Map[string, tree.Bound])
	}
	// Clone the keys, so that the cache does not pin the large memory blocks that they point into.
	from = strings.Clone(from)
	to.Key = strings.Clone(to.Key)
	s.ends.Descend(from, func(key string, e tree.Bound) bool {
		if !e.Some || from <= e.Key {
			from = key
		}
		return false
	})
	var inside []string
	s.ends.Ascend(from, func(key string, e tree.Bound) bool {
		if to.Some && key > to.Key {
			return false
		}
		inside = append(inside, key)
		if to.Some && (!e.Some || e.Key > to.Key) {
			to = e
		}
		return true
	})
	for _, key := range inside {
		s.ends.Delete(key)
	}
	s.ends.Set(from, to)
}

// splitAt removes key from the cached range that contains it. It must be called whenever a key is
// set, or later scans would skip that key.
func (s *emptyRanges) splitAt(key string) {
	if s.ends == nil || s.ends.Len() == 0 {
		return
	}
	var from string
	end := tree.Bound{}
	inside := false
	s.ends.Descend(key, func(k string, e tree.Bound) bool {
		from = k
		end = e
		inside = !e.Some || key < e.Key
		return false
	})
	if !inside {
		return
	}
	s.ends.Delete(from)
	if from < key {
		s.ends.Set(from, tree.Below(strings.Clone(key))) // see add
	}
	if after := key + "\x00"; !end.Some || after < end.Key {
		s.ends.Set(after, end)
	}
}
