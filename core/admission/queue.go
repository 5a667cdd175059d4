package admission

import (
	"container/heap"
	"slices"
)

// Class separates the requests of one client, so that its small requests do not wait behind its
// large ones.
type Class uint8

// These are the classes of requests.
const (
	Small Class = iota
	Large
	Expensive // an update that does much work on the stored data
)

// Path identifies a leaf of a Queue's hierarchy, which holds entries in FIFO order.
type Path struct {
	Client string
	Class  Class
	Conn   uint64
}

// Skip is the part of a Queue that Next passes over when an entry cannot be served.
type Skip uint8

// The values of Skip are ordered by the size of the part that they pass over.
const (
	SkipNothing Skip = iota // serve the entry
	SkipConn
	SkipClass
	SkipClient
)

// Queue is a hierarchical fair queue. It serves clients so that their total costs stay equal, and
// does the same for the classes of a client and for the connections within a class. The zero value
// is an empty queue.
//
// Each level uses start-time fair queueing. See Goyal, Vin and Cheng, "Start-time Fair Queueing",
// SIGCOMM 1996. Connections are ordered by finish time instead.
//
// Queue is not generic, because most packages of the server would compile it again for each type of value.
type Queue struct {
	root           flow
	oldest, newest *Entry
	size           int
	turns          uint64 // source of flow.order
}

// Entry is a value in a Queue.
type Entry struct {
	Value any

	cost         int64
	leaf         *flow // nil once the entry has left the queue
	prev, next   *Entry
	older, newer *Entry
}

// flow is a node of the hierarchy: the root, a client, a class or a connection. A flow is active
// while it contains an entry.
type flow struct {
	parent *flow
	key    flowKey
	start  int64  // virtual time of the flow's next turn, on the parent's clock
	order  uint64 // breaks ties in favour of the flow that has waited longest
	index  int    // position in parent.active, or -1 if the flow is idle

	served bool // true once the flow has had a turn

	clock int64 // start time of the most recent turn of a child, before which no child may start
	// entrance is the virtual time at which a new child starts, if that is later than clock. It
	// advances with the first turn of each child. Otherwise all new connections would start at the
	// same virtual time, and a stream of them would starve the old ones.
	entrance int64
	active   flowHeap
	children map[flowKey]*flow
	known    []*flow // the values of children, in order of creation
	sweepAt  int     // length of known at which idle children are dropped

	head, tail *Entry // used only by connections
}

type flowKey struct {
	name string
	id   uint64
}

// maxDebtors is the number of idle children whose cost a flow remembers.
const maxDebtors = 256

// Len returns the number of entries.
func (q *Queue) Len() int { return q.size }

// Oldest returns the entry that was pushed first, or nil if the queue is empty.
func (q *Queue) Oldest() *Entry { return q.oldest }

// Newer returns the entry that was pushed after e, or nil.
func (e *Entry) Newer() *Entry { return e.newer }

// Push appends a value to its leaf. The cost must be positive, and is charged when the entry is
// taken.
func (q *Queue) Push(p Path, cost int64, value any) *Entry {
	leaf := q.leaf(p)
	e := &Entry{Value: value, cost: cost, leaf: leaf, prev: leaf.tail, older: q.newest}
	if leaf.tail != nil {
		leaf.tail.next = e
	} else {
		leaf.head = e
	}
	leaf.tail = e
	if q.newest != nil {
		q.newest.newer = e
	} else {
		q.oldest = e
	}
	q.newest = e
	q.size++
	q.turns++
	for f := leaf; f.parent != nil && f.index < 0; f = f.parent {
		f.start = max(f.start, f.parent.clock)
		f.order = q.turns
		heap.Push(&f.parent.active, f)
	}
	return e
}

// Next returns the first entry in fair order that skip does not pass over, or nil if there is none.
// It calls skip only for the heads of leaves. The entry stays in the queue.
func (q *Queue) Next(skip func(any) Skip) *Entry {
	e, _ := q.root.first(skip, SkipClient+1)
	return e
}

// first searches the subtree of f, which is passed over as a whole by the given value of Skip.
func (f *flow) first(skip func(any) Skip, level Skip) (found *Entry, verdict Skip) {
	if level == SkipConn {
		verdict = skip(f.head.Value)
		if verdict != SkipNothing {
			return nil, verdict
		}
		return f.head, verdict
	}
	var passed []*flow
	for len(f.active) > 0 {
		found, verdict = f.active[0].first(skip, level-1)
		if found != nil || verdict >= level {
			break
		}
		passed = append(passed, heap.Pop(&f.active).(*flow))
	}
	for _, child := range passed {
		child.start = max(child.start, f.clock) // a flow saves no credit while it cannot be served
		heap.Push(&f.active, child)
	}
	return found, verdict
}

// Take removes an entry that is being served, and charges its cost.
func (q *Queue) Take(e *Entry) {
	q.turns++
	for f := e.leaf; f.parent != nil; f = f.parent {
		p := f.parent
		p.clock = max(p.clock, f.start)
		if !f.served {
			f.served = true
			p.entrance = max(p.entrance, p.clock) + 1 + e.cost/int64(len(p.active))
		}
		f.start += e.cost
		f.order = q.turns
		heap.Fix(&p.active, f.index)
	}
	q.Remove(e)
}

// Remove removes an entry without charging for it.
func (q *Queue) Remove(e *Entry) {
	leaf := e.leaf
	if e.prev != nil {
		e.prev.next = e.next
	} else {
		leaf.head = e.next
	}
	if e.next != nil {
		e.next.prev = e.prev
	} else {
		leaf.tail = e.prev
	}
	if e.older != nil {
		e.older.newer = e.newer
	} else {
		q.oldest = e.newer
	}
	if e.newer != nil {
		e.newer.older = e.older
	} else {
		q.newest = e.older
	}
	*e = Entry{Value: e.Value}
	q.size--
	heap.Fix(&leaf.parent.active, leaf.index) // the leaf may have a new head
	for f := leaf; f.parent != nil && f.head == nil && len(f.active) == 0; f = f.parent {
		heap.Remove(&f.parent.active, f.index)
	}
}

// Charge adds a cost that was measured after a request had been served. It delays the next turn of
// the connection, its class and its client.
func (q *Queue) Charge(p Path, cost int64) {
	for f := q.leaf(p); f.parent != nil; f = f.parent {
		parent := f.parent
		if len(parent.active) == 0 {
			// No request is waiting, so the earlier work of this flow has caused no delay.
			parent.clock = max(parent.clock, f.start)
		}
		if f.index < 0 {
			f.start = max(f.start, parent.clock) + cost
			continue
		}
		f.start += cost
		heap.Fix(&parent.active, f.index)
	}
}

func (q *Queue) leaf(p Path) *flow {
	client := q.root.child(flowKey{name: p.Client})
	class := client.child(flowKey{id: uint64(p.Class)})
	return class.child(flowKey{id: p.Conn})
}

func (f *flow) child(key flowKey) *flow {
	if c := f.children[key]; c != nil {
		return c
	}
	if len(f.known) >= f.sweepAt {
		f.sweep()
	}
	c := &flow{parent: f, key: key, start: f.entrance, index: -1}
	f.children[key] = c
	f.known = append(f.known, c)
	return c
}

// sweep drops the idle children whose cost has been paid off, and the oldest of the others if there
// are too many.
func (f *flow) sweep() {
	if f.children == nil {
		f.children = map[flowKey]*flow{}
	}
	surplus := len(f.known) - len(f.active) - maxDebtors
	f.known = slices.DeleteFunc(f.known, func(c *flow) bool {
		if c.index >= 0 || c.start > f.clock && surplus <= 0 {
			return false
		}
		surplus--
		delete(f.children, c.key)
		return true
	})
	f.sweepAt = 2*len(f.known) + 16
}

// due returns the virtual time by which flows are ordered. For a connection, this is the time at
// which its next entry would finish. A cheap entry would otherwise wait for one costly entry of
// every other connection.
func (f *flow) due() int64 {
	if f.head == nil {
		return f.start
	}
	return f.start + f.head.cost
}

// flowHeap orders active flows by the time of their next turn.
type flowHeap []*flow

// Len implements heap.Interface.
func (h flowHeap) Len() int { return len(h) }

// Less implements heap.Interface.
func (h flowHeap) Less(i, j int) bool {
	if a, b := h[i].due(), h[j].due(); a != b {
		return a < b
	}
	return h[i].order < h[j].order
}

// Swap implements heap.Interface.
func (h flowHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index = i
	h[j].index = j
}

// Push implements heap.Interface.
func (h *flowHeap) Push(x any) {
	f := x.(*flow)
	f.index = len(*h)
	*h = append(*h, f)
}

// Pop implements heap.Interface.
func (h *flowHeap) Pop() any {
	last := len(*h) - 1
	f := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	f.index = -1
	return f
}
