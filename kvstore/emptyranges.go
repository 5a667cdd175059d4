package kvstore

import (
	"strings"

	"github.com/tidwall/btree"

	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// emptyRanges caches ranges that have no visible key, but may have many tombstones. The first
// walk through a range records it, and later walks jump over it. ends maps the first key of each
// range to its exclusive end; no two ranges overlap.
type emptyRanges struct {
	ends btree.Map[string, tree.Bound]
}

// end returns the end of the range that contains key, if there is one.
func (s *emptyRanges) end(key string) (end tree.Bound, inside bool) {
	if s.ends.Len() == 0 {
		return end, false
	}
	s.ends.Descend(key, func(_ string, e tree.Bound) bool {
		end = e
		inside = !e.Some || key < e.Key
		return false
	})
	return end, inside
}

// add notes that nothing is visible from a key up to a bound.
func (s *emptyRanges) add(from string, to tree.Bound) {
	from, to.Key = strings.Clone(from), strings.Clone(to.Key) // keys lie many to a block of memory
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

// splitAt removes a key that has become visible from its range. Otherwise walks would miss the
// key.
func (s *emptyRanges) splitAt(key string) {
	if s.ends.Len() == 0 {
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
		s.ends.Set(from, tree.Bound{Key: key, Some: true})
	}
	if after := key + "\x00"; !end.Some || after < end.Key {
		s.ends.Set(after, end)
	}
}
