package connorder

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

// leaving takes out all responses that may leave.
func leaving(p *Pipeline[string]) (all []string, over bool) {
	for {
		r, last, ok := p.Next()
		if !ok {
			return all, over
		}
		all, over = append(all, r), last
	}
}

func TestPipeline_ResponsesAreSentInOrder(t *testing.T) {
	var p Pipeline[string]
	a, b, c := p.Begin("a", false), p.Begin("b", false), p.Begin("c", false)
	p.Settle(b, false)
	none, _ := leaving(&p)
	require.Empty(t, none)
	p.Settle(a, false)
	two, over := leaving(&p)
	require.Equal(t, []string{"a", "b"}, two)
	require.False(t, over)
	require.Equal(t, []string{"c"}, slices.Collect(p.InFlight))
	p.Settle(c, false)
	last, _ := leaving(&p)
	require.Equal(t, []string{"c"}, last)
	require.True(t, p.MayBegin(true))
}

func TestPipeline_ReadsAndUpdatesWaitForEachOther(t *testing.T) {
	var p Pipeline[string]
	require.True(t, p.MayBegin(false))
	u := p.Begin("update", false)
	require.True(t, p.MayBegin(false))
	require.False(t, p.MayBegin(true))
	p.Settle(u, false)
	require.False(t, p.MayBegin(true), "its response has not left")
	leaving(&p)
	p.Begin("read", true)
	require.False(t, p.MayBegin(false))
	require.False(t, p.MayBegin(true))
}

// Requests that were submitted before a rejected request continue, regardless of the order of the
// rejections.
func TestPipeline_NothingIsExecutedAfterARefusal(t *testing.T) {
	var p Pipeline[string]
	a, b, c, d := p.Begin("a", false), p.Begin("b", false), p.Begin("c", false), p.Begin("d", false)
	p.Settle(c, true)
	p.Settle(b, true)
	require.Equal(t, []bool{false, false, true, true}, []bool{p.Void(a), p.Void(b), p.Void(c), p.Void(d)})
	require.False(t, p.MayBegin(false))
	p.Settle(a, false)
	all, over := leaving(&p)
	require.Equal(t, []string{"a", "b"}, all)
	require.True(t, over)
	require.False(t, p.MayBegin(false))
}

// Whatever happens, the responses that leave are the requests in their order, through the
// first that was refused.
func TestPipeline_Random(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var p Pipeline[uint64]
		var left, open []uint64
		refused := false
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			read := rapid.Bool().Draw(t, "read")
			switch {
			case rapid.Bool().Draw(t, "begin") && p.MayBegin(read):
				n := p.Begin(uint64(len(left)+len(slices.Collect(p.InFlight))), read)
				open = append(open, n)
			case len(open) > 0:
				k := rapid.IntRange(0, len(open)-1).Draw(t, "which")
				ends := rapid.IntRange(0, 9).Draw(t, "ends") == 0
				p.Settle(open[k], ends)
				refused = refused || ends
				open = slices.Delete(open, k, k+1)
			}
			for r, last, ok := p.Next(); ok; r, last, ok = p.Next() {
				if int(r) != len(left) {
					t.Fatalf("the response to %d leaves, %d have left", r, len(left))
				}
				left = append(left, r)
				if last != (refused && p.Void(r+1) && !p.Void(r)) {
					t.Fatalf("%d: last is %v", r, last)
				}
			}
		}
	})
}
