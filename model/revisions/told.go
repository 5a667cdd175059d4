package revisions

import (
	"fmt"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Told judges what one watcher hears, from whichever nodes: the model's events from its start to
// its progress, whole revisions, in order, once.
type Told struct {
	// Watcher has what was asked for, and as Cursor the revision up to which all has been heard.
	Watcher mvcc.Watcher
}

// Hear judges the next batch, by a model that is at least as far as the node that made it.
func (t *Told) Hear(m *Model, b mvcc.Batch) error {
	cursor := t.Watcher.Cursor
	switch {
	case b.Revision > m.Revision() || b.Progress > b.Revision:
		return fmt.Errorf("hears progress %d from a state at revision %d, and the newest is %d", b.Progress, b.Revision, m.Revision())
	case b.Compacted > m.compacted || b.Compacted != 0 && b.Compacted <= cursor+1:
		return fmt.Errorf("is ended as compacted at %d; it wants revision %d, and all from %d on is kept", b.Compacted, cursor+1, m.compacted)
	case b.Progress != 0 && b.Progress < cursor:
		return fmt.Errorf("hears progress %d, and wants only what lies above %d", b.Progress, cursor)
	}
	t.Watcher.Cursor = max(cursor, b.Progress)
	if want := t.between(m, cursor, b.Progress); Words(want) != Words(b.Events) {
		return fmt.Errorf("hears of the revisions above %d, up to %d: %+v, and they had: %+v", cursor, b.Progress, b.Events, want)
	}
	return nil
}

func (t *Told) between(m *Model, after, through int64) (events []mvcc.Event) {
	for revision := after + 1; revision <= through; revision++ {
		for _, e := range m.events[revision] {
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
