package mvcc

import (
	"cmp"
	"slices"
)

// Index reads the events once for all watchers of a node, and wakes those that an event concerns.
// The others neither wake nor read. The zero Index is ready; it is not safe for concurrent use.
//
// A watcher subscribes, and then repeats: Poll, take the node's newest state, Watcher.Next, and
// unless Batch.More, wait to be woken.
type Index struct {
	through int64 // it has read the events up to here
	groups  map[Span]*group
	ranges  []*group // those of more than one key, by their first: a search tree with its root in the middle
	stale   bool     // ranges has changed since reach was computed
	round   uint64   // counts the calls of Advance
}

// group is the subscriptions to one span.
type group struct {
	span    Span
	members []*Subscription
	round   uint64 // in which it was last marked
	reach   string // the highest End in its subtree of Index.ranges
}

// Subscription is one watcher's entry in an Index.
type Subscription struct {
	group  *group
	place  int // in group.members
	wake   func()
	polled int64 // Index.through at its last Poll
	first  int64 // the first revision above polled that may concern it; 0: none
}

// Quiet says that no revision above After, up to Through, concerns a watcher. So one that has nothing
// to be told keeps up without reading, and no compaction ends it.
type Quiet struct{ After, Through int64 }

// eventsPerAdvance bounds the reading of one Advance. Beyond it all watchers are woken, and read for themselves.
const eventsPerAdvance = 1 << 16

// Subscribe enters a span. Advance calls wake, which must not use the Index, at the first event
// that concerns it after each Poll.
func (x *Index) Subscribe(span Span, wake func()) *Subscription {
	g := x.groups[span]
	if g == nil {
		g = x.addGroup(span)
	}
	s := &Subscription{group: g, place: len(g.members), wake: wake, polled: x.through}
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

// Unsubscribe ends a subscription. A second call does nothing.
func (x *Index) Unsubscribe(s *Subscription) {
	g := s.group
	if g == nil {
		return
	}
	last := len(g.members) - 1
	g.members[s.place], g.members[last].place = g.members[last], s.place
	g.members, s.group = slices.Delete(g.members, last, last+1), nil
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

// Poll returns what is known of the revisions since the last Poll.
func (x *Index) Poll(s *Subscription) Quiet {
	quiet := Quiet{After: s.polled, Through: x.through}
	if s.first != 0 {
		quiet.Through = s.first - 1
	}
	s.polled = x.through
	s.first = 0
	return quiet
}

// Advance reads the events that are new in a state of the node. An older state than before is
// passed over. On ErrUnreadable it has woken all watchers.
func (x *Index) Advance(r Reader) error {
	s := open(r, unbounded, 0)
	from, newest := x.through, s.counters.Revision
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

// markEvents returns the revision up to which it has come.
func (x *Index) markEvents(s *state) (through int64) {
	if x.stale {
		computeReach(x.ranges)
		x.stale = false
	}
	through = x.through
	enough := eventsPerAdvance
	for _, r := range s.runsFrom(through + 1) {
		through = s.eachEvent(r, through, enough, func(e storedEvent) {
			enough--
			x.mark(x.groups[Span{Key: e.key}], e.revision)
			x.markRanges(x.ranges, e)
		})
		if through < r.last {
			break
		}
	}
	return through
}

// computeReach returns the highest End of a subtree.
func computeReach(tree []*group) string {
	if len(tree) == 0 {
		return ""
	}
	middle := len(tree) / 2
	ends := []string{computeReach(tree[:middle]), tree[middle].span.End, computeReach(tree[middle+1:])}
	tree[middle].reach = slices.Max(ends)
	if slices.Contains(ends, NoEnd) {
		tree[middle].reach = NoEnd
	}
	return tree[middle].reach
}

func (x *Index) markRanges(tree []*group, e storedEvent) {
	middle := len(tree) / 2
	if len(tree) == 0 || !(Span{End: tree[middle].reach}).Covers(e.key) {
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

// markAll is for events that were not read, and so may concern any watcher.
func (x *Index) markAll(revision int64) {
	all := make([]*group, 0, len(x.groups))
	for _, g := range x.groups { // sorted below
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
