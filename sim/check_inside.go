package sim

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check exact-recovery between two operations of a job or a start: right before a directory is
// synced, names that were changed are up to chance, and a node that forgot an earlier sync
// has most to lose. A copy of the disk loses power there, by one of a few rules that
// have found bugs, and store and log are opened on it: they must, and nothing that was
// durable may be missing. What was under way may be there or not.

// midJobSampleBytes is of how many bytes on a disk one in so many syncs of directories is
// looked at: a look costs what the disk holds.
const midJobSampleBytes = 16 << 10

// InsideJob looks at a disk whose directory is about to be synced.
func (c *checks) InsideJob(n *cluster.Node) {
	if midJobCheckDue(n) {
		c.w.Report(checkMidJob(n))
	}
}

// midJobCheckDue counts syncs of directories, and says whether this is one to look at.
func midJobCheckDue(n *cluster.Node) bool {
	if n.Damaged || n.Diverged || n.LateSyncError || n.Tap.Failed || n.W.Failure != nil || n.W.Nemesis.Swapped().Has(n.Seat) {
		return false // what is durable is not known, or nothing more is to be told, or the disk is another node's
	}
	if n.Disk.Settled() {
		return false // a power loss would change nothing: exact-recovery looks at that between jobs
	}
	first := !n.Up && n.Disk.Used() <= smallDisk // a start on hardly anything: all that rests on it is to come
	n.SkippedDirSyncs++
	if int64(n.SkippedDirSyncs) <= n.Disk.Used()/midJobSampleBytes && !first {
		return false
	}
	n.SkippedDirSyncs = 0
	return true
}

// smallDisk is up to how many bytes on a disk all rules are tried at a look: first boots
// and their like cost little, and have more ways to go wrong.
const smallDisk = 64 << 10

// checkMidJob judges what a power loss would leave at this very operation.
func checkMidJob(n *cluster.Node) *oracle.Violation {
	n.DirSyncChecks++
	rules := midJobRules
	pending := n.Disk.Pending()
	if n.Disk.Used() > smallDisk {
		rules = rules[n.DirSyncChecks%len(rules):][:1]
	}
	var checked []string
	for _, kept := range rules {
		left := kept.fates(pending)
		if slices.Contains(checked, left) {
			continue
		}
		checked = append(checked, left)
		if v := checkMidJobImage(n, left); v != nil {
			return v
		}
	}
	return nil
}

// checkMidJobImage judges what a power loss leaves of the pending operations, one letter each.
func checkMidJobImage(n *cluster.Node, left string) *oracle.Violation {
	d := n.Disk.Clone()
	d.SetCapacity(0)
	d.PowerLossAs(left, nil)
	if v := checkStore(n, d); v != nil {
		return v
	}
	opened, err := openImage(n, d, n.Verified.Store)
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss in the midst of a job or a start n%d should open its log, and could not: %v", n.Seat, err)
	}
	if opened.CheckpointAhead || opened.Base > n.Verified.Checkpoint+1 && opened.Restored.Commit > n.Verified.Checkpoint {
		return oracle.Violated("no-log-gap", "after a power loss in the midst of a job or a start n%d's log would hold instances %d to %d, which doesn't join its checkpoint at instance %d", n.Seat, opened.Base, opened.Last, n.Verified.Checkpoint)
	}
	return n.Ledger.CheckPowerLossRecovery(&opened.Restored)
}

// keepRule says whether a pending operation is kept: whether it changes a name, and how
// many have done so up to it.
type keepRule func(names int, named bool) bool

// of returns what a rule makes of the pending operations: k for each that is kept, l for
// each that is lost.
func (kept keepRule) fates(pending []simdisk.Op) string {
	left := make([]byte, len(pending))
	names := 0
	for i, op := range pending {
		named := op.Kind != simdisk.OpWrite && op.Kind != simdisk.OpSize
		if named {
			names++
		}
		left[i] = 'l'
		if kept(names, named) {
			left[i] = 'k'
		}
	}
	return string(left)
}

// All but the first name; names without what is in the files; the first name only.
var midJobRules = []keepRule{
	func(names int, named bool) bool { return !named || names > 1 },
	func(_ int, named bool) bool { return named },
	func(names int, named bool) bool { return !named || names == 1 },
}
