package cluster

import (
	"slices"
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file injects corruption of data at rest. Each fault picks a file and an offset on the node's
// disk, and is applied if the loss budget allows it. The node then restarts on the corrupt disk,
// either immediately or at some later time.

// A corruptor implements one class of corruption.
type corruptor struct {
	Apply func(d *simdisk.Mem, w *Corruption, bit func() byte) error
	// Shape sets the byte range that w corrupts in a file of the given size. It returns false if
	// this class of corruption cannot be applied at w's offset.
	Shape func(w *Corruption, size int64) bool
}

// Corruptors maps each corruption fault class to its implementation.
var Corruptors = map[config.Fault]corruptor{ // used only for lookups, so map order does not matter
	config.FaultFlip: {Apply: func(d *simdisk.Mem, w *Corruption, bit func() byte) error {
		return d.Damage(w.Path, w.Off, 1, func(b []byte) { b[0] ^= bit() })
	}, Shape: func(w *Corruption, _ int64) bool { w.Size = 1; return true }},
	config.FaultZeroed: {Apply: func(d *simdisk.Mem, w *Corruption, _ func() byte) error {
		return d.Damage(w.Path, w.Off, int(w.Size), func(b []byte) { clear(b) })
	}, Shape: func(w *Corruption, size int64) bool {
		w.Off -= w.Off % disk.SectorSize
		w.Size = min(disk.SectorSize, size-w.Off)
		return true
	}},
	config.FaultUnreadable: {Apply: func(d *simdisk.Mem, w *Corruption, _ func() byte) error { return d.Unreadable(w.Path, w.Off) },
		Shape: func(w *Corruption, _ int64) bool {
			w.Size = 1
			w.unreadable = true
			return true
		}},
	config.FaultTruncateFile: {Apply: func(d *simdisk.Mem, w *Corruption, _ func() byte) error { return d.CutShort(w.Path, w.Off) },
		Shape: func(w *Corruption, size int64) bool {
			w.Truncated = true
			w.Size = size - w.Off
			return w.Size > 0
		}},
	config.FaultFileLost: {Apply: func(d *simdisk.Mem, w *Corruption, _ func() byte) error { return d.Lose(w.Path) },
		Shape: func(w *Corruption, size int64) bool {
			w.Deleted = true
			w.Off = 0
			w.Size = size
			return true
		}},
}

// CorruptAs returns the injection function for a corruption fault class.
func CorruptAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		if w.MayCorrupt() {
			w.corrupt(class, n)
		}
	}
}

// MayCorrupt reports whether the run corrupts disks. If not, the slot fault that is being injected counts as unapplied.
func (w *World) MayCorrupt() bool {
	if w.Opts.DiskCorruption == 0 {
		w.Unapplied("the option rot is 0")
	}
	return w.Opts.DiskCorruption != 0
}

// drawCorruption decides whether the slot fault that is being injected corrupts a disk. Until the caller
// passes id to TookEffect, the decision counts as unapplied.
func (w *World) drawCorruption(n *Node) (id choice.Identity, corrupts bool) {
	id = choice.Identity{A: n.Id(), N: n.corruptionDraws}
	if w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: w.Opts.DiskCorruption, Outcomes: 1}) == 0 {
		w.Unapplied(`it also needs a line such as "carry out the 1st attempt to corrupt the disk of node n0"`)
		return id, false
	}
	return w.noEffect(id, choice.DecideCorrupt, "the file or the fault budget does not allow it"), true
}

// corrupt injects one corruption of the given class into n's disk, if the loss budget allows it.
func (w *World) corrupt(class config.Fault, n *Node) {
	n.corruptionDraws++
	id, corrupts := w.drawCorruption(n)
	if !corrupts || w.Nemesis.Swapped().Has(n.Seat) {
		return
	}
	r := Corruptors[class]
	at, size, ok := n.DrawCorruptionSite(id)
	if !ok || !r.Shape(&at, size) {
		return
	}
	if at.Deleted && n.Exemption != NotExempt {
		return // repeated deletions would amount to a wipe, which is a separate fault
	}
	h := n.AssessImpact(&at)
	if h.Undetectable || !w.Budget.allows(n, &h, id) || !n.applyCorruption(class, &at, &h, id) {
		return
	}
	w.TookEffect(id)
	n.maybeRestart(id, h.restartNow)
	if h.Exemption == ExemptLostRecords {
		w.spreadDamage(n)
	}
}

// applyCorruption corrupts the node's disk and records the expected impact h. It returns false if the
// range has unsynced operations, in which case nothing is corrupted.
func (n *Node) applyCorruption(class config.Fault, at *Corruption, h *Impact, id choice.Identity) bool {
	w := n.W
	if err := Corruptors[class].Apply(n.Disk, at, w.BitToFlip(id)); err != nil {
		return false
	}
	w.Counts[class]++
	n.MarkCorrupted(at.Deleted || at.Truncated)
	n.MarkFileCorrupted(at.Path)
	w.Checks.DiskCorrupted(n)
	w.Line(trace.Disk, n.Id(), "%v at offset %d of %s", class, at.Off, at.Path)
	n.Exempt(h.Exemption)
	n.losses = n.losses.with(h)
	return true
}

// MarkCorrupted records that the node's disk has lost durable data. cut is true if a file, the end of a
// file or a write is missing, as opposed to sectors that hold wrong data.
func (n *Node) MarkCorrupted(cut bool) {
	n.SetDamaged(true)
	n.Corrupted = true
	n.Ledger.EverDamaged = true
	if cut {
		n.filesCutIn = n.Life
	}
}

// MarkFileCorrupted records which file a corruption has hit. For a lost write, the file is known only
// some time after the call of MarkCorrupted.
func (n *Node) MarkFileCorrupted(path string) {
	if path == StorePath {
		n.storeCorrupted = true
	}
}

// SetDamaged starts or ends the period in which the exceptions for a corrupt disk apply to the node. The
// choice of faults does not depend on it.
func (n *Node) SetDamaged(damaged bool) {
	n.Damaged = damaged
	n.Ledger.Damaged = damaged
}

// LacksData reports whether the node's disk is corrupt, and may have no intact copy of the lost data.
func (n *Node) LacksData() bool { return n.Damaged && n.Exemption != NotExempt }

// MayHideDamage reports whether the disk may have a fault that the running process has yet to find. Only
// a new process notices a missing file for certain, because the old one may still have it open.
func (n *Node) MayHideDamage() bool {
	armed := n.lostWrite != nil && n.lostWrite.Path == ""
	if n.Life == n.filesCutIn || armed || n.LostWriteUndetectable() || len(n.Disk.Stale()) > 0 || n.MayStop || n.Tap.Failed {
		return true
	}
	// A repair need not make the removal of a corrupt segment durable, so only the visible files count.
	names, err := n.Disk.List(LogDir)
	paths := []string{StorePath}
	for _, name := range names {
		paths = append(paths, LogDir+"/"+name)
	}
	return err != nil || slices.ContainsFunc(paths, func(path string) bool {
		size, durable := n.Disk.DurableSize(path)
		return durable && !IsSetAside(path) && !n.Disk.Intact(path, 0, size)
	})
}

// BitToFlip returns a function that draws a mask with one random bit set.
func (w *World) BitToFlip(id choice.Identity) func() byte {
	return func() byte { return 1 << w.Choose(id, choice.DecideCorruptBit, choice.Uniform(8)) }
}

// maybeRestart restarts the node, by a crash or a power loss, so that recovery encounters the
// corruption. The restart is certain if the parameter now is true, and happens in half of the cases
// otherwise.
func (n *Node) maybeRestart(id choice.Identity, now bool) {
	then := n.W.Choose(id, choice.DecideAfterCorruption, choice.Odds{PPM: 500_000, Outcomes: 2})
	if now {
		then = max(then, 1)
	}
	switch then {
	case 1:
		n.W.Restart(n)
	case 2:
		n.W.Kill(true, n)
	default: // a later restart encounters the corruption
	}
}

// DrawCorruptionSite picks a random file on the node's disk and an offset within it, favouring the
// newest log segment and the store file. It also returns the size of the file. ok is false if the
// chosen file is empty.
func (n *Node) DrawCorruptionSite(id choice.Identity) (at Corruption, size int64, ok bool) {
	w := n.W
	files := slices.DeleteFunc(n.Disk.DurableFiles(LogDir), func(f simdisk.DurableFile) bool { return IsSetAside(f.Path) })
	store := simdisk.DurableFile{Path: StorePath, Size: n.storeSize()}
	newest := store
	for _, f := range files {
		if f.Path == SegmentPath(n.NewestSegment()) {
			newest = f
		}
	}
	files = append(files, newest, newest, store, store)
	file := files[w.Choose(id, choice.DecideCorruptFile, choice.Uniform(len(files)))]
	if file.Size == 0 {
		return Corruption{}, 0, false
	}
	if off, aimed := n.drawFileHeaderOffset(id, file); aimed {
		return Corruption{Path: file.Path, Off: off}, file.Size, true
	}
	if off, aimed := n.drawBatchHeaderOffset(id, file); aimed {
		return Corruption{Path: file.Path, Off: off}, file.Size, true
	}
	return Corruption{Path: file.Path, Off: file.Size * int64(w.Choose(id, choice.DecideCorruptOffset, choice.Uniform(OffsetSteps))) / OffsetSteps}, file.Size, true
}

// OffsetSteps is the number of distinct offsets within a file that a random decision can select.
const OffsetSteps = 1 << 16

// Some corruption is aimed at headers. Headers determine how the remaining data is read, but they
// are so small that a uniformly random offset would rarely hit one.
const (
	fileHeaderBytes  = 32  // size of the file header, which holds the type and length
	batchHeaderBytes = 192 // size of the header of a batch with few records
	batchHeaderPPM   = 500_000
)

// drawFileHeaderOffset may pick an offset within one of the two copies of a log file's header.
// aimed reports whether it did.
func (n *Node) drawFileHeaderOffset(id choice.Identity, file simdisk.DurableFile) (off int64, aimed bool) {
	if file.Path == StorePath {
		return 0, false
	}
	c := n.W.Choose(id, choice.DecideCorruptFileHeader, choice.Odds{PPM: n.W.Opts.HeaderCorruption, Outcomes: 2 * fileHeaderBytes})
	if c == 0 {
		return 0, false
	}
	at := int64((c-1)/fileHeaderBytes*PageSize + (c-1)%fileHeaderBytes)
	return at, at < file.Size
}

// drawBatchHeaderOffset picks, in half of the cases, an offset within the header of a durable batch
// in a log segment. aimed reports whether it did.
func (n *Node) drawBatchHeaderOffset(id choice.Identity, file simdisk.DurableFile) (off int64, aimed bool) {
	segment, tlx, ok := SegmentOf(file.Path)
	if !ok || tlx || n.Ledger.Extents[segment] == nil {
		return 0, false
	}
	c := n.W.Choose(id, choice.DecideCorruptBatchHeader, choice.Odds{PPM: batchHeaderPPM, Outcomes: OffsetSteps})
	list := n.Ledger.Extents[segment].List
	if c == 0 || len(list) == 0 {
		return 0, false
	}
	at := list[(c-1)/batchHeaderBytes%len(list)].Off + int64((c-1)%batchHeaderBytes)
	return at, at < file.Size
}

// LoseWriteAs returns the injection function for a phantom or misdirected write. The node's next
// log sync reports success, but the data is either dropped or written to the wrong location.
func LoseWriteAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		n.corruptionDraws++
		if !w.MayCorrupt() {
			return
		}
		if !n.Up {
			w.Unapplied(nodeIsDown)
			return
		}
		id, corrupts := w.drawCorruption(n)
		if !corrupts {
			return
		}
		if h := (Impact{Exemption: ExemptNeedsRepair}); n.lostWrite == nil && w.Budget.allows(n, &h, id) {
			n.armLostWrite(class, id)
		}
	}
}

// armLostWrite makes the node's next sync drop or misdirect its writes. Recovery cannot detect the
// loss until an intact batch follows the lost one, so the simulator preserves the node's page cache
// until then.
func (n *Node) armLostWrite(class config.Fault, id choice.Identity) {
	w := n.W
	w.Line(trace.Disk, n.Id(), "next sync will falsely report success: %v", class)
	n.Exempt(ExemptNeedsRepair)
	n.MarkCorrupted(true)
	n.lostWrite = &Corruption{}
	cause := w.Unapplied("the node syncs no write afterwards")
	id.B = 2
	n.evictLater(id)
	id.B = 0
	at, _, ok := n.DrawCorruptionSite(id)
	at.Off -= at.Off % PageSize
	n.armedSync = nil // the disk holds only one sync fault
	n.Disk.LieOnSync(1, func(op simdisk.Op) simdisk.Landing {
		if n.lostWrite.Path == "" {
			*n.lostWrite = Corruption{Path: op.Path, Off: op.Off}
			w.Counts[class]++
			w.TookEffect(cause)
			w.TookEffect(id)
		}
		n.MarkFileCorrupted(op.Path)
		if class == config.FaultLostWrite || !ok {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		to := Corruption{Path: at.Path, Off: at.Off + op.Off - n.lostWrite.Off, Size: int64(op.Len)}
		if h := n.AssessImpact(&to); h.Undetectable || strings.HasPrefix(op.Path, to.Path) {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		n.MarkFileCorrupted(to.Path)
		return simdisk.Landing{Kind: simdisk.Elsewhere, Path: to.Path, Off: to.Off}
	})
}

// LostWriteUndetectable reports whether a lost write may have hit the newest batch of the log, so
// that no later batch would reveal the loss to recovery.
func (n *Node) LostWriteUndetectable() bool {
	if n.lostWrite == nil || n.lostWrite.Path == "" {
		return false
	}
	segment, _, ok := SegmentOf(n.lostWrite.Path)
	s := n.Ledger.Extents[segment]
	if !ok || segment < n.NewestSegment() {
		return false
	}
	return s == nil || len(s.List) == 0 || s.List[len(s.List)-1].Off <= n.lostWrite.Off
}
