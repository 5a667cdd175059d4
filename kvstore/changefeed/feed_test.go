package changefeed

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
)

func (f *Feed) bytes() (n int) {
	for _, r := range f.runs {
		n += runOverhead + len(r.changes)
	}
	return n
}

// Limit: Recent changes kept for resuming watches
func TestRecorder_KeepsWholeInstancesWithinItsBound(t *testing.T) {
	const bound = 200 << 10
	r, rng := NewRecorder(bound), rand.New(rand.NewPCG(1, 2))
	noted := []int{0} // bytes, by instance
	for i := core.Instance(1); i < 2000; i++ {
		noted = append(noted, 0)
		for range rng.IntN(8) {
			value := make([]byte, rng.IntN(2<<rng.IntN(18)))
			r.Note(watch.Set, "key", value)
			noted[i] += len(watch.AppendChange(nil, watch.Set, "key", value))
			require.LessOrEqual(t, r.ChangeFeed().bytes(), bound)
		}
		r.EndInstance()
		f := r.ChangeFeed()
		require.Equal(t, i, f.Through)
		require.True(t, f.Base < i || noted[i] > bound-8*runOverhead, "instance %d fits, and is not kept", i)
		kept := 0
		for _, run := range f.between(f.Base, f.Base+1) {
			kept += len(run.changes)
		}
		require.True(t, f.Base == i || kept == noted[f.Base+1], "the oldest instance has %d bytes", kept)
	}
}

func TestRecorder_ASetAllocatesNothing(t *testing.T) {
	r, value := NewRecorder(1<<20), make([]byte, 100)
	require.Zero(t, testing.AllocsPerRun(10_000, func() { r.Note(watch.Set, "key", value) }))
}

func TestIndex_WakesTheWatchersThatAChangeMatches(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	word := func() string { return fmt.Sprintf("%04b", rng.IntN(16))[:rng.IntN(5)] }
	for range 2000 {
		var x Index
		kind, key := watch.Kind(1+rng.IntN(3)), word()
		woken, concerned := map[string]int{}, map[string]int{}
		for range 8 {
			prefix := word()
			if s := x.Subscribe(prefix, func() { woken[prefix]++ }); rng.IntN(4) == 0 {
				x.Unsubscribe(s)
			} else if strings.HasPrefix(key, prefix) || kind == watch.DeletePrefix && strings.HasPrefix(prefix, key) {
				concerned[prefix]++
			}
		}
		r := NewRecorder(1 << 10)
		r.Note(kind, key, nil)
		r.EndInstance()
		x.Advance(r.ChangeFeed(), 0)
		require.Empty(t, woken, "it is not published yet")
		x.Advance(r.ChangeFeed(), 1)
		require.Equal(t, concerned, woken, "%v %q", kind, key)
	}
}

// feedOnly is a node whose views must not be needed.
type feedOnly struct {
	Store
	*Recorder
}

func (f feedOnly) ChangeFeed() *Feed { return f.Recorder.ChangeFeed() }

func TestWatcher_KeepsItsPositionWhileOtherKeysFillTheFeed(t *testing.T) {
	var x Index
	node, cluster := feedOnly{Recorder: NewRecorder(1 << 10)}, core.Incarnation{1}
	w, s := NewWatcher("mine", watch.ResumeToken{Cluster: cluster}, cluster), x.Subscribe("mine", func() {})
	for _, key := range append(strings.Fields(strings.Repeat("other ", 100)), "mine") {
		node.Note(watch.Delete, key, nil)
		node.EndInstance()
		x.Advance(node.ChangeFeed(), node.ChangeFeed().Through)
	}
	require.NotZero(t, node.ChangeFeed().Base)
	message, more, err := w.Next(node, x.Poll(s), 100)
	require.NoError(t, err)
	require.False(t, more)
	require.Equal(t, watch.AppendPart(nil, watch.Part{Token: watch.ResumeToken{Instance: 101}, Changes: watch.AppendChange(nil, watch.Delete, "mine", nil)}), message)
}
