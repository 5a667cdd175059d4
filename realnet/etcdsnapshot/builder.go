package etcdsnapshot

import (
	"bufio"
	"encoding/binary"
	"hash/fnv"
)

// This file writes a bbolt database from front to back. The bbolt library needs a file that it can map
// and rewrite, which would be a second copy of the data. pages.go describes the layout.

const (
	builtPageSize = 4096
	metaPage      = 4
	freelistPage  = 16
	// The list of free pages, which is empty, follows the headers. The trees follow that list.
	freelistPageNumber = headerPages
	firstTreePage      = freelistPageNumber + 1
	headerFreelistAt   = headerMagicAt + 32

	// minLeafEntries is the number of entries that a leaf takes regardless of their size. A leaf with a
	// single large value could leave half of its pages empty.
	minLeafEntries = 4
	// branchChildren is the number of children that fit in one page if their keys are positions.
	branchChildren = (builtPageSize - pageHeaderSize) / (elementSize + positionSize + 1)
	// minBranchChildren is the smallest branch that bbolt accepts when it rebalances a tree.
	minBranchChildren = 2
)

var zeroPage [builtPageSize]byte

// layout holds the numbers in the headers of a database.
type layout struct {
	pages uint64 // length of the database
	root  uint64 // page that lists the buckets
}

// builder writes the trees of a database, children before their parents. The headers come first in the
// file but describe the finished trees, so the same entries must first be given to a builder that only
// counts pages.
type builder struct {
	out   *bufio.Writer // nil if the builder only counts
	err   error         // first error of out
	pages uint64        // number of the next page
	table []byte        // buffer for the header and the elements of a page
}

func newBuilder(out *bufio.Writer) *builder { return &builder{out: out, pages: firstTreePage} }

func (b *builder) write(p []byte) {
	if b.err == nil {
		_, b.err = b.out.Write(p)
	}
}

// writeHeaders writes the pages that precede the trees.
func (b *builder) writeHeaders(l layout) {
	le := binary.LittleEndian
	page := make([]byte, builtPageSize)
	for number := range uint64(headerPages) {
		appendPageHeader(page[:0], number, metaPage, 0, 1)
		le.PutUint32(page[headerMagicAt:], databaseMagic)
		le.PutUint32(page[headerVersionAt:], databaseVersion)
		le.PutUint32(page[headerPageSizeAt:], builtPageSize)
		le.PutUint64(page[headerRootAt:], l.root)
		le.PutUint64(page[headerFreelistAt:], freelistPageNumber)
		le.PutUint64(page[headerPagesAt:], l.pages)
		le.PutUint64(page[headerTransactionAt:], number)
		sum := fnv.New64a()
		sum.Write(page[headerMagicAt:headerChecksumAt])
		le.PutUint64(page[headerChecksumAt:], sum.Sum64())
		b.write(page)
	}
	clear(page)
	appendPageHeader(page[:0], freelistPageNumber, freelistPage, 0, 1)
	b.write(page)
}

func appendPageHeader(b []byte, number uint64, kind uint16, elements, pages int) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(b, number)
	b = le.AppendUint16(b, kind)
	b = le.AppendUint16(b, uint16(elements))
	return le.AppendUint32(b, uint32(pages-1))
}

// node collects the elements of a leaf or a branch.
type node struct {
	elements []nodeElement
	data     []byte // keys and values, or only the keys if the builder only counts
	bytes    int    // length of the elements, keys and values in the page
}

type nodeElement struct {
	keySize, valueSize int
	child              uint64 // only in a branch
}

func (n *node) add(key, value []byte, e nodeElement) {
	e.keySize = len(key)
	n.elements = append(n.elements, e)
	n.data = append(append(n.data, key...), value...)
	n.bytes += elementSize + e.keySize + e.valueSize
}

// pagesFor returns the number of pages that a node of the given length occupies.
func pagesFor(bytes int) int { return (pageHeaderSize + bytes + builtPageSize - 1) / builtPageSize }

// writeNode writes n and empties it. flags applies to the elements of a leaf.
func (b *builder) writeNode(n *node, kind uint16, flags uint32) (number uint64) {
	le := binary.LittleEndian
	number = b.pages
	pages := pagesFor(n.bytes)
	b.pages += uint64(pages)
	if b.out != nil {
		b.table = appendPageHeader(b.table[:0], number, kind, len(n.elements), pages)
		keyAt := len(n.elements) * elementSize // relative to the current element
		for _, e := range n.elements {
			if kind == leafPage {
				b.table = le.AppendUint32(b.table, flags)
			}
			b.table = le.AppendUint32(b.table, uint32(keyAt))
			b.table = le.AppendUint32(b.table, uint32(e.keySize))
			if kind == leafPage {
				b.table = le.AppendUint32(b.table, uint32(e.valueSize))
			} else {
				b.table = le.AppendUint64(b.table, e.child)
			}
			keyAt += e.keySize + e.valueSize - elementSize
		}
		b.write(b.table)
		b.write(n.data)
		b.write(zeroPage[:pages*builtPageSize-pageHeaderSize-n.bytes])
	}
	*n = node{elements: n.elements[:0], data: n.data[:0]}
	return number
}

// treeBuilder writes one tree from entries in ascending order of their keys. Only one tree of a builder
// may be in progress at a time.
type treeBuilder struct {
	*builder
	flags  uint32 // flags of the entries
	leaf   node
	branch node
	// levels[k] lists the written pages that have no parent yet. Level 0 holds leaves.
	levels [][]child
}

type child struct {
	firstKey []byte
	page     uint64
}

// put adds an entry. It retains neither key nor value.
func (t *treeBuilder) put(key, value []byte) { t.putSized(key, value, len(value)) }

// putSized is like put, but value may be nil if the builder only counts.
func (t *treeBuilder) putSized(key, value []byte, valueSize int) {
	grown := t.leaf.bytes + elementSize + len(key) + valueSize
	if len(t.leaf.elements) >= minLeafEntries && pagesFor(grown) > pagesFor(t.leaf.bytes) {
		t.writeLeaf()
	}
	t.leaf.add(key, value, nodeElement{valueSize: valueSize})
}

func (t *treeBuilder) writeLeaf() {
	var firstKey []byte
	if len(t.leaf.elements) > 0 {
		firstKey = append(firstKey, t.leaf.data[:t.leaf.elements[0].keySize]...)
	}
	t.addChild(0, child{firstKey, t.writeNode(&t.leaf, leafPage, t.flags)})
}

func (t *treeBuilder) addChild(level int, c child) {
	if level == len(t.levels) {
		t.levels = append(t.levels, nil)
	}
	t.levels[level] = append(t.levels[level], c)
	// Keep enough children for the last branch of the level.
	if len(t.levels[level]) == branchChildren+minBranchChildren {
		t.writeBranch(level, branchChildren)
	}
}

// writeBranch writes a parent for the first n pages of a level.
func (t *treeBuilder) writeBranch(level, n int) {
	children := t.levels[level]
	for _, c := range children[:n] {
		t.branch.add(c.firstKey, nil, nodeElement{child: c.page})
	}
	parent := child{children[0].firstKey, t.writeNode(&t.branch, branchPage, 0)}
	t.levels[level] = append(children[:0], children[n:]...)
	t.addChild(level+1, parent)
}

// finish writes the remaining pages and returns the number of the root.
func (t *treeBuilder) finish() uint64 {
	t.writeLeaf()
	for level := 0; ; level++ {
		children := t.levels[level]
		if len(children) == 1 {
			return children[0].page
		}
		t.writeBranch(level, len(children))
	}
}
