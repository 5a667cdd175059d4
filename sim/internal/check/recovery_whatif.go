package check

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// This file extends the check exact-recovery with hypothetical damage. Few runs corrupt a disk, and
// few of the subsequent restarts read the corrupt data. To test recovery from corruption in every
// run, each recovery check may also corrupt a copy of the disk and verify how a restart would
// handle it.

// WhatIfFaults lists the kinds of damage that the exact-recovery check applies to copies of a disk.
// The first, a flipped bit, is chosen most often because it is the hardest to distinguish from
// valid data.
var WhatIfFaults = []config.Fault{config.FaultFlip, config.FaultZeroed, config.FaultTruncateFile, config.FaultFileLost, config.FaultUnreadable}

// Once in whatIfStartEvery process starts, a copy of the disk is corrupted and checked right after
// the start. The files that a start writes have their own vulnerable parts, such as the first batch
// of a log segment.
const whatIfStartEvery = 4

// whatIf randomly decides whether to test recovery from corruption. If so, it corrupts a copy of
// the node's disk at a random position and checks recovery from that copy.
func whatIf(n *node) *oracle.Violation {
	n.images.whatIfChecks++
	id := choice.Identity{A: n.Id(), N: n.images.whatIfChecks, B: 1}
	if n.Damaged || n.Diverged || n.LateSyncError || n.Tap.Failed {
		return nil // the disk is already damaged, or its durable state is unknown
	}
	if n.W.Choose(id, choice.DecideCorrupt, choice.Always(1)) == 0 {
		return nil
	}
	id.M = 1
	class := WhatIfFaults[n.W.Choose(id, choice.DecideCorrupt, choice.Odds{PPM: 250_000, Outcomes: len(WhatIfFaults) - 1})]
	id.M = 0
	at, size, ok := n.DrawCorruptionSite(id)
	if !ok || !cluster.Corruptors[class].Shape(&at, size) {
		return nil
	}
	at.Offline = true
	bit := n.W.BitToFlip(id)
	if v := checkStartAfterDamage(n, class, &at, bit); v != nil {
		return v
	}
	return whatIfMisread(n, id, class, &at, bit)
}

// checkStartAfterDamage applies the given damage to a copy of the node's disk and checks recovery
// from that copy. The node is marked as damaged only for the duration of the check.
func checkStartAfterDamage(n *node, class config.Fault, at *cluster.Corruption, bit func() byte) *oracle.Violation {
	h := n.AssessImpact(at)
	d := n.DurableImage()
	if h.Undetectable || cluster.Corruptors[class].Apply(d, at, bit) != nil {
		return nil
	}
	// Save whether the node is exempt from having to recover, so that this can be restored after
	// the check.
	was := n.Exemption
	n.SetDamaged(true)
	n.Exemption = h.Exemption
	v := checkDamagedImage(n, d)
	n.SetDamaged(false)
	n.Exemption = was
	if v != nil {
		v = oracle.Violated(v.Check, "after %v at offset %d of %s: %s", class, at.Off, at.Path, v.Text)
	}
	return v
}
