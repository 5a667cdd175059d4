package cluster

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Loss of durable bytes, at rest: each class draws a file of the node
// and a place in it, the budget decides, and then a process may start at once on
// what is left, or much later.

// rotting is what a class of loss makes of a place in a file.
type corruptor struct {
	Apply func(d *simdisk.Mem, w *Corruption, bit func() byte) error
	// shape fills in the place; false: the place won't do.
	Shape func(w *Corruption, size int64) bool
}

var Corruptors = map[config.Fault]corruptor{ // never ranged over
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

// CorruptAs returns what a class does when its slot comes.
func CorruptAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		if w.Opts.DiskCorruption > 0 {
			w.corrupt(class, n)
		}
	}
}

// rot makes one loss, where the budget allows it.
func (w *World) corrupt(class config.Fault, n *Node) {
	n.corruptionDraws++
	id := choice.Identity{A: n.Id(), N: n.corruptionDraws}
	if w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: w.Opts.DiskCorruption, Outcomes: 1}) == 0 || w.Nemesis.Swapped().Has(n.Seat) {
		return
	}
	r := Corruptors[class]
	at, size, ok := n.DrawCorruptionSite(id)
	if !ok || !r.Shape(&at, size) {
		return
	}
	if at.Deleted && n.Exemption != NotExempt {
		return // file by file it would lose all, which is another class
	}
	h := n.AssessImpact(&at)
	if h.Undetectable || !w.Budget.allows(n, &h, id) {
		return
	}
	if err := r.Apply(n.Disk, &at, w.BitToFlip(id)); err != nil {
		return // something is pending there: another time
	}
	w.Counts[class]++
	n.Damaged = true
	n.Corrupted = true
	n.Ledger.Damaged = true
	n.NextRecoveryCheck = 0 // exact-recovery looks at the next sync: a start may soon write anew what is damaged
	w.Line(trace.Disk, n.Id(), "%v at offset %d of %s", class, at.Off, at.Path)
	n.Exempt(h.Exemption)
	n.maybeRestart(id, h.restartNow)
}

// Bit draws the bit that is flipped.
func (w *World) BitToFlip(id choice.Identity) func() byte {
	return func() byte { return 1 << w.Choose(id, choice.DecideCorruptBit, choice.Uniform(8)) }
}

// maybeRestart lets a new process find what is left: at once if it must be now, else in half of
// the cases.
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
	default: // whenever it starts again
	}
}

// DrawCorruptionSite draws a file of the node and a place in it, the newest segment and the
// store as often as all else together.
func (n *Node) DrawCorruptionSite(id choice.Identity) (at Corruption, size int64, ok bool) {
	w := n.W
	files := n.Disk.DurableFiles(LogDir)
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

// OffsetSteps is how many places in a file a decision can name.
const OffsetSteps = 1 << 16

// What aimed damage hits: headers are small, so that a place drawn from the whole of a
// file would hardly ever be in one, and what they say decides how all else is read.
const (
	fileHeaderBytes  = 32  // bytes from the start of a file: what says of which kind and how long it is
	batchHeaderBytes = 192 // bytes from the start of a batch: its header, if it has few records
	batchHeaderPPM   = 500_000
)

// drawFileHeaderOffset draws a byte of what a file of the log begins with, in one of its two copies.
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

// aim draws a byte in the header of one of the batches that a segment durably holds, in
// half of the cases.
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

// LoseWriteAs returns what the classes do of which the node's next sync of a file of the log
// lies: what it writes lands nowhere, or elsewhere.
func LoseWriteAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		n.corruptionDraws++
		id := choice.Identity{A: n.Id(), N: n.corruptionDraws}
		if w.Opts.DiskCorruption == 0 || !n.Up || w.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: w.Opts.DiskCorruption, Outcomes: 1}) == 0 {
			return
		}
		if h := (Impact{Exemption: ExemptNeedsRepair}); n.lostWrite == nil && w.Budget.allows(n, &h, id) {
			n.armLostWrite(class, id)
		}
	}
}

// armLostWrite arms the lie. Until something intact stands behind the batch that it is
// about, nothing could notice that it is missing, so until then the node keeps its
// memory (see gaps).
func (n *Node) armLostWrite(class config.Fault, id choice.Identity) {
	w := n.W
	w.Line(trace.Disk, n.Id(), "its next sync lies: %v", class)
	n.Exempt(ExemptNeedsRepair)
	n.Damaged = true
	n.Corrupted = true
	n.Ledger.Damaged = true
	n.lostWrite = &Corruption{}
	id.B = 2
	n.evictLater(id)
	id.B = 0
	at, _, ok := n.DrawCorruptionSite(id)
	at.Off -= at.Off % PageSize
	n.Disk.LieOnSync(1, func(op simdisk.Op) simdisk.Landing {
		if n.lostWrite.Path == "" {
			*n.lostWrite = Corruption{Path: op.Path, Off: op.Off}
			w.Counts[class]++
		}
		if class == config.FaultLostWrite || !ok {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		to := Corruption{Path: at.Path, Off: at.Off + op.Off - n.lostWrite.Off, Size: int64(op.Len)}
		if h := n.AssessImpact(&to); h.Undetectable || strings.HasPrefix(op.Path, to.Path) {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		return simdisk.Landing{Kind: simdisk.Elsewhere, Path: to.Path, Off: to.Off}
	})
}

// Doubtful reports whether the newest batch may be missing, with nothing behind it
// that would tell.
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
