package tree

// A file may hold a second tree: an ordered map with keys of its own. Both trees share pages, free
// list and meta page, so one checkpoint holds the changes of both or of neither.

// Totals are the number and the content digest of a tree's entries.
type Totals struct {
	Keys uint64
	Sum  Digest
}

func (p pointer) totals() Totals { return Totals{p.keys, p.sum} }

// Totals returns Keys and Sum.
func (r *Root) Totals() Totals { return r.meta.root.totals() }

// Second returns the second tree of the same checkpoint; an empty one without Meta.TwoTrees. Both
// share one count of references: retaining either retains both.
func (r *Root) Second() *Root { return r.second }

// BeginBoth is Begin with changes for each tree. Those of the second need Meta.TwoTrees.
func (t *Tree) BeginBoth(m Meta, first, second Changes) *Checkpoint {
	if !m.TwoTrees && (second != nil || t.Meta().TwoTrees) {
		assertf("a checkpoint would lose the second tree")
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

// turnToSecond lets the merge begin anew, on the second tree. Vacuum goes on there with what is left
// of its budget.
func (c *Checkpoint) turnToSecond() {
	first := c.merge
	c.merge = c.newMerge()
	c.merge.inSecond = true
	c.merge.mover = first.mover
	c.merge.editsDone = first.editsDone
	c.merge.pagesRead = first.pagesRead
	c.merge.setChanges(c.secondChanges)
}

// topOf returns the top of one of the trees.
func (m *metaPage) topOf(second bool) *top {
	if second {
		return &m.second
	}
	return &m.top
}
