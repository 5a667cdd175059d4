package etcdsnapshot

import (
	"bytes"
	"encoding/binary"
	"hash/fnv"
	"io"
	"math/bits"
)

// This file reads the B+ trees of a bbolt database. The bbolt library is not used for reading,
// because it trusts its file. A page that refers to itself makes the library loop or overflow the
// stack, which no caller can recover from. The library also maps the file, so a scan would make all
// of it resident.

// The layout of a database. All integers are little-endian.
const (
	// A page starts with its number (u64), its kind (u16), the number of its elements (u16) and the
	// number of further pages over which it extends (u32).
	pageHeaderSize = 16
	branchPage     = 1
	leafPage       = 2

	// The table of elements follows the header. An element of a branch holds the offset and the length
	// of a key (u32 each) and the number of a child page (u64). An element of a leaf holds flags, the
	// offset of its key, and the lengths of its key and its value (u32 each). The value follows the
	// key. An offset is relative to its element.
	elementSize = 16
	bucketFlag  = 1

	// The value of a bucket starts with the number of its root page (u64) and a counter (u64). If the
	// number is 0, the only page of the bucket follows.
	bucketHeaderSize = 16

	// Pages 0 and 1 each hold a header of the database. These are the offsets of its fields.
	headerMagicAt       = pageHeaderSize
	headerVersionAt     = headerMagicAt + 4
	headerPageSizeAt    = headerMagicAt + 8
	headerRootAt        = headerMagicAt + 16
	headerPagesAt       = headerMagicAt + 40
	headerTransactionAt = headerMagicAt + 48
	headerChecksumAt    = headerMagicAt + 56
	headerSize          = headerChecksumAt + 8
	headerPages         = 2

	databaseMagic   = 0xed0cdaed
	databaseVersion = 2
)

// Limits that no database of etcd exceeds.
const (
	maxPageSize   = 1 << 20
	maxTreeDepth  = 40
	maxElementKey = 32 << 10
)

// readAhead is the number of bytes that are read at once from a page that extends over several.
const readAhead = 64 << 10

// MagicSize is the number of bytes that HasMagic needs.
const MagicSize = headerVersionAt

// HasMagic reports whether a file that starts with the given bytes is a bbolt database, such as a
// snapshot of etcd.
func HasMagic(begin []byte) bool {
	return len(begin) >= MagicSize && binary.LittleEndian.Uint32(begin[headerMagicAt:]) == databaseMagic
}

// An extent is a range of bytes in the file.
type extent struct{ offset, size int64 }

func (e extent) end() int64 { return e.offset + e.size }

// database provides read access to a bbolt database.
type database struct {
	file        io.ReaderAt
	pageSize    int64
	pages       uint64
	root        uint64 // page that lists the buckets
	transaction uint64

	window   []byte // the bytes that were read last
	windowAt int64
}

// openDatabase reads the headers of the database in the first size bytes of file.
func openDatabase(file io.ReaderAt, size int64) (*database, error) {
	first, err := readHeader(file, 0, size)
	if err != nil {
		return nil, err
	}
	second, err := readHeader(file, first.pageSize, size)
	switch {
	case err != nil:
		return nil, err
	case second.pageSize != first.pageSize:
		return nil, damaged("its headers specify the page sizes %d and %d", first.pageSize, second.pageSize)
	case second.transaction > first.transaction:
		return second, nil
	}
	return first, nil
}

// recoverDatabase is like openDatabase, but accepts one invalid header. bbolt overwrites the older header to
// commit a transaction, so the other header describes the database if a crash interrupts that write.
func recoverDatabase(file io.ReaderAt, size int64) (*database, error) {
	first, err := readHeader(file, 0, size)
	if err == errInvalidHeader {
		return findSecondHeader(file, size)
	}
	if err != nil {
		return nil, err
	}
	db, err := openDatabase(file, size)
	if err == errInvalidHeader {
		return first, nil
	}
	return db, err
}

// findSecondHeader tries every page size, because the first header cannot supply it.
func findSecondHeader(file io.ReaderAt, size int64) (*database, error) {
	for offset := int64(sectorSize); offset <= maxPageSize && offset < size; offset *= 2 {
		db, err := readHeader(file, offset, size)
		if err != errInvalidHeader && (err != nil || db.pageSize == offset) {
			return db, err
		}
	}
	return nil, damaged("it has no valid header")
}

var errInvalidHeader = damaged("one of its headers is invalid")

func readHeader(file io.ReaderAt, offset, size int64) (*database, error) {
	if offset+headerSize > size {
		return nil, damaged("it is truncated within its headers")
	}
	d := &database{file: file}
	b, err := d.read(extent{offset, headerSize}, 0)
	if err != nil {
		return nil, err
	}
	le := binary.LittleEndian
	sum := fnv.New64a()
	sum.Write(b[headerMagicAt:headerChecksumAt])
	d.pageSize = int64(le.Uint32(b[headerPageSizeAt:]))
	d.pages = le.Uint64(b[headerPagesAt:])
	d.root = le.Uint64(b[headerRootAt:])
	d.transaction = le.Uint64(b[headerTransactionAt:])
	switch {
	case !HasMagic(b) || sum.Sum64() != le.Uint64(b[headerChecksumAt:]):
		return nil, errInvalidHeader
	case le.Uint32(b[headerVersionAt:]) != databaseVersion:
		return nil, damaged("it has the unknown bbolt format %d", le.Uint32(b[headerVersionAt:]))
	case d.pageSize < sectorSize || d.pageSize > maxPageSize || bits.OnesCount64(uint64(d.pageSize)) != 1:
		return nil, damaged("it has the impossible page size %d", d.pageSize)
	case d.pages > uint64(size/d.pageSize):
		return nil, damaged("it is truncated after %d of %d pages", size/d.pageSize, d.pages)
	}
	return d, nil
}

// read returns the bytes of e, which are valid until the next call. It may read ahead up to the offset
// limit.
func (d *database) read(e extent, limit int64) ([]byte, error) {
	if e.offset < d.windowAt || e.end() > d.windowAt+int64(len(d.window)) {
		size := int(max(e.size, min(readAhead, limit-e.offset)))
		if size > cap(d.window) {
			d.window = make([]byte, size)
		}
		d.window = d.window[:size]
		d.windowAt = e.offset
		if n, err := d.file.ReadAt(d.window, e.offset); n < size {
			d.window = nil
			return nil, readError(err)
		}
	}
	return d.window[e.offset-d.windowAt:][:e.size], nil
}

// An element is an entry of a bucket.
type element struct {
	key      []byte
	value    extent
	isBucket bool
}

// treeWalk is the state of one pass over a tree.
type treeWalk struct {
	*database
	visit func(element) error
	// pagesLeft is the number of pages that the walk may still enter. A tree uses each page at most
	// once, so this bounds the work for pages that refer to each other or overlap.
	pagesLeft uint64
	lastKey   []byte
	tables    [maxTreeDepth][]byte // the table of elements of the current page at each depth
}

// eachBucket calls visit for each bucket of the database.
func (d *database) eachBucket(visit func(element) error) error {
	w := &treeWalk{database: d, visit: visit, pagesLeft: d.pages}
	return w.page(d.root, 0)
}

// each calls visit for each element of the bucket with the given value, in ascending order of the keys.
// The key is valid only during the call.
func (d *database) each(bucket extent, visit func(element) error) error {
	if bucket.size < bucketHeaderSize {
		return damaged("the bucket at offset %d is truncated", bucket.offset)
	}
	header, err := d.read(extent{bucket.offset, bucketHeaderSize}, 0)
	if err != nil {
		return err
	}
	w := &treeWalk{database: d, visit: visit, pagesLeft: d.pages}
	if root := binary.LittleEndian.Uint64(header); root != 0 {
		return w.page(root, 0)
	}
	return w.node(extent{bucket.offset + bucketHeaderSize, bucket.size - bucketHeaderSize}, 0)
}

func (w *treeWalk) page(number uint64, depth int) error {
	if number < headerPages || number >= w.pages {
		return damaged("it refers to page %d, but has only %d pages", number, w.pages)
	}
	offset := int64(number) * w.pageSize
	header, err := w.read(extent{offset, pageHeaderSize}, offset+w.pageSize)
	if err != nil {
		return err
	}
	length := 1 + uint64(binary.LittleEndian.Uint32(header[12:]))
	switch {
	case binary.LittleEndian.Uint64(header) != number || number+length > w.pages:
		return damaged("page %d has an invalid header", number)
	case length > w.pagesLeft || depth == maxTreeDepth:
		return damaged("its pages do not form a tree at page %d", number)
	}
	w.pagesLeft -= length
	return w.node(extent{offset, int64(length) * w.pageSize}, depth)
}

// node visits the elements in and below the page that occupies the given bytes.
func (w *treeWalk) node(page extent, depth int) error {
	if page.size < pageHeaderSize {
		return w.invalid(page)
	}
	header, err := w.read(extent{page.offset, pageHeaderSize}, page.end())
	if err != nil {
		return err
	}
	kind := binary.LittleEndian.Uint16(header[8:])
	count := int64(binary.LittleEndian.Uint16(header[10:]))
	at := extent{page.offset + pageHeaderSize, count * elementSize}
	if at.end() > page.end() || kind != leafPage && (kind != branchPage || count == 0) {
		return w.invalid(page)
	}
	table, err := w.read(at, page.end())
	if err != nil {
		return err
	}
	table = append(w.tables[depth][:0], table...)
	w.tables[depth] = table
	if kind == leafPage {
		return w.leaf(page, table)
	}
	for ; len(table) > 0; table = table[elementSize:] {
		if err := w.page(binary.LittleEndian.Uint64(table[8:]), depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalk) leaf(page extent, table []byte) error {
	le := binary.LittleEndian
	tableAt := page.offset + pageHeaderSize
	// Each key must start where the previous value ends. If elements could share their bytes, a small
	// file could describe terabytes of values.
	next := tableAt + int64(len(table))
	for i := 0; i < len(table); i += elementSize {
		fields := table[i:]
		keyAt := extent{tableAt + int64(i) + int64(le.Uint32(fields[4:])), int64(le.Uint32(fields[8:]))}
		value := extent{keyAt.end(), int64(le.Uint32(fields[12:]))}
		if keyAt.offset != next || keyAt.size > maxElementKey || value.end() > page.end() {
			return w.invalid(page)
		}
		next = value.end()
		key, err := w.read(keyAt, page.end())
		if err != nil {
			return err
		}
		if bytes.Compare(key, w.lastKey) <= 0 {
			return damaged("page %d has an entry that is duplicated or out of order", page.offset/w.pageSize)
		}
		w.lastKey = append(w.lastKey[:0], key...)
		if err := w.visit(element{key: w.lastKey, value: value, isBucket: le.Uint32(fields)&bucketFlag != 0}); err != nil {
			return err
		}
	}
	return nil
}

func (w *treeWalk) invalid(page extent) error {
	return damaged("page %d is invalid", page.offset/w.pageSize)
}
