//go:build e2e && linux

package watch

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/client"
)

// watcher follows a prefix and compares the changes with the sequences that the writers produce.
// While run is active, other goroutines may only access reached.
type watcher struct {
	prefix         string
	writers        []*writer
	reconnectEvery time.Duration
	reached        atomic.Uint64 // instance of the latest resume token

	copy    client.Copy
	next    []int             // number of the next expected change of each writer
	skipped map[changeID]bool // changes that were expected and have not arrived
	stored  map[string][]byte // final content of the prefix in the store, set by finish

	changes      int
	resets       int // not counting the initial content
	duplicates   int
	outOfOrder   int
	unknown      int           // changes that no writer makes
	longestDelay time.Duration // from the acknowledgement of an update to the delivery of its change
}

func newWatcher(prefix string, writers []*writer, reconnectEvery time.Duration) *watcher {
	return &watcher{
		prefix:         prefix,
		writers:        writers,
		reconnectEvery: reconnectEvery,
		next:           slices.Repeat([]int{firstChange}, len(writers)),
		skipped:        map[changeID]bool{},
	}
}

// run watches until ctx ends.
func (w *watcher) run(ctx context.Context, c *client.Client) error {
	for {
		err := w.watchOnce(ctx, c)
		if ctx.Err() != nil {
			return nil
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
}

// watchOnce resumes the watch from the latest resume token, and ends it after reconnectEvery.
func (w *watcher) watchOnce(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, w.reconnectEvery)
	defer cancel()
	for batch, err := range c.Watch(ctx, w.prefix, w.copy.ResumeToken) {
		if err != nil {
			return err
		}
		w.receive(batch)
	}
	return errors.New("the watch ended without an error")
}

func (w *watcher) receive(batch client.Batch) {
	previous := w.copy.ResumeToken.Instance
	hasChanges := len(batch.Changes) > 0 && !batch.Content
	if batch.ResumeToken.Instance < previous || (batch.ResumeToken.Instance == previous && hasChanges) {
		w.outOfOrder++
	}
	if batch.Reset && w.copy.Entries != nil {
		w.resets++
	}
	w.copy.Apply(batch)
	w.reached.Store(w.copy.ResumeToken.Instance)
	for i := range batch.Changes {
		id, ok := identify(batch.Changes[i:])
		switch {
		case !ok || id.writer >= len(w.writers):
			w.unknown++
		case batch.Content:
			w.receiveContent(id)
		default:
			w.receiveChange(id)
		}
	}
}

// receiveContent handles an entry of the content that follows a reset. The entry implies all
// earlier changes of its writer.
func (w *watcher) receiveContent(id changeID) {
	next := id.number + 1
	if id.number%changesPerRound == stepFunctionSet {
		next++ // The function's delete is part of the same update.
	}
	w.next[id.writer] = max(w.next[id.writer], next)
}

func (w *watcher) receiveChange(id changeID) {
	w.changes++
	w.longestDelay = max(w.longestDelay, w.writers[id.writer].sinceAck(id.number))
	switch {
	case w.skipped[id]:
		delete(w.skipped, id)
		w.outOfOrder++
	case id.number < w.next[id.writer]:
		w.duplicates++
	default:
		w.skipTo(id)
		w.next[id.writer]++
	}
}

// skipTo records all expected changes of a writer before id as skipped.
func (w *watcher) skipTo(id changeID) {
	for w.next[id.writer] < id.number {
		w.skipped[changeID{id.writer, w.next[id.writer]}] = true
		w.next[id.writer]++
	}
}

// finish records the acknowledged changes that never arrived, and the entries that the watcher's
// copy should contain. It must be called after the watcher and the writers have stopped.
func (w *watcher) finish(stored []client.Entry) {
	for i, writer := range w.writers {
		if strings.HasPrefix(writer.prefix, w.prefix) {
			w.skipTo(changeID{i, writer.nextChange()})
		}
	}
	w.stored = map[string][]byte{}
	for _, entry := range stored {
		if strings.HasPrefix(entry.Key, w.prefix) {
			w.stored[entry.Key] = entry.Value
		}
	}
}

// missedChanges returns the changes that never arrived, ordered by number.
func (w *watcher) missedChanges() []changeID {
	return slices.SortedFunc(maps.Keys(w.skipped), func(a, b changeID) int { return cmp.Compare(a.number, b.number) })
}
