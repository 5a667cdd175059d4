package ocaml

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strconv"
)

// Offsets of the B+tree fields in the header of a Tokyo Cabinet file.
const (
	atComparator = 128 // offset of the comparator type, where 0 means bytewise key order
	atFirstLeaf  = 152
	atLastLeaf   = 160
	atKeyCount   = 184
)

// cabinet reads the B+tree of a Tokyo Cabinet file by following the linked list of leaves, without
// reading any branch pages. Each leaf is stored as a hash table record whose key is the leaf ID in
// hexadecimal. Its value has this layout, in which all numbers are variable-length integers:
//
//	previous leaf | next leaf | for each entry: key length, value length, 0, key, value
type cabinet struct {
	*hashFile
	visit   func(key, value []byte) error
	store   Store
	keys    uint64
	lastKey []byte
}

func readCabinet(name string, r io.ReaderAt, size int64, visit func(key, value []byte) error) (Store, error) {
	file, err := openHashFile(name, r, size)
	if err != nil {
		return Store{}, err
	}
	if file.header[atComparator] != 0 {
		return Store{}, file.positionAt(atComparator).corrupt("the keys are not in bytewise order")
	}
	c := cabinet{hashFile: file, visit: visit, store: Store{LeftOpen: file.header[atFlags]&flagOpen != 0}}
	var previous uint64
	for id := file.field(atFirstLeaf); id != 0; {
		next, err := c.readLeaf(id, previous)
		if err != nil {
			return Store{}, err
		}
		previous = id
		id = next
	}
	if previous != file.field(atLastLeaf) || c.keys != file.field(atKeyCount) {
		return Store{}, file.positionAt(atLastLeaf).corrupt("the header specifies %d keys and last leaf %d, but the file has %d keys and last leaf %d",
			file.field(atKeyCount), file.field(atLastLeaf), c.keys, previous)
	}
	return c.store, nil
}

// readLeaf reads the entries of a leaf and returns the ID of the next leaf, or 0 after the last
// leaf. It verifies the link to the previous leaf, which rules out cycles.
func (c *cabinet) readLeaf(id, previous uint64) (next uint64, err error) {
	leaf, err := c.find(strconv.FormatUint(id, 16))
	if err != nil {
		return 0, err
	}
	before := leaf.number()
	next = leaf.number()
	if leaf.err == nil && before != previous {
		return 0, leaf.pos.corrupt("leaf %d follows leaf %d, but links back to leaf %d", id, previous, before)
	}
	for leaf.more() {
		keyLength := leaf.number()
		valueLength := leaf.number()
		duplicates := leaf.number()
		key := leaf.bytes(keyLength)
		value := leaf.bytes(valueLength)
		if leaf.err != nil {
			break
		}
		if duplicates != 0 || bytes.Compare(key, c.lastKey) <= 0 {
			return 0, leaf.pos.corrupt("key %.40q is out of order or duplicated", key)
		}
		if err := c.handleEntry(leaf.pos, key, value); err != nil {
			return 0, err
		}
		c.keys++
		c.lastKey = key
	}
	if leaf.err != nil {
		return 0, leaf.pos.unreadable("a leaf", leaf.err)
	}
	return next, nil
}

// masterKeys are the internal keys that store the master and its lease. They are ignored because
// they are meaningless in another cluster.
var masterKeys = []string{"*master", "*lease", "*lease2"}

// handleEntry dispatches an entry by the first byte of its key. User keys begin with @ and are
// passed to visit. Internal keys begin with * and provide the store's metadata.
func (c *cabinet) handleEntry(at Position, key, value []byte) error {
	switch {
	case key[0] == '@':
		return c.visit(key[1:], value)
	case key[0] != '*':
		return at.corrupt("key %.40q begins with neither @ nor *", key)
	case string(key) == "*i":
		if len(value) != 8 || binary.LittleEndian.Uint64(value) >= uint64(End) {
			return at.corrupt("invalid instance number %.40q", value)
		}
		c.store.Next = int64(binary.LittleEndian.Uint64(value)) + 1
	case string(key) == "*j":
		done, err := strconv.ParseUint(string(value), 10, 31)
		if err != nil {
			return at.corrupt("invalid update count %.40q", value)
		}
		c.store.Done = int(done)
	case string(key) == "*cluster_id":
		c.store.ClusterID = string(value)
	case !slices.Contains(masterKeys, string(key)):
		c.store.Nursery = true
	}
	return nil
}
