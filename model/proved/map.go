package proved

import (
	"iter"
	"math"
	"slices"
)

// Map is a total function whose default value is the zero V. The zero Map is ready to use.
//
// Access takes constant time if the keys are consecutive from the lowest or the highest key to the
// requested one, and logarithmic time otherwise. Inserting a key moves all higher keys.
//
// As with a slice, an assignment yields a second reference to the same cells. Use [Map.Clone] to obtain
// an independent Map, and [Map.Edit] to modify a nested one. The operator == compares references.
type Map[V comparable] struct {
	table *table[V]
}

type table[V comparable] struct {
	// shared is set if more than one Map may refer to the table, which is then immutable. All tables
	// that are nested in a shared table are also shared.
	shared bool
	// cells is sorted by key and is never empty.
	cells []cell[V]
	// inline holds the cells of a small table, which saves an allocation.
	inline [3]cell[V]
}

type cell[V comparable] struct {
	key   int64
	value V
}

// sharer is implemented by pointers to Maps.
type sharer interface{ share() }

// noKey is higher than all keys.
const noKey = math.MaxInt64

// find returns the index of the first cell whose key is at least key, and whether the keys are equal.
func (t *table[V]) find(key int64) (index int, found bool) {
	if t == nil {
		return 0, false
	}
	cells := t.cells
	last := len(cells) - 1
	if key > cells[last].key {
		return len(cells), false
	}
	if offset := uint64(cells[last].key - key); offset <= uint64(last) && cells[last-int(offset)].key == key {
		return last - int(offset), true
	}
	if offset := uint64(key - cells[0].key); offset <= uint64(last) && cells[offset].key == key {
		return int(offset), true
	}
	for index < last {
		middle := (index + last) / 2
		if cells[middle].key < key {
			index = middle + 1
		} else {
			last = middle
		}
	}
	return index, cells[index].key == key
}

// At returns the value for key. If that value is a Map, it must be cloned before it is modified or kept.
func (m Map[V]) At(key int64) (value V) {
	if index, found := m.table.find(key); found {
		return m.table.cells[index].value
	}
	return value
}

// Set changes the value for key. If the value is a Map, Set stores a clone of it.
func (m *Map[V]) Set(key int64, value V) {
	if m.At(key) == value {
		return
	}
	target := m.Edit(key)
	*target = value
	if nested, ok := any(target).(sharer); ok {
		nested.share()
	}
}

// Edit returns a pointer to the value for key, through which a nested Map can be modified:
//
//	s.Vote.Edit(n).Edit(b).Set(i, true)
//
// The pointer is valid until m or an enclosing value is next modified or cloned.
func (m *Map[V]) Edit(key int64) *V {
	index, found := m.table.find(key)
	if m.table == nil || m.table.shared {
		private := new(table[V])
		private.cells = append(private.inline[:0], m.cells()...)
		m.table = private
	}
	if !found {
		m.table.cells = slices.Insert(m.table.cells, index, cell[V]{key: key})
	}
	return &m.table.cells[index].value
}

// Clone returns an independent copy of m. The cells are copied only when either Map is modified.
func (m Map[V]) Clone() Map[V] {
	m.share()
	return m
}

// All iterates in ascending order over the keys whose values are not the zero V. It may yield a nested
// Map in which all values have been reset to zero. The loop must not modify m.
func (m Map[V]) All() iter.Seq2[int64, V] {
	return func(yield func(int64, V) bool) {
		var zero V
		for _, c := range m.cells() {
			if c.value != zero && !yield(c.key, c.value) {
				return
			}
		}
	}
}

func (m Map[V]) cells() []cell[V] {
	if m.table == nil {
		return nil
	}
	return m.table.cells
}

func (m *Map[V]) share() {
	if m.table != nil && !m.table.shared {
		m.table.share()
	}
}

func (t *table[V]) share() {
	t.shared = true
	for index := range t.cells {
		nested, ok := any(&t.cells[index].value).(sharer)
		if !ok {
			return
		}
		nested.share()
	}
}

// next returns the lowest stored key that is at least from, or noKey.
func (m Map[V]) next(from int64) int64 {
	index, _ := m.table.find(from)
	if index == len(m.cells()) {
		return noKey
	}
	return m.table.cells[index].key
}

// tabulate returns the Map that has the given values at the keys that next enumerates.
func tabulate[V comparable](next func(from int64) int64, value func(key int64) V) (m Map[V]) {
	for key := next(math.MinInt64); key != noKey; key = next(key + 1) {
		m.Set(key, value(key))
	}
	return m
}
