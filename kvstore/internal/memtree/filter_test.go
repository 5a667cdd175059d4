package memtree

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFilter_HidesNoKeyOfAnyCloneAndExcludesMostOthers(t *testing.T) {
	const keys = 3 * minFilteredKeys
	var m Map
	m.Set("", 1)
	var clones []Map
	for i := range keys {
		m.Set(fmt.Sprint("key", i), 1)
		if i%500 == 0 {
			clones = append(clones, m.Clone())
			clones[len(clones)-1].Set(fmt.Sprint("only in a clone", i), 1)
		}
	}
	for _, c := range append(clones, m) {
		c.Ascend("", func(key string, _ uint64) bool {
			_, found := c.Get(key)
			require.True(t, found, key)
			return true
		})
	}
	excluded := 0
	for i := range keys {
		_, found := m.Get(fmt.Sprint("only in a clone", i))
		require.False(t, found)
		if m.filter.excludes(fmt.Sprint("missing", i)) {
			excluded++
		}
	}
	require.Greater(t, excluded, keys*99/100)
}
