package simdisk

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// OpKind identifies the type of a pending operation.
type OpKind uint8

// The kinds of pending operations.
const (
	OpWrite  OpKind = 1 + iota // writes data within one sector
	OpSize                     // changes the size of a file
	OpCreate                   // adds the directory entry of a new file
	OpRemove                   // removes a directory entry
	OpRename                   // renames a file, replacing any existing target
)

// Op describes an operation that is visible to reads but not yet durable.
type Op struct {
	Kind OpKind
	Path string
	To   string // new path, set for OpRename
	// Off and Len give the byte range of an OpWrite, which lies within one sector.
	Off  int64
	Len  int
	Size int64 // new file size, set for OpSize
}

// String formats the operation for traces.
func (o Op) String() string {
	switch o.Kind {
	case OpWrite:
		return fmt.Sprintf("write %s [%d,+%d)", o.Path, o.Off, o.Len)
	case OpSize:
		return fmt.Sprintf("size %s %d", o.Path, o.Size)
	case OpCreate:
		return "create " + o.Path
	case OpRemove:
		return "remove " + o.Path
	case OpRename:
		return "rename " + o.Path + " " + o.To
	default:
		panic(fmt.Sprintf("disk: unknown operation kind %d", o.Kind))
	}
}

// pendingOp is an Op together with its target. OpWrite and OpSize set node, OpRemove and OpRename
// set dir, and OpCreate sets both.
type pendingOp struct {
	Op
	node    *inode
	dir     *memDir
	data    []byte
	shrinks bool
}

func (m *Mem) issue(op *pendingOp) { m.pending = append(m.pending, op) }

// splitBySector splits each pending write into single-sector writes, so that a fault can affect
// each sector independently. The split is done on demand because most writes are synced without a
// fault.
func (m *Mem) splitBySector() {
	if !slices.ContainsFunc(m.pending, (*pendingOp).spansSectors) {
		return
	}
	all := make([]*pendingOp, 0, 2*len(m.pending))
	for _, op := range m.pending {
		if !op.spansSectors() {
			all = append(all, op)
			continue
		}
		parts := make([]pendingOp, 0, 2+op.Len/disk.SectorSize)
		for data, off := op.data, op.Off; len(data) > 0; {
			n := min(disk.SectorSize-int(off%disk.SectorSize), len(data))
			parts = append(parts, pendingOp{Op: Op{Kind: OpWrite, Path: op.Path, Off: off, Len: n}, node: op.node, data: data[:n]})
			all = append(all, &parts[len(parts)-1])
			data = data[n:]
			off += int64(n)
		}
	}
	m.pending = all
}

// spansSectors reports whether the operation is a write to more than one sector.
func (op *pendingOp) spansSectors() bool {
	return op.Kind == OpWrite && op.Off%disk.SectorSize+int64(op.Len) > disk.SectorSize
}

// Settled reports whether there are no pending operations for a power loss to discard.
func (m *Mem) Settled() bool { return len(m.pending) == 0 }

// Pending returns the operations that a power loss may discard, in the order issued.
func (m *Mem) Pending() []Op {
	m.splitBySector()
	ops := make([]Op, len(m.pending))
	for i, op := range m.pending {
		ops[i] = op.Op
	}
	return ops
}

// makeDurable applies the pending operations for which chosen returns true to the durable state, in
// order.
func (m *Mem) makeDurable(chosen func(*pendingOp) bool) {
	left := m.pending[:0]
	for _, op := range m.pending {
		if chosen(op) {
			op.apply(Fate{Kind: Kept})
		} else {
			left = append(left, op)
		}
	}
	clear(m.pending[len(left):])
	m.pending = left
}

// dropUnreachable discards the operations on files that have neither a durable name nor a pending
// creation. Such files cannot reappear after a power loss.
func (m *Mem) dropUnreachable() {
	if len(m.pending)+len(m.stale) == 0 {
		return
	}
	m.walks++
	for _, d := range m.dirs { // map order does not affect which inodes are marked
		for _, n := range d.durable {
			n.reached = m.walks
		}
	}
	for _, op := range m.pending {
		if op.Kind == OpCreate {
			op.node.reached = m.walks
		}
	}
	unreachable := func(op *pendingOp) bool { return op.dir == nil && op.node.reached != m.walks }
	m.pending = slices.DeleteFunc(m.pending, unreachable)
	m.stale = slices.DeleteFunc(m.stale, unreachable)
}

// FateKind specifies the effect of a power loss on a pending operation.
type FateKind uint8

// The possible effects of a power loss on an operation. Only an OpWrite can be torn or garbled, in
// which case all later writes to the same sector are lost.
const (
	Lost          FateKind = iota
	Kept                   // the operation persists completely
	TornHead               // only the first Fate.Cut bytes persist
	TornTail               // all except the first Fate.Cut bytes persist
	Garbled                // the written range is filled with garbage derived from Fate.Seed
	GarbledSector          // the whole sector is filled with garbage derived from Fate.Seed
)

// Fate describes the effect of a power loss on one pending operation.
type Fate struct {
	Kind FateKind
	Cut  int // offset of the tear, clamped to the length of the write
	Seed uint64
}

// LoseAll is an argument for Mem.PowerLoss that discards every pending operation.
func LoseAll(Op) Fate { return Fate{} }

// KeepAll is an argument for Mem.PowerLoss that keeps every pending operation.
func KeepAll(Op) Fate { return Fate{Kind: Kept} }

// apply applies the operation to the durable state. For a write, f determines whether the data is
// intact, torn or garbled.
func (op *pendingOp) apply(f Fate) {
	switch op.Kind {
	case OpWrite:
		op.applyWrite(f)
	case OpSize:
		n := op.node
		if op.shrinks && op.Size < n.durable.size {
			n.durable.resize(op.Size)
			n.clearCorrupt(op.Size, 1<<62)
		}
		n.durableSize = op.Size
	case OpCreate:
		op.dir.durable[base(op.Path)] = op.node
	case OpRemove:
		delete(op.dir.durable, base(op.Path))
	case OpRename:
		op.dir.durable[base(op.To)] = op.dir.durable[base(op.Path)]
		delete(op.dir.durable, base(op.Path))
	default:
		panic(fmt.Sprintf("disk: unknown operation kind %d", op.Kind))
	}
}

func (op *pendingOp) applyWrite(f Fate) {
	n := op.node
	off := op.Off
	data := op.data
	cut := min(max(f.Cut, 0), len(data))
	switch f.Kind {
	case Kept:
		n.clearCorrupt(off, off+int64(len(data)))
	case TornHead:
		data = data[:cut]
	case TornTail:
		data = data[cut:]
		off += int64(cut)
	case Garbled:
		data = garble(len(data), f.Seed)
	case GarbledSector:
		data = garble(disk.SectorSize, f.Seed)
		off = off / disk.SectorSize * disk.SectorSize
	default:
		panic(fmt.Sprintf("disk: invalid fate %d for a write", f.Kind))
	}
	n.durable.writeAt(data, off)
}

// garble returns n pseudo-random bytes, generated from seed using splitmix64.
func garble(n int, seed uint64) []byte {
	b := make([]byte, n)
	for i := range b {
		seed += 0x9e3779b97f4a7c15
		z := (seed ^ seed>>30) * 0xbf58476d1ce4e5b9
		z = (z ^ z>>27) * 0x94d049bb133111eb
		b[i] = byte(z >> 56)
	}
	return b
}

// orderTracker enforces the ordering constraints of the fault model during a power loss. It records
// the operations that did not fully persist, so that later operations that depend on them are also
// discarded.
type orderTracker struct {
	sectors map[sectorKey]bool
	sizes   map[*inode]bool
	cuts    map[*inode]int64 // smallest size to which a lost truncation would have cut each file
	names   map[nameKey]bool
}

type sectorKey struct {
	node   *inode
	sector int64
}

type nameKey struct {
	dir  *memDir
	name string
}

func newOrderTracker() *orderTracker {
	return &orderTracker{map[sectorKey]bool{}, map[*inode]bool{}, map[*inode]int64{}, map[nameKey]bool{}}
}

// possible reports whether op may persist, which requires that all operations ordered before it
// have persisted.
func (o *orderTracker) possible(op *pendingOp) bool {
	switch op.Kind {
	case OpWrite:
		cut, lost := o.cuts[op.node]
		return !o.sectors[sectorKey{op.node, op.Off / disk.SectorSize}] &&
			!(lost && op.Off+int64(op.Len) > cut)
	case OpSize:
		return !o.sizes[op.node]
	case OpCreate, OpRemove:
		return !o.names[nameKey{op.dir, base(op.Path)}]
	case OpRename:
		return !o.names[nameKey{op.dir, base(op.Path)}] && !o.names[nameKey{op.dir, base(op.To)}]
	default:
		panic(fmt.Sprintf("disk: unknown operation kind %d", op.Kind))
	}
}

// markIncomplete records that op was lost or only partly persisted.
func (o *orderTracker) markIncomplete(op *pendingOp) {
	switch op.Kind {
	case OpWrite:
		o.sectors[sectorKey{op.node, op.Off / disk.SectorSize}] = true
	case OpSize:
		o.sizes[op.node] = true
		if op.shrinks {
			cut, lost := o.cuts[op.node]
			if !lost || op.Size < cut {
				o.cuts[op.node] = op.Size
			}
		}
	case OpCreate, OpRemove, OpRename:
		o.names[nameKey{op.dir, base(op.Path)}] = true
		if op.Kind == OpRename {
			o.names[nameKey{op.dir, base(op.To)}] = true
		}
	default:
		panic(fmt.Sprintf("disk: unknown operation kind %d", op.Kind))
	}
}

// PowerLoss simulates a power failure and leaves the disk as it would be found after a reboot. It
// calls fate for each pending operation in the order issued, skipping operations that depend on an
// earlier one that did not fully persist. All handles and locks become invalid.
func (m *Mem) PowerLoss(fate func(Op) Fate) {
	m.powerLoss(func(i int) Fate { return fate(m.pending[i].Op) })
}

// powerLoss is like PowerLoss but passes fate the index of each operation in m.pending.
func (m *Mem) powerLoss(fate func(i int) Fate) {
	m.splitBySector()
	o := newOrderTracker()
	h := m.newHoles()
	for i, op := range m.pending {
		if !o.possible(op) {
			o.markIncomplete(op)
			continue
		}
		f := fate(i)
		if f.Kind != Lost && op.Kind != OpWrite {
			f = Fate{Kind: Kept}
		}
		if f.Kind != Kept {
			o.markIncomplete(op)
		}
		if f.Kind != Lost {
			op.apply(f)
			h.markWritten(op)
		}
	}
	m.pending = nil
	m.stale = nil
	for _, d := range m.dirs { // map order does not matter, because each file is handled independently
		d.visible = maps.Clone(d.durable)
		for _, n := range d.durable {
			n.durable.resize(n.durableSize)
			h.fill(n, m.freed)
			n.visible = n.durable.share()
			n.deferredError = false
		}
	}
	m.Crash()
}

// Crash simulates a process crash. The visible data and the pending operations are unchanged. All
// handles and locks become invalid, and all scheduled faults are cancelled.
func (m *Mem) Crash() {
	m.generation++
	clear(m.locks)
	m.faults = faults{}
}
