package watch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// counts are what watchers have seen.
type counts struct {
	changes, resets                        int // resets: after the first content
	missed, twice, outOfOrder, copiesWrong int
	behind                                 time.Duration // the longest time from an acknowledgement to its change
}

func (c counts) plus(d counts) counts {
	return counts{c.changes + d.changes, c.resets + d.resets, c.missed + d.missed, c.twice + d.twice, c.outOfOrder + d.outOfOrder,
		c.copiesWrong + d.copiesWrong, max(c.behind, d.behind)}
}

func (c counts) wrong() bool { return c.missed+c.twice+c.outOfOrder+c.copiesWrong > 0 }

// watcher follows the keys of one writer, or of all.
type watcher struct {
	counts
	prefix  string
	writers []*writer
	renew   time.Duration // so often it ends its watch, and begins another from its place
	reached atomic.Uint64 // the instance of its place

	copy    client.Copy
	next    []int               // by writer: the number of the change that must come
	skipped map[[2]int]struct{} // writers and numbers of the changes that were missed
}

// run watches until ctx ends.
func (w *watcher) run(ctx context.Context, c *client.Client) error {
	w.next, w.skipped = slices.Repeat([]int{firstChange}, len(w.writers)), map[[2]int]struct{}{}
	for ctx.Err() == nil {
		if err := w.watch(ctx, c); !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

func (w *watcher) watch(ctx context.Context, c *client.Client) (err error) {
	ctx, cancel := context.WithTimeout(ctx, w.renew)
	defer cancel()
	var b client.Batch
	for b, err = range c.Watch(ctx, w.prefix, w.copy.Place) {
		if err == nil {
			w.hear(b)
		}
	}
	return err
}

func (w *watcher) hear(b client.Batch) {
	before := w.copy.Place.Instance
	if b.Place.Instance < before || b.Place.Instance == before && len(b.Changes) > 0 && !b.Content {
		w.outOfOrder++
	}
	if b.Reset && w.copy.Entries != nil {
		w.resets++
	}
	w.copy.Apply(b)
	w.reached.Store(w.copy.Place.Instance)
	for i, c := range b.Changes {
		writer, number, ok := numberOf(c)
		if c.Kind == client.ChangeDeletePrefix && i+1 < len(b.Changes) { // the set behind it has the round
			writer, number, ok = numberOf(b.Changes[i+1])
			number, ok = number-1, ok && strings.HasPrefix(b.Changes[i+1].Key, c.Key)
		}
		switch {
		case !ok || writer >= len(w.writers):
			w.copiesWrong = 1
		case b.Content:
			w.holds(writer, number)
		default:
			w.count(writer, number)
		}
	}
}

// holds takes in an entry of the content. That f has been set means that s is deleted, too.
func (w *watcher) holds(writer, number int) {
	if number%changesPerRound == 1 {
		number++
	}
	w.next[writer] = max(w.next[writer], number+1)
}

func (w *watcher) count(writer, number int) {
	w.changes++
	w.behind = max(w.behind, w.writers[writer].since(number))
	switch _, late := w.skipped[[2]int{writer, number}]; {
	case late:
		delete(w.skipped, [2]int{writer, number})
		w.outOfOrder++
	case number < w.next[writer]:
		w.twice++
	default:
		w.skipTo(writer, number)
		w.next[writer]++
	}
}

func (w *watcher) skipTo(writer, number int) {
	for ; w.next[writer] < number; w.next[writer]++ {
		w.skipped[[2]int{writer, w.next[writer]}] = struct{}{}
	}
}

// judge compares a watcher that has ended with the writers, and with what the store holds.
func (w *watcher) judge(stored []client.Entry) counts {
	for id, writer := range w.writers {
		if strings.HasPrefix(writer.prefix, w.prefix) {
			w.skipTo(id, writer.next())
		}
	}
	w.missed = len(w.skipped)
	want := map[string][]byte{}
	for _, e := range stored {
		if strings.HasPrefix(e.Key, w.prefix) {
			want[e.Key] = e.Value
		}
	}
	if !maps.EqualFunc(want, w.copy.Entries, bytes.Equal) {
		w.copiesWrong = 1
	}
	return w.counts
}

// String describes a watcher that has been judged.
func (w *watcher) String() string {
	missed := slices.SortedFunc(maps.Keys(w.skipped), func(a, b [2]int) int { return a[1] - b[1] })
	return fmt.Sprintf("the watcher of %s has %+v; the first that it missed, as writer and number: %v", w.prefix, w.counts, missed[:min(len(missed), 5)])
}
