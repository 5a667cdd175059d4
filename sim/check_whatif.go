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

// WhatIfs are the classes of damage that are asked about, the first one mostly: it leaves
// the most to be told wrong from right.
var WhatIfs = []config.Fault{config.FaultFlip, config.FaultZeroed, config.FaultCutShort, config.FaultFileLost, config.FaultUnreadable}

// askedLives is of how many starts one is asked about: what a start leaves has its own weak
// places, the first batch of a segment among them.
const askedLives = 4

// whatIf judges what a start would make of damage.
func whatIf(n *cluster.Node) *oracle.Violation {
	n.AskedIf++
	id := choice.Identity{A: n.Id(), N: n.AskedIf, B: 1}
	if n.Hurt || n.Astray || n.Late || n.Wire.Failed {
		return nil // there is damage, or what is durable isn't known
	}
	if n.W.Choose(id, choice.DecideRotIf, choice.Always(1)) == 0 {
		return nil
	}
	id.M = 1
	class := WhatIfs[n.W.Choose(id, choice.DecideRotIf, choice.Odds{PPM: 250_000, Ways: len(WhatIfs) - 1})]
	id.M = 0
	at, size, ok := n.PlaceToHurt(id)
	if !ok || !cluster.Rottings[class].Shape(&at, size) {
		return nil
	}
	bit := n.W.Bit(id)
	if v := startAfter(n, class, &at, bit); v != nil {
		return v
	}
	return whatIfMisread(n, id, class, &at, bit)
}

// startAfter judges what a start would make of damaged bytes.
func startAfter(n *cluster.Node, class config.Fault, at *cluster.Wound, bit func() byte) *oracle.Violation {
	h := n.Judge(at)
	d := n.Durable()
	if h.Hidden || cluster.Rottings[class].Make(d, at, bit) != nil {
		return nil
	}
	was := n.Gap // an excused node stays so
	n.Hurt = true
	n.Ledger.Hurt = true
	n.Gap = h.Gap
	v := judgeHurt(n, d)
	n.Hurt = false
	n.Ledger.Hurt = false
	n.Gap = was
	if v != nil {
		v = oracle.Violated(v.Check, "after %v at offset %d of %s: %s", class, at.Off, at.Path, v.Text)
	}
	return v
}
