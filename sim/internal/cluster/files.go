package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// SegmentOf parses the path of a log segment. It returns the segment number, whether the segment is
// compressed (.tlx), and whether path names a segment at all.
func SegmentOf(path string) (number uint64, tlx, ok bool) {
	name, found := strings.CutPrefix(path, LogDir+"/")
	digits, tlx := strings.CutSuffix(name, ".tlx")
	if !tlx {
		digits, ok = strings.CutSuffix(name, ".tlog")
	}
	number, err := strconv.ParseUint(digits, 10, 63)
	return number, tlx, found && (tlx || ok) && err == nil
}

// SegmentPath returns the path of the uncompressed log segment with the given number.
func SegmentPath(number uint64) string { return fmt.Sprintf("%s/%03d.tlog", LogDir, number) }

func compressedPath(number uint64) string { return fmt.Sprintf("%s/%03d.tlx", LogDir, number) }

// Paths of the log's metadata files, and the size of a disk page in bytes. The ID file holds two
// copies of its contents, one per page.
const (
	IdPath   = LogDir + "/ID"
	basePath = LogDir + "/BASE"
	PageSize = 4096
)

// NewestSegment returns the number of the newest log segment according to the durable ID file, or 0
// if neither copy is intact.
func (n *Node) NewestSegment() uint64 {
	for _, off := range []int64{0, PageSize} {
		if b, err := n.Disk.DurableBytes(IdPath, off, PageSize); err == nil && len(b) == PageSize && n.Disk.Intact(IdPath, off, PageSize) {
			if oracle.LittleEndian.Uint32(b[8:]) == 1 {
				return oracle.LittleEndian.Uint64(b[36:])
			}
			// Later formats store extra version fields before the segment number.
			return oracle.LittleEndian.Uint64(b[45:])
		}
	}
	return 0
}

// intact reports whether the batch p can be read from the segment, in either its plain or its
// compressed form.
func (n *Node) intact(segment uint64, p *oracle.Extent) bool {
	return n.reader(segment)(p)
}

// reader returns a function that reports whether a batch of the given segment is intact.
func (n *Node) reader(segment uint64) func(*oracle.Extent) bool {
	if path := SegmentPath(segment); n.hasFile(path) {
		return func(p *oracle.Extent) bool { return n.Disk.Intact(path, p.Off, p.Size) }
	}
	path := compressedPath(segment)
	size, ok := n.Disk.DurableSize(path)
	whole := ok && n.Disk.Intact(path, 0, size)
	return func(p *oracle.Extent) bool { return whole && !p.Lost }
}

func (n *Node) hasFile(path string) bool {
	_, ok := n.Disk.DurableSize(path)
	return ok
}

// InLog returns a slice, indexed by instance, that is true where the durable log holds an intact
// entry. Segments newer than the one recorded in the ID file are ignored.
func (n *Node) InLog() []bool {
	held := make([]bool, n.Ledger.Last+1)
	newest := n.NewestSegment()
	for _, segment := range slices.Sorted(maps.Keys(n.Ledger.Extents)) {
		if segment > newest {
			break
		}
		s := n.Ledger.Extents[segment]
		intact := n.reader(segment)
		for k := range s.List {
			p := &s.List[k]
			if len(p.Entries) == 0 || !intact(p) {
				continue
			}
			for _, i := range p.Entries {
				held[i] = true
			}
		}
	}
	return held
}

// HasIntactEntry implements oracle.Disk.
func (n *Node) HasIntactEntry(i core.Instance, below core.Ballot) bool {
	for _, segment := range slices.Backward(slices.Sorted(maps.Keys(n.Ledger.Extents))) {
		for _, p := range slices.Backward(n.Ledger.Extents[segment].List) {
			if p.HasEntry(i, below) {
				return n.intact(segment, &p)
			}
		}
	}
	return false
}

// CheckpointCover returns the highest instance that the store is certain to contain after recovery.
// This is the instance of the older of its two durable checkpoints. It returns 0 if the store is
// missing or corrupt.
func (n *Node) CheckpointCover() core.Instance {
	const metaPages, magic = 3, "ARKTREE\n"
	b, err := n.Disk.DurableBytes(StorePath, 0, 2*PageSize)
	if err != nil || !n.Disk.Intact(StorePath, 0, PageSize) && !n.Disk.Intact(StorePath, PageSize, PageSize) || !n.pagesIntact(metaPages) {
		return 0
	}
	cover := core.Instance(0)
	any := false
	for off := int64(0); off+PageSize <= int64(len(b)); off += PageSize {
		slot := b[off:]
		if string(slot[:8]) != magic || !n.Disk.Intact(StorePath, off, PageSize) || oracle.LittleEndian.Uint64(slot[16:]) == 0 {
			continue
		}
		if applied := core.Instance(oracle.LittleEndian.Uint64(slot[24:])); !any || applied < cover {
			cover = applied
			any = true
		}
	}
	return cover
}

// pagesIntact reports whether the store file is free of corruption, ignoring the given number of
// pages at its start.
func (n *Node) pagesIntact(skip int64) bool {
	size := n.storeSize()
	return size <= skip*PageSize || n.Disk.Intact(StorePath, skip*PageSize, size-skip*PageSize)
}

func (n *Node) storeSize() int64 {
	size, _ := n.Disk.DurableSize(StorePath)
	return size
}
