package mvcc

import (
	"cmp"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core/rare"
)

// Events are stored by revision, so a scan for the events of a span also reads those of all other
// keys. A spanScan leaves such a scan for one of two shortcuts:
//
//   - In a large revision that the Index has sorted, it finds the span by binary search.
//   - Otherwise it derives the events from the versions of the span's keys, which are stored by key.
//     This lookup is cheap only for a span with few keys. It is therefore limited in proportion to
//     the events of other keys that the scan has read, and is repeated as their number grows.
const (
	firstLookupMisses  = 32 // events of other keys before the first lookup
	lookupGrowth       = 4  // factor by which that number grows after a lookup has reached its limit
	lookupBytesPerMiss = 2 * entryOverhead
)

// spanScan reads one batch of the events in a span.
type spanScan struct {
	s      *state
	span   Span
	runs   []run // the history segment to read, followed by all later segments
	orders *eventOrders
	visit  func(storedEvent) bool

	budget int // remaining number of events, see eventsPerBatch
	// repeated is the number of events at the start of a shortcut that have been visited already.
	repeated int
	// stoppedAt is the revision at which a shortcut was stopped by visit or an error, or 0.
	stoppedAt int64
}

// each is like state.eachEvent, but visits only the events in the span.
func (p *spanScan) each(cursor int64) (through int64) {
	for cursor < p.runs[0].last && p.budget > 0 {
		var shortcut func() int64
		cursor, shortcut = p.scan(cursor)
		if shortcut == nil {
			break
		}
		cursor = shortcut()
		if p.stoppedAt != 0 {
			return p.stoppedAt - 1
		}
	}
	return cursor
}

// scan reads events in stored order. If it stops in favor of a shortcut, that function continues
// after the returned revision, and returns the last revision that it has covered.
func (p *spanScan) scan(cursor int64) (through int64, shortcut func() int64) {
	var revision int64
	misses := 0
	nextLookup := p.s.limit(rare.WatchShortcuts, firstLookupMisses)
	through = p.s.eachEvent(p.runs[0], cursor, p.budget, func(e storedEvent) bool {
		p.budget -= e.weight()
		if e.revision != revision {
			revision = e.revision
			p.repeated = 0
		}
		if p.span.Covers(e.key) {
			p.repeated++
			return p.visit(e)
		}
		misses++
		if _, sorted := p.orders.find(revision); sorted {
			shortcut = func() int64 { return p.readRevision(revision) }
		} else if misses == nextLookup && p.runs[0].last != p.s.counters.trimmed { // a lookup needs the old versions
			nextLookup *= lookupGrowth
			l := lookup{s: p.s, after: revision - 1, through: p.runs[0].last}
			if l.read(p.span, p.runs, int64(misses)*lookupBytesPerMiss) {
				shortcut = func() int64 { return p.replay(l.events(), l.through) }
			}
		}
		return shortcut == nil
	})
	return through, shortcut
}

// emit visits an event that a shortcut has found, and reports whether to continue.
func (p *spanScan) emit(e storedEvent) bool {
	p.budget -= e.weight()
	if p.repeated > 0 {
		p.repeated--
	} else if p.s.outcome() != 0 || !p.visit(e) {
		p.stoppedAt = e.revision
	}
	return p.stoppedAt == 0
}

// readRevision emits the span's events in one revision, and returns that revision.
func (p *spanScan) readRevision(revision int64) int64 {
	if order, sorted := p.orders.find(revision); sorted {
		order.eachIn(p.s, p.runs[0], p.span, p.emit)
		return revision
	}
	p.s.eachEvent(p.runs[0], revision-1, 1, func(e storedEvent) bool {
		if p.span.Covers(e.key) {
			return p.emit(e)
		}
		p.budget -= e.weight()
		return true
	})
	return revision
}

// replay emits the events of a lookup that ends at the given revision. It returns the last revision
// that it has covered.
func (p *spanScan) replay(events []storedEvent, through int64) int64 {
	for len(events) > 0 {
		revision := events[0].revision
		n := 1
		for n < len(events) && events[n].revision == revision {
			n++
		}
		if events[0].key == events[n-1].key {
			for i := 0; i < n && p.emit(events[i]); i++ {
			}
		} else {
			p.readRevision(revision) // versions do not record the order of different keys
		}
		if p.stoppedAt != 0 || p.budget <= 0 {
			return revision
		}
		events = events[n:]
	}
	return through
}

// lookup derives the events of a span in the revisions (after, through] from the versions of its
// keys. A version was put at its ModRevision. It was deleted at the revision that superseded it,
// unless that revision wrote the next version.
type lookup struct {
	s              *state
	after, through int64
	changes        map[keyRevision]keyChange
}

type keyRevision struct {
	key      string
	revision int64
}

// keyChange describes the effect of one revision on one key.
type keyChange struct {
	superseded bool  // whether the revision ended a version
	version    int64 // version that the revision wrote, or 0
}

// read collects the changes, and reports whether that took at most about limit bytes of reads. If a
// key has many versions, read lowers l.through, which remains above l.after.
func (l *lookup) read(span Span, runs []run, limit int64) bool {
	s := l.s
	l.changes = map[keyRevision]keyChange{}
	floor := s.readBudget - limit
	for _, r := range runs {
		from, to := span.bounds(endedPrefix(r.first), escape)
		for from != "" {
			if s.readBudget < floor {
				return false
			}
			from = l.readVersions(r, from, to, floor, limit/4)
		}
	}
	s.scanStored(span, func(e version) bool {
		l.add(e.Key, e.ModRevision, keyChange{version: e.Version})
		return s.readBudget >= floor
	})
	// The scan of a single key is complete even if it has exceeded the limit.
	return s.outcome() == 0 && (s.readBudget >= floor || span.End == "")
}

// readVersions reads superseded versions from the map keys in [from, to) until it has to seek, or
// until the read budget falls below floor. It returns the map key at which to continue, or "" at the
// end. It ends the lookup's revisions early if it has read more than keyLimit bytes for one key.
func (l *lookup) readVersions(r run, from, to string, floor, keyLimit int64) (next string) {
	s := l.s
	var key string
	var keyFloor int64
	s.ascendHeads(from, to, func(mapKey string, stored Record) bool {
		end := numberAt(mapKey, 1)
		if k := keyOfEnded(mapKey); k != key {
			key = k
			keyFloor = s.readBudget - keyLimit
		}
		if end <= l.after {
			next = endedKey(r.first, key, l.after+1)
			return false
		}
		if s.readBudget < keyFloor {
			l.through = min(l.through, end-1)
		}
		e := s.parseRecord(key, stored)
		l.add(key, e.ModRevision, keyChange{version: e.Version})
		l.add(key, end, keyChange{superseded: true})
		if end > l.through {
			next = endedKey(r.first, key, unbounded)
		} else if s.readBudget < floor {
			next = mapKey + "\x00"
		}
		return next == ""
	})
	return next
}

func (l *lookup) add(key string, revision int64, c keyChange) {
	if revision > l.after && revision <= l.through {
		at := keyRevision{key, revision}
		known := l.changes[at]
		l.changes[at] = keyChange{known.superseded || c.superseded, max(known.version, c.version)}
	}
}

// events returns the events, ordered by revision and key. If a transaction has deleted a key and put
// it again, the deletion comes first.
func (l *lookup) events() (events []storedEvent) {
	for _, at := range slices.SortedFunc(maps.Keys(l.changes), compareKeyRevisions) {
		if at.revision > l.through {
			break
		}
		c := l.changes[at]
		if c.superseded && c.version <= 1 {
			events = append(events, storedEvent{key: at.key, deleted: true, revision: at.revision})
		}
		if c.version != 0 {
			events = append(events, storedEvent{key: at.key, revision: at.revision})
		}
	}
	return events
}

func compareKeyRevisions(a, b keyRevision) int {
	return cmp.Or(cmp.Compare(a.revision, b.revision), cmp.Compare(a.key, b.key))
}
