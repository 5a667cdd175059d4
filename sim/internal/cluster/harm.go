package cluster

import (
	"bytes"
	"hash/crc32"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Wound is a loss of durable bytes that is about to be made.
type Corruption struct {
	Path       string
	Off, Size  int64
	unreadable bool // reads give an error, instead of other bytes
	Truncated  bool // the file ends at off
	Deleted    bool // there is no file any more
}

// Harm is what damage does to its node, as production is meant to take it.
type Impact struct {
	Undetectable bool      // nothing could notice: not to be made (see gaps)
	Exemption    exemption // noGap: the node goes on as a voter, and must converge
	restartNow   bool      // only if no process goes on with it: that would risk what is left
	lost         map[core.Instance]bool
}

func (h *Impact) loses(i core.Instance) bool { return h.lost[i] }

// Judge says what damage does: to ID and BASE, to segments of the log, to the
// store. What else lies there is made anew where it is missing or odd.
func (n *Node) AssessImpact(w *Corruption) Impact {
	segment, tlx, ok := SegmentOf(w.Path)
	switch {
	case w.Path == IdPath:
		return n.assessCopies(w, PageSize, 0, 2)
	case w.Path == basePath:
		return n.assessBase(w)
	case w.Path == StorePath:
		return n.assessStore(w)
	case ok && tlx:
		return n.assessCompressed(w, segment)
	case ok:
		return n.assessSegment(w, segment)
	case w.unreadable:
		return Impact{Exemption: ExemptNeedsRepair} // it may become the next segment
	default:
		return Impact{}
	}
}

// assessCopies is for copies of one size, one behind the other: one intact is enough,
// if all can be read.
func (n *Node) assessCopies(w *Corruption, size, from int64, copies int) Impact {
	if w.unreadable || w.Deleted {
		return Impact{Exemption: ExemptNeedsRepair}
	}
	for k := range int64(copies) {
		if off := from + k*size; n.Disk.Intact(w.Path, off, size) && !w.overlaps(off, size) {
			return Impact{}
		}
	}
	return Impact{Exemption: ExemptNeedsRepair}
}

func (w *Corruption) overlaps(off, size int64) bool {
	switch {
	case w.Deleted:
		return true
	case w.Truncated:
		return off+size > w.Off
	default:
		return w.Off < off+size && off < w.Off+w.Size
	}
}

// assessBase: BASE has two slots of two copies each, and the one that counts must be
// readable, or a segment that was removed is missed.
func (n *Node) assessBase(w *Corruption) Impact {
	for slot := range int64(2) {
		if h := n.assessCopies(w, PageSize, 2*slot*PageSize, 2); h.Exemption != NotExempt {
			return h
		}
	}
	return Impact{}
}

// assessSegment: the header has two copies. A batch that is gone costs the node its vote
// until it has learned what that held, unless all that it held is under the checkpoint, and a neighbour tells
// what it was.
func (n *Node) assessSegment(w *Corruption, segment uint64) Impact {
	newest := n.NewestSegment()
	s := n.Ledger.Extents[segment]
	switch {
	case s == nil || len(s.List) == 0:
		return Impact{Exemption: ExemptNeedsRepair} // what a start makes of it depends on what else is there
	case w.Deleted || w.unreadable:
		return Impact{Exemption: ExemptNeedsRepair} // an error at the next start
	case n.looksLikeTornTail(w, segment, max(newest, segment)): // ID may not know of the newest yet
		return Impact{Undetectable: true}
	case newest == 0 || segment > newest:
		return Impact{Exemption: ExemptNeedsRepair} // again: what else is there
	case w.Truncated:
		return Impact{Exemption: ExemptNeedsRepair}
	}
	h := Impact{lost: map[core.Instance]bool{}}
	if head := s.List[0]; head.Number == 0 && w.overlaps(head.Off, head.Size) {
		h = n.assessCopies(w, head.Size/2, 0, 2)
	}
	for k := range s.List {
		p := &s.List[k]
		if p.Number == 0 || !w.overlaps(p.Off, p.Size) || n.batchIsExpendable(segment, k, &h) {
			continue
		}
		if p.Genesis { // without it the directory is nobody's
			h.Exemption = ExemptNeedsRepair
		} else if h.Exemption == NotExempt {
			h.Exemption = ExemptLostRecords
		}
	}
	return h
}

// spares notes what batch k of a segment held, and reports whether its node is a
// voter without it.
func (n *Node) batchIsExpendable(segment uint64, k int, h *Impact) bool {
	s := n.Ledger.Extents[segment]
	p := &s.List[k]
	if h.lost == nil {
		h.lost = map[core.Instance]bool{}
	}
	for _, i := range p.Entries {
		h.lost[i] = true
	}
	if p.Other || p.MaxInstance() > n.expendableThrough() || k+1 == len(s.List) {
		return false
	}
	return n.intact(segment, &s.List[k+1]) && n.intact(segment, &s.List[k-1])
}

// spared returns the instance through which a loss of the log changes nothing: a store that
// is wrong will be set aside, and its checkpoint with it.
func (n *Node) expendableThrough() core.Instance {
	if n.Diverged {
		return 0
	}
	return n.CheckpointCover()
}

// looksLikeTornTail reports whether damage takes the batch behind which nothing shows that it
// was synced: the last one of the newest segment.
func (n *Node) looksLikeTornTail(w *Corruption, segment, newest uint64) bool {
	s := n.Ledger.Extents[segment]
	last := &s.List[len(s.List)-1]
	if segment != newest || last.Number <= s.Carried {
		return false
	}
	return w.overlaps(last.Off, last.Size) || w.Truncated && w.Off <= last.Off
}

// assessCompressed: what a compressed segment held is under the checkpoint, and it is
// read only for peers; without its header it is as good as missing.
func (n *Node) assessCompressed(w *Corruption, segment uint64) Impact {
	s := n.Ledger.Extents[segment]
	if w.Deleted || w.unreadable || s == nil || n.hasFile(SegmentPath(segment)) {
		return Impact{Exemption: ExemptNeedsRepair}
	}
	// The header is small: two copies of at most so many pages.
	const headPages = 4
	if w.Truncated || w.Off < 2*headPages*PageSize {
		return Impact{Exemption: ExemptNeedsRepair}
	}
	h := Impact{lost: map[core.Instance]bool{}}
	for k := range s.List {
		for _, i := range s.List[k].Entries {
			h.lost[i] = true
		}
		if s.List[k].MaxInstance() > n.expendableThrough() {
			h.Exemption = ExemptNeedsRepair
		}
	}
	return h
}

// assessStore: of the two meta pages one is enough, since the log reaches back to
// the older; a store that is gone is made anew from the log, if that is whole, or
// from a snapshot. A damaged page ends the node when it is needed.
func (n *Node) assessStore(w *Corruption) Impact {
	const metas = 2 * PageSize
	switch {
	case w.Deleted:
		return Impact{Exemption: ExemptNeedsRepair}
	case w.unreadable || w.Truncated || w.Off >= metas+PageSize:
		return Impact{Exemption: ExemptNeedsRepair}
	case w.Off >= metas:
		return Impact{} // the word of the last sync: without it the older one counts
	case !n.BothMetas() || n.writesMeta():
		return Impact{Exemption: ExemptNeedsRepair}
	default:
		h := n.assessCopies(w, PageSize, 0, 2)
		h.restartNow = true // the next checkpoint would be written over the page that is left
		return h
	}
}

// writesMeta reports whether a meta page of the store may be half written when the process
// ends now.
func (n *Node) writesMeta() bool {
	return slices.ContainsFunc(n.Jobs, func(j *RunningJob) bool { return j.Job.Kind == replica.JobCheckpoint }) ||
		slices.ContainsFunc(n.Disk.Pending(), func(op simdisk.Op) bool { return op.Path == StorePath && op.Off < 2*PageSize })
}

// BothMetas reports whether both slots of the store hold a checkpoint that a start can go
// on from.
func (n *Node) BothMetas() bool {
	b, err := n.Disk.DurableBytes(StorePath, 0, 2*PageSize)
	if err != nil || len(b) < 2*PageSize {
		return false
	}
	for _, meta := range [][]byte{b[:PageSize], b[PageSize:]} {
		if oracle.LittleEndian.Uint64(meta[16:]) == 0 || bytes.Equal(meta, n.skippedMeta) || !validChecksum(meta) {
			return false
		}
	}
	return true
}

// whole reports whether a meta page has its checksum: the process may have died while it wrote it.
func validChecksum(meta []byte) bool {
	const sum = PageSize - 4
	return oracle.LittleEndian.Uint32(meta[sum:]) == crc32.Checksum(meta[:sum], crc32.MakeTable(crc32.Castagnoli))
}

// recordSkippedMeta records the newest checkpoint if recovery skipped it because its sync was
// never confirmed: from now on its pages are written over.
func (n *Node) recordSkippedMeta(d disk.Disk) {
	f, err := d.Open(StorePath)
	if err != nil {
		return // there is none yet
	}
	defer f.Close()
	b := make([]byte, 2*PageSize)
	if k, _ := f.ReadAt(b, 0); k < len(b) {
		return
	}
	newest := b[NewestMeta(b):][:PageSize]
	if core.Instance(oracle.LittleEndian.Uint64(newest[24:])) != n.openedCheckpoint {
		n.skippedMeta = newest
	}
}

// NewestMeta returns where of two meta pages the one of the newer checkpoint begins.
func NewestMeta(metas []byte) int64 {
	if oracle.LittleEndian.Uint64(metas[PageSize+16:]) > oracle.LittleEndian.Uint64(metas[16:]) {
		return PageSize
	}
	return 0
}
