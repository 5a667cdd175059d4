package mvcc

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSpanTree_WakesExactlyTheArmedWatchersOfAKey(t *testing.T) {
	type watcher struct {
		span         Span
		subscription *Subscription
		woken, due   bool
	}
	rng := rand.New(rand.NewPCG(1, 2))
	key := func() string { return fmt.Sprintf("%02d", rng.IntN(100)) }
	var x Index
	var all []*watcher
	for step := range 20_000 {
		switch i := rng.IntN(len(all) + 1); {
		case i == len(all) || len(all) < 200 && rng.IntN(8) == 0:
			w := &watcher{span: Span{Key: key(), End: key()}}
			if rng.IntN(20) == 0 {
				w.span.End = NoEnd
			}
			w.subscription = x.Subscribe(w.span, func() { w.woken = true })
			all = append(all, w)
		case rng.IntN(10) == 0:
			x.Unsubscribe(all[i].subscription)
			all = slices.Delete(all, i, i+1)
		case rng.IntN(10) > 0:
			x.Poll(all[i].subscription)
			all[i].woken = false
			all[i].due = false
		default:
			e := storedEvent{key: key(), revision: int64(step)}
			x.tree.wakeRanges(e)
			for _, w := range all {
				w.due = w.due || w.span.Covers(e.key)
				require.Equal(t, w.due, w.woken, "step %d, key %s, span %q", step, e.key, w.span)
			}
		}
	}
}

func TestSpanTree_OverlappingWatchersAddNoWorkUntilTheyArePolled(t *testing.T) {
	const watchers = 100_000
	const maxHeight = 24 // of an AVL tree of that size
	var x Index
	var subscriptions []*Subscription
	woken := 0
	for i := range watchers {
		subscriptions = append(subscriptions, x.Subscribe(Span{Key: fmt.Sprintf("a%06d", i), End: NoEnd}, func() { woken++ }))
	}
	require.LessOrEqual(t, x.tree.height, maxHeight)
	e := storedEvent{key: "k", revision: 2}
	x.tree.wakeRanges(e)
	require.Equal(t, watchers, woken)
	require.Zero(t, x.tree.wakeRanges(e))
	x.Poll(subscriptions[watchers/3])
	require.LessOrEqual(t, x.tree.wakeRanges(e), maxHeight)
	require.Equal(t, watchers+1, woken)
}
