package mvcc

import "github.com/openvstorage/arakoon-go/core/rare"

// Event describes a change to one key.
type Event struct {
	Deleted bool
	// Entry is the new version of the key. For a deletion, only Key and ModRevision are set.
	Entry Entry
	// Previous is the entry that the change replaced. It has Version 0 if the key did not exist, if
	// the watcher did not request previous entries, or if a Trim has deleted the entry.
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

	begun  bool
	orders *eventOrders // of the Index that was last polled, or nil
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
	// Bytes is the memory that Events uses.
	Bytes int64
	// Needs is non-zero if the batch is empty for lack of memory. It is the memory for the events of
	// the next matching revision. See Watcher.NextWithin.
	Needs int64
}

// eventMemory estimates the memory for an event and for its message to the client, without keys and
// values.
const eventMemory = 384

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
	w.Skip(quiet)
	return w.NextWithin(r, maxBytes, Budget{})
}

// Skip moves the cursor past a range from Index.Poll, if the cursor has reached that range. It also
// gives the watcher access to the large revisions that the Index has sorted.
func (w *Watcher) Skip(quiet QuietRange) {
	w.orders = quiet.orders
	if w.begun && w.Cursor >= quiet.After {
		w.Cursor = max(w.Cursor, quiet.Through)
	}
}

// Budget limits a call to Watcher.NextWithin. A nil function sets no limit.
type Budget struct {
	// Work is like Meter.Work.
	Work func(n int64) bool
	// Fits is called before an event is added, with the value that Batch.Bytes would then have. If it
	// returns false, the batch ends before that event's revision. If this leaves the batch empty,
	// Batch.Needs is set.
	Fits func(bytes int64) bool
}

// workMeter is a Meter that observes only work.
type workMeter func(n int64) bool

// Work implements Meter.
func (f workMeter) Work(n int64) bool { return f(n) }

// Hold implements Meter.
func (workMeter) Hold(int, int) bool { return true }

// Drop implements Meter.
func (workMeter) Drop(int, int) {}

// NextWithin is like Next for a caller that has a budget and has called Skip itself.
func (w *Watcher) NextWithin(r Reader, maxBytes int, budget Budget) (Batch, error) {
	s := open(r, unbounded, 0)
	if budget.Work != nil {
		s.meter = workMeter(budget.Work)
	}
	n := s.counters
	w.Cursor = max(w.Cursor, 0)
	// A watcher that has already started may read compacted events for as long as they are stored,
	// so that a compaction immediately after a write does not cancel it.
	if next := min(w.Cursor, n.Revision) + 1; next < n.oldest || !w.begun && next < n.Compacted {
		return Batch{Revision: n.Revision, Compacted: n.Compacted}, s.err()
	}
	batch := Batch{Revision: n.Revision}
	if w.Cursor <= n.Revision {
		w.read(s, &batch, int64(maxBytes), budget.Fits)
		batch.More = batch.Progress < n.Revision
	}
	if err := s.err(); err != nil {
		return Batch{}, err
	}
	w.Cursor = max(w.Cursor, batch.Progress)
	w.begun = true
	return batch, nil
}

// eventsResultBytes is the size after which the result of Events ends at the next revision boundary.
const eventsResultBytes = 1 << 20

// readEvents implements Events. It ignores the limit on the size of a result, because the client
// could not get past a revision that exceeds it.
func (s *state) readEvents(q Events) Result {
	n := s.counters
	s.refuse(refuseIf(q.After > n.Revision, ErrFutureRevision))
	s.refuse(refuseIf(q.After+1 < max(n.oldest, n.Compacted), ErrCompacted))
	if s.refusal != 0 {
		return Result{}
	}
	w := Watcher{Span: q.Span, Cursor: q.After}
	var batch Batch
	w.read(s, &batch, eventsResultBytes, nil)
	result := Result{Revision: batch.Progress, More: batch.Progress < n.Revision}
	for _, e := range batch.Events {
		result.Entries = append(result.Entries, e.Entry)
	}
	return result
}

// storedEvent is an event as it is stored in the history, without values.
type storedEvent struct {
	key      string
	deleted  bool
	created  bool // set only in a stored event of type eventCreate
	revision int64
}

// read fills a batch with the matching events after the cursor, and sets its Progress.
func (w *Watcher) read(s *state, batch *Batch, maxBytes int64, fits func(bytes int64) bool) {
	runs := s.runsFrom(w.Cursor + 1)
	var revision int64 // revision of the last matching event
	var before Batch   // the batch without the events of that revision
	var values eventValues
	refused := false
	scan := spanScan{s: s, span: w.Span, runs: runs, orders: w.orders, budget: s.limit(rare.WatchEvents, eventsPerBatch)}
	scan.visit = func(e storedEvent) bool {
		if !w.wants(e) {
			return true
		}
		if e.revision != revision {
			if refused || maxBytes <= 0 && revision != 0 {
				return false
			}
			revision = e.revision
			before = *batch
		}
		entry, previous := w.loadEvent(s, e, runs)
		if s.meter != nil && !s.meter.Hold(len(entry.Key), entry.valueLen) {
			s.refuse(ErrTooMuchWork)
			return false
		}
		maxBytes -= entry.size() + previous.bytes()
		batch.Bytes += entry.bytes() + previous.bytes() + eventMemory
		refused = refused || fits != nil && !fits(batch.Bytes)
		if !refused {
			values.add(entry, len(batch.Events), false)
			values.add(previous, len(batch.Events), true)
			batch.Events = append(batch.Events, Event{Deleted: e.deleted, Entry: entry.Entry, Previous: previous.Entry})
		}
		return !refused || len(before.Events) == 0 // measure the rest of the first revision
	}
	batch.Progress = scan.each(w.Cursor)
	if refused {
		if len(before.Events) == 0 {
			before.Needs = batch.Bytes
		}
		clear(batch.Events[len(before.Events):])
		before.Events = batch.Events[:len(before.Events)]
		before.Progress = revision - 1
		*batch = before
	}
	values.fill(s, batch.Events)
}

// eventValues lists the values that the events of a batch need, in the order of the events. They are
// loaded together once the batch is known to fit in memory.
type eventValues []eventValue

type eventValue struct {
	version  version
	event    int  // index in Batch.Events
	previous bool // whether the value belongs to Event.Previous
}

func (l *eventValues) add(v version, event int, previous bool) {
	if v.valueLen > 0 {
		*l = append(*l, eventValue{v, event, previous})
	}
}

// fill sets the values of events, which may be a prefix of the events that were added.
func (l eventValues) fill(s *state, events []Event) {
	for len(l) > 0 && l[len(l)-1].event >= len(events) {
		l = l[:len(l)-1]
	}
	s.fetch(len(l), func(i int) *version { return &l[i].version })
	if s.refusal != 0 { // see state.entries
		return
	}
	for i := range l {
		if v := &l[i]; v.previous {
			events[v.event].Previous = v.version.entry()
		} else {
			events[v.event].Entry = v.version.entry()
		}
	}
}

func (w *Watcher) wants(e storedEvent) bool {
	return e.deleted && !w.NoDelete || !e.deleted && !w.NoPut
}

// loadEvent reads the heads of an event's new and previous versions. The first history segment in runs
// must contain e.
func (w *Watcher) loadEvent(s *state, e storedEvent, runs []run) (entry, previous version) {
	entry = versionOf(Entry{Key: e.key, ModRevision: e.revision})
	if !e.deleted {
		entry = s.entryAt(e.key, e.revision, runs)
	}
	if w.Previous && entry.Version != 1 && e.revision != s.counters.trimmed {
		previous = s.load(e.key, endedKey(runs[0].first, e.key, e.revision))
		s.expect(previous.exists())
	}
	return entry, previous
}

// eventsPerChunk is the number of events that eachEvent reads ahead. An event with a long key counts
// as several.
const eventsPerChunk = 64

// eachEvent calls visit for each event in r with a revision greater than cursor, until visit returns
// false. After about budget events, it stops at the next revision boundary. It returns the last
// revision that it covered completely. visit may read from s.
func (s *state) eachEvent(r run, cursor int64, budget int, visit func(storedEvent) bool) (through int64) {
	if cursor >= r.last {
		return cursor
	}
	var chunk []storedEvent
	for from := eventKey(r.first, cursor+1, 0); from != ""; {
		chunk, from = s.appendEvents(chunk[:0], from, prefixEnd(eventsPrefix(r.first)))
		for _, e := range chunk {
			if budget <= 0 && e.revision != cursor {
				return cursor
			}
			if s.outcome() != 0 || !visit(e) {
				return e.revision - 1
			}
			cursor = e.revision
			budget -= e.weight()
		}
	}
	return r.last
}

func (s *state) parseEvent(revision int64, stored []byte) storedEvent {
	s.expect(len(stored) > 1)
	if s.refusal != 0 {
		return storedEvent{revision: revision}
	}
	return storedEvent{key: string(stored[1:]), deleted: stored[0] == eventDelete, created: stored[0] == eventCreate, revision: revision}
}

func (e storedEvent) weight() int { return 1 + (1+len(e.key))/entryOverhead }

// appendEvents appends one chunk of the events that are stored under the map keys in [from, to). It
// returns the map key of the following event, or "" if there is none.
func (s *state) appendEvents(chunk []storedEvent, from, to string) (_ []storedEvent, next string) {
	left := s.limit(rare.WatchEvents, eventsPerChunk)
	s.ascend(from, to, func(key string, stored []byte) bool {
		e := s.parseEvent(numberAt(key, 2), stored)
		if s.refusal != 0 {
			return false
		}
		if left <= 0 {
			next = key
			return false
		}
		chunk = append(chunk, e)
		left -= e.weight()
		return true
	})
	return chunk, next
}
