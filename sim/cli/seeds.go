package cli

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"math"
)

// A seedQueue generates the seeds for the fuzz command: first a fixed range starting at 1, then
// consecutive seeds from a starting point. The work can be split into n shards, where shard i
// yields only the seeds that equal i modulo n. Shards are therefore disjoint regardless of their
// starting points, and together they run each fixed seed once.
type seedQueue struct {
	fixed     uint64 // length of the initial range of seeds, which starts at 1
	from      uint64 // first seed to generate after the initial range
	i, n      uint64
	left      uint64
	next      uint64 // next seed, or 0 before the first call to take
	pastFixed bool
}

// newSeedQueue returns a queue of count seeds for shard i of n. If count is 0, the queue is
// unlimited.
func newSeedQueue(fixed, from, count, i, n uint64) *seedQueue {
	if count == 0 {
		count = math.MaxUint64
	}
	return &seedQueue{fixed: fixed, from: from, i: i, n: n, left: count}
}

// take returns the next seed, or false if the queue is exhausted.
func (s *seedQueue) take() (uint64, bool) {
	if s.left == 0 {
		return 0, false
	}
	s.left--
	if s.next == 0 {
		s.next = s.atLeast(1)
	}
	if !s.pastFixed && s.next > s.fixed {
		s.pastFixed = true
		s.next = s.atLeast(s.from)
	}
	seed := s.next
	s.next += s.n
	return seed, true
}

// atLeast returns the smallest seed of this shard that is greater than or equal to seed.
func (s *seedQueue) atLeast(seed uint64) uint64 {
	return seed + (s.i+s.n-seed%s.n)%s.n
}

// randomStart returns a random starting seed. It is at least 1,000,000, so that it does not overlap
// with the small seeds that users pass by hand.
func randomStart() uint64 {
	var b [8]byte
	if _, err := rand.Read(b[:]); err != nil {
		panic(err) // crypto/rand.Read never fails
	}
	return 1_000_000 + binary.LittleEndian.Uint64(b[:])>>24
}

// parseShard parses "i/n", where 0 <= i < n. An empty string means shard 0 of 1.
func parseShard(text string) (i, n uint64, err error) {
	if text == "" {
		return 0, 1, nil
	}
	var rest string
	if k, _ := fmt.Sscanf(text+" .", "%d/%d %s", &i, &n, &rest); k != 3 || rest != "." || n == 0 || i >= n {
		return 0, 0, usagef("invalid --shard %s: expected i/n with i from 0 to n-1", text)
	}
	return i, n, nil
}
