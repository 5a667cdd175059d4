package sim

import (
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Check exact-recovery, asked ahead: what if something on this disk were damaged now? Few runs damage
// disks, and few of the starts after that meet the damage. This asks on a copy of the disk,
// each time that exact-recovery looks at one, so each run tells how a start would take it.

// WhatIfFaults are the classes of damage that are asked about, the first one mostly: it leaves
// the most to be told wrong from right.
var WhatIfFaults = []config.Fault{config.FaultFlip, config.FaultZeroed, config.FaultTruncateFile, config.FaultFileLost, config.FaultUnreadable}

// whatIfStartEvery is of how many starts one is asked about: what a start leaves has its own weak
// places, the first batch of a segment among them.
const whatIfStartEvery = 4

// whatIf judges what a start would make of damage.
func whatIf(n *cluster.Node) *oracle.Violation {
	n.WhatIfChecks++
	id := choice.Identity{A: n.Id(), N: n.WhatIfChecks, B: 1}
	if n.Damaged || n.Diverged || n.LateSyncError || n.Tap.Failed {
		return nil // there is damage, or what is durable isn't known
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
	bit := n.W.BitToFlip(id)
	if v := checkStartAfterDamage(n, class, &at, bit); v != nil {
		return v
	}
	return whatIfMisread(n, id, class, &at, bit)
}

// checkStartAfterDamage judges what a start would make of damaged bytes.
func checkStartAfterDamage(n *cluster.Node, class config.Fault, at *cluster.Corruption, bit func() byte) *oracle.Violation {
	h := n.AssessImpact(at)
	d := n.DurableImage()
	if h.Undetectable || cluster.Corruptors[class].Apply(d, at, bit) != nil {
		return nil
	}
	was := n.Exemption // an excused node stays so
	n.Damaged = true
	n.Ledger.Damaged = true
	n.Exemption = h.Exemption
	v := checkDamagedImage(n, d)
	n.Damaged = false
	n.Ledger.Damaged = false
	n.Exemption = was
	if v != nil {
		v = oracle.Violated(v.Check, "after %v at offset %d of %s: %s", class, at.Off, at.Path, v.Text)
	}
	return v
}
