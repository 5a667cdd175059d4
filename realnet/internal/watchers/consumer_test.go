package watchers

import (
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A watcher that stays scheduled is not woken again, so a caller that stops too early would never
// receive its events.
func TestPollSpans_ReportsMoreUntilEveryRemainingWatcherWasReturned(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := &Consumer{registry: new(Registry), wake: make(chan struct{}, 1)}
		var want, got []*SpanWatcher
		for range rapid.SampledFrom([]int{1, 2, 5, maxPolled + 1}).Draw(t, "watchers") {
			w := new(SpanWatcher)
			w.subscription = c.registry.spanIndex.Subscribe(mvcc.Span{Key: "k"}, func() {})
			c.Schedule(w)
			if len(want) < 5 && rapid.Bool().Draw(t, "removed") {
				w.subscription = nil
			} else {
				want = append(want, w)
			}
		}
		limit := rapid.SampledFrom([]int{1, 2, 2 * maxPolled}).Draw(t, "limit")
		for more := true; more; {
			var polled []*SpanWatcher
			polled, more = c.PollSpans(limit)
			got = append(got, polled...)
		}
		require.Equal(t, want, got)
	})
}
