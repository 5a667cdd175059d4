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

// Corruption describes damage that is about to be applied to a range of durable bytes.
type Corruption struct {
	Path       string
	Off, Size  int64
	unreadable bool // reads return an error instead of wrong data
	Truncated  bool // the file is truncated at Off
	Deleted    bool // the file is deleted
	Offline    bool // no process writes to the file before the next recovery
}

// Impact describes the expected effect of a Corruption on a correct node.
type Impact struct {
	Undetectable bool      // the node could not detect the corruption, so it must not be injected
	Exemption    exemption // NotExempt if the node must remain a voter and converge
	restartNow   bool      // restart immediately, or the process may overwrite the last good copy
	lost         map[core.Instance]bool
	// unidentified is set if an adjacent batch is corrupt too, or if no batch follows in the segment.
	// Recovery may then be unable to tell which entries are lost.
	unidentified bool
}

func (h *Impact) loses(i core.Instance) bool { return h.lost[i] }

// AssessImpact predicts the effect of corruption w on the node. It covers the ID and BASE files,
// log segments and the store file. A node recreates any other file that is missing or invalid.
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
		return Impact{Exemption: ExemptNeedsRepair} // the file may be reused as the next segment
	default:
		return Impact{}
	}
}

// assessCopies predicts the effect of corrupting data that is stored in several consecutive copies.
// The copies start at offset from and are size bytes long. One intact copy is sufficient, as long
// as no read fails.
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

// assessBase predicts the effect of corrupting the BASE file, which records where the log starts.
// The file has two slots of two copies each. The current slot must remain readable, or recovery
// would report a removed segment as missing.
func (n *Node) assessBase(w *Corruption) Impact {
	for slot := range int64(2) {
		if h := n.assessCopies(w, PageSize, 2*slot*PageSize, 2); h.Exemption != NotExempt {
			return h
		}
	}
	return Impact{}
}

// assessSegment predicts the effect of corrupting an uncompressed log segment. The segment header
// has two copies. A node that loses a batch cannot vote until it has fetched the lost entries. The
// loss is harmless only if a checkpoint covers the whole batch and the adjacent batches are intact,
// so that recovery can identify it.
func (n *Node) assessSegment(w *Corruption, segment uint64) Impact {
	newest := n.NewestSegment()
	s := n.Ledger.Extents[segment]
	switch {
	case s == nil || len(s.List) == 0:
		return Impact{Exemption: ExemptNeedsRepair} // the outcome of recovery depends on the other files
	case w.Deleted || w.unreadable:
		return Impact{Exemption: ExemptNeedsRepair} // the next start fails with an error
	case w.Truncated && w.Offline && segment == newest && n.keepsMargin():
		return Impact{Exemption: ExemptNeedsRepair} // the next start fails with an error
	case n.looksLikeTornTail(w, segment, max(newest, segment)): // the ID file may not list the newest segment yet
		return Impact{Undetectable: true}
	case newest == 0 || segment > newest:
		return Impact{Exemption: ExemptNeedsRepair} // the outcome of recovery depends on the other files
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
		if p.Genesis { // a log without its genesis record belongs to no cluster
			h.Exemption = ExemptNeedsRepair
		} else if h.Exemption == NotExempt {
			h.Exemption = ExemptLostRecords
		}
	}
	return h
}

// batchIsExpendable reports whether the node can still vote after losing batch k of a segment. It
// also records the entries of that batch as lost in h.
func (n *Node) batchIsExpendable(segment uint64, k int, h *Impact) bool {
	s := n.Ledger.Extents[segment]
	p := &s.List[k]
	if h.lost == nil {
		h.lost = map[core.Instance]bool{}
	}
	for _, i := range p.Entries {
		h.lost[i] = true
	}
	for _, adjacent := range s.List[k-1 : min(k+2, len(s.List))] {
		h.unidentified = h.unidentified || !n.intact(segment, &adjacent)
	}
	isLast := k+1 == len(s.List)
	h.unidentified = h.unidentified || isLast
	if p.Other || p.MaxInstance() > n.expendableThrough() || isLast || n.repairEndsAfter(segment, k) {
		return false
	}
	return n.intact(segment, &s.List[k+1]) && n.intact(segment, &s.List[k-1])
}

// repairEndsAfter reports whether the record of a repair follows batch k of a segment. New damage before that record
// invalidates it, so the next start reports the earlier loss again (see addDamage in core/tlog).
func (n *Node) repairEndsAfter(segment uint64, k int) bool {
	isHealed := func(p oracle.Extent) bool { return p.Healed }
	for later := segment + 1; n.Ledger.Extents[later] != nil; later++ {
		if slices.ContainsFunc(n.Ledger.Extents[later].List, isHealed) {
			return true
		}
	}
	return slices.ContainsFunc(n.Ledger.Extents[segment].List[k+1:], isHealed)
}

// expendableThrough returns the last instance whose log entry the node can lose without
// consequence. It is 0 for a diverged node, whose store and checkpoint will be discarded.
func (n *Node) expendableThrough() core.Instance {
	if n.Diverged {
		return 0
	}
	return n.CheckpointCover()
}

// keepsMargin reports whether the node must detect a truncation of its newest segment. That requires
// preallocation, and an ID file that demands protocol version 6 or later.
func (n *Node) keepsMargin() bool {
	var c replica.Config
	n.W.Opts.ApplyStorage(&c)
	id, err := n.Disk.DurableBytes(IdPath, 0, PageSize)
	return c.Preallocate > 0 && err == nil && len(id) == PageSize && oracle.LittleEndian.Uint32(id[8:]) > 1 && id[20] >= 6
}

// looksLikeTornTail reports whether w hits the last batch of the newest segment. No later batch
// proves that this batch was synced, so recovery would mistake the corruption for a torn write.
func (n *Node) looksLikeTornTail(w *Corruption, segment, newest uint64) bool {
	s := n.Ledger.Extents[segment]
	last := &s.List[len(s.List)-1]
	if segment != newest || last.Number <= s.Carried {
		return false
	}
	return w.overlaps(last.Off, last.Size) || w.Truncated && w.Off <= last.Off
}

// assessCompressed assesses corruption of a compressed segment. Its entries are normally covered by
// a checkpoint and are read only for peers. Losing its header is equivalent to losing the file.
func (n *Node) assessCompressed(w *Corruption, segment uint64) Impact {
	s := n.Ledger.Extents[segment]
	if w.Deleted || w.unreadable || s == nil || n.hasFile(SegmentPath(segment)) {
		return Impact{Exemption: ExemptNeedsRepair}
	}
	// The header is stored in two copies of at most headPages pages each.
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

// assessStore assesses corruption of the store file. One of the two meta pages is sufficient,
// because the log reaches back to the older checkpoint. A deleted store is rebuilt from the log, if
// the log is complete, or from a snapshot. A corrupt data page makes the node exit when it reads
// the page.
func (n *Node) assessStore(w *Corruption) Impact {
	const metas = 2 * PageSize
	switch {
	case w.Deleted:
		return Impact{Exemption: ExemptNeedsRepair}
	case w.unreadable || w.Truncated || w.Off >= metas+PageSize:
		return Impact{Exemption: ExemptNeedsRepair}
	case w.Off >= metas:
		// The corrupt page only confirms the last sync. Without it, recovery safely uses the older
		// checkpoint.
		return Impact{}
	case !n.BothMetas() || n.OlderCheckpointLacksLog() || n.writesMeta():
		return Impact{Exemption: ExemptNeedsRepair}
	default:
		h := n.assessCopies(w, PageSize, 0, 2)
		h.restartNow = true // the next checkpoint would overwrite the remaining meta page
		return h
	}
}

// writesMeta reports whether a crash at this moment could leave a meta page of the store partially
// written.
func (n *Node) writesMeta() bool {
	return slices.ContainsFunc(n.Jobs, func(j *RunningJob) bool { return j.Job.Kind == replica.JobCheckpoint }) ||
		slices.ContainsFunc(n.Disk.Pending(), func(op simdisk.Op) bool { return op.Path == StorePath && op.Off < 2*PageSize })
}

// BothMetas reports whether both meta pages of the store hold a checkpoint that recovery can use.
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

// OlderCheckpointLacksLog reports whether the store still holds a checkpoint whose following entries were deleted
// together with the log.
func (n *Node) OlderCheckpointLacksLog() bool {
	b, err := n.Disk.DurableBytes(StorePath, 0, 2*PageSize)
	if err != nil || len(b) < 2*PageSize {
		return false
	}
	return bytes.Equal(b[:PageSize], n.strandedMeta) || bytes.Equal(b[PageSize:], n.strandedMeta)
}

// validChecksum reports whether a meta page has a valid checksum. A crash during the write can
// leave it invalid.
func validChecksum(meta []byte) bool {
	const sum = PageSize - 4
	return oracle.LittleEndian.Uint32(meta[sum:]) == crc32.Checksum(meta[:sum], crc32.MakeTable(crc32.Castagnoli))
}

// recordSkippedMeta remembers the newest meta page if recovery skipped it because its sync was
// never confirmed. That checkpoint is unusable from now on, because its pages will be overwritten.
func (n *Node) recordSkippedMeta(d disk.Disk) {
	f, err := d.Open(StorePath)
	if err != nil {
		return // the store file does not exist yet
	}
	defer f.Close()
	b := make([]byte, 2*PageSize)
	if k, _ := f.ReadAt(b, 0); k < len(b) {
		return
	}
	newest := b[NewestMeta(b):][:PageSize]
	if core.Instance(oracle.LittleEndian.Uint64(newest[24:])) != n.OpenedCheckpoint {
		n.skippedMeta = newest
	}
}

// recordStrandedMeta remembers the meta page of the older checkpoint after the log was deleted. The new log continues
// from the newest checkpoint, so it lacks the entries between the two. That is not the case if the sync marker does not
// name the newest checkpoint, because recovery then uses the older one.
func (n *Node) recordStrandedMeta() {
	b, err := n.Disk.DurableBytes(StorePath, 0, 3*PageSize)
	if err != nil || len(b) < 3*PageSize {
		return
	}
	newest := b[NewestMeta(b):][:PageSize]
	older := b[PageSize-NewestMeta(b):][:PageSize]
	marker := b[2*PageSize:]
	confirmed := oracle.LittleEndian.Uint64(marker[8:]) == oracle.LittleEndian.Uint64(newest[16:])
	if confirmed && oracle.LittleEndian.Uint64(older[24:]) < oracle.LittleEndian.Uint64(newest[24:]) {
		n.strandedMeta = bytes.Clone(older)
	}
}

// NewestMeta returns the offset, within the two meta pages in metas, of the page with the newer
// checkpoint.
func NewestMeta(metas []byte) int64 {
	if oracle.LittleEndian.Uint64(metas[PageSize+16:]) > oracle.LittleEndian.Uint64(metas[16:]) {
		return PageSize
	}
	return 0
}
