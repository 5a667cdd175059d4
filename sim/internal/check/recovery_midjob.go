package check

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file applies the check exact-recovery in the middle of a job or of startup, right before a
// directory is synced. At that point any subset of the pending directory operations may survive a
// power loss, so a missing earlier sync does the most harm. The check simulates a power loss on a
// copy of the disk, using a few rules that have found bugs. The store and the log must open on the
// copy, and no durable data may be missing. Writes that were still pending may be present or
// absent.

// midJobCheckDue counts a directory sync and reports whether it should be checked.
func midJobCheckDue(n *node) bool {
	if n.Damaged || n.Diverged || n.LateSyncError || n.Tap.Failed || n.W.Failure != nil || n.W.Nemesis.Swapped().Has(n.Seat) {
		// The node's state is damaged or unknown, the run has already failed, or the disk belongs
		// to another node.
		return false
	}
	if n.Disk.Settled() {
		// No operation is pending, so the exact-recovery check between jobs covers this state.
		return false
	}
	return n.images.dirSyncs.due(n)
}

// smallDisk is the usage, in bytes, up to which a disk is checked with all of midJobRules instead
// of only one. Small disks, as at first boot, are cheap to check and have more ways to fail.
const smallDisk = 64 << 10

// checkMidJob checks the disk images that a power loss at the current operation could leave.
func checkMidJob(n *node) *oracle.Violation {
	n.images.dirSyncChecks++
	rules := midJobRules
	pending := n.Disk.Pending()
	if n.Disk.Used() > smallDisk {
		rules = rules[n.images.dirSyncChecks%len(rules):][:1]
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

// checkMidJobImage simulates a power loss on a copy of the node's disk and checks recovery from it.
// The string left has one letter per pending disk operation: 'k' if the operation is kept, 'l' if
// it is lost.
func checkMidJobImage(n *node, left string) *oracle.Violation {
	d := n.Disk.Clone()
	d.SetCapacity(0)
	d.PowerLossAs(left, nil)
	if v := checkStore(n, d); v != nil {
		return v
	}
	opened, err := openImage(n, d, n.images.verified.Store)
	if err != nil {
		return oracle.Violated("exact-recovery", "after a power loss during a job or startup n%d could not open its log: %v", n.Seat, err)
	}
	if opened.CheckpointAhead || opened.Base > max(n.images.verified.Checkpoint, n.Ledger.Discardable)+1 &&
		opened.Restored.Commit > n.images.verified.Checkpoint {
		return oracle.Violated("no-log-gap", "after a power loss during a job or startup n%d's log would hold instances %d to %d, which do not continue from its checkpoint at instance %d",
			n.Seat, opened.Base, opened.Last, n.images.verified.Checkpoint)
	}
	return n.Ledger.CheckPowerLossRecovery(&opened.Restored)
}

// A keepRule reports whether a pending disk operation survives a power loss. The argument named is
// true for a directory operation (creating, renaming or removing a file). The argument names counts
// the directory operations up to and including this one.
type keepRule func(names int, named bool) bool

// fates applies the rule to the pending operations and returns one letter for each: k if it is
// kept, l if it is lost.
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

// midJobRules decide which pending operations survive a power loss in the middle of a job. The
// first rule loses only the first directory operation. The second keeps the directory operations
// but loses all file contents. The third keeps the file contents and only the first directory
// operation.
var midJobRules = []keepRule{
	func(names int, named bool) bool { return !named || names > 1 },
	func(_ int, named bool) bool { return named },
	func(names int, named bool) bool { return !named || names == 1 },
}
