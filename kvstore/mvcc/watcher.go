package mvcc

// Event is the change of one key.
type Event struct {
	Deleted  bool
	Entry    Entry // of a delete: only Key, and the event's revision as ModRevision
	Previous Entry // Version 0: the key was absent, or the watcher doesn't ask for it
}

// Watcher reads the events of a span. It has a cursor and no queue, so it costs the same however
// far behind it is, and goes on with any later state of any node. It is not safe for concurrent use.
type Watcher struct {
	Span            Span
	NoPut, NoDelete bool // leave these events out
	Previous        bool // fill in Event.Previous
	// Cursor is the revision up to which all has been told: at first, the one before the first
	// that is wanted. It may lie in the future.
	Cursor int64

	begun bool
}

// Batch is what a watcher is told at once.
type Batch struct {
	Events   []Event // whole revisions, in order
	Revision int64   // of the state that was read
	// Progress is the revision up to which all has been told with this batch. It is 0 while the
	// cursor is ahead of the state: a lower number would make a client go back.
	Progress  int64
	More      bool  // call Next again, without waiting to be woken
	Compacted int64 // if not 0, the watch is over: its events are gone, and this is the oldest revision
}

// eventsPerBatch is how many events Next looks at before it stops at the end of a revision.
const eventsPerBatch = 1024

// Next returns the events behind the cursor and advances it. It stops at the end of the revision in which it has
// read maxBytes. quiet is from Index.Poll, taken before r was; the zero Quiet is always right.
// On ErrUnreadable the cursor stays before all that is untold.
func (w *Watcher) Next(r Reader, quiet Quiet, maxBytes int) (Batch, error) {
	s := open(r, unbounded, 0)
	n := s.counters
	w.Cursor = max(w.Cursor, 0)
	if w.begun && w.Cursor >= quiet.After {
		w.Cursor = max(w.Cursor, quiet.Through)
	}
	// One that has begun may read all that is still stored: a compaction right behind a write doesn't end it.
	if next := min(w.Cursor, n.Revision) + 1; next < n.oldest || !w.begun && next < n.Compacted {
		return Batch{Revision: n.Revision, Compacted: n.Compacted}, s.err()
	}
	batch := Batch{Revision: n.Revision}
	if w.Cursor <= n.Revision {
		batch.Events, batch.Progress = w.read(s, int64(maxBytes))
		batch.More = batch.Progress < n.Revision
	}
	if err := s.err(); err != nil {
		return Batch{}, err
	}
	w.Cursor = max(w.Cursor, batch.Progress)
	w.begun = true
	return batch, nil
}

// storedEvent is an event as a run has it.
type storedEvent struct {
	key      string
	deleted  bool
	revision int64
}

// read returns the events behind the cursor, up to the revision through.
func (w *Watcher) read(s *state, maxBytes int64) (events []Event, through int64) {
	runs := s.runsFrom(w.Cursor + 1)
	var wanted []storedEvent
	through = s.eachEvent(runs[0], w.Cursor, eventsPerBatch, func(e storedEvent) {
		if w.Span.Covers(e.key) && (e.deleted && !w.NoDelete || !e.deleted && !w.NoPut) {
			wanted = append(wanted, e)
		}
	})
	for i, e := range wanted {
		if maxBytes <= 0 && i > 0 && e.revision != wanted[i-1].revision {
			return events, e.revision - 1
		}
		event := w.complete(s, e, runs)
		events, maxBytes = append(events, event), maxBytes-event.Entry.size()-event.Previous.bytes()
	}
	return events, through
}

// complete looks up the versions of an event of the first of the runs.
func (w *Watcher) complete(s *state, e storedEvent, runs []run) Event {
	event := Event{Deleted: e.deleted, Entry: Entry{Key: e.key, ModRevision: e.revision}}
	if !e.deleted {
		event.Entry = s.entryAt(e.key, e.revision, runs).clone()
	}
	if w.Previous && event.Entry.Version != 1 {
		event.Previous = s.load(e.key, endedKey(runs[0].first, e.key, e.revision)).clone()
		s.expect(event.Previous.exists())
	}
	return event
}

// eachEvent visits the events of a run behind a revision. When it has seen enough it stops at the
// end of a revision. It returns the last revision that it has covered.
func (s *state) eachEvent(r run, cursor int64, enough int, visit func(storedEvent)) (through int64) {
	if cursor >= r.last {
		return cursor
	}
	through = r.last
	s.ascend(eventKey(r.first, cursor+1, 0), prefixEnd(eventsPrefix(r.first)), func(key string, stored []byte) bool {
		revision := numberAt(key, 2)
		if enough <= 0 && revision != cursor {
			through = cursor
			return false
		}
		s.expect(len(stored) > 1)
		if s.refusal == 0 {
			visit(storedEvent{string(stored[1:]), stored[0] == eventDelete, revision})
		}
		cursor = revision
		enough = enough - 1 - len(stored)/entryOverhead
		return true
	})
	return through
}
