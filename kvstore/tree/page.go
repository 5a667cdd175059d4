package tree

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// PageSize is the size of a page in the store file, in bytes.
const PageSize = 4096

// headerSize is the size of the header that starts every leaf, branch and free list page, and each
// run of contiguous blob pages. Integers are little-endian. A page's checksum is stored in the
// pointer to the page, because a checksum inside the page could not detect that an older, once
// valid page was read instead.
//
//	+0  kind u8 | +1 level u8 | +2 count u16 | +4 page number u32 | +8 checkpoint u64
//
// In a leaf (level 0) or a branch (level 1 and above), the header is followed by:
//
//	+16 count offsets u16, ascending | cells, contiguous and in key order
//
// See blob.go for the format of blob pages and freelist.go for the format of free list pages.
const headerSize = 16

// kind is the type of a page.
type kind uint8

const (
	kindLeaf   kind = 1 + iota
	kindBranch      // contains pointers to pages one level below
	kindRun         // first page of a run (contiguous pages of a blob)
	kindFree        // page of the free list
)

func (k kind) String() string {
	switch k {
	case kindLeaf:
		return "leaf"
	case kindBranch:
		return "branch"
	case kindRun:
		return "run"
	case kindFree:
		return "free list"
	default:
		return fmt.Sprintf("kind %d", uint8(k))
	}
}

// pageCapacity is the number of bytes available for cells and their offsets in a leaf or branch.
const pageCapacity = PageSize - headerSize

// maxHeight is the maximum number of levels in a tree. A full branch holds at least seven children,
// so 2^32 pages need at most twelve levels.
const maxHeight = 16

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(b []byte) uint32 { return crc32.Checksum(b, castagnoli) }

var le = binary.LittleEndian

// ref identifies a specific version of a page by its page number, checksum and checkpoint number.
type ref struct {
	page uint32 // page number, or 0 for a nil reference
	crc  uint32
	ckpt uint64
}

func (r ref) put(b []byte) {
	le.PutUint32(b, r.page)
	le.PutUint32(b[4:], r.crc)
	le.PutUint64(b[8:], r.ckpt)
}

func getRef(b []byte) ref {
	return ref{page: le.Uint32(b), crc: le.Uint32(b[4:]), ckpt: le.Uint64(b[8:])}
}

// pointer is a ref to a leaf or branch, with a summary of its subtree.
type pointer struct {
	ref
	keys     uint64 // number of keys in the subtree, less than 2^56
	overflow bool   // set if the subtree references a blob or a pack
	sum      Digest
}

const pointerSize = 40

func (p pointer) put(b []byte) {
	p.ref.put(b)
	flags := p.keys << 8
	if p.overflow {
		flags |= 1
	}
	le.PutUint64(b[16:], flags)
	le.PutUint64(b[24:], p.sum.Hi)
	le.PutUint64(b[32:], p.sum.Lo)
}

func getPointer(b []byte) pointer {
	flags := le.Uint64(b[16:])
	return pointer{ref: getRef(b), keys: flags >> 8, overflow: flags&1 != 0,
		sum: Digest{Hi: le.Uint64(b[24:]), Lo: le.Uint64(b[32:])}}
}

func setHeader(b []byte, k kind, level, count int, page uint32, ckpt uint64) {
	b[0] = byte(k)
	b[1] = byte(level)
	le.PutUint16(b[2:], uint16(count))
	le.PutUint32(b[4:], page)
	le.PutUint64(b[8:], ckpt)
}

func pageCount(b []byte) int { return int(le.Uint16(b[2:])) }

// verifyPage checks that a page read from disk is the one that r points to, and that it is well
// formed. A verified page can be searched without further checks.
func verifyPage(b []byte, r ref, k kind, level int) error {
	if checksum(b) != r.crc {
		return fmt.Errorf("%w: page %d (%v): checksum mismatch", ErrDamaged, r.page, k)
	}
	if kind(b[0]) != k || int(b[1]) != level || le.Uint32(b[4:]) != r.page || le.Uint64(b[8:]) != r.ckpt {
		return fmt.Errorf("%w: page %d has an unexpected header: found %v, level %d, page %d, checkpoint %d, but expected %v, level %d, checkpoint %d",
			ErrDamaged, r.page, kind(b[0]), b[1], le.Uint32(b[4:]), le.Uint64(b[8:]), k, level, r.ckpt)
	}
	if reason := checkLayout(b, k); reason != "" {
		return fmt.Errorf("%w: page %d (%v): %s", ErrDamaged, r.page, k, reason)
	}
	return nil
}

// checkLayout validates the body of a page. It returns a description of the first problem, or "" if
// the page is well formed.
func checkLayout(b []byte, k kind) string {
	switch k {
	case kindLeaf:
		return checkCellLayout(b, leafCellLen)
	case kindBranch:
		return checkCellLayout(b, branchCellLen)
	case kindRun:
		return checkRunLayout(b)
	case kindFree:
		if pageCount(b) > chainWords {
			return fmt.Sprintf("invalid word count %d", pageCount(b))
		}
		return ""
	default:
		return "unknown page kind"
	}
}

// checkCellLayout checks that the cells of a page are contiguous and do not extend past its end.
func checkCellLayout(b []byte, length func([]byte) int) string {
	n := pageCount(b)
	at := headerSize + 2*n
	if n == 0 || at > PageSize {
		return fmt.Sprintf("invalid cell count %d", n)
	}
	for i := range n {
		if int(le.Uint16(b[headerSize+2*i:])) != at {
			return fmt.Sprintf("cell %d has an invalid offset", i)
		}
		size := length(b[at:])
		if size < 0 || at+size > PageSize {
			return fmt.Sprintf("cell %d is truncated or malformed", i)
		}
		at += size
	}
	return ""
}

// cellOffset returns the byte offset of cell i in page b. If i equals the number of cells, it
// returns the offset just after the last cell.
func cellOffset(b []byte, i int) int {
	n := pageCount(b)
	if i < n {
		return int(le.Uint16(b[headerSize+2*i:]))
	}
	if n == 0 {
		return headerSize
	}
	last := int(le.Uint16(b[headerSize+2*(n-1):]))
	if kind(b[0]) == kindLeaf {
		return last + leafCellLen(b[last:])
	}
	return last + branchCellLen(b[last:])
}
