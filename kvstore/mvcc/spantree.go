package mvcc

import "cmp"

// group holds all subscriptions to the same span. It is also a node of an AVL tree that is ordered
// by span and serves as an interval tree. A nil *group is an empty tree.
//
// The intervals of the tree are only those of armed groups. A search therefore does not visit a
// group that has been woken, and overlapping spans add nothing to the cost of further events.
type group struct {
	span    Span
	members []*Subscription
	armed   bool // false if no member has been added or polled since the group was last woken

	left, right *group
	height      int
	maxEnd      string // highest end key of an armed group in this subtree, or "" if there is none
}

func compareSpans(a, b Span) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.End, b.End)) }

// laterEnd returns the higher of two end keys.
func laterEnd(a, b string) string {
	if a == NoEnd || b == NoEnd {
		return NoEnd
	}
	return max(a, b)
}

func (g *group) depth() int {
	if g == nil {
		return 0
	}
	return g.height
}

// summarize computes height and maxEnd from the group's children.
func (g *group) summarize() {
	g.height = 1 + max(g.left.depth(), g.right.depth())
	g.maxEnd = ""
	if g.armed {
		g.maxEnd = g.span.End
	}
	for _, child := range [...]*group{g.left, g.right} {
		if child != nil {
			g.maxEnd = laterEnd(g.maxEnd, child.maxEnd)
		}
	}
}

// toward returns the link to the subtree in which span belongs.
func (g *group) toward(span Span) **group {
	if compareSpans(span, g.span) < 0 {
		return &g.left
	}
	return &g.right
}

// arm makes a group of the tree visible to searches.
func (g *group) arm(target *group) {
	target.armed = true
	if target.span.End == "" {
		return
	}
	for ; g != target; g = *g.toward(target.span) {
		g.maxEnd = laterEnd(g.maxEnd, target.span.End)
	}
	target.summarize()
}

// insert adds a group to the tree and returns the new root.
func (g *group) insert(added *group) *group {
	if g == nil {
		return added.balance()
	}
	link := g.toward(added.span)
	*link = (*link).insert(added)
	return g.balance()
}

// remove removes a group of the tree and returns the new root.
func (g *group) remove(removed *group) *group {
	switch {
	case g != removed:
		link := g.toward(removed.span)
		*link = (*link).remove(removed)
		return g.balance()
	case g.right == nil:
		return g.left
	}
	successor := g.right
	for successor.left != nil {
		successor = successor.left
	}
	successor.right = g.right.remove(successor)
	successor.left = g.left
	return successor.balance()
}

// balance restores the invariants after a subtree has changed, and returns the new root.
func (g *group) balance() *group {
	switch lean := g.left.depth() - g.right.depth(); {
	case lean > 1:
		if g.left.right.depth() > g.left.left.depth() {
			g.left = g.left.rotateLeft()
		}
		return g.rotateRight()
	case lean < -1:
		if g.right.left.depth() > g.right.right.depth() {
			g.right = g.right.rotateRight()
		}
		return g.rotateLeft()
	default:
		g.summarize()
		return g
	}
}

func (g *group) rotateLeft() *group {
	root := g.right
	g.right = root.left
	root.left = g
	g.summarize()
	root.summarize()
	return root
}

func (g *group) rotateRight() *group {
	root := g.left
	g.left = root.right
	root.right = g
	g.summarize()
	root.summarize()
	return root
}

// wakeRanges wakes the armed groups whose key range contains the event's key. It returns the number
// of groups that it visited.
func (g *group) wakeRanges(e storedEvent) (visited int) {
	if g == nil || !(Span{End: g.maxEnd}).Covers(e.key) {
		return 0
	}
	visited = 1 + g.left.wakeRanges(e)
	if g.span.Key <= e.key {
		if g.armed && g.span.Covers(e.key) {
			g.wake(e.revision)
		}
		visited += g.right.wakeRanges(e)
	}
	g.summarize()
	return visited
}

// wakeAll wakes all groups of the tree.
func (g *group) wakeAll(revision int64) {
	if g != nil {
		g.left.wakeAll(revision)
		g.wake(revision)
		g.right.wakeAll(revision)
		g.summarize()
	}
}

func (g *group) wake(revision int64) {
	g.armed = false
	for _, s := range g.members {
		if s.first == 0 {
			s.first = revision
			s.wake()
		}
		s.first = min(s.first, revision)
	}
}
