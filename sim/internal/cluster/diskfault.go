package cluster

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// FailSync lets the next sync of the node's disk go wrong, in the way that the
// disk of this node has in this run.
func (n *Node) FailSync() {
	w := n.W
	n.MayStop = true
	n.badSyncs++
	id := choice.Identity{A: n.Id(), N: n.badSyncs}
	way := simdisk.SyncFault(w.Choose(choice.Identity{A: n.Id()}, choice.DecideSyncFault, choice.Odds{PPM: 900_000, Ways: int(simdisk.SyncFalseAlarm)}))
	aim := syncAim(w.Choose(id, choice.DecideSyncAim, choice.Odds{PPM: storeFails, Ways: int(aimEnd) - 1}))
	if way == simdisk.SyncLate && (aim > 0 || !n.oneSegment()) {
		way = simdisk.SyncKeeps
	}
	if aim > 0 {
		n.storeFault = storeFault{aim: aim, way: way, id: id}
		return
	}
	n.failSyncAs(way, id)
}

// storeFails is how often a sync that goes wrong is one of the store, of a million: the
// log has nearly all the others.
const storeFails = 300_000

// syncAim says which sync goes wrong.
type syncAim uint8

const (
	aimNext  syncAim = iota // whatever it is for
	aimStore                // the next one of the store
	aimMeta                 // the one behind its next meta page, on which the checkpoint rests
	aimAgain                // the one behind that, which is to tell of what the first one hid
	aimEnd
)

// storeFault is a sync of the store that will go wrong.
type storeFault struct {
	aim syncAim // aimNext: none
	way simdisk.SyncFault
	id  choice.Identity
	// behind counts the syncs behind a meta page, itself the first; 0: none was written yet.
	behind syncAim
}

// storeFile is the store's file as a process sees it.
type storeFile struct {
	disk.File
	n *Node
}

// WriteAt implements disk.File.
func (f *storeFile) WriteAt(p []byte, off int64) (int, error) {
	if off < 2*PageSize {
		f.n.storeFault.behind = aimStore
	}
	return f.File.WriteAt(p, off)
}

// Truncate implements disk.File.
func (f *storeFile) Truncate(size int64) error {
	f.n.StoreCut = true
	return f.File.Truncate(size)
}

// Sync implements disk.File.
func (f *storeFile) Sync() error {
	s := &f.n.storeFault
	if s.behind > 0 {
		s.behind++
	}
	if s.aim == aimStore || s.aim > aimStore && s.aim == s.behind {
		way := s.way
		id := s.id
		*s = storeFault{}
		if !f.n.W.Healed {
			f.n.failSyncAs(way, id)
		}
	}
	return f.File.Sync()
}

// failSyncAs lets the very next sync go wrong.
func (n *Node) failSyncAs(way simdisk.SyncFault, id choice.Identity) {
	w := n.W
	n.MayStop = true
	if way == simdisk.SyncReverts && n.Doubtful() {
		way = simdisk.SyncKeeps // else memory drops what an earlier sync only said to be durable, and nothing would tell
	}
	w.Counts[config.FaultSyncFails+config.Fault(way)]++
	w.Line(trace.Disk, n.Id(), "its next sync goes wrong: %v", way)
	n.Late = n.Late || way == simdisk.SyncLate
	n.Disk.FailSyncAs(1, way, func(op simdisk.Op) bool {
		id.M++
		return w.Choose(id, choice.DecideSyncLost, choice.Odds{PPM: 700_000, Ways: 1}) != 0 && (way != simdisk.SyncLate || strings.HasSuffix(op.Path, ".tlog"))
	})
	if way == simdisk.SyncKeeps {
		n.evictLater(id)
	}
}

// oneSegment says that the log never rolls. A sync that lies is a loss of
// acknowledged bytes, which a node can make good only if its memory still has
// them and the next sync, of the same file, tells it to start anew. So such
// faults happen only there, and power and memory last until the new start.
func (n *Node) oneSegment() bool { return n.W.Opts.MaxEntries == 0 && n.W.Opts.Segment == 0 }

// newDisk returns an empty disk of this run.
func (w *World) newDisk() *simdisk.Mem {
	d := simdisk.NewMem(0)
	d.ShowFreed(w.Opts.Freed)
	return d
}

// eat lets the system fail to write back what a process left that crashed.
func (n *Node) eat(id choice.Identity) {
	w := n.W
	odds := choice.Odds{PPM: w.Opts.Eaten, Ways: 1}
	if len(n.Disk.Pending()) == 0 || w.Choose(id, choice.DecideEaten, odds) == 0 {
		return
	}
	w.Counts[config.FaultEaten]++
	w.Line(trace.Disk, n.Id(), "what it left in memory can't be written back")
	each := id
	n.Disk.FailWriteback(func(simdisk.Op) bool {
		each.M++
		return w.Choose(each, choice.DecideEaten, choice.Odds{PPM: 700_000, Ways: 1}) != 0
	})
	n.evictLater(id)
}

// evictLater lets memory drop, at some time, what will never be durable.
func (n *Node) evictLater(id choice.Identity) {
	w := n.W
	c := w.Choose(id, choice.DecideEvict, choice.Odds{PPM: w.Opts.Evict, Ways: len(w.Laws.Fault) - 1})
	if c == 0 {
		return
	}
	d := n.Disk
	w.Push(Event{At: w.Now + w.Laws.Fault[c], Kind: EvScript, Run: func() {
		gone := 0
		if d == n.Disk && !n.Late && !n.Doubtful() {
			gone = d.Evict(func(simdisk.Op) bool {
				id.M++
				return w.Choose(id, choice.DecideEvict, choice.Odds{PPM: 500_000, Ways: 1}) != 0
			})
		}
		if gone > 0 {
			w.Counts[config.FaultEvict]++
			w.Line(trace.Disk, n.Id(), "memory drops %d writes that never became durable", gone)
		}
	}})
}

// Fullness is how much room a full disk still has, in bytes.
var Fullness = [...]int64{0, 100, 512, 4096, 4097, 8192, 20_000, 60_000}

// Fill takes all room from the disk, or nearly all, for a while. The node must live
// with it, and go on by itself afterwards.
func (n *Node) Fill(span int64) {
	w := n.W
	n.fills++
	left := Fullness[w.Choose(choice.Identity{A: n.Id(), N: n.fills}, choice.DecideFull, choice.Always(len(Fullness)-1))]
	n.NoRoom = max(n.NoRoom, w.Now+span)
	n.Disk.SetCapacity(n.Disk.Used() + left + 1)
	d := n.Disk
	w.Push(Event{At: w.Now + span, Kind: EvScript, Run: func() {
		if n.NoRoom <= w.Now {
			d.SetCapacity(0)
		}
	}})
}
