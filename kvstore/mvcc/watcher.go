package mvcc

// Event describes a change to one key.
type Event struct {
	Deleted bool
	// Entry is the new version of the key. For a deletion, only Key and ModRevision are set.
	Entry Entry
	// Previous is the entry that the change replaced. It has Version 0 if the key did not exist, or
	// if the watcher did not request previous entries.
	Previous Entry
}

// Watcher reads the events in a span. It keeps a cursor instead of a queue, so its memory use does
// not depend on how far it lags, and it can continue on a later state from any node. It is not safe
// for concurrent use.
type Watcher struct {
	Span            Span
	NoPut, NoDelete bool // omit put events and delete events, respectively
	Previous        bool // whether to set Event.Previous
	// Cursor is the last revision whose events have been delivered. Initialize it to the start
	// revision minus one. It may be greater than the current revision.
	Cursor int64

	begun bool
}

// Batch is the result of a call to Watcher.Next.
type Batch struct {
	Events   []Event // in revision order, never splitting a revision
	Revision int64   // current revision of the state that was read
	// Progress is the revision up to which all events have been delivered, including this batch. It
	// is 0 if this node is behind the watcher's cursor, because reporting the node's revision would
	// move the client backwards.
	Progress int64
	More     bool // if set, call Next again without waiting for a wakeup
	// Compacted is the oldest available revision if the watch has ended because of a compaction,
	// and 0 otherwise.
	Compacted int64
}

// eventsPerBatch limits the number of events that one call to Next scans, whether or not they
// match. Next always finishes the current revision. An event with a long key counts as several.
const eventsPerBatch = 1024

// Next returns the events after the cursor and advances the cursor. Once it has collected maxBytes
// of events, it stops at the next revision boundary. It may also stop earlier to bound its work.
// Batch.More reports whether revisions remain to be read.
//
// The quiet argument must come from a call to Index.Poll that was made before r was obtained. The
// zero QuietRange is always valid. If Next returns ErrUnreadable, the cursor has not moved past any
// undelivered event.
func (w *Watcher) Next(r Reader, quiet QuietRange, maxBytes int) (Batch, error) {
	s := open(r, unbounded, 0)
	n := s.counters
	w.Cursor = max(w.Cursor, 0)
	if w.begun && w.Cursor >= quiet.After {
		w.Cursor = max(w.Cursor, quiet.Through)
	}
	// A watcher that has already started may read compacted events for as long as they are stored,
	// so that a compaction immediately after a write does not cancel it.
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

// storedEvent is an event as it is stored in the history, without values.
type storedEvent struct {
	key      string
	deleted  bool
	revision int64
}

// read returns the next batch of matching events after the cursor, and the last revision that the
// batch covers.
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
		event := w.loadEvent(s, e, runs)
		events = append(events, event)
		maxBytes -= event.Entry.size() + event.Previous.bytes()
	}
	return events, through
}

// loadEvent builds an Event by loading the new and previous versions of the key. The first history
// segment in runs must contain e.
func (w *Watcher) loadEvent(s *state, e storedEvent, runs []run) Event {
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

// eachEvent calls visit for each event in r with a revision greater than cursor. After about budget
// events, it stops at the next revision boundary. It returns the last revision that it covered
// completely.
func (s *state) eachEvent(r run, cursor int64, budget int, visit func(storedEvent)) (through int64) {
	if cursor >= r.last {
		return cursor
	}
	through = r.last
	s.ascend(eventKey(r.first, cursor+1, 0), prefixEnd(eventsPrefix(r.first)), func(key string, stored []byte) bool {
		revision := numberAt(key, 2)
		if budget <= 0 && revision != cursor {
			through = cursor
			return false
		}
		s.expect(len(stored) > 1)
		if s.refusal == 0 {
			visit(storedEvent{string(stored[1:]), stored[0] == eventDelete, revision})
		}
		cursor = revision
		budget = budget - 1 - len(stored)/entryOverhead
		return true
	})
	return through
}
