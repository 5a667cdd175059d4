package memtree

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
)

// maxKeys is the maximum number of keys in a node. Small nodes perform better, because a write
// after a clone copies every node on its path. With 30 keys, the node and keys structs each almost
// exactly fill a size class of the Go allocator.
const maxKeys = 30

// keys holds the keys of one node in ascending order.
type keys struct {
	owner  *owner
	count  int
	prefix string // prefix shared by all keys
	// heads holds, for each key, the first bytes after the common prefix, packed into an integer
	// for fast comparison (see headOf).
	heads [maxKeys]uint64
	whole [maxKeys]string
}

// headBytes is the number of key bytes that headOf packs into an integer.
const headBytes = 7

// headOf packs the start of s into an integer, called its head, for fast comparison. The head holds
// the first headBytes bytes of s, padded with zeros. Its last byte is the length of s, capped at
// headBytes+1. If two strings have different heads, the heads compare in the same order as the
// strings.
func headOf(s string) uint64 {
	if len(s) > headBytes {
		return binary.BigEndian.Uint64([]byte(s[:8]))&^0xff | (headBytes + 1)
	}
	head := uint64(len(s))
	for i := range len(s) {
		head |= uint64(s[i]) << ((56 - 8*i) & 63)
	}
	return head
}

// search returns the index of the first key that is greater than or equal to key, and reports
// whether it is an exact match.
func (k *keys) search(key string) (i int, found bool) {
	if !strings.HasPrefix(key, k.prefix) {
		if key < k.prefix {
			return 0, false
		}
		return k.count, false
	}
	head := headOf(key[len(k.prefix):])
	i = k.headsBelow(head)
	if i == k.count || k.heads[i] != head {
		return i, false
	}
	if head&0xff <= headBytes { // the rest of the key fits in its packed prefix, so the match is exact
		return i, true
	}
	return k.searchWhole(key, i, k.headsBelow(head+1))
}

// headsBelow returns the number of packed key prefixes in k.heads that are less than head. It uses
// a linear scan, which avoids the unpredictable branches and dependent loads of a binary search.
func (k *keys) headsBelow(head uint64) int {
	var n uint64
	for _, h := range k.heads[:k.count] {
		_, below := bits.Sub64(h, head, 0)
		n += below
	}
	return int(n)
}

// searchWhole performs a binary search on the full keys with indexes in [from, to). It is used when
// their packed prefixes (heads) are all equal to that of key.
func (k *keys) searchWhole(key string, from, to int) (i int, found bool) {
	same := len(k.prefix) + headBytes
	for from < to {
		middle := (from + to) / 2
		switch order := strings.Compare(k.whole[middle][same:], key[same:]); {
		case order == 0:
			return middle, true
		case order < 0:
			from = middle + 1
		default:
			to = middle
		}
	}
	return from, false
}

// insert inserts key at index i. The node must not be full.
func (k *keys) insert(i int, key string) {
	copy(k.heads[i+1:], k.heads[i:k.count])
	copy(k.whole[i+1:], k.whole[i:k.count])
	k.whole[i] = key
	k.count++
	if k.count > 1 && strings.HasPrefix(key, k.prefix) {
		k.heads[i] = headOf(key[len(k.prefix):])
	} else {
		k.setPrefix(k.longestPrefix())
	}
}

// remove removes the keys with indexes in [from, to).
func (k *keys) remove(from, to int) {
	copy(k.heads[from:], k.heads[to:k.count])
	k.count = len(slices.Delete(k.whole[:k.count], from, to))
}

// keepOnly removes all keys except those with indexes in [from, to), and extends the common prefix
// if possible.
func (k *keys) keepOnly(from, to int) {
	k.remove(to, k.count)
	k.remove(0, from)
	if prefix := k.longestPrefix(); len(prefix) > len(k.prefix) {
		k.setPrefix(prefix)
	}
}

// longestPrefix returns the longest common prefix of all keys. There must be at least one key.
func (k *keys) longestPrefix() string {
	first, last := k.whole[0], k.whole[k.count-1]
	n := 0
	for n < min(len(first), len(last)) && first[n] == last[n] {
		n++
	}
	return first[:n]
}

func (k *keys) setPrefix(prefix string) {
	k.prefix = prefix
	for i, key := range k.whole[:k.count] {
		k.heads[i] = headOf(key[len(prefix):])
	}
}
