package changefeed

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

func TestIndex_LeavesExpensiveMatchingToTheWatchers(t *testing.T) {
	for _, nested := range []int{4, 1000} {
		var x Index
		r := NewRecorder(32 << 20)
		for i := range nested {
			x.Subscribe(strings.Repeat("a", i+1), func() {})
		}
		other := x.Subscribe("b", func() {})
		const instances = 20_000
		for range instances {
			r.Note(watch.Set, strings.Repeat("a", nested), nil)
			r.EndInstance()
		}
		x.Advance(r.ChangeFeed(), instances)
		if quiet := x.Poll(other).QuietThrough; nested == 4 {
			require.Equal(t, core.Instance(instances), quiet)
		} else {
			require.Less(t, quiet, core.Instance(100), "the Index has continued to match")
		}
	}
}
