package tree

// A store file can contain a second tree with an independent key space. The two trees share the
// pages, the free list and the meta page, so a checkpoint updates both atomically.

// Totals holds the key count and content digest of a tree.
type Totals struct {
	Keys uint64
	Sum  Digest
}

func (p pointer) totals() Totals { return Totals{p.keys, p.sum} }

// Totals returns the key count and content digest of the tree.
func (r *Root) Totals() Totals { return r.meta.root.totals() }

// Second returns the second tree of the same checkpoint, which is empty unless Meta.TwoTrees is
// set. It returns nil if r is itself the second tree. The two roots share a reference count, so
// retaining either one retains both.
func (r *Root) Second() *Root { return r.second }

// BeginBoth is like Begin, but accepts changes for both trees. It panics unless m.TwoTrees is set
// whenever there are changes for the second tree or the file already has one.
func (t *Tree) BeginBoth(m Meta, first, second Changes) *Checkpoint {
	if !m.TwoTrees && (second != nil || t.Meta().TwoTrees) {
		assertf("checkpoint without Meta.TwoTrees would drop the second tree")
	}
	c := t.begin(m)
	c.hasChanges = true
	c.secondChanges = second
	for _, changes := range []Changes{first, second} {
		if changes != nil {
			c.totalEdits += uint64(changes.Len())
		}
	}
	c.merge.setChanges(first)
	return c
}

// beginSecondTree restarts the merge on the second tree. A vacuum in progress continues there with
// its remaining budget.
func (c *Checkpoint) beginSecondTree() {
	first := c.merge
	c.merge = c.newMerge(true)
	c.merge.mover = first.mover
	c.merge.editsDone = first.editsDone
	c.merge.pagesRead = first.pagesRead
	c.merge.setChanges(c.secondChanges)
}

// rootOf returns the root of the second tree if second is set, and of the first tree otherwise.
func (m *metaPage) rootOf(second bool) *rootInfo {
	if second {
		return &m.second
	}
	return &m.rootInfo
}
