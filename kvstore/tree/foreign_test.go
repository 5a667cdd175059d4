package tree

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A free list with valid checksums but invalid words is rejected with the
// reason, and never makes a page free that is in use.
func TestFreeList_InvalidWordsAreRefused(t *testing.T) {
	const end = 100
	ext := func(tag uint64, page, n uint32) uint64 { return extentWord(tag, extent{page, n}) }
	for name, c := range map[string]struct { // the cases are independent
		want  string
		words []uint64
	}{
		"a meta page is free":  {"page range out of bounds", []uint64{ext(wordFreed, 1, 1)}},
		"no pages":             {"page range out of bounds", []uint64{ext(wordFreed, 5, 0)}},
		"beyond the end":       {"page range out of bounds", []uint64{ext(wordFreed, 99, 2)}},
		"taken, but in use":    {"allocated pages were not free", []uint64{ext(wordAllocated, 5, 1)}},
		"partly free":          {"allocated pages were not free", []uint64{word(wordFreedBy, 0), ext(wordFreed, 5, 1), ext(wordAllocated, 5, 2)}},
		"free twice at once":   {"page freed twice", []uint64{word(wordFreedBy, 0), ext(wordFreed, 5, 3), ext(wordFreed, 7, 1)}},
		"free twice when ripe": {"page freed twice", []uint64{word(wordFreedBy, 3), ext(wordFreed, 5, 1), ext(wordFreed, 5, 1), word(wordReusable, 3)}},
		"fewer bits than said": {"invalid free page bitmap", []uint64{word(wordBits, 2), 1 << 5}},
		"more bits than pages": {"invalid free page bitmap", []uint64{word(wordBits, 3), 0, 0, 0}},
		"a bit past the end":   {"invalid free page bitmap", []uint64{word(wordBits, 2), 0, 1 << (end - 64)}},
		"a bit of a meta page": {"invalid free page bitmap", []uint64{word(wordBits, 1), 1 << 1}},
		"half a subtree":       {"truncated subtree record", []uint64{word(wordToFree, 1), 5}},
		"an unknown tag":       {"unknown record type", []uint64{word(8, 0)}},
		"a pack past the end":  {"invalid pack", []uint64{packWord(end-1, newPackState(2, 1))}},
		"an overfull pack":     {"invalid pack", []uint64{packWord(5, newPackState(1, pageUnits+1))}},
	} {
		l := freeList{allocator: allocator{end: end}}
		require.Equal(t, c.want, l.replay(group{ckpt: 4, words: c.words}, true), name)
	}
}

func TestFreeList_SubtreesToFreeRoundTrip(t *testing.T) {
	want := []subtree{{ref: ref{page: 5, crc: 0xfedcba98, ckpt: 3}, level: 2, overflow: true}, {ref: ref{page: 7, ckpt: 1}}}
	words := (&freeList{toFree: want}).toFreeWords(nil)
	for _, newest := range []bool{true, false} {
		l := freeList{allocator: allocator{end: 10}}
		require.Empty(t, l.replay(group{ckpt: 4, words: words}, newest))
		if newest {
			require.Equal(t, want, l.toFree)
		} else {
			require.Empty(t, l.toFree, "an older group's list was replaced by the newer one's")
		}
	}
}

// Cells are validated before their contents are used.
func TestCells_MalformedOnesAreRefused(t *testing.T) {
	blob := blobRef{ref: ref{page: 9, ckpt: 1}, pages: 1}
	leaf := func(form byte, inline uint16, keyLen, valueLen uint32, r blobRef) []byte {
		b := make([]byte, largeHead+maxInlineKey)
		b[0] = form
		le.PutUint16(b[1:], inline)
		le.PutUint32(b[3:], keyLen)
		le.PutUint32(b[7:], valueLen)
		copy(b[27:], r.append(nil))
		return b
	}
	require.Equal(t, largeHead+3, leafCellLen(leaf(formValue, 3, 3, 9000, blob)))
	require.Equal(t, largeHead+maxInlineKey, leafCellLen(leaf(formLong, maxInlineKey, maxInlineKey+1, 0, blob)))
	for name, b := range map[string][]byte{ // the cases are independent
		"no head":                     make([]byte, inlineHead-1),
		"no large head":               leaf(formValue, 3, 3, 9000, blob)[:largeHead-1],
		"no form":                     leaf(99, 3, 3, 9000, blob),
		"no location of the value":    leaf(formValue, 3, 3, 9000, blobRef{}),
		"a run that is too long":      leaf(formValue, 3, 3, 9000, blobRef{ref: blob.ref, pages: maxRun + 1}),
		"a key of another length":     leaf(formValue, 3, 4, 9000, blob),
		"a large value of no bytes":   leaf(formValue, 3, 3, 0, blob),
		"a long key that is short":    leaf(formLong, maxInlineKey, maxInlineKey, 5, blob),
		"a long key with little here": leaf(formLong, 3, maxInlineKey+1, 5, blob),
		"an entry beyond the limit":   leaf(formValue, 3, 3, maxEntry, blob),
	} {
		require.Negative(t, leafCellLen(b), name)
	}
	branch := func(form byte, page uint32, inline uint16, keyLen uint32, r blobRef) []byte {
		b := make([]byte, branchLongHead+maxInlineKey)
		b[0] = form
		le.PutUint16(b[1:], inline)
		le.PutUint32(b[3:], page)
		le.PutUint32(b[43:], keyLen)
		copy(b[47:], r.append(nil))
		return b
	}
	require.Equal(t, branchHead+3, branchCellLen(branch(formInline, 4, 3, 0, blobRef{})))
	require.Equal(t, branchLongHead+maxInlineKey, branchCellLen(branch(formLong, 4, maxInlineKey, maxInlineKey+1, blob)))
	for name, b := range map[string][]byte{ // the cases are independent
		"no head":                     make([]byte, branchHead-1),
		"no child":                    branch(formInline, 0, 3, 0, blobRef{}),
		"no form":                     branch(99, 4, 3, 0, blobRef{}),
		"a key too long to be here":   branch(formInline, 4, maxInlineKey+1, 0, blobRef{}),
		"a long key that is short":    branch(formLong, 4, maxInlineKey, maxInlineKey, blob),
		"a key beyond the limit":      branch(formLong, 4, maxInlineKey, maxEntry+1, blob),
		"no location of the long key": branch(formLong, 4, maxInlineKey, maxInlineKey+1, blobRef{}),
		"a long key's head cut away":  branch(formLong, 4, maxInlineKey, maxInlineKey+1, blob)[:branchLongHead-1],
	} {
		require.Negative(t, branchCellLen(b), name)
	}
}

func TestPages_MalformedOnesAreRefused(t *testing.T) {
	page := func(cells int) []byte {
		b := make([]byte, PageSize)
		le.PutUint16(b[2:], uint16(cells))
		return b
	}
	require.Equal(t, "invalid cell count 0", checkLayout(page(0), kindLeaf))
	require.Equal(t, "invalid cell count 2100", checkLayout(page(2100), kindBranch))
	require.Equal(t, "cell 0 has an invalid offset", checkLayout(page(1), kindLeaf))
	require.Equal(t, "invalid word count 510", checkLayout(page(510), kindFree))
	require.Empty(t, checkLayout(page(chainWords), kindFree))
	require.Equal(t, "unknown page kind", checkLayout(page(1), kind(99)))
}

func TestMeta_InvalidPagesAreDamaged(t *testing.T) {
	good := metaPage{ckpt: 3, pages: 10}
	for name, spoil := range map[string]func(*metaPage){ // the cases are independent
		"no checkpoint":        func(m *metaPage) { m.ckpt = 0 },
		"fewer than the metas": func(m *metaPage) { m.pages = firstPage - 1 },
		"too high":             func(m *metaPage) { m.height, m.root.page = maxHeight+1, 5 },
		"a root, no height":    func(m *metaPage) { m.root.page = 5 },
		"a height, no root":    func(m *metaPage) { m.height = 1 },
	} {
		m := good
		spoil(&m)
		_, err := decodeMeta(m.encode())
		require.ErrorIs(t, err, ErrDamaged, name)
		require.ErrorContains(t, err, "meta page has invalid fields", name)
	}
	_, err := decodeMeta(good.encode())
	require.NoError(t, err)
}
