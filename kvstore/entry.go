package kvstore

// entry is a memtable's record for one key: flags and the place of the value in the arena. It is
// one word without a pointer, so that millions of them cost the garbage collector nothing. Zero
// means no entry.
//
//	bit 0 present | 1 deleted | 2 shadows | 3 unresolved | 4 whole block | 5..17 length | 18..33 offset | 34.. block
type entry uint64

const (
	entryPresent    entry = 1 << iota // set in every entry, so that none is zero
	entryDeleted                      // a tombstone: the key is visible below, and removed here
	entryShadows                      // the key is also visible below, and no prefix tombstone hides it
	entryUnresolved                   // it is unknown whether the key is visible below
	entryWholeBlock                   // the value is a block of its own; length and offset are unused
)

const (
	lengthShift = 5
	offsetShift = lengthShift + 13
	blockShift  = offsetShift + 16
)

// tombstone is the entry of a deleted key.
const tombstone = entryPresent | entryDeleted | entryShadows

func (e entry) deleted() bool    { return e&entryDeleted != 0 }
func (e entry) shadows() bool    { return e&entryShadows != 0 }
func (e entry) unresolved() bool { return e&entryUnresolved != 0 }

// netKeys is by how much the entry changes the number of visible keys.
func (e entry) netKeys(key string, below lookup) (int, error) {
	switch {
	case e.deleted():
		return -1, nil
	case e.unresolved():
		visible, err := below(key)
		if visible {
			return 0, err
		}
		return 1, err
	case e.shadows():
		return 0, nil
	default:
		return 1, nil
	}
}

// valueBlocks hold the values of a memtable. Blocks are only appended, and written only where no
// entry points yet, so views may read a copy of the slice without a lock.
type valueBlocks [][]byte

// of returns an entry's value, which nobody may change.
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
