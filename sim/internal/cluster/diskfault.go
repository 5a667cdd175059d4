package cluster

import (
	"strings"

	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// FailSync makes an upcoming sync on the node's disk fail. The failure mode is drawn once per node
// and run, so each disk fails in a consistent way.
func (n *Node) FailSync() {
	w := n.W
	n.MayStop = true
	n.badSyncs++
	cause := w.Unapplied("no sync of the node fails afterwards, for example because the node writes nothing")
	id := choice.Identity{A: n.Id(), N: n.badSyncs}
	mode := simdisk.SyncFault(w.Choose(choice.Identity{A: n.Id()}, choice.DecideSyncFault, choice.Odds{PPM: 900_000, Outcomes: int(simdisk.SyncFalseAlarm)}))
	target := syncTarget(w.Choose(id, choice.DecideSyncTarget, choice.Odds{PPM: storeSyncFaultPPM, Outcomes: int(targetEnd) - 1}))
	if mode == simdisk.SyncLate && (target > 0 || !n.oneSegment()) {
		mode = simdisk.SyncKeeps
	}
	if target > 0 {
		n.storeFault = storeFault{target: target, mode: mode, id: id, cause: cause}
		return
	}
	n.failSyncAs(mode, id, cause)
}

// storeSyncFaultPPM is the probability, in parts per million, that a sync fault targets the store
// file. Untargeted faults almost always hit the log.
const storeSyncFaultPPM = 300_000

// syncTarget selects the sync that an injected fault hits.
type syncTarget uint8

const (
	targetAny   syncTarget = iota // the next sync of any file
	targetStore                   // the next sync of the store file
	targetMeta                    // the sync after the next meta page write, which commits a checkpoint
	// targetAfterMeta is the second sync after the next meta page write. It should reveal any error
	// that the first sync deferred.
	targetAfterMeta
	targetEnd
)

// storeFault is a pending sync fault for the store file.
type storeFault struct {
	target syncTarget // targetAny if no fault is pending
	mode   simdisk.SyncFault
	id     choice.Identity
	cause  choice.Identity // decision that has injected the fault
	// progress is the target that matches the latest sync of the store file. It is 0 until a meta
	// page is written. That write sets it to targetStore, and each following sync increments it.
	progress syncTarget
}

// storeFile wraps the store file in order to inject sync faults and observe truncations.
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
	f.n.W.Checks.StoreTruncated(f.n)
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
		cause := s.cause
		*s = storeFault{}
		if !f.n.W.Healed {
			f.n.failSyncAs(mode, id, cause)
		}
	}
	return f.File.Sync()
}

// failSyncAs makes the next sync on the node's disk fail in the given mode.
func (n *Node) failSyncAs(mode simdisk.SyncFault, id, cause choice.Identity) {
	w := n.W
	n.MayStop = true
	if mode == simdisk.SyncReverts && n.LostWriteUndetectable() {
		// Reverting the page cache would discard a write that an earlier sync falsely reported as
		// durable, and the node could not detect the loss.
		mode = simdisk.SyncKeeps
	}
	n.armedSync = &armedSync{mode: mode, cause: cause}
	w.Line(trace.Disk, n.Id(), "next sync will fail: %v", mode)
	n.LateSyncError = n.LateSyncError || mode == simdisk.SyncLate
	n.Disk.FailSyncAs(1, mode, func(op simdisk.Op) bool {
		id.M++
		return w.Choose(id, choice.DecideSyncLost, choice.Odds{PPM: 700_000, Outcomes: 1}) != 0 && (mode != simdisk.SyncLate || strings.HasSuffix(op.Path, ".tlog"))
	})
	if mode == simdisk.SyncKeeps {
		n.evictLater(id)
	}
}

// armedSync describes the fault that failSyncAs has set up for the next sync.
type armedSync struct {
	mode  simdisk.SyncFault
	cause choice.Identity // decision that has injected the fault
}

// observeSync calls sync, which syncs a file or a directory of the node. If that sync runs into the
// armed fault, the fault is counted. A crash or the end of fault injection may have disarmed it.
func (n *Node) observeSync(sync func() error) error {
	fault := n.armedSync
	if fault == nil {
		return sync()
	}
	stillArmed := n.Disk.SyncErrorPending()
	syncs := n.Disk.Counters().Syncs
	err := sync()
	if n.Disk.Counters().Syncs == syncs {
		return err // the process has crashed before the sync
	}
	n.armedSync = nil
	if stillArmed {
		n.W.Counts[config.FaultSyncError]++
		n.W.Counts[config.FaultSyncFails+config.Fault(fault.mode)]++
		n.W.TookEffect(fault.cause)
	}
	return err
}

// observedFile passes the syncs of a file through observeSync.
type observedFile struct {
	disk.File
	n    *Node
	path string
}

// Sync implements disk.File.
func (f *observedFile) Sync() error { return f.n.observeSync(f.File.Sync) }

// oneSegment reports whether the log never rolls over to a new segment. Only then may the simulator
// make a sync report its error late.
//
// A sync that falsely reports success loses acknowledged data. The node can recover only if the
// page cache still holds the data and the next sync of the same file reports the error, which
// forces a restart. The simulator also suppresses power losses and cache evictions until that
// restart.
func (n *Node) oneSegment() bool { return n.W.Opts.MaxEntries == 0 && n.W.Opts.Segment == 0 }

// newDisk returns an empty disk configured with the options of this run.
func (w *World) newDisk() *simdisk.Mem {
	d := simdisk.NewMem(0)
	d.ShowFreed(w.Opts.ExposeFreed)
	return d
}

// failWriteback may make the operating system fail to write back the dirty pages that a crashed
// process left in the page cache.
func (n *Node) failWriteback(id choice.Identity) {
	w := n.W
	odds := choice.Odds{PPM: w.Opts.WritebackError, Outcomes: 1}
	if len(n.Disk.Pending()) == 0 || w.Choose(id, choice.DecideWritebackError, odds) == 0 {
		return
	}
	w.Counts[config.FaultWritebackError]++
	w.Line(trace.Disk, n.Id(), "writeback of the crashed process's dirty pages fails")
	each := id
	n.Disk.FailWriteback(func(simdisk.Op) bool {
		each.M++
		return w.Choose(each, choice.DecideWritebackError, choice.Odds{PPM: 700_000, Outcomes: 1}) != 0
	})
	n.evictLater(id)
}

// evictLater may schedule the eviction of cached writes that will never become durable.
func (n *Node) evictLater(id choice.Identity) {
	w := n.W
	c := w.Choose(id, choice.DecideEvict, choice.Odds{PPM: w.Opts.Evict, Outcomes: len(w.Durations.Fault) - 1})
	if c == 0 {
		return
	}
	cause := w.noEffect(id, choice.DecideEvict, "no write is evicted at that time")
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
			w.TookEffect(cause)
			w.Line(trace.Disk, n.Id(), "page cache evicts %d writes that never became durable", gone)
		}
	}})
}

// FreeBytesWhenFull lists the amounts of free space, in bytes, that Fill may leave on a disk.
var FreeBytesWhenFull = [...]int64{0, 100, 512, 4096, 4097, 8192, 20_000, 60_000}

// Fill removes all or nearly all free space from the node's disk for span nanoseconds. The node
// must tolerate the full disk and resume by itself afterwards.
func (n *Node) Fill(span int64) {
	w := n.W
	n.Fills++
	left := FreeBytesWhenFull[w.Choose(choice.Identity{A: n.Id(), N: n.Fills}, choice.DecideFull,
		choice.Always(len(FreeBytesWhenFull)-1))]
	n.FullUntil = max(n.FullUntil, w.Now+span)
	n.Disk.SetCapacity(n.Disk.Used() + left + 1)
	d := n.Disk
	w.Push(Event{At: w.Now + span, Kind: EvScript, Run: func() {
		if n.FullUntil <= w.Now {
			d.SetCapacity(0)
		}
	}})
}
