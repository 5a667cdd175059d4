package kvstore

import (
	"github.com/openvstorage/arakoon-go/kvstore/internal/memtree"
)

// entry is a memtable's record for one key. It packs flags and the location of the value in the
// arena into one word without pointers, so that the garbage collector does not have to scan
// millions of entries. The zero value means that there is no entry.
//
//	bit 0 present | 1 deleted | 2 shadows | 3 unresolved | 4 whole block | 5 link | 6..18 length | 19..34 offset | 35.. block
type entry uint64

const (
	// entryPresent is set in every entry, so that no entry is zero.
	entryPresent entry = 1 << iota
	// entryDeleted marks a tombstone, which hides a key in the older state underneath the memtable.
	entryDeleted
	// entryShadows is set if the entry is known to override a live key in the older state
	// underneath the memtable. A key that is hidden by a prefix tombstone is not live.
	entryShadows
	// entryUnresolved is set if it is unknown whether the entry adds a key or overwrites one,
	// because the key has not been looked up in the older state underneath the memtable.
	entryUnresolved
	// entryWholeBlock is set if the value occupies a whole arena block. The entry's length and
	// offset bits are then unused.
	entryWholeBlock
	// entryLink is set if the stored bytes are not the value, but another key. The entry then has the
	// value that this key has in the older state underneath the memtable. A link names a key rather than
	// a position in the file, because checkpoints move values but do not change that state's content.
	entryLink
)

const (
	lengthShift = 6
	offsetShift = lengthShift + 13
	blockShift  = offsetShift + 16
)

// tombstone is the entry of a deleted key.
const tombstone = entryPresent | entryDeleted | entryShadows

func (e entry) deleted() bool    { return e&entryDeleted != 0 }
func (e entry) link() bool       { return e&entryLink != 0 }
func (e entry) shadows() bool    { return e&entryShadows != 0 }
func (e entry) unresolved() bool { return e&entryUnresolved != 0 }

// netKeys returns the entry's effect on the key count: -1 for a tombstone, 0 for an overwrite, and
// 1 for a new key.
func (e entry) netKeys(key string, below lookup) (int, error) {
	if !e.unresolved() {
		return e.resolvedNetKeys(), nil
	}
	visible, err := below(key)
	if visible {
		return 0, err
	}
	return 1, err
}

// resolvedNetKeys is like netKeys for an entry that is not unresolved.
func (e entry) resolvedNetKeys() int {
	switch {
	case e.deleted():
		return -1
	case e.shadows():
		return 0
	default:
		return 1
	}
}

// entryMap is a memtree.Map whose values are entries. The following methods only convert those values.
type entryMap struct{ memtree.Map }

func (m *entryMap) Get(key string) (entry, bool) {
	e, found := m.Map.Get(key)
	return entry(e), found
}

func (m *entryMap) GetAt(index int) (string, entry, bool) {
	key, e, found := m.Map.GetAt(index)
	return key, entry(e), found
}

func (m *entryMap) Ascend(from string, fn func(string, entry) bool) {
	m.Map.Ascend(from, func(key string, e uint64) bool { return fn(key, entry(e)) })
}

// valueBlocks holds the values of a memtable. Blocks are only appended, and bytes that an entry
// refers to are never modified, so views can read a copy of the slice without locking.
type valueBlocks [][]byte

// of returns the value of e, or the source key if e is a link. The caller must not modify it.
func (v valueBlocks) of(e entry) []byte {
	if e.deleted() {
		return nil
	}
	block := v[e>>blockShift]
	if e&entryWholeBlock != 0 {
		return block
	}
	from := int(e >> offsetShift & (1<<(blockShift-offsetShift) - 1))
	to := from + int(e>>lengthShift&(1<<(offsetShift-lengthShift)-1))
	return block[from:to:to]
}
