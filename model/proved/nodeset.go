package proved

import (
	"fmt"
	"iter"
	"math/bits"
	"slices"
)

const maxNodes = 256

// NodeSet is a set of nodes between 0 and 255. The zero NodeSet is empty, and == compares the members.
type NodeSet [maxNodes / 64]uint64

// NodeSetOf returns the set of the given nodes.
func NodeSetOf(nodes ...Node) (set NodeSet) {
	for _, n := range nodes {
		set = set.With(n)
	}
	return set
}

// Has reports whether n is a member.
func (set NodeSet) Has(n Node) bool { return uint64(n) < maxNodes && set[n/64]>>(n%64)&1 != 0 }

// With returns the set with n added. It panics unless n is between 0 and 255.
func (set NodeSet) With(n Node) NodeSet {
	set[uint64(n)/64] |= 1 << (uint64(n) % 64)
	return set
}

// Len returns the number of members.
func (set NodeSet) Len() (count int) {
	for _, word := range set {
		count += bits.OnesCount64(word)
	}
	return count
}

// All iterates over the members in ascending order.
func (set NodeSet) All() iter.Seq[Node] {
	return func(yield func(Node) bool) { set.all(nil, yield) }
}

// String returns the members in the form "[0 2]".
func (set NodeSet) String() string { return fmt.Sprint(slices.Collect(set.All())) }

// next returns the lowest member that is at least from, or noKey.
func (set NodeSet) next(from int64) int64 {
	for n := max(from, 0); n < maxNodes; n = n/64*64 + 64 {
		if rest := set[n/64] >> (n % 64); rest != 0 {
			return n + int64(bits.TrailingZeros64(rest))
		}
	}
	return noKey
}
