package check

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the part of the bounded-resources check that covers log retention. An idle node must remove
// every segment that is not needed for a restart, by a peer, or by the configured retention.

// retentionState is the state of the checks on a node's log retention and checkpoint delay.
type retentionState struct {
	// fetched is the lowest instance that a peer has requested since the last pause of longer than the hold time.
	// fetchedAt is the node's clock at the latest request. Both are 0 if the process has had no request.
	fetched    core.Instance
	fetchedAt  core.Time
	changedAt  int64 // when the set of removable segments last changed
	removed    int   // number of removed files at that time
	dirtySince int64 // when uncheckpointed changes were first seen, or 0
	// dirtyThrough is the applied index at the time dirtySince.
	dirtyThrough core.Instance
}

// recordFetch records that a peer has requested chosen entries from the node.
func (n *node) recordFetch(m *core.Fetch) {
	if !n.mayHoldLog() || m.From < n.retention.fetched {
		n.retention.fetched = m.From
	}
	n.retention.fetchedAt = n.ClockFn()
}

// mayHoldLog reports whether a peer has requested entries recently enough to explain why the node still has them.
func (n *node) mayHoldLog() bool {
	hold := cmp.Or(n.W.Opts.Tenths(n.W.Opts.Hold), time.Minute)
	return n.retention.fetchedAt != 0 && n.ClockFn().Sub(n.retention.fetchedAt) < hold+2*time.Duration(cleanupDelay)
}

// recordRetentionChange records the current time if a completed job may have changed which segments
// are removable. That is the case after a checkpoint, a snapshot import or the removal of a file, and after a
// sync if the retention counts bytes.
func (n *node) recordRetentionChange(kind replica.JobKind) {
	removed := n.Disk.Counters().Removed
	grew := kind == replica.JobSync && n.W.Opts.RetainBytes > 0
	if grew || kind == replica.JobCheckpoint || kind == replica.JobImport || removed != n.retention.removed {
		n.retention.changedAt = n.W.Now
		n.retention.removed = removed
	}
}

// recordExports postpones the retention check while a peer is reading a snapshot, because the
// export pins the log entries that follow the snapshot. A dispute about digests pins the whole log.
func (n *node) recordExports() {
	if !n.Up || n.Replica == nil {
		return
	}
	if s := n.Replica.Status(n.Clk.At(n.W.Now)); s.Exports > 0 || s.Verdict == core.VerdictUnverified {
		n.retention.changedAt = n.W.Now
	}
}

// cleanupDelay is the time within which a node must remove unneeded log segments. A node checks its
// log at least once per second, so a slightly longer delay suffices.
const cleanupDelay = int64(1500 * time.Millisecond)

// checkRetention checks that an idle node has removed the log segments that it no longer needs.
func (n *node) checkRetention() *oracle.Violation {
	if !n.Up || n.W.Now-n.retention.changedAt < cleanupDelay || !n.hasCheckpointed() {
		return nil
	}
	// After a failed sync, a process stops removing segments and reports the error. This does not apply to a
	// full disk, because the process then retries.
	e := n.Replica.Status(n.Clk.At(n.W.Now)).MaintenanceError
	faulty := n.Damaged || n.Diverged || e != "" && !strings.Contains(e, disk.ErrFull.Error())
	keep := min(n.CheckpointCover()+1, n.checker.liveness.archiveNeedsFrom())
	if n.mayHoldLog() {
		keep = min(keep, n.retention.fetched)
	}
	segments := slices.DeleteFunc(n.segments(), func(s segmentInfo) bool {
		return n.W.Exceptions.Waive(exception.KeptFiles, n.isUnrecognizedLeftover(s))
	})
	if len(segments) < 2 || segments[0].Top >= keep {
		return nil
	}
	// The newest segment is never removed. If the second segment was only just created, the node
	// has had no time to remove the first.
	if n.W.Now-segments[1].began < cleanupDelay {
		return nil
	}
	spare := 0 // number of unneeded entries in all segments but the oldest
	spareBytes := int64(0)
	for _, s := range segments[1:] {
		if s.Top < keep {
			spare += s.entries
			spareBytes += s.bytes
		}
	}
	faulty = faulty || n.Ledger.VoidedIn == segments[len(segments)-1].Number
	if spare >= n.W.Opts.Retain && spareBytes >= int64(n.W.Opts.RetainBytes) &&
		!n.W.Exceptions.Waive(exception.KeptFiles, faulty) {
		return oracle.Violated("bounded-resources", "n%d is idle but retains log segment %d, which ends at instance %d: the log is needed from instance %d, the retention is %d entries, and later segments hold %d unneeded entries",
			n.Seat, segments[0].Number, segments[0].Top, keep, n.W.Opts.Retain, spare)
	}
	return nil
}

// isUnrecognizedLeftover reports whether a crash has interrupted the removal of a segment whose magic number is
// corrupt or unreadable. Recovery leaves such a file in place, because it may belong to another program.
func (n *node) isUnrecognizedLeftover(s segmentInfo) bool {
	path := cluster.SegmentPath(s.Number)
	magic, err := n.Disk.DurableBytes(path, 0, len(segmentMagic))
	if err == nil && string(magic) == segmentMagic && !n.Disk.IsUnreadable(path, 0) {
		return false
	}
	mentionsFile := func(line string) bool {
		return strings.HasPrefix(line, "left "+path+" in place") || strings.HasPrefix(line, "could not remove "+path)
	}
	return slices.ContainsFunc(n.Replica.Recovery(), mentionsFile)
}

const segmentMagic = "ARKTLOG\n"

// recordDirty records when an idle node was first seen with changes for which no checkpoint is
// scheduled. This can happen after the workload has stopped, because a new master may commit a
// value that was chosen long ago.
//
// The time starts again once a checkpoint covers those changes. A learner may apply each freeze point
// together with the entries after it, and is then never seen without changes.
func (n *node) recordDirty() {
	if !n.Up || n.Machine == nil || !n.Machine.Dirty() {
		n.retention.dirtySince = 0
		return
	}
	if newest, _ := n.Machine.Checkpoints(); n.retention.dirtySince == 0 || newest >= n.retention.dirtyThrough {
		n.retention.dirtySince = n.W.Now
		n.retention.dirtyThrough = n.Machine.Applied()
	}
}

// checkCheckpointDelay checks that an idle node checkpoints its changes in time. The limit is three
// times the configured checkpoint period, which leaves time for one failed attempt.
func (n *node) checkCheckpointDelay() *oracle.Violation {
	most := 3 * int64(n.W.Opts.Period) * int64(n.W.Opts.Lease) / 10
	if most == 0 || n.retention.dirtySince == 0 || n.W.Now-n.retention.dirtySince < most {
		return nil
	}
	return oracle.Violated("bounded-resources", "n%d is idle but has changes that were not checkpointed, although the checkpoint period is %d tenths of a lease period", n.Seat, n.W.Opts.Period)
}

// hasCheckpointed reports whether the current process has written a checkpoint. The checkpoint
// found at startup does not allow any segment to be removed.
func (n *node) hasCheckpointed() bool {
	newest, _ := n.Machine.Checkpoints()
	return newest != n.OpenedCheckpoint
}

// segmentInfo summarizes the durable contents of a log segment.
type segmentInfo struct {
	Number  uint64
	Top     core.Instance
	entries int
	bytes   int64 // size of the batches, or of the file if that is smaller
	began   int64
}

// segments returns the log segments on the node's disk, oldest first.
func (n *node) segments() []segmentInfo {
	names, err := n.Disk.List(cluster.LogDir)
	if err != nil {
		return nil
	}
	var all []segmentInfo
	for _, name := range names {
		number, _, ok := cluster.SegmentOf(cluster.LogDir + "/" + name)
		if !ok || slices.ContainsFunc(all, func(s segmentInfo) bool { return s.Number == number }) {
			continue
		}
		s := segmentInfo{Number: number}
		if held := n.Ledger.Extents[number]; held != nil {
			s.began = held.Began
			s.Top = held.LastUnreadable
			for k := range held.List {
				s.Top = max(s.Top, held.List[k].MaxInstance())
				s.entries += len(held.List[k].Entries)
				s.bytes += held.List[k].Size
			}
			size, _ := n.Disk.DurableSize(cluster.LogDir + "/" + name)
			s.bytes = min(s.bytes, size)
		}
		all = append(all, s)
	}
	slices.SortFunc(all, func(a, b segmentInfo) int { return int(a.Number) - int(b.Number) })
	return all
}

// checkLogReleased checks that a node that has installed a snapshot no longer retains its old log.
// The log restarts after the snapshot, so the older entries cannot be served to any peer. A node in a
// dispute about digests retains whatever log it has.
func checkLogReleased(seat core.Seat, s replica.Status) *oracle.Violation {
	free := min(s.Checkpoint, s.OlderCheckpoint) + 1
	if s.LogHeldFrom != 0 { // the hold for the archive is the same on all nodes, whatever their logs contain
		free = min(free, s.LogHeldFrom)
	}
	if s.Exports == 0 && s.Verdict != core.VerdictUnverified && s.LogNeededFrom < free {
		return oracle.Violated("bounded-resources", "n%d installed the snapshot of instance %d but still retains its log from instance %d", seat, s.Checkpoint, s.LogNeededFrom)
	}
	return nil
}
