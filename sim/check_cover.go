package sim

import (
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check no-log-gap: checkpoint and log leave no gap. What is removed may be gone for good
// before anything that was written after the last sync is there, so after a job that
// may have removed log, or made a checkpoint, a copy of the disk loses power and
// keeps of the pending operations only those on names, or on names and sizes; and another
// one keeps nothing, as for exact-recovery. Both must open, and what they hold must leave no gap.

// gapCheckEvery is how many slices of checkpoints pass between two looks: a checkpoint
// removes nothing, so a slice can at most end what a removal relied on too early.
const gapCheckEvery = 8

// needsGapCheck says whether no-log-gap looks after this job, the n-th of its kind: if it
// removed a file, if it may have put a snapshot in place, or by sample.
func needsGapCheck(n *cluster.Node, kind replica.JobKind, nth uint32) bool {
	seen, now := n.GapCheckCounters, n.Disk.Counters()
	switch kind {
	case replica.JobMaintenance:
		n.GapCheckCounters.Removed = now.Removed
		return now.Removed != seen.Removed && gapCheckDue(n)
	case replica.JobImport:
		n.GapCheckCounters.Renamed = now.Renamed
		return now.Renamed != seen.Renamed
	case replica.JobCheckpoint:
		n.StoreTruncated = n.StoreTruncated && int64(nth)%max(1, n.Disk.Used()/truncateSampleBytes) == 0 // asked right after the cut, or not at all
		n.KeepSizes = n.StoreTruncated || n.KeepSizes
		return n.StoreTruncated || nth%gapCheckEvery == 0 && gapCheckDue(n)
	case replica.JobSync, replica.JobApply, replica.JobRead, replica.JobExport:
		return false
	default:
		panic("sim: job of kind " + kind.String())
	}
}

// gapSampleBytes is of how many bytes on a disk one in so many removals or checkpoints is
// looked at: a look costs what the disk holds.
const gapSampleBytes = 64 << 10

// truncateSampleBytes is likewise for cuts of the store's file: each is looked at, except on disks so
// large that a run would never end.
const truncateSampleBytes = 1 << 20

// gapCheckDue counts a reason to look, and says whether it is one in so many.
func gapCheckDue(n *cluster.Node) bool {
	n.SkippedGapChecks++
	if int64(n.SkippedGapChecks) < n.Disk.Used()/gapSampleBytes {
		return false
	}
	n.SkippedGapChecks = 0
	return true
}

// covers judges what a power loss of the node would leave now if only names came
// through.
func checkNoGap(n *cluster.Node) *oracle.Violation {
	if n.LateSyncError || n.Tap.Failed || n.Disk.Settled() {
		return nil // not known what is durable; or nothing has changed that exact-recovery doesn't see
	}
	if n.StoreTruncated {
		if v := checkOlderCheckpoint(n); v != nil {
			return v
		}
	}
	d := n.Disk.Clone()
	d.SetCapacity(0)
	rule := keepNames
	if n.KeepSizes {
		rule = keepNamesAndSizes
	}
	n.KeepSizes = !n.KeepSizes
	n.StoreTruncated = false
	d.PowerLoss(rule)
	return checkImage(n, d)
}

// checkOlderCheckpoint judges what a start would find if the newest checkpoint were damaged: the
// older one, whole, and the log from there on. Between two checkpoints it is kept for that,
// so this is asked when one has just been made, and its file cut.
func checkOlderCheckpoint(n *cluster.Node) *oracle.Violation {
	if n.Damaged || n.Diverged || !n.BothMetas() {
		return nil
	}
	d := n.DurableImage()
	metas, err := d.DurableBytes(cluster.StorePath, 0, 2*cluster.PageSize)
	must(err)
	must(d.Damage(cluster.StorePath, cluster.NewestMeta(metas), cluster.PageSize, func(b []byte) { clear(b) }))
	return checkImage(n, d)
}

// keepNamesAndSizes lets files be as long as they are, too: what was cut off is gone, and what
// told that nobody needs it may be lost.
func keepNamesAndSizes(op simdisk.Op) simdisk.Fate {
	if op.Kind == simdisk.OpSize {
		return simdisk.Fate{Kind: simdisk.Kept}
	}
	return keepNames(op)
}

// keepNames lets the names of files become what they are, and nothing else.
func keepNames(op simdisk.Op) simdisk.Fate {
	switch op.Kind {
	case simdisk.OpRemove, simdisk.OpRename:
		return simdisk.Fate{Kind: simdisk.Kept}
	case simdisk.OpWrite, simdisk.OpSize, simdisk.OpCreate:
		return simdisk.Fate{Kind: simdisk.Lost}
	default:
		panic("sim: an operation of the disk that no-log-gap does not know")
	}
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}
