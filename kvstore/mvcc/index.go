package mvcc

import (
	"cmp"
	"slices"
)

// Index reads each new event once on behalf of all watchers on a node, and wakes the watchers whose
// span contains the event's key. If it cannot read all new events, it wakes every watcher. The zero
// value is ready to use. An Index is not safe for concurrent use.
//
// After subscribing, a watcher repeats these steps: call Poll, obtain the node's latest state, call
// Watcher.Next, and wait to be woken unless Batch.More is set.
type Index struct {
	through int64 // last revision whose events have been processed
	groups  map[Span]*group
	// ranges holds the groups that watch a key range, sorted by start key. The slice is an implicit
	// interval tree whose root is the middle element.
	ranges []*group
	stale  bool   // true if the interval tree's maxEnd values must be recomputed
	round  uint64 // incremented whenever Advance processes new revisions
}

// group holds all subscriptions to the same span.
type group struct {
	span    Span
	members []*Subscription
	round   uint64 // value of Index.round when the group was last woken
	maxEnd  string // highest end key in this group's subtree of the interval tree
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
type QuietRange struct{ After, Through int64 }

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
	return s
}

func (x *Index) addGroup(span Span) *group {
	if x.groups == nil {
		x.groups = map[Span]*group{}
	}
	g := &group{span: span}
	x.groups[span] = g
	if span.End != "" {
		x.ranges = slices.Insert(x.ranges, x.search(span), g)
		x.stale = true
	}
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
	if g.span.End != "" {
		k := x.search(g.span)
		x.ranges = slices.Delete(x.ranges, k, k+1)
		x.stale = true
	}
}

func (x *Index) search(span Span) int {
	k, _ := slices.BinarySearchFunc(x.ranges, span, func(g *group, span Span) int { return compareSpans(g.span, span) })
	return k
}

// Poll returns the revisions since the previous Poll that are known to have no events for s. It
// also re-arms the subscription's wake function.
func (x *Index) Poll(s *Subscription) QuietRange {
	quiet := QuietRange{After: s.polled, Through: x.through}
	if s.first != 0 {
		quiet.Through = s.first - 1
	}
	s.polled = x.through
	s.first = 0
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
	x.round++
	if len(x.groups) > 0 && (from+1 < s.counters.oldest || x.markEvents(s) < newest || s.err() != nil) {
		x.markAll(from + 1)
	}
	if s.err() == nil {
		x.through = newest
	}
	return s.err()
}

// markEvents wakes the watchers that match new events, and returns the last revision that it
// processed.
func (x *Index) markEvents(s *state) (through int64) {
	if x.stale {
		computeMaxEnd(x.ranges)
		x.stale = false
	}
	through = x.through
	budget := eventsPerAdvance
	for _, r := range s.runsFrom(through + 1) {
		through = s.eachEvent(r, through, budget, func(e storedEvent) {
			budget--
			x.mark(x.groups[Span{Key: e.key}], e.revision)
			x.markRanges(x.ranges, e)
		})
		if through < r.last {
			break
		}
	}
	return through
}

// computeMaxEnd sets maxEnd for every node of the interval tree and returns the value at the root.
func computeMaxEnd(tree []*group) string {
	if len(tree) == 0 {
		return ""
	}
	middle := len(tree) / 2
	ends := []string{computeMaxEnd(tree[:middle]), tree[middle].span.End, computeMaxEnd(tree[middle+1:])}
	tree[middle].maxEnd = slices.Max(ends)
	if slices.Contains(ends, NoEnd) {
		tree[middle].maxEnd = NoEnd
	}
	return tree[middle].maxEnd
}

func (x *Index) markRanges(tree []*group, e storedEvent) {
	middle := len(tree) / 2
	if len(tree) == 0 || !(Span{End: tree[middle].maxEnd}).Covers(e.key) {
		return
	}
	x.markRanges(tree[:middle], e)
	if g := tree[middle]; g.span.Key <= e.key {
		if g.span.Covers(e.key) {
			x.mark(g, e.revision)
		}
		x.markRanges(tree[middle+1:], e)
	}
}

func (x *Index) mark(g *group, revision int64) {
	if g != nil && g.round != x.round {
		g.round = x.round
		g.wake(revision)
	}
}

// markAll wakes all watchers. It is used when events were not read and could therefore match any
// watcher.
func (x *Index) markAll(revision int64) {
	all := make([]*group, 0, len(x.groups))
	for _, g := range x.groups { // map order does not matter, because the groups are sorted below
		all = append(all, g)
	}
	slices.SortFunc(all, func(a, b *group) int { return compareSpans(a.span, b.span) })
	for _, g := range all {
		g.wake(revision)
	}
}

func (g *group) wake(revision int64) {
	for _, s := range g.members {
		if s.first == 0 {
			s.first = revision
			s.wake()
		}
		s.first = min(s.first, revision)
	}
}

func compareSpans(a, b Span) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.End, b.End)) }
