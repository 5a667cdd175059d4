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
	mode := simdisk.SyncFault(w.Choose(choice.Identity{A: n.Id()}, choice.DecideSyncFault, choice.Odds{PPM: 900_000, Outcomes: int(simdisk.SyncFalseAlarm)}))
	target := syncTarget(w.Choose(id, choice.DecideSyncTarget, choice.Odds{PPM: storeSyncFaultPPM, Outcomes: int(targetEnd) - 1}))
	if mode == simdisk.SyncLate && (target > 0 || !n.oneSegment()) {
		mode = simdisk.SyncKeeps
	}
	if target > 0 {
		n.storeFault = storeFault{target: target, mode: mode, id: id}
		return
	}
	n.failSyncAs(mode, id)
}

// storeSyncFaultPPM is how often a sync that goes wrong is one of the store, of a million: the
// log has nearly all the others.
const storeSyncFaultPPM = 300_000

// syncTarget says which sync goes wrong.
type syncTarget uint8

const (
	targetAny       syncTarget = iota // whatever it is for
	targetStore                       // the next one of the store
	targetMeta                        // the one behind its next meta page, on which the checkpoint rests
	targetAfterMeta                   // the one behind that, which is to tell of what the first one hid
	targetEnd
)

// storeFault is a sync of the store that will go wrong.
type storeFault struct {
	target syncTarget // targetAny: none
	mode   simdisk.SyncFault
	id     choice.Identity
	// behind counts the syncs behind a meta page, itself the first; 0: none was written yet.
	progress syncTarget
}

// storeFile is the store's file as a process sees it.
type storeFile struct {
	disk.File
	n *Node
}

// WriteAt implements disk.File.
func (f *storeFile) WriteAt(p []byte, off int64) (int, error) {
	if off < 2*PageSize {
		f.n.storeFault.progress = targetStore
	}
	return f.File.WriteAt(p, off)
}

// Truncate implements disk.File.
func (f *storeFile) Truncate(size int64) error {
	f.n.StoreTruncated = true
	return f.File.Truncate(size)
}

// Sync implements disk.File.
func (f *storeFile) Sync() error {
	s := &f.n.storeFault
	if s.progress > 0 {
		s.progress++
	}
	if s.target == targetStore || s.target > targetStore && s.target == s.progress {
		mode := s.mode
		id := s.id
		*s = storeFault{}
		if !f.n.W.Healed {
			f.n.failSyncAs(mode, id)
		}
	}
	return f.File.Sync()
}

// failSyncAs lets the very next sync go wrong.
func (n *Node) failSyncAs(mode simdisk.SyncFault, id choice.Identity) {
	w := n.W
	n.MayStop = true
	if mode == simdisk.SyncReverts && n.LostWriteUndetectable() {
		mode = simdisk.SyncKeeps // else memory drops what an earlier sync only said to be durable, and nothing would tell
	}
	w.Counts[config.FaultSyncFails+config.Fault(mode)]++
	w.Line(trace.Disk, n.Id(), "its next sync goes wrong: %v", mode)
	n.LateSyncError = n.LateSyncError || mode == simdisk.SyncLate
	n.Disk.FailSyncAs(1, mode, func(op simdisk.Op) bool {
		id.M++
		return w.Choose(id, choice.DecideSyncLost, choice.Odds{PPM: 700_000, Outcomes: 1}) != 0 && (mode != simdisk.SyncLate || strings.HasSuffix(op.Path, ".tlog"))
	})
	if mode == simdisk.SyncKeeps {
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
	d.ShowFreed(w.Opts.ExposeFreed)
	return d
}

// eat lets the system fail to write back what a process left that crashed.
func (n *Node) failWriteback(id choice.Identity) {
	w := n.W
	odds := choice.Odds{PPM: w.Opts.WritebackError, Outcomes: 1}
	if len(n.Disk.Pending()) == 0 || w.Choose(id, choice.DecideWritebackError, odds) == 0 {
		return
	}
	w.Counts[config.FaultWritebackError]++
	w.Line(trace.Disk, n.Id(), "what it left in memory can't be written back")
	each := id
	n.Disk.FailWriteback(func(simdisk.Op) bool {
		each.M++
		return w.Choose(each, choice.DecideWritebackError, choice.Odds{PPM: 700_000, Outcomes: 1}) != 0
	})
	n.evictLater(id)
}

// evictLater lets memory drop, at some time, what will never be durable.
func (n *Node) evictLater(id choice.Identity) {
	w := n.W
	c := w.Choose(id, choice.DecideEvict, choice.Odds{PPM: w.Opts.Evict, Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 {
		return
	}
	d := n.Disk
	w.Push(Event{At: w.Now + w.Durations.Fault[c], Kind: EvScript, Run: func() {
		gone := 0
		if d == n.Disk && !n.LateSyncError && !n.LostWriteUndetectable() {
			gone = d.Evict(func(simdisk.Op) bool {
				id.M++
				return w.Choose(id, choice.DecideEvict, choice.Odds{PPM: 500_000, Outcomes: 1}) != 0
			})
		}
		if gone > 0 {
			w.Counts[config.FaultEvict]++
			w.Line(trace.Disk, n.Id(), "memory drops %d writes that never became durable", gone)
		}
	}})
}

// Fullness is how much room a full disk still has, in bytes.
var FreeBytesWhenFull = [...]int64{0, 100, 512, 4096, 4097, 8192, 20_000, 60_000}

// Fill takes all room from the disk, or nearly all, for a while. The node must live
// with it, and go on by itself afterwards.
func (n *Node) Fill(span int64) {
	w := n.W
	n.fills++
	left := FreeBytesWhenFull[w.Choose(choice.Identity{A: n.Id(), N: n.fills}, choice.DecideFull, choice.Always(len(FreeBytesWhenFull)-1))]
	n.FullUntil = max(n.FullUntil, w.Now+span)
	n.Disk.SetCapacity(n.Disk.Used() + left + 1)
	d := n.Disk
	w.Push(Event{At: w.Now + span, Kind: EvScript, Run: func() {
		if n.FullUntil <= w.Now {
			d.SetCapacity(0)
		}
	}})
}
