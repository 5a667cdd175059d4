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
type rotting struct {
	Make func(d *simdisk.Mem, w *Wound, bit func() byte) error
	// shape fills in the place; false: the place won't do.
	Shape func(w *Wound, size int64) bool
}

var Rottings = map[config.Fault]rotting{ // never ranged over
	config.FaultFlip: {Make: func(d *simdisk.Mem, w *Wound, bit func() byte) error {
		return d.Damage(w.Path, w.Off, 1, func(b []byte) { b[0] ^= bit() })
	}, Shape: func(w *Wound, _ int64) bool { w.Size = 1; return true }},
	config.FaultZeroed: {Make: func(d *simdisk.Mem, w *Wound, _ func() byte) error {
		return d.Damage(w.Path, w.Off, int(w.Size), func(b []byte) { clear(b) })
	}, Shape: func(w *Wound, size int64) bool {
		w.Off -= w.Off % disk.SectorSize
		w.Size = min(disk.SectorSize, size-w.Off)
		return true
	}},
	config.FaultUnreadable: {Make: func(d *simdisk.Mem, w *Wound, _ func() byte) error { return d.Unreadable(w.Path, w.Off) },
		Shape: func(w *Wound, _ int64) bool {
			w.Size = 1
			w.unreadable = true
			return true
		}},
	config.FaultCutShort: {Make: func(d *simdisk.Mem, w *Wound, _ func() byte) error { return d.CutShort(w.Path, w.Off) },
		Shape: func(w *Wound, size int64) bool {
			w.Short = true
			w.Size = size - w.Off
			return w.Size > 0
		}},
	config.FaultFileLost: {Make: func(d *simdisk.Mem, w *Wound, _ func() byte) error { return d.Lose(w.Path) },
		Shape: func(w *Wound, size int64) bool {
			w.Gone = true
			w.Off = 0
			w.Size = size
			return true
		}},
}

// RotAs returns what a class does when its slot comes.
func RotAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		if w.Opts.Rot > 0 {
			w.rot(class, n)
		}
	}
}

// rot makes one loss, where the budget allows it.
func (w *World) rot(class config.Fault, n *Node) {
	n.wounds++
	id := choice.Identity{A: n.Id(), N: n.wounds}
	if w.Choose(id, choice.DecideRotIf, choice.Odds{PPM: w.Opts.Rot, Ways: 1}) == 0 || w.Nemesis.Away().Has(n.Seat) {
		return
	}
	r := Rottings[class]
	at, size, ok := n.PlaceToHurt(id)
	if !ok || !r.Shape(&at, size) {
		return
	}
	if at.Gone && n.Gap != NoGap {
		return // file by file it would lose all, which is another class
	}
	h := n.Judge(&at)
	if h.Hidden || !w.Budget.allows(n, &h, id) {
		return
	}
	if err := r.Make(n.Disk, &at, w.Bit(id)); err != nil {
		return // something is pending there: another time
	}
	w.Counts[class]++
	n.Hurt = true
	n.Rotten = true
	n.Ledger.Hurt = true
	n.LookAt = 0 // exact-recovery looks at the next sync: a start may soon write anew what is damaged
	w.Line(trace.Disk, n.Id(), "%v at offset %d of %s", class, at.Off, at.Path)
	n.Excuse(h.Gap)
	n.meetIt(id, h.now)
}

// Bit draws the bit that is flipped.
func (w *World) Bit(id choice.Identity) func() byte {
	return func() byte { return 1 << w.Choose(id, choice.DecideRotBit, choice.Evenly(8)) }
}

// meetIt lets a new process find what is left: at once if it must be now, else in half of
// the cases.
func (n *Node) meetIt(id choice.Identity, now bool) {
	then := n.W.Choose(id, choice.DecideRotThen, choice.Odds{PPM: 500_000, Ways: 2})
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

// PlaceToHurt draws a file of the node and a place in it, the newest segment and the
// store as often as all else together.
func (n *Node) PlaceToHurt(id choice.Identity) (at Wound, size int64, ok bool) {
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
	file := files[w.Choose(id, choice.DecideRotFile, choice.Evenly(len(files)))]
	if file.Size == 0 {
		return Wound{}, 0, false
	}
	if off, aimed := n.aimHead(id, file); aimed {
		return Wound{Path: file.Path, Off: off}, file.Size, true
	}
	if off, aimed := n.aim(id, file); aimed {
		return Wound{Path: file.Path, Off: off}, file.Size, true
	}
	return Wound{Path: file.Path, Off: file.Size * int64(w.Choose(id, choice.DecideRotAt, choice.Evenly(RotSteps))) / RotSteps}, file.Size, true
}

// RotSteps is how many places in a file a decision can name.
const RotSteps = 1 << 16

// What aimed damage hits: headers are small, so that a place drawn from the whole of a
// file would hardly ever be in one, and what they say decides how all else is read.
const (
	aimedHead   = 32  // bytes from the start of a file: what says of which kind and how long it is
	aimedHeader = 192 // bytes from the start of a batch: its header, if it has few records
	aimedWounds = 500_000
)

// aimHead draws a byte of what a file of the log begins with, in one of its two copies.
func (n *Node) aimHead(id choice.Identity, file simdisk.DurableFile) (off int64, aimed bool) {
	if file.Path == StorePath {
		return 0, false
	}
	c := n.W.Choose(id, choice.DecideRotHead, choice.Odds{PPM: n.W.Opts.Heads, Ways: 2 * aimedHead})
	if c == 0 {
		return 0, false
	}
	at := int64((c-1)/aimedHead*PageSize + (c-1)%aimedHead)
	return at, at < file.Size
}

// aim draws a byte in the header of one of the batches that a segment durably holds, in
// half of the cases.
func (n *Node) aim(id choice.Identity, file simdisk.DurableFile) (off int64, aimed bool) {
	segment, tlx, ok := SegmentOf(file.Path)
	if !ok || tlx || n.Ledger.Places[segment] == nil {
		return 0, false
	}
	c := n.W.Choose(id, choice.DecideRotAim, choice.Odds{PPM: aimedWounds, Ways: RotSteps})
	list := n.Ledger.Places[segment].List
	if c == 0 || len(list) == 0 {
		return 0, false
	}
	at := list[(c-1)/aimedHeader%len(list)].Off + int64((c-1)%aimedHeader)
	return at, at < file.Size
}

// LieAs returns what the classes do of which the node's next sync of a file of the log
// lies: what it writes lands nowhere, or elsewhere.
func LieAs(class config.Fault) func(*World, *Node, int64) {
	return func(w *World, n *Node, _ int64) {
		n.wounds++
		id := choice.Identity{A: n.Id(), N: n.wounds}
		if w.Opts.Rot == 0 || !n.Up || w.Choose(id, choice.DecideRotIf, choice.Odds{PPM: w.Opts.Rot, Ways: 1}) == 0 {
			return
		}
		if h := (Harm{Gap: GapRepair}); n.liedAt == nil && w.Budget.allows(n, &h, id) {
			n.lieOnce(class, id)
		}
	}
}

// lieOnce arms the lie. Until something intact stands behind the batch that it is
// about, nothing could notice that it is missing, so until then the node keeps its
// memory (see gaps).
func (n *Node) lieOnce(class config.Fault, id choice.Identity) {
	w := n.W
	w.Line(trace.Disk, n.Id(), "its next sync lies: %v", class)
	n.Excuse(GapRepair)
	n.Hurt = true
	n.Rotten = true
	n.Ledger.Hurt = true
	n.liedAt = &Wound{}
	id.B = 2
	n.evictLater(id)
	id.B = 0
	at, _, ok := n.PlaceToHurt(id)
	at.Off -= at.Off % PageSize
	n.Disk.LieOnSync(1, func(op simdisk.Op) simdisk.Landing {
		if n.liedAt.Path == "" {
			*n.liedAt = Wound{Path: op.Path, Off: op.Off}
			w.Counts[class]++
		}
		if class == config.FaultPhantom || !ok {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		to := Wound{Path: at.Path, Off: at.Off + op.Off - n.liedAt.Off, Size: int64(op.Len)}
		if h := n.Judge(&to); h.Hidden || strings.HasPrefix(op.Path, to.Path) {
			return simdisk.Landing{Kind: simdisk.Nowhere}
		}
		return simdisk.Landing{Kind: simdisk.Elsewhere, Path: to.Path, Off: to.Off}
	})
}

// Doubtful reports whether the newest batch may be missing, with nothing behind it
// that would tell.
func (n *Node) Doubtful() bool {
	if n.liedAt == nil || n.liedAt.Path == "" {
		return false
	}
	segment, _, ok := SegmentOf(n.liedAt.Path)
	s := n.Ledger.Places[segment]
	if !ok || segment < n.NewestSegment() {
		return false
	}
	return s == nil || len(s.List) == 0 || s.List[len(s.List)-1].Off <= n.liedAt.Off
}
