package simdisk

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk"
)

// SyncFault specifies how a file sync fails. The fault affects the file's pending operations, and
// the caller selects the writes that are lost. A failed directory sync always behaves like
// SyncFails.
type SyncFault uint8

// These are the ways in which a sync can fail. The labels FS1 to FS5 number the failures observed
// in real file systems. FS5, a background writeback failure, is not tied to a sync and is injected
// with FailWriteback.
const (
	// SyncFails returns an error and leaves all operations pending, so a later sync can persist
	// them.
	SyncFails SyncFault = iota
	// SyncKeeps (FS1) returns an error and marks the pages of the lost writes as clean. Reads still
	// return the new data, and the next sync succeeds without persisting it.
	SyncKeeps
	// SyncReverts (FS2) returns an error and reverts the file to its durable contents.
	SyncReverts
	// SyncLate (FS3) loses writes like SyncKeeps but reports success. The next sync of the file
	// returns the error.
	SyncLate
	// SyncFalseAlarm (FS4) returns an error even though all writes are durable.
	SyncFalseAlarm
	// SyncLies reports success even though writes were dropped or misdirected. No error is ever
	// reported. See LieOnSync.
	SyncLies
	syncFaultEnd
)

var syncFaultNames = [...]string{"fails", "keeps", "reverts", "late", "false-alarm", "lies"}

// String returns the name of the fault as used in traces.
func (f SyncFault) String() string { return syncFaultNames[f] }

// FailSyncAs injects the fault f into one future file or directory sync. n selects the sync, where
// 1 is the next one and 0 cancels the fault. For SyncKeeps and SyncLate, lost is called for each of
// the file's pending writes, in the order issued, and reports whether the write is lost.
func (m *Mem) FailSyncAs(n int, f SyncFault, lost func(Op) bool) {
	if f >= syncFaultEnd {
		panic(fmt.Sprintf("disk: unknown sync fault %d", f))
	}
	m.faults.syncIn = n
	m.faults.syncAs = f
	m.faults.syncLost = lost
}

// FailSync makes one future file or directory sync fail with ErrSync. n selects the sync, where 1
// is the next one and 0 cancels the fault. The unsynced operations remain visible and pending.
func (m *Mem) FailSync(n int) { m.FailSyncAs(n, SyncFails, nil) }

// FailWriteback simulates a background writeback failure for the pending writes selected by lost.
// Reads still return their data, but no later sync persists it. Handles that are currently open
// report the error on their next Sync. Handles opened later never report it.
func (m *Mem) FailWriteback(lost func(Op) bool) {
	hit := map[*inode]bool{}
	m.markStale(func(op *pendingOp) bool {
		if op.Kind != OpWrite || !lost(op.Op) {
			return false
		}
		hit[op.node] = true
		return true
	})
	for n := range hit { // map order does not matter, because each inode is updated independently
		n.errors++
	}
}

// Stale returns the writes that a failed sync or writeback left in the page cache, in the order
// issued. They are visible to reads but are neither durable nor pending.
func (m *Mem) Stale() []Op {
	ops := make([]Op, len(m.stale))
	for i, op := range m.stale {
		ops[i] = op.Op
	}
	return ops
}

// SyncErrorPending reports whether a sync fault is scheduled, or a file has yet to report the error
// from an earlier SyncLate fault.
func (m *Mem) SyncErrorPending() bool {
	pending := m.faults.syncIn > 0
	for _, d := range m.dirs { // map order does not affect the result
		for _, n := range d.visible {
			pending = pending || n.deferredError
		}
	}
	return pending
}

// Evict evicts the selected stale writes from the page cache, so that reads of their sectors return
// the durable data. Sectors with a pending write are dirty and are not evicted. Evict returns the
// number of writes evicted.
func (m *Mem) Evict(chosen func(Op) bool) int {
	m.splitBySector()
	dirty := map[sectorKey]bool{}
	for _, op := range m.pending {
		if op.Kind == OpWrite {
			dirty[sectorKey{op.node, op.Off / disk.SectorSize}] = true
		}
	}
	gone := map[sectorKey]bool{} // evicting a sector drops all stale writes to it
	for _, op := range m.stale {
		if k := op.sector(); !dirty[k] && !gone[k] && chosen(op.Op) {
			gone[k] = true
			op.node.reread(k.sector)
		}
	}
	before := len(m.stale)
	m.stale = slices.DeleteFunc(m.stale, func(op *pendingOp) bool { return gone[op.sector()] })
	return before - len(m.stale)
}

// hideStale replaces the parts of p, which was read from n at offset off, that exist only in the
// page cache with the durable data. A direct read writes dirty sectors back first, so sectors with
// a pending write are left as they are.
func (m *Mem) hideStale(n *inode, p []byte, off int64) {
	for _, op := range m.stale {
		from := max(op.Off, off)
		to := min(op.Off+int64(op.Len), off+int64(len(p)))
		dirty := func(o *pendingOp) bool {
			return o.node == n && o.Kind == OpWrite && o.Off < to && from < o.Off+int64(o.Len)
		}
		if op.node == n && from < to && !slices.ContainsFunc(m.pending, dirty) {
			clear(p[from-off : to-off])
			n.durable.readAt(p[from-off:to-off], from)
		}
	}
}

// dropStale discards the stale writes that lie entirely within the range [from, to), which has been
// overwritten.
func (m *Mem) dropStale(n *inode, from, to int64) {
	if len(m.stale) == 0 {
		return
	}
	m.stale = slices.DeleteFunc(m.stale, func(op *pendingOp) bool {
		return op.node == n && op.Off >= from && op.Off+int64(op.Len) <= to
	})
}

func (op *pendingOp) sector() sectorKey { return sectorKey{op.node, op.Off / disk.SectorSize} }

// reread resets the visible contents of a sector to its durable contents. Bytes past the durable
// end become zeros.
func (n *inode) reread(sector int64) {
	from := sector * disk.SectorSize
	to := min(from+disk.SectorSize, n.visible.size)
	if from >= to {
		return
	}
	held := make([]byte, to-from)
	n.durable.readAt(held, from)
	n.visible.writeAt(held, from)
}

// markStale moves the selected pending writes to the stale list, so that no later sync persists
// them.
func (m *Mem) markStale(chosen func(*pendingOp) bool) {
	m.splitBySector()
	m.pending = slices.DeleteFunc(m.pending, func(op *pendingOp) bool {
		if !chosen(op) {
			return false
		}
		m.stale = append(m.stale, op)
		return true
	})
}

// syncAs performs a sync of the file with the given fault injected.
func (f *memFile) syncAs(fault SyncFault, lost func(Op) bool) error {
	covered := func(op *pendingOp) bool { return op.node == f.n && op.dir == nil }
	err := fmt.Errorf("%w: %s", ErrSync, f.path)
	switch fault {
	case SyncFails:
		return err
	case SyncKeeps, SyncLate:
		f.m.markStale(func(op *pendingOp) bool { return covered(op) && op.Kind == OpWrite && lost != nil && lost(op.Op) })
		f.m.makeDurable(covered)
		if fault == SyncLate {
			f.n.deferredError = true
			return nil
		}
		return err
	case SyncReverts:
		f.m.pending = slices.DeleteFunc(f.m.pending, covered)
		f.m.stale = slices.DeleteFunc(f.m.stale, covered)
		f.n.durable.resize(f.n.durableSize)
		f.n.visible = f.n.durable.share()
		return err
	case SyncFalseAlarm:
		f.m.makeDurable(covered)
		return err
	case SyncLies:
		f.m.syncMisdirected(covered, f.m.faults.lands)
		return nil
	case syncFaultEnd:
	}
	panic(fmt.Sprintf("disk: unknown sync fault %d", fault))
}

// takeSyncError reports whether an earlier writeback or sync error must be returned through this
// handle, and marks the error as reported.
func (f *memFile) takeSyncError() bool {
	reported := f.errors == f.n.errors && !f.n.deferredError
	f.errors = f.n.errors
	f.n.deferredError = false
	return !reported
}
