package check

import (
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/exception"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file implements the check no-log-gap, which requires the log to continue where the
// checkpoint ends. The removal of a file can become durable before data that was written after the
// last sync. The check therefore runs after jobs that may have removed a log segment or written a
// checkpoint. It simulates a power loss on a copy of the disk that keeps only the pending removals
// and renames, and on alternate runs also the size changes. The store and the log must open on that
// copy without a gap between them. The power loss that keeps no pending operation is covered by
// exact-recovery.

// gapCheckEvery is the number of checkpoint jobs between two runs of the no-log-gap check. Sampling
// is enough, because a checkpoint job does not remove log segments. It can only complete a
// checkpoint whose segments were removed too early.
const gapCheckEvery = 8

// needsGapCheck reports whether the no-log-gap check should run after a node's nth background job
// of the given kind. The check always runs after a snapshot was renamed into place. File removals,
// checkpoint jobs and truncations of the store file are only sampled.
func needsGapCheck(n *node, kind replica.JobKind, nth uint32) bool {
	seen, now := n.images.gapCheckCounters, n.Disk.Counters()
	switch kind {
	case replica.JobMaintenance:
		n.images.gapCheckCounters.Removed = now.Removed
		return now.Removed != seen.Removed && n.images.removals.due(n)
	case replica.JobImport:
		n.images.gapCheckCounters.Renamed = now.Renamed
		return now.Renamed != seen.Renamed
	case replica.JobCheckpoint:
		// Only a sample of the store file's truncations is checked. Clear the flag if this one is
		// skipped, so that it does not trigger a check after a later job.
		n.images.storeTruncated = n.images.storeTruncated && n.images.truncations.due(n)
		n.images.keepSizes = n.images.storeTruncated || n.images.keepSizes
		return n.images.storeTruncated || nth%gapCheckEvery == 0 && n.images.checkpoints.due(n)
	case replica.JobSync, replica.JobApply, replica.JobRead, replica.JobExport, replica.JobScrub, replica.JobArchive, replica.JobBackup:
		return false
	default:
		panic("sim: unknown job kind " + kind.String())
	}
}

// checkNoGap simulates a power loss that keeps the node's pending removals and renames but loses
// its pending writes, and checks the resulting disk image.
func checkNoGap(n *node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed || n.Disk.Settled() {
		// There is nothing to check. Either an I/O error has made the durable state unknown, or no
		// disk operation is pending and the exact-recovery check already covers this state.
		return nil
	}
	if n.images.storeTruncated {
		if v := checkOlderCheckpoint(n); v != nil {
			return v
		}
	}
	d := n.Disk.Clone()
	d.SetCapacity(0)
	rule := keepNames
	if n.images.keepSizes {
		rule = keepNamesAndSizes
	}
	n.images.keepSizes = !n.images.keepSizes
	n.images.storeTruncated = false
	d.PowerLoss(rule)
	return checkImage(n, d)
}

// checkOlderCheckpoint verifies that the node could still recover if its newest checkpoint were
// corrupt. The older checkpoint must be intact, and the log must continue from it. The check runs
// right after a checkpoint has truncated the store file, because the truncation could have removed
// pages of the older checkpoint.
func checkOlderCheckpoint(n *node) *oracle.Violation {
	if n.Damaged || n.Diverged || !n.BothMetas() {
		return nil
	}
	d := n.DurableImage()
	metas, err := d.DurableBytes(cluster.StorePath, 0, 2*cluster.PageSize)
	must(err)
	must(d.Damage(cluster.StorePath, cluster.NewestMeta(metas), cluster.PageSize, func(b []byte) { clear(b) }))
	return n.W.Unless(checkImage(n, d), exception.LostLog, n.OlderCheckpointLacksLog())
}

// keepNamesAndSizes decides whether a pending disk operation survives a simulated power loss. Only
// removals, renames and size changes survive. A truncation thus takes effect, while the write that
// marked the truncated data as unused may be lost.
func keepNamesAndSizes(op simdisk.Op) simdisk.Fate {
	if op.Kind == simdisk.OpSize {
		return simdisk.Fate{Kind: simdisk.Kept}
	}
	return keepNames(op)
}

// keepNames decides whether a pending disk operation survives a simulated power loss. Only removals
// and renames survive.
func keepNames(op simdisk.Op) simdisk.Fate {
	switch op.Kind {
	case simdisk.OpRemove, simdisk.OpRename:
		return simdisk.Fate{Kind: simdisk.Kept}
	case simdisk.OpWrite, simdisk.OpSize, simdisk.OpCreate:
		return simdisk.Fate{Kind: simdisk.Lost}
	default:
		panic("sim: no-log-gap: unknown kind of disk operation")
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
