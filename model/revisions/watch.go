package revisions

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// WatchChecker verifies the batches that one watcher receives, which may come from different nodes.
// The watcher must receive exactly the model's events from its start revision up to the reported
// progress, in order, without duplicates, and in whole revisions.
type WatchChecker struct {
	// Watcher holds the parameters of the watch. Its Cursor is the revision up to which all events
	// have been received.
	Watcher mvcc.Watcher
}

// CheckBatch verifies the next batch and advances the cursor. The model m must be at least as
// recent as the node that produced the batch. The text of a returned error is meant to follow the
// name of the watcher.
func (t *WatchChecker) CheckBatch(m *Model, b mvcc.Batch) error {
	cursor := t.Watcher.Cursor
	switch {
	case b.Revision > m.Revision() || b.Progress > b.Revision:
		return fmt.Errorf("received progress %d from a node at revision %d, which is impossible when the "+
			"chosen updates only lead to revision %d", b.Progress, b.Revision, m.Revision())
	case b.Compacted > m.compacted || b.Compacted != 0 && b.Compacted <= cursor+1:
		return fmt.Errorf("was cancelled with compaction revision %d, but it needs revision %d and the store is compacted at %d", b.Compacted, cursor+1, m.compacted)
	case cursor+1 < m.first && b.Progress > cursor:
		return fmt.Errorf("advanced from revision %d to %d, although a recovery has discarded the events before revision %d", cursor, b.Progress, m.first)
	case b.Progress != 0 && b.Progress < cursor:
		return fmt.Errorf("received progress %d, which is below its cursor %d", b.Progress, cursor)
	}
	t.Watcher.Cursor = max(cursor, b.Progress)
	want := t.between(m, cursor, b.Progress)
	for i := range min(len(want), len(b.Events)) {
		if want[i].Entry.ModRevision <= m.trimmed && b.Events[i].Previous.Version == 0 {
			want[i].Previous = mvcc.Entry{}
		}
	}
	if !slices.EqualFunc(want, b.Events, sameEvent) {
		return fmt.Errorf("received wrong events for revisions (%d, %d]: got %+v, want %+v", cursor, b.Progress, b.Events, want)
	}
	return nil
}

// Poll returns the result of q for a store that ends its response at revision through. The store may
// choose any revision that makes progress.
func (m *Model) Poll(q mvcc.Events, through int64) mvcc.Result {
	switch {
	case q.After > m.Revision():
		return mvcc.Result{Refusal: mvcc.ErrFutureRevision, Revision: m.Revision()}
	case q.After+1 < m.compacted:
		return mvcc.Result{Refusal: mvcc.ErrCompacted, Revision: m.Revision()}
	}
	through = min(max(through, q.After+1), m.Revision())
	result := mvcc.Result{Revision: through, More: through < m.Revision()}
	watch := WatchChecker{Watcher: mvcc.Watcher{Span: q.Span}}
	for _, e := range watch.between(m, q.After, through) {
		result.Entries = append(result.Entries, e.Entry)
	}
	return result
}

func sameEvent(a, b mvcc.Event) bool {
	return a.Deleted == b.Deleted && sameEntry(a.Entry, b.Entry) && sameEntry(a.Previous, b.Previous)
}

func (t *WatchChecker) between(m *Model, after, through int64) (events []mvcc.Event) {
	for revision := max(after, m.first) + 1; revision <= through; revision++ {
		for _, e := range m.Events(revision) {
			if !t.Watcher.Previous {
				e.Previous = mvcc.Entry{}
			}
			if unwanted := e.Deleted && t.Watcher.NoDelete || !e.Deleted && t.Watcher.NoPut; !unwanted && covers(t.Watcher.Span, e.Entry.Key) {
				events = append(events, e)
			}
		}
	}
	return events
}
