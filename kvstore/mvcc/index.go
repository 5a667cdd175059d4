package mvcc

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core/rare"
)

// Index reads each new event once on behalf of all watchers on a node, and wakes the watchers whose
// span contains the event's key. If it cannot read all new events, it wakes every watcher. The zero
// value is ready to use. An Index is not safe for concurrent use.
//
// An event costs time logarithmic in the number of spans, plus the time to wake the watchers that it
// is the first to match since their last Poll. The Index also sorts the events of each large
// revision by key, so that a watcher does not have to read all of them.
//
// After subscribing, a watcher repeats these steps: call Poll, obtain the node's latest state, call
// Watcher.Next, and wait to be woken unless Batch.More is set.
type Index struct {
	through int64 // last revision whose events have been processed
	groups  map[Span]*group
	tree    *group // root of the tree of all groups
	orders  eventOrders
}

// Subscription represents a watcher's registration in an Index.
type Subscription struct {
	group  *group
	index  int // position in group.members
	wake   func()
	polled int64 // last revision that the Index had processed at the previous Poll
	// first is the first revision since the previous Poll that may have a matching event, or 0 if
	// there is none.
	first int64
}

// QuietRange is a range of revisions (After, Through] that contains no events for a watcher. It
// lets an idle watcher advance its cursor without reading, so that compaction does not cancel the
// watcher.
type QuietRange struct {
	After, Through int64

	orders *eventOrders
}

// eventsPerAdvance is the approximate limit on the number of events that one call to Advance reads.
// If events remain unread, Advance wakes all watchers, and each reads the events itself.
const eventsPerAdvance = 1 << 16

// Subscribe registers interest in the keys of span. After each Poll, Advance calls wake once, for
// the first event that may match. The wake function must not use the Index.
func (x *Index) Subscribe(span Span, wake func()) *Subscription {
	g := x.groups[span]
	if g == nil {
		g = x.addGroup(span)
	}
	s := &Subscription{group: g, index: len(g.members), wake: wake, polled: x.through}
	g.members = append(g.members, s)
	x.tree.arm(g)
	return s
}

func (x *Index) addGroup(span Span) *group {
	if x.groups == nil {
		x.groups = map[Span]*group{}
	}
	g := &group{span: span}
	x.groups[span] = g
	x.tree = x.tree.insert(g)
	return g
}

// Unsubscribe removes a subscription. It is safe to call more than once.
func (x *Index) Unsubscribe(s *Subscription) {
	g := s.group
	if g == nil {
		return
	}
	last := len(g.members) - 1
	moved := g.members[last]
	g.members[s.index] = moved
	moved.index = s.index
	g.members = slices.Delete(g.members, last, last+1)
	s.group = nil
	if last > 0 {
		return
	}
	delete(x.groups, g.span)
	x.tree = x.tree.remove(g)
}

// Poll returns the revisions since the previous Poll that are known to have no events for s. It
// also re-arms the subscription's wake function.
func (x *Index) Poll(s *Subscription) QuietRange {
	quiet := QuietRange{After: s.polled, Through: x.through, orders: &x.orders}
	if s.first != 0 {
		quiet.Through = s.first - 1
	}
	s.polled = x.through
	s.first = 0
	if s.group != nil && !s.group.armed {
		x.tree.arm(s.group)
	}
	return quiet
}

// Advance processes the events in r that it has not seen before and wakes the matching watchers. It
// does nothing if r has no new revisions. If a read fails, it wakes all watchers and returns
// ErrUnreadable.
func (x *Index) Advance(r Reader) error {
	s := open(r, unbounded, 0)
	from := x.through
	newest := s.counters.Revision
	if s.err() == nil && newest <= from {
		return nil
	}
	if len(x.groups) > 0 && (from+1 < s.counters.oldest || x.markEvents(s) < newest || s.err() != nil) {
		x.tree.wakeAll(from + 1)
	}
	if s.err() == nil {
		x.through = newest
	}
	return s.err()
}

// markEvents wakes the watchers that match new events, and returns the last revision that it
// processed.
func (x *Index) markEvents(s *state) (through int64) {
	through = x.through
	budget := s.limit(rare.IndexEvents, eventsPerAdvance)
	large := s.limit(rare.WatchShortcuts, largeRevision)
	var revision int64
	var keys []string // of the events of revision that have been read
	for _, r := range s.runsFrom(through + 1) {
		through = s.eachEvent(r, through, budget, func(e storedEvent) bool {
			budget--
			if e.revision != revision {
				x.orders.add(revision, keys, large)
				revision = e.revision
				keys = keys[:0]
			}
			keys = append(keys, e.key)
			if g := x.groups[Span{Key: e.key}]; g != nil && g.armed {
				g.wake(e.revision)
			}
			x.tree.wakeRanges(e)
			return true
		})
		if through < r.last {
			break
		}
	}
	if s.outcome() == 0 {
		x.orders.add(revision, keys, large)
	}
	return through
}
