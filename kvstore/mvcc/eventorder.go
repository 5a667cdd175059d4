package mvcc

import (
	"cmp"
	"slices"
	"sort"
	"sync/atomic"
)

const (
	// largeRevision is the number of events above which the Index sorts the events of a revision.
	largeRevision = 128
	// maxSortedEvents limits the total length of the orders that an Index keeps, and thus their
	// memory to about 1 MiB.
	maxSortedEvents = 2 * MaxChanges
)

// eventOrder lists the positions of a revision's events, sorted by the events' keys.
type eventOrder struct {
	revision  int64
	positions []int32
}

// eventOrders holds the orders of the latest large revisions. The Index adds to it while watchers
// read it, so a published slice is never modified. A nil *eventOrders is empty.
type eventOrders struct {
	byRevision atomic.Pointer[[]eventOrder]
}

func (o *eventOrders) all() []eventOrder {
	if o != nil {
		if all := o.byRevision.Load(); all != nil {
			return *all
		}
	}
	return nil
}

// add records the order of a revision if its number of events exceeds the argument large, and discards the
// oldest orders as needed. keys must hold the keys of all of the revision's events.
func (o *eventOrders) add(revision int64, keys []string, large int) {
	kept := o.all()
	if len(keys) <= large || len(kept) > 0 && kept[len(kept)-1].revision >= revision {
		return
	}
	positions := make([]int32, len(keys))
	for i := range positions {
		positions[i] = int32(i)
	}
	slices.SortFunc(positions, func(a, b int32) int { return cmp.Compare(keys[a], keys[b]) })
	total := len(positions)
	for _, order := range kept {
		total += len(order.positions)
	}
	for ; total > maxSortedEvents; kept = kept[1:] {
		total -= len(kept[0].positions)
	}
	o.byRevision.Store(new(slices.Concat(kept, []eventOrder{{revision, positions}})))
}

// find returns the order of a revision, if it is known.
func (o *eventOrders) find(revision int64) (eventOrder, bool) {
	all := o.all()
	i, found := slices.BinarySearchFunc(all, revision, func(order eventOrder, revision int64) int {
		return cmp.Compare(order.revision, revision)
	})
	if !found {
		return eventOrder{}, false
	}
	return all[i], true
}

// eachIn calls visit for the revision's events in span, in their stored order, until visit returns
// false. The history segment r must contain the revision.
func (o eventOrder) eachIn(s *state, r run, span Span, visit func(storedEvent) bool) {
	eventAt := func(position int32) storedEvent {
		stored, found := s.get(eventKey(r.first, o.revision, int(position)))
		s.expect(found)
		return s.parseEvent(o.revision, stored)
	}
	first := sort.Search(len(o.positions), func(i int) bool { return eventAt(o.positions[i]).key >= span.Key })
	rest := o.positions[first:]
	count := sort.Search(len(rest), func(i int) bool { return !span.Covers(eventAt(rest[i]).key) })
	for _, position := range slices.Sorted(slices.Values(rest[:count])) {
		if !visit(eventAt(position)) {
			return
		}
	}
}
