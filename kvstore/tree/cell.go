package tree

// A leaf cell holds one entry. A small entry is stored inline:
//
//	+0 form u8 = 0 | +1 key length u16 | +3 value length u16 | key | value
//
// A large value (form 1) is stored in a blob. For a long key (form 2), the blob holds the key bytes
// after the first 512, followed by the value. The cell contains the digest of the entry, so that
// deleting the entry can update the tree's digest without reading the blob.
//
//	+0 form u8 | +1 inline key length u16 | +3 key length u32 | +7 value length u32
//	+11 digest 16 | +27 blob 20 | +47 key bytes
//
// A file with Meta.Packed has three more forms. A value of form 3 is stored in a pack (see pack.go):
//
//	+0 form u8 | +1 key length u16 | +3 value length u16 | +5 digest 16 | +21 slot 10 | +31 key
//
// Forms 4 and 5 are the variants of forms 3 and 1 for a split value (see split.go). The head of the
// value follows the key, and the cell contains the hash of the value instead of the digest.
//
// A branch cell holds a pointer to a child and a separator key. The separator is less than or equal
// to every key in the child, and greater than every key in the preceding children. The first cell
// of a branch has an empty separator, because that separator is stored in the parent. If a
// separator is longer than 512 bytes, the remainder is stored in a blob (form 2).
//
//	+0 form u8 = 0 | +1 inline key length u16 | +3 pointer 40 | +43 separator
//	+0 form u8 = 2 | +1 inline key length u16 | +3 pointer 40 | +43 key length u32 | +47 blob 20 | +67 key bytes
const (
	formInline = 0
	formValue  = 1
	formLong   = 2

	formPacked      = 3
	formPackedSplit = 4
	formValueSplit  = 5

	inlineHead     = 5
	packedSlot     = 21
	packedHead     = packedSlot + slotSize
	largeHead      = 47
	branchHead     = 43
	branchLongHead = 67

	// maxInlineKey is the maximum number of bytes of a key that are stored in a leaf or branch.
	maxInlineKey = 512
	// maxInlineEntry is the maximum combined size of a key and value that are stored inline, in
	// bytes. Three entries of this size fit in a leaf.
	maxInlineEntry = 1280
	// maxEntry is the maximum combined size of a key and value, in bytes.
	maxEntry = 1<<31 - 1
)

// entry is a decoded leaf cell. Its slices alias the page buffer.
type entry struct {
	form     byte
	key      []byte // the key, truncated to maxInlineKey bytes
	value    []byte // the value, if it is stored inline
	keyLen   int
	valueLen int
	head     []byte // the head of a split value including its prefix, or nil if the cell has none
	// digest is the hash of the value if head is set, zero if the entry is stored inline, and the
	// digest of the entry otherwise.
	digest Digest
	blob   blobRef // location of a value that is stored in a blob
	slot   slot    // location of a value that is stored in a pack
}

// entryDigest returns the digest of the entry without reading the file. It uses scratch in the same
// way as EntryDigest.
func (e *entry) entryDigest(scratch []byte) (Digest, []byte) {
	switch {
	case e.form == formInline:
		return entryDigest(scratch, e.key, e.value)
	case e.head != nil:
		return splitDigest(scratch, e.key, e.digest)
	default:
		return e.digest, scratch
	}
}

// keyOffset returns the offset of the key in a leaf cell of the given form.
func keyOffset(form byte) int {
	switch form {
	case formInline:
		return inlineHead
	case formPacked, formPackedSplit:
		return packedHead
	default:
		return largeHead
	}
}

// inlineKey returns the key of the leaf cell at the start of b, truncated to maxInlineKey bytes.
func inlineKey(b []byte) []byte { return b[keyOffset(b[0]):][:le.Uint16(b[1:])] }

// inPack reports whether the value of cell i of a verified leaf is stored in a pack.
func inPack(page []byte, i int) bool { return keyOffset(page[cellOffset(page, i)]) == packedHead }

// leafCellLen returns the length of the leaf cell at the start of b, or -1 if the cell is
// malformed. It accepts a slice of any length.
func leafCellLen(b []byte) int {
	if len(b) < inlineHead {
		return -1
	}
	inline := int(le.Uint16(b[1:]))
	switch b[0] {
	case formInline:
		return inlineHead + inline + int(le.Uint16(b[3:]))
	case formPacked, formPackedSplit:
		if len(b) < packedHead {
			return -1
		}
		valueLen := int(le.Uint16(b[3:]))
		s := getSlot(b[packedSlot:])
		if inline > maxInlineKey || valueLen == 0 || s.page < firstPage || int(s.offset)+valueLen > maxPackPages*PageSize {
			return -1
		}
		return withHeadLen(b, packedHead+inline)
	case formValue, formLong, formValueSplit:
		if len(b) < largeHead {
			return -1
		}
		keyLen := uint64(le.Uint32(b[3:]))
		valueLen := uint64(le.Uint32(b[7:]))
		long := b[0] == formLong
		if inline > maxInlineKey || keyLen+valueLen > maxEntry || !getBlobRef(b[27:]).valid() ||
			long && (inline != maxInlineKey || keyLen <= maxInlineKey) || !long && (keyLen != uint64(inline) || valueLen == 0) {
			return -1
		}
		return withHeadLen(b, largeHead+inline)
	default:
		return -1
	}
}

// withHeadLen returns the length of the leaf cell at the start of b whose key ends at the given
// offset, or -1 if the cell should have a head but does not.
func withHeadLen(b []byte, keyEnd int) int {
	if b[0] != formPackedSplit && b[0] != formValueSplit {
		return keyEnd
	}
	n := headLen(b[min(keyEnd, len(b)):])
	if n < 0 {
		return -1
	}
	return keyEnd + n
}

// leafEntry decodes cell i of a verified leaf.
func leafEntry(page []byte, i int) entry { return decodeCell(page[le.Uint16(page[headerSize+2*i:]):]) }

// decodeCell decodes the well-formed leaf cell at the start of b.
func decodeCell(b []byte) entry {
	e := entry{form: b[0], key: inlineKey(b)}
	e.keyLen = len(e.key)
	rest := b[keyOffset(e.form)+len(e.key):]
	switch e.form {
	case formInline:
		e.valueLen = int(le.Uint16(b[3:]))
		e.value = rest[:e.valueLen]
	case formPacked, formPackedSplit:
		e.valueLen = int(le.Uint16(b[3:]))
		e.digest = getDigest(b[5:])
		e.slot = getSlot(b[packedSlot:])
	default:
		e.keyLen = int(le.Uint32(b[3:]))
		e.valueLen = int(le.Uint32(b[7:]))
		e.digest = getDigest(b[11:])
		e.blob = getBlobRef(b[27:])
	}
	if e.form == formPackedSplit || e.form == formValueSplit {
		e.head = rest[:headLen(rest)]
	}
	return e
}

// appendInline appends a leaf cell that contains the whole key and value.
func appendInline(b []byte, key string, value []byte) []byte {
	b = append(b, formInline)
	b = le.AppendUint16(b, uint16(len(key)))
	b = le.AppendUint16(b, uint16(len(value)))
	return append(append(b, key...), value...)
}

// appendLarge appends a leaf cell for an entry whose value is stored in a blob or a pack. It uses the
// value length, head, digest and location of e.
func appendLarge(b []byte, key string, e *entry) []byte {
	inline := key[:min(len(key), maxInlineKey)]
	b = append(b, largeForm(key, e))
	b = le.AppendUint16(b, uint16(len(inline)))
	if e.slot.valid() {
		var s [slotSize]byte
		e.slot.put(s[:])
		b = le.AppendUint16(b, uint16(e.valueLen))
		b = append(e.digest.append(b), s[:]...)
	} else {
		b = le.AppendUint32(b, uint32(len(key)))
		b = le.AppendUint32(b, uint32(e.valueLen))
		b = e.blob.append(e.digest.append(b))
	}
	return append(append(b, inline...), e.head...)
}

func largeForm(key string, e *entry) byte {
	switch {
	case len(key) > maxInlineKey:
		return formLong
	case e.slot.valid() && e.head != nil:
		return formPackedSplit
	case e.slot.valid():
		return formPacked
	case e.head != nil:
		return formValueSplit
	default:
		return formValue
	}
}

// isInline reports whether an entry is small enough to be stored entirely in a leaf.
func isInline(key string, value []byte) bool {
	return len(key) <= maxInlineKey && len(key)+len(value) <= maxInlineEntry
}

// NeedsBlob reports whether an entry is too large to be stored inline in a leaf and therefore needs
// additional pages.
func NeedsBlob(key string, value []byte) bool { return !isInline(key, value) }

// separator is a key that divides two adjacent children of a branch. A long separator is stored
// partly in its own blob, so two separators with equal keys are not interchangeable.
type separator struct {
	key  []byte  // the complete key
	blob blobRef // holds the key bytes after the first maxInlineKey, if any
}

// branchCell is an entry of a branch page that is being built.
type branchCell struct {
	ptr pointer
	sep separator
}

// size returns the number of bytes that the cell and its offset occupy in a page.
func (c *branchCell) size() int {
	if len(c.sep.key) > maxInlineKey {
		return 2 + branchLongHead + maxInlineKey
	}
	return 2 + branchHead + len(c.sep.key)
}

// branchCellLen returns the length of the branch cell at the start of b, or -1 if the cell is
// malformed.
func branchCellLen(b []byte) int {
	if len(b) < branchHead || le.Uint32(b[3:]) == 0 {
		return -1
	}
	inline := int(le.Uint16(b[1:]))
	switch {
	case b[0] == formInline && inline <= maxInlineKey:
		return branchHead + inline
	case b[0] == formLong && inline == maxInlineKey && len(b) >= branchLongHead:
		keyLen := le.Uint32(b[43:])
		if keyLen <= maxInlineKey || keyLen > maxEntry || !getBlobRef(b[47:]).valid() {
			return -1
		}
		return branchLongHead + inline
	default:
		return -1
	}
}

// child is a branch cell decoded from a page.
type child struct {
	ptr    pointer
	key    []byte // separator, truncated to maxInlineKey bytes
	keyLen int
	blob   blobRef
}

// branchChild decodes cell i of a verified branch.
func branchChild(page []byte, i int) child {
	b := page[le.Uint16(page[headerSize+2*i:]):]
	inline := int(le.Uint16(b[1:]))
	c := child{ptr: getPointer(b[3:]), keyLen: inline}
	if b[0] == formInline {
		c.key = b[branchHead : branchHead+inline]
	} else {
		c.key = b[branchLongHead : branchLongHead+inline]
		c.keyLen = int(le.Uint32(b[43:]))
		c.blob = getBlobRef(b[47:])
	}
	return c
}

// appendBranch appends the encoding of c to b. The separator is omitted for the first cell of a
// page.
func appendBranch(b []byte, c *branchCell, first bool) []byte {
	var p [pointerSize]byte
	c.ptr.put(p[:])
	key := c.sep.key
	if first {
		key = nil
	}
	if len(key) <= maxInlineKey {
		b = append(b, formInline)
		b = le.AppendUint16(b, uint16(len(key)))
		return append(append(b, p[:]...), key...)
	}
	b = append(b, formLong)
	b = le.AppendUint16(b, maxInlineKey)
	b = append(b, p[:]...)
	b = le.AppendUint32(b, uint32(len(key)))
	b = c.sep.blob.append(b)
	return append(b, key[:maxInlineKey]...)
}

// shortestSeparator returns the shortest key s such that a < s <= b. It requires a < b. The result
// is a prefix of b and shares its memory.
func shortestSeparator(a, b []byte) []byte {
	n := min(len(a), len(b))
	for i := range n {
		if a[i] != b[i] {
			return b[:i+1]
		}
	}
	return b[:n+1]
}
