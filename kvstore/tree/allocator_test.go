package tree

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// Holes that are too small for a run can hide a larger hole after them for only a few requests.
// Otherwise each overwrite of a large value would extend the file.
func TestAllocator_FindsARunAfterManySmallHoles(t *testing.T) {
	const part = maxRunSearch * 64 // pages that one search looks at
	for _, at := range []uint32{1000, part - maxRun/2, part + 7, 2*part - 3*maxRun/2, 4*part - maxRun} {
		s := allocator{end: 4 * part, runSearchWord: 3 * maxRunSearch} // an earlier search stopped there
		for p := uint32(firstPage); p < s.end; p++ {
			if p%2 == 0 && p+1 < at || p >= at && p < at+maxRun {
				s.add(p)
			}
		}
		_, ok := s.findRun(maxRun, at+maxRun-1)
		require.False(t, ok, "it ends higher than asked for")
		e, fresh := s.allocateRun(maxRun)
		for n := 0; fresh && n < 4; n++ {
			e, fresh = s.allocateRun(maxRun)
		}
		require.Equal(t, extent{at, maxRun}, e)
	}
}

// Checking for free space allocates no pages, regardless of the result.
func TestAllocator_FitsBelowAllocatesNothing(t *testing.T) {
	s := allocator{end: 1000}
	for p := uint32(firstPage); p < 3*maxRun; p++ {
		s.add(p)
	}
	before := slices.Clone(s.avail)
	for runs := 1; runs <= 4; runs++ {
		require.Equal(t, runs <= 2, s.fitsBelow(runs*runCapacity(maxRun), s.end), "%d runs", runs)
		require.Equal(t, before, s.avail)
	}
}
