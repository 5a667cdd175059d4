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

// SegmentOf returns the number in the path of a segment, compressed or not.
func SegmentOf(path string) (number uint64, tlx, ok bool) {
	name, found := strings.CutPrefix(path, LogDir+"/")
	digits, tlx := strings.CutSuffix(name, ".tlx")
	if !tlx {
		digits, ok = strings.CutSuffix(name, ".tlog")
	}
	number, err := strconv.ParseUint(digits, 10, 63)
	return number, tlx, found && (tlx || ok) && err == nil
}

// SegmentPath names the file of a log segment.
func SegmentPath(number uint64) string { return fmt.Sprintf("%s/%03d.tlog", LogDir, number) }

func compressedPath(number uint64) string { return fmt.Sprintf("%s/%03d.tlx", LogDir, number) }

// Files of a log directory whose bytes the budget knows, and how ID is laid out:
// two copies, a page each.
const (
	IdPath   = LogDir + "/ID"
	basePath = LogDir + "/BASE"
	PageSize = 4096
)

// NewestSegment returns what the durable ID says; 0 if no copy is intact.
func (n *Node) NewestSegment() uint64 {
	for _, off := range []int64{0, PageSize} {
		if b, err := n.Disk.DurableBytes(IdPath, off, PageSize); err == nil && len(b) == PageSize && n.Disk.Intact(IdPath, off, PageSize) {
			if oracle.LittleEndian.Uint32(b[8:]) == 1 {
				return oracle.LittleEndian.Uint64(b[36:])
			}
			return oracle.LittleEndian.Uint64(b[45:]) // later formats say first which version reads the log
		}
	}
	return 0
}

// intact reports whether a place of a segment can be read, from either of its files.
func (n *Node) intact(segment uint64, p *oracle.Extent) bool {
	return n.reader(segment)(p)
}

// reader returns intact for the places of one segment.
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

// InLog returns, by instance, whether the durable log holds an entry intact, in the
// segments that count.
func (n *Node) InLog() []bool {
	held := make([]bool, n.Ledger.Last+1)
	newest := n.NewestSegment()
	for _, segment := range slices.Sorted(maps.Keys(n.Ledger.Extents)) {
		if segment > newest {
			break
		}
		s, intact := n.Ledger.Extents[segment], n.reader(segment)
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

// Cover returns the instance through which the durable store holds everything,
// whichever of its two checkpoints a start finds; 0 if it is absent or damaged.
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

// pagesIntact reports whether nothing behind the first pages of the store was
// damaged.
func (n *Node) pagesIntact(behind int64) bool {
	size := n.storeSize()
	return size <= behind*PageSize || n.Disk.Intact(StorePath, behind*PageSize, size-behind*PageSize)
}

func (n *Node) storeSize() int64 {
	size, _ := n.Disk.DurableSize(StorePath)
	return size
}
