package kvstore

import (
	"math"
	"sort"
)

// rangeSums computes sums over key ranges of an immutable map. It caches the sum of each block
// of sumBlock neighbours, so that repeated questions don't visit every entry again. It is not
// safe for concurrent use.
type rangeSums[V any] struct {
	blocks []int // unknownSum until first needed
}

const (
	sumBlock   = 128 // entries
	unknownSum = math.MinInt
)

// prefix is the sum of value over the entries whose keys have the prefix.
func (s *rangeSums[V]) prefix(m sortedMap[V], prefix string, value func(string, V) int) (sum int) {
	from, to := rank(m, prefix), m.Len()
	if end, some := prefixEnd(prefix); some {
		to = rank(m, end)
	}
	for from < to {
		next := min(to, (from/sumBlock+1)*sumBlock)
		if next-from == sumBlock {
			sum += s.block(m, from/sumBlock, value)
		} else {
			sum += sumOf(m, from, next, value)
		}
		from = next
	}
	return sum
}

// block is the sum over a whole block.
func (s *rangeSums[V]) block(m sortedMap[V], k int, value func(string, V) int) int {
	for len(s.blocks) <= k {
		s.blocks = append(s.blocks, unknownSum)
	}
	if s.blocks[k] == unknownSum {
		s.blocks[k] = sumOf(m, k*sumBlock, (k+1)*sumBlock, value)
	}
	return s.blocks[k]
}

// sumOf is the sum over the entries from one index up to another.
func sumOf[V any](m sortedMap[V], from, to int, value func(string, V) int) (sum int) {
	first, _, _ := m.GetAt(from)
	m.Ascend(first, func(key string, v V) bool {
		sum += value(key, v)
		from++
		return from < to
	})
	return sum
}

// rank is the number of keys below key.
func rank[V any](m sortedMap[V], key string) int {
	return sort.Search(m.Len(), func(i int) bool {
		k, _, _ := m.GetAt(i)
		return k >= key
	})
}
