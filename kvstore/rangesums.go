package kvstore

import (
	"math"
	"sort"
)

// rangeSums computes sums over key ranges of an immutable map. It caches the sum of each block of
// sumBlock consecutive entries, so that repeated queries do not visit every entry again. It is not
// safe for concurrent use.
type rangeSums[V any] struct {
	blocks []int // sum per block, or unknownSum if not yet computed
}

const (
	sumBlock   = 128 // entries per block
	unknownSum = math.MinInt
)

// prefix returns the sum of the value function over the entries of m whose keys have the given
// prefix.
func (s *rangeSums[V]) prefix(m sortedMap[V], prefix string, value func(string, V) int) (sum int) {
	from := rank(m, prefix)
	to := m.Len()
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

// block returns the sum for block k, computing and caching it if necessary.
func (s *rangeSums[V]) block(m sortedMap[V], k int, value func(string, V) int) int {
	for len(s.blocks) <= k {
		s.blocks = append(s.blocks, unknownSum)
	}
	if s.blocks[k] == unknownSum {
		s.blocks[k] = sumOf(m, k*sumBlock, (k+1)*sumBlock, value)
	}
	return s.blocks[k]
}

// sumOf returns the sum of the value function over the entries of m with indexes in [from, to).
func sumOf[V any](m sortedMap[V], from, to int, value func(string, V) int) (sum int) {
	first, _, _ := m.GetAt(from)
	m.Ascend(first, func(key string, v V) bool {
		sum += value(key, v)
		from++
		return from < to
	})
	return sum
}

// rank returns the number of keys in m that are less than key.
func rank[V any](m sortedMap[V], key string) int {
	return sort.Search(m.Len(), func(i int) bool {
		k, _, _ := m.GetAt(i)
		return k >= key
	})
}
