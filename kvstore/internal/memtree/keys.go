package memtree

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strings"
)

// maxKeys is how many keys a node holds. Each write after a clone copies its path, so small nodes win. With
// 30, nodes and their keys just fill two of the allocator's size classes.
const maxKeys = 30

// keys are the keys of a node, ascending.
type keys struct {
	owner  *owner
	count  int
	prefix string          // all keys begin with it
	heads  [maxKeys]uint64 // of what follows the prefix
	whole  [maxKeys]string
}

// headBytes is how many bytes of a key its head has.
const headBytes = 7

// headOf returns the first headBytes of s, padded with zeros, and then a byte with its length, which is
// headBytes+1 for all that are longer. Strings with different heads are ordered as those are.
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

// search returns the index of the first key that is not below key, and whether it is equal.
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
	if head&0xff <= headBytes { // the head is all of the rest
		return i, true
	}
	return k.searchWhole(key, i, k.headsBelow(head+1))
}

// headsBelow counts the heads below head. It looks at all of them: unlike a binary search that has no branch
// to mispredict, and its loads don't wait for each other.
func (k *keys) headsBelow(head uint64) int {
	var n uint64
	for _, h := range k.heads[:k.count] {
		_, below := bits.Sub64(h, head, 0)
		n += below
	}
	return int(n)
}

// searchWhole is search among the keys of [from, to), which have the same head as key.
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

// insert adds a key at index i. There must be room.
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

// remove removes the keys of [from, to).
func (k *keys) remove(from, to int) {
	copy(k.heads[from:], k.heads[to:k.count])
	k.count = len(slices.Delete(k.whole[:k.count], from, to))
}

// keepOnly removes all keys but those of [from, to), which may then share a longer prefix.
func (k *keys) keepOnly(from, to int) {
	k.remove(to, k.count)
	k.remove(0, from)
	if prefix := k.longestPrefix(); len(prefix) > len(k.prefix) {
		k.setPrefix(prefix)
	}
}

// longestPrefix returns what all keys begin with. There must be one.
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
