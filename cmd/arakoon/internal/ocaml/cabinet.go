package ocaml

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strconv"
)

// Offsets of the B+tree's fields in the header of a Tokyo Cabinet file.
const (
	atComparator = 128 // 0: by bytes
	atFirstLeaf  = 152
	atLastLeaf   = 160
	atKeyCount   = 184
)

// cabinet reads the B+tree of a Tokyo Cabinet file along the chain of its leaves. A leaf is the record
// whose key is its id in hexadecimal:
//
//	previous leaf | next leaf | for each key: its length, the value's length, 0, key, value
//
// All numbers there are of variable length. Branches aren't read.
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
		return Store{}, file.placeOf(atComparator).damage("its keys aren't ordered by their bytes")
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
		return Store{}, file.placeOf(atLastLeaf).damage("the header wants %d keys up to leaf %d; there are %d up to leaf %d",
			file.field(atKeyCount), file.field(atLastLeaf), c.keys, previous)
	}
	return c.store, nil
}

// readLeaf returns the id of the next leaf, or 0. The link back must fit, so the chain has no cycle.
func (c *cabinet) readLeaf(id, previous uint64) (next uint64, err error) {
	leaf, err := c.find(strconv.FormatUint(id, 16))
	if err != nil {
		return 0, err
	}
	before, next := leaf.number(), leaf.number()
	if leaf.err == nil && before != previous {
		return 0, leaf.place.damage("leaf %d follows leaf %d, and names %d", id, previous, before)
	}
	for leaf.more() {
		keyLength := leaf.number()
		valueLength := leaf.number()
		duplicates := leaf.number()
		key, value := leaf.bytes(keyLength), leaf.bytes(valueLength)
		if leaf.err != nil {
			break
		}
		if duplicates != 0 || bytes.Compare(key, c.lastKey) <= 0 {
			return 0, leaf.place.damage("key %.40q is out of order, or there twice", key)
		}
		if err := c.sortOut(leaf.place, key, value); err != nil {
			return 0, err
		}
		c.keys++
		c.lastKey = key
	}
	if leaf.err != nil {
		return 0, leaf.place.unreadable("a leaf", leaf.err)
	}
	return next, nil
}

// masterKeys name the master and its lease, which means nothing to another cluster.
var masterKeys = []string{"*master", "*lease", "*lease2"}

// sortOut tells keys apart: those of clients begin with @, those of the node with *.
func (c *cabinet) sortOut(at Place, key, value []byte) error {
	switch {
	case key[0] == '@':
		return c.visit(key[1:], value)
	case key[0] != '*':
		return at.damage("key %.40q begins with neither @ nor *", key)
	case string(key) == "*i":
		if len(value) != 8 || binary.LittleEndian.Uint64(value) >= uint64(End) {
			return at.damage("%.40q is no instance", value)
		}
		c.store.Next = int64(binary.LittleEndian.Uint64(value)) + 1
	case string(key) == "*j":
		done, err := strconv.ParseUint(string(value), 10, 31)
		if err != nil {
			return at.damage("%.40q is no number of updates", value)
		}
		c.store.Done = int(done)
	case string(key) == "*cluster_id":
		c.store.ClusterID = string(value)
	case !slices.Contains(masterKeys, string(key)):
		c.store.Nursery = true
	}
	return nil
}
